#!/usr/bin/env python3
"""What selective consumers and message groups cost: broker CPU per message, against the same traffic without them.

    tests/bench/selection.py [--messages N] [--size BYTES] [--transient] [--runs N]

Ten consumers with a prefetch of 100 acknowledge what one publisher sends. Each message has the headers `kind` (one of
ten) and `key`. In the cases "live" the consumers are there from the start. In the others they start after the last
confirm. The figure covers publishing and consuming, and is the lowest of the runs.
"""
import argparse
import random
import struct
import sys
import tempfile
from pathlib import Path
from typing import NamedTuple

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "crash"))

from broker import Broker  # noqa: E402
from bulk import CHANNEL, FRAME_HEAD, BulkConnection, Publish, ack_frame  # noqa: E402

KINDS = 10
BATCH = 500


class Case(NamedTuple):
    feature: str        # "none", "selectors" or "groups"
    messages: int
    keys: int
    live: bool


def cpu_ns(pid: int) -> int:
    return sum(int(task.read_text().split()[0]) for task in Path(f"/proc/{pid}/task").glob("*/schedstat"))


def make_batches(case: Case, options: argparse.Namespace) -> list[bytes]:
    rng, method = random.Random(1), Publish("", "q").method
    body = FRAME_HEAD.pack(3, CHANNEL, options.size) + bytes(options.size) + b"\xce"

    def message() -> bytes:
        kind, key = rng.randrange(KINDS), rng.randrange(case.keys)
        table = struct.pack(">5sci4sci", b"\x04kind", b"I", kind, b"\x03key", b"I", key)
        header = struct.pack(">HHQHI", 60, 0, options.size, 0x3000, len(table)) + table + bytes([2 - options.transient])
        return b"".join((method, FRAME_HEAD.pack(2, CHANNEL, len(header)), header, b"\xce", body))

    return [b"".join(message() for _ in range(BATCH)) for _ in range(case.messages // BATCH)]


def start_consumers(connection: BulkConnection, case: Case) -> None:
    connection.call("basic.qos", prefetch_count=100)
    for kind in range(KINDS):
        arguments = {"x-rule": f"kind = {kind}"} if case.feature == "selectors" else {}
        connection.method("basic.consume", queue="q", nowait=True, arguments=arguments)


def receive(connection: BulkConnection, count: int) -> int:
    """Acknowledges at least so many deliveries, and returns their number."""
    received = 0
    while received < count:
        events = connection.events(20)
        if not events:
            sys.exit("the broker has stopped delivering")
        received += len(events)
        connection.send(ack_frame(events[-1][1], multiple=True))
    return received


def measure(case: Case, batches: list[bytes]) -> float:
    """Returns microseconds per message."""
    with tempfile.TemporaryDirectory(prefix="leveret-selection.") as directory:
        broker = Broker(Path(directory), Path(directory) / "data", 1)
        broker.start()
        try:
            publisher, consumer = BulkConnection(broker.address), BulkConnection(broker.address)
            arguments = {"x-group-by": "key"} if case.feature == "groups" else {}
            publisher.call("queue.declare", queue="q", durable=True, arguments=arguments)
            publisher.call("confirm.select")
            if case.live:
                start_consumers(consumer, case)
            begin, sent, confirmed, received = cpu_ns(broker.process.pid), 0, 0, 0
            for batch in batches:
                publisher.send(batch)
                sent += BATCH
                while confirmed < sent - (0 if sent == case.messages else 4 * BATCH):
                    confirmed = max(event[1] for event in publisher.events(20))
                if case.live:
                    received += receive(consumer, sent - received)
            if not case.live:
                start_consumers(consumer, case)
                receive(consumer, sent)
            consumer.sync()
            return (cpu_ns(broker.process.pid) - begin) / sent / 1000
        finally:
            broker.kill()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--messages", type=int, default=200_000, help="the smaller backlog, a multiple of 500")
    parser.add_argument("--size", type=int, default=256)
    parser.add_argument("--transient", action="store_true")
    parser.add_argument("--runs", type=int, default=3)
    options = parser.parse_args()
    print(f"{'case':<8}{'messages':>10}{'keys':>8}{'none, us':>10}{'selectors':>11}{'groups':>8}")
    for times, keys, live in ((1, 10_000, True), (1, 100_000, True), (1, 10_000, False), (1, 100_000, False),
                              (10, 10_000, False)):
        cases = [Case(feature, times * options.messages, keys, live) for feature in ("none", "selectors", "groups")]
        batches = make_batches(cases[0], options)
        runs = [[measure(case, batches) for case in cases] for _ in range(options.runs)]
        none, selectors, groups = map(min, zip(*runs, strict=True))
        print(f"{'live' if live else 'backlog':<8}{cases[0].messages:>10}{keys:>8}{none:>10.2f}"
              f"{selectors / none:>9.2f} x{groups / none:>6.2f} x", flush=True)


if __name__ == "__main__":
    main()
