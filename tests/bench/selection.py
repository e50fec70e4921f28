#!/usr/bin/env python3
"""What selectors, groups and fair delivery cost: broker CPU per message, against the same traffic without them.

    tests/bench/selection.py [--messages N] [--size BYTES] [--transient] [--runs N] [--only FEATURE...]

Ten consumers with a prefetch of 100 acknowledge what one publisher sends. Each message has the headers `kind` (one of
ten) and `key`. In the cases "live" the consumers are there from the start. In the others they start after the last
confirm. The figure covers publishing and consuming, and is the lowest of the runs.

Keys are random, or in the cases "blocks" each key's messages arrive together. "fair-N" is x-group-concurrency N, and
should cost at most twice as much as "none". In brackets is how many times the broker has read the published bytes from
files, which shows pages that were read repeatedly.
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
FEATURES = {"selectors": {}, "groups": {"x-group-by": "key"},
            "fair-1": {"x-group-by": "key", "x-group-concurrency": 1},
            "fair-0": {"x-group-by": "key", "x-group-concurrency": 0}}


class Case(NamedTuple):
    feature: str        # "none", or one of FEATURES
    messages: int
    keys: int
    traffic: str        # "live", "backlog" or "blocks"

    @property
    def live(self) -> bool:
        return self.traffic == "live"


def cpu_ns(pid: int) -> int:
    return sum(int(task.read_text().split()[0]) for task in Path(f"/proc/{pid}/task").glob("*/schedstat"))


def bytes_read(pid: int) -> int:
    return int(Path(f"/proc/{pid}/io").read_text().split()[1])


def make_batches(case: Case, options: argparse.Namespace) -> list[bytes]:
    rng, method = random.Random(1), Publish("", "q").method
    body = FRAME_HEAD.pack(3, CHANNEL, options.size) + bytes(options.size) + b"\xce"

    def message(number: int) -> bytes:
        kind, key = rng.randrange(KINDS), rng.randrange(case.keys)
        if case.traffic == "blocks":
            key = number * case.keys // case.messages
        table = struct.pack(">5sci4sci", b"\x04kind", b"I", kind, b"\x03key", b"I", key)
        header = struct.pack(">HHQHI", 60, 0, options.size, 0x3000, len(table)) + table + bytes([2 - options.transient])
        return b"".join((method, FRAME_HEAD.pack(2, CHANNEL, len(header)), header, b"\xce", body))

    return [b"".join(map(message, range(first, first + BATCH))) for first in range(0, case.messages, BATCH)]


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


def measure(case: Case, batches: list[bytes]) -> tuple[float, float]:
    """Returns microseconds per message, and bytes read per byte published."""
    with tempfile.TemporaryDirectory(prefix="leveret-selection.") as directory:
        broker = Broker(Path(directory), Path(directory) / "data", 1)
        broker.start()
        try:
            publisher, consumer = BulkConnection(broker.address), BulkConnection(broker.address)
            arguments = FEATURES.get(case.feature, {})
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
            pid = broker.process.pid
            return (cpu_ns(pid) - begin) / sent / 1000, bytes_read(pid) / sum(map(len, batches))
        finally:
            broker.kill()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--messages", type=int, default=200_000, help="the smaller backlog, a multiple of 500")
    parser.add_argument("--size", type=int, default=256)
    parser.add_argument("--transient", action="store_true")
    parser.add_argument("--runs", type=int, default=3)
    parser.add_argument("--only", nargs="+", choices=FEATURES, default=list(FEATURES))
    options = parser.parse_args()
    print(f"{'case':<8}{'messages':>10}{'keys':>8}{'none, us':>14}" + "".join(f"{it:>15}" for it in options.only))
    for times, keys, traffic in ((1, 10_000, "live"), (1, 100_000, "live"), (1, 10_000, "backlog"),
                                 (1, 100_000, "backlog"), (10, 10_000, "backlog"), (1, 10_000, "blocks"),
                                 (10, 10_000, "blocks")):
        cases = [Case(feature, times * options.messages, keys, traffic) for feature in ("none", *options.only)]
        batches = make_batches(cases[0], options)
        runs = [[measure(case, batches) for case in cases] for _ in range(options.runs)]
        (none, plain_reads), *others = map(min, zip(*runs, strict=True))
        print(f"{traffic:<8}{cases[0].messages:>10}{keys:>8}{none:>8.2f} ({plain_reads:.1f})"
              + "".join(f"{cost / none:>7.2f} x ({reads:.1f})" for cost, reads in others), flush=True)


if __name__ == "__main__":
    main()
