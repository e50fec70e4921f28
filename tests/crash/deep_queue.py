#!/usr/bin/env python3
"""Fills one durable queue as deep as the disk allows, kills the broker, and takes everything out again in order.

    tests/crash/deep_queue.py --messages 1000000

Memory stays bounded all the while, the broker is back within seconds, and the disk is freed in the end.
All messages have one size and all deliveries one layout, so that they can be built and checked many at a time.
"""
import argparse
import os
import shutil
import socket
import struct
import sys
import tempfile
import threading
import time
from pathlib import Path

from broker import Broker, NotStarted
from bulk import CHANNEL, BulkConnection, Publish, ack_frame
from wire import LOOPS, ClosedByBroker, NoReply, SocketClosed, connect, frame, header_payload, method_payload

QUEUE = "deep"
TAG = "t"
SIZE = 1024
BATCH = 500                 # messages in one send
WINDOW = 20000              # unconfirmed messages
PREFETCH = 20000
MEBI = 1 << 20
MEMORY_MAX = 300 * MEBI
RESTART_MAX = 5.0
FREED_WITHIN = 10.0
LEFT_MAX = 320 * MEBI       # of disk, when the queue is empty: the journal keeps some
ON_DISK = 2600              # octets a message may need for a while, in the journal and in its segment
MESSAGES_MAX = 10_000_000
NUMBER = struct.Struct(">Q")
FILLER = bytes(number * 7 & 0xFF for number in range(SIZE - NUMBER.size))


class Memory(threading.Thread):
    """Watches the resident memory of a broker."""

    def __init__(self, broker):
        super().__init__(daemon=True)
        self.broker, self.peak, self.stopping = broker, 0, threading.Event()
        self.start()

    def run(self):
        while not self.stopping.wait(0.05):
            try:
                self.peak = max(self.peak, self.broker.memory())
            except (OSError, TypeError):
                pass            # it is between two lives

    def stop(self):
        self.stopping.set()
        self.join()
        return self.peak


class Confirmed:
    """Counts confirms, single and multiple, in whatever order they come."""

    def __init__(self, connection):
        self.connection, self.low, self.early = connection, 0, set()

    def count(self):
        return self.low + len(self.early)

    def read(self, timeout):
        for event in self.connection.events(timeout):
            if event[0] == "nack":
                raise NoReply("a publish was refused")
            if event[0] != "ack":
                continue
            _, tag, multiple = event
            if not multiple:
                self.early.add(tag)
            elif tag > self.low:
                self.low = tag
                self.early = {early for early in self.early if early > tag} if self.early else self.early
            while self.low + 1 in self.early:
                self.low += 1
                self.early.discard(self.low)


def publish(address, count):
    """Publish messages 0 to count - 1 with confirms; returns the seconds until the last confirm."""
    connection = BulkConnection(address, timeout=120)
    connection.call("confirm.select")
    confirmed = Confirmed(connection)
    whole = Publish("", QUEUE).frames(NUMBER.pack(0) + FILLER)
    tail = FILLER + b"\xce"
    head = whole[:-len(tail) - NUMBER.size]
    sent, begin = 0, time.monotonic()
    while confirmed.count() < count:
        room = not connection.blocked and sent < count and sent - confirmed.count() < WINDOW
        if room:
            end = min(sent + BATCH, count)
            connection.send(b"".join([head + NUMBER.pack(number) + tail for number in range(sent, end)]))
            sent = end
        confirmed.read(0.001 if room else 5)
        if time.monotonic() - begin > 60 + count / 2000:
            raise NoReply(f"only {confirmed.count()} of {count} messages are confirmed")
    connection.close()
    return time.monotonic() - begin


def delivery_parts():
    """A delivery up to its tag, from after the redelivered flag to the body, and its length."""
    method = frame(1, CHANNEL, method_payload("basic.deliver", consumer_tag=TAG, routing_key=QUEUE))
    header = frame(2, CHANNEL, header_payload(SIZE, {"delivery_mode": 2}))
    before = 7 + 4 + 1 + len(TAG)
    return method[:before], method[before + 9:] + header + struct.pack(">BHI", 3, CHANNEL, SIZE)


class Taker:
    """Consumes with acknowledgements and checks that each message is the one after the last."""
    BEFORE, MIDDLE = delivery_parts()
    DELIVERY = struct.Struct(f">{len(BEFORE)}sQB{len(MIDDLE)}sQ{len(FILLER)}sB")

    def __init__(self, address):
        connection = connect(address)
        connection.channel(CHANNEL)
        connection.method(CHANNEL, "basic.qos", prefetch_count=PREFETCH)
        connection.wait(CHANNEL, "basic.qos-ok")
        self.socket = connection.socket
        self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4 * MEBI)
        self.socket.settimeout(30)
        self.taken, self.wrong = 0, []
        connection.method(CHANNEL, "basic.consume", queue=QUEUE, consumer_tag=TAG)
        answer = frame(1, CHANNEL, method_payload("basic.consume-ok", consumer_tag=TAG))
        self.buffer = b""
        while len(self.buffer) < len(answer) + self.DELIVERY.size:
            self._receive()
        assert self.buffer.startswith(answer), "consume-ok did not come first"
        self.buffer = self.buffer[len(answer):]

    def _receive(self):
        try:
            data = self.socket.recv(MEBI)
        except TimeoutError:
            raise NoReply(f"no delivery for 30 s after {self.taken}") from None
        if not data:
            raise SocketClosed(f"after {self.taken} deliveries")
        self.buffer += data

    def take(self, count):
        """Take this many messages."""
        while self.taken < count:
            whole = len(self.buffer) // self.DELIVERY.size * self.DELIVERY.size
            if whole:
                self._check(memoryview(self.buffer)[:whole])
                self.buffer = self.buffer[whole:]
                self.socket.sendall(ack_frame(self.taken, multiple=True))
            else:
                self._receive()

    def _check(self, deliveries):
        expected, before, middle = self.taken, self.BEFORE, self.MIDDLE
        for start, tag, _, inner, number, filler, end in self.DELIVERY.iter_unpack(deliveries):
            if start != before or inner != middle or tag != expected + 1 or end != 0xCE:
                raise SocketClosed(f"delivery {expected} has another layout: {start.hex()} {tag} {inner.hex()}")
            if (number != expected or filler != FILLER) and len(self.wrong) < 20:
                self.wrong.append(f"delivery {expected} has number {number}" +
                                  ("" if filler == FILLER else " and a damaged body"))
            expected += 1
        self.taken = expected

    def close(self):
        """Make sure that the acks were handled, and that nothing else comes."""
        self.socket.sendall(frame(1, CHANNEL, method_payload("channel.close")))
        closed = frame(1, CHANNEL, method_payload("channel.close-ok"))
        while len(self.buffer) < len(closed):
            self._receive()
        if self.buffer != closed:
            self.wrong.append(f"{len(self.buffer)} octets came after the last message")
        self.socket.close()


def disk_use(folder):
    return sum(path.stat().st_blocks * 512 for path in folder.rglob("*") if path.is_file())


def run(broker, count, check):
    broker.start()
    connection = connect(broker.address)
    connection.channel().queue(QUEUE, durable=True)
    connection.close()
    memory = Memory(broker)
    seconds = publish(broker.address, count)
    print(f"published {count} in {seconds:.1f} s, {count / seconds:.0f} a second, {memory.peak / MEBI:.0f} MiB of memory, "
          f"{disk_use(broker.data) / MEBI:.0f} MiB of disk", flush=True)
    check(memory.stop() < MEMORY_MAX, f"{memory.peak / MEBI:.0f} MiB of memory while it is filled")
    broker.kill()

    begin = time.monotonic()
    accepting = broker.start()
    memory = Memory(broker)
    taker = Taker(broker.address)
    first = time.monotonic() - begin
    print(f"back after {accepting:.2f} s, first delivery after {first:.2f} s", flush=True)
    check(first < RESTART_MAX, f"{first:.1f} s to the first delivery")
    begin = time.monotonic()
    taker.take(count)
    taker.close()
    seconds = time.monotonic() - begin
    check(not taker.wrong, "\n    ".join(taker.wrong))
    check(memory.stop() < MEMORY_MAX, f"{memory.peak / MEBI:.0f} MiB of memory while it is emptied")

    limit = time.monotonic() + FREED_WITHIN
    while (left := disk_use(broker.data)) > LEFT_MAX and time.monotonic() < limit:
        time.sleep(0.1)
    print(f"took them in {seconds:.1f} s, {count / seconds:.0f} a second, {memory.peak / MEBI:.0f} MiB of memory, "
          f"{left / MEBI:.0f} MiB of disk left", flush=True)
    check(left <= LEFT_MAX, f"{left / MEBI:.0f} MiB of disk are still used")


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--messages", type=int, help="of 1 KiB; as many as fit into half of the free disk, at most 10 million")
    parser.add_argument("--loops", type=int, default=LOOPS)
    parser.add_argument("--binary", help="the daemon; else LEVERET_BINARY or the release build")
    options = parser.parse_args()
    if options.binary:
        os.environ["LEVERET_BINARY"] = options.binary
    directory = Path(tempfile.mkdtemp(prefix="leveret-deep."))
    broker = Broker(directory, directory / "data", options.loops)
    wrong = []

    def check(good, text):
        if not good:
            wrong.append(text)
            print(f"    WRONG: {text}", flush=True)

    try:
        count = options.messages or min(MESSAGES_MAX, shutil.disk_usage(directory).free // 2 // ON_DISK)
        run(broker, count, check)
    except (NotStarted, SocketClosed, NoReply, ClosedByBroker, AssertionError, OSError) as error:
        check(False, f"{type(error).__name__}: {error}")
    finally:
        broker.kill_if_running()
        shutil.rmtree(directory, ignore_errors=True)
    print(f"crash: {int(not wrong)} passed, {int(bool(wrong))} failed")
    return 1 if wrong else 0


if __name__ == "__main__":
    sys.exit(main())
