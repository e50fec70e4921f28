"""Memory: the watermark blocks publishers, and consumers that do not read cost little."""
import signal
import time

import pytest
from amqp_codec import FRAME_BODY, FRAME_HEADER, FRAME_METHOD, frame, header_payload, method_payload
from daemon import CONFIG
from limit_tools import expect_blocked, limited, peak_mib, resident_mib

# Figures of resident memory mean nothing under a sanitizer, which takes several times as much.
pytestmark = pytest.mark.memory


def test_a_publisher_is_blocked_at_the_watermark_and_goes_on_below_it(start_daemon, connect):
    daemon = start_daemon()
    publisher, other = connect(daemon.address).channel(), connect(daemon.address).channel()
    queue = publisher.queue(exclusive=False, auto_delete=False)
    for body in "ab":
        publisher.publish("", queue, body)
    publisher.await_ready(queue, 2)
    # Less than the program itself takes.
    daemon.reload(limited("memory_watermark: 1MiB"), "configuration reloaded")
    expect_blocked(publisher, "low on memory")
    # Who does not publish is served all the time.
    assert other.get(queue).body == b"a"
    publisher.publish("", queue, b"c")
    time.sleep(0.5)
    assert other.ready(queue) == 1
    daemon.reload(CONFIG, "configuration reloaded")
    publisher.connection.wait(0, "connection.unblocked", timeout=60)
    other.await_ready(queue, 2)


def test_a_consumer_that_does_not_read_holds_little_memory(start_daemon, connect):
    daemon = start_daemon()
    reader, publisher = connect(daemon.address).channel(), connect(daemon.address).channel()
    queue = publisher.queue(exclusive=False, auto_delete=True)
    for _ in range(300):
        publisher.publish("", queue, b"y" * 100000)
    publisher.await_ready(queue, 300)
    before = resident_mib(daemon)
    reader.send("basic.consume", queue=queue, no_ack=True)
    time.sleep(1)
    # What waits for the reader is its socket's buffers and one output bound; the rest is still ready.
    assert publisher.call("queue.declare", queue=queue, passive=True).message_count > 100
    assert resident_mib(daemon) < before + 20


def test_requests_wait_while_a_client_does_not_read_their_answers(start_daemon, connect):
    """However many come at once: each of these takes some 50 bytes to ask for 16 KB."""
    daemon = start_daemon()
    channel = connect(daemon.address).channel()
    queue = channel.queue("q", exclusive=True)
    channel.publish("", queue, b"y" * 16000)
    channel.await_ready(queue, 1)
    before = peak_mib(daemon)
    requests = 5000
    daemon.process.send_signal(signal.SIGSTOP)
    try:
        channel.connection.send(b"".join(
            frame(FRAME_METHOD, channel.number, method_payload(name, **arguments))
            for tag in range(1, requests + 1)
            for name, arguments in (("basic.get", {"queue": queue}), ("basic.reject", {"delivery_tag": tag, "requeue": True}))))
    finally:
        daemon.process.send_signal(signal.SIGCONT)
    time.sleep(1)
    for tag in range(1, requests + 1):
        assert channel.wait("basic.get-ok").delivery_tag == tag
    assert peak_mib(daemon) < before + 30
    channel.await_ready(queue, 1)


def test_a_client_may_send_a_large_message_before_it_reads_one(connect, name):
    """Many libraries send with a call that reads nothing until all is sent."""
    client, writer = connect().channel(), connect().channel()
    large = bytes(16 * 2**20)
    incoming, outgoing = writer.queue(name("in")), writer.queue(name("out"))
    for _ in range(2):
        writer.publish("", incoming, large)
    writer.await_ready(incoming, 2)
    client.send("basic.consume", queue=incoming, no_ack=True)
    while writer.ready(incoming) == 2:
        time.sleep(0.01)
    client.publish("", outgoing, large)
    writer.await_ready(outgoing, 1)
    assert [len(message.body) for message in client.deliveries(2)] == [len(large)] * 2


def test_a_client_may_publish_a_lot_before_it_reads_what_is_returned(channel):
    for _ in range(40):
        channel.publish("", "nowhere", bytes(2**20), mandatory=True)
    for _ in range(40):
        channel.wait("basic.return")


def test_a_client_may_publish_a_lot_before_it_reads_its_confirms(channel):
    """Each of these is told alone, since no nack covers several."""
    queue = channel.queue(exclusive=True, arguments={"x-max-length": 1, "x-overflow": "reject-publish"})
    channel.call("confirm.select")
    publish = b"".join(frame(kind, channel.number, payload) for kind, payload in (
        (FRAME_METHOD, method_payload("basic.publish", exchange="", routing_key=queue)),
        (FRAME_HEADER, header_payload(1, {})), (FRAME_BODY, b"x")))
    for _ in range(500):
        channel.connection.send(1000 * publish)
    channel.connection.drop()  # An orderly close would have to parse all the answers.


def test_a_client_may_publish_a_lot_before_it_reads_returns_and_their_confirms(channel):
    channel.call("confirm.select")
    publish = b"".join(frame(kind, channel.number, payload) for kind, payload in (
        (FRAME_METHOD, method_payload("basic.publish", exchange="", routing_key="nowhere", mandatory=True)),
        (FRAME_HEADER, header_payload(1, {})), (FRAME_BODY, b"x")))
    for _ in range(300):
        channel.connection.send(1000 * publish)
    channel.connection.drop()  # An orderly close would have to parse all the answers.


def test_memory_of_a_backlog_that_is_gone_goes_back_to_the_system(start_daemon, connect):
    daemon = start_daemon(limited("paging_budget: 128MiB"))
    channel = connect(daemon.address).channel()
    queue = channel.queue(exclusive=False, auto_delete=False)
    before = resident_mib(daemon)
    for _ in range(1500):
        channel.publish("", queue, b"y" * 100000)
    channel.await_ready(queue, 1500)
    assert resident_mib(daemon) > before + 100
    channel.call("queue.purge", queue=queue)
    limit = time.monotonic() + 60
    while resident_mib(daemon) > before + 20:
        assert time.monotonic() < limit, f"{resident_mib(daemon)} MiB are still in use, {before} before"
        time.sleep(0.5)
