"""An MQTT client on a plain socket, for tests that decide about every packet."""
import contextlib
import re
import socket
import struct
from collections import namedtuple

CONNECT, CONNACK, PUBLISH, PUBACK, PUBREC, PUBREL, PUBCOMP, SUBSCRIBE, SUBACK, UNSUBSCRIBE, UNSUBACK, PINGREQ, \
    PINGRESP, DISCONNECT = range(1, 15)
# The id of each property, and the width of its integer: 0 for a string, and None for a variable byte integer.
PROPERTIES = {"format": (1, 1), "expiry": (2, 4), "content_type": (3, 0), "response_topic": (8, 0),
              "correlation": (9, 0), "subscription_id": (11, None), "session_expiry": (17, 4), "client_id": (18, 0),
              "method": (21, 0), "will_delay": (24, 4), "reason": (31, 0), "receive_max": (33, 2),
              "alias_max": (34, 2), "alias": (35, 2), "user": (38, 0), "packet_max": (39, 4),
              "keep_alive": (19, 2)}
NAMES = {number: name for name, (number, _) in PROPERTIES.items()}
Message = namedtuple("Message", "topic payload qos id dup retain properties")


def mqtt_address(log):
    host, port = re.findall(r"\bmqtt on ([\d.]+):(\d+)", log)[-1]
    return host, int(port)


def varint(number):
    digits = bytearray()
    while number > 127:
        digits.append(number & 127 | 128)
        number >>= 7
    return bytes([*digits, number])


def sized(text):
    data = text.encode() if isinstance(text, str) else text
    return struct.pack(">H", len(data)) + data


def packet(kind, body=b"", flags=0):
    return bytes([kind << 4 | flags]) + varint(len(body)) + body


def take_varint(read):
    number = 0
    for shift in range(0, 28, 7):
        digit = read(1)[0]
        number |= (digit & 127) << shift
        if digit < 128:
            break
    return number


class Fields:
    def __init__(self, data):
        self.rest = data

    def read(self, count):
        taken, self.rest = self.rest[:count], self.rest[count:]
        return taken

    def integer(self, width):
        return int.from_bytes(self.read(width), "big")

    def sized(self):
        return self.read(self.integer(2))

    def properties(self):
        inner, found = Fields(self.read(take_varint(self.read))), {}
        while inner.rest:
            name = NAMES[inner.integer(1)]
            width = PROPERTIES[name][1]
            if name == "user":
                found.setdefault(name, []).append((inner.sized(), inner.sized()))
            elif width is None:
                found.setdefault(name, []).append(take_varint(inner.read))
            else:
                found[name] = inner.integer(width) if width else inner.sized()
        return found


class Client:
    """`will` is (topic, properties). With `keep`, the session is resumed and lasts for an hour."""

    def __init__(self, address, client_id="", version=5, keep=False, login=("guest", "guest"), will=None,
                 keep_alive=0, code=0, will_payload=b"gone", will_qos=1, will_retain=False, **properties):
        self.socket = socket.create_connection(address, 60)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.stream = self.socket.makefile("rb")
        self.version, self.last_id, self.early = version, 0, []
        flags, payload = 0 if keep else 2, sized(client_id)
        if will:
            flags |= 4 | will_qos << 3 | will_retain << 5
            payload += self.encode(will[1]) + sized(will[0]) + sized(will_payload)
        if login:
            flags |= 0xC0
            payload += sized(login[0]) + sized(login[1])
        head = sized("MQIsdp" if version & 127 == 3 else "MQTT") + struct.pack(">BBH", version, flags, keep_alive)
        self.send(CONNECT, head + self.encode(({"session_expiry": 3600} if keep else {}) | properties) + payload)
        answer = self.expect(CONNACK)
        self.session_present = answer.integer(1) == 1
        assert answer.integer(1) == code, answer.rest
        self.offered = answer.properties() if version == 5 else {}

    def encode(self, properties):
        data = b""
        for name, value in properties.items():
            number, width = PROPERTIES[name]
            if name == "user":
                data += b"".join(bytes([number]) + sized(key) + sized(text) for key, text in value)
            else:
                data += bytes([number]) + (varint(value) if width is None else
                                           value.to_bytes(width, "big") if width else sized(value))
        return varint(len(data)) + data if self.version == 5 else b""

    def send(self, kind, body=b"", flags=0):
        self.socket.sendall(packet(kind, body, flags))

    def read(self, count):
        data = b""
        with contextlib.suppress(ConnectionResetError):
            data = self.stream.read(count)
        if len(data) < count:
            raise EOFError("the broker has closed the connection")
        return data

    def read_packet(self):
        first = self.read(1)[0]
        return first >> 4, first & 15, Fields(self.read(take_varint(self.read)))

    def expect(self, kind):
        """The next packet that is no PUBLISH."""
        while (found := self.read_packet())[0] == PUBLISH:
            self.early.append(found)
        assert found[0] == kind, (found[0], found[2].rest)
        return found[2]

    def expect_ack(self, kind, packet_id):
        """Returns the reason code."""
        fields = self.expect(kind)
        assert fields.integer(2) == packet_id
        return fields.integer(1)

    def ack(self, kind, packet_id):
        self.send(kind, struct.pack(">H", packet_id), 2 if kind == PUBREL else 0)

    def request(self, kind, payload, properties):
        self.last_id += 1
        self.send(kind, struct.pack(">H", self.last_id) + self.encode(properties) + payload, 2)
        answer = self.expect(kind + 1)
        assert answer.integer(2) == self.last_id
        if self.version == 5:
            answer.properties()
        return list(answer.rest)

    def subscribe(self, topic_filter, options=1, code=None, **properties):
        codes = self.request(SUBSCRIBE, sized(topic_filter) + bytes([options]), properties)
        assert codes == [options & 3 if code is None else code]
        return self

    def unsubscribe(self, topic_filter):
        return self.request(UNSUBSCRIBE, sized(topic_filter), {})

    def send_publish(self, topic, payload=b"x", qos=1, retain=False, packet_id=None, dup=False, **properties):
        """Returns the packet id."""
        self.last_id += 1
        packet_id = packet_id or self.last_id
        body = sized(topic) + (struct.pack(">H", packet_id) if qos else b"") + self.encode(properties) + payload
        self.send(PUBLISH, body, dup << 3 | qos << 1 | retain)
        return packet_id

    def publish(self, topic, payload=b"x", qos=1, **options):
        """Completes the exchange, and returns the reason code."""
        packet_id = self.send_publish(topic, payload, qos, **options)
        code = self.expect_ack(PUBACK if qos == 1 else PUBREC, packet_id) if qos else 0
        if qos == 2 and code < 0x80:
            self.release(packet_id)
        return code

    def release(self, packet_id):
        self.ack(PUBREL, packet_id)
        return self.expect_ack(PUBCOMP, packet_id)

    def receive(self, ack=True):
        kind, flags, fields = self.early.pop(0) if self.early else self.read_packet()
        assert kind == PUBLISH, (kind, fields.rest)
        topic, qos = fields.sized().decode(), flags >> 1 & 3
        packet_id = fields.integer(2) if qos else None
        properties = fields.properties() if self.version == 5 else {}
        message = Message(topic, fields.rest, qos, packet_id, bool(flags & 8), bool(flags & 1), properties)
        if ack:
            self.finish(message)
        return message

    def finish(self, message):
        if message.qos == 1:
            self.ack(PUBACK, message.id)
        elif message.qos == 2:
            self.ack(PUBREC, message.id)
            self.expect_ack(PUBREL, message.id)
            self.ack(PUBCOMP, message.id)

    def ping(self):
        self.send(PINGREQ)
        self.expect(PINGRESP)

    def expect_end(self, code=None):
        """Waits until the broker has closed the connection."""
        if code is not None:
            assert self.expect(DISCONNECT).integer(1) == code
        with contextlib.suppress(EOFError):
            raise AssertionError(f"unexpected packet {self.read_packet()}")
        self.close()

    def disconnect(self):
        self.send(DISCONNECT)
        self.expect_end()

    def close(self):
        self.stream.close()
        self.socket.close()


def interrupt_qos2(publisher, subscriber, topic):
    """Leaves QoS 2 exchanges at each of their steps. Returns what finish_qos2() needs."""
    subscriber.subscribe(topic, 2)
    publisher.publish(topic, b"released", 2, packet_id=1)
    publisher.expect_ack(PUBREC, publisher.send_publish(topic, b"sent", 2, packet_id=2))
    released, sent = subscriber.receive(ack=False), subscriber.receive(ack=False)
    subscriber.ack(PUBREC, released.id)
    subscriber.expect_ack(PUBREL, released.id)
    return released, sent


def finish_qos2(publisher, subscriber, topic, released, sent):
    """For the resumed sessions: each message arrives once, and a completed packet id is free again."""
    assert publisher.session_present and subscriber.session_present
    subscriber.expect_ack(PUBREL, released.id)
    subscriber.ack(PUBCOMP, released.id)
    assert subscriber.receive() == sent._replace(dup=True)
    publisher.publish(topic, b"sent", 2, packet_id=2, dup=True)
    publisher.publish(topic, b"new", 2, packet_id=1)
    assert subscriber.receive().payload == b"new"
