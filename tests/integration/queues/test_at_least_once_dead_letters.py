"""Quorum queues that keep their dead letters until these can be delivered."""
import signal
import time

import pytest
from amqp_wire import settled

pytestmark = pytest.mark.better

DLX, DLK = "x-dead-letter-exchange", "x-dead-letter-routing-key"
AT_LEAST_ONCE = {"x-queue-type": "quorum", "x-dead-letter-strategy": "at-least-once", "x-overflow": "reject-publish"}
FULL = {"x-max-length": 1, "x-overflow": "reject-publish"}


def keeping(channel, queue, exchange, key="k", **extra):
    return channel.queue(queue, durable=True, arguments=AT_LEAST_ONCE | {DLX: exchange, DLK: key} | extra)


def kill(channel, queue, *bodies):
    """Publishes to the queue and rejects."""
    for body in bodies:
        channel.publish("", queue, body, delivery_mode=2)
        channel.reject(channel.get_soon(queue, no_ack=False).delivery_tag, requeue=False)
    channel.sync()


def soon(channel, queue, count, timeout=60):
    """Takes so many messages as they come, and no more come."""
    bodies = [channel.get_soon(queue, timeout=timeout).body.decode() for _ in range(count)]
    time.sleep(1.2)
    assert channel.bodies(queue) == []
    return bodies


def test_what_a_full_queue_refuses_arrives_when_it_is_drained(channel, name):
    target = channel.queue(exclusive=True, arguments=FULL)
    source = keeping(channel, name("source"), "", target)
    kill(channel, source, b"1", b"2", b"3")
    time.sleep(1.5)
    assert channel.ready(target) == 1
    assert soon(channel, target, 3) == ["1", "2", "3"]
    channel.call("queue.delete", queue=source)


def test_the_exchange_may_come_later(channel, name):
    exchange = name("dlx")
    source = keeping(channel, name("source"), exchange)
    kill(channel, source, b"1")
    queue = channel.queue(exclusive=True)
    channel.exchange(exchange)
    time.sleep(1.2)
    channel.bind(queue, exchange, "k")
    message = channel.get_soon(queue)
    assert message.body == b"1" and message.exchange == exchange
    [death] = message.properties["headers"]["x-death"]
    assert (death["queue"], death["reason"], death["count"]) == (source, "rejected", 1)
    assert soon(channel, queue, 0) == []
    channel.call("queue.delete", queue=source)


def test_all_queues_of_a_letter_get_it_or_none(channel, name):
    exchange = channel.exchange(name("dlx"), "fanout")
    full, free = channel.queue(exclusive=True, arguments=FULL), channel.queue(exclusive=True)
    for queue in (full, free):
        channel.bind(queue, exchange)
    channel.publish("", full, b"first")
    source = keeping(channel, name("source"), exchange)
    kill(channel, source, b"1")
    time.sleep(1.2)
    assert channel.ready(free) == 0
    assert channel.get_soon(full).body == b"first"
    assert (soon(channel, free, 1), soon(channel, full, 1)) == (["1"], ["1"])
    channel.call("queue.delete", queue=source)


def test_queues_of_many_connections_get_it_or_none(channel, connect, name):
    exchange = channel.exchange(name("dlx"), "fanout")
    source = keeping(channel, name("source"), exchange)
    others = [connect().channel() for _ in range(4)]
    queues = [other.queue(exclusive=True, arguments=FULL) for other in others]
    for other, queue in zip(others, queues):
        other.bind(queue, exchange)
    kill(channel, source, b"1", b"2")
    for wanted in ("1", "2"):
        for other, queue in zip(others, queues):
            assert other.get_soon(queue).body.decode() == wanted
    time.sleep(1.2)
    assert [other.ready(queue) for other, queue in zip(others, queues)] == [0] * 4
    channel.call("queue.delete", queue=source)


def test_expired_messages_are_kept_too(channel, name):
    exchange = name("dlx")
    source = keeping(channel, name("source"), exchange, **{"x-message-ttl": 1})
    for body in (b"1", b"2"):
        channel.publish("", source, body, delivery_mode=2)
    time.sleep(0.3)
    assert channel.ready(source) == 0
    queue = channel.queue(exclusive=True)
    channel.exchange(exchange, "fanout")
    channel.bind(queue, exchange)
    assert sorted(soon(channel, queue, 2)) == ["1", "2"]
    channel.call("queue.delete", queue=source)


def test_kept_letters_count_toward_the_limit_but_are_not_ready(channel, name):
    source = keeping(channel, name("source"), name("none"), **{"x-max-length": 1})
    kill(channel, source, b"1")
    assert channel.ready(source) == 0
    channel.call("confirm.select")
    channel.publish("", source, b"2", delivery_mode=2)
    assert channel.wait("basic.ack", "basic.nack").name == "basic.nack"
    channel.refused("queue.delete", 406, queue=source, if_empty=True)
    channel = channel.connection.channel()
    channel.call("queue.delete", queue=source)


def test_other_overflows_fall_back_to_at_most_once(channel, name):
    exchange = name("dlx")
    source = keeping(channel, name("source"), exchange, **{"x-overflow": "drop-head"})
    kill(channel, source, b"1")
    queue = channel.queue(exclusive=True)
    channel.exchange(exchange, "fanout")
    channel.bind(queue, exchange)
    assert soon(channel, queue, 0) == []
    channel.call("queue.delete", queue=source)


@pytest.mark.parametrize("end", [signal.SIGTERM, signal.SIGKILL], ids=["stopped", "killed"])
def test_they_outlive_a_restart_and_arrive_once(start_daemon, connect, end):
    daemon = start_daemon()
    channel = connect(daemon.address).channel()
    source = keeping(channel, "source", "later")
    kill(channel, source, b"1", b"2", b"3")
    channel.call("confirm.select")
    channel.publish("", source, b"alive", delivery_mode=2)
    settled(channel, 1)
    daemon.process.send_signal(end)
    daemon.process.wait(10)
    daemon.start()
    channel = connect(daemon.address).channel()
    assert channel.ready("source") == 1
    channel.queue("dead", durable=True)
    channel.exchange("later", "fanout", durable=True)
    channel.bind("dead", "later")
    assert soon(channel, "dead", 3) == ["1", "2", "3"]
    daemon.process.send_signal(end)
    daemon.process.wait(10)
    daemon.start()
    channel = connect(daemon.address).channel()
    assert channel.bodies("source") == ["alive"]
    # What was still in its old queue would be moved once more.
    time.sleep(1.5)
    assert channel.ready("dead") == 0


@pytest.mark.parametrize("end", [signal.SIGTERM, signal.SIGKILL])
@pytest.mark.parametrize("keeps", [False, True])
def test_a_letter_that_left_its_queue_at_once_is_not_there_after_a_restart(start_daemon, connect, end, keeps):
    daemon = start_daemon()
    channel = connect(daemon.address).channel()
    dead = channel.queue("dead", durable=True)
    if keeps:
        source = keeping(channel, "source", "", dead)
        kill(channel, source, b"1", b"2")
    else:
        source = channel.queue("source", durable=True, arguments={DLX: "", DLK: dead, "x-message-ttl": 0})
        for body in (b"1", b"2"):
            channel.publish("", source, body, delivery_mode=2)
    channel.await_ready(dead, 2)
    time.sleep(0.2)
    daemon.process.send_signal(end)
    daemon.process.wait(10)
    daemon.start()
    channel = connect(daemon.address).channel()
    assert channel.bodies(source) == []
    time.sleep(1.2)
    assert channel.bodies(dead) == ["1", "2"]
