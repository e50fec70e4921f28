"""Plans that put a broker with a small disk and a small watermark under pressure, and then check its progress."""
import collections
import contextlib
import errno
import random
import re
import select
import struct
import time
import zlib
from dataclasses import dataclass
from pathlib import Path

from amqp_wire import NoReply
from bulk import BulkConnection, Publish, Refused, ack_frame, nack_frame

MEBI = 1 << 20
WATERMARK = 128 * MEBI
SETTINGS = {"limits": {"memory_watermark": f"{WATERMARK // MEBI}MiB"}}
DEAD = {"x-dead-letter-exchange": "", "x-dead-letter-routing-key": "dead"}
QUORUM = {"x-queue-type": "quorum"}
QUEUE_KINDS = [
    {}, {"x-max-priority": 3}, QUORUM | {"x-delivery-limit": 1}, QUORUM | {"x-delivery-limit": 20},
    {"x-delayed-retry-type": "all", "x-delayed-retry-min": 1500},
    QUORUM | {"x-dead-letter-strategy": "at-least-once", "x-overflow": "reject-publish"},
]
STEPS = ["publish", "abandon", "requeue", "reject", "expire", "shorten", "stall", "hoard", "fill_disk",
         "restart", "kill"]
BYSTANDERS = [f"bystander{number}" for number in range(4)]
NOISE = random.Random(0).randbytes(MEBI)


@dataclass
class PressurePlan:
    disk: int
    size: int
    fans_out: bool
    queues: dict
    steps: list
    settings: dict


def make_pressure_plan(seed):
    draw = random.Random(seed)
    size = draw.choice([300, 3000, 20_000, 100_000, 100_000, 2 * MEBI, 12 * MEBI])
    kinds = draw.sample(QUEUE_KINDS, 2)
    count = min(draw.choice([1, 3, 20, 100]), 240 * MEBI // size)
    return PressurePlan(draw.choice([150, 220, 400]) * MEBI, size, draw.random() < 0.5,
                        {f"q{number}": DEAD | draw.choice(kinds) for number in range(count)},
                        ["publish", *draw.choices(STEPS, k=4)], SETTINGS)


def make_large_letters_plan(seed):
    """A few large messages die in many queues, and their dead letters would fill the disk several times."""
    draw = random.Random(seed)
    size = draw.choice([5, 12, 12, 16]) * MEBI
    kinds = draw.sample(QUEUE_KINDS, 2)
    return PressurePlan(draw.choice([150, 220]) * MEBI, size, True,
                        {f"q{number}": DEAD | draw.choice(kinds) for number in range(draw.choice([8, 20]))},
                        ["publish", draw.choice(["expire", "expire", "shorten", "reject"]), "publish", "publish",
                         draw.choice(["publish", "reject", "expire"])], SETTINGS)


class PressureScenario:
    """Every queue dead-letters to one other, so each confirmed copy of a message must arrive in the end."""

    def __init__(self, broker, plan, disk):
        self.broker, self.plan, self.ballast = broker, plan, disk.folder / "ballast"
        broker.daemon.data = disk.data
        self.filler = (NOISE * (1 + plan.size // MEBI))[:plan.size]
        self.checksum = zlib.crc32(self.filler)
        self.missing = collections.Counter()
        self.sent = 0
        self.stalled = []
        self.position = "the start"

    def client(self, **options):
        client = BulkConnection(self.broker.daemon.address, timeout=self.broker.patience_s, **options)
        self.broker.connections.callback(client.drop)
        return client

    def consumer(self, queue, prefetch, **options):
        client = self.client(**options)
        client.call("basic.qos", prefetch_count=prefetch)
        client.method("basic.consume", queue=queue)
        return client

    def run(self):
        self.broker.start()
        self.declare()
        for number, step in enumerate(self.plan.steps):
            self.position = f"step {number}, {step}"
            getattr(self, step)()
            self.check_bystanders()
            self.check_peak()
        self.position = "the end"
        self.ballast.unlink(missing_ok=True)
        self.drop_stalled()
        self.drain()
        self.broker.wait_until_resolved(
            lambda: self.broker.api.send("GET", "health/checks/alarms")[0] != 200 and "alarm: it outlasts the backlog")
        self.check_peak()
        self.broker.stop()
        self.broker.check_files_and_log()

    def declare(self):
        client = self.client()
        client.call("queue.declare", queue="dead", durable=True)
        for name, arguments in self.plan.queues.items():
            client.call("queue.declare", queue=name, durable=True, arguments=arguments)
            client.call("queue.bind", queue=name, exchange="amq.fanout")
        client.call("tx.select")
        for name in BYSTANDERS:
            client.call("queue.declare", queue=name, durable=True)
            client.send(Publish("", name).frames(b"unrelated") * len(self.plan.steps))
        client.call("tx.commit")
        client.close()

    def check_bystanders(self):
        client = self.client()
        for name in BYSTANDERS:
            try:
                client.send(ack_frame(client.get(name)[1]))
            except NoReply:
                raise AssertionError(f"stuck: the unrelated queue {name} does not deliver") from None
        client.close()

    def check_peak(self):
        status = Path(f"/proc/{self.broker.daemon.process.pid}/status").read_text()
        peak = int(re.search(r"VmHWM:\s+(\d+)", status)[1]) * 1024
        assert peak <= 1.25 * WATERMARK + self.plan.size, f"memory: the peak was {peak // MEBI} MiB"

    def publish(self):
        """Until the broker blocks or refuses, or has more than a test can consume in a few seconds."""
        plan, client, first = self.plan, self.client(), self.sent
        routes = [Publish("amq.fanout", "")] if plan.fans_out else [Publish("", name) for name in plan.queues]
        copies = len(plan.queues) if plan.fans_out else 1
        last = first + max(1, min(50_000, 300 * MEBI // plan.size) // copies)
        client.call("confirm.select")
        client.timeout, unconfirmed = 1, set()
        with contextlib.suppress(NoReply, Refused):
            while (self.sent < last or unconfirmed) and not client.blocked:
                if not unconfirmed:
                    batch = range(self.sent, min(last, self.sent + 1 + MEBI // plan.size))
                    self.sent, unconfirmed = batch.stop, set(batch)
                    client.send(b"".join(routes[n % len(routes)].frames(struct.pack(">Q", n) + self.filler, n % 3)
                                         for n in batch))
                events = client.events(self.broker.patience_s)
                assert events, "stuck: a publisher is neither confirmed nor blocked"
                for kind, tag, multiple in (event for event in events if event[0] in ("ack", "nack")):
                    answered = {n for n in unconfirmed if n < first + tag} if multiple else {first + tag - 1}
                    unconfirmed -= answered
                    self.missing.update(dict.fromkeys(answered, copies if kind == "ack" else 0))
        client.drop()

    def receive(self, clients, seconds):
        """Yields each client that has deliveries, with those."""
        ready = select.select([client.socket for client in clients], [], [], seconds)[0]
        for client in (client for client in clients if client.socket in ready):
            yield client, [event for event in client.events(0) if event[0] == "deliver"]

    def wave(self, prefetch, answer):
        clients = [self.consumer(name, prefetch) for name in self.plan.queues]
        end = time.monotonic() + 1
        while time.monotonic() < end and (received := list(self.receive(clients, 0.3))):
            for client, deliveries in received:
                if deliveries:
                    client.send(answer(deliveries[-1][1]))
        for client in clients:
            client.drop()

    def abandon(self):
        self.wave(0, lambda _: b"")

    def requeue(self):
        self.wave(200, lambda tag: nack_frame(tag, multiple=True))

    def reject(self):
        self.wave(1000, lambda tag: nack_frame(tag, multiple=True, requeue=False))

    def set_policy(self, definition):
        self.broker.api("PUT", "policies/%2F/pressure",
                        {"pattern": "^q", "apply-to": "queues", "definition": definition})
        time.sleep(1)

    def expire(self):
        self.set_policy({"message-ttl": 1})

    def shorten(self):
        self.set_policy({"max-length": 1})

    def stall(self):
        self.stalled += [self.consumer(name, 0, buffer=4096) for name in self.plan.queues]
        time.sleep(0.5)

    def hoard(self):
        """Consumers take what they can get, and keep it unacked during the next steps."""
        clients = [self.consumer(name, 0) for name in self.plan.queues]
        end = time.monotonic() + 2
        while time.monotonic() < end and list(self.receive(clients, 0.3)):
            pass
        self.stalled += clients

    def drop_stalled(self):
        while self.stalled:
            self.stalled.pop().drop()

    def fill_disk(self):
        try:
            with self.ballast.open("ab", buffering=0) as file:
                while True:
                    file.write(NOISE)
        except OSError as error:
            assert error.errno == errno.ENOSPC

    def start_again(self):
        # The other program takes whatever the broker has given up.
        if self.ballast.exists():
            self.fill_disk()
        self.broker.start()

    def restart(self):
        self.broker.stop()
        self.start_again()

    def kill(self):
        self.broker.kill()
        self.start_again()

    def drain(self):
        clients = [self.consumer(name, 100) for name in ["dead", *self.plan.queues]]
        moved_at = time.monotonic()
        while True:
            received = list(self.receive(clients, 0.2))
            for client, deliveries in received:
                moved_at = time.monotonic()
                for *_, body in deliveries:
                    assert zlib.crc32(memoryview(body)[8:]) == self.checksum, "corrupt: a body has changed"
                    self.missing[struct.unpack_from(">Q", body)[0]] -= 1
                if deliveries:
                    client.send(ack_frame(deliveries[-1][1], multiple=True))
            if received:
                continue
            left = {row["name"]: count for row in self.broker.api("GET", "queues")
                    if (count := row["messages"] + row.get("messages_dlx", 0)) and row["name"] not in BYSTANDERS}
            if not left and not +self.missing:
                return
            assert time.monotonic() - moved_at < self.broker.patience_s, \
                f"stuck: {left}" if left else f"lost: {(+self.missing).most_common(5)}"
