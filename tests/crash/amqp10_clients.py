"""The AMQP 1.0 clients of the crash loop. They also check that each message arrives byte for byte."""
import time
import uuid
from collections import deque

import payload
from clients import PUBLISHED_MAX
from ledger import Queue
from proton import ubyte

from amqp10_wire import ACCEPTED, Client, bare, queue_address, section, sections, symbol_keys

WORK, DEAD, BACKLOG = NAMES = "ten.work", "ten.dead", "ten.backlog"
# The last queue is drained with AMQP 0-9-1.
ROUTES = (WORK, BACKLOG), (WORK,), (BACKLOG,), ("plain.1",)
WINDOW = 40


def queues():
    return [Queue(WORK, dead=DEAD), Queue(DEAD), Queue(BACKLOG)]


def declare(definitions, call):
    arguments = {WORK: {"x-queue-type": "quorum", "x-dead-letter-exchange": "", "x-dead-letter-routing-key": DEAD}}
    for name in NAMES:
        definitions.declare_queue(call, name, durable=True, arguments=arguments.get(name))


def bare_message(key, body, kind):
    """A conversion to AMQP 0-9-1 and back would change each of these sections."""
    return (section("properties", [uuid.UUID(int=key), None, None, "s" * (key % 300)]) +
            section("application_properties", {"kind": kind, "low": ubyte(key % 256)}) + section(kind, body) +
            (section("footer", symbol_keys({"x-key": key})) if key % 2 else b""))


def publish(load, rng):
    ledger, client = load.ledger, load.connect_amqp10()
    base, pending = ledger.new_publisher(), deque()
    links = {route: client.sender(queue_address(route[0])) for route in ROUTES}
    for key in range(base + 1, base + PUBLISHED_MAX):
        if load.stopping.is_set():
            return
        route = rng.choice(ROUTES)
        kind = rng.choice(["data", "value"]) if route[0] in NAMES else "data"
        head = section("header", [True]) + section("message_annotations", symbol_keys({"x-cc": list(route[1:])}))
        body = payload.make_body(key, payload.random_size(rng))
        ledger.sending(key, route)
        pending.append((key, links[route].post(raw=head + bare_message(key, body, kind))))
        while pending and (len(pending) >= WINDOW or pending[0][1].settled):
            oldest, sent = pending.popleft()
            (ledger.confirmed if sent.outcome() == ACCEPTED else ledger.refused)([oldest])


def report(ledger, queue, delivery, order, drain=False):
    """Returns the key."""
    key = ledger.delivered(queue, delivery.body, not delivery.message.first_acquirer, order, drain)
    kind = (delivery.message.properties or {}).get("kind", "data")
    if key is not None and bare(delivery.raw) != bare_message(key, delivery.body, kind):
        found = [(name, part[:80].hex()) for name, part in sections(delivery.raw)]
        ledger.violations.add("corrupt", f"message {payload.name_of(key)} in {queue} has the sections {found}")
    return key


def consume(load, rng):
    ledger, link = load.ledger, load.connect_amqp10().receiver(queue_address(WORK))
    order, unanswered = {}, []
    while not load.stopping.is_set():
        deliveries = link.drain(rng.randint(1, WINDOW))
        # Only an answer settles the earlier outcomes, and a drain that uses all credit has none to wait for.
        link.client.manage("GET", queue_address(WORK))
        ledger.answered(WORK, unanswered, time.monotonic())
        unanswered = []
        for key, delivery in [(report(ledger, WORK, it, order), it) for it in deliveries]:
            dice = rng.random()
            if dice < 0.2:
                ledger.requeueing(WORK, [key])
                if dice < 0.1:
                    delivery.release()
                else:
                    delivery.modify(failed=True, annotations={"x-opt-reason": "busy"})
                continue
            unanswered.append(key)
            if dice < 0.5:
                ledger.rejecting(WORK, [key])
                delivery.reject("app:invalid", "no address")
            else:
                ledger.acking(WORK, [key])
                delivery.accept()
        if not deliveries:
            time.sleep(0.01)


def check(address, ledger):
    """Empties the queues, and has the ledger judge them."""
    with Client(address) as client:
        for queue in NAMES:
            link, order, keys = client.receiver(queue_address(queue)), {}, []
            while deliveries := link.drain(500):
                for delivery in deliveries:
                    keys.append(report(ledger, queue, delivery, order, drain=True))
                    ledger.acking(queue, keys[-1:])
                    delivery.accept()
            ledger.answered(queue, keys, time.monotonic())
    ledger.judge(NAMES)


WORKERS = [("AMQP 1.0 publisher", publish, {}), ("AMQP 1.0 consumer", consume, {})]
