"""x-recent-history: a fanout exchange that gives its last messages to whoever is bound to it."""
import time

import pytest

TYPE = "x-recent-history"
LENGTH = "x-recent-history-length"
NO_STORE = "x-recent-history-no-store"


@pytest.fixture
def x(channel, name):
    return channel.exchange(name("x"), TYPE)


def publish(channel, exchange, *bodies, **options):
    for body in bodies:
        channel.publish(exchange, "any", body, **options)


def bound(channel, exchange, **options):
    queue = channel.queue(exclusive=True, **options)
    channel.bind(queue, exchange)
    return queue


def bodies(channel, queue, count):
    found = [channel.get_soon(queue).body for _ in range(count)]
    channel.sync()
    assert channel.ready(queue) == 0
    return found


def test_who_is_bound_gets_what_came_before_and_what_comes_after_in_order(channel, x):
    publish(channel, x, b"1", b"2", b"3")
    channel.sync()
    queue = bound(channel, x)
    publish(channel, x, b"4")
    assert bodies(channel, queue, 4) == [b"1", b"2", b"3", b"4"]


def test_it_routes_to_every_binding_whatever_the_key_is(channel, x):
    queues = [bound(channel, x), bound(channel, x)]
    publish(channel, x, b"m")
    for queue in queues:
        message = channel.get_soon(queue)
        assert (message.exchange, message.routing_key, message.body, message.redelivered) == (x, "any", b"m", False)


@pytest.mark.parametrize("arguments, kept", [({}, 20), ({LENGTH: 3}, 3), ({LENGTH: 30}, 30)])
def test_it_remembers_as_many_as_it_is_told_and_twenty_by_default(channel, name, arguments, kept):
    exchange = channel.exchange(name("x"), TYPE, arguments=arguments)
    numbers = [str(number).encode() for number in range(40)]
    publish(channel, exchange, *numbers)
    channel.sync()
    assert bodies(channel, bound(channel, exchange), kept) == numbers[-kept:]


@pytest.mark.parametrize("value, stored", [(True, False), (False, True), (1, True), ("true", True)])
def test_a_message_can_ask_not_to_be_remembered(channel, x, value, stored):
    queue = bound(channel, x)
    publish(channel, x, b"m", headers={NO_STORE: value})
    assert channel.get_soon(queue).body == b"m"
    assert bodies(channel, bound(channel, x), stored) == [b"m"] * stored


@pytest.mark.parametrize("length, text", [(0, "0"), (-30, "-30"), ("many", '<<"many">>')])
def test_the_length_is_positive(channel, connect, name, length, text):
    connect().channel().refused("exchange.declare", 406,
                                f"PRECONDITION_FAILED - Invalid argument {text}, '{LENGTH}' must be a positive integer",
                                exchange=name("x"), type=TYPE, arguments={LENGTH: length})


def test_an_exchange_bound_to_it_routes_what_came_before(channel, name, x):
    topic, wanted, other = channel.exchange(name("topic"), "topic"), channel.queue(exclusive=True), \
        channel.queue(exclusive=True)
    channel.bind(wanted, topic, "a.*")
    channel.bind(other, topic, "b.*")
    channel.publish(x, "a.b", b"m")
    channel.sync()
    channel.call("exchange.bind", destination=topic, source=x, routing_key="")
    assert channel.get_soon(wanted).body == b"m"
    assert channel.ready(other) == 0


def test_a_second_bind_of_the_same_brings_nothing_and_another_binding_does(channel, x):
    publish(channel, x, b"m")
    channel.sync()
    queue = bound(channel, x)
    channel.bind(queue, x)
    assert bodies(channel, queue, 1) == [b"m"]
    channel.bind(queue, x, "another key")
    assert bodies(channel, queue, 1) == [b"m"]


def test_a_mandatory_message_without_a_queue_is_returned_and_remembered(channel, x):
    publish(channel, x, b"m", mandatory=True)
    assert channel.wait("basic.return").body == b"m"
    assert bodies(channel, bound(channel, x), 1) == [b"m"]


@pytest.mark.better
def test_a_transaction_is_remembered_at_its_commit(channel, connect, x):
    transaction = connect().channel()
    transaction.call("tx.select")
    publish(transaction, x, b"undone")
    transaction.call("tx.rollback")
    publish(transaction, x, b"done")
    transaction.sync()
    assert channel.ready(bound(channel, x)) == 0
    transaction.call("tx.commit")
    assert bodies(channel, bound(channel, x), 1) == [b"done"]


def test_dead_letters_are_remembered(channel, x):
    queue = channel.queue(exclusive=True, arguments={"x-dead-letter-exchange": x, "x-message-ttl": 1})
    channel.publish("", queue, b"m")
    channel.await_ready(queue, 0)
    channel.sync()
    later = bound(channel, x)
    assert channel.get_soon(later).body == b"m"


@pytest.mark.timed
def test_delayed_messages_are_remembered_when_their_delay_is_over(channel, name):
    exchange = channel.exchange(name("x"), "x-delayed-message", arguments={"x-delayed-type": TYPE})
    first = bound(channel, exchange)
    sent = time.monotonic()
    channel.publish(exchange, "k", b"m", headers={"x-delay": 200})
    channel.sync()
    assert channel.ready(bound(channel, exchange)) == 0 or time.monotonic() - sent >= 0.199
    assert channel.get_soon(first).body == b"m"
    assert bodies(channel, bound(channel, exchange), 1) == [b"m"]


def test_persistent_messages_are_remembered_until_a_restart(start_daemon, connect):
    daemon = start_daemon()
    channel = connect(daemon.address).channel()
    channel.exchange("x", TYPE, durable=True, arguments={LENGTH: 2})
    channel.queue("q", durable=True)
    channel.bind("q", "x")
    publish(channel, "x", b"1", b"2", b"3", delivery_mode=2)
    channel.await_ready("q", 3)
    assert bodies(channel, bound(channel, "x"), 2) == [b"2", b"3"]
    channel.connection.close()
    daemon.stop()
    daemon.start()
    channel = connect(daemon.address).channel()
    channel.exchange("x", TYPE, durable=True, arguments={LENGTH: 2})
    assert channel.ready("q") == 3
    assert channel.ready(bound(channel, "x")) == 0
    publish(channel, "x", b"4")
    channel.sync()
    assert bodies(channel, bound(channel, "x"), 1) == [b"4"]
