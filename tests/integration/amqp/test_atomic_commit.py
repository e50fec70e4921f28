"""A commit, and a message with x-require-all, take effect completely or not at all."""
import pytest
from all_protocols import start_node  # noqa: F401
from management import eventually
from shovel_tools import FULL_AT_THREE, fill

# ruff: noqa: F811

pytestmark = pytest.mark.better
TARGETS = ["a", "b", "c", "d"]


@pytest.fixture(params=[1, 4], ids=["one loop", "four loops"])
def node(start_node, request):
    node = start_node(loops=request.param)
    channel = node.amqp()
    for queue in ["jobs", *TARGETS]:
        channel.queue(queue, durable=True)
    channel.queue("small", durable=True, arguments=FULL_AT_THREE)
    fill(channel, "jobs", range(20))
    return node


def depths(node, queues):
    channel = node.amqp()
    return [channel.ready(queue) for queue in queues]


def begin_move(node, targets):
    channel = node.amqp()
    channel.call("tx.select")
    channel.ack(channel.get_soon("jobs", no_ack=False).delivery_tag)
    for queue in targets:
        channel.publish("", queue, delivery_mode=2)
    return channel


def test_a_refused_commit_has_no_effect_and_keeps_no_room(node):
    node.amqp().queue("full", arguments=FULL_AT_THREE | {"x-max-length": 0})
    for last in ("small", "full"):
        begin_move(node, [*TARGETS, *3 * ["small"], last]).refused("tx.commit", 406)
        node.amqp().await_ready("jobs", 20)
        assert depths(node, [*TARGETS, "small"]) == 5 * [0]
    begin_move(node, [*TARGETS, *3 * ["small"]]).call("tx.commit")
    assert depths(node, ["jobs", "a", "small"]) == [19, 1, 3]


def test_a_refused_commit_does_not_count_against_a_delivery_limit(node):
    other = node.amqp()
    other.call("queue.delete", queue="jobs")
    fill(other, other.queue("jobs", durable=True, arguments={"x-queue-type": "quorum", "x-delivery-limit": 1}), [1])
    for _ in range(3):
        begin_move(node, 4 * ["small"]).refused("tx.commit", 406)
        other.await_ready("jobs", 1)


def test_a_commit_is_refused_if_a_required_recipient_is_gone(node):
    channel = begin_move(node, [])
    channel.publish("", "a", headers={"BCC": ["b"], "x-require-all": True})
    channel.call("basic.qos")
    node.amqp().call("queue.delete", queue="b")
    channel.refused("tx.commit", 406)
    node.amqp().await_ready("jobs", 20)
    assert depths(node, ["a"]) == [0]


def test_a_stomp_commit_fails_if_its_ack_came_after_unsubscribe(node):
    client = node.stomp()
    client.call("SUBSCRIBE", id="s", destination="/amq/queue/a", ack="client-individual")
    fill(node.amqp(), "a", [1])
    job = client.message()
    client.call("UNSUBSCRIBE", id="s")
    client.send("BEGIN", transaction="t")
    client.send("ACK", id=job["ack"], transaction="t")
    client.send("SEND", destination="/amq/queue/b", transaction="t")
    client.refused("COMMIT", transaction="t")
    assert depths(node, ["a", "b"]) == [1, 0]


def test_messages_that_a_consumer_takes_need_no_room(node):
    consumer = node.amqp()
    consumer.consume("small")
    begin_move(node, 10 * ["small"]).call("tx.commit")
    assert len(consumer.deliveries(10, timeout=60)) == 10


def test_a_lost_connection_splits_no_commit(node):
    for _ in range(10):
        channel = begin_move(node, TARGETS)
        channel.send("tx.commit")
        channel.connection.reset()
    eventually(lambda: len(node.api("GET", "connections")) == 1)
    node.daemon.stop()
    node.daemon.start()
    left, *moved = depths(node, ["jobs", *TARGETS])
    assert moved == 4 * [20 - left]


def test_a_refused_stomp_commit_has_no_effect(node):
    client = node.stomp()
    client.subscribe("/amq/queue/jobs", ack="client-individual", **{"prefetch-count": 1})
    client.send("BEGIN", transaction="t")
    client.send("ACK", id=client.message()["ack"], transaction="t")
    for queue in [*TARGETS, *4 * ["small"]]:
        client.send("SEND", destination="/amq/queue/" + queue, persistent="true", transaction="t")
    client.refused("COMMIT", transaction="t")
    node.amqp().await_ready("jobs", 20)
    assert depths(node, [*TARGETS, "small"]) == 5 * [0]


@pytest.mark.parametrize("mode", [1, 2])
def test_require_all_reaches_every_queue_or_none_and_keeps_the_order(node, mode):
    channel = node.amqp()
    channel.call("confirm.select")
    for number in range(5):
        channel.publish("", "small", str(number), delivery_mode=mode, headers={"CC": TARGETS, "x-require-all": True})
        channel.publish("", "b", "-", delivery_mode=mode)
    channel.wait("basic.nack", timeout=60, condition=lambda nack: nack.delivery_tag == 9)
    assert ["".join(channel.bodies(queue)) for queue in ("small", "a", "b")] == ["012", "012", "0-1-2---"]


def test_a_router_chooses_for_each_required_key(node):
    channel = node.amqp()
    channel.exchange("router", "x-router", arguments={"x-conflict": "first"})
    for queue, key in zip(TARGETS, "abcc", strict=True):
        channel.bind(queue, "router", key)
    channel.publish("router", "a", headers={"CC": ["b"], "BCC": ["c"], "x-require-all": True})
    assert [channel.ready(queue) for queue in TARGETS] == [1, 1, 1, 0]
