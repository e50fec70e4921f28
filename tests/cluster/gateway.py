"""A TCP proxy in front of a node's cluster port, which stands for a network that large transfers have filled."""
import socket
import threading
from contextlib import suppress


class Gateway:
    """Carries each connection until it has brought `allowance` bytes, and then holds it until release()."""

    def __init__(self, address, target, allowance):
        self.target, self.allowance = target, allowance
        self.holds, self.released = threading.Event(), threading.Event()
        self.listener = socket.create_server(address)
        self.sockets = [self.listener]
        threading.Thread(target=self._accept, daemon=True).start()

    def _accept(self):
        with suppress(OSError):
            while True:
                near = self.listener.accept()[0]
                try:
                    far = socket.create_connection(self.target)
                except OSError:
                    near.close()
                    continue
                self.sockets += [near, far]
                for ends in ((near, far), (far, near)):
                    ends[0].setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                    threading.Thread(target=self._carry, args=ends, daemon=True).start()

    def _carry(self, source, target):
        carried = 0
        with suppress(OSError):
            while data := source.recv(65536):
                carried += len(data)
                if carried > self.allowance:
                    self.holds.set()
                    self.released.wait()
                target.sendall(data)
        with suppress(OSError):
            target.shutdown(socket.SHUT_RDWR)

    def release(self):
        self.released.set()

    def close(self):
        self.release()
        for one in self.sockets:
            with suppress(OSError):
                one.shutdown(socket.SHUT_RDWR)
            one.close()
