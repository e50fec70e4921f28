"""The queues and exchanges of the crash loop, and which of them are loaded how."""
from ledger import Queue

FAN = ("fan.0", "fan.1", "fan.2")
CHURN = ("churn.0", "churn.1")
LENGTH_MAX = 300
DELAYING = "later"        # the exchange before the queue "delayed"
WAITING = "amq.delayed-" + DELAYING


def queues():
    return [
        Queue("plain.0"), Queue("plain.1"), *(Queue(name) for name in FAN),
        Queue("requeue", shared=True), Queue("get"), Queue("tx.in"), Queue("tx.out"),
        Queue("dead"), Queue("rejecting", dead="dead"),
        Queue("expired"), Queue("expiring", dead="expired", expires=True),
        Queue("delayed", unordered=True),
        Queue("priority", priorities=6), Queue("bounded", drops=True),
        *(Queue(name) for name in CHURN),
    ]


ARGUMENTS = {
    "rejecting": {"x-dead-letter-exchange": "", "x-dead-letter-routing-key": "dead"},
    "expiring": {"x-message-ttl": 700, "x-dead-letter-exchange": "", "x-dead-letter-routing-key": "expired"},
    "priority": {"x-max-priority": 5},
    "bounded": {"x-max-length": LENGTH_MAX},
}

# Drained together or not at all.
GROUPS = [("plain.0",), ("plain.1",), FAN, ("requeue",), ("get",), ("tx.in",), ("tx.out",), ("rejecting", "dead"),
          ("expiring", "expired"), ("delayed",), ("priority",), ("bounded",), *((name,) for name in CHURN)]


def declare(definitions, call):
    """Declare all of it; churn queues come and go with the load."""
    definitions.declare_exchange(call, "fan", type="fanout", durable=True)
    for queue in queues():
        if queue.name not in CHURN:
            definitions.declare_queue(call, queue.name, durable=True, arguments=ARGUMENTS.get(queue.name))
    definitions.declare_exchange(call, DELAYING, type="x-delayed-message", durable=True,
                                 arguments={"x-delayed-type": "direct"})
    call("queue.bind", exchange=DELAYING, queue="delayed", routing_key="delayed")
    for name in FAN:
        call("queue.bind", exchange="fan", queue=name)
