"""MQTT and STOMP subscribers of topics, whose permissions come from an auth service that sometimes fails."""
import contextlib
from collections import deque

import publishers
from broker import EXTERNAL_LOGIN, SESSION_MAX_MESSAGES
from messages import Message, identify


class Subscriber:
    """Must get every confirmed message of its topic in order. Earlier messages may come again."""

    def __init__(self, broker, plan, key):
        self.broker, self.features, self.key = broker, plan.features, key
        self.sent, self.pending = {}, deque()

    def publish(self, count, size):
        batch = [Message(len(self.sent) + index, self.key, size) for index in range(count)]
        self.sent |= {message.id: message for message in batch}
        self.pending += batch
        assert len(publishers.with_confirms(self.broker, "amq.topic", batch)) == count, f"refused: {self.key}"

    def on_message(self, body):
        message = identify(body, self.sent)
        assert message.id <= self.pending[0].id, f"lost: {self.pending[0]} did not come before message {message.id}"
        if message is self.pending[0]:
            self.pending.popleft()

    @contextlib.contextmanager
    def failing_auth_service(self, rng):
        """One of the next requests fails."""
        if "auth-failures" in self.features:
            self.broker.auth_failures = [False] * rng.randrange(8) + [True]
        yield
        self.broker.auth_failures = []


class Devices(Subscriber):
    """A persistent MQTT session that is away most of the time, while QoS 0 readings fill it."""

    def __init__(self, broker, plan):
        super().__init__(broker, plan, "device.orders")
        self._connect().subscribe("device/orders", 1).subscribe("device/readings", 0).disconnect()

    def _connect(self):
        return self.broker.mqtt(client_id="device", keep=True, login=EXTERNAL_LOGIN, receive_max=10)

    def _receive(self, client, leave):
        assert client.session_present, "lost: the MQTT session"
        while len(self.pending) > leave:
            try:
                message = client.receive()
            except TimeoutError:
                raise AssertionError(f"lost: the MQTT session does not deliver {self.pending[0]}") from None
            if message.topic == "device/orders":
                self.on_message(message.payload)
        client.ping()
        client.close()

    def step(self, rng):
        self.publish(rng.randint(5, 40), rng.choice([100, 30000]))
        if "qos0" in self.features and rng.random() < 0.4:
            sensor = self.broker.mqtt()
            for _ in range(SESSION_MAX_MESSAGES):
                sensor.publish("device/readings", qos=0)
            sensor.disconnect()
        # The orders alone never fill the session.
        leave = rng.randrange(min(len(self.pending), 50))
        with self.failing_auth_service(rng):
            try:
                client = self._connect()
            except (AssertionError, EOFError):
                # The broker may refuse a login for which the service has failed.
                if "auth-failures" not in self.features or self.broker.auth_failures:
                    raise
                client = self._connect()
            self._receive(client, leave)

    def finish(self):
        self.publish(1, 0)
        self._receive(self._connect(), leave=0)


class Topics(Subscriber):
    """A STOMP subscription with a temporary queue."""

    def __init__(self, broker, plan):
        super().__init__(broker, plan, "news.today")

    def step(self, rng):
        user, password = EXTERNAL_LOGIN
        client = self.broker.stomp(login=user, passcode=password).subscribe("/topic/news.*")
        with self.failing_auth_service(rng):
            self.publish(rng.randint(5, 40), rng.choice([100, 60000]))
            while self.pending:
                self.on_message(client.message().body)
        client.call("DISCONNECT").close()

    def finish(self):
        """Each step has received all of its messages."""
