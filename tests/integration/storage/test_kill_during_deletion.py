"""Deleting a stored queue takes a few steps. A kill between them takes nothing along that somebody else relies on."""
import random
import signal
import time

import pytest
from amqp_wire import ClosedByBroker, NoReply, SocketClosed

AT_ONCE = 12


@pytest.fixture
def daemon(start_daemon):
    return start_daemon()


def kill(daemon):
    daemon.process.send_signal(signal.SIGKILL)
    daemon.process.wait(20)


def answered(channel, name):
    """Whether the broker had told so before it was killed."""
    try:
        return bool(channel.wait(name, timeout=0.2))
    except (ClosedByBroker, NoReply, SocketClosed):
        return False


def channels(connect, daemon, count=AT_ONCE):
    return [connect(daemon.address).channel() for _ in range(count)]


@pytest.mark.parametrize("moment", range(4))
def test_an_exchange_that_gets_a_new_queue_keeps_what_leads_to_it(daemon, connect, moment):
    (setup,) = channels(connect, daemon, 1)
    for i in range(AT_ONCE):
        setup.exchange(f"first{i}", "fanout", durable=True)
        setup.exchange(f"second{i}", "fanout", durable=True, auto_delete=True)
        setup.bind_exchange(f"second{i}", f"first{i}")
        for queue in (f"old{i}", f"new{i}"):
            setup.queue(queue, durable=True)
        setup.bind(f"old{i}", f"second{i}")
    deleting, binding = channels(connect, daemon), channels(connect, daemon)
    for i in range(AT_ONCE):
        deleting[i].send("queue.delete", queue=f"old{i}")
        binding[i].send("queue.bind", queue=f"new{i}", exchange=f"second{i}")
    binding[moment * 3].wait("queue.bind-ok", "channel.close")
    kill(daemon)
    bound = [i for i in range(AT_ONCE) if answered(binding[i], "queue.bind-ok")]
    daemon.start()
    (probe,) = channels(connect, daemon, 1)
    for i in bound:
        if probe.exists("exchange", f"second{i}"):
            probe.publish(f"first{i}", "", b"m")
            probe.sync()
            assert probe.bodies(f"new{i}") == ["m"]


@pytest.mark.parametrize("moment_ms", range(4))
def test_a_dead_letter_does_not_go_down_with_the_queue_it_comes_to(daemon, connect, moment_ms):
    (setup,) = channels(connect, daemon, 1)
    setup.call("confirm.select")
    deleting, rejecting = channels(connect, daemon), channels(connect, daemon)
    tags = []
    for i in range(AT_ONCE):
        deleting[i].queue(f"target{i}", durable=True)
        setup.queue(f"source{i}", durable=True, arguments={
            "x-queue-type": "quorum", "x-overflow": "reject-publish", "x-dead-letter-strategy": "at-least-once",
            "x-dead-letter-exchange": "", "x-dead-letter-routing-key": f"target{i}"})
        setup.publish("", f"source{i}", b"m", delivery_mode=2)
        setup.wait("basic.ack")
        tags.append(rejecting[i].get(f"source{i}", no_ack=False).delivery_tag)
    # What the store still has to do by itself would decide when the kill comes.
    time.sleep(0.06)
    for i in range(AT_ONCE):
        deleting[i].send("queue.delete", queue=f"target{i}", if_empty=True)
        rejecting[i].reject(tags[i], requeue=False)
    time.sleep(random.Random(moment_ms).random() * 0.001 + moment_ms * 0.001)
    kill(daemon)
    daemon.start()
    (probe,) = channels(connect, daemon, 1)
    for i in range(AT_ONCE):
        probe.queue(f"target{i}", durable=True)
    for i in range(AT_ONCE):
        if not probe.ready(f"source{i}"):
            assert probe.get_soon(f"target{i}").body == b"m"
