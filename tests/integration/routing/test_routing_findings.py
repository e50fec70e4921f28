"""The log and the findings say when a rule or an alternate exchange does not do its job."""
import pytest
from management import QUICK_HASHES, Api, eventually
from router_tools import crash

pytestmark = pytest.mark.better

AMOUNT = {"x-rule": "body.amount > 100"}
TYPES = ("direct", "fanout", "topic", "headers", "x-router")


@pytest.fixture
def api(start_daemon):
    return Api(start_daemon(QUICK_HASHES + "discarded: {max_bytes: 10MiB}\n"))


@pytest.fixture
def channel(api, connect):
    return connect(api.daemon.address).channel()


def findings(api, trouble):
    return {it["name"]: it["text"] for it in api("GET", "attention") if it["trouble"] == trouble}


def await_finding(api, trouble, name, text):
    eventually(lambda: text in findings(api, trouble).get(name, ""))


def test_an_unread_body_is_reported_although_another_queue_gets_it(api, channel):
    for kind in TYPES:
        channel.exchange(kind, kind, arguments={"x-max-examined-body": 100})
        channel.bind(channel.queue("archive"), kind, "key")
        channel.bind(channel.queue("review"), kind, "key", AMOUNT)
        channel.bind(channel.queue("open"), kind, "key", {"x-rule": "NOT EXISTS(body.secret)"})
        for _ in range(2):
            channel.publish(kind, "key", '{"amount": 500, "secret": 1}'.ljust(101))
            channel.get_soon("archive")
        await_finding(api, "rule_cannot_read", kind, "'open' (2 messages), 'review' (2 messages), because")
        assert "x-max-examined-body" in api("GET", f"exchanges/%2F/{kind}?explain=true")["findings"][0]["text"]
        api.daemon.wait_log(f"exchange '{kind}' in vhost '/' did not route to 'open'")
    assert api.daemon.output().count("did not route") == len(TYPES)
    assert (channel.bodies("open"), findings(api, "unroutable")) == ([], {})


def test_a_time_without_a_zone_is_a_loss_that_the_route_tester_explains(api, channel):
    rule = {"x-rule": "CAST(at AS TIMESTAMP) > '2026-01-01T00:00:00Z'"}
    channel.bind(channel.queue("recent"), "amq.topic", "event.#", rule)
    channel.bind(channel.queue("elsewhere"), "amq.topic", "other.#", rule)
    for headers in ({}, {"at": "2020-01-01T00:00:00Z"}, {"at": "2026-03-01T10:00:00.123456"}):
        channel.publish("amq.topic", "event", "", headers=headers)
    await_finding(api, "rule_cannot_read", "amq.topic", "to 'recent' (1 message), because")
    await_finding(api, "unroutable", "amq.topic", "time zone")
    eventually(lambda: api("GET", "queues/%2F/leveret.discarded")["messages"] == 1)
    [step] = api("POST", "route", {"exchange": "amq.topic", "routing_key": "event", "headers": headers})["steps"]
    assert [it["destination"] for it in step["warnings"] if "time zone" in it["warning"]] == ["recent"]


def test_dead_letters_delayed_messages_and_commits_are_counted_once(api, channel):
    channel.exchange("later", "x-delayed-message", arguments={"x-delayed-type": "fanout"})
    channel.bind(channel.queue("archive"), "later")
    channel.bind(channel.queue("review"), "later", "", AMOUNT)
    channel.queue("dying", arguments={"x-message-ttl": 0, "x-dead-letter-exchange": "later"})
    channel.publish("", "dying", "<a/>")
    channel.publish("later", "", "<a/>", headers={"x-delay": 1})
    channel.call("tx.select")
    channel.publish("later", "", "<a/>")
    channel.call("tx.commit")
    channel.await_ready("archive", 3)
    await_finding(api, "rule_cannot_read", "later", "'review' (3 messages)")


@pytest.mark.parametrize(("kind", "consumers"), [("classic", 1), ("classic", 8), ("stream", 1)])
def test_the_rule_of_a_consumer_is_reported(api, channel, kind, consumers):
    channel.queue("q", durable=True, arguments={"x-queue-type": kind})
    channel.call("basic.qos", prefetch_count=10)
    for number in range(consumers):
        channel.consume("q", f"c{number}", arguments={"x-rule": f"body.n = {number}"})
    for body in ("{}", "<a/>"):
        assert findings(api, "rule_cannot_read") == {}
        channel.publish("", "q", body)
        channel.publish("", "q", '{"n": 0}')
        assert channel.delivery().body == b'{"n": 0}'
    await_finding(api, "rule_cannot_read", "q", "as JSON")
    api.daemon.wait_log("queue 'q' in vhost '/' did not deliver to")


def test_the_costliest_binding_of_a_topic_exchange_is_named(api, channel):
    for queue, terms in (("first", 150), ("heavy", 600), ("last", 151)):
        channel.bind(channel.queue(queue), "amq.topic", "#", {"x-rule": " OR ".join(["body<body"] * terms)})
    channel.call("confirm.select")
    channel.publish("amq.topic", "", "a" * 1_000_000)
    channel.wait("basic.nack", timeout=60)
    await_finding(api, "costly_rule", "amq.topic", "binds heavy: body<body")


def test_a_missing_alternate_exchange_is_named(api, channel):
    channel.exchange("spare", "fanout")
    for name, alternate in (("plain", "spare"), ("middle", "spare"), ("chain", "middle"), ("idle", "spare")):
        channel.exchange(name, "direct", arguments={"alternate-exchange": alternate})
    channel.bind(channel.queue("q"), channel.exchange("rules", "topic"), "#", AMOUNT)
    api("PUT", "policies/%2F/p", {"pattern": "^rules$", "definition": {"alternate-exchange": "spare"}})
    api("DELETE", "exchanges/%2F/spare")
    for name in ("plain", "chain", "rules"):
        channel.publish(name, "", "{}")
        await_finding(api, "unroutable", name, "alternate exchange 'spare' does not exist")
    assert list(findings(api, "no_alternate")) == ["middle"]
    channel.exchange("spare", "fanout")
    assert "does not exist" not in str(api("GET", "attention"))


def test_x_alternate_exchange_gets_a_warning(api, channel):
    arguments = {"x-alternate-exchange": "amq.fanout"}
    channel.exchange("a", "direct", arguments=arguments)
    api("PUT", "exchanges/%2F/b", {"type": "direct", "arguments": arguments})
    for name in "ab":
        api.daemon.wait_log(f"x-alternate-exchange of exchange '{name}'")
    api("PUT", "policies/%2F/p", {"pattern": "^a$", "definition": {"alternate-exchange": "amq.fanout"}})
    eventually(lambda: list(findings(api, "alternate_ignored")) == ["b"])


@pytest.mark.parametrize("order", [({}, AMOUNT), (AMOUNT, {})])
def test_the_same_binding_with_and_without_a_rule_is_reported(api, channel, order):
    channel.queue("q", durable=True)
    for kind in TYPES:
        channel.exchange(kind, kind, durable=True)
        channel.bind("q", kind, "key", order[0])
        if kind != "fanout":
            channel.bind("q", kind, "other", order[1] | {"header": 1})
        assert kind not in findings(api, "rule_bypassed")
        channel.bind("q", kind, "key", order[1])
        api.daemon.wait_log(f"'{kind}' in vhost '/': the same binding also exists without a rule")
        await_finding(api, "rule_bypassed", kind, "'q' with the key 'key'")
    channel.unbind("q", "direct", "key")
    channel.unbind("q", "topic", "key", AMOUNT)
    api("DELETE", "exchanges/%2F/headers")
    assert set(findings(api, "rule_bypassed")) == {"fanout", "x-router"}
    crash(api.daemon)
    assert set(findings(api, "rule_bypassed")) == {"fanout", "x-router"}
    api("DELETE", "queues/%2F/q")
    assert findings(api, "rule_bypassed") == {}


def test_the_file_gets_the_warning_about_a_binding_without_its_rule(start_daemon):
    binding = {"source": "amq.topic", "destination": "q", "routing_key": "#"}
    daemon = start_daemon(str({"queues": ["q"], "bindings": [binding, binding | {"arguments": AMOUNT}]}))
    daemon.wait_log("the same binding also exists without a rule")
