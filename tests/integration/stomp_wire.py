"""A STOMP client that sends frames as they are given. In the names of headers, "_" stands for "-"."""
import contextlib
import json
import re
import socket
from collections import deque

import pytest
from daemon import Daemon

TIMEOUT = 60
LISTENERS = [{"address": "127.0.0.1", "port": 0}, {"address": "127.0.0.1", "port": 0, "protocol": "stomp"}]


def configuration(**sections):
    return json.dumps({"listeners": LISTENERS, "auth": {"password_hashing": "sha256"}} | sections)


def stomp_address(daemon):
    return "127.0.0.1", int(re.findall(r"stomp.* on 127\.0\.0\.1:(\d+)", daemon.output())[-1])


def encode(command, body=b"", **headers):
    lines = [f"{name.replace('_', '-')}:{value}" for name, value in headers.items() if value is not None]
    return "\n".join([command, *lines, "", ""]).encode() + (body.encode() if isinstance(body, str) else body) + b"\0"


class Frame(dict):
    """The headers, with their escapes."""
    command = body = None


class Client:
    def __init__(self, daemon, tls=None):
        self.socket = socket.create_connection(stomp_address(daemon), TIMEOUT)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_hostname="localhost")
        self.input = self.socket.makefile("rb")
        self.messages = deque()

    def close(self):
        self.input.close()
        self.socket.close()

    def send(self, command, body=b"", **headers):
        self.socket.sendall(encode(command, body, **headers))
        return self

    def send_connect(self, **headers):
        return self.send("CONNECT", **{"accept_version": "1.2", "login": "guest", "passcode": "guest"} | headers)

    def connect(self, **headers):
        self.connected = self.send_connect(**headers).expect("CONNECTED")
        return self

    def read(self):
        while (line := self.input.readline()) == b"\n":
            pass
        assert line, "the broker has closed the connection"
        frame = Frame()
        frame.command = line.decode().strip()
        while (line := self.input.readline()) != b"\n":
            name, value = line[:-1].decode().split(":", 1)
            assert name not in frame
            frame[name] = value
        frame.body = self.input.read(int(frame.get("content-length", 0)))
        assert self.input.read(2) == b"\0\n"
        return frame

    def expect(self, command):
        """The next frame of this kind. Messages that come before it are kept."""
        while (frame := self.read()).command == "MESSAGE" != command:
            self.messages.append(frame)
        assert frame.command == command, (frame, frame.body)
        return frame

    def call(self, command, body=b"", **headers):
        assert self.send(command, body, receipt="r", **headers).expect("RECEIPT")["receipt-id"] == "r"
        return self

    def publish(self, destination, body="", **headers):
        return self.call("SEND", body, destination=destination, **headers)

    def subscribe(self, destination, **headers):
        return self.call("SUBSCRIBE", destination=destination, **{"id": "s"} | headers)

    def message(self):
        return self.messages.popleft() if self.messages else self.expect("MESSAGE")

    def bodies(self, count):
        return [self.message().body.decode() for _ in range(count)]

    def error(self):
        return self.expect("ERROR")

    def refused(self, command, body=b"", **headers):
        """The header `message` of the error for this frame."""
        error = self.send(command, body, receipt="bad", **headers).error()
        assert error["receipt-id"] == "bad"
        return error["message"]

    def wait_end(self):
        assert self.input.read().strip(b"\n") == b""


@pytest.fixture(scope="module")
def daemon(tmp_path_factory):
    """The broker that the tests of one file share."""
    shared = Daemon(tmp_path_factory.mktemp("stomp"), configuration()).start()
    yield shared
    shared.stop()


@pytest.fixture
def dial(daemon):
    """Opens sockets, to the shared broker unless another is named."""
    with contextlib.ExitStack() as stack:
        yield lambda other=daemon, **options: stack.enter_context(contextlib.closing(Client(other, **options)))
