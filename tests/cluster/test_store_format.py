"""Replicated brokers use the newer format of the store once every machine has said that it reads it."""
from contextlib import suppress

import pytest
from nodes import await_same_files, connect, eventually

from amqp10_wire import ACCEPTED, Client, bare, message  # isort: skip

PAGES = "limits: {paging_budget: 1MiB}"
BODY = "b" * 50_000
COUNT = 40
VERSION_AT = 32
AMQP10_MESSAGE = message([1], subject="kept", durable=True)


def saved_format(node):
    with suppress(FileNotFoundError, IndexError, ValueError):
        return max(node.data.glob("state-*.a")).read_bytes()[VERSION_AT]


def page_a_fan_out(node):
    """Leaves COUNT messages in the queue `kept`. Purging the other queue makes the broker save its state."""
    channel = connect(node.address).channel()
    for queue in ("kept", "purged"):
        channel.queue(queue, durable=True)
        channel.bind(queue, "amq.fanout")
    channel.call("queue.purge", queue="kept")
    channel.call("confirm.select")
    for _ in range(COUNT):
        channel.publish("amq.fanout", "", BODY, delivery_mode=2)
        channel.wait("basic.ack")
    channel.call("queue.purge", queue="purged")
    channel.connection.close()
    return saved_format(node)


def test_a_new_leader_reads_shared_bodies(unstarted):
    cluster = unstarted.configure(PAGES).start()
    leader, follower = cluster.leader(), cluster.followers()[0]
    eventually(lambda: page_a_fan_out(leader) == 2)
    await_same_files(*cluster.nodes)
    follower.wait_log("the store format is 2")
    leader.run("cluster", "handover", follower.name)
    cluster.settle()
    assert connect(follower.address).channel().bodies("kept") == [BODY] * COUNT


def test_a_source_shares_bodies_only_when_it_knows_its_standby(daemon):
    source, standby = daemon("source", PAGES).start().wait_log("Server startup complete"), daemon("copy")
    page_a_fan_out(source)
    assert page_a_fan_out(source) != 2
    standby.start("--follow", source.peer_address).wait_log("the standby's files are valid")
    eventually(lambda: page_a_fan_out(source) == 2)
    with Client(source.address) as client:
        assert client.sender("/queues/purged").send(raw=AMQP10_MESSAGE) == ACCEPTED
    await_same_files(source, standby)
    source.kill()
    standby.kill()
    standby.start().wait_log("Server startup complete")
    assert connect(standby.address).channel().bodies("kept") == [BODY] * COUNT
    with Client(standby.address) as client:
        assert bare(client.receiver("/queues/purged", 1).receive().raw) == bare(AMQP10_MESSAGE)


def test_max_store_format_holds_the_format_until_a_reload_removes_it(daemon):
    broker = daemon("single").configure(f"max_store_format: current\n{PAGES}").start().wait_log("startup complete")
    eventually(lambda: page_a_fan_out(broker))
    assert page_a_fan_out(broker) == broker.status()["store_format"] == 1 and "store format is 1" in broker.output()
    assert "Store format: 1" in broker.ctl("status")
    broker.configure(PAGES).ctl("reload")
    eventually(lambda: (page_a_fan_out(broker) or 1) > 1 and broker.status()["store_format"] > 1)


def test_a_source_without_a_standby_takes_amqp10_messages(daemon):
    source = daemon("source").start().wait_log("Server startup complete")
    with Client(source.address) as client:
        assert client.sender("q").send(raw=AMQP10_MESSAGE) == ACCEPTED


@pytest.mark.parametrize("rule, needed", [
    ("flags & 4 = 4", 5), ("flags = 0x04", 5), ("CAST(at AS TIMESTAMP) > '2026-01-05T10:00:00.5+0100'", 5),
    ("CAST(at AS TIMESTAMP) > '2026-01-05T10:00:00+01:00' AND name = 'R&D 0x1'", 4), ("jms:flags = 0x04", 4)])
def test_a_rule_raises_the_format_if_an_older_release_would_drop_its_binding(daemon, rule, needed):
    broker = daemon("single").configure("").start().wait_log("Server startup complete")
    channel = connect(broker.address).channel()
    channel.bind(channel.queue("q", durable=True), "amq.topic", "#", {"x-rule": rule})
    broker.kill()
    broker.start().wait_log("Server startup complete")
    assert len(broker.api("exchanges/%2F/amq.topic/bindings/source")) == 1
    broker.stop()
    assert max(path.read_bytes()[VERSION_AT] for path in broker.data.glob("journal-*")) == needed
