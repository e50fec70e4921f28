"""What stock clients send to a stream: rejections, and strings as byte arrays."""
import pytest
from amqp_codec import Typed, longstr
from management import eventually

pytestmark = pytest.mark.better


def stream_with(channel, name, *bodies):
    stream = channel.queue(name, durable=True, arguments={"x-queue-type": "stream"})
    channel.call("basic.qos", prefetch_count=1)
    for body in bodies:
        channel.publish("", stream, body, headers={"x-stream-filter-value": body})
    return stream


@pytest.mark.parametrize("requeue", [False, True])
@pytest.mark.parametrize("method", ["nack", "reject"])
def test_a_rejection_only_returns_credit(channel, name, method, requeue):
    channel.consume(stream_with(channel, name(), "a", "b"), arguments={"x-stream-offset": "first"})
    getattr(channel, method)(channel.delivery().delivery_tag, requeue=requeue)
    assert channel.delivery().body == b"b"


def test_a_stored_position_does_not_pass_a_requeued_message(channel, name):
    stream = stream_with(channel, name(), "a", "b", "c")
    channel.consume(stream, "reader", arguments={"x-stream-offset": "resume"})
    channel.reject(channel.delivery().delivery_tag, requeue=False)
    second = channel.delivery()
    channel.cancel("reader")
    channel.reject(second.delivery_tag, requeue=True)
    channel.consume(stream, "reader", arguments={"x-stream-offset": "resume"})
    assert (second.body, channel.delivery().body) == (b"b", b"b")


def test_arguments_may_be_byte_arrays(channel, name):
    arguments = {"x-stream-offset": Typed("x", longstr("first")), "x-stream-filter": Typed("x", longstr("b"))}
    channel.consume(stream_with(channel, name(), "a", "b"), arguments=arguments)
    assert channel.delivery().body == b"b"


def test_a_deleted_stream_leaves_no_files(start_daemon, connect):
    daemon = start_daemon()
    channel = connect(daemon.address).channel()
    channel.queue("s", durable=True, arguments={"x-queue-type": "stream", "x-stream-max-segment-size-bytes": 1000})
    channel.call("basic.qos", prefetch_count=1)
    channel.consume("s", "reader", arguments={"x-stream-offset": "resume"})
    for _ in range(5):
        channel.publish("", "s", bytes(2000))
    eventually(lambda: any(daemon.data.glob("stream-*.positions")) and any(daemon.data.glob("stream-*.log")))
    channel.call("queue.delete", queue="s")
    eventually(lambda: not any(daemon.data.glob("stream-*")))
