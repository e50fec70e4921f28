"""Non-durable objects survive every change of leader, and transient messages survive a planned one."""
import pytest
from nodes import PATIENCE, body_of, connect, eventually

HOUR_MS = 3_600_000
PAGES = "limits: {paging_budget: 1MiB}"


@pytest.fixture
def steady(unstarted):
    """A cluster in which a stalled process causes no election, which would lose transient messages."""
    first, *others = unstarted.configure(PAGES).nodes
    unstarted.election_timeout = "10s"
    # The first node keeps its short timeout until it has won the first election.
    unstarted.configure(PAGES, nodes=others).start().configure(PAGES)
    first.stop()
    first.start()
    return unstarted


def channel_of(cluster):
    return connect(cluster.settle().leader().address).channel()


def send(cluster, exchange, key, count, size=10, properties=lambda number: {}):
    channel = connect(cluster.leader().address).channel()
    channel.call("confirm.select")
    for number in range(count):
        channel.publish(exchange, key, body_of(number, size), **properties(number))
    while channel.wait("basic.ack", timeout=PATIENCE).delivery_tag < count:
        pass
    channel.connection.close()


def take_all(channel, queue):
    count = channel.ready(queue)
    channel.consume(queue, no_ack=True)
    return channel.deliveries(count, timeout=PATIENCE)


def numbers(messages):
    return [int(message.body.partition(b":")[0]) for message in messages]


def declare_objects(channel):
    channel.exchange("front", "topic")
    channel.exchange("back", "headers", auto_delete=True, internal=True)
    channel.queue("billing", durable=True)
    channel.queue("cache", auto_delete=True, arguments={"x-max-length": 5})


def bindings_of(node):
    return sorted((row["source"], row["destination"]) for row in node.api("bindings") if row["source"])


def test_non_durable_objects_survive_a_crash_but_not_a_restore_to_a_single_broker(cluster, daemon, tmp_path):
    channel = channel_of(cluster)
    declare_objects(channel)
    channel.bind_exchange("back", "front", "#")
    channel.bind("billing", "front", "#")
    channel.bind("cache", "amq.fanout")
    for color in ("red", "green", "blue"):
        channel.bind("cache", "back", arguments={"color": color})
    channel.unbind("cache", "back", arguments={"color": "blue"})
    channel.bind(channel.queue("private", exclusive=True), "front")
    channel.bind(channel.queue("deleted"), "front")
    channel.bind("billing", channel.exchange("deleted"))
    channel.call("queue.delete", queue="deleted")
    channel.call("exchange.delete", exchange="deleted")
    send(cluster, "", "cache", 1, properties=lambda number: {"delivery_mode": 2})
    cluster.leader().kill()

    channel, leader = channel_of(cluster), cluster.leader()
    assert bindings_of(leader) == [("amq.fanout", "cache"), ("back", "cache"), ("back", "cache"), ("front", "back"),
                                   ("front", "billing")]
    assert [row["name"] for row in leader.api("queues")] == ["billing", "cache"]
    assert not channel.exists("exchange", "deleted") and leader.api("parameters") == []
    declare_objects(channel)
    send(cluster, "front", "key", 1, properties=lambda number: {"delivery_mode": 2, "headers": {"color": "red"}})
    assert (channel.ready("billing"), channel.ready("cache")) == (1, 1)

    leader.ctl("backup", tmp_path / "archive")
    single = daemon("single")
    single.run("--restore", tmp_path / "archive")
    channel = connect(single.start().wait_log("Server startup complete").address).channel()
    assert [row["name"] for row in single.api("queues")] == ["billing"]
    assert not channel.exists("exchange", "front") and bindings_of(single) == []
    assert "stored binding" not in single.output() + leader.output()


def mixed_properties(number):
    return {"delivery_mode": 2 if number % 3 == 0 else 1, "priority": number % 2, "headers": {"number": number}}


def test_a_handover_and_a_stop_keep_transient_messages(steady):
    channel = channel_of(steady)
    queues = {"durable": {"durable": True}, "plain": {"auto_delete": True},
              "priority": {"durable": True, "arguments": {"x-max-priority": 1}}}
    for name, options in queues.items():
        channel.bind(channel.queue(name, **options), "amq.fanout")
    send(steady, "amq.fanout", "key", 300, 10_000, mixed_properties)
    eventually(lambda: steady.leader().api("queues/%2F/plain")["messages_paged_out"] > 0)
    channel.call("basic.qos", prefetch_count=3)
    channel.consume("plain")
    channel.deliveries(3)

    channel.queue("retry", arguments={"x-delayed-retry-type": "all", "x-delayed-retry-min": HOUR_MS})
    send(steady, "", "retry", 2)
    channel.reject(channel.get("retry", no_ack=False).delivery_tag)
    channel.await_ready("retry", 2)

    channel.exchange("later", "x-delayed-message", arguments={"x-delayed-type": "direct"})
    channel.bind(channel.queue("full", arguments={"x-max-length": 1, "x-overflow": "reject-publish"}), "later")
    send(steady, "later", "", 5, properties=lambda number: {"headers": {"x-delay": 1 if number < 3 else HOUR_MS}})

    # These messages move between loops while the leader changes.
    graves = [channel.queue(f"dead-{number}") for number in range(4)]
    for name in graves:
        channel.bind(name, "amq.direct", "dying")
    channel.queue("dying", arguments={"x-dead-letter-exchange": "amq.direct"})
    send(steady, "", "dying", 500, properties=lambda number: {"expiration": str(2 * number)})

    steady.leader().run("cluster", "handover")
    channel = channel_of(steady)
    channel.consume("plain")
    assert [message.redelivered for message in channel.deliveries(300, PATIENCE)] == [True] * 3 + [False] * 297
    channel.ack(1)
    send(steady, "", "durable", 2)
    channel.ready("plain")
    steady.leader().stop()

    channel = channel_of(steady)
    assert numbers(take_all(channel, "plain")) == list(range(1, 300))
    assert numbers(take_all(channel, "priority")) == [*range(1, 300, 2), *range(0, 300, 2)]
    messages = take_all(channel, "durable")
    assert numbers(messages) == [*range(300), 0, 1]
    assert [message.properties for message in messages[:300]] == [mixed_properties(number) for number in range(300)]
    assert numbers(channel.empty("retry")) == [1] and channel.ready("retry") == 1
    assert numbers(channel.get_soon("full") for _ in range(3)) == [0, 1, 2]
    eventually(lambda: steady.leader().api("queues/%2F/amq.delayed-later")["messages"] == 2)
    for name in graves:
        channel.await_ready(name, 500)
        assert sorted(numbers(take_all(channel, name))) == list(range(500))


def test_a_handover_above_the_limit_needs_force_and_drops_what_it_has_announced(steady):
    channel = channel_of(steady)
    leader = steady.leader()
    send(steady, "", channel.queue("long", durable=True), 30, 100_000)
    send(steady, "", channel.queue("short"), 2, 100_000)
    send(steady, "", channel.queue("private", exclusive=True), 5, 100_000)
    steady.configure(section=", handover_limit: 1MiB")
    leader.ctl("reload")
    refusal = steady.followers()[0].run("cluster", "handover", code=None)
    assert "drop about 22 of 32 transient messages" in refusal and "--force" in refusal
    assert leader.http("management", "/api/cluster/handover", "POST")[0] == 409
    assert channel.ready("long") == 30
    leader.run("cluster", "handover", "--force")
    channel = channel_of(steady)
    assert numbers(take_all(channel, "long")) == list(range(8))
    assert numbers(take_all(channel, "short")) == [0, 1]
    leader.wait_log("more transient messages than a handover keeps")


@pytest.mark.long
def test_the_preferred_node_waits_and_abandoned_auto_delete_objects_go(steady):
    channel = channel_of(steady)
    leader, preferred = steady.leader(), steady.followers()[0]
    for name in ("abandoned", "resumed", "unused"):
        channel.bind(channel.queue(name, auto_delete=True), channel.exchange(name, auto_delete=True))
    channel.consume("abandoned")
    channel.consume("resumed")
    send(steady, "", "unused", 1)
    steady.configure(section=f", handover_limit: 0, prefer: {preferred.name}")
    leader.ctl("reload")
    leader.wait_log("cluster.prefer waits")
    assert "It waits, because a handover would drop" in leader.run("cluster", "status")
    assert channel.get("unused")
    eventually(lambda: preferred.is_healthy("leader"), "the handover", limit=300)

    channel = channel_of(steady)
    channel.consume("resumed")
    eventually(lambda: not channel.exists("exchange", "abandoned"))
    assert [row["name"] for row in preferred.api("queues")] == ["resumed", "unused"]


@pytest.mark.long
def test_an_auto_delete_exchange_goes_if_a_crash_has_taken_its_bindings(cluster):
    channel = channel_of(cluster)
    channel.exchange("never-bound", auto_delete=True)
    channel.bind(channel.queue(exclusive=True), channel.exchange("replies", auto_delete=True))
    cluster.leader().kill()
    channel = channel_of(cluster)
    eventually(lambda: not channel.exists("exchange", "replies"))
    assert channel.exists("exchange", "never-bound")
