#!/usr/bin/env python3
"""Connects many clients through the followers, hands over leadership, and checks that all of them come back.

    tests/cluster/reconnect_storm.py --clients 5000

The nodes run on loopback with the default election timeout. The exit code is 1 if the handover is followed by another
election, or if a client stays out.
"""
import argparse
import heapq
import resource
import selectors
import socket
import struct
import sys
import tempfile
import time

from nodes import PATIENCE, Cluster, eventually


def method_frame(method, arguments):
    payload = struct.pack(">HH", 10, method) + arguments
    return struct.pack(">BHI", 1, 0, len(payload)) + payload + b"\xce"


GREETING = b"AMQP\0\0\x09\x01"
LOGIN = (method_frame(11, b"\0\0\0\0\x05PLAIN\0\0\0\x0c\0guest\0guest\x05en_US") +    # start-ok
         method_frame(31, struct.pack(">HIH", 1, 4096, 0)) +                            # tune-ok
         method_frame(40, b"\x01/\0\0"))                                                # open
OPEN_OK = method_frame(41, b"\0")


class Crowd:
    """Idle clients on one thread. A client that is disconnected tries the next node after `retry` seconds."""

    def __init__(self, nodes, count, retry=1.0):
        self.nodes, self.count, self.retry = nodes, count, retry
        self.selector = selectors.DefaultSelector()
        self.due, self.logged_in, self.attempts = [0.0] * count, set(), 0
        hard = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))

    def _dial(self):
        self.attempts += 1
        client = socket.socket()
        client.setblocking(False)
        client.connect_ex(self.nodes[self.attempts % len(self.nodes)].address)
        self.selector.register(client, selectors.EVENT_WRITE)

    def _serve(self, client, received):
        """Returns False if the client is disconnected."""
        if received is None:
            client.send(GREETING)
            self.selector.modify(client, selectors.EVENT_READ, bytearray())
            return True
        data = client.recv(65536)
        # An idle client is sent nothing but connection.close.
        if not data or client in self.logged_in:
            return False
        if not received:
            client.send(LOGIN)
        received += data
        if received.endswith(OPEN_OK):
            self.logged_in.add(client)
        return True

    def run_until(self, condition, limit=PATIENCE):
        until = time.monotonic() + limit
        while not condition():
            assert time.monotonic() < until, f"only {len(self.logged_in)} of {self.count} clients are connected"
            while self.due and self.due[0] <= time.monotonic():
                heapq.heappop(self.due)
                self._dial()
            for key, _ in self.selector.select(0.05):
                try:
                    if self._serve(key.fileobj, key.data):
                        continue
                except OSError:
                    pass    # It is disconnected.
                self.logged_in.discard(key.fileobj)
                self.selector.unregister(key.fileobj)
                key.fileobj.close()
                heapq.heappush(self.due, time.monotonic() + self.retry)

    def close(self):
        for key in list(self.selector.get_map().values()):
            key.fileobj.close()
        self.selector.close()


def storm(cluster, clients, retry=1.0):
    """Returns the number of elections, the handover included, and the seconds until all clients were back."""
    leader, (successor, other) = cluster.leader(), cluster.followers()
    term = leader.status()["term"]
    crowd = Crowd([successor, other], clients, retry)
    try:
        crowd.run_until(lambda: len(crowd.logged_in) == clients)
        before, crowd.nodes = set(crowd.logged_in), [leader, other]
        begin = time.monotonic()
        eventually(lambda: "leads." in cluster.leader().run("cluster", "handover", successor.name, code=None),
                   "a handover")
        crowd.run_until(lambda: len(crowd.logged_in) == clients and crowd.logged_in.isdisjoint(before))
        seconds = time.monotonic() - begin
        return cluster.leader().status()["term"] - term, seconds
    finally:
        crowd.close()


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--clients", type=int, default=5000)
    clients = parser.parse_args().clients
    with tempfile.TemporaryDirectory(prefix="leveret-storm.") as directory:
        cluster = Cluster(directory, election_timeout=None)
        try:
            elections, seconds = storm(cluster.start(), clients)
        finally:
            cluster.close()
    print(f"{clients} clients were back {seconds:.1f} s after the handover; further elections: {elections - 1}")
    return 0 if elections == 1 else 1


if __name__ == "__main__":
    sys.exit(main())
