"""The few MQTT packets that the crash loop and the benchmark need, in the protocol levels 4 (3.1.1) and 5."""
import re
import socket
import struct
from dataclasses import dataclass

from broker import LOOPS, Broker

CONNECT, CONNACK, PUBLISH, PUBACK, PUBREC, PUBREL, PUBCOMP, SUBSCRIBE, SUBACK = range(1, 10)
DISCONNECT = 14
SESSION_EXPIRY_HOUR = b"\x11" + struct.pack(">I", 3600)
ANSWER_LIMIT = 60       # seconds


class MqttError(Exception):
    """The broker has refused something, or has not answered as it must."""


class MqttBroker(Broker):
    """A daemon that also has an MQTT listener."""

    def __init__(self, directory, data, loops=LOOPS):
        super().__init__(directory, data, loops)
        listeners = "listeners:\n  - {address: 127.0.0.1, port: 0, protocol: mqtt}\n"
        self.write_config(self.config.read_text().replace("listeners:\n", listeners, 1))

    @property
    def mqtt_address(self):
        return "127.0.0.1", int(re.search(r"mqtt on 127\.0\.0\.1:(\d+)", self.life())[1])


def packet(kind, flags, body):
    head, length = bytearray([kind << 4 | flags]), len(body)
    while length > 127:
        head.append(length & 127 | 128)
        length >>= 7
    return bytes(head) + bytes([length]) + body


def read_length(data, at):
    """A variable byte integer and the offset after it. Raises IndexError if it is incomplete."""
    value = shift = 0
    while True:
        value |= (data[at] & 127) << shift
        at, shift = at + 1, shift + 7
        if data[at - 1] < 128:
            return value, at


def string(text):
    return struct.pack(">H", len(text.encode())) + text.encode()


def properties(level, encoded=b""):
    return bytes([len(encoded)]) + encoded if level == 5 else b""


def connect(client_id, clean, level=4, user="guest", password="guest"):
    head = string("MQTT") + struct.pack(">BBH", level, 0xC0 | clean << 1, 0)
    extra = properties(level, b"" if clean else SESSION_EXPIRY_HOUR)
    return packet(CONNECT, 0, head + extra + string(client_id) + string(user) + string(password))


def subscribe(topic_filter, qos, level=4):
    return packet(SUBSCRIBE, 2, b"\0\1" + properties(level) + string(topic_filter) + bytes([qos]))


def publish(topic, payload, qos=0, packet_id=0, retain=False, duplicate=False, level=4):
    number = struct.pack(">H", packet_id) if qos else b""
    return packet(PUBLISH, duplicate << 3 | qos << 1 | retain, string(topic) + number + properties(level) + payload)


def answer(kind, packet_id):
    """PUBACK, PUBREC, PUBREL or PUBCOMP."""
    return packet(kind, 2 if kind == PUBREL else 0, struct.pack(">H", packet_id))


@dataclass
class Packet:
    kind: int
    flags: int
    body: bytes

    def as_publish(self, level):
        """Topic, QoS, packet id and payload."""
        qos, at = self.flags >> 1 & 3, 2 + int.from_bytes(self.body[:2], "big")
        topic, packet_id = self.body[2:at].decode(), int.from_bytes(self.body[at:at + 2], "big") if qos else 0
        at += 2 if qos else 0
        if level == 5:
            size, at = read_length(self.body, at)
            at += size
        return topic, qos, packet_id, self.body[at:]


class Link:
    """One connection. The constructor sends CONNECT, and accept() reads the answer."""

    def __init__(self, address, connect_packet):
        self.socket = socket.create_connection(address, ANSWER_LIMIT)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.unread = bytearray()
        self.socket.sendall(connect_packet)

    def accept(self):
        """Returns whether the broker had a session."""
        body = self.expect(CONNACK).body
        if body[1] != 0:
            raise MqttError(f"CONNACK has the code {body[1]:#x}")
        return bool(body[0] & 1)

    def expect_grant(self, qos):
        if (code := self.expect(SUBACK).body[-1]) != qos:
            raise MqttError(f"SUBACK has the code {code:#x} instead of {qos}")

    def expect(self, kind):
        while not (found := self.take()):
            self.read()
        if found.kind != kind:
            raise MqttError(f"expected a packet of type {kind}, but got {found}")
        return found

    def read(self):
        if not (data := self.socket.recv(65536)):
            raise ConnectionResetError("the broker has closed the connection")
        self.unread += data

    def take(self):
        """The next complete packet among the bytes that were read, or None."""
        try:
            length, at = read_length(self.unread, 1)
        except IndexError:
            return None
        if len(self.unread) < at + length:
            return None
        found = Packet(self.unread[0] >> 4, self.unread[0] & 15, bytes(self.unread[at:at + length]))
        del self.unread[:at + length]
        return found

    def close(self):
        self.socket.close()
