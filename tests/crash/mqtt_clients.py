"""MQTT clients with persistent sessions. They keep their state across connections, as the specification asks."""
import itertools
import select
import time
from contextlib import closing

import mqtt_packets as mqtt
from mqtt_ledger import Message

WINDOW = 24         # messages of a publisher that are in flight
TOPICS = 12         # of each publisher
# Leveret sends retained messages in the order of their topics, so this one marks the end.
LAST_TOPIC = "load/~end"


class Client:
    def __init__(self, name, qos, level):
        self.name, self.qos, self.level = name, qos, level
        self.link, self.ledger, self.has_session = None, None, False
        self.output = bytearray()

    def connect(self, address, ledger):
        self.ledger, self.output = ledger, bytearray()
        self.link = mqtt.Link(address, mqtt.connect(self.name, clean=False, level=self.level))
        if self.link.accept() != self.has_session:
            raise mqtt.MqttError(f"the session of {self.name} is {'gone' if self.has_session else 'not new'}")
        self.resume()
        self.has_session = True
        self.work()

    def work(self):
        """Handles the packets that were read, and sends the answers."""
        while packet := self.link.take():
            self.handle(packet)
        self.produce()
        output, self.output = self.output, bytearray()
        self.link.socket.sendall(output)

    def resume(self):
        raise NotImplementedError

    def handle(self, packet):
        raise NotImplementedError

    def produce(self):
        """Only a publisher has something to send by itself."""

    def disconnect(self):
        if self.link:
            self.link.close()
        self.link = None


class Publisher(Client):
    """Reuses packet ids at once, so a broker that remembers a released id after a crash loses a message."""

    def __init__(self, name, qos, level, rng, retained_share):
        super().__init__(name, qos, level)
        self.rng, self.retained_share = rng, retained_share
        self.numbers = itertools.count(1)
        self.in_flight = {}     # by packet id, oldest first; None once PUBREC has come
        self.allowance = 0      # new messages that it may still send

    def resume(self):
        for packet_id, message in self.in_flight.items():
            self.output += self.encode(packet_id, message, True) if message else mqtt.answer(mqtt.PUBREL, packet_id)

    def encode(self, packet_id, message, duplicate=False):
        return mqtt.publish(message.topic, message.payload, self.qos, packet_id, message.retain, duplicate, self.level)

    def produce(self):
        for packet_id in range(1, WINDOW + 1):
            if self.allowance > 0 and packet_id not in self.in_flight:
                self.allowance -= 1
                retain = self.rng.random() < self.retained_share
                topic = f"load/{self.name}/{self.rng.randrange(TOPICS)}"
                deletes = retain and self.rng.random() < 0.2
                message = Message(self.name, next(self.numbers), self.qos, topic, retain, deletes)
                self.in_flight[packet_id] = message
                self.ledger.sending(message)
                self.output += self.encode(packet_id, message)

    def handle(self, packet):
        packet_id, code = int.from_bytes(packet.body[:2], "big"), packet.body[2:3]
        message = self.in_flight.get(packet_id)
        # 0x92 says that the id was released before the crash.
        is_releasing = packet_id in self.in_flight and not message
        if packet.kind == mqtt.PUBCOMP and is_releasing and code in (b"", b"\0", b"\x92"):
            del self.in_flight[packet_id]
            return
        if not message or packet.kind != (mqtt.PUBACK, mqtt.PUBREC)[self.qos - 1] or code >= b"\x80":
            raise mqtt.MqttError(f"{self.name} got {packet}")
        self.ledger.acknowledged(message)
        if self.qos == 1:
            del self.in_flight[packet_id]
        else:
            self.in_flight[packet_id] = None
            self.output += mqtt.answer(mqtt.PUBREL, packet_id)


class Subscriber(Client):
    def __init__(self, name, qos, level):
        super().__init__(name, qos, level)
        self.unreleased = set()     # packet ids of QoS 2

    def resume(self):
        if not self.has_session:
            self.link.socket.sendall(mqtt.subscribe("load/#", self.qos, self.level))
            self.link.expect_grant(self.qos)

    def handle(self, packet):
        if packet.kind == mqtt.PUBREL:
            packet_id = int.from_bytes(packet.body[:2], "big")
            self.unreleased.discard(packet_id)
            self.output += mqtt.answer(mqtt.PUBCOMP, packet_id)
            return
        if packet.kind != mqtt.PUBLISH:
            raise mqtt.MqttError(f"{self.name} got {packet}")
        topic, qos, packet_id, payload = packet.as_publish(self.level)
        if topic != LAST_TOPIC and (qos < 2 or packet_id not in self.unreleased):
            self.ledger.received(self.name, self.qos, topic, qos, payload)
        if qos == 2:
            self.unreleased.add(packet_id)
        if qos > 0:
            self.output += mqtt.answer(mqtt.PUBACK if qos == 1 else mqtt.PUBREC, packet_id)


def run_until(clients, is_done, silence_limit):
    """Lets the clients work. Returns False if nothing has arrived for `silence_limit` seconds.

    A client whose connection breaks is disconnected, and the others go on.
    """
    heard_at = time.monotonic()
    while not is_done():
        connected = {client.link.socket: client for client in clients if client.link}
        if not connected or time.monotonic() - heard_at > silence_limit:
            return False
        for ready in select.select(list(connected), [], [], 0.05)[0]:
            heard_at = time.monotonic()
            try:
                connected[ready].link.read()
                connected[ready].work()
            except ConnectionError:
                connected[ready].disconnect()
    return True


def retain_last_topic(address):
    with closing(mqtt.Link(address, mqtt.connect("retained-writer", clean=True))) as link:
        link.accept()
        link.socket.sendall(mqtt.publish(LAST_TOPIC, b"end", 1, 1, retain=True))
        link.expect(mqtt.PUBACK)


def read_retained(address):
    """The retained payloads by topic. REQUIRES: nobody is publishing."""
    found = {}
    with closing(mqtt.Link(address, mqtt.connect("retained-reader", clean=True))) as link:
        link.accept()
        link.socket.sendall(mqtt.subscribe("load/#", 0))
        link.expect_grant(0)
        while True:
            topic, _, _, payload = link.expect(mqtt.PUBLISH).as_publish(4)
            if topic == LAST_TOPIC:
                return found
            found[topic] = payload
