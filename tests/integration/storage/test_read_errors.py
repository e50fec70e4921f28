"""A file that cannot be read costs no message until an operator says so."""
import errno
import os
import subprocess

import pytest
from daemon import binary
from management import QUICK_HASHES, Api, eventually
from read_faults import ReadFaults

pytestmark = pytest.mark.better
COUNT = 200
STREAM = {"x-queue-type": "stream", "x-stream-max-segment-size-bytes": 1_000_000}
FROM_FIRST = {"x-stream-offset": "first"}
BOTH_ERRORS = pytest.mark.parametrize("code", [errno.EIO, errno.EACCES])


class Site:
    """A broker whose queue q has a backlog on the disk."""

    def __init__(self, faults, daemon, connect):
        self.faults, self.daemon, self.connect = faults, daemon, connect
        self.api = Api(daemon)

    def channel(self):
        return self.connect(self.daemon.address).channel()

    def fill(self, queue="q", arguments=None, delivery_mode=2, also=()):
        channel = self.channel()
        channel.exchange(queue, "fanout")
        for name in (queue, *also):
            channel.bind(channel.queue(name, durable=True, arguments=arguments or {}), queue)
        channel.call("confirm.select")
        for number in range(COUNT):
            channel.publish(queue, "", f"<{number}>".ljust(20_000), delivery_mode=delivery_mode)
        channel.wait("basic.ack", condition=lambda ack: ack.delivery_tag == COUNT)
        eventually(lambda: self.api("GET", f"queues/%2F/{queue}")["messages_ram"] < COUNT / 2)
        # The check reads each stored page, and so gives the last writes time.
        self.api.send("GET", "health/checks/balance")

    def files(self):
        return [path for kind in ("segment-*", "journal-*", "stream-*") for path in self.daemon.data.glob(kind)]

    def fail_block_of(self, number, pattern):
        for path in self.daemon.data.glob(pattern):
            if (at := path.read_bytes().find(b"<%d>  " % number)) >= 0:
                self.faults.fail([path], begin=at + 10_000, end=at + 10_001)

    def consume(self, queue="q", arguments=None):
        channel = self.channel()
        channel.call("basic.qos", prefetch_count=COUNT)
        channel.consume(queue, arguments=arguments or {})
        return channel

    def await_error(self, present=True):
        eventually(lambda: bool(self.api("GET", "queues?only=read_error")) == present)

    def ctl(self, *words):
        done = subprocess.run([binary().with_name("leveretctl"), "--data-dir", self.daemon.data, "-q", *words],
                              capture_output=True, text=True, check=False)
        return " ".join((done.stdout + done.stderr).split())


@pytest.fixture
def site(tmp_path, monkeypatch, start_daemon, connect):
    faults = ReadFaults(tmp_path, monkeypatch)
    config = "limits: {paging_budget: 1MiB}\ndiscarded: {max_bytes: 100MiB}\nshutdown: {drain: 100ms}\n"
    return Site(faults, start_daemon(QUICK_HASHES + config), connect)


def numbers(channel, count=COUNT):
    return [int(message.body.strip(b"<> ")) for message in channel.deliveries(count)]


@pytest.mark.parametrize("code, options", [
    (errno.EIO, {}), (errno.EACCES, {"delivery_mode": 1}), (errno.EIO, {"also": ["copy"]}),
    (errno.EACCES, {"arguments": {"x-group-by": "key"}})])
def test_a_queue_waits_with_a_finding_while_others_go_on(site, code, options):
    site.fill(**options)
    site.faults.fail(site.files(), code)
    consumer = site.consume()
    site.await_error()
    for text in site.ctl("attention"), site.ctl("why", "q"):
        assert os.strerror(code) in text
        assert "skip_unreadable" in text
    site.fill("other")
    assert numbers(site.consume("other")) == list(range(COUNT))
    site.faults.end()
    assert numbers(consumer) == list(range(COUNT))
    site.await_error(present=False)
    assert "damage" not in site.daemon.output()
    assert "has no read error" in site.ctl("skip_unreadable", "q")


@pytest.mark.parametrize("limit", [{"message-ttl": 1}, {"max-length": 0}])
def test_dead_letters_wait_for_their_pages(site, limit):
    site.fill()
    site.channel().queue("dead", durable=True)
    site.faults.fail(site.files())
    site.api("PUT", "policies/%2F/p", {"pattern": "^q$", "definition": limit | {
        "dead-letter-exchange": "", "dead-letter-routing-key": "dead"}})
    site.await_error()
    site.faults.end()
    assert sorted(numbers(site.consume("dead"))) == list(range(COUNT))


@pytest.mark.parametrize("path", ["q", "q/contents", "q/contents?keep=false"])
def test_the_queue_can_be_purged_and_deleted(site, path):
    site.fill()
    site.faults.fail(site.files())
    site.consume()
    site.await_error()
    site.api("DELETE", "queues/%2F/" + path)
    site.await_error(present=False)
    assert path == "q" or site.channel().ready("q") == 0


def test_requests_fail_with_the_cause_and_a_stop_loses_nothing(site):
    site.fill()
    site.faults.fail(site.files())
    consumer = site.consume()
    site.await_error()
    getter = site.channel()
    getter.send("basic.get", queue="q", no_ack=True)
    assert "Input/output error" in site.ctl("peek", "q")
    assert "cannot read" in site.api.send("GET", "health/checks/balance")[1]["reason"]
    getter.closed_with(406, method="basic.get", timeout=60)
    assert site.daemon.output().count("tries again") == 1
    consumer.sync()
    site.daemon.stop()
    site.faults.end()
    site.daemon.start()
    assert numbers(site.consume()) == list(range(COUNT))


def test_a_skip_costs_only_the_unreadable_message_and_counts_it(site):
    site.fill(delivery_mode=1)
    site.fail_block_of(50, "segment-*")
    consumer = site.consume()
    site.await_error()
    assert site.api.add_user("ops", "monitoring").send("POST", "queues/%2F/q/skip-unreadable")[0] == 401
    assert "loses at most" in site.ctl("skip_unreadable", "q", "--dry-run")
    assert "Skipped 1 message in segment-" in site.ctl("skip_unreadable", "q")
    assert numbers(consumer, COUNT - 1) == [number for number in range(COUNT) if number != 50]
    assert "an operator skipped" in site.ctl("attention")
    assert "restore_discarded" not in site.ctl("attention")


@BOTH_ERRORS
def test_a_stream_reader_waits(site, code):
    site.fill(arguments=STREAM)
    site.faults.fail(site.files(), code)
    reader = site.consume(arguments=FROM_FIRST)
    site.await_error()
    assert os.strerror(code) in site.ctl("attention")
    site.faults.end()
    assert numbers(reader) == list(range(COUNT))
    site.await_error(present=False)


def test_all_readers_pass_a_skipped_chunk_while_it_is_unreadable(site):
    site.fill(arguments=STREAM)
    site.fail_block_of(20, "stream-*.log")
    reader = site.consume(arguments=FROM_FIRST)
    site.await_error()
    lost = site.api("POST", "queues/%2F/q/skip-unreadable")["messages"]
    assert 1 <= lost <= 3
    rest = numbers(reader, COUNT - lost)
    assert (20 in rest, rest[-1]) == (False, COUNT - 1)
    assert numbers(site.consume(arguments=FROM_FIRST), COUNT - lost) == rest
    assert "an operator skipped" in site.ctl("attention")
    site.faults.end()
    assert numbers(site.consume(arguments=FROM_FIRST)) == list(range(COUNT))


@pytest.mark.parametrize("pattern", ["journal-*", "stream-*-00000000000000000000-*"])
def test_a_start_ends_instead_of_dropping_what_it_cannot_read(site, pattern):
    site.fill(arguments=STREAM)
    site.daemon.stop()
    site.faults.fail(site.daemon.data.glob(pattern))
    with pytest.raises(AssertionError, match=r"Input/output error.*--repair"):
        site.daemon.start()
    site.faults.end()
    site.daemon.start()
    assert numbers(site.consume(arguments=FROM_FIRST)) == list(range(COUNT))


def test_a_repair_gives_up_a_block_that_keeps_the_broker_from_starting(site):
    site.fill()
    site.daemon.stop()
    site.fail_block_of(0, "journal-*")
    subprocess.run([binary(), "--data-dir", site.daemon.data, "--repair"], check=True)
    site.daemon.start()
    assert site.channel().ready("q") >= COUNT - 1
