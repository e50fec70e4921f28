"""A WebSocket client that can send any frame, right or wrong, and can stand in for a socket."""
import base64
import hashlib
import re
import socket
import struct

import amqp_wire

CONTINUATION, TEXT, BINARY, CLOSE, PING, PONG = 0, 1, 2, 8, 9, 10
KEY = base64.b64encode(b"sixteen bytes ok").decode()
MASK = b"\x11\x22\x83\xf4"


def listener_address(log, name):
    """The address of a listener such as "http/web-mqtt", from the broker's log."""
    host, port = re.search(rf" {name} on ([\d.]+):(\d+)", log).groups()
    return host, int(port)


def client_frame(opcode, payload, final=True):
    size = len(payload)
    if size < 126:
        length = bytes([0x80 | size])
    else:
        length = struct.pack(">BH", 0xfe, size) if size < 65536 else struct.pack(">BQ", 0xff, size)
    mask = (MASK * (size // 4 + 1))[:size]
    masked = (int.from_bytes(payload, "big") ^ int.from_bytes(mask, "big")).to_bytes(size, "big")
    return bytes([final << 7 | opcode]) + length + MASK + masked


def mqtt_connect(login=True):
    """A CONNECT packet of MQTT 3.1.1 with an empty client ID."""
    body = b"\0\4MQTT\4" + (b"\xc2" if login else b"\2") + b"\0\0\0\0" + (b"\0\5guest" * 2 if login else b"")
    return bytes([0x10, len(body)]) + body


class WebSocket:
    """`headers` replace those of a correct request; None leaves one out. `before` goes ahead of TLS."""

    def __init__(self, address, start="GET /ws", headers=None, tls=None, before=b"", after=b""):
        self.socket = socket.create_connection(address, amqp_wire.TIMEOUT)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.socket.sendall(before)
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_hostname="localhost")
        self.input = self.socket.makefile("rb")
        fields = {"Host": f"broker.test:{address[1]}", "Upgrade": "WebSocket", "Connection": "keep-alive, Upgrade",
                  "Sec-WebSocket-Version": "13", "Sec-WebSocket-Key": KEY} | (headers or {})
        lines = [f"{start} HTTP/1.1", *(f"{name}: {value}" for name, value in fields.items() if value is not None)]
        self.socket.sendall("\r\n".join([*lines, "", ""]).encode() + after)
        self.status = int(self.input.readline().split()[1])
        self.headers = {}
        while line := self.input.readline().decode().strip():
            name, value = line.split(": ", 1)
            self.headers[name.lower()] = value
        if self.status == 101:
            digest = hashlib.sha1((KEY + "258EAFA5-E914-47DA-95CA-C5AB0DC85B11").encode()).digest()
            assert self.headers["sec-websocket-accept"] == base64.b64encode(digest).decode()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def close(self):
        self.input.close()
        self.socket.close()

    def send_frame(self, opcode, payload, final=True):
        self.socket.sendall(client_frame(opcode, payload, final))

    def receive_frame(self):
        """The opcode and the payload."""
        first, size = self.input.read(2)
        assert first & 0xf0 == 0x80 and size < 128
        if size > 125:
            size = int.from_bytes(self.input.read(2 if size == 126 else 8), "big")
        return first & 15, self.input.read(size)

    def close_code(self):
        opcode, payload = self.receive_frame()
        assert opcode == CLOSE
        return int.from_bytes(payload[:2], "big")

    # What amqp_wire.Connection needs of a socket.

    def sendall(self, data):
        self.send_frame(BINARY, data)

    def recv(self, _size):
        opcode, payload = self.receive_frame()
        assert opcode in (BINARY, CLOSE)
        return payload if opcode == BINARY else b""

    def settimeout(self, seconds):
        self.socket.settimeout(seconds)


def amqp_over(link):
    """An AMQP connection, before its handshake, on an open WebSocket."""
    connection = amqp_wire.Connection(link.socket.getpeername())
    connection.socket.close()
    connection.socket = link
    return connection
