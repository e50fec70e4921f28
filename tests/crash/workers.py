"""The workers of a load: who publishes where, and who consumes how."""
import time

import payload
import topology
from bulk import DelayedPublish, Publish, ack_frame, nack_frame
from clients import Publisher, Subscription, direct
from wire import frame, method_payload

COMMIT = frame(1, 1, method_payload("tx.commit"))


def publish(load, rng, targets, window, big=False, pause=0.0):
    """Publish to these in turn at random; a target is (exchange, key, route, priorities)."""
    publisher = Publisher(load, window)
    ways = [((DelayedPublish if exchange == topology.DELAYING else Publish)(exchange, key), route, priorities)
            for exchange, key, route, priorities in targets]
    while not load.stopping.is_set():
        count = min(publisher.room(), rng.randint(1, 60))
        if count > 0:
            parts = []
            for _ in range(count):
                way, route, priorities = rng.choice(ways)
                parts.append((way, route, payload.random_size(rng, big), priorities))
            publisher.publish(parts)
        publisher.read(0.05 if publisher.room() <= 0 else 0.001)
        if pause:
            time.sleep(pause)
    publisher.read_on()


def consume(load, rng, queue, style, prefetch=100):
    """style: single, multiple, requeue, reject or leave (breaks the connection off now and then)."""
    subscription = Subscription(load, queue, prefetch)
    while not load.stopping.is_set():
        subscription.read(0.05)
        keep = rng.randint(0, prefetch // 3)
        if style == "multiple":
            if len(subscription.held) > keep + 10:
                subscription.ack_multiple(len(subscription.held) - keep)
        else:
            while len(subscription.held) > keep:
                _settle_one(subscription, rng, style)
        subscription.flush(rng.randint(20, 80))
        if style == "leave" and rng.random() < 0.01:
            subscription.leave()
            subscription = Subscription(load, queue, prefetch)


def _settle_one(subscription, rng, style):
    dice = rng.random()
    if style == "requeue" and dice < 0.02:
        taken = list(subscription.held)[:rng.randint(1, 10)]
        for _ in taken:
            subscription.held.popleft()
        subscription.requeue(taken, multiple=True)
        return
    tag, key = subscription.held.popleft()
    if style == "requeue" and dice < 0.15:
        subscription.requeue([(tag, key)])
    elif style == "reject" and dice < 0.4:
        subscription.reject(tag, key)
    else:
        subscription.ack(tag, key)


def get(load, rng, queue):
    """Fetch with basic.get, acknowledge most, give some back. Every answered get is a round trip."""
    connection, order = load.connect(), {}
    sent = []
    while not load.stopping.is_set():
        event = connection.get(queue)
        if sent:
            load.ledger.answered(queue, sent, time.monotonic())
            sent = []
        if event is None:
            time.sleep(0.01)
            continue
        _, tag, redelivered, body = event
        key = load.ledger.delivered(queue, body, redelivered, order)
        if rng.random() < 0.85:
            load.ledger.acking(queue, [key])
            sent = [key]
            connection.send(ack_frame(tag))
        else:
            load.ledger.requeueing(queue, [key])
            connection.send(nack_frame(tag))


def transact(load, rng, source, target):
    """Move messages: each transaction acknowledges some of `source` and publishes some to `target` and the fan-out."""
    ledger, connection, order = load.ledger, load.connect(), {}
    connection.call("tx.select")
    base, number = ledger.new_publisher(), 0
    ways = [(direct(target), (target,)), (Publish("fan", "tx"), topology.FAN)]
    while not load.stopping.is_set():
        taken, routes, frames = [], {}, []
        for _ in range(rng.randint(0, 8)):
            if (event := connection.get(source)) is None:
                break
            key = ledger.delivered(source, event[3], event[2], order)
            taken.append(key)
            frames.append(ack_frame(event[1]))
        for _ in range(rng.randint(1, 8)):
            number += 1
            way, route = rng.choice(ways)
            routes[base + number] = route
            ledger.opening(base + number, route)
            frames.append(way.frames(payload.make_body(base + number, payload.random_size(rng, big=False))))
        if not taken and rng.random() < 0.2:
            connection.send(b"".join(frames))
            connection.call("tx.rollback")
            ledger.undone(routes)
            continue
        connection.send(b"".join(frames))
        commit = ledger.committing(source, taken, routes)
        connection.send(COMMIT)
        connection.answer("tx.commit-ok")
        ledger.committed(commit)


def churn(load, rng, queue):
    """Declare, fill, purge and delete one queue over and over."""
    publisher = Publisher(load, 1000)
    connection, ledger, definitions = publisher.connection, load.ledger, load.definitions
    way = direct(queue)
    while not load.stopping.is_set():
        if not definitions.is_here("queue", queue):
            definitions.declare_queue(connection.call, queue, durable=True)
        publisher.publish([(way, (queue,), payload.random_size(rng, big=False), 0) for _ in range(rng.randint(1, 60))])
        publisher.wait_all()
        dice = rng.random()
        if dice < 0.6:
            keys = ledger.emptying(queue)
            if dice < 0.35:
                connection.call("queue.purge", queue=queue)
            else:
                definitions.delete(connection.call, "queue", queue)
            ledger.answered(queue, keys, time.monotonic(), certain=True)
        time.sleep(rng.uniform(0, 0.02))


def define(load, rng):
    """Declare and bind fresh exchanges and queues, unbind and delete some."""
    connection, definitions = load.connect(), load.definitions
    count = 0
    while not load.stopping.is_set():
        count += 1
        queue, exchange = f"new.{load.name}.q.{count}", f"new.{load.name}.x.{count}"
        definitions.declare_exchange(connection.call, exchange, type=rng.choice(["direct", "topic"]), durable=True)
        options = rng.choice([None, {"x-max-priority": 3}, {"x-max-length": 1000}, {"x-message-ttl": 3600000}])
        definitions.declare_queue(connection.call, queue, durable=True, arguments=options)
        definitions.bind(connection.call, exchange, queue, "a.b")
        definitions.bind(connection.call, exchange, queue, "c")
        dice = rng.random()
        if dice < 0.3:
            definitions.unbind(connection.call, exchange, queue, "c")
        elif dice < 0.5:
            definitions.delete(connection.call, "queue", queue)
        elif dice < 0.7:
            definitions.delete(connection.call, "exchange", exchange)
        time.sleep(rng.uniform(0.01, 0.06))


def _to(*names):
    return [("", name, (name,), topology.ARGUMENTS.get(name, {}).get("x-max-priority", -1) + 1) for name in names]


LATER = (topology.DELAYING, "delayed", ("delayed",), 0)
WORKERS = [
    ("publisher of plain queues", publish, {"targets": _to("plain.0", "plain.1"), "window": 200, "big": True}),
    ("publisher of get and requeue", publish, {"targets": _to("get", "requeue", "tx.in"), "window": 100}),
    ("publisher of the fan-out", publish, {"targets": [("fan", "", topology.FAN, 0)], "window": 150, "big": True}),
    ("publisher of special queues", publish,
     {"targets": [*_to("rejecting", "expiring", "priority", "bounded"), LATER], "window": 200}),
    ("slow publisher", publish, {"targets": _to("plain.0", "rejecting"), "window": 1, "pause": 0.002}),
    ("consumer of plain.0", consume, {"queue": "plain.0", "style": "single"}),
    ("consumer of fan.0", consume, {"queue": "fan.0", "style": "multiple"}),
    ("consumer of fan.1", consume, {"queue": "fan.1", "style": "leave"}),
    ("first consumer of requeue", consume, {"queue": "requeue", "style": "requeue"}),
    ("second consumer of requeue", consume, {"queue": "requeue", "style": "multiple", "prefetch": 30}),
    ("consumer of rejecting", consume, {"queue": "rejecting", "style": "reject"}),
    ("consumer of delayed", consume, {"queue": "delayed", "style": "multiple"}),
    ("consumer of priority", consume, {"queue": "priority", "style": "single", "prefetch": 30}),
    ("getter", get, {"queue": "get"}),
    ("transactions", transact, {"source": "tx.in", "target": "tx.out"}),
    ("churn.0", churn, {"queue": topology.CHURN[0]}),
    ("churn.1", churn, {"queue": topology.CHURN[1]}),
    ("definer", define, {}),
]


def waiting_publishers(count):
    """Each waits for every confirm. With nobody else about, the broker syncs the journal in another way."""
    return [(f"waiting publisher {number}", publish, {"targets": _to("plain.0", "plain.1"), "window": 1})
            for number in range(count)]


def leave_out(queues):
    """Publish nothing to these queues, to look for what else goes wrong."""
    for _, _, options in WORKERS:
        if "targets" in options:
            options["targets"] = [target for target in options["targets"] if not set(target[2]) & set(queues)]
            assert options["targets"], "a publisher would have nothing to do"
