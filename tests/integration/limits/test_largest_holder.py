"""When memory or disk space is short, the largest holder pays, and the alarm names it."""
import itertools

import pytest
from all_protocols import configuration, start_node  # noqa: F401
from amqp_codec import FRAME_METHOD, frame, method_payload
from amqp_wire import ClosedByBroker
from limit_tools import keep, publish_many, resident_mib
from management import EVERYTHING, Api, eventually

# ruff: noqa: F811

pytestmark = pytest.mark.better
MEBIBYTE = b"x" * 2**20
TEAMS = {
    "vhosts": ["/", "a", "b"],
    "users": [{"name": "guest", "password": "guest", "tags": ["administrator"]},
              {"name": "b", "password": "guest", "tags": ["management"]}],
    "permissions": [{"user": user, "vhost": vhost} | EVERYTHING
                    for user, vhost in [("guest", "/"), ("guest", "a"), ("guest", "b"), ("b", "b")]],
}


def set_limits(node, answer="configuration reloaded", **limits):
    node.daemon.reload(configuration(limits=limits, **TEAMS), answer)


def finding(api, trouble):
    return next((it for it in api("GET", "attention") if it["trouble"] == trouble), None)


@pytest.fixture
def tight(start_node):
    """A broker with 100 messages in the queue 'work' of vhost a, and half of its watermark left."""
    node = start_node(**TEAMS)
    channel = node.amqp(vhost="a")
    publish_many(channel, "", keep(channel, "work"), b"job", 100)
    node.watermark = int(resident_mib(node.daemon) * 2)
    set_limits(node, memory_watermark=f"{node.watermark}MiB")
    return node


def repeat(channel, method, arguments):
    """Sends the method until the broker refuses it."""
    for start in itertools.count(0, 50):
        channel.connection.send(b"".join(
            frame(FRAME_METHOD, channel.number, method_payload(method, nowait=True, **arguments(number)))
            for number in range(start, start + 50)))
        channel.sync()


def leak_channels(node):
    while True:
        connection = node.amqp(vhost="a").connection
        connection.send(b"".join(frame(FRAME_METHOD, number, method_payload("channel.open"))
                                 for number in range(2, 500)))
        connection.channel(500)


def leak_bindings(node):
    repeat(node.amqp(vhost="a"), "queue.bind", lambda number: {
        "queue": "work", "exchange": "amq.headers", "arguments": {"id": f"{number:020000}"}})


def leak_queues(node):
    repeat(node.amqp(vhost="a"), "queue.declare", lambda number: {
        "queue": f"{number}", "arguments": {"id": "x" * 10_000}})


@pytest.mark.memory
@pytest.mark.parametrize(("leak", "kind", "category"), [
    (leak_channels, "channels", "connection_channels"), (leak_bindings, "bindings", "mnesia"),
    (leak_queues, "queues", "queue_procs")])
def test_a_leak_is_refused_and_others_continue(tight, leak, kind, category):
    with pytest.raises(ClosedByBroker, match=rf"memory is short, and vhost 'a' holds about \d+ MiB in \d+ {kind}"):
        leak(tight)
    assert resident_mib(tight.daemon) < tight.watermark * 1.125
    other = tight.amqp(vhost="b")
    other.exchange("x")
    other.bind(other.queue("q"), "x")
    publish_many(other, "x", "", b"news", 10)
    consumer = tight.amqp(vhost="a")
    consumer.consume(keep(consumer, "work"), no_ack=True)
    consumer.deliveries(100)
    assert kind in finding(tight.api, "memory_near")["text"]
    assert tight.api("GET", "nodes?memory=true")[0]["memory"][category] > tight.watermark * 2**20 / 5


@pytest.mark.memory
def test_idle_connections_make_way_for_a_consumer(tight):
    padding = {"padding": "x" * 3000}
    connections = []
    while "this idle connection is closed" not in tight.daemon.output() or not finding(tight.api, "objects_refused"):
        channel = tight.amqp(vhost="a")
        for _ in range(30):
            channel.consume("work", arguments=padding | {"x-priority": -1, "x-rule": "never = 1"})
        connections.append(channel.connection)
    assert "new objects are refused: memory is short, and vhost 'a'" in tight.daemon.output()
    worker = tight.amqp(vhost="a")
    worker.call("basic.qos", prefetch_count=1)
    worker.consume("work")
    for _ in range(150):
        tight.amqp(vhost="a").consume("work", arguments={"x-rule": "never = 1"})
    for _ in range(100):
        worker.ack(worker.delivery().delivery_tag)
    connections[0].check()


def begin(node, vhost, mebibytes, channel=None):
    channel = channel or node.amqp(vhost=vhost)
    channel.call("tx.select")
    for _ in range(mebibytes):
        channel.publish("amq.topic", "t", MEBIBYTE)
    channel.sync()
    return channel


@pytest.fixture
def node(start_node):
    """Transactions may take 64 MiB, and the smaller ones 8 MiB more."""
    return start_node(limits={"memory_watermark": "128MiB"}, **TEAMS)


@pytest.mark.memory
@pytest.mark.parametrize("is_same_connection", [False, True])
def test_a_large_idle_transaction_is_rolled_back_for_a_smaller_one(node, is_same_connection):
    large = begin(node, "a", 63)
    begin(node, "b", 5).call("tx.commit")
    large.sync()
    begin(node, "b", 20, is_same_connection and large.connection.channel()).call("tx.commit")
    assert "is rolled back" in large.closed_with(406, method="basic.publish").reply_text
    large.connection.check()


@pytest.mark.memory
def test_the_transactions_of_a_vhost_count_as_one_holder(node):
    many = [begin(node, "a", 6) for _ in range(10)]
    begin(node, "b", 20).call("tx.commit")
    node.daemon.wait_log("is rolled back")
    committed = 0
    for channel in many:
        try:
            committed += bool(channel.call("tx.commit"))
        except ClosedByBroker:
            continue
    assert 6 <= committed < 10


@pytest.mark.memory
def test_a_memory_alarm_names_the_holder_to_those_who_may_see_it(node):
    set_limits(node, "memory alarm", memory_watermark="1MiB")
    assert "No vhost holds much" in finding(node.api, "memory")["text"]
    node.amqp(vhost="a").queue("allowed")
    set_limits(node, memory_watermark="128MiB")
    begin(node, "a", 20)
    set_limits(node, "memory alarm", memory_watermark="1MiB")
    text = finding(node.api, "memory")["text"]
    assert "vhost 'a' holds 21 MB in open transactions (connection '127.0.0.1:" in text and "consumed" not in text
    hidden = finding(Api(node.daemon, "b"), "memory")["text"]
    assert "another vhost holds 21 MB in open transactions." in hidden


@pytest.mark.memory
def test_a_memory_alarm_names_a_queue_whose_messages_wait_for_a_retry(start_node):
    node, count = start_node(limits={"paging_budget": "1MiB"}, **TEAMS), 50_000
    channel = node.amqp(vhost="a")
    channel.call("queue.declare", queue="retries", durable=True,
                 arguments={"x-delayed-retry-type": "all", "x-delayed-retry-min": 3_600_000})
    publish_many(channel, "", "retries", b"job", count)
    channel.consume("retries")
    channel.deliveries(count)
    channel.connection.close()

    def are_on_disk():
        queue = node.api("GET", "queues/a/retries")
        return queue["messages_ready"] == count and queue["messages_ram"] < 500

    eventually(are_on_disk)
    set_limits(node, "memory alarm", memory_watermark="1MiB", paging_budget="1MiB")
    assert "in messages (queue 'retries'" in finding(node.api, "memory")["text"]


def test_a_disk_alarm_names_the_largest_queues(start_node):
    node = start_node(**TEAMS)
    for vhost, name, size, count in [("b", "many", 10, 500), ("a", "small", 10**5, 10), ("a", "large", 10**5, 30)]:
        channel = node.amqp(vhost=vhost)
        publish_many(channel, "", keep(channel, name), b"x" * size, count)
    set_limits(node, "disk alarm, largest holders: vhost 'a' holds 3907 KiB", disk_free_limit="4000000TiB")
    assert ("vhost 'a' holds 4 MB in messages (queue 'large': 3 MB, queue 'small': 1 MB); vhost 'b' holds 5 kB"
            in finding(node.api, "disk")["text"])
    backlogs = [it for it in node.api("GET", "attention") if it["kind"] == "queue"]
    assert [it["name"] for it in backlogs] == ["large", "small", "many"]
    assert backlogs[0]["text"].endswith("Its messages take 3 MB.")
