"""Selective consumers, message groups and delayed retries, as docs/consumer-patterns.md describes them."""
import json
import time

import pytest
from management import QUICK_HASHES, Api, eventually

pytestmark = pytest.mark.better

HOUR = 3_600_000
both_types = pytest.mark.parametrize("queue_type", ["classic", "quorum"])


def declare(channel, queue, queue_type="classic", **arguments):
    arguments = {"x-" + key.replace("_", "-"): value for key, value in arguments.items()}
    return channel.queue(queue, durable=True, arguments={"x-queue-type": queue_type} | arguments)


def send(channel, queue, *bodies, **properties):
    """The first letter of a body is its header `key`."""
    for body in bodies:
        channel.publish("", queue, body.encode(), headers={"key": body[0]}, delivery_mode=2, **properties)


def expect(channel, *bodies):
    """Returns the deliveries by their bodies."""
    deliveries = channel.deliveries(len(bodies))
    assert [delivery.body.decode() for delivery in deliveries] == list(bodies)
    return {body: delivery.delivery_tag for body, delivery in zip(bodies, deliveries, strict=True)}


def expect_nothing_else(channel, queue):
    """A later message of another group overtakes all that waits."""
    send(channel, queue, "z")
    channel.ack(expect(channel, "z")["z"])


@pytest.fixture
def api(start_daemon):
    return Api(start_daemon(QUICK_HASHES))


@both_types
def test_a_consumer_gets_what_its_rule_matches_and_the_rest_stays_in_order(channel, name, queue_type):
    queue = declare(channel, name("q"), queue_type)
    send(channel, queue, "a1", "b1", "c1", "a2")
    channel.consume(queue, arguments={"x-rule": "key = 'a'"})
    tags = expect(channel, "a1", "a2")
    send(channel, queue, "b2", "a3")
    expect(channel, "a3")
    channel.reject(tags["a1"])
    expect(channel, "a1")
    assert channel.bodies(queue) == ["b1", "c1", "b2"]


def test_a_rule_reads_the_body_and_a_fast_publisher_cannot_bypass_it(channel, name):
    queue = declare(channel, name("q"))
    channel.consume(queue, no_ack=True, arguments={"x-rule": "body.n >= 98"})
    for number in range(100):
        channel.publish("", queue, json.dumps({"n": number}).encode())
    expect(channel, '{"n": 98}', '{"n": 99}')
    assert channel.ready(queue) == 98


@pytest.mark.parametrize(("rule", "reason"), [("key =", "column 6"), (7, "unacceptable_type")])
def test_an_invalid_rule_is_refused(channel, name, rule, reason):
    queue = declare(channel, name("q"))
    channel.send("basic.consume", queue=queue, arguments={"x-rule": rule})
    refusal = channel.wait("channel.close")
    assert refusal.reply_code == 406
    assert "x-rule" in refusal.reply_text and reason in refusal.reply_text


@both_types
def test_a_group_has_one_unacked_message_and_keeps_its_order_when_a_consumer_dies(connect, channel, name, queue_type):
    queue = declare(channel, name("q"), queue_type, group_by="key")
    send(channel, queue, "a1", "a2", "b1", "b2")
    channel.publish("", queue, b"free")
    channel.await_ready(queue, 5)
    dying = connect().channel()
    dying.consume(queue)
    expect(dying, "a1", "b1", "free")
    assert channel.get(queue) is None
    dying.close()
    channel.await_ready(queue, 5)
    channel.consume(queue)
    tags = expect(channel, "a1", "b1", "free")
    channel.ack(tags["b1"])
    expect(channel, "b2")
    channel.reject(tags["a1"], requeue=False)
    expect(channel, "a2")


def test_group_order_overrides_priorities_and_selectors(channel, name):
    queue = declare(channel, name("q"), group_by="key", max_priority=5)
    send(channel, queue, "a1", priority=0)
    send(channel, queue, "a2", "b1", priority=5)
    channel.consume(queue, arguments={"x-rule": "properties.priority = 5"})
    expect(channel, "b1")
    assert channel.get(queue).body == b"a1"
    expect(channel, "a2")


@both_types
def test_the_wait_grows_with_the_delivery_count_and_the_message_is_unchanged(channel, name, queue_type):
    queue = declare(channel, name("q"), queue_type, delayed_retry_type="all", delayed_retry_min=60,
                    delayed_retry_max=150)
    send(channel, queue, "a1")
    channel.consume(queue)
    delivery = channel.delivery()
    for count, wait_ms in enumerate((60, 120, 150), 1):
        begin = time.monotonic()
        channel.reject(delivery.delivery_tag)
        delivery = channel.delivery()
        # The broker counts in whole milliseconds, from the beginning of its loop iteration.
        assert (time.monotonic() - begin) * 1000 > wait_ms - 30
        assert delivery.properties["headers"] == {"key": "a", "x-delivery-count": count}


@pytest.mark.parametrize(("retry_type", "at_once"), [("failed", ["b"]), ("returned", ["a"]), ("all", []),
                                                     ("disabled", ["a", "b"])])
def test_the_retry_type_says_whether_a_reject_or_a_nack_waits(channel, name, retry_type, at_once):
    queue = declare(channel, name("q"), delayed_retry_type=retry_type, delayed_retry_min=HOUR)
    send(channel, queue, "a", "b")
    channel.reject(channel.get_soon(queue, no_ack=False).delivery_tag)
    tags = {}
    while "b" not in tags:
        message = channel.get_soon(queue, no_ack=False)
        tags[message.body.decode()] = message.delivery_tag
    channel.nack(tags.pop("b"))
    channel.await_ready(queue, 2 - len(tags))
    assert [*tags, *channel.bodies(queue)] == at_once


def test_a_wait_survives_a_crash_holds_back_only_its_group_and_ends_with_its_policy(api, connect):
    policy = {"delayed-retry-type": "all", "delayed-retry-min": HOUR, "group-by": "key"}
    api("PUT", "policies/%2F/keys", {"pattern": "^q$", "apply-to": "classic_queues", "definition": policy})
    channel = connect(api.daemon.address).channel()
    declare(channel, "q")
    send(channel, "q", "a1", "a2")
    channel.consume("q")
    channel.nack(expect(channel, "a1")["a1"])
    expect_nothing_else(channel, "q")
    assert channel.ready("q") == 2
    api.kill_and_start()

    channel = connect(api.daemon.address).channel()
    channel.consume("q")
    expect_nothing_else(channel, "q")
    eventually(lambda: api("GET", "queues/%2F/q").get("messages_delayed") == 1)
    assert api("GET", "queues/%2F/q")["message_groups"] == 1
    assert "1 message waits for a retry" in api("GET", "queues/%2F/q?explain=true")["reason"]
    api("PUT", "policies/%2F/keys", {"pattern": "^q$", "definition": {"group-by": "key"}})
    first = channel.delivery()
    assert (first.body, first.properties["headers"]) == (b"a1", {"key": "a"})
    channel.ack(first.delivery_tag)
    expect(channel, "a2")


def test_the_diagnosis_says_when_messages_match_no_consumer(api, connect):
    channel = connect(api.daemon.address).channel()
    declare(channel, "q")
    send(channel, "q", "b1", "b2", "a1")
    channel.consume("q", arguments={"x-rule": "key = 'a'"})
    channel.ack(expect(channel, "a1")["a1"])
    eventually(lambda: api("GET", "queues/%2F/q?explain=true")["trouble"] == "unmatched")
    queue = api("GET", "queues/%2F/q?explain=true")
    assert queue["messages_unmatched"] == 2
    assert "key = 'a'" in queue["reason"]
    channel.consume("q", no_ack=True)
    expect(channel, "b1", "b2")
    eventually(lambda: api("GET", "queues/%2F/q?explain=true")["trouble"] == "")


def test_the_diagnosis_does_not_blame_the_standby_of_a_single_active_consumer(api, connect):
    channel = connect(api.daemon.address).channel()
    declare(channel, "q", single_active_consumer=True)
    send(channel, "q", "b1")
    for key in "ab":
        channel.consume("q", arguments={"x-rule": f"key = '{key}'"})
    eventually(lambda: "not match the single active consumer" in api("GET", "queues/%2F/q?explain=true")["reason"])


def test_a_header_with_a_prefix_is_refused_as_the_group_field(channel, name):
    channel.send("queue.declare", queue=name("q"), arguments={"x-group-by": "headers.key"})
    assert channel.wait("channel.close").reply_code == 406


def test_a_rule_with_wrong_quotes_is_logged_once_with_its_correction(api, connect):
    channel = connect(api.daemon.address).channel()
    declare(channel, "q")
    for rule in ('key = "a"', 'key = "a"', "x-key = 'a'"):
        channel.consume("q", arguments={"x-rule": rule})
    assert api.daemon.wait_log('write "x-key"').count("write 'a' for text") == 1


def test_a_backlog_on_the_disk_blocks_nobody_and_keeps_its_order_through_a_crash(start_daemon, connect):
    api = Api(start_daemon(QUICK_HASHES + "limits: {paging_budget: 1MiB}\n"))
    channel = connect(api.daemon.address).channel()
    declare(channel, "q", delivery_limit=5)
    bodies = [f"{'a' if number % 20 == 0 else 'b'}{number:04}".ljust(4000) for number in range(2000)]
    send(channel, "q", *bodies)
    eventually(lambda: api("GET", "queues/%2F/q").get("messages_paged_out", 0) > 1000)
    tag = channel.consume("q", arguments={"x-rule": "key = 'a'"})
    tags = expect(channel, *bodies[::20])
    channel.cancel(tag)
    for body in bodies[::40]:
        channel.reject(tags[body])
    channel.await_ready("q", 1950)
    api.kill_and_start()
    channel = connect(api.daemon.address).channel()
    channel.consume("q", no_ack=True)
    expect(channel, *bodies)


@pytest.mark.parametrize("key", [7, 'a "é"', True])
def test_a_large_body_keeps_its_place_in_its_group(channel, name, key):
    queue = declare(channel, name("q"), group_by="body.to[1].id")
    filler = {"to": [0, {"id": 0}], "text": '"]},\\' + "x" * 1_100_000}
    for step, value, before in (("1", key, 0), ("2", key, filler), ("3", key, 0), ("other", 0, filler)):
        channel.publish("", queue, json.dumps({"é": before, "to": [[1, 2], {"id": value}]}, indent=1), type=step)
    channel.publish("", queue, '{"a": [{"' + "\\" * 1_100_001, type="cut off")
    channel.consume(queue)
    free = channel.deliveries(3)
    assert [delivery.properties["type"] for delivery in free] == ["1", "other", "cut off"]
    channel.ack(free[0].delivery_tag)
    assert channel.delivery().properties["type"] == "2"
    expect_nothing_else(channel, queue)


@both_types
def test_a_rule_sees_the_delivery_count(channel, name, queue_type):
    queue = declare(channel, name("q"), queue_type, group_by="key")
    send(channel, queue, "a1", "b1")
    channel.consume(queue, arguments={"x-rule": """key = 'a' AND "x-delivery-count" = 2"""})
    for _ in range(2):
        channel.reject(channel.get_soon(queue, no_ack=False).delivery_tag, requeue=True)
    expect(channel, "a1")


def test_groups_that_keep_no_order_are_reported(api, connect):
    channel = connect(api.daemon.address).channel()
    channel.consume(declare(channel, "q"), no_ack=True)
    api("PUT", "policies/%2F/keys", {"pattern": "^q$", "definition": {"group-by": "correlation_id"}})
    send(channel, "q", "a1", "a2", correlation_id="order")
    eventually(lambda: api("GET", "queues/%2F/q").get("messages_ungrouped") == 2)
    reason = api("GET", "queues/%2F/q?explain=true")["reason"]
    assert "write properties.correlation_id" in reason and "1 consumer uses automatic acknowledgement" in reason
    api.daemon.wait_log("x-group-by field correlation_id")
    api.daemon.wait_log("a consumer with automatic acknowledgement")


def test_the_blocked_key_is_shown_to_users_who_may_read_the_queue(api, connect):
    channel = connect(api.daemon.address).channel()
    send(channel, declare(channel, "q", group_by="key"), "a1", "b1", "a2", "b2", "b3", "c1")
    channel.consume("q")
    expect(channel, "a1", "b1", "c1")
    assert "'b' has the longest backlog: 2 messages" in api("GET", "queues/%2F/q?explain=true")["reason"]
    assert [row["group"] for row in api("GET", "queues/%2F/q/unacked")] == ["a", "b", "c"]
    watcher = api.add_user("watcher", "monitoring", {"configure": "^$", "write": "^$", "read": "^$"})
    assert "'b'" not in watcher("GET", "queues/%2F/q?explain=true")["reason"]
    assert [row.get("group") for row in watcher("GET", "queues/%2F/q/unacked")] == [None] * 3
