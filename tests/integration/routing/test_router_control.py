"""The control queue of an x-router: subscriptions, refusals, rights, announcements, crashes."""
import json
import random
import time

import pytest
from router_tools import crash, reasons, recipients, refusals, subscribe, tell

FILE = """
users: [{name: guest, password: guest}, {name: member, password: member, tags: impersonator}]
permissions:
  - {user: guest, configure: ".*", write: ".*", read: ".*"}
  - {user: member, configure: "^mine", write: "^(amq.default|mine.*|a|new)$", read: "^(r|mine.*)$"}
exchanges:
  - {name: r, type: x-router, arguments: {x-control-queue: control, alternate-exchange: amq.match, %s}}
queues: [a, b, c, refused, news]
bindings:
  - {source: amq.match, destination: refused, arguments: {x-match: all-with-x, x-control-router: r}}
  - {source: amq.direct, destination: news, routing_key: r}
"""


@pytest.fixture
def start(start_daemon, connect):
    def start(arguments=""):
        daemon = start_daemon(FILE % arguments)
        return daemon, connect(daemon.address).channel()
    return start


def test_repeating_changes_the_priority_but_not_the_age(start):
    _, channel = start("x-conflict: first")
    for messages, winner in (([subscribe("b"), subscribe("a")], "b"), ([subscribe("a", "true", priority=1)], "a"),
                             ([subscribe("a"), subscribe("b")], "b"),
                             ([subscribe("b", op="unsubscribe"), subscribe("b")], "a")):
        assert reasons(channel, *messages) == []
        assert recipients(channel, "r", "abc") == [winner]


def test_keys_are_characters_and_conflict_one_by_one(start):
    _, channel = start("x-conflict: reject")
    assert reasons(channel, "Xä%':a\r\n", "YX:b", "_:c") == ["conflict"]
    assert [recipients(channel, "r", "abc", body) for body in ("X1", "äh", "%", "'", "_", "Y", "ö")] == \
        [["a"], ["a"], ["a"], ["a"], ["c"], [], []]


def test_what_is_malformed_is_passed_on_with_its_reason_and_blocks_nothing(start):
    _, channel = start()
    wrong = [("{X:a", "invalid JSON"), (b"\xff:a", "UTF-8"), ("", "KEYS:QUEUE"), ("X:", "queue"), ({}, "op"),
             (subscribe("a", "n >"), "column 4"), (subscribe("a", None), "rule"), (subscribe("a", ttl=0), "ttl"),
             (subscribe("a", priority="1"), "priority"), (subscribe("a", rules="x"), "'rules'"),
             ("X" * 70000 + ":a", "65536"), (subscribe("missing"), "no queue"), (subscribe("control"), "refused")]
    found = refusals(channel, *(message for message, _ in wrong), subscribe("b"))
    for (_, words), headers in zip(wrong, found, strict=True):
        assert words in headers["x-control-error"]
    assert recipients(channel, "r", "abc", "X") == ["b"]


def test_a_message_without_a_recipient_reaches_the_alternate_exchange(start):
    _, channel = start()
    channel.bind("c", "amq.match")
    assert recipients(channel, "r", "abc") == ["c"]


def test_without_an_alternate_exchange_the_log_tells(start_daemon, connect):
    daemon = start_daemon((FILE % "").replace("alternate-exchange: amq.match,", ""))
    channel = connect(daemon.address).channel()
    channel.publish("r", "", "for nobody")
    tell(channel, "nonsense")
    log = daemon.wait_log("so far: 1 refused control messages", 30)
    assert "drops a malformed control message" in log and "without a recipient" not in log


def test_a_refused_message_does_not_go_round(start):
    _, channel = start()
    channel.bind("control", "amq.match")
    assert reasons(channel, "nonsense") == ["malformed"]
    assert reasons(channel) == []


def test_a_message_acts_for_the_user_of_its_connection(start, connect):
    daemon, channel = start("x-declare-queues: true")
    channel.queue("mine-not", exclusive=True)
    member = connect(daemon.address, user="member", password="member").channel()
    member.queue("mine-alone", exclusive=True)
    member.call("tx.select")
    for queue in ("a", "mine-new", "mine-alone", "b", "new", "mine-not"):
        tell(member, subscribe(queue), user_id="guest")
    member.call("tx.commit")
    assert reasons(channel) == ["access-refused"] * 3
    assert recipients(channel, "r", ["a", "b", "mine-new", "mine-not"]) == ["a", "mine-new"]
    assert member.get_soon("mine-alone")
    assert channel.queue("mine-new", durable=True)
    assert not channel.exists("queue", "new")


def test_a_dead_letter_acts_for_nobody(start):
    _, channel = start()
    channel.queue("dying", arguments={"x-message-ttl": 0, "x-dead-letter-exchange": "",
                                      "x-dead-letter-routing-key": "control"})
    channel.publish("", "dying", "X:a", user_id="guest")
    assert channel.get_soon("refused").properties["headers"]["x-control-reason"] == "unknown-user"


@pytest.mark.parametrize("arguments", [{"x-control-queue": "b"}, {"x-announce-exchange": "amq.direct"}])
def test_a_router_does_nothing_that_its_declarer_may_not(start, connect, arguments):
    member = connect(start()[0].address, user="member", password="member").channel()
    member.refused("exchange.declare", 403, exchange="mine", type="x-router", arguments=arguments)


def test_the_control_queue_is_the_routers_alone_as_long_as_that_is_there(start):
    _, channel = start()
    channel.connection.channel().refused("basic.consume", 403, queue="control")
    channel.connection.channel().refused("exchange.declare", 406, exchange="second", type="x-router",
                                         arguments={"x-control-queue": "control"})
    channel.call("queue.delete", queue="control")
    assert reasons(channel, "X:a") == []
    assert recipients(channel, "r", "abc", "X") == ["a"]
    channel.call("exchange.delete", exchange="r")
    assert channel.consume("control")


def test_a_policy_can_give_a_router_its_control_queue(start_daemon, connect):
    without = (FILE % "").replace("x-control-queue: control,", "")
    daemon = start_daemon(without)
    channel = connect(daemon.address).channel()
    channel.consume(channel.queue("control"))
    daemon.reload(without + "policies: [{name: p, pattern: ^r$, definition: {x-control-queue: control}}]", "reloaded")
    channel.wait("basic.cancel")
    assert reasons(channel, "X:a") == []
    assert recipients(channel, "r", "abc", "X") == ["a"]


@pytest.mark.timed
def test_a_subscription_ends_unless_it_is_renewed_also_over_a_restart(start, connect):
    daemon, channel = start()
    begin = time.monotonic()
    assert reasons(channel, subscribe("b", ttl=1000), subscribe("a", ttl=1000), subscribe("b", ttl=600000)) == []
    crash(daemon)
    channel = connect(daemon.address).channel()
    while (found := recipients(channel, "r", "abc")) == ["a", "b"]:
        time.sleep(0.02)
    assert found == ["b"]
    assert time.monotonic() - begin > 0.99


def test_a_router_is_announced_at_each_start_and_when_it_is_declared(start, connect):
    daemon, channel = start("x-announce-exchange: amq.direct")
    started = {"event": "started", "vhost": "/", "exchange": "r", "control_queue": "control"}
    assert json.loads(channel.get_soon("news").body) == started
    crash(daemon)
    channel = connect(daemon.address).channel()
    assert json.loads(channel.get_soon("news").body) == started
    channel.call("exchange.delete", exchange="r")
    channel.exchange("r", "x-router", arguments={"x-announce-exchange": "amq.direct"})
    assert json.loads(channel.get_soon("news").body) == started | {"event": "declared", "control_queue": None}


@pytest.mark.parametrize("conflict", ["all", "first", "last"])
def test_confirmed_messages_lead_to_the_same_rules_wherever_the_broker_is_killed(start, connect, conflict):
    daemon, channel = start(f"x-conflict: {conflict}")
    chance = random.Random(conflict)
    priorities = {}  # by queue and letter, oldest first
    for _ in range(6):
        channel.call("confirm.select")
        for _ in range(30):
            op = chance.choice(["subscribe"] * 6 + ["unsubscribe", "replace"])
            queue, letter, priority = chance.choice("abc"), chance.choice("UVWXYZ"), chance.randrange(2)
            tell(channel, subscribe(queue, f"body = '{letter}'", op=op, priority=priority))
            priorities[queue, letter] = priority
            if op == "unsubscribe":
                del priorities[queue, letter]
            if op == "replace":
                priorities = {key: value for key, value in priorities.items() if key[0] != queue or key[1] == letter}
        while channel.wait("basic.ack", timeout=60).delivery_tag < 30:
            pass
        time.sleep(chance.random() / 200)
        crash(daemon)
        channel = connect(daemon.address).channel()
    assert reasons(channel) == []
    for letter in "UVWXYZ":
        matching = [key for key in priorities if key[1] == letter]
        chosen = {"all": sorted(matching), "first": sorted(matching, key=lambda key: -priorities[key])[:1],
                  "last": matching[-1:]}[conflict]
        assert recipients(channel, "r", "abc", letter) == [queue for queue, _ in chosen]
