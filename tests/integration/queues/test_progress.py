"""Work keeps flowing: past a message that keeps failing, through retry loops, and while a backlog is moved."""
from concurrent.futures import ThreadPoolExecutor

import pytest
from management import QUICK_HASHES, Api, eventually
from shovel_tools import await_state, put_shovel, uri_of

QUORUM = {"x-queue-type": "quorum"}
GOOD = ["good1", "good2", "good3"]


@pytest.fixture
def api(start_daemon):
    return Api(start_daemon(QUICK_HASHES))


def to(queue, **arguments):
    return {"x-dead-letter-exchange": "", "x-dead-letter-routing-key": queue} | \
        {"x-" + key.replace("_", "-"): value for key, value in arguments.items()}


def handled(channel, queue, bodies=("bad", *GOOD), count=26, by_get=False):
    """The first deliveries to a worker with prefetch 1 that requeues the bad messages."""
    for body in bodies:
        channel.publish("", queue, body, headers={"key": 1})
    channel.await_ready(queue, len(bodies))
    channel.call("basic.qos", prefetch_count=1)
    if not by_get:
        channel.consume(queue)
    seen = []
    for _ in range(count):
        message = channel.get(queue, no_ack=False) if by_get else channel.delivery()
        seen.append(message.body.decode())
        (channel.nack if seen[-1].startswith("bad") else channel.ack)(message.delivery_tag)
    return seen


@pytest.mark.parametrize("by_get", [False, True])
def test_a_failing_message_gives_way_after_20_returns_and_stays(channel, name, by_get):
    queue = channel.queue(name(), durable=True, arguments=QUORUM)
    assert handled(channel, queue, by_get=by_get) == ["bad"] * 20 + GOOD + ["bad"] * 3


def test_two_failing_messages_do_not_just_take_turns(channel, name):
    queue = channel.queue(name(), durable=True, arguments=QUORUM | {"x-delivery-limit": -1})
    assert handled(channel, queue, ("bad1", "bad2", *GOOD), 47)[40:] == GOOD + ["bad1", "bad2"] * 2


@pytest.mark.parametrize("arguments", [
    {}, QUORUM | {"x-group-by": "key"}, QUORUM | {"x-single-active-consumer": True}, QUORUM | {"x-delivery-limit": 99}])
def test_these_queues_keep_their_order(channel, name, arguments):
    assert set(handled(channel, channel.queue(name(), durable=True, arguments=arguments))) == {"bad"}


def test_a_policy_selects_the_strict_order_and_a_restart_changes_neither(api, connect):
    api("PUT", "policies/%2F/p", {"pattern": "^strict", "definition": {"requeue-order": "strict"}})
    for queue in ("strict", "usual"):
        connect(api.daemon.address).channel().queue(queue, durable=True, arguments=QUORUM)
    api.kill_and_start()
    assert "good1" in handled(connect(api.daemon.address).channel(), "usual")
    assert set(handled(connect(api.daemon.address).channel(), "strict")) == {"bad"}


@pytest.mark.parametrize("through_shovel", [False, True])
def test_deaths_that_a_client_publishes_again_form_no_cycle(api, connect, through_shovel):
    channel, headers = connect(api.daemon.address).channel(), {}
    for queue, arguments in {"entry": {}, "long": to("short", message_ttl=2), "short": to("work", message_ttl=1),
                             "work": {}}.items():
        channel.queue(queue, durable=True, arguments=arguments)
    put_shovel(api, src_queue="entry", dest_queue="long")
    for attempt in (1, 2, 3):
        channel.publish("", "entry" if through_shovel else "long", b"task", headers=headers)
        headers = channel.get_soon("work", timeout=60).properties["headers"]
        assert [death["count"] for death in headers["x-death"]] == [attempt] * 2
        assert "x-leveret-republished-deaths" not in headers


@pytest.mark.parametrize("is_remote", [False, True])
def test_a_cycle_through_a_shovel_ends(api, connect, is_remote):
    channel = connect(api.daemon.address).channel()
    for queue, arguments in {"a": to("b", message_ttl=1), "b": to("c", message_ttl=1), "c": {}}.items():
        channel.queue(queue, durable=True, arguments=arguments)
    put_shovel(api, src_queue="c", dest_queue="a", dest_uri=uri_of(api.daemon.address) if is_remote else "amqp://")
    await_state(api, "running")
    channel.publish("", "a", b"m")
    eventually(lambda: api("GET", "queues/%2F/a").get("discarded", {}).get("dead_letter_cycle"))


def test_the_diagnosis_names_a_cycle(api, connect):
    channel = connect(api.daemon.address).channel()
    arguments = QUORUM | to("q", message_ttl=1, overflow="reject-publish", dead_letter_strategy="at-least-once")
    channel.publish("", channel.queue("q", durable=True, arguments=arguments), b"m")
    eventually(lambda: "dead-letter cycle" in str(api("GET", "attention")))


def test_each_message_is_either_consumed_or_moved_once(api, connect):
    channel, count = connect(api.daemon.address).channel(), 4000
    for queue in ("q", "to"):
        channel.queue(queue, durable=True)
    for _ in range(count):
        channel.publish("", "q", b"m", delivery_mode=2)
    channel.await_ready("q", count)
    consumed = 0
    with ThreadPoolExecutor() as pool:
        move = pool.submit(api, "POST", "queues/%2F/q/move", {"destination": "to"})
        while channel.get("q"):
            consumed += 1
    assert move.result()["done"] == channel.ready("to") == count - consumed


def test_rejections_beyond_the_window_survive_a_deletion_and_a_kill(start_daemon, connect):
    api = Api(start_daemon(QUICK_HASHES + "limits: {memory_watermark: 2GiB}\nloops: 16\n"))
    channel, count = connect(api.daemon.address).channel(), 40
    channel.queue("dead", durable=True)
    channel.queue("q", durable=True, arguments=to("dead"))
    for _ in range(count):
        channel.publish("", "q", bytes(500_000), delivery_mode=2)
    channel.consume("q")
    channel.nack(channel.deliveries(count)[-1].delivery_tag, multiple=True, requeue=False)
    channel.call("queue.delete", queue="q")
    api.kill_and_start()
    assert connect(api.daemon.address).channel().ready("dead") == count


def test_a_purged_group_is_kept_in_its_order(start_daemon, connect):
    channel = connect(start_daemon(QUICK_HASHES + "discarded: {max_bytes: 10MiB}\n").address).channel()
    channel.queue("q", durable=True, arguments={"x-max-priority": 5, "x-group-by": "key"})
    for priority in range(4):
        channel.publish("", "q", str(priority), priority=priority, headers={"key": 1})
    channel.call("queue.purge", queue="q")
    assert channel.bodies("leveret.discarded") == ["0", "1", "2", "3"]


def test_the_api_reports_delivery_limits_as_rabbitmq_4_does(start_daemon):
    api = Api(start_daemon(QUICK_HASHES + "compatibility: {quorum_queues: rabbitmq_4}\n"))
    api("PUT", "policies/%2F/p", {"pattern": "^q$", "definition": {"delivery-limit": -1}})
    api("PUT", "queues/%2F/q", {"durable": True, "arguments": QUORUM})
    assert api("GET", "overview")["rabbitmq_version"].startswith("4.")
    assert api("GET", "queues/%2F/q")["delivery_limit"] == "unlimited"
