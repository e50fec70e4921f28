"""The disk: publishers are blocked while it is low on space, and nobody else."""
import errno
import os
import shutil
import socket
import subprocess
import time

import pytest
from amqp10_wire import message, queue_address
from daemon import CONFIG, Daemon
from limit_tools import FULL, expect_blocked, limited, queue_of
from management import Api, eventually
from shovel_tools import fill

ROOT_ONLY = pytest.mark.skipif(os.geteuid() != 0, reason="only root may mount")
MIB = 2**20
DISK_MIB, LIMIT_MIB = 192, 64


# More than any disk has.


@pytest.fixture
def small_disk(tmp_path, start_daemon):
    """A daemon whose data directory is a small file system of its own."""
    del start_daemon  # for its refusal of other people's brokers
    daemon = Daemon(tmp_path, limited(f"disk_free_limit: {LIMIT_MIB}MiB"))
    daemon.data.mkdir()
    subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={DISK_MIB}m", "tmpfs", str(daemon.data)], check=True)
    try:
        daemon.start()
        yield daemon
        daemon.stop()
    finally:
        subprocess.run(["umount", str(daemon.data)], check=True)


def free_mib(daemon):
    return shutil.disk_usage(daemon.data).free / MIB


def fill_up(daemon, leave_mib):
    """Takes the space in small steps, because the broker creates and deletes files at the same time."""
    filler = daemon.data / "filler"
    with filler.open("ab") as out:
        while (excess_mib := free_mib(daemon) - leave_mib) > 0:
            try:
                os.posix_fallocate(out.fileno(), filler.stat().st_size, int(min(excess_mib, 1) * MIB))
            except OSError as error:
                if error.errno != errno.ENOSPC:
                    raise
    return filler


def publish_until_blocked(channel, queue, **properties):
    """Publish as fast as the broker confirms. Returns the number of messages, of 64 KiB each."""
    channel.call("confirm.select")
    sent = confirmed = 0
    while not any(method.name == "connection.blocked" for _, method in channel.connection.inbox):
        # No more under way than the sockets' buffers take, since the broker stops reading: a client that is stuck
        # in sending would never see why.
        while sent - confirmed < 4:
            channel.publish("", queue, b"y" * 65536, **properties)
            sent += 1
        for ack in channel.drain("basic.ack", settle=0.001):
            confirmed = ack.delivery_tag
        assert sent < 30000, "nothing blocks the publisher"
    return sent


def test_a_publisher_is_blocked_and_others_are_served(start_daemon, connect):
    daemon = start_daemon(FULL)
    assert "MB free, limit " in daemon.wait_log("disk alarm: ")
    publisher, other = connect(daemon.address).channel(), connect(daemon.address).channel()
    queue = queue_of(other)
    publisher.publish("", queue, b"first")
    expect_blocked(publisher)
    assert other.ready(queue) == 0
    daemon.reload(CONFIG, "configuration reloaded")
    other.consume(queue, no_ack=True)
    assert other.delivery().body == b"first"


def test_an_alarm_holds_from_the_first_message_of_a_connection_on(start_daemon, connect):
    """Else whoever connects for each message is never stopped."""
    daemon = start_daemon(FULL)
    daemon.wait_log("disk alarm: ")
    queue = queue_of(connect(daemon.address).channel(), durable=True)
    publishers = [connect(daemon.address).channel() for _ in range(10)]
    for publisher in publishers:
        publisher.call("confirm.select")
        publisher.publish("", queue, b"x" * 1000, delivery_mode=2)
        expect_blocked(publisher)
    assert not any(publisher.drain("basic.ack", settle=0.01) for publisher in publishers)
    daemon.reload(CONFIG, "configuration reloaded")
    for publisher in publishers:
        publisher.wait("basic.ack")


def test_a_reload_with_a_lower_limit_unblocks_soon(start_daemon, connect):
    daemon = start_daemon(FULL)
    channel = connect(daemon.address).channel()
    queue = queue_of(channel)
    channel.publish("", queue, b"x")
    expect_blocked(channel)
    daemon.reload(CONFIG, "configuration reloaded")
    channel.connection.wait(0, "connection.unblocked")
    daemon.wait_log("disk alarm cleared: ")
    channel.await_ready(queue, 1)
    # And the other way round.
    daemon.reload(FULL, "configuration reloaded")
    daemon.wait_log("disk alarm: ")
    channel.publish("", queue, b"x")
    expect_blocked(channel)
    channel.connection.drop()


def test_a_limit_may_be_relative_to_memory(start_daemon, connect):
    daemon = start_daemon(limited("disk_free_limit: {relative: 1000}"))
    channel = connect(daemon.address).channel()
    channel.publish("", queue_of(channel), b"x")
    expect_blocked(channel)
    channel.connection.drop()


def test_low_memory_and_a_full_disk_are_told_together(start_daemon, connect):
    daemon = start_daemon(limited("disk_free_limit: 4000000TiB", "memory_watermark: 1MiB"))
    daemon.wait_log("disk alarm: ")
    daemon.wait_log("memory alarm: ")
    time.sleep(0.3)
    channel = connect(daemon.address).channel()
    channel.publish("", "nowhere", b"x")
    expect_blocked(channel, "low on memory & disk")
    channel.connection.drop()


@ROOT_ONLY
def test_space_that_comes_back_unblocks_soon(small_disk, connect):
    channel = connect(small_disk.address).channel()
    queue = queue_of(channel)
    filler = fill_up(small_disk, LIMIT_MIB - 8)
    small_disk.wait_log("disk alarm: ")
    channel.publish("", queue, b"x")
    expect_blocked(channel)
    filler.unlink()
    channel.connection.wait(0, "connection.unblocked")
    channel.await_ready(queue, 1)


@ROOT_ONLY
def test_a_fast_publisher_does_not_use_up_what_is_left(small_disk, connect):
    channel, reader = connect(small_disk.address).channel(), connect(small_disk.address).channel()
    queue = queue_of(channel, durable=True)
    reader.call("basic.qos", prefetch_count=200)
    sent = publish_until_blocked(channel, queue, delivery_mode=2)
    assert free_mib(small_disk) > LIMIT_MIB / 2
    assert "no space" not in small_disk.output()
    reader.consume(queue)
    for _ in range(sent):
        delivery = reader.delivery()
        reader.send("basic.ack", delivery_tag=delivery.delivery_tag)
    channel.connection.wait(0, "connection.unblocked", timeout=60)
    channel.sync()


@ROOT_ONLY
def test_what_was_consumed_leaves_the_journal_when_the_disk_is_low(small_disk, connect):
    """The journal alone has filled the disk, and is far from its own limit."""
    channel, reader = connect(small_disk.address).channel(), connect(small_disk.address).channel()
    queue, idle = queue_of(channel, durable=True), queue_of(channel, durable=True)
    channel.publish("", idle, b"stays", delivery_mode=2)
    channel.await_ready(idle, 1)
    fill_up(small_disk, LIMIT_MIB + 12)
    sent = publish_until_blocked(channel, queue, delivery_mode=2)
    reader.consume(queue)
    for _ in range(sent):
        reader.send("basic.ack", delivery_tag=reader.delivery().delivery_tag)
    channel.connection.wait(0, "connection.unblocked", timeout=60)
    reader.await_ready(idle, 1)


@ROOT_ONLY
def test_a_message_that_the_disk_has_no_room_for_is_refused_and_holds_up_nobody(small_disk, connect):
    channel, other = connect(small_disk.address).channel(), connect(small_disk.address).channel()
    queue = queue_of(channel, durable=True)
    fill_up(small_disk, LIMIT_MIB + 16)
    channel.publish("", queue, bytes((LIMIT_MIB + 24) * MIB), delivery_mode=2)
    channel.closed_with(311, f"CONTENT_TOO_LARGE - message size {(LIMIT_MIB + 24) * MIB} is larger than "
                             "the free disk space", "basic.publish", timeout=60)
    other.call("confirm.select")
    other.publish("", queue, b"small", delivery_mode=2)
    other.wait("basic.ack")
    # What goes to no disk may be as large as ever.
    transient = queue_of(other)
    other.publish("", transient, bytes((LIMIT_MIB + 24) * MIB))
    other.wait("basic.ack", timeout=60)


def begin_import(channel, count, size):
    channel.queue("import", durable=True)
    channel.call("tx.select")
    for _ in range(count):
        channel.publish("", "import", bytes(size), delivery_mode=2)
    channel.call("basic.qos")
    return channel


@ROOT_ONLY
@pytest.mark.parametrize("clients, mib, leave_mib, accepted", [
    (1, 30, 20, range(1)), (3, 20, 35, range(1, 2)), (40, 1, 12, range(1, 40)), (2, 20, 60, range(2, 3)),
    (12, 5, 40, range(1, 12))])
def test_commits_take_only_the_space_that_is_left(small_disk, connect, clients, mib, leave_mib, accepted):
    channels = [begin_import(connect(small_disk.address).channel(), mib, MIB) for _ in range(clients)]
    fill_up(small_disk, leave_mib)
    for channel in channels:
        channel.send("tx.commit")
    codes = [channel.commit_result() for channel in channels]
    assert set(codes) <= {200, 311} and codes.count(200) in accepted
    purged = connect(small_disk.address).channel().call("queue.purge", queue="import")
    assert purged.message_count == codes.count(200) * mib


@ROOT_ONLY
def test_a_transacted_worker_goes_on_when_the_disk_is_full(small_disk, connect):
    other = connect(small_disk.address).channel()
    fill(other, other.queue("jobs", durable=True), range(5))
    large = begin_import(connect(small_disk.address).channel(), 20, MIB)
    large.ack(large.get_soon("jobs", no_ack=False).delivery_tag)
    worker = begin_import(connect(small_disk.address).channel(), 1, 1000)
    fill_up(small_disk, 0)
    small_disk.wait_log("disk alarm: ")
    large.refused("tx.commit", 311)
    for _ in range(5):
        worker.ack(worker.get_soon("jobs", no_ack=False).delivery_tag)
        worker.call("tx.commit")
    assert (worker.ready("jobs"), worker.ready("import")) == (0, 1)


@ROOT_ONLY
@pytest.mark.parametrize("death", ["rejected", "expired"])
def test_dead_letters_wait_for_space_and_consumers_do_not(small_disk, connect, death):
    count = 200
    channel = connect(small_disk.address).channel()
    dead, other = channel.queue("dead", durable=True), channel.queue("other", durable=True)
    dying = channel.queue("dying", durable=True,
                          arguments={"x-dead-letter-exchange": "", "x-dead-letter-routing-key": dead})
    channel.call("confirm.select")
    for number in range(count):
        for queue, size in ((dying, MIB // 5), (other, 0)):
            channel.publish("", queue, (b"%d" % number).ljust(size), delivery_mode=2)
            channel.wait("basic.ack")
    # The policy needs a little space.
    filler = fill_up(small_disk, 1)
    if death == "expired":
        Api(small_disk)("PUT", "policies/%2F/p", {"pattern": dying, "definition": {"message-ttl": 0}})
    for number in range(count):
        # The store frees files as it goes, and the disk is to stay full.
        fill_up(small_disk, 0)
        if death == "rejected":
            channel.reject(channel.get(dying, no_ack=False).delivery_tag, requeue=False)
        assert int(channel.get(other).body) == number
    eventually(lambda: "dead letters and delayed messages stay" in str(Api(small_disk)("GET", "attention")))
    assert channel.ready(dead) < count
    filler.unlink()
    channel.consume(dead, no_ack=True)
    assert [int(it.body) for it in channel.deliveries(count)] == list(range(count))


@ROOT_ONLY
def test_amqp10_messages_that_had_credit_neither_fill_the_disk_nor_stop_consumers(small_disk, connect, connect10):
    channel, raw = connect(small_disk.address).channel(), connect10.raw(small_disk.address).connect()
    queue, count, size = queue_of(channel, durable=True), 200, 120_000
    raw.attach_sender(queue_address(queue))
    assert raw.expect("flow").link_credit >= count
    filler = fill_up(small_disk, 12)
    assert raw.expect("flow").link_credit == 0
    for number in range(count):
        payload = message((b"%d" % number).ljust(size), durable=True)
        raw.transfer(payload[:100], more=True)
        raw.send("transfer", 0, payload[100:], handle=0)
    raw.flow(handle=0, delivery_count=count)
    raw.attach_receiver(queue_address(queue), 1)
    raw.settle(raw.flow(handle=1, delivery_count=0, link_credit=1).expect("transfer").delivery_id)
    raw.send("detach", handle=1).expect("detach")
    assert channel.ready(queue) * size < 12 * MIB
    raw.send("close")
    filler.unlink()
    assert raw.expect("close").error is None
    assert [int(got.body) for got in channel.empty(queue)] == list(range(1, count))


@ROOT_ONLY
def test_settled_amqp10_messages_outlast_their_blocked_publisher(small_disk, connect, connect10):
    channel, raw = connect(small_disk.address).channel(), connect10.raw(small_disk.address).connect()
    queue = queue_of(channel, durable=True)
    raw.attach_sender(queue_address(queue), snd_settle_mode=1)
    raw.expect("flow")
    filler = fill_up(small_disk, LIMIT_MIB - 8)
    assert raw.expect("flow").link_credit == 0
    # The broker takes the first grant and one more.
    for _ in range(520):
        raw.transfer(message(durable=True), settled=True)
    raw.stream.socket.shutdown(socket.SHUT_WR)
    channel.await_ready(queue, 512)
    filler.unlink()
    channel.await_ready(queue, 520)


@ROOT_ONLY
@pytest.mark.parametrize("retention", [{"max-length-bytes": 5 * MIB}, {"max-age": "1s"}], ids=["size", "age"])
def test_a_lower_retention_frees_a_full_disk(small_disk, connect, retention):
    channel = connect(small_disk.address).channel()
    channel.queue("events", durable=True, arguments={"x-queue-type": "stream"})
    sent = publish_until_blocked(channel, "events")
    filler = fill_up(small_disk, 0)
    Api(small_disk)("PUT", "policies/%2F/short", {"pattern": "^events$", "definition": retention})
    eventually(lambda: free_mib(small_disk) > 40)
    filler.unlink()
    channel.sync()
    channel.connection.close()
    small_disk.stop()
    channel = connect(small_disk.start().address).channel()
    channel.call("basic.qos", prefetch_count=1)
    channel.consume("events")
    channel.publish("", "events", b"next")
    assert channel.delivery().properties["headers"]["x-stream-offset"] == sent
    kept = sum(path.stat().st_size for path in small_disk.data.glob("stream-*.log"))
    assert kept >= retention.get("max-length-bytes", 0)


@ROOT_ONLY
def test_dead_letters_for_streams_leave_space_for_consumers(small_disk, connect):
    channel = connect(small_disk.address).channel()
    channel.queue("jobs", durable=True, arguments={"x-dead-letter-exchange": "amq.fanout"})
    for name in "abcd":
        channel.queue(name, durable=True, arguments={"x-queue-type": "stream"})
        channel.bind(name, "amq.fanout")
    sent = publish_until_blocked(channel, "jobs", delivery_mode=2)
    Api(small_disk)("PUT", "policies/%2F/short", {"pattern": "^jobs$", "definition": {"message-ttl": 1}})
    eventually(lambda: free_mib(small_disk) < LIMIT_MIB / 2)
    time.sleep(1)
    assert "No space left" not in small_disk.output()
    other = connect(small_disk.address).channel()
    for name in "bcd":
        other.call("queue.delete", queue=name)
    # The publisher has up to four messages that the broker has not read.
    eventually(lambda: other.ready("a") >= sent - 4)
