#!/usr/bin/python3
"""Measures brokers in turn over AMQP 1.0, with RabbitMQ's Go client and durable messages of 1 KiB. See README.md."""
import argparse
import json
import os
import resource
import subprocess
import sys
import time
from contextlib import ExitStack
from functools import partial
from pathlib import Path

from perftest import HOST, ROOT, Broker, child, compare, parse_options
from usage import Usage, describe

from amqp10_wire import Client, RawClient, queue_address

LOAD = ROOT / "build/clients/go/load"
TRAFFIC = {
    "classic queue, 1000 in flight": "--in-flight 1000",
    "classic queue, 200 in flight": "--in-flight 200",
    "quorum queue, 200 in flight": "--in-flight 200 --quorum",
    "classic queue, 1 in flight": "--in-flight 1",
    "quorum queue, 1 in flight": "--in-flight 1 --quorum",
    "quorum queue, 1000/s": "--in-flight 50 --interval 50ms --quorum",
}


def build_load() -> None:
    subprocess.run([ROOT / "tests/interop/install.sh", "go"], check=True)
    # install.sh has prepared the sources for this compiler.
    subprocess.run(["go", "build", "-o", LOAD, ROOT / "tests/bench/clients/amqp10_load.go"], cwd=LOAD.parent,
                   env=os.environ | {"PATH": "/usr/bin:" + os.environ["PATH"]}, check=True)


def measure_traffic(words: str, broker: Broker, name: str, options: argparse.Namespace) -> str:
    command = [LOAD, f"--port={broker.port}", f"--queue={name}", f"--warm-up={options.warm_up}s",
               f"--length={options.seconds}s", *words.split()]
    with child(command, options.warm_up + options.seconds + 60) as load:
        first, before = load.stdout.readline(), Usage(broker.pid)
        second, after = load.stdout.readline(), Usage(broker.pid)
        if first != "begin\n" or not second.startswith("{"):
            sys.exit(f"The Go client failed:\n{first}{second}{load.stdout.read()}")
    result = json.loads(second)
    return describe(result["messages"], result["seconds"], before, after) + "".join(
        f"; {kind} p50 {result[kind][0]:.2f} ms, p99 {result[kind][1]:.2f} ms" for kind in ("consumer", "confirm"))


def resident_bytes(pid: int) -> int:
    return int(Path(f"/proc/{pid}/smaps_rollup").read_text().partition("Rss:")[2].split()[0]) * 1024


def measure_idle(broker: Broker, name: str, options: argparse.Namespace) -> str:
    """Each connection has a publisher, and a consumer with credit. The first hundred only warm the broker up."""
    address, queue, sizes = (HOST, broker.port), queue_address(name), []
    with ExitStack() as clients:
        clients.enter_context(Client(address)).manage("PUT", queue, {"durable": True})
        for count in (100, options.connections):
            for _ in range(count):
                client = clients.enter_context(RawClient(address)).connect()
                client.attach_sender(queue)
                attach = client.attach_receiver(queue, handle=1)
                client.flow(handle=1, delivery_count=attach.initial_delivery_count, link_credit=100)
            time.sleep(options.warm_up)
            sizes.append(resident_bytes(broker.pid))
    return f"{(sizes[1] - sizes[0]) / options.connections / 1000:9.1f} KB each"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seconds", type=float, default=5, help="length of a measurement (default: 5)")
    parser.add_argument("--warm-up", type=float, default=2, help="seconds that do not count (default: 2)")
    parser.add_argument("--connections", type=int, default=2000, help="idle connections (default: 2000)")
    options = parse_options(parser)
    cases = {case: partial(measure_traffic, words) for case, words in TRAFFIC.items()}
    # This comes last, because a broker that keeps running would show its peak memory in all later cases.
    cases["idle connections with two links"] = measure_idle
    build_load()
    most_files = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (most_files, most_files))
    compare(cases, parser, options)


if __name__ == "__main__":
    main()
