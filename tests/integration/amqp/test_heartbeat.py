"""Heartbeats as negotiated by tune-ok; the value of the client counts."""
import signal
import time
from itertools import pairwise

import amqp_wire
import pytest
from amqp_codec import FRAME_BODY, FRAME_HEARTBEAT, frame

pytestmark = pytest.mark.slow


def test_heartbeats_are_sent_and_required_only_when_negotiated(connect):
    begin = time.monotonic()
    off, answering, busy, silent = (connect(heartbeat=value) for value in (0, 2, 2, 2))
    channel = busy.channel()
    silent_end = None
    while (now := time.monotonic() - begin) < 6.5 or silent_end is None and now < 60:
        answering.frame(FRAME_HEARTBEAT, 0, b"")
        channel.send("channel.flow", active=True)
        for connection in (off, answering, busy, silent):
            connection.read(0.05)
        if silent.ended and silent_end is None:
            silent_end = now
        time.sleep(0.1)
    assert not (off.ended or answering.ended or busy.ended), "a healthy connection was cut"
    assert silent_end is not None and silent_end >= 3.5, silent_end
    assert not any(method.name == "connection.close" for _, method in silent.inbox), \
        "a dead peer gets no connection.close"
    assert off.heartbeats == 0
    assert answering.heartbeats > 0
    off.check()
    answering.check()
    busy.check()


@pytest.mark.timed
def test_the_broker_sends_at_half_the_interval_while_idle(connect):
    begin = time.monotonic()
    connection = connect(heartbeat=2)
    came = []
    while len(came) < 4:
        connection.read(0.3)
        connection.frame(FRAME_HEARTBEAT, 0, b"")
        came += [time.monotonic() - begin] * (connection.heartbeats - len(came))
        assert time.monotonic() - begin < 60, came
    # A busy machine may be late, but not each time.
    assert came[3] > 3 and min(later - earlier for earlier, later in pairwise(came)) < 1.8, came


@pytest.mark.timed
def test_a_dead_client_is_noticed_while_a_large_answer_waits_for_it(connect, name):
    """One that reads slowly, but shows that it lives, is left alone."""
    client, other = connect(heartbeat=2), connect().channel()
    queue = other.queue(name("q"))
    other.publish("", queue, bytes(40_000_000))
    other.await_ready(queue, 1)
    channel = client.channel()
    channel.send("basic.get", queue=queue)
    begin = time.monotonic()
    while time.monotonic() - begin < 7:
        client.frame(FRAME_HEARTBEAT, 0, b"")
        time.sleep(0.2)
        assert other.ready(queue) == 0, "a client that sent heartbeats was cut"
    other.await_ready(queue, 1, timeout=60)


@pytest.mark.timed
def test_a_broker_that_was_held_up_does_not_blame_its_clients(start_daemon):
    """A virtual machine may stop for a while, and a disk may: the clients' heartbeats wait in the sockets, those of more
    connections than the broker reads at once."""
    daemon = start_daemon()
    connections = []
    while len(connections) < 200:
        connections += [amqp_wire.connect(daemon.address, heartbeat=2) for _ in range(50)]
        for connection in connections:
            connection.frame(FRAME_HEARTBEAT, 0, b"")
    daemon.process.send_signal(signal.SIGSTOP)
    try:
        begin = time.monotonic()
        while time.monotonic() - begin < 6:
            for connection in connections:
                connection.frame(FRAME_HEARTBEAT, 0, b"")
            time.sleep(0.4)
    finally:
        daemon.process.send_signal(signal.SIGCONT)
    begin = time.monotonic()
    while time.monotonic() - begin < 1.5:
        for connection in connections:
            connection.frame(FRAME_HEARTBEAT, 0, b"")
            connection.read(0)
        time.sleep(0.2)
    assert not [connection for connection in connections if connection.ended]
    for connection in connections:
        connection.close()


def test_a_large_frame_that_arrives_slowly_keeps_its_connection_alive(connect):
    connection = connect(heartbeat=2)
    channel = connection.channel()
    queue = channel.queue(exclusive=True)
    body = bytes(range(250)) * 400
    channel.send("basic.publish", exchange="", routing_key=queue)
    channel.header(len(body))
    data = frame(FRAME_BODY, channel.number, body)
    for at in range(0, len(data), 1500):
        connection.send(data[at:at + 1500])
        time.sleep(0.1)
    assert channel.get_soon(queue).body == body
