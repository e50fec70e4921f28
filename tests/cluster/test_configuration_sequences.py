"""Random edits, run-time changes, reloads, restarts and failovers, against a model.

No message is dropped without consent, and no password works that the last applied file has taken away.
"""
import itertools
import os
import random
import signal

import pytest
from nodes import eventually, publish

SEEDS = range(int(os.environ.get("LEVERET_CONFIGURATION_SEEDS", "2")))
STEPS = 14


def text_of(limit, is_argument, password):
    key, value = limit
    bob = f"{{name: bob, password: {password}}}" if password else ""
    return ("auth: {password_hashing: sha256}\n"
            f"users: [{{name: guest, password: guest, tags: administrator}}, {bob}]\n"
            "permissions: [{user: guest, configure: .*, write: .*, read: .*}]\n"
            + (f"queues: [{{name: jobs, arguments: {{x-{key}: {value}}}}}]" if is_argument else
               f"queues: [jobs]\npolicies: [{{name: p, pattern: jobs, definition: {{{key}: {value}}}}}]"))


class Sequence:
    def __init__(self, cluster, seed):
        self.cluster, self.draw = cluster, random.Random(seed)
        self.applied = (("max-length", 1000), False, None)
        self.password = None  # the only one that may work for bob
        self.has_refused_file = False
        self.new_lengths = itertools.count(2000)
        self.passwords = {"one", "two", "own"}
        self.write(self.applied, cluster.nodes)
        self.settle().ctl("reload")
        publish(cluster.leader(), "jobs", range(20))

    def settle(self):
        eventually(lambda: all(node.is_healthy("serving") for node in self.cluster.nodes))
        return self.cluster.leader()

    def write(self, file, nodes):
        self.cluster.configure(text_of(*file), nodes=nodes)

    def edit(self, nodes, is_safe=False):
        limits = [("max-length", 1000), ("max-length", 500), ("max-length", 5), ("message-ttl", 1)]
        file = (self.draw.choice([("max-length", next(self.new_lengths))] if is_safe else limits),
                self.draw.random() < 0.5, self.draw.choice([None, "one", "two"]))
        self.write(file, nodes)
        return file

    def note_applied(self, file):
        if file[2] or self.applied[2]:
            self.password = file[2]
        self.applied = file

    def reload(self):
        file = self.edit(self.cluster.nodes)
        is_safe = file[0][1] >= 20
        self.draw.choice(self.cluster.nodes).ctl("reload", code=0 if is_safe else 65)
        self.has_refused_file = not is_safe
        if is_safe:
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

    def restart(self, node):
        node.kill()
        node.start()
        self.cluster.leader()
        self.settle()

    def fail_over(self):
        """The old leader returns with a file that no other node has."""
        leader = self.cluster.leader()
        self.passwords.add(leader.name)
        self.write((("max-length", 1), False, leader.name), [leader])
        self.restart(leader)
        # SIGHUP is consent to the policies of a file that has changed.
        if not self.has_refused_file:
            self.rotate_log()

    def restart_all(self):
        file = self.edit(self.cluster.nodes)
        for node in self.draw.sample(self.cluster.nodes, 3):
            self.restart(node)
        eventually(lambda: "file_not_applied" not in str(self.cluster.leader().api("attention")))
        self.note_applied(file)

    def check(self):
        leader = self.settle()
        assert leader.api("queues/%2F/jobs")["messages"] == 20
        for password in self.passwords:
            is_refused = "Error" in leader.ctl("authenticate_user", "bob", password, code=None)
            assert is_refused == (password != self.password), password


@pytest.mark.parametrize("seed", SEEDS)
def test_no_sequence_drops_messages_or_restores_access(cluster, seed):
    it = Sequence(cluster, seed)
    for step in it.draw.choices([it.reload, it.signal_leader, it.add_user, it.fail_over, it.restart_all],
                                [2, 2, 2, 3, 1], k=STEPS):
        step()
        print(step.__name__, it.applied)
        it.check()
