#!/usr/bin/env python3
"""Loads three nodes, does harm to them, and checks with the ledger of tests/crash that every promise was kept. As root.

    tests/cluster/fault_loop.py --faults 1000

Each node has a network namespace and a file system of its own. Every client picks a node at random, anew after each
fault. The exit code is 1 if anything was violated; then the logs are kept.
"""
import argparse
import http.client
import random
import shutil
import signal
import statistics
import sys
import tempfile
import time
from collections import Counter, defaultdict
from pathlib import Path

from nodes import BROKEN, Cluster, await_same_files, await_service, connect, eventually

import topology
from broker import end_in_order
from bulk import BulkConnection
from definitions import Definitions
from disks import LoopDisk, NotPossible, run
from drain import drain_all
from hosts import keep_mounts_private, make_hosts
from ledger import KINDS, Ledger
from load import Load

CHECK_EVERY = 5         # faults
FRESH_EVERY = 50
GRACE = 0.5             # seconds before a fault in which a plain acknowledgement may not have reached a majority
FAULTS = ("kill", "stop", "cut", "cut inward", "cut outward", "cut from one", "hang", "power of one", "power of two",
          "power of all", "kill of all", "handover", "term")


class MovingLoad(Load):
    def __init__(self, nodes, *rest):
        super().__init__(None, *rest)
        self.nodes = nodes
        # Any node may be the one that goes.
        self.crashing.set()

    def connect(self):
        self.connections.append(BulkConnection(random.choice(self.nodes).address))
        return self.connections[-1]


class Life:
    """One cluster from fresh to given up, with the ledger of all that went into it."""

    def __init__(self, options, directory, hosts, disks, rng):
        self.options, self.rng = options, rng
        self.cluster = Cluster(directory, hosts=hosts, election_timeout=options.election_timeout)
        self.nodes = self.cluster.nodes
        self.hosts = dict(zip(self.nodes, hosts, strict=True))
        self.disks = dict(zip(self.nodes, disks, strict=True))
        for node, disk in self.disks.items():
            disk.clear()
            disk.settle()
            node.data = disk.data
            node.log.write_text("")
        self.ledger = Ledger(topology.queues(), drops_clients=True)
        self.definitions = Definitions(self.ledger.violations)

    def start(self):
        self.cluster.configure("limits: {paging_budget: 4MiB}").start()
        connection = connect(self.nodes[0].address)
        topology.declare(self.definitions, connection.channel().call)
        connection.close()

    def round(self, number, fault):
        """Returns whether the leader was hit, and the seconds until the rest served again."""
        leader = self.cluster.leader()
        hits_leader = self.rng.random() < 0.75 or fault in ("handover", "power of all", "kill of all")
        victim = leader if hits_leader else self.rng.choice([node for node in self.nodes if node is not leader])
        load = MovingLoad(self.nodes, self.ledger, self.definitions, f"{self.options.seed}.{number}")
        load.start()
        time.sleep(self.rng.uniform(0.3, 1.0))
        self.ledger.ending = True
        begin = time.monotonic()
        others = [node for node in self.nodes if node is not victim]
        mend = self.harm(fault, victim, others)
        if hits_leader and fault in ("stop", "cut", "cut inward", "cut outward", "hang"):
            self.cluster.leader(without=victim)
        await_service([victim] if fault == "cut from one" and hits_leader else others)
        seconds = time.monotonic() - begin
        mend()
        # A leader that was away has its chance to confirm what it must not.
        time.sleep(self.rng.uniform(0.05, 0.3))
        load.stopping.set()
        load.break_off()
        load.stop()
        load.break_off()
        self.ledger.crashed(begin, begin, GRACE)
        eventually(self.is_left_alone, "the end of all connections")
        return hits_leader, seconds

    def harm(self, fault, victim, others):
        """Returns what mends it."""
        host, other_hosts = self.hosts[victim], [self.hosts[node] for node in others]
        if fault.startswith("cut"):
            far = other_hosts[:1] if fault == "cut from one" else other_hosts
            if fault != "cut outward":
                host.drop_from(far)
            for other in far if fault != "cut inward" else []:
                other.drop_from([host])
            time.sleep(0.5 if fault == "cut from one" else 0)
            return lambda: [each.heal() for each in self.hosts.values()]
        if fault == "stop":
            victim.freeze()
            return victim.thaw
        if fault == "hang":
            run("fsfreeze", "--freeze", str(self.disks[victim].folder))
            return lambda: run("fsfreeze", "--unfreeze", str(self.disks[victim].folder))
        if fault == "handover":
            eventually(lambda: "leads." in victim.run("cluster", "handover", code=None), "a handover")
            return lambda: None
        if fault == "term":
            victim.stop()
            return victim.start
        hit = [victim, *others][:{"one": 1, "two": 2, "all": 3, "kill": 1}[fault.split()[-1]]]
        for node in hit:
            node.freeze()
        for node in hit:
            self.disks[node].crash(node) if fault.startswith("power") else node.kill()
        # With two or three away, one stays so until the others serve.
        for node in hit[1:]:
            node.start()
        return victim.start

    def is_left_alone(self):
        """All nodes serve, and the leader has given back what the last clients held."""
        try:
            return all(node.is_healthy("serving") for node in self.nodes) and not self.nodes[0].api("connections")
        except (OSError, http.client.HTTPException):
            return False

    def check(self):
        address = self.rng.choice(self.nodes).address
        self.definitions.check(address, self.ledger.crashed_at)
        self.definitions.forget_away()
        for group in sorted(topology.GROUPS, key=lambda names: "delayed" in names):
            if "delayed" in group:
                channel = connect(address).channel()
                eventually(lambda: not channel.ready(topology.WAITING), "the end of all delays")  # noqa: B023
                channel.connection.close()
            for name in group:
                drain_all(address, self.ledger, name)
            self.ledger.judge(group)

    def check_nodes(self):
        await_same_files(*self.nodes)
        for node in self.nodes:
            for line in node.log.read_text(errors="replace").splitlines():
                if ("[error]" in line or "[critical]" in line) and "[error] connection " not in line:
                    self.ledger.violations.add("errors", f"the log of {node.name} says: {line[:300]}")


def fault_rounds(options, directory, hosts, disks):
    """Returns how many rounds have failed."""
    rng = random.Random(options.seed)
    life, bad, facts, violated, times, order = None, 0, Counter(), Counter(), defaultdict(list), []
    try:
        for number in range(1, options.faults + 1):
            order = order or rng.sample(options.only, len(options.only))
            fault, last = order.pop(), number % FRESH_EVERY == 0 or number == options.faults
            fresh = life is None
            life = life or Life(options, directory, hosts, disks, rng)
            try:
                if fresh:
                    life.start()
                hits_leader, seconds = life.round(number, fault)
                times[fault, hits_leader].append(seconds)
                if last or number % CHECK_EVERY == 0:
                    life.check()
                if last:
                    life.check_nodes()
            except (*BROKEN, AssertionError) as error:
                life.ledger.violations.add("errors", f"{type(error).__name__}: {error}")
            facts += life.ledger.take_facts()
            violations = life.ledger.violations
            if violations:
                bad, violated = bad + 1, violated + violations.counts
                for node in life.nodes:
                    shutil.copy(node.log, directory / f"round-{number}-{node.name}.txt")
                print(f"round {number}, {fault}: VIOLATED", *violations.details, sep="\n    ", flush=True)
            if violations or last:
                print(f"{number} faults, {facts['confirmed']} confirmed, {bad} failed", flush=True)
                end(life)
                life = None
    finally:
        if life:
            end(life)
    for (fault, hits_leader), seconds in sorted(times.items()):
        if hits_leader:
            print(f"{fault:>14} of the leader, {len(seconds)} times: confirms again after "
                  f"{statistics.median(seconds):.2f} s median, {max(seconds):.2f} s at most")
    print(f"total: {facts['confirmed']} confirmed, " + ", ".join(f"{violated[kind]} {kind}" for kind in KINDS))
    print(f"crash: {options.faults - bad} passed, {bad} failed")
    return bad


def end(life):
    for node in life.nodes:
        life.hosts[node].heal()
        try:
            run("fsfreeze", "--unfreeze", str(life.disks[node].folder))
        except NotPossible:
            pass    # It was not frozen.
    life.cluster.close()


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--faults", type=int, default=len(FAULTS))
    parser.add_argument("--only", nargs="+", choices=FAULTS, default=FAULTS, metavar="FAULT")
    parser.add_argument("--election-timeout", default="300ms")
    parser.add_argument("--seed", type=int, default=random.SystemRandom().randrange(1 << 32))
    options = parser.parse_args()
    signal.signal(signal.SIGTERM, end_in_order)
    print(f"seed {options.seed}", flush=True)
    directory, disks, bad = Path(tempfile.mkdtemp(prefix="leveret-cluster.")), [], 0
    try:
        keep_mounts_private()
        hosts = make_hosts(3)
        for name in "abc":
            disks.append(LoopDisk(directory / name, size=1 << 30))
        try:
            bad = 1     # An exception keeps the logs too.
            bad = fault_rounds(options, directory, hosts, disks)
        except NotPossible as reason:
            print(f"broken off: {reason}")
    except NotPossible as reason:
        print(f"not possible here: {reason}")
    finally:
        for disk in disks:
            disk.close()
        print(f"logs are kept in {directory}") if bad else shutil.rmtree(directory, ignore_errors=True)
    return 1 if bad else 0


if __name__ == "__main__":
    sys.exit(main())
