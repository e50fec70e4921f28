#!/usr/bin/env python3
"""Loads three nodes, does harm to them, and checks with the ledger of tests/crash that every promise was kept. As root.

    tests/cluster/fault_loop.py --faults 1000 --quick

Each node has a network namespace and a file system of its own. Every client picks a node at random, again after each
fault. The summary gives the time from a fault until a message is confirmed again. The exit code is 1 if anything was
violated; then the logs are kept.
"""
import argparse
import random
import shutil
import signal
import statistics
import sys
import tempfile
import time
from collections import Counter, defaultdict
from pathlib import Path

from nodes import BROKEN, Cluster, await_service, connect, eventually

from broker import end_in_order
from checked_cluster import CheckedCluster
from disks import LoopDisk, NotPossible, run
from hosts import keep_mounts_private, make_hosts
from ledger import KINDS

FRESH_EVERY = 50        # faults
SLOW_SECONDS = 2
FAULTS = ("kill", "stop", "cut", "cut inward", "cut outward", "cut from one", "hang", "power of one", "power of two",
          "power of all", "kill of all", "handover", "term")
SILENCING = ("stop", "cut", "cut inward", "cut outward")    # The node's sockets stay open, and nothing arrives.


class Life(CheckedCluster):
    """One cluster from its first start until it is given up."""

    def __init__(self, options, directory, hosts, disks, rng):
        super().__init__(Cluster(directory, hosts=hosts, election_timeout=options.election_timeout), rng)
        self.options = options
        self.hosts = dict(zip(self.nodes, hosts, strict=True))
        self.disks = dict(zip(self.nodes, disks, strict=True))
        for node, disk in self.disks.items():
            disk.clear()
            disk.settle()
            node.data = disk.data
            node.log.write_text("")
        self.outage_begin = None

    def round(self, number, fault):
        """Returns whether the leader was hit, the seconds until the rest served again, and the seconds until the
        client of a silent follower was dropped, or None."""
        leader = self.cluster.leader()
        hits_leader = self.rng.random() < 0.75 or fault in ("handover", "power of all", "kill of all")
        victim = leader if hits_leader else self.rng.choice([node for node in self.nodes if node is not leader])
        others = [node for node in self.nodes if node is not victim]
        orphan = self.connect_orphan(victim) if fault in SILENCING and not hits_leader else None
        scale = 0.25 if self.options.quick else 1
        load = self.begin_load(f"{self.options.seed}.{number}", scale * self.rng.uniform(0.3, 1.0))
        begin = self.outage_begin = time.monotonic()
        mend = self.harm(fault, victim, others)
        if hits_leader and fault in (*SILENCING, "hang"):
            self.cluster.leader(without=victim)
        await_service([victim] if fault == "cut from one" and hits_leader else others)
        seconds, dropped_after = time.monotonic() - self.outage_begin, None
        if orphan:
            self.await_drop(others[0])
            dropped_after = time.monotonic() - self.outage_begin
            orphan.drop()
        mend()
        # A leader that was away has its chance to confirm what it must not.
        time.sleep(scale * self.rng.uniform(0.05, 0.3))
        self.end_load(load, begin)
        return hits_leader, seconds, dropped_after

    def copy_logs(self, folder, number):
        for node in self.nodes:
            shutil.copy(node.log, folder / f"round-{number}-{node.name}.txt")

    @staticmethod
    def connect_orphan(follower):
        """A consumer of an exclusive queue, which never closes its socket by itself."""
        connection = connect(follower.address)
        channel = connection.channel()
        channel.queue("orphan", exclusive=True)
        channel.consume("orphan")
        return connection

    @staticmethod
    def await_drop(node):
        """The leader has to drop the orphan while its follower is still away."""
        def is_dropped():
            try:
                # TCP sends no keep-alive probes while a delivery is unacknowledged, so they cannot hide a failure.
                connection = connect(node.address)
                connection.channel().publish("", "orphan", "?")
                connection.close()
                return node.http("management", "/api/queues/%2F/orphan")[0] == 404
            except BROKEN:
                return False
        eventually(is_dropped, "the end of a lost follower's client", 30)

    def harm(self, fault, victim, others):
        """Returns what repairs it. Moves outage_begin behind the time in which no service can be expected."""
        host, other_hosts = self.hosts[victim], [self.hosts[node] for node in others]
        if fault.startswith("cut"):
            far = other_hosts[:1] if fault == "cut from one" else other_hosts
            if fault != "cut outward":
                host.drop_from(far)
            for other in far if fault != "cut inward" else []:
                other.drop_from([host])
            self.outage_begin = time.monotonic()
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
            self.outage_begin = time.monotonic()
        return victim.start


def describe(seconds):
    return f"{statistics.median(seconds):.2f} s median, {max(seconds):.2f} s at most"


def print_times(times, drops):
    for (fault, hits_leader), seconds in sorted(times.items()):
        print(f"{fault:>14} of {'the leader' if hits_leader else 'a follower'}, {len(seconds)} times: "
              f"confirms again after {describe(seconds)}")
    for which, wanted in (("faults of the leader", {True}), ("all faults", {True, False})):
        seconds = [one for (fault, hits_leader), some in times.items() if fault != "hang" and hits_leader in wanted
                   for one in some]
        if seconds:
            print(f"{which} except hanging disks, {len(seconds)} times: confirms again after {describe(seconds)}")
    if drops:
        print(f"client of a silent follower, {len(drops)} times: dropped after {describe(drops)}")


def fault_rounds(options, directory, hosts, disks):
    """Returns how many rounds have failed."""
    rng = random.Random(options.seed)
    life, bad, facts, violated, times, order = None, 0, Counter(), Counter(), defaultdict(list), []
    drops, check_every = [], 25 if options.quick else 5
    try:
        for number in range(1, options.faults + 1):
            order = order or rng.sample(options.only, len(options.only))
            fault, last = order.pop(), number % FRESH_EVERY == 0 or number == options.faults
            fresh = life is None
            life = life or Life(options, directory, hosts, disks, rng)
            try:
                if fresh:
                    life.start()
                hits_leader, seconds, dropped_after = life.round(number, fault)
                times[fault, hits_leader].append(seconds)
                if options.logs and fault != "hang" and max(seconds, dropped_after or 0) > SLOW_SECONDS:
                    print(f"round {number}, {fault}: slow at {time.strftime('%T')}, {seconds:.2f} s", flush=True)
                    life.copy_logs(options.logs, number)
                drops += [dropped_after] if dropped_after else []
                if last or number % check_every == 0:
                    life.check()
                if last:
                    life.check_nodes()
            except (*BROKEN, AssertionError) as error:
                life.ledger.violations.add("errors", f"{type(error).__name__}: {error}")
            facts += life.ledger.take_facts()
            violations = life.ledger.violations
            if violations:
                bad, violated = bad + 1, violated + violations.counts
                life.copy_logs(directory, number)
                print(f"round {number}, {fault}: VIOLATED", *violations.details, sep="\n    ", flush=True)
            if violations or last:
                print(f"{number} faults, {facts['confirmed']} confirmed, {bad} failed", flush=True)
                end(life)
                life = None
    finally:
        if life:
            end(life)
    print_times(times, drops)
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
    parser.add_argument("--election-timeout", help="default: that of the nodes")
    parser.add_argument("--quick", action="store_true", help="shorten the time between faults, and check less often")
    parser.add_argument("--logs", type=Path, help=f"a folder for the logs of rounds that take over {SLOW_SECONDS} s")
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
