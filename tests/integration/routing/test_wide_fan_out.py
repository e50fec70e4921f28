"""One message goes to so many queues that each event loop has several of them."""
import pytest

pytestmark = pytest.mark.parametrize("delivery_mode", [1, 2])


@pytest.fixture
def fan_out(channel, name):
    """Returns a function that binds 32 queues to a new exchange. Queue i gets the arguments arguments_of(i)."""
    def declare(arguments_of):
        exchange = channel.exchange(name(), "fanout", auto_delete=True)
        for i in range(32):
            queues.append(channel.queue(name(), durable=True, arguments=arguments_of(i)))
            channel.bind(queues[-1], exchange)
        channel.call("confirm.select")
        return exchange, queues

    queues = []
    yield declare
    for queue in queues:
        channel.call("queue.delete", queue=queue)


def test_wide_and_single_publishes_keep_their_order(channel, fan_out, delivery_mode):
    exchange, queues = fan_out(lambda _: {})
    channel.publish(exchange, "", b"first", delivery_mode=delivery_mode)
    for queue in queues:
        channel.publish("", queue, b"second", delivery_mode=delivery_mode)
    channel.publish(exchange, "", b"third", delivery_mode=delivery_mode)
    channel.wait("basic.ack", condition=lambda ack: ack.delivery_tag == len(queues) + 2)
    for queue in queues:
        assert [channel.get_soon(queue).body for _ in range(3)] == [b"first", b"second", b"third"]
        assert channel.ready(queue) == 0


def test_one_full_queue_causes_a_nack_and_the_others_get_the_message(channel, fan_out, delivery_mode):
    limited = range(12, 16)  # Neighbours are on different loops.
    exchange, queues = fan_out(lambda i: {"x-max-length": 1, "x-overflow": "reject-publish"} if i in limited else {})
    for full in limited:
        channel.publish("", queues[full], b"filler")
        assert channel.wait("basic.ack", "basic.nack").name == "basic.ack"
        channel.publish(exchange, "", b"wide", delivery_mode=delivery_mode)
        assert channel.wait("basic.ack", "basic.nack").name == "basic.nack"
        for i, queue in enumerate(queues):
            assert channel.get_soon(queue).body == (b"filler" if i == full else b"wide")
