"""Group concurrency, delivery rates and exponential backoff, as docs/consumer-patterns.md describes them."""
import contextlib
import subprocess
import time

import pytest
import stomp_wire
from daemon import binary
from management import Api, eventually

pytestmark = pytest.mark.better

GROUPED = {"x-group-by": "key"}
RETRIES = {"x-delayed-retry-type": "all", "x-delayed-retry-min": 10}
ONCE_IN_HOURS = 0.0001


@pytest.fixture
def api(start_daemon):
    return Api(start_daemon(stomp_wire.configuration(limits={"paging_budget": "1MiB"})))


def send(channel, *bodies):
    """The first letter of a body is its header `key`."""
    for body in bodies:
        channel.publish("", "q", body.encode(), headers={"key": body[0]}, delivery_mode=2)


def receive(channel, count):
    return [delivery.body.decode().strip() for delivery in channel.deliveries(count)]


def set_policy(api, definition):
    api("PUT", "policies/%2F/p", {"pattern": "^q$", "definition": definition})


def wait_reason(api, text):
    eventually(lambda: text in api("GET", "queues/%2F/q?explain=true")["reason"])


def groups(api, query=""):
    return [(it["key"], it["messages_ready"], it["messages_unacknowledged"],
             [by["consumer_tag"] for by in it["holders"]])
            for it in api("GET", "queues/%2F/q/groups" + query)["groups"]]


@pytest.mark.parametrize(("key", "value", "others"), [
    ("x-group-concurrency", -1, GROUPED), ("x-group-concurrency", 1.5, GROUPED), ("x-group-concurrency", 2, {}),
    ("x-delivery-rate", 0, {}), ("x-delivery-rate", -0.5, {}), ("x-delivery-rate", "5", {}),
    ("x-delivery-rate", True, {}), ("x-delivery-rate", 5, {"x-queue-type": "stream"}),
    ("x-delayed-retry-backoff", "cubic", RETRIES | {"x-delayed-retry-max": 99}),
    ("x-delayed-retry-backoff", "exponential", RETRIES)])
def test_a_value_that_is_invalid_or_would_be_ignored_is_refused(channel, name, key, value, others):
    channel.send("queue.declare", queue=name("q"), durable=True, arguments={key: value} | others)
    refusal = channel.wait("channel.close")
    assert refusal.reply_code == 406 and key in refusal.reply_text


def test_a_small_group_does_not_wait_behind_a_backlog_on_the_disk_after_a_restart(api, connect):
    channel = connect(api.daemon.address).channel()
    channel.queue("q", durable=True, arguments=GROUPED | {"x-group-concurrency": 0})
    backlog = [f"a{number}".ljust(4000) for number in range(1000)]
    send(channel, *backlog[:500], "b0", "b1", *backlog[500:])
    eventually(lambda: channel.ready("q") == 1002)
    eventually(lambda: api("GET", "queues/%2F/q")["messages_paged_out"] > 600)
    api.daemon.stop()
    api.daemon.start()
    eventually(lambda: api("GET", "queues/%2F/q").get("message_groups") == 2)
    assert groups(api) == [("a", 1000, 0, []), ("b", 2, 0, [])]
    channel = connect(api.daemon.address).channel()
    channel.call("basic.qos", prefetch_count=6)
    channel.consume("q")
    assert receive(channel, 6) == ["a0", "b0", "a1", "b1", "a2", "a3"]


def test_a_policy_changes_the_limit_of_a_running_queue_and_the_groups_are_listed(api, connect):
    channel = connect(api.daemon.address).channel()
    channel.queue("q", durable=True, arguments=GROUPED)
    send(channel, "a1", "a2", "a3", "a4", "b1")
    channel.publish("", "q", b"no key")
    eventually(lambda: groups(api) == [("a", 4, 0, []), (None, 1, 0, []), ("b", 1, 0, [])])
    channel.call("basic.consume", queue="q", consumer_tag="worker")
    assert receive(channel, 3) == ["a1", "b1", "no key"]
    for limit in (2, 3):
        set_policy(api, {"group-concurrency": limit})
        assert receive(channel, 1) == [f"a{limit}"]
        wait_reason(api, f"limit of {limit} unacked messages")
    eventually(lambda: groups(api, "?count=1") == [("a", 1, 3, ["worker"])])
    listed = subprocess.check_output(
        [binary().with_name("leveretctl"), "--data-dir", api.daemon.data, "list_groups", "q", "b", "-s"], text=True)
    assert listed.startswith("b\t0\t1\t") and "\tworker on 127.0.0.1:" in listed
    watcher = api.add_user("watcher", "monitoring", {"configure": "^$", "write": "^$", "read": "^$"})
    assert watcher.send("GET", "queues/%2F/q/groups")[0] == 401


def test_an_operator_policy_caps_the_concurrency_and_never_raises_it(api, connect):
    api("PUT", "operator-policies/%2F/cap", {"pattern": "^q$", "definition": {"group-concurrency": 2}})
    channel = connect(api.daemon.address).channel()
    channel.queue("q", durable=True, arguments=GROUPED)
    send(channel, "a1", "a2", "a3")
    channel.consume("q")
    assert receive(channel, 1) == ["a1"]
    wait_reason(api, "limit of 1 unacked message")
    set_policy(api, {"group-concurrency": 3})
    assert receive(channel, 1) == ["a2"]
    wait_reason(api, "limit of 2 unacked messages")


def test_why_names_a_full_prefetch_and_a_retry_policy_that_misses_classic_queues(api, connect):
    set_policy(api, {"delayed-retry-type": "all", "delayed-retry-min": 10, "delayed-retry-max": 99,
                     "delayed-retry-backoff": "exponential"})
    channel = connect(api.daemon.address).channel()
    channel.queue("q", durable=True)
    send(channel, "a1", "a2")
    channel.call("basic.qos", prefetch_count=1)
    channel.consume("q")
    wait_reason(api, "1 unacked message (prefetch 1)")
    wait_reason(api, "apply-to: classic_queues")


def test_a_rate_holds_for_every_way_to_take_a_message_until_its_policy_changes(api, connect):
    set_policy(api, {"delivery-rate": ONCE_IN_HOURS, "group-concurrency": 1})
    with contextlib.closing(stomp_wire.Client(api.daemon)) as stomp:
        stomp.connect()
        stomp.subscribe("/queue/q", x_delivery_rate=40.5)
        channel = connect(api.daemon.address).channel()
        send(channel, *"abcdef")
        assert stomp.bodies(1) == ["a"]
        eventually(lambda: channel.ready("q") == 5)
        assert channel.get("q") is None
        assert api("POST", "queues/%2F/q/get", {"count": 1, "ackmode": "ack_requeue_false", "encoding": "auto"}) == []
        wait_reason(api, "delivery rate of 0.0001 per second")
        wait_reason(api, "group-concurrency has no effect")
        api("DELETE", "policies/%2F/p")
        assert stomp.bodies(5) == list("bcdef")


def test_exponential_waits_double(channel, name):
    arguments = RETRIES | {"x-delayed-retry-max": 1000, "x-delayed-retry-backoff": "exponential"}
    queue = channel.queue(name("q"), arguments=arguments)
    begin = time.monotonic()
    channel.consume(queue)
    channel.publish("", queue, b"job")
    for _ in range(5):
        channel.reject(channel.deliveries(1)[0].delivery_tag)
    channel.deliveries(1)
    assert time.monotonic() - begin > 0.3
