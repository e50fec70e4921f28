"""The load generator of mqtt.py. It sends prebuilt MQTT 3.1.1 packets, and checks what arrives by size and checksum."""
import select
import sys
import zlib
from contextlib import ExitStack
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "crash"))

import mqtt_packets as mqtt  # noqa: E402

TOPIC = "bench/load"
DISTINCT = 4096         # packets, which are then repeated
CONNECT_GROUP = 100     # connections that are opened at a time


class Clients(ExitStack):
    """The connections of one measurement, which are closed at its end."""

    def __init__(self, address, user, password):
        super().__init__()
        self.address, self.login = address, {"user": user, "password": password}

    def open(self, names, filter_of=None, qos=0, clean=True):
        """One connection for each name, with a subscription to filter_of(name)."""
        links = []
        for first in range(0, len(names), CONNECT_GROUP):
            group = {}
            for name in names[first:first + CONNECT_GROUP]:
                group[name] = mqtt.Link(self.address, mqtt.connect(name, clean, **self.login))
                self.callback(group[name].close)
            for name, link in group.items():
                link.accept()
                if filter_of:
                    link.socket.sendall(mqtt.subscribe(filter_of(name), qos))
            for link in group.values() if filter_of else ():
                link.expect_grant(qos)
            links += group.values()
        return links

    def delete_session(self, name):
        self.open([name])[0].close()


class Stream:
    """The packets of a publisher, cut into writes. All have the same size, and each payload has its number."""

    def __init__(self, qos, payload_size, batch):
        self.qos, self.batch = qos, batch
        packets = [mqtt.publish(TOPIC, b"%0*d" % (payload_size, number), qos, number + 1)
                   for number in range(DISTINCT - DISTINCT % batch)]
        self.size = len(packets[0])
        self.id_at = self.size - payload_size - 2
        self.writes = [b"".join(packets[at:at + batch]) for at in range(0, len(packets), batch)]

    def take_ids(self, packets):
        """Returns the PUBACKs for complete packets, and sets their ids to zero, because the broker chooses them."""
        count = len(packets) // self.size
        acks = bytearray(mqtt.answer(mqtt.PUBACK, 0) * count)
        for byte in (0, 1):
            acks[2 + byte::4] = packets[self.id_at + byte::self.size]
            packets[self.id_at + byte::self.size] = bytes(count)
        return acks

    def checksum(self, writes):
        crc = 0
        for number in range(writes):
            packets = bytearray(self.writes[number % len(self.writes)])
            if self.qos:
                self.take_ids(packets)
            crc = zlib.crc32(packets, crc)
        return crc


class Receiver:
    def __init__(self, link, stream):
        self.link, self.stream, self.crc = link, stream, 0

    def receive(self):
        """Returns the number of messages that are complete now."""
        self.link.read()
        unread = self.link.unread
        count = len(unread) // self.stream.size
        packets = unread[:count * self.stream.size]
        del unread[:len(packets)]
        if self.stream.qos:
            self.link.socket.sendall(self.stream.take_ids(packets))
        self.crc = zlib.crc32(packets, self.crc)
        return count


def transfer(publisher, subscribers, stream, writes, window):
    """Sends so many writes, with at most `window` messages undelivered or unacknowledged. Returns the checksums."""
    receivers = {link.socket.fileno(): Receiver(link, stream) for link in subscribers}
    sent = delivered = acknowledged = 0
    with select.epoll() as poller:
        for link in (publisher, *subscribers):
            poller.register(link.socket, select.EPOLLIN)
        while (done := min(delivered // len(receivers), acknowledged if stream.qos else sent)) < writes * stream.batch:
            while sent < writes * stream.batch and sent + stream.batch <= done + window:
                publisher.socket.sendall(stream.writes[sent // stream.batch % len(stream.writes)])
                sent += stream.batch
            if not (ready := poller.poll(mqtt.ANSWER_LIMIT)):
                raise mqtt.MqttError(f"only {delivered} of {sent * len(receivers)} messages have arrived")
            for descriptor, _ in ready:
                if descriptor in receivers:
                    delivered += receivers[descriptor].receive()
                else:
                    publisher.read()
                    acknowledged += len(publisher.unread) // 4
                    del publisher.unread[:len(publisher.unread) // 4 * 4]
    return {receiver.crc for receiver in receivers.values()}
