"""x-rule on the bindings of ordinary exchanges, and the ways in which a router chooses."""
import contextlib
import sqlite3
import zlib

import pytest
from management import QUICK_HASHES, Api, eventually

LARGE = {"x-rule": "body.n > 100"}


@pytest.fixture
def api(start_daemon):
    return Api(start_daemon(QUICK_HASHES))


def test_a_rule_on_a_topic_binding_survives_a_crash(api, connect):
    channel = connect(api.daemon.address).channel()
    channel.bind(channel.queue("q", durable=True), "amq.topic", "order.#", LARGE)
    channel.refused("queue.bind", 406, queue="q", exchange="amq.topic", arguments={"x-rule": "n >"})
    api.kill_and_start()
    channel = connect(api.daemon.address).channel()
    for key, number in (("order.eu", 500), ("order.eu", 1), ("order.eu", 501), ("other", 502)):
        channel.publish("amq.topic", key, b'{"n": %d}' % number)
    assert channel.bodies("q") == ['{"n": 500}', '{"n": 501}']


def change_only_row(database, table, column, change):
    """Returns by how much the row's checksum has grown."""
    def encoded(value):
        if isinstance(value, int):
            return value.to_bytes(8, "little", signed=True)
        data = value.encode() if isinstance(value, str) else value
        return encoded(len(data)) + data

    database.execute(f"UPDATE {table} SET {column} = {column} + ?", (change,))
    [(*row, old)] = database.execute(f"SELECT * FROM {table}")
    columns = b"".join(encoded([int, str, bytes].index(type(value))) + encoded(value) for value in row)
    checksum = zlib.crc32(encoded(table) + encoded(len(row)) + columns)
    database.execute(f"UPDATE {table} SET checksum = ?", (checksum,))
    return checksum - old


def test_a_binding_of_an_earlier_release_keeps_its_routing_until_it_is_unbound(api, connect):
    channel = connect(api.daemon.address).channel()
    channel.bind(channel.queue("q", durable=True), "amq.fanout", arguments=LARGE)
    channel.connection.close()
    api.daemon.stop()
    for name in ("definitions.db", "definitions.mirror.db"):
        with contextlib.closing(sqlite3.connect(api.daemon.data / name, isolation_level=None)) as database:
            change_only_row(database, "meta", "checksums", change_only_row(database, "bindings", "expires_at_ms", 1))
    channel = connect(api.daemon.start().address).channel()
    for expected in (["{}"], []):
        channel.bind("q", "amq.fanout", arguments=LARGE)
        channel.publish("amq.fanout", "", b"{}")
        assert channel.bodies("q") == expected
        assert ("rule_ignored" in str(api("GET", "attention"))) == bool(expected)
        channel.unbind("q", "amq.fanout", arguments=LARGE)


def test_with_x_compares_the_header_of_that_name(channel, name):
    exchange = channel.exchange(name("e"), "headers")
    channel.bind(channel.queue(exchange), exchange, arguments={"x-match": "all-with-x", "x-rule": "no rule"})
    for value in ("no rule", "other"):
        channel.publish(exchange, "", value.encode(), headers={"x-rule": value})
    assert channel.bodies(exchange) == ["no rule"]


def test_the_log_explains_mistakes(api, connect):
    channel = connect(api.daemon.address).channel()
    channel.bind(channel.queue("q"), channel.exchange("any", "x-random"), arguments=LARGE)
    api.daemon.wait_log("x-rule has no effect on an exchange of type x-random")
    corrections = {"n > 1": "body.n", "payload.m > 1": "body.m", "body.n <> NULL": "IS NOT NULL",
                   "body.tags = 'vip'": "body.tags[*]", "body.items.sku = 'a'": "body.items[*].sku",
                   "type = 'order'": "properties.type"}
    for rule in corrections:
        channel.bind("q", "amq.fanout", arguments={"x-rule": rule})
    channel.publish("amq.fanout", "", b'{"n": 5, "m": 5, "tags": ["vip"], "items": [{"sku": "a"}]}', type="order")
    for correction in corrections.values():
        api.daemon.wait_log("write " + correction)


def test_the_router_of_a_stored_subscription_becomes_a_rule(api, connect):
    channel, name = connect(api.daemon.address).channel(), "amqp10-subscription-app:sub"
    channel.exchange(name, "x-router", durable=True, auto_delete=True, internal=True)
    channel.bind(channel.queue(name, durable=True), name, arguments={"x-rule": "jms:n = 1"})
    channel.bind_exchange(name, "amq.topic", "t")
    channel.call("confirm.select")
    channel.publish("amq.topic", "t", b"old", headers={"n": 1}, delivery_mode=2)
    channel.wait("basic.ack")
    for _ in range(2):
        api.kill_and_start()
        eventually(lambda: name not in str(api("GET", "exchanges")))
        channel = connect(api.daemon.address).channel()
        channel.queue("after", durable=True)  # The answer follows the commit of the conversion.
    for number in (1, 2):
        channel.publish("amq.topic", "t", b"new", headers={"n": number})
    assert channel.bodies(name) == ["old", "new"]


def test_share_lets_the_highest_priority_take_turns(channel, name):
    router = channel.exchange(name("r"), "x-router", arguments={"x-conflict": "share"})
    queues = [channel.queue(name(f"q{i}")) for i in range(5)]
    for queue, service, priority in zip(queues, "aaabb", (1, 1, 0, 0, 0), strict=True):
        channel.bind(queue, router, arguments={"x-rule": f"body = '{service}'", "x-priority": priority})
    for service in [b"a", b"b"] * 10:
        channel.publish(router, "", service)
    assert [channel.ready(queue) for queue in queues] == [5, 5, 0, 5, 5]


def test_latest_gives_the_route_to_a_repeated_announcement(api, connect):
    channel = connect(api.daemon.address).channel()
    channel.exchange("r", "x-router", durable=True, arguments={"x-conflict": "latest", "x-control-queue": "control"})
    for queue in "aba":
        channel.bind(channel.queue(queue, durable=True), "r", arguments={"x-rule": "body = 'bound'"})
    api.kill_and_start()
    channel = connect(api.daemon.address).channel()
    for announcement in (b"X:a", b"X:b", b"X:a", b"Y:b"):
        channel.publish("", "control", announcement)
    eventually(lambda: channel.publish("r", "", b"Y") or channel.ready("b"))
    for body in (b"bound", b"X"):
        channel.publish("r", "", body)
    assert channel.bodies("a") == ["bound", "X"]


def test_reject_sees_through_the_order_of_terms(channel, name):
    router = channel.exchange(name("r"), "x-router", arguments={"x-conflict": "reject"})
    channel.bind(channel.queue(name("a")), router, arguments={"x-rule": "a > 1 AND (b IN (1, 2) OR c = 3)"})
    channel.refused("queue.bind", 406, queue=channel.queue(name("b")), exchange=router,
                    arguments={"x-rule": "(3 = c OR b IN (2, 1)) AND 1 < a"})
