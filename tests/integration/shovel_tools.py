"""What the tests of shovels share."""
import contextlib
import socket
import threading

from management import eventually

FULL_AT_THREE = {"x-max-length": 3, "x-overflow": "reject-publish"}
STREAM = {"x-queue-type": "stream"}


def definition(**keys):
    value = {"src-uri": "amqp://", "dest-uri": "amqp://", "reconnect-delay": 0.05}
    return {"value": value | {key.replace("_", "-"): it for key, it in keys.items()}}


def put_shovel(api, **keys):
    api("PUT", "parameters/shovel/%2F/s", definition(**keys))


def status(api):
    return api("GET", "shovels/vhost/%2F/s")


def await_state(api, state, reason=""):
    def has_state():
        # Shovels start in the background, so just after a restart the answer can be 404.
        code, now = api.send("GET", "shovels/vhost/%2F/s")
        return code == 200 and now["state"] == state and reason in now.get("reason", "")

    eventually(has_state)


def uri_of(address, login="guest:guest@"):
    return f"amqp://{login}{address[0]}:{address[1]}"


def fill(channel, queue, numbers, **properties):
    """Publishes the numbers, and returns when the queue has them."""
    channel.call("confirm.select")
    for number in numbers:
        channel.publish("", queue, b"%d" % number, delivery_mode=2, **properties)
        channel.wait("basic.ack", timeout=60)


def take(channel, queue, count):
    return [int(channel.get_soon(queue, timeout=60).body) for _ in range(count)]


class Relay:
    """A TCP relay to a broker. cut() ends its connections, and while `target` is None it refuses new ones."""

    def __init__(self, target):
        self.target = target
        self.sockets = []
        # Holding one of these delays the bytes in that direction.
        self.upstream, self.downstream = threading.Lock(), threading.Lock()
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.address = self.listener.getsockname()
        threading.Thread(target=self._accept, daemon=True).start()

    def _accept(self):
        with contextlib.suppress(OSError):
            while True:
                near = self.listener.accept()[0]
                try:
                    far = socket.create_connection(self.target)
                except (OSError, TypeError):
                    near.close()
                    continue
                self.sockets += [near, far]
                for ends in ((near, far, self.upstream), (far, near, self.downstream)):
                    threading.Thread(target=self._copy, args=ends, daemon=True).start()

    @staticmethod
    def _copy(source, sink, gate):
        with contextlib.suppress(OSError):
            while data := source.recv(65536):
                with gate:
                    pass
                sink.sendall(data)
        with contextlib.suppress(OSError):
            sink.shutdown(socket.SHUT_RDWR)

    def cut(self):
        self.target = None
        for end in self.sockets:
            with contextlib.suppress(OSError):
                end.shutdown(socket.SHUT_RDWR)

    def __enter__(self):
        return self

    def __exit__(self, *error):
        self.cut()
        with contextlib.suppress(OSError):
            self.listener.shutdown(socket.SHUT_RDWR)
        for end in [self.listener, *self.sockets]:
            end.close()
