#!/usr/bin/env python3
"""Measures brokers in turn under RabbitMQ's PerfTest, with a long queue, and with short connections. See README.md."""
import argparse
import json
import os
import re
import secrets
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, nullcontext
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from statistics import median

from usage import Usage, counting_system_calls, describe, peak_memory_mib

ROOT = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests/integration"))

import amqp_wire  # noqa: E402

HOST = "127.0.0.1"
JARS = Path.home() / ".cache/perftest/lib"
PERFTEST_VERSION = "2.22.1"
SERVICES = 100
FILL_MESSAGES = 2_000_000


def persistent(size, more, queues="--queue {name}"):
    return f"--flag persistent --auto-delete false --size {size} {more} {queues}"


PERFTEST_CASES = {
    "transient 16 B": "--autoack --size 16 --queue {name}",
    "persistent 1 KiB, 1000 in flight": persistent(1 << 10, "--confirm 1000 --qos 500"),
    "persistent 1 KiB, 1 in flight": persistent(1 << 10, "--confirm 1 --qos 100"),
    "100 services at 50/s": persistent(
        1 << 10, f"--confirm 10 --qos 20 --producers {SERVICES} --consumers {SERVICES} --rate 50",
        f"--queue-pattern {{name}}-%d --queue-pattern-from 1 --queue-pattern-to {SERVICES}"),
    "confirms at a low rate": persistent(1 << 10, "--confirm 1 --qos 100 --producers 20 --rate 33"),
    "persistent 64 KiB": persistent(64 << 10, "--confirm 100 --qos 100"),
    "persistent 1 MiB": persistent(1 << 20, "--confirm 10 --qos 10"),
    "stream 1 KiB": "--stream-queue --size 1024 --confirm 1000 --qos 1000 --queue {name}",
    "fan-out to 20": "--type fanout --exchange {name} --autoack --size 256 --consumers 20",
    "8 workers, prefetch 1": persistent(1 << 10, "--confirm 100 --qos 1 --consumers 8 --rate 30000"),
    "transactions of 10": persistent(1 << 10, "--ptxsize 10 --qos 100"),
    "TLS, persistent 4 KiB": persistent(4 << 10, "--confirm 500 --qos 500"),
}


@dataclass
class Broker:
    port: int
    pid: int
    tls_port: int = 0


def parse_broker(text):
    if not re.fullmatch(r"\d+:\d+(:\d+)?", text):
        raise argparse.ArgumentTypeError("expected PORT:PID or PORT:PID:TLS_PORT")
    return Broker(*map(int, text.split(":")))


def describe_latency(reports: list[str]) -> str:
    """PerfTest gives percentiles for each second. This takes the median of each over all seconds."""
    text = ""
    for kind in ("consumer", "confirm"):
        rows = re.findall(rf"{kind} latency: \d+/(\d+)/\d+/\d+/(\d+)", "".join(reports))
        if rows:
            p50_ms, p99_ms = (median(map(int, column)) / 1000 for column in zip(*rows, strict=True))
            text += f"; {kind} p50 {p50_ms:.2f} ms, p99 {p99_ms:.2f} ms"
    return text


def install_perftest():
    if (JARS / f"perf-test-{PERFTEST_VERSION}.jar").exists():
        return
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "pom.xml").write_text(f"""<project>
            <modelVersion>4.0.0</modelVersion>
            <groupId>leveret</groupId> <artifactId>bench</artifactId> <version>0</version>
            <dependencies><dependency>
              <groupId>com.rabbitmq</groupId> <artifactId>perf-test</artifactId> <version>{PERFTEST_VERSION}</version>
            </dependency></dependencies>
            </project>""")
        subprocess.run(["mvn", "--quiet", "dependency:copy-dependencies", f"-DoutputDirectory={JARS}"],
                       cwd=folder, check=True)


@contextmanager
def child(command, timeout):
    """A process that is killed at the end of the block, or after `timeout` seconds."""
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as process:
        watchdog = threading.Timer(timeout, process.kill)
        watchdog.start()
        try:
            yield process
        finally:
            watchdog.cancel()
            process.kill()


@contextmanager
def fresh_leveret(binary, certificates, loops):
    """Starts the binary with default settings and an empty data directory."""
    with tempfile.TemporaryDirectory(prefix="leveret-perftest.") as folder:
        config, log = Path(folder, "leveret.yaml"), ""
        config.write_text(f"listeners: [{{address: {HOST}, port: 0}}, {{address: {HOST}, port: 0, tls: true}}]\n"
                          f"tls: {{certificate: {certificates}/server.pem, key: {certificates}/server.key}}\n"
                          f"loops: {loops}\n")
        with child([binary.resolve(), "--config", config, "--data-dir", f"{folder}/data"], 86400) as process:
            while "Server startup complete" not in log:
                log += process.stdout.readline() or sys.exit(f"{binary} did not start:\n{log}")
            # The broker must not block on its log.
            threading.Thread(target=process.stdout.read, daemon=True).start()
            port, tls_port = (int(re.search(rf"{text} on {HOST}:(\d+)", log)[1]) for text in ("listening", "with TLS"))
            yield Broker(port, process.pid, tls_port)


@contextmanager
def unique_name(broker):
    """A name for the queues and the exchange of one measurement. They are deleted afterwards."""
    name = f"perftest-{secrets.token_hex(4)}"
    try:
        yield name
    finally:
        connection = amqp_wire.connect((HOST, broker.port))
        channel = connection.channel()
        for queue in [name, *(f"{name}-{number + 1}" for number in range(SERVICES))]:
            channel.call("queue.delete", queue=queue)
        channel.call("exchange.delete", exchange=name)
        connection.close()


def measure_perftest(case, broker, name, options):
    scheme, port = ("amqps", broker.tls_port) if case.startswith("TLS") else ("amqp", broker.port)
    if not port:
        return "skipped: --against names no TLS port"
    install_perftest()
    command = ["java", "-cp", f"{JARS}/*", "com.rabbitmq.perf.PerfTest", "--uri", f"{scheme}://{HOST}:{port}",
               *PERFTEST_CASES[case].format(name=name).split()]
    output, before, messages, begin, previous = "", None, 0, 0, 0
    reports = []
    with child(command, options.warm_up + options.seconds + 120) as java:
        # PerfTest reports about once a second, so times are rounded to whole seconds.
        for line in java.stdout:
            output += line
            if not (report := re.search(r"time\D+([\d.]+).*received: ([\d.]+) msg/s", line)):
                continue
            now, rate = map(float, report.groups())
            if before:
                messages += rate * (now - previous)
                reports.append(line)
                if messages and round(now - begin) >= options.seconds:
                    return describe(messages, now - begin, before, Usage(broker.pid)) + describe_latency(reports)
            elif round(now) >= options.warm_up:
                before, begin = Usage(broker.pid), now
            previous = now
    sys.exit(f"PerfTest gave no result for '{case}':\n{output[-3000:]}")


@contextmanager
def bench(words: str, broker: Broker, options: argparse.Namespace) -> Iterator[Callable[[], dict[str, float]]]:
    """Starts leveret-bench, and yields a function that waits for its result."""
    def result() -> dict[str, float]:
        output = process.communicate()[0]
        if process.returncode != 0:
            sys.exit(f"leveret-bench failed:\n{output}")
        return json.loads(output)

    with child([options.binaries[0].resolve().with_name("leveret-bench"), *words.split(), "--json",
                "--host", HOST, "--port", str(broker.port)], options.seconds + 900) as process:
        yield result


def measure_backlog(words: str, broker: Broker, name: str, options: argparse.Namespace) -> str:
    before = Usage(broker.pid)
    with bench(f"{words} --messages {FILL_MESSAGES} --queue {name}", broker, options) as result:
        return describe(FILL_MESSAGES, FILL_MESSAGES / result()["messages_per_s"], before, Usage(broker.pid))


def measure_fill_and_drain(broker: Broker, name: str, options: argparse.Namespace) -> str:
    return "; then ".join(measure_backlog(words, broker, name, options) for words in ("fill --size 1024", "drain"))


def measure_neighbour(broker: Broker, name: str, options: argparse.Namespace) -> str:
    words = f"latency --persistent --rate 2000 --warmup 0 --seconds {options.seconds} --queue {name}.n"
    with bench(words, broker, options) as result:
        fill = measure_backlog("fill --size 1024", broker, name, options)
        seen = result()
    return f"{fill}; neighbour p50 {seen['latency_p50_us'] / 1000:.2f} ms, p99 {seen['latency_p99_us'] / 1000:.2f} ms"


def measure_connections(broker: Broker, _: str, options: argparse.Namespace) -> str:
    before = Usage(broker.pid)
    with bench(f"connection-churn --connections 1 --warmup 0 --seconds {options.seconds}", broker, options) as result:
        return describe(result()["cycles_per_s"] * options.seconds, options.seconds, before, Usage(broker.pid))


def measure_pika_connections(broker: Broker, _: str, options: argparse.Namespace) -> str:
    import pika  # Only this case needs it.

    before, begin, count = Usage(broker.pid), time.monotonic(), 0
    while time.monotonic() < begin + options.seconds:
        with pika.BlockingConnection(pika.ConnectionParameters(HOST, broker.port)) as connection:
            connection.channel()
        count += 1
    return describe(count, time.monotonic() - begin, before, Usage(broker.pid))


def parse_options(parser: argparse.ArgumentParser, loops: int = 0) -> argparse.Namespace:
    """Adds the options of compare()."""
    parser.add_argument("binaries", nargs="*", type=Path, default=[ROOT / "build/release/server/leveret"],
                        metavar="LEVERET", help="binaries to start; leveret-bench must be next to the first")
    parser.add_argument("--against", type=parse_broker, metavar="PORT:PID[:TLS_PORT]",
                        help=f"also measure a broker that runs on {HOST} and accepts guest/guest")
    parser.add_argument("--only", default="", metavar="REGEX", help="run only the cases that match")
    parser.add_argument("--rounds", type=int, default=1, help="measurements per case and broker (default: 1)")
    parser.add_argument("--loops", type=int, default=loops, help=f"the setting of that name (default: {loops})")
    parser.add_argument("--system-calls", action="store_true",
                        help="count them with perf, which needs root and slows each call")
    return parser.parse_args()


def compare(cases: dict[str, Callable[..., str]], parser: argparse.ArgumentParser, options: argparse.Namespace) -> None:
    """Runs the chosen cases on each broker in turn."""
    chosen = [case for case in cases if re.search(options.only, case)]
    if not chosen:
        parser.error(f"--only matches none of these cases: {'; '.join(cases)}")

    os.environ.update(LEVERET_MANAGEMENT_PORT="0", LEVERET_METRICS_PORT="0")
    with tempfile.TemporaryDirectory() as certificates:
        subprocess.run([ROOT / "server/tools/test-certificates.sh", certificates, "localhost"], check=True,
                       stdout=subprocess.DEVNULL)
        brokers = {str(binary): partial(fresh_leveret, binary, certificates, options.loops)
                   for binary in options.binaries}
        if options.against:
            brokers[f"port {options.against.port}"] = partial(nullcontext, options.against)
        for case in chosen:
            print(case, flush=True)
            for label, start in list(brokers.items()) * options.rounds:
                with (start() as broker, unique_name(broker) as name,
                      counting_system_calls(broker.pid) if options.system_calls else nullcontext()):
                    print(f"  {label:{max(map(len, brokers))}} {cases[case](broker, name, options)}; "
                          f"peak memory {peak_memory_mib(broker.pid):.0f} MiB", flush=True)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seconds", type=int, default=6, help="length of a measurement (default: 6)")
    parser.add_argument("--warm-up", type=int, default=5, help="seconds of PerfTest that do not count (default: 5)")
    options = parse_options(parser)
    cases = {case: partial(measure_perftest, case) for case in PERFTEST_CASES} | {
        "fill and drain": measure_fill_and_drain, "fill with a neighbour": measure_neighbour,
        "connect and close": measure_connections, "connect and close with pika": measure_pika_connections}
    compare(cases, parser, options)


if __name__ == "__main__":
    main()
