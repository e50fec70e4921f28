#!/usr/bin/env python3
"""Loads a broker, crashes it, starts it again and checks that it kept every promise, round after round.

    tests/crash/crash_loop.py --rounds 20 --mode kill
    tests/crash/crash_loop.py --rounds 10 --mode powercut --fs xfs      as root
    tests/crash/crash_loop.py --rounds 200 --declares                   as root

kill is a SIGKILL; powercut loses all that was not synced, on a file system of its own; term is an orderly stop;
drop breaks off all clients and lets the broker be.
The exit code is 1 if anything was violated; then the data directory as the crash left it is kept.
"""
import argparse
import os
import random
import shutil
import statistics
import sys
import tempfile
import time
from collections import Counter
from pathlib import Path

import amqp10_clients
import topology
from broker import Broker, NotStarted
from definitions import Definitions
from disks import LoopDisk, NotPossible, PlainDisk
from drain import drain, drain_all
from ledger import KINDS, Ledger
from load import Load
from sync_times import PROMISE, SyncTimes
from wire import LOOPS, ClosedByBroker, NoReply, SocketClosed, connect
from workers import leave_out

from amqp10_wire import Ended

FRESH_EVERY = 10            # rounds with one data directory
KEPT_MAX = 3                # data directories kept aside
DELAYED_LIMIT = 10.0       # seconds in which all delays are over
NOTICED = 2.0               # seconds in which a broker gives back what lost clients held
COPY_MAX = 1 << 30          # octets of a data directory that is copied before each start
FAILURES = (NotStarted, SocketClosed, NoReply, ClosedByBroker, Ended, OSError)
# The broker's session may have a scheduler group of its own, and nice only counts within that group.
HIGH_PRIORITY = ["sh", "-c", 'echo -15 >/proc/self/autogroup; exec nice -n -15 "$@"', "sh"]


class Life:
    """One data directory from fresh to given up, with the ledger of all that went into it."""

    def __init__(self, options, disk, rng, directory):
        self.options, self.disk, self.rng, self.directory = options, disk, rng, directory
        disk.clear()
        self.syncs = SyncTimes(directory) if options.mode == "powercut" else None
        # The time within which acks are durable holds only for a broker that gets the CPU.
        prefix = HIGH_PRIORITY if self.syncs else []
        self.broker = Broker(directory, disk.data, options.loops, prefix, paging_budget=options.paging_budget,
                             environment=self.syncs.environment() if self.syncs else None)
        self.ledger = Ledger(topology.queues() + amqp10_clients.queues())
        self.definitions = Definitions(self.ledger.violations)
        self.skipped = Counter()
        self.grace = PROMISE
        self.broker.start()
        connection = connect(self.broker.address)
        topology.declare(self.definitions, connection.channel().call)
        amqp10_clients.declare(self.definitions, connection.channel().call)
        connection.close()

    def round(self, number, last):
        """Load, crash, restart, drain, check. Returns the seconds the restart took."""
        load = Load(self.broker.address, self.ledger, self.definitions, f"{self.options.seed}.{number}")
        self.disk.settle()
        load.start(amqp10_clients.WORKERS)
        seconds = self.rng.uniform(self.options.seconds_min, self.options.seconds_max)
        due = time.monotonic() + seconds
        time.sleep(seconds)
        self.broker.check_alive()
        load.crashing.set()
        now = time.monotonic()
        self.ledger.ending = self.options.mode in ("drop", "term")
        if self.options.mode == "drop":
            load.break_off()
            load.stop()
            self.ledger.crashed(now)
            time.sleep(NOTICED)
            seconds = 0.0
        else:
            cut = self.crash()
            load.stop()
            self.grace = self.syncs.grace(cut, due) if cut else PROMISE
            self.ledger.crashed(cut or now, cut, self.grace)
            self._copy()
            if self.rng.random() < 1 / 3:
                self._crash_in_recovery()
            seconds = self.broker.start()
            self._check_log()
        self.check(last)
        if not last and self.options.mode != "drop" and self.rng.random() < 1 / 6:
            self._restart()
        return seconds

    def crash(self):
        if self.options.mode != "term":
            return self.disk.crash(self.broker)
        code = self.broker.end()
        if code != 0:
            self.ledger.violations.add("errors", f"exit code {code} after SIGTERM:\n{self.broker.life()[-2000:]}")
        return None

    def _crash_in_recovery(self):
        for _ in range(self.rng.choice([1, 1, 2])):
            self.broker.launch()
            time.sleep(self.rng.uniform(0, 0.2))
            if self.options.mode == "powercut" and self.rng.random() < 0.5:
                self.disk.crash(self.broker)
            else:
                self.broker.kill()

    def _restart(self):
        """An orderly restart with the backlog that was left."""
        code = self.broker.end()
        if code != 0:
            self.ledger.violations.add("errors", f"exit code {code} after SIGTERM:\n{self.broker.life()[-2000:]}")
        self.ledger.crashed(time.monotonic())
        self.broker.start()
        self._check_log()

    def _check_log(self):
        """A crash damages nothing, so no start may complain of damage."""
        for line in self.broker.life().splitlines():
            if "[error]" in line or "[critical]" in line:
                self.ledger.violations.add("errors", f"the log says: {line[:300]}")

    def check(self, last):
        """Everything that was promised is there."""
        self.definitions.check(self.broker.address, self.ledger.crashed_at)
        self.definitions.forget_away()
        for group in topology.GROUPS:
            dice = 0 if last or self.skipped[group] >= 2 else self.rng.random()
            if dice > 0.85 and len(group) == 1:
                drain(self.broker.address, self.ledger, group[0], limit=self.rng.randint(1, 2000))
            elif dice > 0.7:
                self.skipped[group] += 1
            else:
                self.skipped[group] = 0
                if "delayed" in group:
                    self._await_delayed()
                for name in group:
                    drain_all(self.broker.address, self.ledger, name)
                self.ledger.judge(group)
        if last or self.rng.random() < 0.7:
            amqp10_clients.check(self.broker.address, self.ledger)

    def _await_delayed(self):
        """Until every delay is over."""
        connection = connect(self.broker.address)
        limit = time.monotonic() + DELAYED_LIMIT
        while waiting := connection.channel().ready(topology.WAITING):
            if time.monotonic() > limit:
                self.ledger.violations.add("errors", f"{waiting} messages wait longer than their delay")
                break
            time.sleep(0.05)
        connection.close()

    def _copy(self):
        """Keep the data directory as the crash left it, until the next crash."""
        aside = self.directory / "crashed"
        shutil.rmtree(aside, ignore_errors=True)
        if self.disk.data.exists() and \
                sum(path.stat().st_size for path in self.disk.data.rglob("*") if path.is_file()) < COPY_MAX:
            shutil.copytree(self.disk.data, aside, symlinks=True)

    def end(self):
        self.broker.kill_if_running()


def keep(directory, number, kept):
    """Move aside what helps to find the cause; returns where it is."""
    place = directory / f"round-{number}"
    if len(kept) >= KEPT_MAX:
        return None
    place.mkdir()
    for name in ("crashed", "log.txt"):
        if (directory / name).exists():
            shutil.move(directory / name, place / name)
    kept.append(place)
    return place


def report(number, life, seconds, begin):
    violations, facts = life.ledger.violations, life.ledger.take_facts()
    counts = ", ".join(f"{violations.counts[kind]} {kind}" for kind in KINDS if violations.counts[kind])
    slow = f", held up: {life.grace * 1000:.0f} ms for acks" if life.grace > PROMISE else ""
    print(f"round {number}: {facts['confirmed']} confirmed, {facts['settled']} settled, "
          f"{life.definitions.acknowledged} definitions, restart {seconds:.2f} s, {time.monotonic() - begin:.1f} s{slow}: "
          f"{'VIOLATED: ' + counts if counts else 'ok'}", flush=True)
    for line in violations.details:
        print(f"    {line}")
    return facts


def crash_rounds(options, disk, directory):
    rng = random.Random(options.seed)
    life, seconds, kept = None, [], []
    facts, violated, bad = Counter(), Counter(), 0
    try:
        for number in range(1, options.rounds + 1):
            begin, restart = time.monotonic(), float("nan")
            last = number % FRESH_EVERY == 0 or number == options.rounds
            try:
                if life is None:
                    life = Life(options, disk, rng, directory)
                restart = life.round(number, last)
                seconds.append(restart)
            except FAILURES as error:
                if life is None:
                    raise
                life.ledger.violations.add("errors", f"{type(error).__name__}: {error}")
            facts += report(number, life, restart, begin)
            if life.ledger.violations:
                bad += 1
                violated += life.ledger.violations.counts
                place = keep(directory, number, kept)
                print(f"    seed {options.seed}, round {number}" + (f", data kept in {place}" if place else ""))
            if life.ledger.violations or last:
                life.end()
                life = None
    finally:
        if life:
            life.end()
    totals(options.rounds, bad, facts, violated, seconds)
    return bad, kept


def totals(rounds, bad, facts, violated, seconds):
    print(f"total: {facts['confirmed']} confirmed, {facts['settled']} settled, " +
          ", ".join(f"{violated[kind]} {kind}" for kind in KINDS))
    print(f"       {facts['refused']} publishes refused, {facts['dead twice']} messages dead-lettered twice")
    if seconds:
        print(f"       restart {min(seconds):.2f} s at least, {statistics.median(seconds):.2f} s median, "
              f"{max(seconds):.2f} s at most")
    print(f"crash: {rounds - bad} passed, {bad} failed")


def parse():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    add = parser.add_argument
    add("--rounds", type=int, default=5)
    add("--seconds-min", type=float, default=0.5)
    add("--seconds-max", type=float, default=3.0)
    add("--mode", choices=["kill", "powercut", "term", "drop"], default="kill")
    add("--fs", choices=["ext4", "xfs"], default="ext4", help="for powercut")
    add("--declares", action="store_true", help="power cuts right after definitions are acknowledged")
    add("--streams", action="store_true", help="streams instead of queues: offsets, retention, compaction")
    add("--mqtt", action="store_true", help="MQTT sessions and retained messages; kill or powercut")
    add("--seed", type=int, default=random.SystemRandom().randrange(1 << 32))
    add("--without", nargs="+", default=[], metavar="QUEUE", help="publish nothing there, to look for other faults")
    add("--paging-budget", help="such as 1MiB, so that short queues and fan-outs have pages too")
    add("--binary", help="the daemon; else LEVERET_BINARY or the release build")
    add("--loops", type=int, default=LOOPS)
    add("--directory", type=Path, help="work here, and leave it")
    options = parser.parse_args()
    if options.mqtt and options.mode not in ("kill", "powercut"):
        parser.error("--mqtt needs the mode kill or powercut")
    return options


def main():
    options = parse()
    leave_out(options.without)
    if options.binary:
        os.environ["LEVERET_BINARY"] = options.binary
    directory = options.directory or Path(tempfile.mkdtemp(prefix="leveret-crash."))
    directory.mkdir(parents=True, exist_ok=True)
    disk, kept = None, []
    print(f"seed {options.seed}", flush=True)
    try:
        if options.mode == "powercut" or options.declares:
            disk = LoopDisk(directory, options.fs)
        else:
            disk = PlainDisk(directory)
        if options.declares:
            from declares import declare_rounds
            bad, kept = declare_rounds(options, disk, directory)
        elif options.mqtt:
            from mqtt_rounds import mqtt_rounds
            bad, kept = mqtt_rounds(options, disk, directory)
        elif options.streams:
            from stream_rounds import stream_rounds
            bad, kept = stream_rounds(options, disk, directory)
        else:
            bad, kept = crash_rounds(options, disk, directory)
    except NotPossible as reason:
        print(f"not possible here: {reason}")
        return 0
    finally:
        if disk:
            disk.close()
        if not kept and not options.directory:
            shutil.rmtree(directory, ignore_errors=True)
    return 1 if bad else 0


if __name__ == "__main__":
    sys.exit(main())
