"""A blocked publisher's other frames: read until its next basic.publish, which waits with all that follows."""
import time

import pytest
from amqp_codec import FRAME_BODY, FRAME_HEARTBEAT, frame
from amqp_wire import NoReply
from daemon import CONFIG
from limit_tools import FULL, expect_blocked, queue_of

pytestmark = pytest.mark.better
RELOADED = "configuration reloaded"


@pytest.fixture
def blocked(start_daemon, connect):
    """A daemon and a channel of a connection that has published and is blocked."""
    daemon = start_daemon()
    channel = connect(daemon.address).channel()
    queue = queue_of(channel)
    for body in "abc":
        channel.publish("", queue, body)
    channel.await_ready(queue, 3)
    daemon.reload(FULL, RELOADED)
    expect_blocked(channel)
    return daemon, channel, queue


def unblock(daemon, channel):
    daemon.reload(CONFIG, RELOADED)
    channel.connection.wait(0, "connection.unblocked")


def test_everything_but_a_publish_is_handled(blocked, connect):
    daemon, channel, queue = blocked
    channel.call("basic.qos", prefetch_count=1)
    tag = channel.consume(queue)
    for body in (b"a", b"b"):
        delivery = channel.delivery()
        assert delivery.body == body
        channel.ack(delivery.delivery_tag)
    channel.nack(channel.delivery().delivery_tag)
    again = channel.delivery()
    assert (again.body, again.redelivered) == (b"c", True)
    channel.cancel(tag)
    channel.reject(again.delivery_tag)
    assert channel.get_soon(queue).body == b"c"
    second = channel.connection.channel()
    second.queue("of-a-blocked-one", exclusive=True)
    second.close()
    channel.connection.close()
    connect(daemon.address).check()


def test_a_publish_waits_and_so_does_what_follows_it(blocked, connect):
    daemon, channel, queue = blocked
    channel.call("basic.qos", prefetch_count=1)
    channel.consume(queue)
    first = channel.delivery()
    channel.publish("", queue, b"d")
    channel.ack(first.delivery_tag)
    with pytest.raises(NoReply):
        channel.delivery(timeout=0.5)
    other = connect(daemon.address).channel()
    assert other.ready(queue) == 2
    unblock(daemon, channel)
    bodies = [first.body]
    for _ in range(3):
        delivery = channel.delivery()
        bodies.append(delivery.body)
        channel.ack(delivery.delivery_tag)
    assert bodies == [b"a", b"b", b"c", b"d"]


def test_publishes_and_acknowledgements_keep_their_order_and_none_is_lost(blocked, connect):
    daemon, channel, queue = blocked
    channel.call("confirm.select")
    channel.call("basic.qos", prefetch_count=3)
    channel.consume(queue)
    tags = [delivery.delivery_tag for delivery in channel.deliveries(3)]
    target = channel.queue("target", exclusive=True)
    channel.ack(tags[0])
    for number in range(2000):
        channel.publish("", target, str(number) + "x" * 50, delivery_mode=2)
        if number == 1000:
            channel.ack(tags[1])
    channel.ack(tags[2])
    time.sleep(0.5)
    other = connect(daemon.address).channel()
    assert other.ready(queue) == 0
    assert not channel.drain("basic.ack", settle=0.1)
    unblock(daemon, channel)
    acked = 0
    while acked < 2000:
        acked = channel.wait("basic.ack").delivery_tag
    assert [int(body.split("x")[0]) for body in channel.bodies(target)] == list(range(2000))
    channel.connection.close()
    # All three were acknowledged.
    assert other.ready(queue) == 0


def test_a_message_that_was_begun_is_finished(start_daemon, connect):
    daemon = start_daemon()
    channel = connect(daemon.address).channel()
    queue = queue_of(channel)
    channel.publish("", queue, b"first")
    channel.await_ready(queue, 1)
    channel.send("basic.publish", exchange="", routing_key=queue)
    channel.header(4)
    daemon.reload(FULL, RELOADED)
    expect_blocked(channel)
    channel.body(b"half")
    assert channel.bodies(queue) == ["first", "half"]


def begin_large(channel, queue, mebibytes, has_begun=False):
    """Send the beginning of a publish, or what follows its method; returns the frames of its body."""
    size = int(mebibytes * 2**20)
    step = channel.connection.frame_max - 8
    if not has_begun:
        channel.send("basic.publish", exchange="", routing_key=queue)
    channel.header(size)
    return b"".join(frame(FRAME_BODY, channel.number, bytes(min(step, size - at))) for at in range(0, size, step))


def offer(channel, data, seconds):
    """How many bytes of it the broker takes in that time."""
    sent, end = 0, time.monotonic() + seconds
    channel.connection.socket.settimeout(0.1)
    while sent < len(data) and time.monotonic() < end:
        try:
            sent += channel.connection.socket.send(data[sent:sent + 65536])
        except TimeoutError:
            pass
    return sent


def test_a_large_message_waits_at_its_content_header(start_daemon, connect):
    daemon = start_daemon()
    channel = connect(daemon.address).channel()
    queue = queue_of(channel)
    channel.send("basic.publish", exchange="", routing_key=queue)
    channel.connection.channel().sync()
    daemon.reload(FULL, RELOADED)
    body = begin_large(channel, queue, 40, has_begun=True)
    expect_blocked(channel)
    sent = offer(channel, body, 1.5)
    assert sent < len(body) / 2
    unblock(daemon, channel)
    channel.connection.send(body[sent:], timeout=60)
    channel.await_ready(queue, 1)


def test_a_large_message_that_was_begun_comes_in_slowly(start_daemon, connect):
    """It need not be what uses up the memory, but may be: then only its end brings that back."""
    daemon = start_daemon()
    first, second = (connect(daemon.address).channel() for _ in range(2))
    queue = queue_of(first)
    first.publish("", queue, b"small")
    huge, large = begin_large(first, queue, 40), begin_large(second, queue, 1.2)
    daemon.reload(FULL, RELOADED)
    expect_blocked(first)
    sent = offer(first, huge, 1.5)
    assert sent < len(huge) / 2
    second.connection.send(large)
    expect_blocked(second)
    connect(daemon.address).channel().await_ready(queue, 2, timeout=60)
    unblock(daemon, first)
    first.connection.send(huge[sent:], timeout=60)
    first.await_ready(queue, 3)


def test_publishing_on_any_channel_of_the_connection_waits(blocked):
    daemon, channel, queue = blocked
    other = channel.connection.channel()
    other.publish("", queue, b"d")
    channel.send("channel.flow", active=True)
    with pytest.raises(NoReply):
        channel.wait("channel.flow-ok", timeout=0.4)
    unblock(daemon, channel)
    channel.wait("channel.flow-ok")
    other.await_ready(queue, 4)


def test_a_publish_on_a_channel_that_was_closed_is_ignored_at_once(blocked):
    _, channel, queue = blocked
    channel.send("queue.declare", queue="nowhere", passive=True)
    channel.publish("", queue, b"d")
    channel.closed_with(404, method="queue.declare")
    channel.connection.channel().await_ready(queue, 3)


@pytest.mark.slow
@pytest.mark.timed
def test_a_blocked_connections_heartbeats_are_read_and_none_kills_it(start_daemon, connect):
    daemon = start_daemon()
    reading, held = (connect(daemon.address, heartbeat=2).channel() for _ in range(2))
    for channel in (reading, held):
        channel.publish("", "nowhere", b"x")
        channel.sync()
    daemon.reload(FULL, RELOADED)
    for channel in (reading, held):
        expect_blocked(channel)
    held.publish("", "nowhere", b"x")
    end = time.monotonic() + 6
    while time.monotonic() < end:
        reading.connection.frame(FRAME_HEARTBEAT, 0, b"")
        reading.connection.read(0.1)
        held.connection.read(0.1)
    assert not reading.connection.ended and not held.connection.ended
    reading.sync()
    unblock(daemon, held)
    held.sync()


@pytest.mark.timed
def test_a_dead_client_is_noticed_while_it_is_blocked(start_daemon, connect):
    daemon = start_daemon()
    channel = connect(daemon.address, heartbeat=2).channel()
    channel.publish("", "nowhere", b"x")
    channel.queue("gone-with-it", exclusive=True)
    daemon.reload(FULL, RELOADED)
    expect_blocked(channel)
    connect(daemon.address).own_soon("gone-with-it", timeout=60)


@pytest.mark.parametrize("mebibytes", [0, 40])
def test_one_that_dies_is_noticed_without_heartbeats(blocked, connect, mebibytes):
    """Also if the end of its stream waits behind what it could not send."""
    daemon, channel, queue = blocked
    channel.queue("mine", exclusive=True)
    offer(channel, begin_large(channel, queue, mebibytes), 0.5)
    channel.connection.drop()
    assert connect(daemon.address).own_soon("mine", timeout=60) == "mine"
