#!/usr/bin/env python3
"""Upgrades three nodes one by one under load, and checks with the ledger of tests/crash that nothing is lost.

    tests/cluster/rolling_upgrade.py OLD_BINARY NEW_BINARY

Each binary needs its leveretctl in the same directory. While the versions are mixed, each version leads the other. The
nodes run on loopback. The exit code is 1 if anything was violated; then the logs are kept.
"""
import argparse
import random
import shutil
import signal
import sys
import tempfile
import time
from pathlib import Path

from nodes import BROKEN, Cluster, await_service, eventually

from amqp10_wire import ACCEPTED, Client
from broker import end_in_order
from checked_cluster import CheckedCluster


class Upgrade(CheckedCluster):
    def __init__(self, directory, options):
        super().__init__(Cluster(directory, election_timeout=options.election_timeout), random.Random(1))
        self.old_binary, self.new_binary = options.old_binary, options.new_binary
        for node in self.nodes:
            node.binary = options.old_binary

    def step(self, what, change):
        """Runs change() under load, and then checks all promises."""
        load = self.begin_load(f"{self.rng.random()}", 1)
        begin = time.monotonic()
        change()
        for node in self.nodes:
            await_service([node])
        self.end_load(load, begin)
        self.cluster.settle()
        self.check()
        confirmed = self.ledger.take_facts()["confirmed"]
        print(f"{what}: {confirmed} confirmed", flush=True)
        assert confirmed > 0, "the load had no message confirmed"

    def upgrade(self, node):
        def restart():
            node.stop()
            node.binary = self.new_binary
            node.start()
        self.step(f"upgrade of {node.name}", restart)

    def hand_over(self, node):
        def leads():
            leader = self.cluster.leader()
            return leader is node or "leads." in leader.run("cluster", "handover", node.name, code=None)
        version = "new" if node.binary is self.new_binary else "old"
        self.step(f"handover to {node.name} ({version})", lambda: eventually(leads, "a handover"))

    def run(self):
        self.start()
        last = self.cluster.leader()
        for node in [node for node in self.nodes if node is not last]:
            self.upgrade(node)
            self.hand_over(node)
            self.hand_over(last)
        self.upgrade(last)
        self.hand_over(last)
        self.check_nodes()

    def check_downgrade(self):
        leader, node = self.cluster.leader(), self.cluster.followers()[0]
        with Client(leader.address) as client:
            assert client.sender("format-3").send() == ACCEPTED
        node.stop()
        node.binary = self.old_binary
        node.start()
        eventually(lambda: "cannot read the data" in leader.run("cluster", "handover", node.name, code=None),
                   "a refused handover to the old release")


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    for name in ("old_binary", "new_binary"):
        parser.add_argument(name, type=lambda text: Path(text).resolve())
    parser.add_argument("--election-timeout", help="default: that of the nodes")
    parser.add_argument("--downgrade", action="store_true",
                        help="then check that OLD_BINARY, which lacks store format 3, is not made the leader again")
    options = parser.parse_args()
    signal.signal(signal.SIGTERM, end_in_order)
    directory = Path(tempfile.mkdtemp(prefix="leveret-upgrade."))
    upgrade = Upgrade(directory, options)
    violations = upgrade.ledger.violations
    try:
        upgrade.run()
        if options.downgrade:
            upgrade.check_downgrade()
    except (*BROKEN, AssertionError) as error:
        violations.add("errors", f"{type(error).__name__}: {error}")
    finally:
        upgrade.cluster.close()
    if violations:
        print("VIOLATED", *violations.details, f"logs are kept in {directory}", sep="\n    ")
        return 1
    shutil.rmtree(directory)
    print("all nodes are upgraded, and nothing was lost")
    return 0


if __name__ == "__main__":
    sys.exit(main())
