"""Declares the exchanges and queues of a plan.

    AMQP, STOMP --------------+
    MQTT --> amq.topic -------+--> entry --> q0, q1 --> dead.q0, dead.q1 --> sink.q0, sink.q1
    AMQP --> outbox, shovel --+      +----------------> dead.unrouted -----> sink.unrouted

The routing key is the name of a queue, "all" or "unrouted".
"""
from shovel_tools import put_shovel

QUORUM = {"x-queue-type": "quorum"}
STORED_KEYS = {"x-cache-size": 100000, "x-cache-persistence": "disk"}


def declare_fanout(channel, exchange, queue):
    channel.exchange(exchange, "fanout", durable=True)
    channel.bind(channel.queue(queue, durable=True, arguments=QUORUM), exchange)


def declare(broker, plan):
    """Returns the names of the queues in which messages wait before they reach those of the plan."""
    channel, upstream = broker.channel, []
    for name in [*plan.queues, "unrouted"]:
        declare_fanout(channel, "dead." + name, "sink." + name)

    arguments = {"alternate-exchange": "dead.unrouted"} if "alternate" in plan.features else {}
    if plan.entry_type == "x-delayed-message":
        arguments["x-delayed-type"] = "direct"
        upstream += ["amq.delayed-entry", *("amq.waiting-" + name for name in plan.queues)]
    if plan.entry_type == "x-message-deduplication":
        channel.exchange("entry", plan.entry_type, durable=True, arguments=STORED_KEYS)
        router = channel.exchange("by-key", durable=True, arguments=arguments)
        channel.bind_exchange(router, "entry")
    else:
        router = channel.exchange("entry", plan.entry_type, durable=True, arguments=arguments)
    channel.bind_exchange("entry", "amq.topic", "*")

    for name, arguments in plan.queues.items():
        channel.queue(name, durable=True, arguments=arguments)
        for key in (name, "all"):
            rule = {"x-rule": f"routing_key = '{key}' AND body.id >= 0"}
            channel.bind(name, router, key, rule if plan.entry_type == "x-router" else None)

    if "shovel" in plan.features:
        declare_fanout(channel, "outbox", "outbox")
        # By default, a shovel retries a returned message without end.
        has_returns = "alternate" not in plan.features
        put_shovel(broker.api, src_queue="outbox", dest_exchange="entry", src_prefetch_count=20,
                   dest_unroutable="drop" if has_returns else "retry")
        upstream.append("outbox")
        upstream += [it for name in plan.queues if (it := "amq.waiting-" + name) not in upstream]
    return upstream


def entry_headers(plan, message):
    """The headers that make the entry exchange do its special work."""
    return {"x-routing-slip": {"x-routing-slip": [message.key]},
            "x-delayed-message": {"x-delay": 30}}.get(plan.entry_type, {})
