"""Publish rate limits: who publishes faster is read more slowly; nothing is lost, and nobody else waits.

Times have lower bounds only: a busy machine may be late, but never too fast."""
import select
import time

import pytest
from amqp_codec import FRAME_BODY, FRAME_HEADER, FRAME_HEARTBEAT, FRAME_METHOD, frame, header_payload, method_payload
from daemon import CONFIG

pytestmark = pytest.mark.slow
SECONDS = 2.0


def user_limit(limits, config=CONFIG):
    return config.replace("    tags: [administrator]\n", f"    tags: [administrator]\n    limits: {{{limits}}}\n")


def vhost_limit(limits):
    return CONFIG.replace("  - name: /\n", f"  - {{name: /, limits: {{{limits}}}}}\n")


def messages(channel, queue, count, size):
    method = method_payload("basic.publish", exchange="", routing_key=queue)
    body = b"x" * size
    return b"".join(frame(FRAME_METHOD, channel.number, method) + frame(FRAME_HEADER, channel.number, header_payload(size))
                    + (frame(FRAME_BODY, channel.number, body) if size else b"") for _ in range(count))


def flood(channels, queue, seconds, size=10):
    """Publish on all channels as fast as their sockets take it, for a while."""
    data = messages(channels[0], queue, 100, size)
    sent = {channel.connection.socket: 0 for channel in channels}
    for socket in sent:
        socket.setblocking(False)
    end = time.monotonic() + seconds
    while (left := end - time.monotonic()) > 0:
        for socket in select.select([], list(sent), [], left)[1]:
            sent[socket] += socket.send(data[sent[socket] % len(data):])
    for socket in sent:
        socket.setblocking(True)


def new_queue(channel):
    return channel.queue(exclusive=False, auto_delete=False)


def measured(daemon, connect, count, size=10):
    """Messages that `count` connections got into a queue in SECONDS, and the time it took."""
    publishers = [connect(daemon.address).channel() for _ in range(count)]
    queue = new_queue(publishers[0])
    begin = time.monotonic()
    flood(publishers, queue, SECONDS, size)
    for publisher in publishers:
        publisher.connection.drop()
    ready = connect(daemon.address).channel().ready(queue)
    return ready, time.monotonic() - begin


def kept_to(rate, start, connect, count, size=10):
    """Whether `count` connections to a daemon from `start` get in what they may, and never more. Time in which the
    machine stands still is lost to them, so the best of a few runs counts."""
    for _ in range(3):
        ready, took = measured(start(), connect, count, size)
        # A tenth of a second's worth may come at once.
        assert ready <= rate * (took + 0.1) + 20
        if ready >= rate * SECONDS * 0.5:
            return True
    return False


@pytest.mark.parametrize("connections", [1, 3])
def test_all_connections_of_a_user_share_the_messages_it_may_publish(start_daemon, connect, connections):
    config = user_limit("max_publish_rate: 500")
    assert kept_to(500, lambda: start_daemon(config), connect, connections)


def test_all_connections_in_a_vhost_share_the_bytes_they_may_publish(start_daemon, connect):
    config = vhost_limit("max_publish_bytes_rate: 1MB")
    assert kept_to(200, lambda: start_daemon(config), connect, 2, size=5000)


def test_the_stricter_of_two_limits_counts(start_daemon, connect):
    config = user_limit("max_publish_rate: 2000", vhost_limit("max_publish_rate: 300"))
    assert kept_to(300, lambda: start_daemon(config), connect, 2)


def test_a_low_rate_lets_single_messages_through_at_once(start_daemon, connect):
    daemon = start_daemon(user_limit("max_publish_rate: 1"))
    channel = connect(daemon.address).channel()
    channel.call("confirm.select")
    queue = new_queue(channel)
    # If a busy machine stops for most of a second, the next one tells.
    for tag in range(1, 5):
        begin = time.monotonic()
        channel.publish("", queue, b"x")
        assert channel.wait("basic.ack").delivery_tag == tag
        if time.monotonic() - begin < 0.9:
            break
        time.sleep(1.5)
    else:
        pytest.fail("no message of four was let through at once")
    for _ in range(2):
        channel.publish("", queue, b"x")
    acked = tag
    while acked < tag + 2:
        acked = channel.wait("basic.ack").delivery_tag
    assert time.monotonic() - begin >= 1.9


def test_nothing_is_lost_and_the_order_stays(start_daemon, connect):
    daemon = start_daemon(user_limit("max_publish_rate: 1000"))
    channel = connect(daemon.address).channel()
    channel.call("confirm.select")
    queue = new_queue(channel)
    for number in range(1500):
        channel.publish("", queue, str(number), delivery_mode=number % 2 + 1)
    acked = 0
    while acked < 1500:
        acked = channel.wait("basic.ack", timeout=60).delivery_tag
    reader = connect(daemon.address).channel()
    reader.consume(queue, no_ack=True)
    assert [int(delivery.body) for delivery in reader.deliveries(1500)] == list(range(1500))


def test_a_large_message_is_paid_for_before_the_next_one(start_daemon, connect):
    daemon = start_daemon(user_limit("max_publish_bytes_rate: 500KB"))
    channel = connect(daemon.address).channel()
    channel.call("confirm.select")
    queue = new_queue(channel)
    begin = time.monotonic()
    channel.publish("", queue, b"x" * 500000)
    channel.publish("", queue, b"y")
    while channel.wait("basic.ack").delivery_tag < 2:
        pass
    assert time.monotonic() - begin >= 0.7


def test_who_has_no_limit_does_not_wait_for_those_who_have(start_daemon, connect):
    daemon = start_daemon(user_limit("max_publish_rate: 5"))
    slow = connect(daemon.address).channel()
    queue = new_queue(slow)
    flood([slow], queue, 0.5)
    free = connect(daemon.address, user="limited", password="secret").channel()
    for _ in range(2000):
        free.publish("lim-w-topic", "a.b", b"x")
    free.await_ready("lim-r-q", 2000)
    slow.connection.drop()


@pytest.mark.timed
def test_a_slowed_connection_gets_its_deliveries_and_no_heartbeat_kills_it(start_daemon, connect):
    daemon = start_daemon(user_limit("max_publish_rate: 20"))
    slow = connect(daemon.address, heartbeat=1).channel()
    queue = new_queue(slow)
    slow.consume(queue, no_ack=True)
    flood([slow], "nowhere", 0.3)
    feeder = connect(daemon.address, user="limited", password="secret").channel()
    feeder.publish("lim-w-topic", "a.b", b"x")
    begin = time.monotonic()
    while (now := time.monotonic() - begin) < 4 or slow.connection.heartbeats < 4:
        # It sends nothing more: its heartbeats would stand behind what it has published.
        slow.connection.read(0.1)
        assert not slow.connection.ended
        assert now < 60, "the broker sends too few heartbeats"
    other = connect(daemon.address).channel()
    other.publish("", queue, b"delivered")
    assert slow.delivery().body == b"delivered"
    slow.connection.drop()


def test_a_reload_changes_the_rate_of_open_connections_at_once(start_daemon, connect):
    daemon = start_daemon(user_limit("max_publish_rate: 1"))
    channel = connect(daemon.address).channel()
    channel.call("confirm.select")
    queue = new_queue(channel)
    for _ in range(2000):
        channel.publish("", queue, b"x")
    daemon.reload(CONFIG, "configuration reloaded")
    # At the old rate this would take half an hour.
    channel.wait("basic.ack", condition=lambda ack: ack.delivery_tag == 2000)
    # And the other way round, also for the vhost.
    daemon.reload(vhost_limit("max_publish_rate: 4"), "configuration reloaded")
    begin = time.monotonic()
    for _ in range(6):
        channel.publish("", queue, b"x")
    while channel.wait("basic.ack").delivery_tag < 2006:
        pass
    assert time.monotonic() - begin >= 1


def test_publishers_of_one_user_take_turns(start_daemon, connect):
    daemon = start_daemon(user_limit("max_publish_rate: 300"))
    channels = [connect(daemon.address).channel() for _ in range(3)]
    queues = [new_queue(channel) for channel in channels]
    for channel, queue in zip(channels, queues):
        channel.connection.send(messages(channel, queue, 1000, 10))
    reader = connect(daemon.address).channel()
    limit = time.monotonic() + 60
    while min(ready := [reader.ready(queue) for queue in queues]) < 100:
        assert time.monotonic() < limit, ready
        time.sleep(0.05)
    assert max(ready) < 2 * min(ready), ready
    for channel in channels:
        channel.connection.drop()


def test_a_transaction_is_slowed_too(start_daemon, connect):
    daemon = start_daemon(user_limit("max_publish_rate: 10"))
    channel = connect(daemon.address).channel()
    queue = new_queue(channel)
    channel.call("tx.select")
    begin = time.monotonic()
    for _ in range(16):
        channel.publish("", queue, b"x")
    channel.call("tx.commit")
    assert time.monotonic() - begin >= 1
    assert channel.ready(queue) == 16


def test_the_log_names_who_was_slowed_once(start_daemon, connect):
    daemon = start_daemon(user_limit("max_publish_rate: 10"))
    channel = connect(daemon.address).channel()
    for _ in range(15):
        channel.publish("", "nowhere", b"x")
    channel.sync()
    line = "publishes faster than the limit of user 'guest', slowed down"
    assert daemon.wait_log(line).count(line) == 1


def test_a_slowed_connection_is_closed_at_shutdown(start_daemon, connect):
    daemon = start_daemon(user_limit("max_publish_rate: 1"))
    channel = connect(daemon.address).channel()
    for _ in range(100):
        channel.publish("", "nowhere", b"x")
    time.sleep(0.2)
    daemon.terminate()
    assert channel.connection.wait(0, "connection.close").reply_code == 320
    channel.connection.method(0, "connection.close-ok")
    daemon.wait_exit()


def test_held_frames_behind_a_heartbeat_are_kept(start_daemon, connect):
    daemon = start_daemon(user_limit("max_publish_rate: 5"))
    channel = connect(daemon.address).channel()
    queue = new_queue(channel)
    for _ in range(5):
        channel.publish("", queue, b"x")
        channel.connection.frame(FRAME_HEARTBEAT, 0, b"")
    assert channel.ready(queue) == 5
