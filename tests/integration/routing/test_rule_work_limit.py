"""What happens to a message whose content rules exceed the work limit."""
import pytest
from management import QUICK_HASHES, Api, eventually
from router_tools import crash

pytestmark = pytest.mark.better

FILE = QUICK_HASHES + """
users: [{name: guest, password: guest, tags: [administrator]}]
permissions: [{user: guest, configure: ".*", write: ".*", read: ".*"}]
exchanges: [{name: r, type: x-router, arguments: {alternate-exchange: amq.fanout}}]
queues: [all, picky, unroutable]
bindings:
  - {source: r, destination: all, arguments: {x-rule: "size + 1 > 0"}}
  - {source: amq.fanout, destination: unroutable}
"""
# Comparing long texts reaches the limit quickly, also in a build with sanitizers.
COSTLY = {"x-rule": " OR ".join(["body<body"] * 600)}
RULES = [{"x-rule": f"{COSTLY['x-rule']} OR size + 1 < -{number}"} for number in range(2)]
LARGE = "a" * 1_000_000


@pytest.fixture
def daemon(start_daemon):
    return start_daemon(FILE)


@pytest.fixture
def channel(daemon, connect):
    channel = connect(daemon.address).channel()
    bind_rules(channel)
    return channel


def bind_rules(channel, exchange="r"):
    for rule in RULES:
        channel.bind("picky", exchange, arguments=rule)


def unbind_rules(channel, exchange="r"):
    for rule in RULES:
        channel.unbind("picky", exchange, arguments=rule)


def outcome(channel, exchange, body, key="", **options):
    channel.publish(exchange, key, body, **options)
    return channel.wait("basic.ack", "basic.nack", "basic.return", timeout=60).name


def findings(daemon):
    return [it for it in Api(daemon)("GET", "attention") if it["trouble"] == "costly_rule"]


def test_it_is_nacked_and_the_rule_is_named(daemon, channel):
    channel.call("confirm.select")
    assert [outcome(channel, "r", body, mandatory=True) for body in (LARGE, "small", LARGE)] == \
        ["basic.nack", "basic.ack", "basic.nack"]
    assert [channel.bodies(queue) for queue in ("all", "picky", "unroutable")] == [["small"], [], []]
    assert daemon.wait_log("binds 'picky': body<body OR").count("exceed the work limit") == 1
    [finding] = findings(daemon)
    assert (finding["kind"], finding["name"]) == ("exchange", "r")
    assert "2 messages" in finding["text"] and "picky: body<body OR" in finding["text"]


@pytest.mark.parametrize("transaction", [False, True])
def test_without_confirms_the_channel_is_closed(channel, transaction):
    other = channel.connection.channel()
    if transaction:
        channel.call("tx.select")
        channel.publish("r", "", "small")
    channel.publish("r", "", LARGE)
    channel.closed_with(406, method="basic.publish", timeout=60)
    assert other.bodies("all") == []


def test_the_api_reports_the_refusal(daemon, channel):
    message = {"routing_key": "", "properties": {}, "payload": LARGE, "payload_encoding": "string"}
    assert Api(daemon).send("POST", "exchanges/%2F/r/publish", message)[0] == 400
    assert channel.bodies("all") == []


def test_a_refused_message_is_not_its_own_duplicate(channel):
    channel.exchange("once", "x-message-deduplication", arguments={"x-cache-size": 10})
    channel.bind_exchange("r", "once")
    channel.call("confirm.select")
    assert outcome(channel, "once", LARGE, headers={"x-deduplication-header": 1}) == "basic.nack"
    unbind_rules(channel)
    assert outcome(channel, "once", LARGE, headers={"x-deduplication-header": 1}) == "basic.ack"
    assert channel.bodies("all") == [LARGE]


def test_dead_letters_and_delayed_messages_wait_until_the_rule_is_gone(start_daemon, connect):
    daemon = start_daemon(FILE + "limits: {paging_budget: 1MiB}")
    channel, api = connect(daemon.address).channel(), Api(daemon)
    bind_rules(channel)
    channel.call("confirm.select")
    channel.exchange("later", "x-delayed-message", durable=True, arguments={"x-delayed-type": "fanout"})
    channel.bind_exchange("r", "later")
    assert outcome(channel, "later", LARGE, headers={"x-delay": 1}) == "basic.nack"

    # By way of a queue, the message is confirmed before anybody knows where it will go.
    channel.queue("via", durable=True, arguments={"x-message-ttl": 0, "x-dead-letter-exchange": "later"})
    assert outcome(channel, "", "d" + LARGE, "via", headers={"x-delay": 1}, delivery_mode=2) == "basic.ack"
    daemon.wait_log("exceed the work limit")
    channel.queue("deep", durable=True, arguments={"x-dead-letter-exchange": "r"})
    bodies = [f"{number}{LARGE}" for number in range(4)]
    for body in bodies:
        assert outcome(channel, "", body, "deep", delivery_mode=2) == "basic.ack"
    eventually(lambda: api("GET", "queues/%2F/deep")["messages_paged_out"] > 0)
    api("PUT", "policies/%2F/expire", {"pattern": "^deep$", "definition": {"message-ttl": 0}})
    channel.await_ready("deep", 0, timeout=60)
    assert channel.bodies("all") == []

    crash(daemon)
    channel = connect(daemon.address).channel()
    unbind_rules(channel)
    channel.await_ready("all", 5, timeout=60)
    assert sorted(channel.bodies("all")) == [*bodies, "d" + LARGE]
    assert channel.bodies("unroutable") == []


def test_a_stream_consumer_is_cancelled_before_the_message(daemon, channel):
    channel.queue("s", durable=True, arguments={"x-queue-type": "stream"})
    channel.call("basic.qos", prefetch_count=10)
    for body in ("first", LARGE, "last"):
        channel.publish("", "s", body)
    rule = "size < 9 OR " + " OR ".join(f"body LIKE '%{'a_' * 60}b{number}%'" for number in range(55))
    channel.consume("s", "reader", arguments={"x-stream-offset": "resume", "x-rule": rule})
    channel.ack(channel.delivery().delivery_tag)
    assert channel.wait("basic.cancel", timeout=120).consumer_tag == "reader"
    daemon.wait_log("consumer 'reader' of stream 's'")
    assert [(it["kind"], it["name"]) for it in findings(daemon)] == [("queue", "s")]
    channel.consume("s", "reader", arguments={"x-stream-offset": "resume"})
    assert [delivery.body.decode() for delivery in channel.deliveries(2)] == [LARGE, "last"]


def test_costly_filters_of_several_streams_do_not_cost_other_consumers_a_message(daemon, channel):
    channel.call("basic.qos", prefetch_count=10)
    channel.exchange("each", "fanout")
    rule = "body < body OR " * 300 + "size > 0"
    for name in "stu":
        channel.bind(channel.queue(name, durable=True, arguments={"x-queue-type": "stream"}), "each")
        channel.consume(name, name, arguments={"x-rule": rule})
    channel.bind("all", "each")
    channel.consume("all", "all")
    for _ in range(2):
        channel.publish("each", "", LARGE)
    assert sorted(it.consumer_tag for it in channel.deliveries(8, timeout=60)) == sorted(["all", *"stu"] * 2)


def test_a_rejected_transient_message_waits_in_its_queue(daemon, channel):
    channel.queue("source", arguments={"x-dead-letter-exchange": "r"})
    channel.publish("", "source", LARGE)
    channel.reject(channel.get_soon("source", no_ack=False).delivery_tag, requeue=False)
    daemon.wait_log("exceed the work limit")
    assert (channel.ready("source"), channel.ready("all")) == (0, 0)
    unbind_rules(channel)
    assert channel.get_soon("all", timeout=60).properties["headers"]["x-first-death-reason"] == "rejected"


def test_a_queue_that_holds_many_waiting_dead_letters_refuses_publishes(channel):
    channel.queue("short", arguments={"x-max-length": 1, "x-dead-letter-exchange": "r"})
    channel.call("confirm.select")
    outcomes = [outcome(channel, "", LARGE, "short") for _ in range(12)]
    assert outcomes == ["basic.ack"] * 10 + ["basic.nack"] * 2
    unbind_rules(channel)
    channel.await_ready("all", 9, timeout=60)
    assert outcome(channel, "", LARGE, "short") == "basic.ack"


def test_rules_that_stay_below_the_limit_but_take_milliseconds_are_named(daemon, connect):
    def slow_exchanges():
        return [it["name"] for it in Api(daemon)("GET", "attention") if it["trouble"] == "slow_rules"]

    channel = connect(daemon.address).channel()
    channel.call("confirm.select")
    assert {outcome(channel, "r", LARGE) for _ in range(10)} == {"basic.ack"}
    assert slow_exchanges() == []
    channel.bind("picky", "r", arguments={"x-rule": " OR ".join(["body<body"] * 100)})
    assert {outcome(channel, "r", LARGE) for _ in range(10)} == {"basic.ack"}
    assert slow_exchanges() == ["r"]
