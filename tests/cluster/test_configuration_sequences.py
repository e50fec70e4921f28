"""Random edits, run-time changes, reloads, restarts and failovers, against a model.

No message is dropped without consent, and no password works that the last applied file has taken away. Clients can
declare the arguments of every applied file. A typo in the exported definitions changes nothing, and a shovel keeps
its backlog through every change.
"""
import itertools
import json
import os
import random
import signal
from typing import NamedTuple

import pytest
from nodes import connect, eventually, publish

SEEDS = range(int(os.environ.get("LEVERET_CONFIGURATION_SEEDS", "2")))
STEPS = 14
TYPOS = [None, None, "queue", "binding", "shovel"]


class File(NamedTuple):
    limit: tuple
    is_argument: bool = False
    password: str | None = None
    key: str = "first"  # of the binding in the exported definitions
    typo: str | None = None
    shovel_port: int = 1  # where nobody listens, so the shovel's queue keeps its messages

    def arguments(self):
        return {"x-" + self.limit[0]: self.limit[1]} if self.is_argument else {}

    def text(self):
        key, value = self.limit
        bob = f"{{name: bob, password: {self.password}}}" if self.password else ""
        return ("auth: {password_hashing: sha256}\ndefinitions: definitions.json\n"
                f"users: [{{name: guest, password: guest, tags: administrator}}, {bob}]\n"
                "permissions: [{user: guest, configure: .*, write: .*, read: .*}]\n"
                + (f"queues: [{{name: jobs, arguments: {self.arguments()}}}]" if self.is_argument else
                   f"queues: [jobs]\npolicies: [{{name: p, pattern: jobs, definition: {{{key}: {value}}}}}]"))

    def definitions(self):
        shovel = {"src-uri": "amqp://", "src-exchange": "amq.fanout", "dest-queue": "far",
                  "dest-uri": 7 if self.typo == "shovel" else f"amqp://link:secret@127.0.0.1:{self.shovel_port}"}
        return json.dumps({
            "queues": [{"name": "audit", "arguments": {"x-overflow": "reject"} if self.typo == "queue" else {}}],
            "bindings": [{"source": "amq.direct", "destination": "audit", "routing_key": self.key,
                          "destination_type": "queueu" if self.typo == "binding" else "queue"}],
            "parameters": [{"component": "shovel", "name": "s", "value": shovel}]})


class Sequence:
    def __init__(self, cluster, seed):
        self.cluster, self.draw = cluster, random.Random(seed)
        self.applied = File(("max-length", 1000))
        self.password = None  # the only one that may work for bob
        self.key, self.shovel_port = self.applied.key, self.applied.shovel_port  # in force
        self.client_keys = set()  # of bindings that a client has declared
        self.arguments = [{}]  # of all applied files
        self.new_lengths = itertools.count(2000)
        self.passwords = {"one", "two", "own"}
        self.write(self.applied, cluster.nodes)
        self.settle().ctl("reload")
        leader = cluster.leader()
        publish(leader, "jobs", range(20))
        eventually(lambda: leader.api("exchanges/%2F/amq.fanout/bindings/source"))
        for _ in range(3):
            leader.ctl("publish", "amq.fanout", "", "waits")

    def settle(self):
        eventually(lambda: all(node.is_healthy("serving") for node in self.cluster.nodes))
        return self.cluster.leader()

    def write(self, file, nodes):
        self.cluster.configure(file.text(), nodes=nodes)
        for node in nodes:
            (node.directory / "definitions.json").write_text(file.definitions())

    def edit(self, nodes, is_safe=False):
        limits = [("max-length", 1000), ("max-length", 500), ("max-length", 5), ("message-ttl", 1), self.applied.limit]
        file = File(self.draw.choice([("max-length", next(self.new_lengths))] if is_safe else limits),
                    self.draw.random() < 0.5, self.draw.choice([None, "one", "two"]),
                    self.draw.choice(["first", "second", "third"]), self.draw.choice(TYPOS), self.draw.choice([1, 2]))
        self.write(file, nodes)
        return file

    def note_applied(self, file):
        if file.password or self.applied.password:
            self.password = file.password
        if file.typo not in ("queue", "binding"):
            self.key = file.key
        if file.typo != "shovel":
            self.shovel_port = file.shovel_port
        self.arguments.append(file.arguments())
        self.applied = file

    def reload(self):
        file = self.edit(self.cluster.nodes)
        # A loss that is held back already stays so.
        is_accepted = file.limit[1] >= 20 or file.limit == self.applied.limit
        self.draw.choice(self.cluster.nodes).ctl("reload", code=0 if is_accepted else 65)
        if not is_accepted:
            self.rotate_log()
        self.note_applied(file)

    def signal_leader(self):
        self.note_applied(self.edit([self.cluster.leader()], is_safe=True))
        self.rotate_log()

    def rotate_log(self):
        leader = self.cluster.leader()
        before = leader.output().count("configuration reloaded")
        leader.process.send_signal(signal.SIGHUP)
        eventually(lambda: leader.output().count("configuration reloaded") > before)

    def add_user(self):
        if not self.password:
            self.cluster.leader().ctl("add_user", "bob", "own")
            self.password = "own"

    def bind_as_client(self):
        connection = connect(self.cluster.leader().address)
        connection.channel().bind("audit", "amq.direct", self.key)
        connection.close()
        self.client_keys.add(self.key)

    def restart(self, node):
        node.kill()
        node.start()
        self.cluster.leader()
        self.settle()

    def fail_over(self):
        """The old leader returns with a file that no other node has."""
        leader = self.cluster.leader()
        self.passwords.add(leader.name)
        self.write(File(("max-length", 1), password=leader.name, key=leader.name), [leader])
        self.restart(leader)
        self.rotate_log()

    def restart_all(self):
        file = self.edit(self.cluster.nodes)
        for node in self.draw.sample(self.cluster.nodes, 3):
            self.restart(node)
        eventually(lambda: "file_not_applied" not in str(self.cluster.leader().api("attention")))
        self.note_applied(file)

    def check(self):
        leader = self.settle()
        assert sorted(it["messages"] for it in leader.api("queues")) == [0, 3, 20]
        for password in self.passwords:
            is_refused = "Error" in leader.ctl("authenticate_user", "bob", password, code=None)
            assert is_refused == (password != self.password), password
        keys = {it["routing_key"] for it in leader.api("bindings/%2F/e/amq.direct/q/audit")}
        assert keys == self.client_keys | {self.key}
        left = [it for it in leader.api("attention") if it["trouble"] == "left_file"]
        assert len(left) == len(self.client_keys - {self.key}) or self.applied.typo in ("queue", "binding")
        assert leader.api("parameters/shovel/%2F/s")["value"]["dest-uri"].endswith(f":{self.shovel_port}")
        connection = connect(self.draw.choice(self.cluster.nodes).address)
        for arguments in self.arguments[-7:]:
            connection.channel().queue("jobs", durable=True, arguments=arguments)
        connection.close()


@pytest.mark.parametrize("seed", SEEDS)
def test_every_sequence_keeps_the_three_rules(cluster, seed):
    it = Sequence(cluster, seed)
    for step in it.draw.choices([it.reload, it.signal_leader, it.add_user, it.bind_as_client, it.fail_over,
                                 it.restart_all],
                                [3, 2, 1, 1, 3, 1], k=STEPS):
        step()
        print(step.__name__, it.applied)
        it.check()
