"""A leader promises and delivers nothing without a majority, and a change of nodes costs no message."""
import json
import time
import urllib.request
from concurrent.futures import ThreadPoolExecutor

import pytest
from nodes import BROKEN, PATIENCE, Cluster, await_service, connect, eventually, publish, read

NO_RETURNS = {"x-queue-type": "quorum", "x-delivery-limit": 0}


def methods_until_the_end(channel):
    """The names of the methods that come on the channel until the broker ends the connection."""
    names = []
    try:
        while True:
            names.append(channel.next(PATIENCE).name)
    except BROKEN:
        assert channel.connection.ended or channel.connection.closing
    return names


def removes_all(node, queue):
    """True if the API answers that it has removed the queue's messages."""
    request = urllib.request.Request(
        f"http://{node.host}:{node.ports['management']}/api/queues/%2F/{queue}/remove", b"{}",
        {"Authorization": "Basic Z3Vlc3Q6Z3Vlc3Q=", "Content-Type": "application/json"})
    try:
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=PATIENCE) as answer:
            return json.load(answer)["messages_ready"] == 0
    except OSError:
        return False


def test_a_repeated_request_waits_for_the_first_one(unstarted):
    leader, followers = unstarted.configure().start().leader(), unstarted.followers()
    for queue in ("orders", "audit", "purged", "removed"):
        publish(leader, queue, [0])
    assert removes_all(leader, "audit")
    setup = connect(leader.address).channel()
    setup.exchange("once", "x-message-deduplication", durable=True, arguments={"x-cache-size": 10})
    setup.bind("orders", "once")
    setup.bind("audit", "once")
    confirming, committing, purging = ([connect(leader.address).channel() for _ in range(3)] for _ in range(3))
    for channel in confirming:
        channel.call("confirm.select")
    for channel in committing:
        channel.call("tx.select")

    for follower in followers:
        follower.freeze()
    for channel in confirming:
        channel.publish("once", "", delivery_mode=2, headers={"x-deduplication-header": "confirmed"})
    for channel in committing:
        channel.publish("once", "", delivery_mode=2, headers={"x-deduplication-header": "committed"})
        channel.send("tx.commit")
    for channel in purging:
        channel.send("queue.purge", queue="purged")
    with ThreadPoolExecutor() as pool:
        removals = [pool.submit(removes_all, leader, "removed")]
        time.sleep(0.2)     # Usually the second request then finds the queue empty.
        removals.append(pool.submit(removes_all, leader, "removed"))
        answers = [name for channel in confirming + committing + purging for name in methods_until_the_end(channel)]
        leader.kill()
        assert set(answers) <= {"connection.close"}
        assert not any(removal.result() for removal in removals)


def test_a_leader_that_wakes_from_a_pause_delivers_nothing(cluster):
    old, others = cluster.leader(), cluster.followers()
    channels = []
    for queue, arguments in (("classic", {}), ("stream", {"x-queue-type": "stream"})):
        publish(old, queue, range(3), arguments=arguments)
        channels.append(connect(old.address).channel())
        channels[-1].call("basic.qos", prefetch_count=1)
        channels[-1].consume(queue, arguments={"x-stream-offset": "first"} if arguments else {})
        channels[-1].delivery(PATIENCE)
    getter = connect(old.address).channel()
    assert getter.get("classic", no_ack=False).body.startswith(b"1:")

    old.freeze()
    await_service(others)
    for channel in channels:
        channel.ack(1)
    getter.send("basic.get", queue="classic")
    old.thaw()
    assert {name for channel in (*channels, getter) for name in methods_until_the_end(channel)} <= {"connection.close"}


def test_deliveries_resume_if_the_leader_still_leads_after_a_pause(tmp_path):
    alone = Cluster(tmp_path, names="a", election_timeout="300ms")
    try:
        node = alone.start().leader()
        publish(node, "fetched", [1])
        publish(node, "at-once", [], arguments={"x-message-ttl": 0})
        consumer, producer = connect(node.address).channel(), connect(node.address).channel()
        consumer.consume("at-once", no_ack=True)
        node.freeze()
        time.sleep(0.4)     # The lease ends.
        for number in range(3):
            producer.publish("", "at-once", str(number))
        producer.send("basic.get", queue="fetched", no_ack=True)
        node.thaw()
        assert [message.body for message in consumer.deliveries(3, PATIENCE)] == [b"0", b"1", b"2"]
        assert producer.wait("basic.get-ok", timeout=PATIENCE).body.startswith(b"1:")
    finally:
        alone.close()


def hold_messages(node, queue):
    """Returns a channel that has all three messages of a new queue, unacknowledged."""
    publish(node, queue, range(3), arguments=NO_RETURNS)
    channel = connect(node.address).channel()
    channel.consume(queue)
    channel.deliveries(3, PATIENCE)
    return channel


def test_a_handover_does_not_count_against_a_delivery_limit(cluster):
    leader, (follower, successor) = cluster.leader(), cluster.followers()
    channels = {node.name: hold_messages(node, node.name) for node in (leader, follower)}
    follower.run("cluster", "handover", successor.name)
    for queue in channels:
        assert read(successor, queue) == [0, 1, 2]


def test_a_pause_survives_a_change_of_leader(cluster):
    leader, successor = cluster.leader(), cluster.followers()[0]
    publish(leader, "paused", range(3))
    leader.ctl("pause_queue", "paused")
    successor.run("cluster", "handover", successor.name)
    channel = connect(successor.address).channel()
    assert (channel.get("paused"), channel.ready("paused")) == (None, 3)
    successor.ctl("resume_queue", "paused")
    assert read(successor, "paused") == [0, 1, 2]


@pytest.mark.parametrize("fault", ["kill", "freeze", "stop"])
def test_a_lost_follower_does_not_count_against_a_delivery_limit(cluster, fault):
    leader, follower = cluster.leader(), cluster.followers()[0]
    watcher = connect(leader.address).channel()

    def ready_without_consumer(queue):
        eventually(lambda: watcher.call("queue.declare", queue=queue, passive=True).consumer_count == 0)
        return watcher.empty(queue)

    # A client that drops its own connection is to blame, also behind a follower.
    hold_messages(follower, "dropped").connection.drop()
    assert ready_without_consumer("dropped") == []
    holder = hold_messages(follower, "lost")
    getattr(follower, fault)()
    eventually(lambda: watcher.ready("lost") == 3, "the return of the messages")
    assert [message.redelivered for message in ready_without_consumer("lost")] == [True] * 3
    holder.connection.drop()
