"""Stops and handovers let clients finish, refuse nobody, and change the leader rarely."""
import socket
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
from nodes import PATIENCE, await_service, connect, eventually, publish, read

from amqp_wire import ClosedByBroker


@pytest.fixture
def steady(unstarted):
    """A stalled process causes no election in it."""
    unstarted.election_timeout = "3s"
    return unstarted.configure("shutdown: {drain: 60s}").start()


def work_until_closed(channel):
    done = []
    try:
        while True:
            job = channel.delivery(timeout=PATIENCE)
            time.sleep(0.1)
            channel.ack(job.delivery_tag)
            done.append(int(job.body.partition(b":")[0]))
    except ClosedByBroker as closed:
        assert closed.method.reply_code == 320
    return done


@pytest.mark.parametrize("event", ["follower stops", "leader stops", "handover"])
def test_no_job_is_done_twice(steady, event):
    leader, (follower, third) = steady.leader(), steady.followers()
    publish(leader, "q", range(200))
    worker = connect(follower.address).channel()
    worker.call("basic.qos", prefetch_count=8)
    worker.consume("q")
    worker.await_ready("q", 192, timeout=PATIENCE)
    with ThreadPoolExecutor() as pool:
        done = pool.submit(work_until_closed, worker)
        if event == "handover":
            leader.ctl("cluster", "handover")
        else:
            (follower if event == "follower stops" else leader).stop()
    await_service([third])
    assert len(done.result()) >= 8 and done.result() + read(third, "q") == list(range(200))


@pytest.mark.parametrize("stopping", ["follower", "leader"])
def test_a_slow_consumer_without_acks_gets_what_was_sent(steady, stopping):
    leader, (follower, third) = steady.leader(), steady.followers()
    publisher, slow = connect(leader.address).channel(), connect(follower.address).channel()
    slow.consume(slow.queue("q", durable=True), no_ack=True)
    for _ in range(20):
        publisher.publish("", "q", bytes(100_000), delivery_mode=2)
    publisher.ready("q")
    received = []
    with ThreadPoolExecutor() as pool, pytest.raises(ClosedByBroker):
        pool.submit((follower if stopping == "follower" else leader).stop)
        time.sleep(2)
        slow.send("basic.qos")
        while True:
            received.append(slow.delivery(timeout=PATIENCE))
    await_service([third])
    assert len(received) + connect(third.address).channel().ready("q") == 20


def test_a_slow_consumer_keeps_what_a_hung_leader_has_sent(steady):
    leader, follower = steady.leader(), steady.followers()[0]
    publisher, slow = connect(leader.address).channel(), connect(follower.address).channel()
    slow.consume(slow.queue("q"), no_ack=True)
    for _ in range(5):
        publisher.publish("", "q", bytes(100_000))
    publisher.await_ready("q", 0, timeout=PATIENCE)
    time.sleep(2)
    leader.freeze()
    try:
        follower.wait_log("connections closed because their leader is unreachable")
        slow.send("basic.qos")
        assert len(slow.deliveries(5, timeout=PATIENCE)) == 5
    finally:
        leader.kill()


def test_the_former_leader_refuses_no_connection(steady):
    leader = steady.leader()
    with ThreadPoolExecutor() as pool:
        handover = pool.submit(lambda: (leader.ctl("cluster", "handover"), steady.settle()))
        while not handover.done():
            socket.create_connection(leader.address, PATIENCE).close()
            time.sleep(0.005)
    assert handover.result() and steady.leader() is not leader


def test_cluster_stop_keeps_transient_messages_and_needs_no_leader(steady):
    leader, follower = steady.leader(), steady.followers()[0]
    channel = connect(leader.address).channel()
    channel.publish("", channel.queue("q"), "transient")
    channel.await_ready("q", 1)
    assert leader.http("management", "/api/cluster/stop", "POST")[0] in (404, 405)
    steady.configure(section=", handover_limit: 0")
    leader.ctl("reload")
    assert "cluster stop --force" in follower.ctl("cluster", "stop", code=65)
    steady.configure()
    leader.ctl("reload")
    follower.ctl("cluster", "stop")
    assert [node.process.wait(PATIENCE) for node in steady.nodes] == [0, 0, 0]

    follower.start()
    eventually(lambda: follower.status().get("term"))
    assert f"Node {leader.name} was not reachable" in follower.ctl("cluster", "stop")
    assert follower.process.wait(PATIENCE) == 0
    assert connect(steady.start().leader().address).channel().bodies("q") == ["transient"]


@pytest.mark.parametrize("which", [0, 1])
def test_a_stopping_leader_prefers_the_restarted_node(steady, which):
    leader, restarted = steady.leader(), steady.followers()[which]
    restarted.stop()
    restarted.start()
    steady.settle()
    leader.stop()
    assert steady.leader(without=leader) is restarted
