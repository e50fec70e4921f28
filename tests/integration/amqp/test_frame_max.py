"""No client is sent a frame above the frame_max that it agreed to, and no message is lost for it."""
import pytest

pytestmark = pytest.mark.better
FRAME_MAX = 4096
LARGE = {"trace": "x" * 6000}


@pytest.fixture
def small(connect):
    connection = connect(frame_max=FRAME_MAX)
    yield connection.channel()
    assert max(size for _, _, size in connection.frames) + 8 <= FRAME_MAX


@pytest.mark.parametrize("queue_type", ["classic", "quorum"])
@pytest.mark.parametrize("by_get", [False, True])
def test_the_oldest_deaths_make_room(channel, small, name, by_get, queue_type):
    last = channel.queue(name(), durable=True, arguments={"x-queue-type": queue_type})
    chain = [last]
    for _ in range(40):
        chain.append(channel.queue(name("retry"), arguments={
            "x-message-ttl": 0, "x-dead-letter-exchange": "", "x-dead-letter-routing-key": chain[-1]}))
    channel.publish("", chain[-1], "tired")
    if not by_get:
        small.consume(last)
    message = small.get_soon(last, no_ack=False) if by_get else small.delivery()
    queues = [death["queue"] for death in message.properties["headers"]["x-death"]]
    assert 10 < len(queues) < 40
    assert queues == chain[1:len(queues) + 1]
    small.close()
    assert len(channel.get_soon(last).properties["headers"]["x-death"]) == 40


@pytest.mark.parametrize("no_ack", [False, True])
def test_a_message_that_cannot_fit_holds_up_no_other_and_is_kept(channel, small, name, no_ack):
    queue = channel.queue(name(), durable=True)
    channel.publish("", queue, "waited", headers=LARGE, delivery_mode=2)
    channel.await_ready(queue, 1)
    small.call("basic.qos", prefetch_count=1)
    tag = small.consume(queue, no_ack=no_ack)
    channel.publish("", queue, "came later", headers=LARGE, delivery_mode=2)
    channel.publish("", queue, "small")
    assert small.delivery().body == b"small"
    small.cancel(tag)
    channel.await_ready(queue, 2)
    assert channel.bodies(queue) == ["waited", "came later"]


def test_basic_get_says_why_and_takes_nothing(channel, small, name):
    queue = channel.queue(name())
    channel.publish("", queue, "large", headers=LARGE)
    channel.await_ready(queue, 1)
    assert "frame_max" in small.refused("basic.get", 311, queue=queue, no_ack=True).reply_text
    assert channel.bodies(queue) == ["large"]
