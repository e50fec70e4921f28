#!/usr/bin/env python3
"""tests/bench/unacked.py: what one consumer that never acknowledges costs the broker, and a worker on another queue."""
import re
import statistics
import struct
import sys
import tempfile
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "crash"))

from broker import Broker
from bulk import BulkConnection, Publish, ack_frame
from cgroups import memory_group

MEBI = 2**20
PATIENCE_S = 60


def mebibytes(broker, name):
    return int(re.search(rf"{name}:\s+(\d+)", Path(f"/proc/{broker.pid()}/status").read_text())[1]) / 1024


def events_of(client, kind):
    events = client.events(PATIENCE_S)
    assert events, "nothing moves"
    return [event for event in events if event[0] == kind]


def fill(broker, size, count):
    client, route, filler = BulkConnection(broker.address, PATIENCE_S), Publish("", "held"), bytes(size - 8)
    client.call("queue.declare", queue="held", durable=True)
    client.call("confirm.select")
    for first in range(0, count, 100):
        client.send(b"".join(route.frames(struct.pack(">Q", n) + filler) for n in range(first, first + 100)))
    while not any(event[1] == count for event in events_of(client, "ack")):
        pass
    client.close()


def take_all(broker, count):
    """Returns the connection, which holds the messages."""
    client, got = BulkConnection(broker.address, PATIENCE_S), 0
    client.call("basic.consume", queue="held")
    while got < count:
        for *_, body in events_of(client, "deliver"):
            assert struct.unpack_from(">Q", body)[0] == got, "out of order"
            got += 1
    return client


def worker_p99_ms(broker):
    """From the publish of a persistent message to its delivery, one message at a time."""
    client, job, times = BulkConnection(broker.address, PATIENCE_S), Publish("", "work").frames(bytes(1024)), []
    client.call("queue.declare", queue="work", durable=True)
    client.call("basic.qos", prefetch_count=1)
    client.call("basic.consume", queue="work")
    for _ in range(10_000):
        begin = time.perf_counter()
        client.send(job)
        tag = client.answer("deliver")[1]
        times.append(time.perf_counter() - begin)
        client.send(ack_frame(tag))
    client.close()
    return statistics.quantiles(times, n=100)[-1] * 1000


def measure(size, count):
    # The default watermark of this container is 128 MiB.
    with tempfile.TemporaryDirectory() as folder, memory_group(214 * MEBI) as prefix:
        broker = Broker(folder, Path(folder) / "data", 4, prefix)
        try:
            broker.start()
            usual_ms, idle = worker_p99_ms(broker), mebibytes(broker, "VmRSS")
            fill(broker, size, count)
            begin = time.monotonic()
            holder = take_all(broker, count)
            print(f"{count} messages of {size} B are unacked after {time.monotonic() - begin:.1f} s")
            time.sleep(5)
            each = (mebibytes(broker, "VmRSS") - idle) * MEBI / count
            print(f"  memory: {each:.0f} B for each, {idle:.0f} MiB before")
            print(f"  p99 of the worker: {worker_p99_ms(broker):.3f} ms, {usual_ms:.3f} ms before")
            holder.drop()
            counter = BulkConnection(broker.address, PATIENCE_S)
            while counter.count("held") < count:
                time.sleep(0.01)
            take_all(broker, count).drop()
            print(f"  all have returned in order; peak: {mebibytes(broker, 'VmHWM'):.0f} MiB;",
                  f"alarms: {broker.output().count('memory alarm:')}", flush=True)
        finally:
            broker.kill_if_running()


if __name__ == "__main__":
    measure(20_000, 100_000)
    measure(1024, 1_000_000)
