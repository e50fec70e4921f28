"""Dead letters and delayed messages that come back to an exchange, and the counts of those that get lost."""
import pytest
from management import QUICK_HASHES, Api, eventually

pytestmark = pytest.mark.better

TYPE = "x-message-deduplication"
CACHE = {"x-cache-size": 100, "x-cache-persistence": "disk"}
KEEPS = {"x-queue-type": "quorum", "x-dead-letter-strategy": "at-least-once", "x-overflow": "reject-publish"}


def put(channel, exchange, key, body, value="v", mode=2, headers=None):
    channel.publish(exchange, key, body, delivery_mode=mode,
                    headers={"x-deduplication-header": value} | (headers or {}))


@pytest.fixture
def queue(channel):
    return channel.queue(exclusive=True)


@pytest.fixture
def once(channel, name):
    return channel.exchange(name("once"), TYPE, durable=True, arguments=CACHE)


@pytest.mark.parametrize("arguments", [{}, KEEPS, {"x-message-deduplication": True}])
@pytest.mark.parametrize("way", ["direct", "binding", "alternate", "delay"])
def test_a_retry_is_no_duplicate_but_a_resend_is(channel, name, once, way, arguments):
    back = once if way == "direct" else name("back")
    if way == "alternate":
        channel.exchange(back, arguments={"alternate-exchange": once})
    elif way != "direct":
        channel.exchange(back, "x-delayed-message" if way == "delay" else "fanout",
                         arguments={"x-delayed-type": "fanout"})
        channel.bind_exchange(once, back)
    queue = channel.queue(name("q"), durable=True, arguments=arguments | {"x-dead-letter-exchange": back})
    channel.bind(queue, once)
    put(channel, once, "", b"original", headers={"x-delay": 1} if way == "delay" else None)
    for _ in range(3):
        channel.reject(channel.get_soon(queue, no_ack=False).delivery_tag, requeue=False)
    assert channel.get_soon(queue).body == b"original"
    put(channel, once, "", b"resend")
    put(channel, once, "", b"other", value="w")
    assert channel.get_soon(queue).body == b"other"


def test_two_messages_that_die_are_still_duplicates(channel, once, queue):
    channel.bind(queue, once)
    dying = channel.queue(exclusive=True, arguments={"x-message-ttl": 0, "x-dead-letter-exchange": once})
    for value in "aab":
        put(channel, "", dying, value, value)
    assert [channel.get_soon(queue).body for _ in range(2)] == [b"a", b"b"]


def test_a_message_passes_again_after_its_delay(channel, name, once, queue):
    later = channel.exchange(name("later"), "x-delayed-message", arguments={"x-delayed-type": "fanout"})
    due = channel.exchange(name("due"), "headers")
    for destination, source in ((later, once), (once, later), (due, once)):
        channel.bind_exchange(destination, source)
    channel.bind(queue, due, arguments={"x-match": "all-with-x", "x-delay": -1})
    for value in "aab":
        put(channel, once, "", value, value, headers={"x-delay": 1})
    assert [channel.get_soon(queue).body for _ in range(2)] == [b"a", b"b"]


@pytest.mark.parametrize(("kind", "expected"), [("classic", ["0", "2"]), ("quorum", ["0"])])
def test_only_a_stored_original_stands_in_for_a_persistent_message(channel, name, once, kind, expected):
    queue = channel.queue(name("q"), durable=True, arguments={"x-queue-type": kind})
    channel.bind(queue, once)
    channel.call("confirm.select")
    for number, mode in enumerate((1, 1, 2, 2, 1)):
        put(channel, once, "", str(number), mode=mode)
    channel.wait("basic.ack", condition=lambda it: it.delivery_tag == 5)
    assert channel.bodies(queue) == expected


def test_long_values_are_told_apart_and_survive_restarts(start_daemon, connect):
    daemon = start_daemon(QUICK_HASHES)
    for ends, expected in (("aab", ["a", "b"]), ("abc", ["c"])):
        channel = connect(daemon.address).channel()
        channel.bind(channel.queue("q", durable=True), channel.exchange("once", TYPE, durable=True, arguments=CACHE))
        channel.call("confirm.select")
        for end in ends:
            put(channel, "once", "", end, "x" * 8000 + end)
            channel.wait("basic.ack")
        assert channel.bodies("q") == expected
        channel.connection.close()
        daemon.stop()
        daemon.start()


@pytest.mark.parametrize("arguments", [{}, KEEPS])
def test_the_alternate_exchange_keeps_a_step_at_its_delivery_limit(channel, name, queue, arguments):
    rest = channel.exchange(name("rest"), "fanout")
    channel.bind(queue, rest)
    steps = channel.exchange(name("steps"), "x-routing-slip", arguments={"alternate-exchange": rest})
    step = channel.queue(name("step"), durable=True,
                         arguments=arguments | {"x-delivery-limit": 0, "x-dead-letter-exchange": steps})
    channel.bind(step, steps, "step")
    channel.publish(steps, "end", b"order", headers={"x-routing-slip": ["step"]})
    for requeue in (False, True):
        channel.reject(channel.get_soon(step, no_ack=False).delivery_tag, requeue=requeue)
    assert channel.get_soon(queue).properties["headers"]["x-last-death-reason"] == "delivery_limit"
    assert channel.ready(step) == channel.ready(queue) == 0


def test_a_redriven_message_that_dies_at_once_is_no_duplicate(start_daemon, connect):
    daemon = start_daemon(QUICK_HASHES)
    channel = connect(daemon.address).channel()
    channel.queue("dead", durable=True, arguments={"x-message-deduplication": True})
    channel.queue("q", durable=True,
                  arguments={"x-message-ttl": 0, "x-dead-letter-exchange": "", "x-dead-letter-routing-key": "dead"})
    put(channel, "", "q", b"only")
    channel.await_ready("dead", 1)
    assert Api(daemon)("POST", "queues/%2F/dead/redrive", {})["done"] == 1
    channel.await_ready("dead", 1)
    put(channel, "", "dead", b"resend")
    assert channel.bodies("dead") == ["only"]


@pytest.mark.parametrize("mode", [1, 2])
def test_a_letter_that_misses_some_of_its_queues_is_counted_once(start_daemon, connect, mode):
    daemon = start_daemon(QUICK_HASHES)
    channel, api = connect(daemon.address).channel(), Api(daemon)
    channel.queue("free", durable=True)
    for full in ("a", "b"):
        channel.queue(full, durable=True, arguments={"x-max-length": 0, "x-overflow": "reject-publish"})
    # Each queue has the name of the reason that it is to count.
    cases = {"overflow": ["a", "b", "free"], "dead_letter_cycle": ["dead_letter_cycle", "free"], "unroutable": []}
    for reason, targets in cases.items():
        channel.exchange(reason, "fanout")
        channel.queue(reason, durable=True, arguments={"x-message-ttl": 0, "x-dead-letter-exchange": reason})
        for target in targets:
            channel.bind(target, reason)
        channel.publish("", reason, b"x", delivery_mode=mode)
    channel.await_ready("free", 2)

    def counted(queue):
        return {reason: n for reason, n in api("GET", f"queues/%2F/{queue}").get("discarded", {}).items() if n}

    eventually(lambda: all(counted(reason) == {reason: 1} for reason in cases))


def test_a_transaction_replaces_a_message_with_its_duplicate(channel, name):
    queue = channel.queue(name("q"), durable=True, arguments={"x-message-deduplication": True})
    put(channel, "", queue, b"old")
    channel.call("tx.select")
    channel.ack(channel.get_soon(queue, no_ack=False).delivery_tag)
    put(channel, "", queue, b"new")
    put(channel, "", queue, b"duplicate")
    channel.call("tx.commit")
    assert channel.get(queue).body == b"new"
    assert channel.ready(queue) == 0
