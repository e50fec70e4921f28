"""Length limits."""
import pytest
from amqp_codec import FRAME_BODY, FRAME_HEADER, FRAME_METHOD, frame, header_payload, method_payload

DLX, DLK = "x-dead-letter-exchange", "x-dead-letter-routing-key"


def limited(channel, **arguments):
    return channel.queue(exclusive=True, arguments={key.replace("_", "-"): value for key, value in arguments.items()})


def test_the_oldest_message_is_dropped(channel):
    queue = limited(channel, x_max_length=2)
    for body in "abcd":
        channel.publish("", queue, body)
    channel.sync()
    channel.await_ready(queue, 2)
    assert channel.bodies(queue) == ["c", "d"]


def test_dropped_messages_are_dead_lettered_with_their_reason(channel):
    dead = channel.queue(exclusive=True)
    queue = channel.queue(exclusive=True, arguments={"x-max-length": 1, DLX: "", DLK: dead})
    for body in "abc":
        channel.publish("", queue, body)
    messages = [channel.get_soon(dead) for _ in range(2)]
    assert [(m.body, m.properties["headers"]["x-death"][0]["reason"]) for m in messages] == \
        [(b"a", "maxlen"), (b"b", "maxlen")]


def test_held_messages_do_not_count_until_they_are_requeued(channel):
    dead = channel.queue(exclusive=True)
    queue = channel.queue(exclusive=True, arguments={"x-max-length": 2, DLX: "", DLK: dead})
    for body in "ab":
        channel.publish("", queue, body)
    channel.await_ready(queue, 2)
    tags = [channel.get(queue, no_ack=False).delivery_tag for _ in range(2)]
    for body in "cd":
        channel.publish("", queue, body)
    channel.await_ready(queue, 2)
    assert channel.ready(dead) == 0
    channel.nack(tags[1], multiple=True)
    channel.await_ready(dead, 2)
    assert channel.bodies(queue) == ["c", "d"]
    assert channel.bodies(dead) == ["a", "b"]


def test_requeued_messages_count_before_a_waiting_consumer_gets_them(connection, channel):
    queue = limited(channel, x_max_length=2)
    holder = connection.channel()
    holder.consume(queue)
    for number in range(5):
        channel.publish("", queue, str(number))
    holder.deliveries(5)
    channel.consume(queue)
    holder.close()
    assert [message.body for message in channel.deliveries(2)] == [b"3", b"4"]
    assert channel.drain("basic.deliver") == []


def test_bytes_are_limited_too(channel):
    queue = limited(channel, x_max_length_bytes=1000)
    for body in (b"a" * 400, b"b" * 400, b"c" * 400):
        channel.publish("", queue, body)
    channel.await_ready(queue, 2)
    assert [body[0] for body in channel.bodies(queue)] == ["b", "c"]
    channel.publish("", queue, b"small")
    channel.publish("", queue, b"x" * 1001)
    channel.sync()
    channel.await_ready(queue, 0)


@pytest.mark.parametrize("limit", [0, 1])
def test_a_waiting_consumer_gets_every_dead_letter_of_a_short_queue(connection, channel, name, limit):
    target = channel.queue(name("target"), durable=True, arguments={"x-max-length": limit})
    source = channel.queue(name("source"), durable=True, arguments={DLX: "", DLK: target})
    consumer = connection.channel()
    consumer.consume(target)
    for number in range(20):
        channel.publish("", source, str(number), delivery_mode=2)
    channel.await_ready(source, 20)
    for _ in range(20):
        last = channel.get(source, no_ack=False)
    channel.nack(last.delivery_tag, multiple=True, requeue=False)
    assert [message.body for message in consumer.deliveries(20)] == [b"%d" % number for number in range(20)]


def test_a_waiting_consumer_gets_messages_past_a_limit_of_zero(channel):
    queue = limited(channel, x_max_length=0)
    channel.publish("", queue, b"lost")
    channel.consume(queue, no_ack=True)
    channel.publish("", queue, b"direct")
    assert channel.delivery().body == b"direct"


@pytest.mark.parametrize("overflow", ["drop-head", "reject-publish"])
@pytest.mark.parametrize("durable", [False, True])
def test_a_new_consumer_has_the_backlog_before_the_next_publish_counts(connection, overflow, durable):
    channel = connection.channel()
    queue = channel.queue(exclusive=True, durable=durable, arguments={"x-max-length": 1, "x-overflow": overflow})
    channel.publish("", queue, b"first", delivery_mode=2)
    channel.await_ready(queue, 1)
    connection.send(b"".join(frame(kind, channel.number, payload) for kind, payload in (
        (FRAME_METHOD, method_payload("basic.consume", queue=queue, no_ack=True)),
        (FRAME_METHOD, method_payload("basic.publish", exchange="", routing_key=queue)),
        (FRAME_HEADER, header_payload(6, {"delivery_mode": 2})), (FRAME_BODY, b"second"))))
    assert [channel.delivery().body for _ in range(2)] == [b"first", b"second"]


def test_a_rejected_publish_is_nacked_and_not_returned(channel):
    channel.call("confirm.select")
    queue = limited(channel, x_max_length=1, x_overflow="reject-publish")
    for _ in range(2):
        channel.publish("", queue, b"x", mandatory=True)
    replies = [channel.wait("basic.ack", "basic.nack", "basic.return") for _ in range(2)]
    assert sorted((r.name, r.delivery_tag) for r in replies) == [("basic.ack", 1), ("basic.nack", 2)]
    assert channel.drain("basic.return") == []
    assert channel.ready(queue) == 1


def test_one_rejecting_queue_makes_a_nack_and_the_others_keep_their_copy(channel, name):
    channel.call("confirm.select")
    exchange = channel.exchange(name("x"), "fanout")
    full, free = limited(channel, x_max_length=0, x_overflow="reject-publish"), channel.queue(exclusive=True)
    for queue in (full, free):
        channel.bind(queue, exchange)
    channel.publish(exchange, "", b"x")
    assert channel.wait("basic.ack", "basic.nack").name == "basic.nack"
    channel.await_ready(free, 1)
    assert channel.ready(full) == 0


def test_reject_publish_without_confirms_drops_silently(channel):
    queue = limited(channel, x_max_length=1, x_overflow="reject-publish")
    for body in "ab":
        channel.publish("", queue, body)
    channel.sync()
    channel.await_ready(queue, 1)
    assert channel.bodies(queue) == ["a"]


def test_reject_publish_dlx_nacks_and_dead_letters_the_new_message(channel):
    channel.call("confirm.select")
    dead = channel.queue(exclusive=True)
    queue = channel.queue(exclusive=True, arguments={"x-max-length": 1, "x-overflow": "reject-publish-dlx", DLX: "",
                                                     DLK: dead})
    for body in "ab":
        channel.publish("", queue, body)
    replies = [channel.wait("basic.ack", "basic.nack").name for _ in range(2)]
    assert sorted(replies) == ["basic.ack", "basic.nack"]
    message = channel.get_soon(dead)
    assert (message.body, message.properties["headers"]["x-death"][0]["reason"]) == (b"b", "maxlen")
    assert channel.bodies(queue) == ["a"]


@pytest.mark.parametrize("overflow", [None, "drop-head"])
def test_dropping_the_head_is_the_default_and_confirms(channel, overflow):
    channel.call("confirm.select")
    queue = channel.queue(exclusive=True, arguments={"x-max-length": 1}
                          | ({"x-overflow": overflow} if overflow else {}))
    for body in "ab":
        channel.publish("", queue, body)
    outstanding = {1, 2}
    while outstanding:
        reply = channel.wait("basic.ack", "basic.nack")
        assert reply.name == "basic.ack"
        outstanding -= set(range(reply.delivery_tag + 1)) if reply.multiple else {reply.delivery_tag}
    assert channel.bodies(queue) == ["b"]
