"""A connection that writes message by message, fast, is handled once an interval: nothing is lost or stays behind."""
import socket
import time

import pytest
from amqp_codec import FRAME_BODY, FRAME_HEADER, FRAME_METHOD, frame, header_payload, method_payload
from daemon import CONFIG


@pytest.fixture(params=["0", "1ms", "10ms"])
def daemon(request, start_daemon):
    limit = f"  read_interval: {request.param}\n"
    return start_daemon(CONFIG.replace("  handshake_timeout:", limit + "  handshake_timeout:"))


def stream(channel, queue):
    """Publishes numbers for long enough to be taken for a stream, and returns how many."""
    start = (frame(FRAME_METHOD, channel.number, method_payload("basic.publish", routing_key=queue))
             + frame(FRAME_HEADER, channel.number, header_payload(8)))
    count, end = 0, time.monotonic() + 0.2
    while count < 100 or time.monotonic() < end:
        channel.connection.send(start + frame(FRAME_BODY, channel.number, b"%08d" % count))
        count += 1
    return count


def test_its_last_messages_are_confirmed_and_in_order_with_nothing_behind_them(daemon, connect):
    channel = connect(daemon.address).channel()
    queue = channel.queue("last", arguments={"x-max-length": 100})
    channel.call("confirm.select")
    count = stream(channel, queue)
    while channel.wait("basic.ack").delivery_tag < count:
        pass
    assert [int(body) for body in channel.bodies(queue)] == list(range(count - 100, count))


def test_what_it_has_sent_before_the_end_of_its_socket_arrives(daemon, connect):
    reader, publisher = connect(daemon.address).channel(), connect(daemon.address).channel()
    queue = reader.queue("all")
    count = stream(publisher, queue)
    publisher.connection.socket.shutdown(socket.SHUT_WR)
    publisher.connection.wait_end()
    reader.await_ready(queue, count)


def test_it_is_heard_again_after_a_silence(daemon, connect):
    channel = connect(daemon.address).channel()
    queue = channel.queue("all")
    count = stream(channel, queue)
    time.sleep(0.2)
    assert channel.ready(queue) == count
