"""x-message-deduplication, as RabbitMQ's plugin of that name: an exchange that routes a value once, and queues that
hold it once."""
import time

import pytest
from daemon import CONFIG

pytestmark = pytest.mark.better

TYPE = "x-message-deduplication"


def put(channel, exchange, value, body=b"m", key="", **properties):
    headers = {"x-deduplication-header": value} | properties.pop("headers", {})
    channel.publish(exchange, key, body, headers=headers, **properties)


def settled(channel, count):
    """Confirms until `count` are acknowledged."""
    tag = 0
    while tag < count:
        reply = channel.wait("basic.ack", "basic.nack")
        assert reply.name == "basic.ack"
        tag = max(tag, reply.delivery_tag)


@pytest.fixture
def x(channel, name):
    return channel.exchange(name("x"), TYPE, arguments={"x-cache-size": 3})


@pytest.fixture
def bound(channel, x):
    queue = channel.queue(exclusive=True)
    channel.bind(queue, x, "k")
    return queue


def test_an_exchange_routes_a_value_once_and_to_every_binding(channel, x, bound):
    other = channel.queue(exclusive=True)
    channel.bind(other, x, "elsewhere")
    for body in (b"1", b"2"):
        put(channel, x, "a", body)
    put(channel, x, "b", b"3", key="any")
    channel.sync()
    assert channel.bodies(bound) == channel.bodies(other) == ["1", "3"]


def test_messages_without_the_header_always_pass(channel, x, bound):
    for number in range(5):
        channel.publish(x, "k", str(number).encode(), headers={"own": 1} if number % 2 else {})
    channel.sync()
    assert channel.bodies(bound) == list("01234")


def test_values_of_all_types_are_told_apart(channel, name):
    exchange = channel.exchange(name("x"), TYPE, arguments={"x-cache-size": "100"})
    queue = channel.queue(exclusive=True)
    channel.bind(queue, exchange)
    values = ["1", 1, 2 ** 40, -1, 1.0, True, False, "", "true"]
    for value in values + values:
        put(channel, exchange, value)
    put(channel, exchange, {"a": "table"})
    put(channel, exchange, {"a": "table"})
    channel.sync()
    assert len(channel.empty(queue)) == len(values) + 2


def test_the_oldest_value_is_forgotten_when_the_cache_is_full(channel, x, bound):
    for value in "abcabcda":
        put(channel, x, value, value.encode())
    channel.sync()
    assert channel.bodies(bound) == list("abcda")


@pytest.mark.timed
def test_values_are_forgotten_when_their_time_is_over(channel, name):
    exchange = channel.exchange(name("x"), TYPE, arguments={"x-cache-size": 10, "x-cache-ttl": 400})
    queue = channel.queue(exclusive=True)
    channel.bind(queue, exchange)
    put(channel, exchange, "a", b"1")
    put(channel, exchange, "long", b"2", headers={"x-cache-ttl": 60000})
    put(channel, exchange, "a", b"3")
    channel.sync()
    time.sleep(0.45)
    put(channel, exchange, "a", b"4")
    put(channel, exchange, "long", b"5")
    channel.sync()
    assert channel.bodies(queue) == ["1", "2", "4"]


def test_a_duplicate_is_confirmed_and_returned_if_mandatory(channel, x, bound):
    channel.call("confirm.select")
    put(channel, x, "a", mandatory=True)
    put(channel, x, "a", b"again", mandatory=True)
    put(channel, x, "a")
    settled(channel, 3)
    returned = channel.drain("basic.return")
    assert [(method.reply_code, method.body) for method in returned] == [(312, b"again")]
    assert channel.ready(bound) == 1


def test_a_duplicate_goes_to_the_alternate_exchange(channel, name):
    spare = channel.exchange(name("ae"), "fanout")
    exchange = channel.exchange(name("x"), TYPE, arguments={"x-cache-size": 9, "alternate-exchange": spare})
    first, second = channel.queue(exclusive=True), channel.queue(exclusive=True)
    channel.bind(first, exchange)
    channel.bind(second, spare)
    put(channel, exchange, "a", b"1")
    put(channel, exchange, "a", b"2")
    channel.sync()
    assert (channel.bodies(first), channel.bodies(second)) == (["1"], ["2"])


def test_the_same_message_published_over_and_over_is_routed_once(channel, x, bound):
    for _ in range(1000):
        put(channel, x, "a")
    channel.sync()
    assert channel.ready(bound) == 1


def test_all_connections_share_what_an_exchange_has_seen(connect, x, bound, channel):
    publishers = [connect().channel() for _ in range(4)]
    for value in range(3):
        for publisher in publishers:
            put(publisher, x, value, str(value).encode())
    for publisher in publishers:
        publisher.sync()
    channel.await_ready(bound, 3)
    assert sorted(channel.bodies(bound)) == ["0", "1", "2"]


def test_other_exchanges_lead_to_it_and_from_it(channel, name, x, bound):
    before, after, last = channel.exchange(name("f"), "fanout"), channel.exchange(name("g"), "topic"), \
        channel.queue(exclusive=True)
    channel.bind_exchange(x, before)
    channel.bind_exchange(after, x)
    channel.bind(last, after, "a.*")
    for _ in range(2):
        put(channel, before, "v", key="a.b")
    channel.sync()
    assert channel.ready(bound) == channel.ready(last) == 1


@pytest.mark.timed
def test_a_delayed_exchange_deduplicates_when_the_delay_is_over(channel, name):
    exchange = channel.exchange(name("x"), "x-delayed-message",
                                arguments={"x-delayed-type": TYPE, "x-cache-size": 5})
    queue = channel.queue(exclusive=True)
    channel.bind(queue, exchange)
    put(channel, exchange, "a", b"late", headers={"x-delay": 300}, mandatory=True)
    put(channel, exchange, "a", b"soon", mandatory=True)
    assert channel.get_soon(queue).body == b"soon"
    time.sleep(0.5)
    assert channel.ready(queue) == channel.ready("amq.delayed-" + exchange) == 0
    assert channel.drain("basic.return") == []


SIZE = "PRECONDITION_FAILED - Missing or invalid argument, 'x-cache-size' must be an integer greater than 0"
PERSISTENCE = "PRECONDITION_FAILED - Invalid argument, 'x-cache-persistence' "


@pytest.mark.parametrize("arguments, text", [
    ({}, SIZE), ({"x-cache-size": 0}, SIZE), ({"x-cache-size": "many"}, SIZE),
    ({"x-cache-size": 1, "x-cache-ttl": 0},
     "PRECONDITION_FAILED - Invalid argument, 'x-cache-ttl' must be an integer greater than 0"),
    ({"x-cache-size": 1, "x-cache-persistence": "tape"}, PERSISTENCE + "must be either 'disk' or 'memory'"),
    ({"x-cache-size": 1, "x-cache-persistence": "disk"}, PERSISTENCE + "can be 'disk' only for a durable exchange"),
])
def test_bad_arguments_are_refused(connect, name, arguments, text):
    connect().channel().refused("exchange.declare", 406, text, exchange=name("x"), type=TYPE, arguments=arguments)


def test_a_durable_exchange_comes_back_with_an_empty_cache(start_daemon, connect):
    daemon = start_daemon()
    channel = connect(daemon.address).channel()
    channel.exchange("x", TYPE, durable=True, arguments={"x-cache-size": 5})
    channel.queue("q", durable=True)
    channel.bind("q", "x")
    channel.call("confirm.select")
    put(channel, "x", "a", b"1", delivery_mode=2)
    put(channel, "x", "a", b"2", delivery_mode=2)
    settled(channel, 2)
    daemon.process.kill()
    daemon.process.wait(20)
    daemon.start()
    channel = connect(daemon.address).channel()
    put(channel, "x", "a", b"3")
    put(channel, "x", "a", b"4")
    channel.sync()
    assert channel.bodies("q") == ["1", "3"]


# Queues.

ONCE = {"x-message-deduplication": True}


@pytest.fixture
def q(channel):
    return channel.queue(exclusive=True, arguments=ONCE)


def test_a_queue_holds_a_value_once(channel, q):
    channel.call("confirm.select")
    for value, body in (("a", b"1"), ("a", b"2"), ("b", b"3"), ("a", b"4")):
        put(channel, "", value, body, key=q, mandatory=True)
    channel.publish("", q, b"5")
    channel.publish("", q, b"5")
    settled(channel, 6)
    assert channel.drain("basic.return") == []
    assert channel.bodies(q) == ["1", "3", "5", "5"]


def test_a_value_is_held_until_its_message_is_acknowledged(channel, q):
    put(channel, "", 7, b"1", key=q)
    message = channel.get_soon(q, no_ack=False)
    put(channel, "", 7, b"2", key=q)
    channel.nack(message.delivery_tag)
    channel.await_ready(q, 1)
    put(channel, "", 7, b"3", key=q)
    message = channel.get_soon(q, no_ack=False)
    assert (message.body, message.redelivered) == (b"1", True)
    channel.ack(message.delivery_tag)
    put(channel, "", 7, b"4", key=q)
    channel.sync()
    assert channel.bodies(q) == ["4"]


def test_what_a_consumer_takes_without_acknowledgement_is_not_held(channel, q):
    channel.consume(q, no_ack=True)
    for body in (b"1", b"2"):
        put(channel, "", "a", body, key=q)
        assert channel.delivery().body == body
    for _ in range(200):
        put(channel, "", "a", b"m", key=q)
    assert len(channel.deliveries(200)) == 200


def test_a_message_held_by_one_consumer_keeps_its_duplicates_from_others(connect, channel, q):
    put(channel, "", "a", b"1", key=q)
    held = channel.get_soon(q, no_ack=False)
    channel.consume(q, no_ack=True)
    for _ in range(100):
        put(channel, "", "a", b"2", key=q)
        put(channel, "", "b", b"3", key=q)
    assert {message.body for message in channel.deliveries(100)} == {b"3"}
    channel.ack(held.delivery_tag)
    put(channel, "", "a", b"4", key=q)
    assert channel.delivery().body == b"4"


def test_expired_dropped_dead_and_purged_messages_are_held_no_longer(channel):
    dead = channel.queue(exclusive=True)
    queue = channel.queue(exclusive=True, arguments=ONCE | {
        "x-max-length": 1, "x-dead-letter-exchange": "", "x-dead-letter-routing-key": dead})
    put(channel, "", "a", b"expired", key=queue, expiration="50")
    channel.await_ready(dead, 1)
    put(channel, "", "a", b"dropped", key=queue)
    put(channel, "", "b", b"rejected", key=queue)
    channel.reject(channel.get_soon(queue, no_ack=False).delivery_tag, requeue=False)
    channel.await_ready(dead, 3)
    put(channel, "", "a", b"purged", key=queue)
    assert channel.call("queue.purge", queue=queue).message_count == 1
    put(channel, "", "a", b"last", key=queue)
    channel.sync()
    assert channel.bodies(dead) == ["expired", "dropped", "rejected"]
    assert channel.bodies(queue) == ["last"]


def test_dead_letters_are_deduplicated_like_all_else(channel):
    once = channel.queue(exclusive=True, arguments=ONCE)
    source = channel.queue(exclusive=True, arguments={
        "x-message-ttl": 0, "x-dead-letter-exchange": "", "x-dead-letter-routing-key": once})
    for value in "aab":
        put(channel, "", value, value.encode(), key=source)
    channel.await_ready(once, 2)
    assert channel.bodies(once) == ["a", "b"]


def test_a_transaction_publishes_a_value_once(channel, q):
    channel.call("tx.select")
    for body in (b"1", b"2"):
        put(channel, "", "a", body, key=q)
    channel.call("tx.commit")
    assert channel.ready(q) == 1


def test_a_queue_on_any_loop_and_its_publishers_agree(connect, channel):
    queues = [connect().channel().queue(exclusive=False, auto_delete=True, arguments=ONCE) for _ in range(4)]
    publishers = [connect().channel() for _ in range(3)]
    for publisher in publishers:
        publisher.call("confirm.select")
        for value in range(50):
            for queue in queues:
                put(publisher, "", value, key=queue, delivery_mode=2)
    for publisher in publishers:
        settled(publisher, 200)
    assert [channel.ready(queue) for queue in queues] == [50] * 4
    for queue in queues:
        channel.call("queue.delete", queue=queue)


def test_a_fanout_to_queues_with_and_without_it(connect, channel, name):
    exchange = channel.exchange(name("f"), "fanout")
    queues = [connect().channel().queue(name("q"), durable=True, arguments=arguments)
              for arguments in (ONCE, {}, ONCE, {})]
    for queue in queues:
        channel.bind(queue, exchange)
    channel.call("confirm.select")
    for _ in range(5):
        put(channel, exchange, "a", delivery_mode=2)
    settled(channel, 5)
    for queue, count in zip(queues, (1, 5, 1, 5)):
        channel.await_ready(queue, count)


def test_the_argument_is_a_boolean_and_not_compared(connect, name):
    queue = name("q")
    connect().channel().refused("queue.declare", 406, queue=queue, arguments={"x-message-deduplication": "yes"})
    channel = connect().channel()
    channel.queue(queue, arguments=ONCE)
    channel.queue(queue)


@pytest.mark.parametrize("kind", ["classic", "quorum"])
def test_values_are_known_again_after_a_restart(start_daemon, connect, kind):
    daemon = start_daemon()
    channel = connect(daemon.address).channel()
    channel.queue("q", durable=True, arguments=ONCE | {"x-queue-type": kind})
    channel.call("confirm.select")
    for value in "abc":
        put(channel, "", value, value.encode(), key="q", delivery_mode=2)
    put(channel, "", "transient", key="q")
    settled(channel, 4)
    channel.ack(channel.get_soon("q", no_ack=False).delivery_tag)
    channel.sync()
    daemon.process.kill()
    daemon.process.wait(20)
    daemon.start()
    channel = connect(daemon.address).channel()
    for value in ("a", "b", "c", "transient"):
        put(channel, "", value, b"again", key="q")
    channel.sync()
    assert channel.bodies("q") == ["b", "c", "m" if kind == "quorum" else "again", "again"]


def test_a_policy_turns_it_on_and_off(start_daemon, connect):
    policy = '  - {name: once, pattern: "^q$", definition: {x-message-deduplication: %s}}\n'
    with_policy = CONFIG.replace("policies:\n  - {name: ae", "policies:\n" + policy + "  - {name: ae")
    daemon = start_daemon(CONFIG)
    channel = connect(daemon.address).channel()
    channel.queue("q")
    put(channel, "", "a", b"1", key="q")
    daemon.reload(with_policy % "true", "configuration reloaded")
    put(channel, "", "a", b"2", key="q")
    channel.sync()
    daemon.reload(with_policy % "false", "configuration reloaded")
    put(channel, "", "a", b"3", key="q")
    channel.sync()
    assert channel.bodies("q") == ["1", "3"]
