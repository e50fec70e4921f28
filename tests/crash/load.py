"""The load of one round: threads that publish, consume and declare until the broker is gone.

Every worker reports to the ledger. It ends when its connection does, or when the load is told to stop.
"""
import contextlib
import random
import socket
import threading

from bulk import BulkConnection
from wire import ClosedByBroker, NoReply, SocketClosed
from workers import WORKERS, waiting_publishers

import amqp10_wire

QUIET_PART = 1 / 4      # of the rounds have publishers that wait for each confirm, and nobody else


class Load:
    """Threads of one round."""

    def __init__(self, address, ledger, definitions, name):
        self.address, self.ledger, self.definitions = address, ledger, definitions
        self.name = name                        # random numbers and names of definitions come from it
        self.crashing = threading.Event()       # from now on connections may break
        self.stopping = threading.Event()       # from now on nothing new is sent
        self.threads = []
        self.connections = []
        self.amqp10_clients = []

    def start(self, more_workers=()):
        who = random.Random(f"{self.name}/who")
        workers = waiting_publishers(who.choice((1, 8))) if who.random() < QUIET_PART else [*WORKERS, *more_workers]
        for number, (name, worker, options) in enumerate(workers):
            rng = random.Random(f"{self.name}/{number}")
            self.threads.append(threading.Thread(target=self._run, args=(name, worker, rng, options), daemon=True))
        for thread in self.threads:
            thread.start()

    def _run(self, name, worker, rng, options):
        try:
            worker(self, rng, **options)
        except (SocketClosed, OSError, ClosedByBroker, NoReply, amqp10_wire.Ended) as error:
            if not self.crashing.is_set():
                self.ledger.violations.add("errors", f"{name}: {type(error).__name__} {error}")
        except Exception as error:
            self.ledger.violations.add("errors", f"the worker {name} failed: {error!r}")

    def stop(self):
        self.stopping.set()
        for thread in self.threads:
            thread.join(30)
            assert not thread.is_alive(), "a worker does not end"
        for client in self.amqp10_clients:
            client.drop()

    def connect(self):
        self.connections.append(BulkConnection(self.address))
        return self.connections[-1]

    def connect_amqp10(self):
        self.amqp10_clients.append(amqp10_wire.Client(self.address))
        return self.amqp10_clients[-1]

    def break_off(self):
        """All clients vanish at once."""
        for connection in self.connections:
            connection.abort()
        for client in self.amqp10_clients:
            with contextlib.suppress(OSError):
                client.stream.socket.shutdown(socket.SHUT_RDWR)
