"""The size of the page files follows the messages that remain."""
import contextlib
from pathlib import Path

import pytest
from management import QUICK_HASHES, eventually

pytestmark = pytest.mark.better

MIB = 1 << 20
BODY_BYTES = 16384


@pytest.fixture
def daemon(start_daemon):
    return start_daemon(QUICK_HASHES + "limits: {paging_budget: 4MiB}\n")


def page_bytes(daemon):
    total = 0
    for path in daemon.data.glob("segment-*"):
        with contextlib.suppress(FileNotFoundError):
            total += path.stat().st_size
    return total


def fan_out(channel, queues, count):
    """Returns the bodies, once all are confirmed."""
    for queue in queues:
        channel.bind(queue, "amq.fanout")
    channel.call("confirm.select")
    bodies = [f"{i:08}" * (BODY_BYTES // 8) for i in range(count)]
    for body in bodies:
        channel.publish("amq.fanout", "", body, delivery_mode=2)
    channel.wait("basic.ack", condition=lambda ack: ack.delivery_tag == count)
    return bodies


def kill_and_start(daemon):
    daemon.process.kill()
    daemon.process.wait(60)
    daemon.start()


def test_a_few_unacked_messages_do_not_keep_the_files_of_a_backlog(daemon, connect):
    channel = connect(daemon.address).channel()
    channel.queue("q", durable=True)
    # With a second queue, the pages are in segments at once.
    bodies = fan_out(channel, ["q", channel.queue("twin", durable=True, arguments={"x-max-length": 1})], 2000)
    eventually(lambda: page_bytes(daemon) > 24 * MIB)
    channel.call("basic.qos", prefetch_count=200)
    channel.consume("q")
    for i in range(len(bodies)):
        delivery = channel.delivery()
        if i % 25:
            channel.ack(delivery.delivery_tag)
    channel.sync()
    eventually(lambda: page_bytes(daemon) < 22 * MIB)
    kill_and_start(daemon)
    assert connect(daemon.address).channel().bodies("q") == bodies[::25]


def test_a_backlog_is_written_once_and_its_journal_files_are_compacted(daemon, connect):
    channel = connect(daemon.address).channel()
    bodies = fan_out(channel, [channel.queue("q", durable=True)], 6000)
    written = int(Path(f"/proc/{daemon.process.pid}/io").read_text().partition("wchar:")[2].split()[0])
    assert written < 1.4 * len(bodies) * BODY_BYTES
    # The first messages stay in memory, and keep the journal's files until they are consumed.
    channel.call("basic.qos", prefetch_count=500)
    channel.consume("q")
    for i, body in enumerate(bodies):
        delivery = channel.delivery()
        assert delivery.body.decode() == body
        if i % 25 or i < 1000:
            channel.ack(delivery.delivery_tag)
        if i == 1000:
            eventually(lambda: list(daemon.data.glob("segment-4*")))
    channel.sync()
    eventually(lambda: page_bytes(daemon) < 32 * MIB)
    kill_and_start(daemon)
    assert connect(daemon.address).channel().bodies("q") == bodies[1000::25]


def test_queues_on_different_loops_share_their_large_bodies(daemon, connect):
    queues = [f"q{i}" for i in range(8)]
    for queue in queues:
        connect(daemon.address).channel().queue(queue, durable=True)
    channel = connect(daemon.address).channel()
    bodies = fan_out(channel, queues, 600)
    eventually(lambda: page_bytes(daemon) > 4 * MIB)
    assert page_bytes(daemon) < 1.2 * len(bodies) * BODY_BYTES
    for queue in queues[2:]:
        channel.call("queue.delete", queue=queue)
    assert channel.bodies("q0") == bodies
    channel.sync()
    kill_and_start(daemon)
    assert connect(daemon.address).channel().bodies("q1") == bodies
