"""Consumers that report each delivery and each settlement to the ledger of their queue.

An outcome is "ack", "reject" (without requeue), "requeue" (a reject with requeue) or "nack" (with requeue).
sync() makes the settlements so far survive SIGKILL, and takes in the deliveries that have come.
"""
from amqp10_wire import bare, queue_address
from messages import SELECTORS
from proton import int32


def take_deliveries(channel):
    """The deliveries that the connection has already read."""
    return channel.drain("basic.deliver", settle=0)


class Consumer:
    def __init__(self, ledger, selector, prefetch):
        self.ledger, self.selector, self.prefetch = ledger, selector, prefetch
        self.held = []      # Pairs of a message and its delivery tag.
        self.unsynced = []  # The ids of the messages that were settled since the last sync().

    def wants(self, message):
        return len(self.held) < self.prefetch and SELECTORS[self.selector](message)

    def on_delivery(self, body, headers, tag):
        message = self.ledger.on_delivery(body, headers)
        assert SELECTORS[self.selector](message), f"misrouted: the selector {self.selector} got {message}"
        self.held.append((message, tag))

    def settle(self, index, outcome):
        message, tag = self.held.pop(index)
        self.ledger.on_settled(message, outcome)
        self.send_outcome(tag, outcome)
        self.unsynced.append(message.id)

    def disconnect(self, abruptly):
        self.sync()
        for message, _ in self.held:
            self.ledger.unacked.remove(message)
        self.close(abruptly)


class AmqpConsumer(Consumer):
    """Without a prefetch limit it does not subscribe, and takes messages only with get()."""

    def __init__(self, broker, ledger, selector=None, prefetch=0, priority=0, transactional=False):
        super().__init__(ledger, selector, prefetch)
        self.channel, self.transactional = broker.amqp(), transactional
        if transactional:
            self.channel.call("tx.select")
        if prefetch:
            self.channel.call("basic.qos", prefetch_count=prefetch)
            arguments = {"x-priority": priority} | ({"x-rule": selector} if selector else {})
            self.channel.consume(ledger.name, arguments=arguments)

    def _take(self, delivery):
        self.on_delivery(delivery.body, delivery.properties["headers"], delivery.delivery_tag)

    def get(self):
        if delivery := self.channel.get(self.ledger.name, no_ack=False):
            self._take(delivery)
        return delivery is not None

    def send_outcome(self, tag, outcome):
        if outcome == "ack":
            self.channel.ack(tag)
        elif outcome == "nack":
            self.channel.nack(tag)
        else:
            self.channel.reject(tag, requeue=outcome == "requeue")

    def sync(self):
        if self.transactional and self.unsynced:
            self.channel.call("tx.commit")
        self.channel.ready(self.ledger.name)
        self.unsynced.clear()
        for delivery in take_deliveries(self.channel):
            self._take(delivery)

    def close(self, abruptly):
        if abruptly:
            self.channel.connection.reset()
        else:
            self.channel.connection.close()


class Amqp10Consumer(Consumer):
    """Grants one credit for each settlement."""

    def __init__(self, broker, ledger, selector, prefetch, priority):
        # A JMS selector cannot look into the body.
        super().__init__(ledger, None if "body." in str(selector) else selector, prefetch)
        self.client, self.address = broker.amqp10(), queue_address(ledger.name)
        filters = self.selector and {"apache.org:selector-filter:string": self.selector}
        self.link = self.client.receiver(self.address, prefetch, filters=filters,
                                         properties={"rabbitmq:priority": int32(priority)})

    def send_outcome(self, delivery, outcome):
        if outcome == "requeue":
            delivery.modify(failed=True, annotations={"x-opt-reason": "busy"} if len(self.held) % 2 else None)
        elif outcome == "reject":
            delivery.reject("app:invalid", "no address")
        elif outcome == "nack":
            delivery.release()
        else:
            delivery.accept()
        self.link.flow(1)

    def sync(self):
        self.client.manage("GET", self.address)
        self.unsynced.clear()
        for delivery in iter(self.link.poll, None):
            headers = dict(delivery.annotations)
            self.on_delivery(delivery.body, headers, delivery)
            message = self.held[-1][0]
            # Resends use AMQP 0-9-1, and have no subject.
            if message.is_amqp10 and (delivery.message.subject or message.id not in self.ledger.repeatable):
                assert bare(delivery.raw) == message.bare_sections(), f"corrupt: the sections of {message} have changed"
        assert len(self.held) <= self.prefetch, f"count: {self.ledger.name} delivered without credit"

    def close(self, abruptly):
        if abruptly:
            self.client.drop()
        else:
            self.client.close()


class StompConsumer(Consumer):
    """Settles in transactions, because only the receipt of a COMMIT says that acknowledgements are stored."""

    def __init__(self, broker, ledger, selector, prefetch, priority):
        super().__init__(ledger, selector, prefetch)
        self.client = broker.stomp().subscribe("/amq/queue/" + ledger.name, ack="client-individual", selector=selector,
                                               prefetch_count=prefetch, x_priority=priority)
        self.client.send("BEGIN", transaction="t")

    def send_outcome(self, tag, outcome):
        if outcome == "ack":
            self.client.send("ACK", id=tag, transaction="t")
        else:
            self.client.send("NACK", id=tag, transaction="t", requeue="false" if outcome == "reject" else "true")

    def sync(self):
        self.client.call("COMMIT", transaction="t").send("BEGIN", transaction="t")
        self.unsynced.clear()
        while self.client.messages:
            frame = self.client.message()
            self.on_delivery(frame.body, frame, frame["ack"])

    def close(self, abruptly):
        if not abruptly:
            self.client.call("DISCONNECT")
        self.client.close()
