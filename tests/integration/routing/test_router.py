"""x-router: rules and conflicts, from clients, the file and policies."""
import struct

import pytest
from amqp_codec import Typed
from router_tools import crash, recipients

pytestmark = pytest.mark.better


@pytest.mark.parametrize(("rule", "matching", "other"), [
    ('"order-id" = 7', {"headers": {"order-id": 7.0}}, {"headers": {"order-id": "7"}}),
    ("price = 48.31", {"headers": {"price": Typed("D", struct.pack(">Bi", 2, 4831))}}, {"headers": {"price": 48.3}}),
    ("at > 1700000000", {"headers": {"at": Typed("T", struct.pack(">Q", 1800000000))}}, {}),
    ("note IS NULL", {"headers": {"note": None}}, {"headers": {"note": []}}),
    ("NOT urgent", {"headers": {"urgent": False}}, {}),
    ("properties.priority > 3 AND properties.type = 'a'", {"priority": 4, "type": "a"}, {"priority": 4}),
    ("routing_key LIKE 'a.%' AND exchange LIKE 'wire%' AND size = 2", {"key": "a.b", "body": "ä"}, {"key": "a.b"}),
    ("body IS NULL", {"body": b"\xff"}, {"body": ""}),
    ("body.items[1].sku = 'B'", {"body": '{"items": [0, {"sku": "B"}]}'}, {"body": '{"items": [{"sku": "B"}]}'}),
    ("meta.region = 'eu'", {"headers": {"meta": {"region": "eu"}}}, {"headers": {"meta.region": "eu"}}),
    ("'vip' IN tags", {"headers": {"tags": ["new", "vip"]}}, {"headers": {"tags": "vip"}}),
    ("body.items[*].sku = 'B'", {"body": '{"items": [0, {"sku": "B"}]}'}, {"body": '{"items": [{"sku": "A"}]}'}),
    ("CAST(length AS NUMBER) % 2 = LENGTH(body)", {"headers": {"length": "12"}}, {"headers": {"length": "13"}}),
    ("body.last", {"body": '{"pad": "%s", "last": true}' % ("x" * 300000)}, {"body": '{"last": true'}),
])
def test_each_message_is_looked_at(channel, name, rule, matching, other):
    router, queue = channel.exchange(name(), "x-router"), channel.queue(name())
    channel.bind(queue, router, "ignored", {"x-rule": rule})
    for _ in range(2):
        assert recipients(channel, router, [queue], **matching) == [queue]
        assert recipients(channel, router, [queue], **other) == []
    channel.unbind(queue, router, "ignored", {"x-rule": rule})
    assert recipients(channel, router, [queue], **matching) == []


def test_a_rule_that_does_not_parse_is_refused_with_its_column(channel, name):
    channel.refused("queue.bind", 406, "PRECONDITION_FAILED - invalid x-rule at column 9: expected a value, found AND",
                    exchange=channel.exchange(name(), "x-router"), queue=channel.queue(name()),
                    arguments={"x-rule": "price < AND"})


@pytest.mark.parametrize("arguments", [{"x-conflict": "best"}, {"x-control-queue": ""}, {"x-declare-queues": "yes"},
                                       {"x-announce-exchange": 5}, {"x-max-examined-body": -1},
                                       {"x-decompress": "yes"}])
def test_wrong_arguments_are_refused(channel, name, arguments):
    close = channel.refused("exchange.declare", 406, exchange=name(), type="x-router", arguments=arguments)
    assert next(iter(arguments)) in close.reply_text


def test_a_second_declare_may_leave_arguments_out_but_not_change_them(channel, name):
    router = channel.exchange(name(), "x-router", arguments={"x-conflict": "last"})
    channel.exchange(router, "x-router")
    channel.refused("exchange.declare", 406, exchange=router, type="x-router", arguments={"x-conflict": "all"})


def test_reject_knows_a_rule_however_it_is_spelt(connection, channel, name):
    router = channel.exchange(name(), "x-router", arguments={"x-conflict": "reject"})
    first, second = channel.queue(name()), channel.queue(name())
    for _ in range(2):
        channel.bind(first, router, "", {"x-rule": "a = 1 AND b"})
    same = {"x-rule": '(a=1.0) and "b"'}
    assert first in connection.channel().refused("queue.bind", 406, exchange=router, queue=second,
                                                 arguments=same).reply_text
    channel.call("queue.delete", queue=first)
    channel.bind(second, router, "", same)


@pytest.mark.timed
def test_dead_and_delayed_messages_are_routed_by_their_bodies(channel, name):
    router = channel.exchange(name(), "x-delayed-message", arguments={"x-delayed-type": "x-router"})
    queue = channel.queue(name())
    channel.bind(queue, router, "", {"x-rule": "body.n = 1"})
    channel.publish("", channel.queue(name(), arguments={"x-message-ttl": 0, "x-dead-letter-exchange": router}),
                    '{"n": 1}')
    assert "x-death" in channel.get_soon(queue).properties["headers"]
    channel.publish(router, "", '{"n": 1}', headers={"x-delay": 10})
    assert channel.get_soon(queue).properties["headers"] == {"x-delay": -10}


FILE = """
exchanges: [{name: r, type: x-router, arguments: {x-max-examined-body: 1KiB}}]
queues: [{name: z, durable: false}, y, b, a]
bindings:
  - {source: r, destination: z, arguments: {x-rule: TRUE}}
  - {source: r, destination: y, arguments: {x-rule: "body = 'urgent'", x-priority: 1}}
policies: [{name: p, pattern: ^r$, definition: {x-conflict: %s}}]
"""


def test_a_policy_decides_conflicts_and_no_restart_changes_ages(start_daemon, connect):
    daemon = start_daemon(FILE % "all")
    channel = connect(daemon.address).channel()
    channel.bind("b", "r", "", {"x-rule": "size >= 0"})
    channel.bind("a", "r", "key")
    for _ in range(3):
        channel = connect(daemon.address).channel()
        for conflict, plain, urgent in (("all", "abz", "abyz"), ("first", "z", "y"), ("last", "a", "a")):
            daemon.reload(FILE % conflict, "configuration reloaded")
            assert recipients(channel, "r", "abyz", key="key") == list(plain)
            assert recipients(channel, "r", "abyz", "urgent", key="key") == list(urgent)
        assert recipients(channel, "r", "abyz", key="other") == ["b"]
        crash(daemon)
    assert "[error]" not in daemon.output()


def test_a_body_beyond_the_limit_is_null_and_counted(start_daemon, connect):
    daemon = start_daemon(FILE % "all")
    channel = connect(daemon.address).channel()
    channel.bind("a", "r", "", {"x-rule": "body IS NULL"})
    assert recipients(channel, "r", "a", "x" * 1024) == []
    assert recipients(channel, "r", "a", "x" * 1025) == ["a"]
    daemon.wait_log("1 bodies too large to examine", timeout=60)


def test_a_wrong_rule_in_the_file_is_told_with_its_place(start_daemon):
    told = start_daemon(FILE % "all").reload((FILE % "all").replace("TRUE", "a <"), "configuration not reloaded")
    assert "leveret.yaml:5:" in told
    assert "column 4: expected a value" in told


def test_a_fan_out_to_fifty_recipients_is_all_or_nothing_across_sigkill(start_daemon, connect):
    queues = [f"q{number}" for number in range(50)]
    bindings = [{"source": "r", "destination": queue, "arguments": {"x-rule": "body.n >= 0"}} for queue in queues]
    daemon = start_daemon(str({"exchanges": [{"name": "r", "type": "x-router"}], "queues": queues,
                               "bindings": bindings}))
    held = 0
    for awaited in (1, 20, 100, 200):
        channel = connect(daemon.address).channel()
        channel.call("confirm.select")
        for number in range(awaited + 300):
            channel.publish("r", "", f'{{"n": {number}}}', delivery_mode=2)
            while number + 1 == awaited and channel.wait("basic.ack", timeout=60).delivery_tag < awaited:
                pass
        crash(daemon)
        channel = connect(daemon.address).channel()
        counts = {channel.ready(queue) for queue in queues}
        assert len(counts) == 1
        assert min(counts) >= held + awaited
        held = min(counts)
