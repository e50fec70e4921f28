"""Publishes that are like the one before them: what changes between them is respected."""
import pytest
from amqp_codec import Typed
from daemon import CONFIG


def many(channel, exchange, key, bodies, **options):
    for body in bodies:
        channel.publish(exchange, key, body, **options)


def bodies_of(deliveries):
    return [delivery.body.decode() for delivery in deliveries]


NUMBERS = [str(i) for i in range(20)]


@pytest.mark.parametrize("no_ack", [True, False])
@pytest.mark.parametrize("properties", [{}, {"delivery_mode": 2}, {"content_type": "text/plain", "headers": {"a": 1}}])
def test_every_one_arrives_in_order_with_its_properties(channel, properties, no_ack):
    queue = channel.queue(exclusive=True)
    channel.consume(queue, no_ack=no_ack)
    many(channel, "", queue, NUMBERS, **properties)
    deliveries = channel.deliveries(20)
    assert bodies_of(deliveries) == NUMBERS
    assert [delivery.delivery_tag for delivery in deliveries] == list(range(1, 21))
    for delivery in deliveries:
        assert delivery.properties == properties
        assert (delivery.exchange, delivery.routing_key, delivery.redelivered) == ("", queue, False)


def test_a_consumer_on_another_channel_and_connection(connect, channel):
    queue = channel.queue(exclusive=False, auto_delete=True)
    other = connect().channel(77)
    tag = other.consume(queue, no_ack=True)
    many(channel, "", queue, NUMBERS)
    deliveries = other.deliveries(20)
    assert bodies_of(deliveries) == NUMBERS
    assert {delivery.consumer_tag for delivery in deliveries} == {tag}


def test_bodies_of_changing_size(channel):
    queue = channel.queue(exclusive=True)
    channel.consume(queue, no_ack=True)
    sent = [b"x" * size for size in (0, 1, 0, 4000, 16383, 16384, 20000, 131064, 140000, 3)]
    many(channel, "", queue, sent)
    assert [delivery.body for delivery in channel.deliveries(len(sent))] == sent


def test_a_receiver_with_small_frames(connect, channel):
    queue = channel.queue(exclusive=False, auto_delete=True)
    small = connect(frame_max=4096).channel()
    small.consume(queue, no_ack=True)
    sent = [b"y" * size for size in (4000, 4088, 4089, 4096, 9000, 5)]
    many(channel, "", queue, sent)
    assert [delivery.body for delivery in small.deliveries(len(sent))] == sent


def test_properties_that_change_in_between(channel):
    queue = channel.queue(exclusive=True)
    channel.consume(queue, no_ack=True)
    sent = [{}, {}, {"priority": 3}, {"priority": 3}, {}, {"headers": {"n": 1}}, {"headers": {"n": 2}}, {}]
    for properties in sent:
        channel.publish("", queue, b"x", **properties)
    assert [delivery.properties for delivery in channel.deliveries(len(sent))] == sent


def test_cc_of_one_message_is_not_taken_for_the_next(channel):
    queue, copy = channel.queue(exclusive=True), channel.queue(exclusive=True)
    channel.publish("", queue, b"1")
    channel.publish("", queue, b"2")
    channel.publish("", queue, b"3", headers={"CC": [copy]})
    channel.publish("", queue, b"4", headers={"CC": [copy]})
    channel.publish("", queue, b"5")
    channel.sync()
    assert channel.bodies(queue) == ["1", "2", "3", "4", "5"]
    assert channel.bodies(copy) == ["3", "4"]


def test_a_headers_exchange_looks_at_every_message(channel, name):
    exchange, queue = channel.exchange(name("x"), "headers"), channel.queue(exclusive=True)
    channel.bind(queue, exchange, arguments={"x-match": "all", "n": Typed("l", (1).to_bytes(8, "big"))})
    for n in (1, 1, 2, 1, 2, 1):
        channel.publish(exchange, "", str(n), headers={"n": n})
    channel.sync()
    assert channel.bodies(queue) == ["1", "1", "1", "1"]


def test_consumers_take_turns(channel):
    queue = channel.queue(exclusive=True)
    tags = [channel.consume(queue, no_ack=True), channel.consume(queue, no_ack=True), channel.consume(queue)]
    many(channel, "", queue, NUMBERS[:9])
    deliveries = channel.deliveries(9)
    assert bodies_of(deliveries) == NUMBERS[:9]
    assert [delivery.consumer_tag for delivery in deliveries] == tags * 3
    assert channel.drain("basic.deliver") == []


def test_a_consumer_of_higher_priority_goes_first(channel):
    queue = channel.queue(exclusive=True)
    channel.consume(queue, no_ack=True)
    many(channel, "", queue, NUMBERS[:3])
    high = channel.consume(queue, no_ack=True, arguments={"x-priority": 5})
    many(channel, "", queue, NUMBERS[:3])
    assert [delivery.consumer_tag == high for delivery in channel.deliveries(6)] == [False] * 3 + [True] * 3


def test_the_queue_keeps_them_when_the_consumer_is_gone(channel):
    queue = channel.queue(exclusive=True)
    tag = channel.consume(queue, no_ack=True)
    many(channel, "", queue, NUMBERS[:3])
    channel.cancel(tag)
    many(channel, "", queue, NUMBERS[3:6])
    channel.sync()
    assert channel.bodies(queue) == NUMBERS[3:6]


def test_they_wait_behind_what_is_ready(channel):
    queue = channel.queue(exclusive=True)
    many(channel, "", queue, NUMBERS[:10])
    channel.sync()
    channel.consume(queue, no_ack=True)
    many(channel, "", queue, NUMBERS[10:])
    assert bodies_of(channel.deliveries(20)) == NUMBERS


def test_a_queue_that_is_gone_gets_none(channel, name):
    queue = channel.queue(name("q"))
    channel.consume(queue, no_ack=True)
    many(channel, "", queue, NUMBERS[:3], mandatory=True)
    channel.deliveries(3)
    channel.call("queue.delete", queue=queue)
    channel.publish("", queue, b"late", mandatory=True)
    assert channel.wait("basic.return").body == b"late"
    channel.queue(queue)
    channel.publish("", queue, b"again", mandatory=True)
    assert channel.get_soon(queue).body == b"again"


def test_a_binding_that_changes_counts_at_once(channel, name):
    exchange, first, second = channel.exchange(name("x")), channel.queue(exclusive=True), channel.queue(exclusive=True)
    channel.bind(first, exchange, "k")
    many(channel, exchange, "k", NUMBERS[:3])
    channel.bind(second, exchange, "k")
    many(channel, exchange, "k", NUMBERS[3:6])
    channel.unbind(first, exchange, "k")
    many(channel, exchange, "k", NUMBERS[6:9])
    channel.sync()
    assert channel.bodies(first) == NUMBERS[:6]
    assert channel.bodies(second) == NUMBERS[3:9]


def test_an_exchange_that_is_gone_is_missed(channel, name):
    exchange, queue = channel.exchange(name("x")), channel.queue(exclusive=True)
    channel.bind(queue, exchange, "k")
    many(channel, exchange, "k", NUMBERS[:3])
    channel.call("exchange.delete", exchange=exchange)
    channel.publish(exchange, "k", b"late")
    channel.closed_with(404, f"NOT_FOUND - no exchange '{exchange}' in vhost '/'", "basic.publish")


def test_each_is_confirmed(channel):
    queue = channel.queue(exclusive=True)
    channel.call("confirm.select")
    many(channel, "", queue, NUMBERS[:5])
    channel.consume(queue, no_ack=True)
    many(channel, "", queue, NUMBERS[5:])
    confirmed = 0
    while confirmed < 20:
        ack = channel.wait("basic.ack")
        assert ack.delivery_tag == confirmed + 1 or ack.multiple
        confirmed = ack.delivery_tag
    assert bodies_of(channel.deliveries(20)) == NUMBERS


def test_a_transaction_holds_them_back(channel):
    queue = channel.queue(exclusive=True)
    channel.consume(queue, no_ack=True)
    many(channel, "", queue, NUMBERS[:3])
    channel.deliveries(3)
    channel.call("tx.select")
    many(channel, "", queue, NUMBERS[3:6])
    assert channel.drain("basic.deliver") == []
    channel.call("tx.commit")
    assert bodies_of(channel.deliveries(3)) == NUMBERS[3:6]


def test_a_limit_that_refuses_is_kept(channel):
    queue = channel.queue(exclusive=True, arguments={"x-max-length": 2, "x-overflow": "reject-publish"})
    channel.call("confirm.select")
    many(channel, "", queue, NUMBERS[:4])
    answers = [channel.wait("basic.ack", "basic.nack") for _ in range(1)]
    while answers[-1].delivery_tag < 4:
        answers.append(channel.wait("basic.ack", "basic.nack"))
    assert [answer.name for answer in answers if answer.name == "basic.nack"]
    assert channel.bodies(queue) == NUMBERS[:2]


def test_the_user_id_is_checked_each_time(channel):
    queue = channel.queue(exclusive=True)
    channel.publish("", queue, b"1", user_id="guest")
    channel.publish("", queue, b"2", user_id="guest")
    channel.publish("", queue, b"3", user_id="other")
    channel.closed_with(406, "PRECONDITION_FAILED - user_id property set to 'other' but authenticated user was 'guest'",
                        "basic.publish")


def test_a_direct_reply_goes_to_who_asked(connect, channel):
    channel.consume("amq.rabbitmq.reply-to", no_ack=True)
    service, queue = connect().channel(), channel.queue(exclusive=False, auto_delete=True)
    service.consume(queue, no_ack=True)
    for number in NUMBERS[:4]:
        channel.publish("", queue, number, reply_to="amq.rabbitmq.reply-to")
        request = service.delivery()
        service.publish("", request.properties["reply_to"], f"re {number}")
        assert channel.delivery().body.decode() == f"re {number}"


def test_a_permission_that_was_taken_away_is_missed(start_daemon, connect):
    daemon = start_daemon()
    channel = connect(daemon.address, user="limited", password="secret").channel()
    exchange = "lim-w-topic"
    many(channel, exchange, "a.b", NUMBERS[:3])
    channel.sync()
    daemon.reload(CONFIG.replace('write: "^lim-w"', 'write: "^nothing"'), "configuration reloaded")
    channel.publish(exchange, "a.b", b"late")
    channel.closed_with(403, None, "basic.publish")


def test_a_consumer_that_does_not_read_stops_no_one(connect, channel):
    """What its socket does not take waits in the queue, in order."""
    queue = channel.queue(exclusive=False, auto_delete=True)
    slow = connect().channel()
    slow.consume(queue, no_ack=True)
    body = b"z" * 1000
    count = 20000
    for i in range(count):
        channel.publish("", queue, b"%08d" % i + body)
    channel.sync()
    assert channel.ready(queue) > 0, "more than sockets and buffers hold"
    received = [slow.delivery() for _ in range(count)]
    assert [delivery.body[:8] for delivery in received] == [b"%08d" % i for i in range(count)]


@pytest.mark.parametrize("last_acks", [False, True])
def test_a_fan_out_gives_each_consumer_each_message_once(connect, channel, name, last_acks):
    exchange = channel.exchange(name(), "fanout")
    # The second consumer cannot take a body of 5,000 bytes in the publisher's frames.
    readers = [connect(frame_max=frame_max).channel() for frame_max in (131072, 4096, 131072)]
    for reader in readers:
        queue = channel.queue(auto_delete=True)
        channel.bind(queue, exchange)
        reader.consume(queue, no_ack=not (last_acks and reader is readers[-1]))
    channel.call("confirm.select")
    sent = [number.ljust(size) for number in NUMBERS for size in (0, 5000, 20000, 9)]
    many(channel, exchange, "", sent)
    channel.wait("basic.ack", condition=lambda ack: ack.delivery_tag == len(sent))
    for reader in readers:
        assert bodies_of(reader.deliveries(len(sent))) == sent
        assert not reader.drain("basic.deliver")
