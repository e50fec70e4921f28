#!/usr/bin/env python3
"""Lets the disk, its inodes or the file descriptors run out under a broker, and lets writes and syncs fail.

    tests/crash/disk_faults.py [CASE...]        as root

A full disk blocks publishers before it is full; the broker stays up and goes on by itself when there is space again.
After a write or sync that failed nothing is confirmed any more, and the broker ends and says why.
In each case every confirmed message is there after the next start.
"""
import argparse
import os
import re
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time
from contextlib import contextmanager
from pathlib import Path

import payload
from broker import Broker, NotStarted
from bulk import BulkConnection, Publish, ack_frame
from disks import LoopDisk, NotPossible, Tmpfs, need
from stream import WINDOW, Stream, missing
from wire import LOOPS, ClosedByBroker, NoReply, SocketClosed, connect

MEBI = 1 << 20
QUEUES = ["one", "two"]
FAILURES = (NotStarted, SocketClosed, NoReply, ClosedByBroker, AssertionError, OSError)
RESUME_WITHIN = 5.0
FULL_SECONDS = 4.0
FULL_KEYS, FULL_MESSAGES = 0x46550001 << 32, 600
SETTLED_SECONDS = 0.5


class Case:
    """One broker on one disk that goes wrong; collects what is not as it must be."""

    def __init__(self, directory, disk, loops, **options):
        self.disk = disk
        self.broker = Broker(directory, disk.data, loops, **options)
        self.wrong, self.facts, self.streams = [], [], []

    def check(self, good, text):
        if not good:
            self.wrong.append(text)
        return good

    def check_silence(self, since, what):
        """No confirm came later but those that were on their way, which a busy machine reads whenever it may."""
        late = [when for stream in self.streams for when in stream.confirms_after(since)]
        self.check(len(late) <= WINDOW * len(self.streams),
                   f"{len(late)} messages are confirmed up to {max(late, default=0) - since:.2f} s {what}")

    def start(self):
        self.broker.start()
        connection = connect(self.broker.address)
        channel = connection.channel()
        for name in QUEUES:
            channel.queue(name, durable=True)
        connection.close()

    def stream(self, size=4096):
        stream = self.connected_stream(size)
        stream.start()
        return stream

    def connected_stream(self, size=4096):
        """One that is yet to be started."""
        self.streams.append(Stream(self.broker.address, QUEUES, size))
        return self.streams[-1]

    def stop_streams(self):
        for stream in self.streams:
            stream.stop()

    def up(self):
        return self.broker.process.poll() is None

    def restart_and_compare(self, some=True):
        """All that was confirmed is there; `some`: and that is more than nothing."""
        self.stop_streams()
        self.broker.kill_if_running()
        self.broker.prefix = []
        self.broker.start()
        lost, corrupt = missing(self.broker.address, self.streams)
        confirmed = sum(len(stream.confirmed) for stream in self.streams)
        self.facts.append(f"{confirmed} confirmed, {sum(len(stream.refused) for stream in self.streams)} refused")
        self.check(confirmed > 0 or not some, "nothing was ever confirmed")
        self.check(lost == 0, f"{lost} of {confirmed} confirmed messages are lost")
        self.check(corrupt == 0, f"{corrupt} bodies are damaged")

    def end(self):
        for stream in self.streams:
            stream.stopping.set()
        self.broker.kill_if_running()


def fill_up(path, leave):
    """A file that leaves this much of the disk free, or takes all there is."""
    with path.open("wb", buffering=0) as file:
        while True:
            status = os.statvfs(path.parent)
            count = status.f_bavail * status.f_frsize - leave
            if count <= 0 or leave == 0 and count < 4096:
                return
            try:
                file.write(bytes(min(count, MEBI)))
            except OSError:
                return


def stay_full(case):
    """Waits until one alarm has lasted for FULL_SECONDS, and returns when that period began. The broker ends the first
    alarms itself when it deletes journal files, and it then confirms messages until that space is used too."""
    cleared, since, limit = 0, time.time(), time.time() + 60
    while time.time() < since + FULL_SECONDS and case.up():
        assert time.time() < limit, "the disk alarm does not last"
        time.sleep(0.05)
        log = case.broker.life()
        count, after = log.count("all alarms are cleared"), log.rpartition("all alarms are cleared")[2]
        if count != cleared or "are blocked" not in after:
            cleared, since = count, time.time()
    return since


def space(case, sudden):
    """The disk gets full: by the messages alone, or suddenly by someone else."""
    filler = case.disk.folder / "filler"
    case.start()
    if not sudden:
        fill_up(filler, 60 * MEBI)
    stream = case.stream()
    if sudden:
        case.check(stream.await_confirm(time.time(), 10) is not None, "nothing is confirmed before the disk is full")
        fill_up(filler, 0)
    limit, free = time.time() + 20, case.disk.free()
    while not stream.blocked_at and time.time() < limit and case.up():
        free = case.disk.free()
        time.sleep(0.005)
    case.check(stream.blocked_at, "publishers are not blocked")
    if not sudden:
        case.facts.append(f"blocked with {free / MEBI:.0f} MiB free")
        case.check(free > 2 * MEBI, f"publishers are blocked only when {free} octets are free")
        case.check(not stream.refused, f"{len(stream.refused)} publishes were refused before the disk was full")
    full_at = stay_full(case)
    if not case.check(case.up(), f"the broker ended with {case.broker.process.poll()}:\n{case.broker.life()[-1500:]}"):
        filler.unlink()
        return case.restart_and_compare()
    case.check_silence(full_at + FULL_SECONDS / 2, "while the disk is full")
    filler.unlink()
    freed = time.time()
    seconds = stream.await_confirm(freed, 10)
    case.check(seconds is not None and seconds < RESUME_WITHIN, f"publishing resumes after {seconds} s")
    case.facts.append(f"resumed after {seconds or -1:.1f} s")
    time.sleep(0.5)
    case.restart_and_compare()


def acknowledged(case, restart):
    """With not an octet free all messages are delivered, and acknowledged for good; then there is space, and publishing
    goes on. `restart`: the broker was stopped and started on the full disk."""
    case.start()
    publisher = BulkConnection(case.broker.address)
    publisher.call("confirm.select")
    way, keys = Publish("", QUEUES[0]), {FULL_KEYS + number for number in range(FULL_MESSAGES)}
    publisher.send(b"".join(way.frames(payload.make_body(key, 4096)) for key in sorted(keys)))
    confirmed = 0
    while confirmed < FULL_MESSAGES:
        confirmed = max([confirmed, *(event[1] for event in publisher.events(10) if event[0] == "ack")])
    publisher.drop()
    fill_up(case.disk.folder / "filler", 0)
    if restart:
        case.check(case.broker.end() == 0, "the broker does not end in order on a full disk")
        fill_up(case.disk.folder / "filler.2", 0)
        case.broker.start()
    begin = time.monotonic()
    consumer = BulkConnection(case.broker.address)
    first = consumer.get(QUEUES[0])
    case.facts.append(f"basic.get answered after {time.monotonic() - begin:.1f} s")
    consumer.send(ack_frame(first[1]))
    found = {payload.read_key(first[3])}
    consumer.call("basic.consume", queue=QUEUES[0])
    while len(found) < FULL_MESSAGES and (events := consumer.events(20)):
        for event in events:
            if event[0] == "deliver":
                found.add(payload.read_key(event[3]))
                # One by one, since each sync then has something to write.
                consumer.send(ack_frame(event[1]))
    case.check(found == keys, f"{len(keys - found)} of {FULL_MESSAGES} messages are not delivered")
    consumer.sync()
    time.sleep(SETTLED_SECONDS)
    case.facts.append(f"all taken after {time.monotonic() - begin:.1f} s")
    case.check(case.up(), f"the broker ended with {case.broker.process.poll()}:\n{case.broker.life()[-1500:]}")
    stream = case.stream()
    for filler in case.disk.folder.glob("filler*"):
        filler.unlink()
    seconds = stream.await_confirm(time.time(), 10)
    case.check(seconds is not None and seconds < RESUME_WITHIN, f"publishing resumes after {seconds} s")
    case.facts.append(f"publishing resumed after {seconds or -1:.1f} s")
    case.restart_and_compare()


def inodes(case):
    """No file can be created any more, while there is space."""
    folder = case.disk.folder / "filler"
    folder.mkdir()
    case.start()
    stream = case.stream(size=65536)
    case.check(stream.await_confirm(time.time(), 10) is not None, "nothing is confirmed before")
    count = 0
    try:
        while True:
            (folder / str(count)).touch()
            count += 1
    except OSError:
        pass
    limit = time.time() + 10
    while time.time() < limit and case.up() and case.disk.free() > 120 * MEBI and not stream.blocked_at:
        time.sleep(0.05)
    case.facts.append("blocked" if stream.blocked_at else "not blocked")
    case.check(case.up(), f"the broker ended with {case.broker.process.poll()}:\n{case.broker.life()[-1500:]}")
    shutil.rmtree(folder)
    freed = time.time()
    if case.up():
        seconds = stream.await_confirm(freed, 10)
        case.check(seconds is not None and seconds < RESUME_WITHIN, f"publishing resumes after {seconds} s")
    case.restart_and_compare()


@contextmanager
def injected(case, calls, what):
    """These calls do `what`, in the words of strace's inject. Gives the file with the trace."""
    need("strace")
    trace = case.broker.directory / "strace.txt"
    tracer = subprocess.Popen(
        ["strace", "-f", "-ttt", "-o", str(trace), "-e", f"trace={calls}", "-e", f"inject={calls}:{what}",
         "-p", str(case.broker.pid())], stderr=subprocess.PIPE, text=True)
    try:
        line = tracer.stderr.readline()
        if "attached" not in line:
            raise NotPossible(line.strip())
        yield trace
    finally:
        tracer.send_signal(signal.SIGINT)
        tracer.wait(10)
        tracer.stderr.close()


def nth(error, when):
    """The n-th call of a thread fails, and only that one."""
    return f"error={error}:when={when}"


def slow(case):
    """A disk that takes its time is told of, once, and harms nothing."""
    case.start()
    with injected(case, "fdatasync", "delay_exit=80000"):
        case.stream()
        time.sleep(3)
        case.stop_streams()
    lines = [line for line in case.broker.life().splitlines() if "the disk is slow" in line]
    case.check(len(lines) == 1, f"{len(lines)} lines in the log say that the disk is slow")
    case.check(case.up(), "the broker is not there any more")
    case.restart_and_compare()


def failing_calls(case, calls, error, when):
    case.start()
    # Connected before: the first call may be one of the store's own, with which the broker ends at once.
    stream = case.connected_stream()
    with injected(case, calls, nth(error, when)) as trace:
        stream.start()
        ended = _await_end(case, 20)
    failed = re.search(r"([0-9]+\.[0-9]+) .*INJECTED", trace.read_text())
    if case.check(failed, f"{calls} was not called {when} times"):
        _check_silence(case, float(failed[1]), ended)
    case.restart_and_compare(some=when > 1)


def purge(case):
    """What a power cut would bring back is not said to be purged."""
    case.start()
    case.stream()
    time.sleep(0.5)
    case.stop_streams()
    channel = connect(case.broker.address).channel()
    with injected(case, "fdatasync", nth("EIO", 1)):
        try:
            channel.call("queue.purge", queue=QUEUES[0])
            case.check(False, "purge-ok came although the sync failed")
        except FAILURES:
            pass
        case.check(_await_end(case, 20), "the broker goes on")


def _await_end(case, seconds):
    try:
        case.broker.process.wait(seconds)
    except subprocess.TimeoutExpired:
        return False
    return True


def _check_silence(case, failed_at, ended):
    """Nothing was confirmed after the failure, and the broker ended with a message."""
    case.check_silence(failed_at, "after the failure")
    if case.check(ended, "the broker goes on"):
        code = case.broker.process.returncode
        case.check(code > 0, f"the broker ended with code {code}")
        case.check(re.search(r"(?i)error|critical|fail", case.broker.life()), "the log does not say why")


def lost_writeback(directory, loops):
    """A file system whose own disk is full: data is taken and then cannot be written back."""
    outer = Tmpfs(directory, "size=160m")
    try:
        disk = LoopDisk(directory, "ext4", 140 * MEBI, outer.folder / "image")
        with case_on(disk, directory, loops, disk_free_limit="1MB") as case:
            _fail_writeback(case, outer)
    finally:
        outer.close()
    return case


def _fail_writeback(case, outer):
    case.disk.send_single_pages()
    case.start()
    stream = case.stream(size=16384)
    case.check(stream.await_confirm(time.time(), 10) is not None, "nothing is confirmed before")
    fill_up(outer.folder / "filler", 0)
    ended = _await_end(case, 30)
    if case.check(ended, "the broker goes on"):
        code = case.broker.process.returncode
        case.check(code > 0, f"the broker ended with code {code}")
        case.check(re.search(r"(?i)error|critical|fail", case.broker.life()), "the log does not say why")
    case.stop_streams()
    case.broker.kill_if_running()
    (outer.folder / "filler").unlink()
    case.disk.unmount()
    subprocess.run(["e2fsck", "-fy", str(case.disk.image)], capture_output=True)
    case.disk.mount("-o", "loop", str(case.disk.image))
    case.restart_and_compare()


def descriptors(case):
    """More connections than file descriptors, and more durable queues."""
    case.start()
    queues = [f"many.{number}" for number in range(500)]
    connection = connect(case.broker.address)
    channel = connection.channel()
    for name in queues:
        channel.queue(name, durable=True)
    connection.close()
    stream = Stream(case.broker.address, queues, 30000)
    case.streams.append(stream)
    sockets = [socket.socket() for _ in range(500)]
    for one in sockets:
        one.setblocking(False)
        one.connect_ex(case.broker.address)
    time.sleep(1)
    before, begin = case.broker.cpu(), time.monotonic()
    time.sleep(3)
    share = (case.broker.cpu() - before) / (time.monotonic() - begin)
    case.facts.append(f"{share * 100:.1f} % of a core while exhausted")
    case.check(share < 0.05, "the listener is busy while there are no descriptors")
    # The store works on, also where it needs a new file.
    stream.start()
    time.sleep(3)
    case.check(case.up(), f"the broker ended:\n{case.broker.life()[-1500:]}")
    case.check(stream.await_confirm(time.time(), 10) is not None, "nothing is confirmed while there are no descriptors")
    for one in sockets:
        one.close()
    if case.up():
        begin = time.monotonic()
        connect(case.broker.address).close()
        case.check(time.monotonic() - begin < RESUME_WITHIN, "the listener does not recover")
    case.restart_and_compare()


@contextmanager
def case_on(disk, directory, loops, **options):
    case = Case(directory, disk, loops, **options)
    try:
        yield case
    except FAILURES as error:
        case.wrong.append(f"{type(error).__name__}: {error}; the broker's last words:\n{case.broker.life()[-1500:]}")
    finally:
        case.end()
        disk.close()


def run_on(make_disk, test, *arguments, **options):
    def run_case(directory, loops):
        with case_on(make_disk(directory), directory, loops, **options) as case:
            test(case, *arguments)
        return case
    return run_case


def small_tmpfs(directory):
    return Tmpfs(directory, "size=160m")


def few_inodes(directory):
    return Tmpfs(directory, "size=256m,nr_inodes=100")


def small_ext4(directory):
    return LoopDisk(directory, "ext4", 160 * MEBI)


def small_btrfs(directory):
    return LoopDisk(directory, "btrfs", 512 * MEBI)


def roomy_ext4(directory):
    return LoopDisk(directory, "ext4", 2048 * MEBI)


def failing(calls, error, when):
    return run_on(roomy_ext4, failing_calls, calls, error, when)


WRITES = "pwritev,pwrite64,pwritev2"
CASES = {
    "space-tmpfs": run_on(small_tmpfs, space, False, disk_free_limit="20MB"),
    "space-ext4": run_on(small_ext4, space, False, disk_free_limit="20MB"),
    "sudden-tmpfs": run_on(small_tmpfs, space, True, disk_free_limit="20MB"),
    "sudden-ext4": run_on(small_ext4, space, True, disk_free_limit="20MB"),
    "acks-ext4": run_on(small_ext4, acknowledged, False, disk_free_limit="20MB"),
    "acks-btrfs": run_on(small_btrfs, acknowledged, False, disk_free_limit="20MB"),
    "restart-ext4": run_on(small_ext4, acknowledged, True, disk_free_limit="20MB"),
    "restart-btrfs": run_on(small_btrfs, acknowledged, True, disk_free_limit="20MB"),
    "inodes": run_on(few_inodes, inodes, disk_free_limit="20MB"),
    "sync-1": failing("fdatasync", "EIO", 1),
    "sync-8": failing("fdatasync", "EIO", 8),
    "sync-100": failing("fdatasync", "EIO", 100),
    "purge": run_on(roomy_ext4, purge),
    "slow": run_on(roomy_ext4, slow),
    "write-12": failing(WRITES, "EIO", 12),
    "write-50": failing(WRITES, "EIO", 50),
    "writeback": lost_writeback,
    "descriptors": run_on(roomy_ext4, descriptors, prefix=["prlimit", "--nofile=200"]),
}


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("cases", nargs="*", metavar="CASE", help=", ".join(CASES))
    parser.add_argument("--loops", type=int, default=LOOPS)
    parser.add_argument("--binary", help="the daemon; else LEVERET_BINARY or the release build")
    options = parser.parse_args()
    if unknown := set(options.cases) - set(CASES):
        parser.error(f"unknown: {', '.join(sorted(unknown))}")
    if options.binary:
        os.environ["LEVERET_BINARY"] = options.binary
    passed = failed = 0
    for name in options.cases or CASES:
        directory = Path(tempfile.mkdtemp(prefix="leveret-fault."))
        try:
            case = CASES[name](directory, options.loops)
            wrong, facts = case.wrong, case.facts
        except NotPossible as reason:
            print(f"{name}: not possible here: {reason}", flush=True)
            continue
        except FAILURES as error:
            wrong, facts = [f"{type(error).__name__}: {error}"], []
        finally:
            shutil.rmtree(directory, ignore_errors=True)
        print(f"{name}: {'; '.join(facts + (['WRONG'] if wrong else ['ok']))}", flush=True)
        for line in wrong:
            print(f"    {line}")
        passed, failed = passed + (not wrong), failed + bool(wrong)
    print(f"crash: {passed} passed, {failed} failed")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
