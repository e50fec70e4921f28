#!/usr/bin/env python3
"""A broker with its defaults under a real memory limit is neither killed nor blocked for good."""
import argparse
import re
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from broker import Broker
from bulk import CHANNEL, BulkConnection, Publish, Refused, ack_frame, nack_frame
from cgroups import memory_group
from disk_faults import FAILURES
from disks import NotPossible
from wire import LOOPS, frame, header_payload

MEBI = 2**20
PATIENCE = 60


class Container:
    def __init__(self, broker, limit):
        self.broker, self.limit, self.peak = broker, limit, 0

    def client(self):
        return BulkConnection(self.broker.address, timeout=PATIENCE)

    def declare(self, *queues, **options):
        client = self.client()
        for queue in queues:
            client.call("queue.declare", queue=queue, durable=True, **options)
            client.call("queue.bind", queue=queue, exchange="amq.fanout")
        client.close()

    def publish(self, frames, count):
        """As fast as the broker reads; returns when all is confirmed."""
        client = self.client()
        client.call("confirm.select")
        at_once = max(1, MEBI // len(frames))
        for sent in range(0, count, at_once):
            client.send(frames * min(at_once, count - sent))
        while not any(event[:2] == ("ack", count) for event in expect(client)):
            pass
        client.close()

    def fill(self, size, times=1.5):
        """A queue with so many times the container's memory."""
        count = int(self.limit * times / (size + 200))
        self.declare("jobs")
        self.publish(Publish("", "jobs").frames(bytes(size)), count)
        return count

    def drain(self, queue, count, answer=b""):
        """Without a prefetch count; `answer` is published for each message on the same connection."""
        client = self.client()
        client.call("basic.consume", queue=queue)
        while count > 0:
            tags = [event[1] for event in expect(client) if event[0] == "deliver"]
            if tags:
                client.send(answer * len(tags) + ack_frame(tags[-1], multiple=True))
            count -= len(tags)
        client.close()

    def note_peak(self):
        assert self.broker.process.poll() is None, "the broker has ended"
        status = Path(f"/proc/{self.broker.pid()}/status").read_text()
        self.peak = max(self.peak, int(re.search(r"VmHWM:\s+(\d+)", status)[1]) * 1024)

    def crash(self):
        self.note_peak()
        self.broker.kill()
        self.broker.start()


def expect(client):
    events = client.events(PATIENCE)
    assert events, f"nothing moves for {PATIENCE} s; blocked: {client.blocked}"
    return events


def backlog(container, size):
    count = container.fill(size)
    container.crash()
    container.drain("jobs", count)


def large_headers(container):
    container.declare("jobs")
    header = header_payload(0, {"delivery_mode": 2, "headers": {"trace": "x" * 100000}})
    count = container.limit * 2 // len(header)
    container.publish(Publish("", "jobs").method + frame(2, CHANNEL, header), count)
    container.drain("jobs", count)


def fan_out(container, queues, size, count):
    names = [f"idle-{number}" for number in range(queues)]
    container.declare(*names)
    container.publish(Publish("amq.fanout", "").frames(bytes(size)), count)
    container.crash()
    container.drain(names[-1], count)
    client = container.client()
    for name in names:
        client.call("queue.purge", queue=name)
    container.crash()


def restarts(container):
    """Killed when it holds the most entries, just before and while they go to the disk."""
    names = [f"idle-{number}" for number in range(100)]
    container.declare(*names)
    count = container.limit // 32000
    for _ in range(5):
        container.publish(Publish("amq.fanout", "").frames(bytes(16)), count)
        container.crash()
    container.drain(names[0], 5 * count)


def many_queues(container, size):
    names = [f"idle-{number}" for number in range(500)]
    container.declare(*names)
    each = int(container.limit * 1.5 / size / len(names)) + 1
    for name in names:
        container.publish(Publish("", name).frames(bytes(size)), each)
    container.crash()
    for name in names:
        container.drain(name, each)


def hoarder(container, size):
    """A consumer takes all it is given and acknowledges nothing; then it dies, and another one works."""
    count = container.fill(size)
    greedy = container.client()
    greedy.call("basic.consume", queue="jobs")
    got = 0
    while events := greedy.events(1):
        got += len(events)
    assert got == count or "memory is full" in container.broker.output(), f"it got {got} of {count}"
    container.publish(Publish("", "jobs").frames(b"more"), 10)
    greedy.drop()
    container.drain("jobs", count + 10)


def largest_holder(container):
    """Even the entries of its messages do not fit. Only that consumer waits, until it acknowledges."""
    count = container.limit * 5_000_000 // (256 * MEBI)
    container.declare("jobs", "other")
    container.publish(Publish("", "jobs").frames(bytes(16)), count)
    greedy, got = container.client(), 0
    greedy.call("basic.consume", queue="jobs")
    while (events := greedy.events(0.2)) or "memory is full" not in container.broker.output():
        got += len(events)
        assert got < count, "the consumer never had to wait"
    container.publish(Publish("", "other").frames(bytes(10000)), 5000)
    container.drain("other", 5000)
    while got < count:
        greedy.send(ack_frame(got, multiple=True))
        got += len(expect(greedy))
    assert "memory alarm" not in container.broker.output()


def holders_that_leave(container):
    """What they have returned takes no memory, so that each next one gets as many."""
    count = container.limit // 400
    for queue in "abcde":
        container.declare(queue)
        container.publish(Publish("", queue).frames(bytes(16)), count)
        holder, got = container.client(), 0
        holder.call("basic.consume", queue=queue)
        while got < count:
            got += len(expect(holder))
        holder.drop()
    container.drain("a", count)
    assert "memory alarm" not in container.broker.output()


def two_hoarders(container):
    """They get every other message. One dies, and then the broker does."""
    container.declare("jobs")
    first, second, count = container.client(), container.client(), container.limit * 2 // 20000
    for client in (first, second):
        client.call("basic.qos", prefetch_count=count // 2 + 1)
        client.call("basic.consume", queue="jobs", arguments={"x-rule": "properties.priority >= 0"})

    def take(client, wanted):
        while wanted > 0:
            wanted -= len(expect(client))

    with ThreadPoolExecutor() as pool:
        taken = [pool.submit(take, client, count // 2 - 1) for client in (first, second)]
        container.publish(Publish("", "jobs").frames(bytes(20000), priority=1), count)
        for future in taken:
            future.result()
    first.drop()
    picky = container.client()
    picky.call("basic.consume", queue="jobs", arguments={"x-rule": "properties.priority = 2"})
    time.sleep(2)
    container.crash()
    container.drain("jobs", count)


def kept_dead_letters(container):
    """They wait for a queue that does not exist yet, through a crash."""
    container.declare("jobs", arguments={
        "x-queue-type": "quorum", "x-dead-letter-strategy": "at-least-once", "x-overflow": "reject-publish",
        "x-dead-letter-exchange": "", "x-dead-letter-routing-key": "dead"})
    count = container.limit * 3 // 2 // 50000
    container.publish(Publish("", "jobs").frames(bytes(50000)), count)
    client, got = container.client(), 0
    client.call("basic.consume", queue="jobs")
    while got < count:
        got += len(expect(client))
    client.send(nack_frame(count, multiple=True, requeue=False))
    client.close()
    container.crash()
    container.declare("dead")
    container.drain("dead", count)


def getter(container):
    count = container.fill(100000)
    greedy = container.client()
    for got in range(count):
        assert greedy.get("jobs"), f"the queue is said to be empty after {got} of {count}"
    greedy.drop()
    container.drain("jobs", count)


def worker(container):
    count = container.fill(1000)
    container.declare("results")
    container.drain("jobs", count, Publish("", "results").frames(bytes(1000)))


def dead_letters(container):
    count = container.fill(1000, times=0.1)
    container.declare("waiting", arguments={"x-message-ttl": 2000, "x-dead-letter-exchange": "",
                                            "x-dead-letter-routing-key": "jobs"})
    container.publish(Publish("", "waiting").frames(bytes(1000)), count * 14)
    time.sleep(4)
    container.drain("jobs", count * 15)


def expiry_wave(container, size, count):
    container.client().call("queue.declare", queue="dead", durable=True)
    container.declare(*(f"waiting-{number}" for number in range(30)), arguments={
        "x-message-ttl": 1500, "x-dead-letter-exchange": "", "x-dead-letter-routing-key": "dead"})
    container.publish(Publish("amq.fanout", "").frames(bytes(size)), count)
    time.sleep(2)
    container.drain("dead", 30 * count)


def late_readers(container, kind, is_shared):
    """Each of many consumers gets one large message from the disk, and reads it only after a while."""
    names = [f"device-{number}" for number in range(container.limit // (4 * MEBI))]
    container.declare(*names, arguments={"x-queue-type": kind})
    for route in [("amq.fanout", "")] if is_shared else [("", name) for name in names]:
        container.publish(Publish(*route).frames(bytes(6 * MEBI)), 1)
    container.fill(MEBI, times=0.3)
    container.crash()
    clients = [container.client() for _ in names]
    for client, name in zip(clients, names, strict=True):
        client.call("basic.qos", prefetch_count=1)
        client.method("basic.consume", queue=name, arguments={"x-stream-offset": "first"} if kind == "stream" else {})
    time.sleep(1)
    with ThreadPoolExecutor(len(clients)) as pool:
        list(pool.map(lambda client: client.send(ack_frame(client.answer("deliver")[1])), clients))


def stalled_client(container):
    """One connection consumes from many queues and reads nothing."""
    names = [f"device-{number}" for number in range(container.limit // (8 * MEBI))]
    container.declare("jobs", *names)
    for name in ["jobs", "jobs", *names]:
        container.publish(Publish("", name).frames(bytes(4 * MEBI)), 2)
    container.crash()
    stalled = container.client()
    stalled.call("basic.qos", prefetch_count=1)
    for name in names:
        stalled.method("basic.consume", queue=name)
    time.sleep(1)
    container.drain("jobs", 4)
    assert stalled.answer("deliver")


def recent_history(container):
    container.client().call("exchange.declare", exchange="recent", type="x-recent-history",
                            arguments={"x-recent-history-length": 1000})
    container.publish(Publish("recent", "").frames(bytes(MEBI)), container.limit // MEBI)


def large_publishers(container):
    container.declare("jobs")
    frames, count = Publish("", "jobs").frames(bytes(6 * MEBI)), container.limit // (4 * MEBI)
    with ThreadPoolExecutor(count) as pool:
        list(pool.map(container.publish, [frames] * count, [1] * count))
    container.drain("jobs", count)


def transaction(container):
    container.declare("jobs")
    client = container.client()
    client.call("tx.select")
    for _ in range(container.limit * 2 // MEBI):
        client.send(Publish("", "jobs").frames(bytes(MEBI)))
    try:
        client.call("tx.commit")
        raise AssertionError("a transaction of twice the memory was committed")
    except Refused as refusal:
        assert "commit more often" in str(refusal), refusal
    container.publish(Publish("", "jobs").frames(b"more"), 10)


CASES = {
    "backlog-16": (backlog, 16), "backlog-1k": (backlog, 1000), "backlog-8m": (backlog, 8 * MEBI),
    "headers": (large_headers,), "restarts": (restarts,),
    "fan-out-100": (fan_out, 100, 16, 100000), "fan-out-1000": (fan_out, 1000, 16, 5000),
    "queues-1k": (many_queues, 1000), "queues-300k": (many_queues, 300000),
    "hoarder-16": (hoarder, 16), "hoarder-1m": (hoarder, MEBI), "getter": (getter,),
    "largest-holder": (largest_holder,), "two-hoarders": (two_hoarders,), "kept-letters": (kept_dead_letters,),
    "holders-leave": (holders_that_leave,),
    "worker": (worker,), "dead-letters": (dead_letters,), "transaction": (transaction,),
    "expiry-100k": (expiry_wave, 100000, 100), "expiry-16": (expiry_wave, 16, 5000),
    "readers-shared": (late_readers, "classic", True), "readers": (late_readers, "classic", False),
    "readers-streams": (late_readers, "stream", True), "publishers": (large_publishers,),
    "stalled-client": (stalled_client,), "history": (recent_history,),
}
# These cases allow no alarm. In a smaller container, the program itself takes a third of the watermark.
LEAST_MEBIBYTES = {"largest-holder": 256, "holders-leave": 256}


def run(name, mebibytes, loops):
    """True if the case has passed."""
    mebibytes = max(mebibytes, LEAST_MEBIBYTES.get(name, 0))
    with tempfile.TemporaryDirectory(prefix="leveret-container.") as folder, memory_group(mebibytes * MEBI) as prefix:
        broker = Broker(folder, Path(folder) / "data", loops, prefix)
        container, begin = Container(broker, mebibytes * MEBI), time.monotonic()
        try:
            broker.start()
            assert f"of {mebibytes} MiB" in broker.life(), "the limit of the group above is not seen"
            case, *arguments = CASES[name]
            case(container, *arguments)
            container.note_peak()
        except FAILURES as error:
            warnings = [line for line in broker.output().splitlines() if "[info]" not in line][-4:]
            print(f"{name} in {mebibytes} MiB: WRONG, exit code {broker.process.poll()}: {error!r}", *warnings,
                  sep="\n    ", flush=True)
            return False
        finally:
            broker.kill_if_running()
        print(f"{name} in {mebibytes} MiB: {container.peak // MEBI} MiB at most, {time.monotonic() - begin:.0f} s: ok",
              flush=True)
        return True


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("cases", nargs="*", metavar="CASE", help=", ".join(CASES))
    parser.add_argument("--mebibytes", type=int, default=128)
    parser.add_argument("--loops", type=int, default=LOOPS)
    options = parser.parse_args()
    try:
        results = [run(name, options.mebibytes, options.loops) for name in options.cases or CASES]
    except NotPossible as reason:
        print(f"containers: not possible here: {reason}")
        return 0
    print(f"crash: {sum(results)} passed, {results.count(False)} failed")
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
