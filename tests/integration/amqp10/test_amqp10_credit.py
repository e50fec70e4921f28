"""Link credit, drain and echo of consumers, and what ends a consumer's link."""
import pytest
from all_protocols import start_node  # noqa: F401
from amqp10_wire import composite, queue_address, refused
from amqp_wire import settled
from management import EVERYTHING, eventually
from proton import Described, Message, int32, symbol

# ruff: noqa: F811

pytestmark = pytest.mark.better

OFFSET = symbol("rabbitmq:stream-offset-spec")
FROM_FIRST = {OFFSET: Described(OFFSET, "first")}


def fill(channel, queue, count, size=0, **properties):
    """Publishes the numbers from 0, and waits for their confirms."""
    confirming = channel.connection.channel()
    confirming.call("confirm.select")
    for number in range(count):
        confirming.publish("", queue, (b"%d" % number).ljust(size), delivery_mode=2, **properties)
    settled(confirming, count)


def numbers(deliveries):
    return [int(it.body) for it in deliveries]


def until_flow(raw):
    """Returns the numbers that arrive before the next flow of a link, and that flow."""
    found, message = [], Message()
    while (frame := raw.read()).kind != "flow" or frame.handle is None:
        if frame.kind == "transfer":
            message.decode(frame.payload)
            found.append(int(message.body))
    return found, frame


@pytest.fixture
def queues(channel, name):
    """Declares several queues. A connection moves to the loop of its first one, so some others are on other loops."""
    def declare(arguments=None, count=4):
        return [channel.queue(name(), durable=True, arguments=arguments or {}) for _ in range(count)]
    return declare


@pytest.mark.parametrize("presettled", [False, True])
@pytest.mark.parametrize("kind", ["classic", "quorum", "stream"])
def test_only_a_flow_gives_credit_and_answers_follow_the_deliveries(channel, connect10, queues, kind, presettled):
    raw = connect10.raw().connect()
    for handle, queue in enumerate(queues({"x-queue-type": kind})):
        fill(channel, queue, 5)
        source = composite("source", address=queue_address(queue), filter=FROM_FIRST if kind == "stream" else None)
        raw.attach_receiver(None, handle, source=source, snd_settle_mode=int(presettled))
        raw.flow(handle=handle, delivery_count=0, link_credit=2)
        first, last = raw.expect("transfer"), raw.expect("transfer")
        assert bool(first.settled) == presettled
        raw.settle(first.delivery_id, last.delivery_id)
        got, flow = until_flow(raw.flow(handle=handle, delivery_count=0, link_credit=2, echo=True))
        assert (got, flow.delivery_count, flow.link_credit, flow.available) == ([], 2, 0, 3)
        got, flow = until_flow(raw.flow(handle=handle, delivery_count=2, link_credit=2**32 - 1, drain=True, echo=True))
        assert (got, flow.delivery_count, flow.link_credit, flow.available, flow.drain) == ([2, 3, 4], 1, 0, 0, True)
        fill(channel, queue, 2)
        got, flow = until_flow(raw.flow(handle=handle, delivery_count=1, link_credit=1, drain=True))
        assert (got, flow.delivery_count, flow.available) == ([0], 2, 1)


@pytest.mark.parametrize("presettled", [False, True])
def test_lowering_the_credit_loses_and_reorders_nothing(channel, connect10, queues, presettled):
    raw = connect10.raw().connect()
    for handle, queue in enumerate(queues()):
        fill(channel, queue, 100, size=10_000)
        raw.attach_receiver(queue_address(queue), handle, snd_settle_mode=int(presettled))
        raw.flow(handle=handle, delivery_count=0, link_credit=90, incoming_window=1).expect("transfer")
        before, flow = until_flow(raw.flow(handle=handle, delivery_count=1, link_credit=0, echo=True))
        assert (flow.delivery_count, flow.link_credit) == (1 + len(before), 0)
        assert channel.ready(queue) == flow.available == 99 - len(before)
        after, _ = until_flow(raw.flow(handle=handle, delivery_count=flow.delivery_count, link_credit=200, drain=True))
        assert before + after == list(range(1, 100))


def test_a_closed_window_leaves_the_backlog_in_its_queue(channel, connect10, queues):
    raw = connect10.raw().connect()
    for session, queue in enumerate(queues(), 1):
        fill(channel, queue, 40, size=50_000)
        raw.begin(session)
        raw.attach_receiver(queue_address(queue), channel=session)
        raw.flow(session, handle=0, delivery_count=0, link_credit=10**9, incoming_window=1).expect("transfer")
        assert min(channel.ready(queue) for _ in range(20)) >= 25
        raw.send("detach", session, handle=0, closed=True).expect("detach")
        assert [(int(it.body), it.redelivered) for it in channel.empty(queue)] == [(n, n == 0) for n in range(40)]
        raw.attach_receiver(queue_address(queue), channel=session)


def test_a_drain_waits_for_the_disk(start_node, connect10):
    node = start_node(limits={"paging_budget": "1MiB"})
    channel = node.amqp()
    for queue, kind in (("plain", "classic"), ("selected", "classic"), ("stream", "stream")):
        fill(channel, channel.queue(queue, durable=True, arguments={"x-queue-type": kind}), 100, size=40_000)
    fill(channel, "selected", 2, headers={"colour": "red"})
    channel.connection.close()
    node.daemon.stop()
    client = connect10(node.daemon.start().address)
    assert numbers(client.receiver("/queues/plain").drain(500)) == list(range(100))
    assert numbers(client.receiver("/queues/stream", filters=FROM_FIRST).drain(500)) == list(range(100))
    selector = {"apache.org:selector-filter:string": "colour = 'red'"}
    assert numbers(client.receiver("/queues/selected", filters=selector).drain(500)) == [0, 1]


@pytest.mark.parametrize("arguments", [{"x-group-by": "g"}, {"x-group-by": "g", "x-group-concurrency": 1},
                                       {"x-delivery-rate": 0.001}])
def test_a_drain_does_not_wait_for_a_group_or_a_rate(channel, connect10, queues, arguments):
    [queue] = queues(arguments, 1)
    fill(channel, queue, 3, headers={"g": 1})
    assert numbers(connect10().receiver(queue_address(queue)).drain(10)) == [0]


def test_a_single_active_consumer_is_told_and_its_successor_keeps_the_order(channel, connect10, queues):
    raw = connect10.raw().connect()
    for number, queue in enumerate(queues({"x-single-active-consumer": True})):
        first, second = 2 * number, 2 * number + 1
        for handle in (first, second):
            raw.attach_receiver(queue_address(queue), handle)
            _, flow = until_flow(raw.flow(handle=handle, delivery_count=0, link_credit=2))
            assert flow.properties == {"rabbitmq:active": handle == first}
        fill(channel, queue, 4)
        assert [raw.expect("transfer").handle for _ in range(2)] == [first] * 2
        got, flow = until_flow(raw.flow(handle=second, delivery_count=0, link_credit=2, drain=True))
        assert (got, flow.delivery_count) == ([], 2)
        raw.flow(handle=second, delivery_count=2, link_credit=9).send("detach", handle=first, closed=True)
        before, flow = until_flow(raw)
        assert flow.properties == {"rabbitmq:active": True}
        after, _ = until_flow(raw.flow(handle=second, delivery_count=2, link_credit=9, drain=True))
        assert before + after == [0, 1, 2, 3]


def test_a_higher_priority_is_served_while_it_has_credit(channel, connect10, queues):
    client, address = connect10(), queue_address(queues(count=1)[0])
    low, high = client.receiver(address, 9), client.receiver(address, 2, properties={"rabbitmq:priority": int32(1)})
    client.sender(address).send_all([b"0", b"1", b"2"])
    assert (numbers(high.take(2)), numbers(low.drain())) == ([0, 1], [2])
    assert "x-priority" in refused(client.receiver, address, properties={"rabbitmq:priority": "high"}).description


@pytest.mark.parametrize("presettled", [False, True])
def test_a_message_that_is_too_large_for_the_receiver_stays_in_its_queue(channel, connect10, queues, presettled):
    client = connect10()
    for queue in queues():
        client.receiver(queue_address(queue))
        link = client.receiver(queue_address(queue), 1, max_message_size=1000, settled=presettled)
        fill(channel, queue, 1)
        assert link.receive().accept().settled == presettled
        fill(channel, queue, 3, size=1000)
        assert link.flow(9).ended().why == ("link", "amqp:link:message-size-exceeded")
        assert [(int(it.body), it.redelivered) for it in channel.empty(queue)] == [(n, False) for n in range(3)]


@pytest.mark.parametrize("kind", ["classic", "stream"])
def test_deleting_a_queue_ends_only_its_link(channel, connect10, queues, kind):
    client = connect10()
    links = {queue: client.receiver(queue_address(queue), 5) for queue in queues({"x-queue-type": kind})}
    for queue, link in links.items():
        client.sender(queue_address(queue), settled=True).post(b"0").link.close()
        link.receive()
        channel.call("queue.delete", queue=queue)
        assert link.ended().why == ("link", "amqp:resource-deleted")


def test_pauses_tracing_timeouts_and_permissions_apply(start_node, connect10):
    node = start_node()
    channel = node.amqp()
    node.api.add_user("app")
    client = connect10(node.daemon.address, user="app", password="s3cret")
    node.api("PUT", "policies/%2F/pause", {"pattern": "^paused", "definition": {"paused": True}})
    for queue in ("paused", "q"):
        fill(channel, channel.queue(queue), 1)
    assert client.receiver("/queues/paused").drain(5) == []

    channel.bind(channel.queue("trace"), "amq.rabbitmq.trace", "deliver.q")
    node.api("PUT", "vhosts/%2F", {"tracing": True})
    slow = client.receiver("/queues/q", 1, properties={"rabbitmq:consumer-timeout": 1})
    slow.receive()
    node.daemon.wait_log("timed out")
    assert channel.get_soon("trace").properties["headers"]["user"] == "app"

    link = client.receiver("/queues/q", 1)
    link.receive()
    node.api("PUT", "permissions/%2F/app", EVERYTHING | {"read": "^$"})
    assert link.ended().condition == "amqp:unauthorized-access"
    channel.await_ready("q", 1)


def test_settled_deliveries_that_were_never_sent_return(start_node, connect10):
    node = start_node()
    channel = node.amqp()
    fill(channel, channel.queue("q"), 50, size=20_000)
    raw = connect10.raw(node.daemon.address).connect(max_frame_size=4096)
    raw.attach_receiver("/queues/q", snd_settle_mode=1)
    assert raw.flow(handle=0, delivery_count=0, link_credit=50, incoming_window=1).expect("transfer").more
    raw.send("detach", handle=0, closed=True).expect("detach")
    assert channel.ready("q") == 50
    eventually(lambda: node.api("GET", "queues/%2F/q")["balance"]["acknowledged"] == 0)
