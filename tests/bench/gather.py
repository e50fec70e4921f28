#!/usr/bin/env python3
"""What scatter-gather costs the daemon: processor time per request, compared with the same messages without it.

    tests/bench/gather.py [--requests N] [--open N] [--rounds N] [--loops N] [CASE...]

plain     a request goes to three queues, and each of the three replies goes to the requester's queue
all       the same with x-gather: all, so that the requester gets one array
best      the same with x-gather-best: min(body.rate)
first     the same with x-gather: first

Each case runs with --open requests that wait for their replies, and again with ten times as many. The oldest request
is answered first. Messages are transient, consumers do not acknowledge, and every request has its own correlation_id.
The client is slow and does not count; the figures are the daemon's, and the best of all rounds.
"""
import argparse
import shutil
import struct
import sys
import tempfile
from collections import deque
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "crash"))

from broker import Broker  # noqa: E402
from bulk import CHANNEL, FRAME_HEAD, BulkConnection, Publish  # noqa: E402

BATCH = 250
RESPONDERS = 3
REQUEST = b'{"amount":7500,"customer":{"country":"DE"}}'
REPLIES = [b'{"bureau":"bureau.%d","rate":%d.25}' % (number, 7 - number) for number in range(RESPONDERS)]
HEADERS, CORRELATION_ID, REPLY_TO = 0x2000, 0x0400, 0x0200
CASES = {
    "plain": {},
    "all": {"x-gather": "all"},
    "best": {"x-gather": "all", "x-gather-best": "min(body.rate)"},
    "first": {"x-gather": "first"},
}


def processor_seconds(pid):
    """Of all threads, in the scheduler's nanoseconds, because clock ticks are too coarse for a short run."""
    return sum(int(path.read_text().split()[0]) for path in Path(f"/proc/{pid}/task").glob("*/schedstat")) / 1e9


def short(text):
    return bytes([len(text)]) + text


def sized(data):
    return struct.pack(">I", len(data)) + data


def frame(kind, payload):
    return FRAME_HEAD.pack(kind, CHANNEL, len(payload)) + payload + b"\xce"


def content(flags, properties, body):
    return frame(2, struct.pack(">HHQH", 60, 0, len(body), flags) + properties) + frame(3, body)


def take_properties(connection, count):
    """The encoded properties of the next deliveries. BulkConnection.events() would discard them."""
    found, data, at, complete = [], b"", 0, 0
    connection.socket.settimeout(60)
    while complete < count:
        if not (more := connection.socket.recv(1 << 20)):
            sys.exit("the broker closed the connection")
        data, at = data[at:] + more, 0
        while len(data) - at >= 8:
            kind, _, size = FRAME_HEAD.unpack_from(data, at)
            if at + size + 8 > len(data):
                break
            if kind == 1 and data[at + 7:at + 11] != b"\0\x3c\0\x3c":
                sys.exit(f"the broker sent {data[at + 7:at + 7 + size]!r} instead of a delivery")
            if kind == 2:
                found.append(data[at + 19:at + 7 + size])
            complete += kind == 3
            at += size + 8
    return found


def reply_start(properties):
    """The method frame of a reply to a request with these properties, and the reply's encoded correlation_id."""
    at = 2
    if struct.unpack_from(">H", properties)[0] & HEADERS:
        at += 4 + struct.unpack_from(">I", properties, at)[0]
    end = at + 1 + properties[at]
    return frame(1, b"\0\x3c\0\x28\0\0\0" + properties[end:] + b"\0"), properties[at:end]


class Load:
    """One requester and three responders, each with its own connection."""

    def __init__(self, broker, headers):
        self.requester = BulkConnection(broker.address)
        self.requester.call("queue.declare", queue="answers")
        self.requester.call("basic.consume", queue="answers", no_ack=True)
        self.responders = [BulkConnection(broker.address) for _ in range(RESPONDERS)]
        for number, responder in enumerate(self.responders):
            responder.call("queue.declare", queue=f"bureau.{number}")
            responder.call("queue.bind", queue=f"bureau.{number}", exchange="amq.fanout")
            responder.call("basic.consume", queue=f"bureau.{number}", no_ack=True)
        self.flags, self.table, self.answers = CORRELATION_ID | REPLY_TO, b"", RESPONDERS
        if headers:
            entries = b"".join(short(key.encode()) + b"S" + sized(value.encode()) for key, value in headers.items())
            self.table = sized(entries + short(b"x-gather-timeout") + b"I" + struct.pack(">I", 3600000))
            self.flags, self.answers = self.flags | HEADERS, 1
        self.sent = 0
        self.waiting = deque()

    def request(self, count):
        method = Publish("amq.fanout", "").method
        self.requester.send(b"".join(
            method + content(self.flags, self.table + short(b"%032x" % number) + short(b"answers"), REQUEST)
            for number in range(self.sent, self.sent + count)))
        self.sent += count
        requests = [take_properties(responder, count) for responder in self.responders]
        self.waiting.extend(zip(*(map(reply_start, received) for received in requests), strict=True))

    def reply(self, count):
        oldest = [self.waiting.popleft() for _ in range(count)]
        for responder, body, starts in zip(self.responders, REPLIES, zip(*oldest, strict=True), strict=True):
            responder.send(b"".join(method + content(CORRELATION_ID, correlation_id, body)
                                    for method, correlation_id in starts))
        take_properties(self.requester, count * self.answers)


def batches(count):
    return (min(BATCH, count - done) for done in range(0, count, BATCH))


def measure(case, open_requests, options):
    """The daemon's microseconds for one request with its replies."""
    directory = Path(tempfile.mkdtemp(prefix="leveret-gather."))
    broker = Broker(directory, directory / "data", options.loops)
    limits = f"limits:\n  gather_max: {open_requests + BATCH}\n  gather_memory: 4GiB\n"
    broker.write_config(broker.config.read_text().replace("limits:\n", limits))
    try:
        broker.start()
        load = Load(broker, CASES[case])
        for count in batches(open_requests):
            load.request(count)
        begin = processor_seconds(broker.process.pid)
        for count in batches(options.requests):
            load.request(count)
            load.reply(count)
        return (processor_seconds(broker.process.pid) - begin) / options.requests * 1e6
    finally:
        broker.kill()
        shutil.rmtree(directory, ignore_errors=True)


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--requests", type=int, default=200000)
    parser.add_argument("--open", type=int, default=5000, help="requests that wait for their replies")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--loops", type=int, default=1)
    parser.add_argument("cases", nargs="*", metavar="CASE", help=f"{', '.join(CASES)}; all; plain always runs")
    options = parser.parse_args()
    if unknown := set(options.cases) - set(CASES):
        parser.error(f"no such case: {', '.join(sorted(unknown))}")
    cases = list(dict.fromkeys(["plain", *(options.cases or CASES)]))
    for open_requests in (options.open, 10 * options.open):
        # The cases alternate, so that a busy machine affects all of them.
        rounds = [{case: measure(case, open_requests, options) for case in cases} for _ in range(options.rounds)]
        best = {case: min(results[case] for results in rounds) for case in cases}
        for case, microseconds in best.items():
            print(f"{case:<6} {open_requests:>8} open {microseconds:8.2f} us a request "
                  f"{microseconds / best['plain']:6.2f} times plain", flush=True)


if __name__ == "__main__":
    main()
