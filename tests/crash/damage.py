#!/usr/bin/env python3
"""Damages what a stopped broker has stored, one place at a time, and looks at what it makes of it.

    tests/crash/damage.py --trials 30 --verify

Trials flip a bit, or zero or cut off the end of a file. The broker must start, deliver no changed body, and miss one
message at most after a flip, and after a damaged end only messages that were in it; and its log must name the file.
"""
import argparse
import json
import os
import random
import re
import shutil
import struct
import subprocess
import sys
import tempfile
from collections import Counter, defaultdict
from dataclasses import dataclass
from pathlib import Path

from broker import Broker, NotStarted
from filling import QUEUES, declare, fill, take_all
from payload import HEAD
from wire import LOOPS, ClosedByBroker, NoReply, SocketClosed

WAYS = ("flip", "zero", "cut")
FAILURES = (NotStarted, SocketClosed, NoReply, ClosedByBroker, AssertionError, OSError)


@dataclass
class Store:
    """A data directory at rest, and what is in it."""
    name: str
    folder: Path
    content: object
    places: dict        # of message bodies: file -> [(begin, end, key)]
    kinds: dict         # kind -> files


def kind_of(path):
    """Files that differ only in numbers are of one kind."""
    return re.sub(r"[0-9a-f]{8,}|[0-9]+", "", path.name)


def find_bodies(folder, publisher):
    """Where each message body begins and ends, by the publisher's number in it."""
    places, mark = defaultdict(list), struct.pack(">I", publisher)
    for path in sorted(folder.rglob("*")):
        if not path.is_file():
            continue
        data, at = path.read_bytes(), -1
        while (at := data.find(mark, at + 1)) >= 0 and at + HEAD.size <= len(data):
            _, number, size = HEAD.unpack_from(data, at)
            places[path.relative_to(folder)].append((at, at + size, publisher << 32 | number))
    return places


def make_store(name, directory, options, seed, deep, kill):
    broker = Broker(directory / name, directory / name / "data", options.loops, paging_budget=options.paging_budget)
    broker.start()
    try:
        content = fill(broker.address, seed, options.messages, deep)
    finally:
        broker.kill() if kill else broker.end()
    folder = broker.data
    kinds = defaultdict(list)
    for path in sorted(folder.rglob("*")):
        if path.is_file() and path.stat().st_size and path.suffix not in (".lock", ".reserve"):
            kinds[kind_of(path)].append(path.relative_to(folder))
    print(f"{name}: {content.count()} messages, " +
          ", ".join(f"{len(files)} {kind}" for kind, files in sorted(kinds.items())), flush=True)
    return Store(name, folder, content, find_bodies(folder, content.publisher), kinds)


def copy(store, place):
    shutil.rmtree(place, ignore_errors=True)
    subprocess.run(["cp", "-a", "--reflink=auto", str(store.folder), str(place)], check=True)


def damage(path, way, rng):
    """Returns the offset from which on, or at which, the file is damaged."""
    data = path.read_bytes()
    used = len(data.rstrip(b"\0")) or len(data)
    end = used if rng.random() < 0.8 else len(data)
    with path.open("r+b") as file:
        if way == "flip":
            at = rng.randrange(end)
            file.seek(at)
            file.write(bytes([data[at] ^ 1 << rng.randrange(8)]))
        else:
            at = rng.randrange(used * 3 // 4, used) if rng.random() < 0.7 else rng.randrange(used)
            if way == "cut":
                file.truncate(at)
            else:
                file.seek(at)
                file.write(bytes(len(data) - at))
    return at


class Trial:
    """What came of one damaged place."""

    def __init__(self, store, file, way, at):
        self.store, self.file, self.way, self.at = store, file, way, at
        self.counts = Counter()
        self.wrong = []
        self.missing = set()
        self.log = ""

    def text(self):
        counts = ", ".join(f"{count} {what}" for what, count in self.counts.items() if count)
        return f"{self.store.name}, {self.way} {self.file} at {self.at}: {counts or 'nothing missing'}" + \
            "".join(f"\n    WRONG: {line}" for line in self.wrong)

    def run(self, broker):
        try:
            broker.start()
            self.missing = self._compare(broker.address)
            # Once more: what was found damaged must not stand in the way later.
            broker.end()
            self.log = broker.life()
            broker.start()
        except FAILURES as error:
            self.wrong.append(f"{type(error).__name__}: {error}")
            return
        finally:
            broker.kill_if_running()
        self._judge(self.missing, self.log)

    def _compare(self, address):
        missing, content = set(), self.store.content
        for queue in QUEUES:
            taken = take_all(address, queue)
            if taken is None:
                self.wrong.append(f"queue {queue} is gone")
                missing |= content.queues[queue]
                continue
            keys, corrupt = taken
            self.counts["corrupt"] += corrupt
            self.counts["twice"] += len(keys) - len(set(keys))
            self.counts["settled before"] += len(set(keys) & content.settled[queue])
            self.counts["unknown"] += len(set(keys) - content.queues[queue] - content.settled[queue])
            missing |= content.queues[queue] - set(keys)
        declare(address)
        self.counts["missing"] = len(missing)
        return missing

    def _judge(self, missing, log):
        for what in ("corrupt", "twice", "unknown"):
            if self.counts[what]:
                self.wrong.append(f"{self.counts[what]} messages {what}")
        places = self.store.places.get(self.file, [])
        if self.way == "flip" and len(missing) > 1:
            self.wrong.append(f"{len(missing)} messages are missing after one bit")
        if self.way != "flip":
            strangers = missing - {key for _, end, key in places if end > self.at}
            if strangers:
                self.wrong.append(f"{len(strangers)} messages are missing that were not in the damaged part")
        # An end that was torn off between two records cannot be told from a crash, and neither can what is after it.
        if missing and self.file.name not in log and not (self.way != "flip" and "cut off" in log):
            lines = [line for line in log.splitlines() if "connection" not in line]
            self.wrong.append(f"the log does not name {self.file.name}:\n" + "\n".join(lines[:12]))


def leveret(folder, option):
    """Run the daemon as a tool on a data directory: exit code, report, and what it said besides."""
    binary = Broker(folder.parent / "tool", folder).command()[0]
    done = subprocess.run([binary, "--data-dir", str(folder), option, "--json"], capture_output=True, text=True,
                          timeout=120)
    return done.returncode, json.loads(done.stdout) if done.returncode in (0, 1) else None, done.stderr


def check_sound(store):
    """--verify says so, and counts."""
    code, report, said = leveret(store.folder, "--verify")
    if code != 0:
        return [f"{store.name}: --verify of a sound store exits with {code}: {report and report['damages']} {said}"]
    counts = {queue.get("name"): queue["messages"] for queue in report["queues"]}
    return [f"{store.name}: --verify counts {counts.get(queue)} messages in {queue}, not {len(keys)}"
            for queue, keys in store.content.queues.items() if counts.get(queue) != len(keys)]


def contents(folder):
    return {path.relative_to(folder): path.read_bytes() for path in folder.rglob("*")
            if path.is_file() and path.suffix != ".lock"}


def covers(damages, file, at):
    """Definitions have no offsets; their log counts as part of them."""
    if file.startswith("definitions"):
        return any(file.startswith(damage["file"]) for damage in damages)
    return any(damage["file"] == file and damage["offset"] <= at < damage["offset"] + max(damage["bytes"], 1)
               for damage in damages)


def check_tools(trial, folder):
    """--verify sees what a start would report, and changes nothing; --repair mends it.

    Returns the damage, and what may just as well be what a crash left.
    """
    before = contents(folder)
    code, report, said = leveret(folder, "--verify")
    if report is None:
        trial.wrong.append(f"--verify exits with {code}: {said[:300]}")
        return [], []
    if contents(folder) != before:
        trial.wrong.append("--verify changes files")
    if (code == 1) != bool(report["damages"]):
        trial.wrong.append(f"--verify exits with {code}, but reports {report['damages']}")
    found, unfinished = report["damages"], report["unfinished"]
    strangers = {damage["file"] for damage in found} - {trial.file.name} if trial.way == "flip" else set()
    if {name for name in strangers if not trial.file.name.startswith(name)}:
        trial.wrong.append(f"--verify reports {strangers}")
    trial.counts["reported"] += bool(found)
    code, repaired, said = leveret(folder, "--repair")
    if code != 0:
        trial.wrong.append(f"--repair exits with {code}: {repaired and repaired['damages']} {said}")
    aside = set(repaired["repair"]["set_aside"]) if repaired else set()
    if aside != {str(path) for path in contents(folder) if path.parts[0] == "damaged"}:
        trial.wrong.append(f"--repair does not say all that it set aside: {aside}")
    code, report, said = leveret(folder, "--verify")
    if code != 0:
        trial.wrong.append(f"--verify after --repair exits with {code}: {report and report['damages']} {said}")
    return found, unfinished


def check_agreement(trial, found, unfinished, log):
    """What a start reports, --verify has reported."""
    for file, at in re.findall(r"damage in (\S+) at offset (\d+)", log):
        # A torn end of the state may be no damage at all; one bit of it never is.
        if not covers(found if trial.way == "flip" else found + unfinished, file, int(at)):
            trial.wrong.append(f"a start reports {file} at {at}, --verify {found}")
    for file in re.findall(r"(\S+): \d+ bytes at offset \d+ .*cut off", log):
        if not any(damage["file"] == file for damage in found + unfinished):
            trial.wrong.append(f"a start cuts {file} off, --verify reports {found + unfinished}")
    if re.search(r"definitions\S*: damaged", log) and not any(damage["file"].startswith("definitions")
                                                              for damage in found):
        trial.wrong.append("a start mends definitions, --verify finds nothing")
    if trial.way == "flip" and re.search(r"damage in|: damaged|was damaged", log) and \
            not covers(found, trial.file.name, trial.at) and trial.file.name != "FORMAT":
        trial.wrong.append(f"--verify does not name the place: {found}")


def run_trial(number, stores, options, directory):
    rng = random.Random(f"{options.seed}/{number}")
    store, way = stores[number % len(stores)], rng.choice(options.ways)
    # Messages have fewer kinds of files than definitions, and matter more.
    kinds = sorted(kind for kind in store.kinds for _ in range(1 if kind.startswith("definitions") else 3))
    random.Random(options.seed).shuffle(kinds)
    kind = kinds[number // len(stores) % len(kinds)]
    file = rng.choice(store.kinds[kind])
    broker = Broker(directory / "trial", directory / "trial" / "data", options.loops)
    copy(store, broker.data)
    trial = Trial(store, file, way, damage(broker.data / file, way, rng))
    if options.verify:
        repaired = directory / "repaired" / "data"
        repaired.parent.mkdir(exist_ok=True)
        shutil.rmtree(repaired, ignore_errors=True)
        subprocess.run(["cp", "-a", "--reflink=auto", str(broker.data), str(repaired)], check=True)
        found, unfinished = check_tools(trial, repaired)
        again = Trial(store, file, way, trial.at)
        again.run(Broker(directory / "repaired", repaired, options.loops))
        trial.wrong += [f"after --repair: {line}" for line in again.wrong if "the log does not" not in line]
    trial.run(broker)
    if options.verify:
        check_agreement(trial, found, unfinished, trial.log)
        if trial.missing and not found + unfinished:
            trial.wrong.append("--verify said that nothing is damaged")
        if again.missing - trial.missing:
            trial.wrong.append(f"--repair loses {len(again.missing - trial.missing)} messages that a start delivers")
        trial.counts["rescued"] += len(trial.missing - again.missing)
    return trial


def parse():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    add = parser.add_argument
    add("--trials", type=int, default=30)
    add("--first", type=int, default=0, help="number of the first trial, to repeat one")
    add("--ways", nargs="+", choices=WAYS, default=list(WAYS))
    add("--messages", type=int, default=5000, help="in each store")
    add("--deep", type=int, default=100000, help="more messages of 4 KiB in a store that is forced deep; 0: no such")
    add("--verify", action="store_true", help="try leveret --verify and --repair too")
    add("--seed", type=int, default=random.SystemRandom().randrange(1 << 32))
    add("--loops", type=int, default=LOOPS)
    add("--paging-budget", help="such as 1MiB, so that short queues and fan-outs have pages too")
    add("--binary", help="the daemon; else LEVERET_BINARY or the release build")
    add("--directory", type=Path, help="work here, and leave it")
    return parser.parse_args()


def main():
    options = parse()
    if options.binary:
        os.environ["LEVERET_BINARY"] = options.binary
    directory = options.directory or Path(tempfile.mkdtemp(prefix="leveret-damage."))
    directory.mkdir(parents=True, exist_ok=True)
    print(f"seed {options.seed}", flush=True)
    failed, totals = 0, Counter()
    try:
        stores = [make_store("stopped", directory, options, options.seed, 0, kill=False),
                  make_store("killed", directory, options, options.seed + 1, 0, kill=True)]
        if options.deep:
            stores.append(make_store("deep", directory, options, options.seed + 2, options.deep, kill=True))
        if not all(store.kinds for store in stores):
            print("the broker stores nothing\ncrash: 0 passed, 1 failed")
            return 1
        if options.verify:
            for wrong in [line for store in stores for line in check_sound(store)]:
                print(f"    WRONG: {wrong}")
                failed += 1
        for number in range(options.first, options.first + options.trials):
            trial = run_trial(number, stores, options, directory)
            failed += bool(trial.wrong)
            totals += trial.counts
            print(f"trial {number}: {trial.text()}", flush=True)
            if trial.wrong and failed <= 3:
                print("    repeat it with --seed", options.seed, "--first", number, "--trials 1")
    finally:
        if not options.directory:
            shutil.rmtree(directory, ignore_errors=True)
    print("total:", ", ".join(f"{count} {what}" for what, count in totals.items()) or "nothing missing")
    print(f"crash: {max(0, options.trials - failed)} passed, {failed} failed")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
