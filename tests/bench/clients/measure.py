"""Loads brokers in turns with stock client libraries: one publisher and one consumer, a process each.

A generator is called as `PROGRAM publish|consume HOST PORT QUEUE SIZE WINDOW PACE` and runs until it is killed.
A publisher writes the time into each body and leaves PACE nanoseconds between two; with a WINDOW its messages are
persistent, and so many are unconfirmed at most. A consumer prints the nanoseconds that every PACE-th message took;
with a WINDOW that is its prefetch count, and it acknowledges each message by itself."""
import argparse
import contextlib
import os
import re
import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import pika

HERE = Path(__file__).resolve().parent
# Body bytes, confirms in flight, prefetch count, nanoseconds between two messages.
CASES = {"transient": (16, 0, 0, 0), "persistent": (1024, 1000, 500, 0), "10000/s": (16, 0, 0, 100_000)}
ROW = "{:22} {:16} {:>10} {:>14} {:>9} {:>9} {:>11} {:>14}"


def generators(work):
    """For each client the command that builds its generator, and the one that runs it."""
    jars = ":".join(f"/usr/share/java/{name}.jar" for name in ("amqp-client", "slf4j-api", "slf4j-nop"))
    node = HERE.parents[1] / "interop/node"
    return {
        "java": (["javac", "-cp", jars, "-d", work, HERE / "Load.java"], ["java", "-cp", f"{work}:{jars}", "Load"]),
        "go": (["env", "GO111MODULE=off", "GOPATH=/usr/share/gocode", "GOFLAGS=", "/usr/bin/go", "build", "-o",
                work / "go", HERE / "load.go"], [work / "go"]),
        "c": (["cc", "-O2", "-o", work / "c", HERE / "load.c", "-lrabbitmq"], [work / "c"]),
        "python": (["true"], [sys.executable, HERE / "load.py"]),
        "javascript": (["npm", "ci", "--silent", "--no-audit", "--prefix", node],
                       ["env", f"NODE_PATH={node}/node_modules", "node", HERE / "load.js"]),
    }


def cpu_seconds(pid):
    # The id of another process's CPU clock, as clock_getcpuclockid(3) makes it.
    return time.clock_gettime(~int(pid) << 3 | 2)


def system_calls(pid):
    """In one second: all, and the waits for sockets that may sleep. None: perf may not count them here."""
    command = ["perf", "stat", "-x,", "-e", "raw_syscalls:sys_enter", "-e", "syscalls:sys_enter_epoll_wait",
               "--filter", "timeout != 0", "-p", pid, "sleep", "1"]
    try:
        counts = re.findall(r"^(\d+),", subprocess.run(command, capture_output=True, text=True).stderr, re.M)
    except FileNotFoundError:
        return None
    return [int(count) for count in counts] if len(counts) == 2 else None


@contextlib.contextmanager
def loaded(program, host, port, case, stride):
    """Gives a function that returns the latencies printed since its last call."""
    size, confirms, prefetch, gap = case
    queue = f"leveret-clients-{os.getpid()}"
    with contextlib.ExitStack() as stack:
        connection = stack.enter_context(pika.BlockingConnection(pika.ConnectionParameters(host, port, heartbeat=0)))
        channel = connection.channel()
        channel.queue_declare(queue, durable=confirms > 0)
        stack.callback(channel.queue_delete, queue)
        output = stack.enter_context(tempfile.NamedTemporaryFile())
        printed = stack.enter_context(open(output.name, encoding="ascii"))
        processes = []
        for role, window, pace in ("consume", prefetch, stride), ("publish", confirms, gap):
            command = [*program, role, host, port, queue, str(size), str(window), str(pace)]
            processes.append(stack.enter_context(subprocess.Popen(command, stdout=output)))
            stack.callback(processes[-1].kill)
        yield lambda: [int(line) for line in printed.read().split()]
        if any(process.poll() is not None for process in processes):
            sys.exit(f"{program[-1]} has ended by itself")


def measure(program, broker, case, options):
    host, port, pid = broker.rsplit(":", 2)
    # Primes, so that samples do not keep step with a client's batches.
    stride = 13 if case[3] else 251
    with loaded(program, host, port, case, stride) as latencies:
        time.sleep(options.warmup)
        latencies()
        begin, cpu = time.monotonic(), cpu_seconds(pid)
        time.sleep(options.seconds)
        took, cpu, sample = time.monotonic() - begin, cpu_seconds(pid) - cpu, latencies()
        # Counting slows the broker down, so it has a second of its own.
        calls = system_calls(pid)
        counted = len(latencies()) * stride / (time.monotonic() - begin - took)
    if len(sample) < 2:
        sys.exit(f"{program[-1]} got next to nothing from {host}:{port}")
    messages, percentiles = len(sample) * stride, statistics.quantiles(sample, n=100, method="inclusive")
    return [f"{messages / took:.0f}", f"{cpu / messages * 1e6:.2f}", f"{percentiles[49] / 1000:.0f}",
            f"{percentiles[98] / 1000:.0f}", f"{counted / calls[1]:.1f}" if calls and calls[1] else "-",
            f"{calls[0] / counted:.3f}" if calls and counted else "-"]


def main():
    parser = argparse.ArgumentParser("tests/bench/clients.sh", description=__doc__.splitlines()[0])
    parser.add_argument("--against", action="append", required=True, metavar="HOST:PORT:PID",
                        help="another broker on this machine; may be repeated")
    parser.add_argument("--seconds", type=float, default=10)
    parser.add_argument("--warmup", type=float, default=5, help="seconds; a cold JVM misleads")
    parser.add_argument("--only", default="", metavar="REGEX", help="of names such as 'java persistent'")
    options = parser.parse_args()
    print(ROW.format("case", "broker", "messages/s", "CPU s/million", "p50, us", "p99, us", "a wake-up",
                     "calls/message"))
    with tempfile.TemporaryDirectory(prefix="leveret-clients.") as work:
        for client, (build, program) in generators(Path(work)).items():
            cases = [name for name in CASES if re.search(options.only, f"{client} {name}")]
            if cases:
                subprocess.run(build, check=True)
            for name in cases:
                for number, broker in enumerate(options.against):
                    label = broker.rpartition(":")[0] if number else "leveret"
                    figures = measure(program, broker, CASES[name], options)
                    print(ROW.format(f"{client} {name}", label, *figures), flush=True)


if __name__ == "__main__":
    main()
