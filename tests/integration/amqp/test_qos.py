"""Prefetch: per consumer and, with global, per channel."""
import time

import pytest
from amqp_codec import FRAME_METHOD, frame, method_payload
from daemon import CONFIG


@pytest.fixture
def queue(connection, name):
    """A queue with 20 ready messages."""
    channel = connection.channel()
    queue = channel.queue(name("q"))
    for number in range(20):
        channel.publish("", queue, str(number))
    channel.await_ready(queue, 20)
    channel.close()
    return queue


@pytest.fixture
def reader(connection, queue):
    return connection.channel()


def arrives(channel, count, tag=None):
    """Exactly this many deliveries come (for the consumer with this tag)."""
    for _ in range(count):
        channel.delivery(condition=lambda message: tag in (None, message.consumer_tag))
    assert [m for m in channel.drain("basic.deliver") if tag in (None, m.consumer_tag)] == []


def test_a_consumer_gets_no_more_than_its_prefetch(reader, queue):
    reader.call("basic.qos", prefetch_count=3)
    reader.consume(queue)
    arrives(reader, 3)
    reader.ack(1)
    arrives(reader, 1)
    reader.ack(4, multiple=True)
    arrives(reader, 3)


def test_without_qos_everything_is_delivered(reader, queue):
    reader.consume(queue)
    arrives(reader, 20)


def test_a_prefetch_of_zero_is_unlimited(reader, queue):
    reader.call("basic.qos", prefetch_count=2)
    reader.call("basic.qos", prefetch_count=0)
    reader.consume(queue)
    arrives(reader, 20)


def test_each_consumer_has_its_own_prefetch(reader, queue):
    reader.call("basic.qos", prefetch_count=2)
    for tag in "ab":
        reader.consume(queue, tag)
    got = reader.deliveries(4)
    assert sorted(m.consumer_tag for m in got) == ["a", "a", "b", "b"]
    arrives(reader, 0)


def test_a_later_qos_leaves_running_consumers_alone(reader, queue):
    reader.call("basic.qos", prefetch_count=2)
    reader.consume(queue, "old")
    arrives(reader, 2)
    reader.call("basic.qos", prefetch_count=7)
    arrives(reader, 0)
    reader.consume(queue, "new")
    arrives(reader, 7, "new")


def test_a_consumer_started_after_cancel_has_the_new_prefetch(reader, queue):
    reader.call("basic.qos", prefetch_count=2)
    tag = reader.consume(queue)
    arrives(reader, 2)
    reader.call("basic.qos", prefetch_count=5)
    reader.cancel(tag)
    reader.consume(queue)
    arrives(reader, 5)


def test_a_global_limit_is_shared_by_the_consumers_of_the_channel(reader, queue):
    reader.call("basic.qos", prefetch_count=3, **{"global": True})
    for tag in "ab":
        reader.consume(queue, tag)
    arrives(reader, 3)
    reader.ack(1)
    arrives(reader, 1)


def test_a_global_limit_can_be_raised(reader, queue):
    reader.call("basic.qos", prefetch_count=3, **{"global": True})
    reader.consume(queue)
    arrives(reader, 3)
    reader.call("basic.qos", prefetch_count=5, **{"global": True})
    arrives(reader, 2)


def test_the_answer_precedes_what_a_higher_global_limit_allows(reader, queue):
    reader.call("basic.qos", prefetch_count=1, **{"global": True})
    reader.consume(queue)
    for limit in range(2, 20):
        assert reader.next().name == "basic.deliver"
        reader.send("basic.qos", prefetch_count=limit, **{"global": True})
        assert reader.next().name == "basic.qos-ok"


def test_a_lowered_global_limit_waits_for_acks(reader, queue):
    reader.call("basic.qos", prefetch_count=4, **{"global": True})
    reader.consume(queue)
    arrives(reader, 4)
    reader.call("basic.qos", prefetch_count=2, **{"global": True})
    reader.ack(2, multiple=True)
    arrives(reader, 0)
    reader.ack(3)
    arrives(reader, 1)


def test_gets_are_not_limited_and_do_not_count(reader, queue):
    reader.call("basic.qos", prefetch_count=2, **{"global": True})
    for _ in range(3):
        assert reader.get(queue, no_ack=False)
    reader.consume(queue)
    arrives(reader, 2)
    assert reader.get(queue, no_ack=False)


def test_both_limits_hold_at_once(reader, queue):
    reader.call("basic.qos", prefetch_count=5, **{"global": True})
    reader.call("basic.qos", prefetch_count=3)
    reader.call("basic.qos", prefetch_count=5, **{"global": True})
    for tag in "ab":
        reader.consume(queue, tag)
    got = [m.consumer_tag for m in reader.deliveries(5)]
    arrives(reader, 0)
    assert max(got.count("a"), got.count("b")) == 3


def test_no_ack_consumers_are_not_limited(reader, queue):
    reader.call("basic.qos", prefetch_count=1)
    reader.consume(queue, no_ack=True)
    arrives(reader, 20)


def test_nack_makes_room_like_ack(reader, queue):
    reader.call("basic.qos", prefetch_count=1)
    reader.consume(queue)
    assert reader.delivery().body == b"0"
    reader.nack(1, requeue=False)
    assert reader.delivery().body == b"1"
    reader.reject(2, requeue=False)
    assert reader.delivery().body == b"2"


def test_unacked_deliveries_of_a_cancelled_consumer_do_not_count_for_the_next(reader, queue):
    reader.call("basic.qos", prefetch_count=2)
    tag = reader.consume(queue)
    arrives(reader, 2)
    reader.cancel(tag)
    reader.consume(queue, "second")
    arrives(reader, 2, "second")


def test_a_later_ack_on_another_channel_does_not_open_the_window(connection, reader, queue):
    other = connection.channel()
    reader.call("basic.qos", prefetch_count=1)
    reader.consume(queue)
    arrives(reader, 1)
    other.get(queue, no_ack=False)
    other.ack(1)
    other.sync()
    arrives(reader, 0)


def test_a_global_limit_does_not_leave_a_queue_behind(channel):
    channel.call("basic.qos", prefetch_count=1, **{"global": True})
    queues = [channel.queue(exclusive=True) for _ in range(3)]
    for queue in queues:
        for _ in range(10):
            channel.publish("", queue, b"x")
    for queue in queues:
        channel.consume(queue)
    for _ in range(9):
        channel.ack(channel.delivery().delivery_tag)
    left = [channel.call("queue.declare", queue=queue, passive=True).message_count for queue in queues]
    assert max(left) < 10


def test_a_no_ack_consumer_waits_while_the_global_limit_is_reached(channel):
    channel.call("basic.qos", prefetch_count=1, **{"global": True})
    slow, fast = channel.queue(exclusive=True), channel.queue(exclusive=True)
    channel.consume(slow)
    channel.publish("", slow, b"held")
    held = channel.delivery()
    tag = channel.consume(fast, no_ack=True)
    channel.publish("", fast, b"later")
    assert channel.drain("basic.deliver") == []
    channel.ack(held.delivery_tag)
    assert channel.delivery(condition=lambda message: message.consumer_tag == tag).body == b"later"


def test_requeued_messages_heed_the_global_limit_of_whoever_gets_them(connection, channel):
    queue = channel.queue(exclusive=True, arguments={"x-max-length": 10})
    holder = connection.channel()
    holder.consume(queue)
    for number in range(10):
        channel.publish("", queue, str(number))
    holder.deliveries(10)
    channel.call("basic.qos", prefetch_count=1, **{"global": True})
    channel.consume(queue, "heir")
    holder.close()
    arrives(channel, 1)


def test_under_a_global_limit_a_requeued_message_comes_before_those_behind_it(channel):
    queue = channel.queue(exclusive=True)
    for body in "123":
        channel.publish("", queue, body)
    channel.call("basic.qos", prefetch_count=1, **{"global": True})
    channel.consume(queue)
    channel.nack(channel.delivery().delivery_tag)
    for body in "123":
        message = channel.delivery()
        assert message.body.decode() == body
        channel.ack(message.delivery_tag)


@pytest.fixture
def apart(start_daemon, connect):
    """A channel, and two queues that live on different loops if the broker has several."""
    queues = "".join(f"  - {{name: {name}, vhost: /, durable: true}}\n" for name in ("near", "far", "next"))
    daemon = start_daemon(CONFIG.replace("queues:\n", "queues:\n" + queues))
    return connect(daemon.address).channel(), "near", "far"


def test_a_backlog_that_waited_for_the_global_limit_comes_in_full(apart):
    channel, near, far = apart
    backlog = 60
    channel.publish("", near, b"held")
    for _ in range(backlog):
        channel.publish("", far, b"x" * 16384)
    channel.await_ready(near, 1)
    channel.await_ready(far, backlog)
    channel.call("basic.qos", prefetch_count=1, **{"global": True})
    channel.consume(near)
    held = channel.delivery()
    channel.consume(far)
    assert channel.drain("basic.deliver") == []
    channel.ack(held.delivery_tag)
    for _ in range(backlog):
        channel.ack(channel.delivery().delivery_tag)


def test_no_queue_exceeds_a_global_limit_while_others_have_their_turn(apart):
    channel, *queues = *apart, "next"
    for queue in queues:
        for _ in range(200):
            channel.publish("", queue, queue)
        channel.await_ready(queue, 200)
    channel.call("basic.qos", prefetch_count=10, **{"global": True})
    for queue in queues:
        channel.consume(queue)
    got = 0
    while got < 600:
        messages = [channel.delivery(), *(m for m in channel.drain("basic.deliver", settle=0.02))]
        got += len(messages)
        assert len(messages) <= 10
        channel.ack(messages[-1].delivery_tag, multiple=True)


def test_queues_take_turns_under_a_global_limit_wherever_they_live(apart):
    channel, near, far = apart
    for queue in (near, far):
        for _ in range(100):
            channel.publish("", queue, queue)
        channel.await_ready(queue, 100)
    channel.call("basic.qos", prefetch_count=1, **{"global": True})
    for queue in (near, far):
        channel.consume(queue)
    got = []
    for _ in range(60):
        message = channel.delivery()
        got.append(message.body.decode())
        # A queue gets no turn while its loop takes a message back, and a busy machine may not run that loop for long.
        for queue in (near, far):
            channel.ready(queue)
        channel.ack(message.delivery_tag)
    assert min(got.count(near), got.count(far)) >= 15


def test_a_request_for_another_loop_may_have_waited_for_answers_to_leave(apart, connect):
    """It waits for no more than that, be it the last thing that the client sends."""
    channel, near, far = apart
    count = 100
    for _ in range(count):
        channel.publish("", near, bytes(131072))
    channel.publish("", far, b"last")
    channel.await_ready(near, count)
    channel.await_ready(far, 1)
    channel = connect(channel.connection.socket.getpeername()).channel()
    channel.connection.send(b"".join(
        frame(FRAME_METHOD, channel.number, method_payload("basic.get", queue=queue, no_ack=True))
        for queue in (*[near] * count, far)))
    time.sleep(0.3)
    bodies = [channel.wait("basic.get-ok").body for _ in range(count + 1)]
    assert bodies[-1] == b"last"


def test_a_queue_keeps_its_order_where_others_use_up_a_global_limit(apart, connect):
    channel, near, far = apart
    writer = connect(channel.connection.socket.getpeername()).channel()
    channel.call("basic.qos", prefetch_count=3, **{"global": True})
    for queue in (near, far):
        channel.consume(queue)
    count = 4000
    for number in range(count):
        for queue in (near, far):
            writer.publish("", queue, str(number))
    got = {near: [], far: []}
    for _ in range(2 * count):
        message = channel.delivery()
        got[message.routing_key].append(int(message.body))
        channel.ack(message.delivery_tag)
    assert got == {near: list(range(count)), far: list(range(count))}


def test_a_global_limit_holds_one_consumer_of_another_loop_as_its_own_would(apart):
    """With the limit raised and lowered while it runs."""
    channel, _, far = apart
    for number in range(40):
        channel.publish("", far, str(number))
    channel.await_ready(far, 40)
    expected = 0
    channel.call("basic.qos", prefetch_count=2, **{"global": True})
    channel.consume(far)
    for limit, held in ((2, 0), (7, 2), (3, 7), (0, 3)):
        channel.call("basic.qos", prefetch_count=limit, **{"global": True})
        messages = channel.deliveries(limit - held if limit > held else 0 if limit else 40 - expected)
        assert [int(message.body) for message in messages] == list(range(expected, expected + len(messages)))
        expected += len(messages)
        assert channel.drain("basic.deliver") == []
        if limit == 3:
            channel.ack(4, multiple=True)


def test_a_limit_for_each_consumer_takes_the_place_of_one_for_the_channel(reader, queue):
    reader.call("basic.qos", prefetch_count=1, **{"global": True})
    reader.call("basic.qos", prefetch_count=3)
    reader.consume(queue)
    arrives(reader, 3)
