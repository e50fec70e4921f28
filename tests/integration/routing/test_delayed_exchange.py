"""x-delayed-message: an exchange that holds messages back for as long as their header x-delay says."""
import signal
import time

import pytest
from amqp_wire import ClosedByBroker

TYPE = "x-delayed-message"


def delayed(channel, name, kind="direct", durable=False, **options):
    return channel.exchange(name, TYPE, durable=durable, arguments={"x-delayed-type": kind}, **options)


def publish(channel, exchange, key, body, ms, **properties):
    headers = properties.pop("headers", {})
    channel.publish(exchange, key, body, headers={"x-delay": ms} | headers, **properties)


def held(channel, exchange):
    return channel.ready("amq.delayed-" + exchange)


@pytest.fixture
def x(channel, name):
    return delayed(channel, name("x"))


@pytest.fixture
def q(channel, x):
    queue = channel.queue(exclusive=True)
    channel.bind(queue, x, "k")
    return queue


def test_a_message_comes_when_its_delay_is_over_and_not_before(channel, x, q):
    sent = time.monotonic()
    publish(channel, x, "k", b"later", 400)
    channel.sync()
    early = channel.ready(q), held(channel, x)
    assert early == (0, 1) or time.monotonic() - sent >= 0.399
    message = channel.get_soon(q)
    # The broker counts from the whole millisecond before.
    assert time.monotonic() - sent >= 0.399
    assert (message.exchange, message.routing_key, message.body, message.redelivered) == (x, "k", b"later", False)
    assert held(channel, x) == 0


def test_messages_come_in_the_order_in_which_they_are_due(channel, x, q):
    for ms in (500, 100, 300, 200, 400):
        publish(channel, x, "k", str(ms).encode(), ms)
    assert [channel.get_soon(q).body for _ in range(5)] == [b"100", b"200", b"300", b"400", b"500"]


def test_messages_due_together_come_in_the_order_of_publishing(channel, x, q):
    bodies = [str(number).encode() for number in range(200)]
    for body in bodies:
        publish(channel, x, "k", body, 300)
    assert [channel.get_soon(q).body for _ in bodies] == sorted(bodies, key=int)


def test_the_delay_is_negated_for_the_receiver_and_all_else_stays(channel, x, q):
    publish(channel, x, "k", b"m", 50, headers={"own": "h"}, message_id="id", priority=7, correlation_id="c",
            delivery_mode=2)
    message = channel.get_soon(q)
    assert message.properties == {"headers": {"x-delay": -50, "own": "h"}, "message_id": "id", "priority": 7,
                                  "correlation_id": "c", "delivery_mode": 2}


@pytest.mark.parametrize("value, after", [("300", -300), (300.9, -300)])
def test_a_delay_may_be_text_or_a_float(channel, x, q, value, after):
    began = time.monotonic()
    publish(channel, x, "k", b"m", value)
    assert channel.get_soon(q).properties["headers"] == {"x-delay": after}
    assert time.monotonic() - began >= 0.299


@pytest.mark.parametrize("headers", [{}, {"x-delay": 0}, {"x-delay": -5}, {"x-delay": "soon"}, {"x-delay": 0.5},
                                     {"x-delay": 315360000001}])
def test_without_a_delay_it_is_an_exchange_like_others(channel, x, q, headers):
    channel.publish(x, "k", b"now", headers=headers)
    channel.sync()
    assert held(channel, x) == 0
    assert channel.get_soon(q).properties.get("headers", {}) == headers


@pytest.mark.parametrize("kind, binding, arguments, key, headers", [
    ("direct", "k", {}, "k", {}), ("fanout", "", {}, "any", {}), ("topic", "a.*", {}, "a.b", {}),
    ("headers", "", {"x-match": "all", "h": 1}, "", {"h": 1})])
def test_it_routes_as_the_type_that_it_delays(channel, name, kind, binding, arguments, key, headers):
    exchange, queue, other = delayed(channel, name("x"), kind), channel.queue(exclusive=True), \
        channel.queue(exclusive=True)
    channel.bind(queue, exchange, binding, arguments=arguments)
    if kind != "fanout":
        channel.bind(other, exchange, "other", arguments={"x-match": "all", "h": 2} if kind == "headers" else {})
    publish(channel, exchange, key, b"m", 50, headers=headers)
    assert channel.get_soon(queue).body == b"m"
    assert channel.ready(other) == 0


def test_bindings_are_looked_at_when_the_delay_is_over(channel, x):
    late = channel.queue(exclusive=True)
    publish(channel, x, "k", b"m", 300)
    channel.bind(late, x, "k")
    assert channel.get_soon(late).body == b"m"


def test_a_message_that_nobody_wants_then_goes_to_the_alternate_exchange(channel, name):
    alternate, queue = channel.exchange(name("ae"), "fanout"), channel.queue(exclusive=True)
    channel.bind(queue, alternate)
    exchange = channel.exchange(name("x"), TYPE, arguments={"x-delayed-type": "direct",
                                                            "alternate-exchange": alternate})
    publish(channel, exchange, "nowhere", b"m", 100)
    assert channel.get_soon(queue).body == b"m"


def test_mandatory_is_returned_at_once_where_there_is_no_route_and_held_where_there_is(channel, x, q):
    publish(channel, x, "nowhere", b"lost", 100, mandatory=True)
    assert channel.wait("basic.return").body == b"lost"
    assert held(channel, x) == 0
    publish(channel, x, "k", b"kept", 100, mandatory=True)
    assert channel.get_soon(q).body == b"kept"
    assert channel.drain("basic.return") == []


def test_cc_and_bcc_count_when_the_delay_is_over(channel, x, q):
    copy, blind = channel.queue(exclusive=True), channel.queue(exclusive=True)
    channel.bind(copy, x, "cc")
    channel.bind(blind, x, "bcc")
    publish(channel, x, "k", b"m", 100, headers={"CC": ["cc"], "BCC": ["bcc"]})
    for queue in (q, copy, blind):
        assert channel.get_soon(queue).properties["headers"] == {"x-delay": -100, "CC": ["cc"]}


def test_the_expiration_counts_from_the_end_of_the_delay(channel, x, q):
    consumer = channel.consume(q)
    publish(channel, x, "k", b"m", 200, expiration="300")
    message = channel.delivery()
    assert message.properties["expiration"] == "300"
    channel.cancel(consumer)
    channel.nack(message.delivery_tag, requeue=True)
    time.sleep(0.4)
    assert channel.ready(q) == 0


def test_an_exchange_bound_to_it_is_reached_afterwards_and_one_before_it_delays_only_here(channel, name, x, q):
    first, now = channel.exchange(name("first"), "fanout"), channel.queue(exclusive=True)
    channel.call("exchange.bind", destination=x, source=first, routing_key="")
    channel.bind(now, first)
    sent = time.monotonic()
    publish(channel, first, "k", b"m", 300)
    assert channel.get_soon(now).properties["headers"]["x-delay"] == 300
    assert channel.ready(q) == 0 or time.monotonic() - sent >= 0.299
    assert channel.get_soon(q).properties["headers"]["x-delay"] == -300


def test_a_second_delaying_exchange_does_not_delay_again(channel, name, x):
    second, queue = delayed(channel, name("second"), "fanout"), channel.queue(exclusive=True)
    channel.call("exchange.bind", destination=second, source=x, routing_key="k")
    channel.bind(queue, second)
    publish(channel, x, "k", b"m", 200)
    assert channel.get_soon(queue).body == b"m"
    assert held(channel, second) == 0


def test_a_transaction_delays_from_its_commit_on(channel, x, q):
    channel.call("tx.select")
    publish(channel, x, "k", b"m", 50)
    time.sleep(0.1)
    assert held(channel, x) == 0
    channel.call("tx.commit")
    assert channel.get_soon(q).body == b"m"


@pytest.mark.parametrize("arguments, code", [({}, 406), ({"x-delayed-type": TYPE}, 406), ({"x-delayed-type": 5}, 406),
                                             ({"x-delayed-type": "nonsense"}, 503),
                                             ({"x-delayed-type": "x-recent-history",
                                               "x-recent-history-length": 0}, 406),
                                             ({"x-delayed-type": "x-consistent-hash",
                                               "hash-property": "app_id"}, 406)])
def test_the_type_that_it_delays_is_checked(connect, name, arguments, code):
    wanted = connect().channel()
    if code == 406:
        wanted.refused("exchange.declare", code, exchange=name("x"), type=TYPE, arguments=arguments)
    else:
        wanted.send("exchange.declare", exchange=name("x"), type=TYPE, arguments=arguments)
        wanted.connection.closed_with(code, method="exchange.declare")


@pytest.mark.parametrize("method, code", [("queue.delete", 403), ("basic.consume", 404), ("basic.get", 404),
                                          ("queue.purge", 404)])
def test_the_queue_where_messages_wait_is_nobodys(connect, channel, x, method, code):
    connect().channel().refused(method, code, queue="amq.delayed-" + x)


def test_nothing_can_be_bound_or_published_to_the_queue_where_messages_wait(connect, channel, x):
    waiting = "amq.delayed-" + x
    connect().channel().refused("queue.bind", 404, queue=waiting, exchange="amq.fanout")
    channel.publish("", waiting, b"m", mandatory=True)
    assert channel.wait("basic.return").body == b"m"


def test_waiting_messages_go_with_the_exchange_and_do_not_come_back_with_its_name(channel, name, x, q):
    publish(channel, x, "k", b"gone", 300)
    channel.call("exchange.delete", exchange=x)
    delayed(channel, x)
    channel.bind(q, x, "k")
    assert held(channel, x) == 0
    publish(channel, x, "k", b"new", 400)
    assert channel.get_soon(q).body == b"new"
    assert channel.ready(q) == 0


def test_an_auto_delete_exchange_takes_them_along(channel, connect, name):
    exchange, queue = delayed(channel, name("x"), auto_delete=True), channel.queue(exclusive=True)
    channel.bind(queue, exchange, "k")
    publish(channel, exchange, "k", b"m", 60000)
    channel.call("queue.unbind", queue=queue, exchange=exchange, routing_key="k")
    connect().channel().refused("exchange.declare", 404, exchange=exchange, passive=True)
    deadline = time.monotonic() + 5
    while time.monotonic() < deadline:
        try:
            connect().channel().ready("amq.delayed-" + exchange)
        except ClosedByBroker:
            return
        time.sleep(0.05)
    raise AssertionError("the queue is still there")


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGKILL])
def test_what_was_confirmed_waits_over_a_restart(start_daemon, connect, number):
    daemon = start_daemon()
    channel = connect(daemon.address).channel()
    delayed(channel, "x", durable=True)
    channel.queue("q", durable=True)
    channel.bind("q", "x", "k")
    channel.call("confirm.select")
    sent = time.monotonic()
    for ms in (1, 2500, 3600000):
        publish(channel, "x", "k", str(ms).encode(), ms, delivery_mode=2)
    while channel.wait("basic.ack").delivery_tag < 3:
        pass
    if number == signal.SIGTERM:
        channel.connection.close()
    daemon.process.send_signal(number)
    daemon.process.wait(20)
    daemon.start()
    channel = connect(daemon.address).channel()
    assert channel.get_soon("q").body == b"1"
    assert channel.ready("amq.delayed-x") == 2 or time.monotonic() - sent > 2.4
    assert channel.get_soon("q", timeout=60).body == b"2500"
    assert channel.ready("amq.delayed-x") == 1
    channel.refused("queue.delete", 403, queue="amq.delayed-x")


def test_an_exchange_without_durability_leaves_nothing_behind(start_daemon, connect):
    daemon = start_daemon()
    channel = connect(daemon.address).channel()
    delayed(channel, "x")
    publish(channel, "x", "k", b"m", 60000, delivery_mode=2)
    channel.sync()
    channel.connection.close()
    daemon.stop()
    daemon.start()
    channel = connect(daemon.address).channel()
    channel.refused("queue.declare", 404, queue="amq.delayed-x", passive=True)
