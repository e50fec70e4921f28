"""What the outcomes of a consumer do to a message, and direct reply-to."""
import time

import pytest
from all_protocols import start_node  # noqa: F401
from amqp10_wire import ACCEPTED, REJECTED, RELEASED, bare, composite, encode, frame, message, queue_address, refused
from proton import symbol, timestamp

# ruff: noqa: F811

pytestmark = pytest.mark.better

HOUR_MS = 3_600_000
VOLATILE = {"dynamic": True, "expiry": "link-detach", "capabilities": ["rabbitmq:volatile-queue"]}


def retry_in(ms):
    return {"x-opt-delivery-time": timestamp(int(time.time() * 1000) + ms)}


def bodies(deliveries):
    return [it.body for it in deliveries]


@pytest.fixture
def dead(channel, name):
    return channel.queue(name(), durable=True)


@pytest.fixture
def declare(channel, name, dead):
    """Returns the address of a new queue, whose dead letters go to `dead`."""
    route = {"x-dead-letter-exchange": "", "x-dead-letter-routing-key": dead}
    return lambda more=None: queue_address(channel.queue(name(), durable=True, arguments=route | (more or {})))


@pytest.mark.parametrize("kind", ["classic", "quorum"])
def test_only_failures_raise_the_header_and_annotations_add_up(connect10, declare, dead, kind):
    client, address = connect10(), declare({"x-queue-type": kind, "x-delivery-limit": 3})
    letters, link = client.receiver(queue_address(dead), 9), client.receiver(address, 20)
    for last in ({"failed": True}, {"undeliverable": True}):
        client.sender(address).send(b"m", durable=True, subject="s", annotations={"x-a": 0, "x-own": 0})
        seen = [link.receive().release(), link.receive().modify(annotations={"x-a": symbol("one")}),
                link.receive().modify(failed=True), link.receive().modify(**last, annotations={"x-b": [2]})]
        assert [(it.message.first_acquirer, it.message.delivery_count, it.annotations["x-a"]) for it in seen] == [
            (True, 0, 0), (False, 0, 0), (False, 0, "one"), (False, 1, "one")]
        assert [it.annotations.get("x-delivery-count") for it in seen] == [None, 1, 2, 3]
        letter = letters.receive().accept()
        assert [letter.annotations[key] for key in ("x-own", "x-a", "x-b")] == [0, "one", [2]]
        assert letter.annotations["x-last-death-reason"] == ("delivery_limit" if "failed" in last else "rejected")
        assert bare(letter.raw) == bare(seen[0].raw)
        assert not letter.message.first_acquirer


@pytest.mark.parametrize(("product", "expiry"), [("QpidJMS", 0), ("other", 7)])
def test_only_dead_letters_for_jms_lose_their_expiry_time(connect10, declare, dead, product, expiry):
    client, address = connect10(properties={"product": product}), declare()
    client.sender(address).send(b"m", content_encoding="gzip", expiry_time=7, creation_time=5)
    assert client.receiver(address, 1).receive().reject().message.expiry_time == 7
    letter = client.receiver(queue_address(dead), 1).receive().message
    assert (letter.content_encoding, letter.expiry_time, letter.creation_time) == ("gzip", expiry, 5)


def test_the_delivery_limit_ends_releases_but_not_postponements(connect10, declare, dead):
    client, address = connect10(), declare({"x-queue-type": "quorum", "x-delivery-limit": 1})
    client.sender(address).send(b"m")
    link, jms = client.receiver(address), connect10(properties={"product": "QpidJMS"}).receiver(address)
    for _ in range(2):
        jms.flow(1).receive().release()
        link.flow(1).receive().modify(annotations=retry_in(0))
    for _ in range(2):
        link.flow(1).receive().release()
    assert client.receiver(queue_address(dead), 1).receive().annotations["x-last-death-reason"] == "delivery_limit"


def test_a_lost_connection_is_a_failed_delivery_and_a_detach_is_not(connect10, declare):
    client, address = connect10(), declare()
    client.sender(address).send(b"m")
    client.receiver(address, 1).receive().link.close()
    again = client.receiver(address, 1).receive().message
    assert (again.first_acquirer, again.delivery_count) == (False, 0)
    client.drop()
    assert connect10().receiver(address, 1).receive().message.delivery_count == 1


@pytest.mark.parametrize(("farewell", "fields", "product", "counts"), [
    ("detach", {"handle": 0}, "other", [1, None]),
    ("end", {}, "other", [1, None]),
    ("close", {}, "other", [1, None]),
    ("detach", {"handle": 0}, "QpidJMS", [None, None]),
    ("close", {}, "QpidJMS", [None, None]),
    ("end", {"error": composite("error", condition="app:crashed")}, "QpidJMS", [1, 1]),
    ("close", {"error": composite("error", condition="app:crashed")}, "other", [1, 1]),
])
def test_an_orderly_farewell_does_not_count_prefetched_messages(connect10, declare, farewell, fields, product, counts):
    client, address = connect10(), declare({"x-queue-type": "quorum"})
    client.sender(address).send_all([b"oldest", b"prefetched"])
    raw = connect10.raw().connect(properties={"product": product})
    raw.attach_receiver(address)
    raw.flow(handle=0, delivery_count=0, link_credit=2).expect("transfer"), raw.expect("transfer")
    raw.send(farewell, **fields).expect(farewell)
    assert [it.annotations.get("x-delivery-count") for it in client.receiver(address).drain(9)] == counts


def test_a_range_covers_several_links_and_each_has_its_default_outcome(channel, connect10, declare, dead):
    client, raw = connect10(), connect10.raw().connect()
    addresses, ids = [declare() for _ in range(3)], []
    for handle, default in enumerate((None, composite("rejected"), composite("modified", delivery_failed=True))):
        client.sender(addresses[handle]).send_all([b"accepted", b"%d" % handle])
        source = composite("source", address=addresses[handle], default_outcome=default)
        raw.attach_receiver(None, handle, source=source)
    for count in range(2):
        for handle in range(3):
            ids.append(raw.flow(handle=handle, delivery_count=count, link_credit=1).expect("transfer").delivery_id)
    raw.send("disposition", role=True, first=ids[0], last=ids[5], state=composite("received", section_number=0,
                                                                                  section_offset=0))
    raw.send("disposition", role=True, first=ids[0], last=ids[2], state=composite(ACCEPTED))
    answer = raw.expect("disposition")
    assert (answer.first, answer.last, answer.settled) == (ids[0], ids[2], True)
    raw.settle(ids[0], ids[0] + 2**30, outcome=None).send("end").expect("end")
    assert [[(it.body, it.message.delivery_count) for it in client.receiver(address).drain(9)]
            for address in addresses] == [[(b"0", 0)], [], [(b"2", 1)]]
    assert channel.get_soon(dead).body == b"1"


@pytest.mark.parametrize("annotations", [{"reason": "no prefix"}, {"x-opt-delivery-time": "soon"}])
def test_an_invalid_modification_is_refused_and_loses_nothing(connect10, declare, annotations):
    client, address = connect10(), declare()
    client.sender(address).send(b"m")
    link = client.receiver(address, 1)
    link.receive().modify(annotations=annotations)
    assert link.ended().why == ("session", "amqp:invalid-field")
    assert client.receiver(address, 1).receive().body == b"m"


@pytest.mark.parametrize("turns", [{}, {"x-group-concurrency": 1}])
def test_an_annotation_can_move_a_message_into_a_group(connect10, declare, turns):
    client, address = connect10(), declare({"x-group-by": '"x-group"'} | turns)
    sender, link = client.sender(address), client.receiver(address)
    sender.send(b"first")
    sender.send(b"second", annotations={"x-group": "g"})
    link.drain(1)[0].modify(annotations={"x-group": "g"})
    assert [[it.accept().body for it in link.drain(9)] for _ in range(2)] == [[b"first"], [b"second"]]


@pytest.mark.parametrize("arguments", [{}, {"x-delayed-retry-type": "all", "x-delayed-retry-min": HOUR_MS}])
def test_a_consumer_chooses_the_time_of_the_retry(connect10, declare, arguments):
    client, address = connect10(), declare(arguments)
    client.sender(address).send_all([b"never", b"past", b"soon"])
    link = client.receiver(address)
    never, past, soon = link.drain(3)
    never.modify(annotations={"x-opt-delivery-time": 2**63 - 1})
    past.modify(annotations={"x-opt-delivery-time": -2**63})
    assert bodies(link.drain(9)) == [b"past"]
    soon.modify(annotations=retry_in(50))
    again = link.flow(1).receive()
    assert again.body == b"soon" and time.time() * 1000 >= again.annotations["x-opt-delivery-time"]
    assert "x-leveret-retry-at" not in again.annotations


def test_retry_times_and_annotations_survive_paging_policies_and_kills(start_node, connect10):
    node = start_node(limits={"paging_budget": "1MiB"})
    client = connect10(node.daemon.address)
    queues = {"plain": {}, "got": {}, "short": {"x-delayed-retry-type": "all", "x-delayed-retry-min": 1}}
    for queue, arguments in queues.items():
        node.amqp().queue(queue, durable=True, arguments=arguments)
        client.sender(queue_address(queue)).send_all([bytes(50_000)] * 30 + [b"due"], durable=True)
        link = client.receiver(queue_address(queue))
        *later, due = link.drain(99)
        for delivery in later:
            delivery.modify(annotations=retry_in(HOUR_MS))
        node.api("PUT", f"policies/%2F/{queue}", {"pattern": f"^{queue}$", "definition": {"max-length": 99}})
        assert link.drain(99) == []
        due.modify(annotations=retry_in(20) | {"x-opt-reason": "busy"})
        link.close()
    for _ in range(2):
        node.api.kill_and_start()
        client, channel = connect10(node.daemon.address), node.amqp()
        assert [channel.ready(queue) for queue in queues] == [31] * 3
        assert channel.get_soon("got", no_ack=False).body == b"due"
        for queue in ("plain", "short"):
            link = client.receiver(queue_address(queue), 99)
            assert link.receive().annotations["x-opt-reason"] == "busy"
            assert link.drain() == []


def test_every_protocol_and_the_api_show_the_reason_of_a_dead_letter(start_node, connect10):
    node = start_node()
    channel, mqtt, stomp, client = node.amqp(), node.mqtt(), node.stomp(), connect10(node.daemon.address)
    channel.queue("q", arguments={"x-dead-letter-exchange": "amq.topic"})
    channel.bind(channel.queue("dead"), "amq.topic", "q")
    mqtt.subscribe("q")
    stomp.subscribe("/topic/q")
    link, letters = client.receiver("/queues/q", 9), client.receiver("/topic/q", 9)
    channel.publish("", "q", b"from 0-9-1")
    client.sender("/queues/q").send_all([b"from 1.0"] * 2)
    for description, shown in (("no stock", "no stock"), (None, "invalid-order"), ("€" * 5000, "€" * 341)):
        link.receive().reject("invalid-order", description, {"item": 7})
        expected = {"x-opt-reason": shown, "x-opt-condition": "invalid-order", "x-opt-info": {"item": 7}}
        assert expected.items() <= letters.receive().annotations.items()
        assert stomp.message()["x-opt-reason"] == shown
        assert (b"x-opt-reason", shown.encode()) in mqtt.receive().properties["user"]
        channel.await_ready("dead", 1)
        assert node.api("POST", "queues/%2F/dead/peek", {"filter": {"headers": {"x-opt-reason": shown}}})["messages"]
        assert expected.items() <= channel.get("dead").properties["headers"].items()


def test_direct_replies_need_a_link_with_credit(connect10):
    requester = connect10()
    assert refused(requester.receiver, **VOLATILE).why == ("link", "amqp:not-implemented")
    link, other = (requester.receiver(settled=True, **VOLATILE) for _ in range(2))
    own = requester.sender()
    assert own.send(b"without credit", address=link.address) == RELEASED
    link.flow(9), other.flow(9), requester.sync()
    for _ in range(4):
        assert connect10().sender().send(b"reply", address=link.address) == ACCEPTED
        assert link.receive().body == b"reply"
    assert link.drain() == other.drain() == []
    link.flow(1).close()
    assert own.send(b"too late", address=link.address) == RELEASED


def test_direct_replies_pass_to_and_from_0_9_1(channel, connect10, name):
    client, queue = connect10(), channel.queue(name())
    replies = client.receiver(credit=1, settled=True, **VOLATILE)
    client.sender(queue_address(queue)).send(b"?", reply_to=replies.address)
    channel.publish("", channel.get_soon(queue).properties["reply_to"], b"to 1.0")
    assert replies.receive().body == b"to 1.0"

    channel.consume("amq.rabbitmq.reply-to", no_ack=True)
    channel.publish("", queue, b"?", reply_to="amq.rabbitmq.reply-to")
    client.sender(client.receiver(queue_address(queue), 1).receive().message.reply_to).send(b"to 0-9-1")
    assert channel.delivery().body == b"to 0-9-1"


@pytest.mark.parametrize("kind", ["classic", "quorum"])
def test_a_stored_request_is_accepted_before_it_is_delivered(connect10, declare, kind):
    raw, address = connect10.raw().connect(), declare({"x-queue-type": kind})
    raw.attach_sender(address)
    raw.expect("flow")
    raw.attach_receiver(address, 1)
    raw.flow(handle=1, delivery_count=0, link_credit=10)
    for _ in range(10):
        raw.transfer(message(durable=True, reply_to="/queues/answers"))
        assert [raw.read().kind for _ in range(2)] == ["disposition", "transfer"]


def test_requests_keep_their_order_through_drains_and_detaches(connect10, declare):
    client, address = connect10(), declare()
    sender, link = client.sender(address), client.receiver(address, 5)
    for n in range(90):
        sender.post(b"%d" % n + b" " * 30_000, durable=True, reply_to="/queues/answers" if n % 3 else None)
        if n % 10 == 0:
            link.close()
            link = client.receiver(address, 99)
    sender.close()
    assert [int(body) for body in bodies(link.drain())] == list(range(90))


def test_requests_stay_in_their_queue_while_the_session_window_is_closed(channel, connect10, name):
    queue, raw = channel.queue(name(), durable=True), connect10.raw().connect()
    connect10().sender(queue_address(queue)).send_all([bytes(10_000)] * 80, durable=True, reply_to="/queues/answers")
    raw.attach_receiver(queue_address(queue))
    raw.flow(handle=0, delivery_count=0, link_credit=80, incoming_window=1).expect("transfer")
    assert channel.ready(queue) > 20


def test_a_publisher_cannot_schedule_a_message(connect10, declare):
    sender = connect10().sender(declare())
    assert [sender.send(annotations=retry_in(ms)) for ms in (HOUR_MS, 0)] == [REJECTED, ACCEPTED]


def test_a_detach_loses_no_settled_message_behind_a_stored_request(channel, connect10, name):
    raw = connect10.raw().connect()
    requests, news = (channel.queue(name(), durable=True) for _ in range(2))
    raw.attach_sender(None)
    raw.expect("flow")
    raw.attach_receiver(queue_address(requests), 1)
    raw.flow(handle=1, delivery_count=0, link_credit=20)
    payloads = [message(address=queue_address(requests), durable=True, reply_to="/queues/answers"),
                message(address=queue_address(news))]
    for number in range(20):
        raw.attach_receiver(queue_address(news), 2, snd_settle_mode=1)
        raw.flow(handle=2, delivery_count=0, link_credit=20, echo=True).expect("flow")
        # With one write, the detach comes before the request's sync.
        frames = [frame(encode(composite("transfer", handle=0, delivery_id=index, delivery_tag=b"")) + payload)
                  for index, payload in enumerate(payloads, 2 * number)]
        raw.write(b"".join(frames) + frame(encode(composite("detach", handle=2, closed=True)))).expect("detach")
    raw.send("end").expect("end")
    assert sum(it.kind == "transfer" and it.handle == 2 for it in raw.skipped) + channel.ready(news) == 20
