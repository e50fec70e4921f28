"""Messages between AMQP 1.0 and the other protocols."""
import contextlib
import uuid

import mqtt_wire
import pytest
import stomp_wire
from amqp10_wire import ACCEPTED, RELEASED, bare, exchange_address, queue_address, refused, section
from proton import byte, int32, symbol, timestamp, ulong

ID = uuid.UUID(int=0xabcdef)


@pytest.fixture
def queue(channel, name):
    return channel.queue(name())


@pytest.fixture
def client(connect10):
    return connect10()


@pytest.fixture
def sender(client, queue):
    return client.sender(queue_address(queue))


@pytest.fixture
def receive(client, queue):
    link = client.receiver(queue_address(queue))
    return lambda: link.flow(1).receive().accept()


def test_properties_go_to_091_and_back(channel, queue, sender, receive):
    fields = {"durable": True, "priority": 3, "ttl": 600, "id": ID, "correlation_id": b"\xff", "user_id": b"guest",
              "reply_to": "/queues/a%20b", "content_type": "text/plain", "content_encoding": "identity",
              "creation_time": 1700000000, "group_id": "shop", "properties": {"s": "text", "n": int32(5)}}
    annotations = {"x-list": [1], "x-basic-type": "order", "x-opt-rabbitmq-received-time": timestamp(1234)}
    sender.send(b"body", annotations=annotations, **fields)
    got = channel.get_soon(queue)
    assert got.properties == {
        "delivery_mode": 2, "priority": 3, "expiration": "600000", "message_id": ID.urn, "user_id": "guest",
        "reply_to": "a b", "content_type": "text/plain", "content_encoding": "identity", "timestamp": 1700000000,
        "app_id": "shop", "type": "order",
        "headers": {"s": "text", "n": 5, "x-list": [1], "x-correlation-id": b"\xff", "timestamp_in_ms": 1234}}
    channel.publish("", queue, got.body, **got.properties)
    back = receive()
    fields["properties"]["timestamp_in_ms"] = 1234
    assert {key: getattr(back.message, key) for key in fields} == fields
    assert {key: back.annotations[key] for key in annotations} == annotations and back.body == b"body"


def test_a_091_consumer_gets_only_the_payload(channel, queue, sender):
    channel.consume(queue, no_ack=True)
    for parts in ([b""], [b"a"], [b"a", b"b"], [bytes(20_000)], [bytes(200_000)], [b"end"]):
        sender.send(raw=section("properties", [ulong(7)]) + b"".join(section("data", part) for part in parts) +
                    section("footer", {symbol("x-f"): 1}))
        got = channel.delivery()
        assert (got.body, got.properties) == (b"".join(parts), {"message_id": "7"})


def test_an_encoded_body_is_restored_only_if_it_is_nothing_but_a_body(channel, queue, sender, receive):
    body = section("value", {"a": 1}) + section("footer", {symbol("x-f"): 1})
    sender.send(raw=body)
    got = channel.get_soon(queue)
    assert (got.body, got.properties) == (body, {"type": "amqp-1.0"})
    channel.publish("", queue, body, type="amqp-1.0")
    assert bare(receive().raw) == body
    forged = section("properties", [None, b"admin"])
    for invalid in (b"", b"text", body[:-1], forged + body, body + forged):
        channel.publish("", queue, invalid, type="amqp-1.0")
        assert bare(receive().raw) == section("data", invalid)


def test_only_x_cc_adds_routes(channel, name, queue, sender):
    other = channel.queue(name())
    assert sender.send(b"1", properties={"CC": other, "BCC": [other], "x-death": "d", "kept": 1}) == ACCEPTED
    assert sender.send(b"2", annotations={"x-cc": [other]}) == ACCEPTED
    assert channel.get_soon(other).body == b"2"
    assert [channel.get_soon(queue).properties["headers"] for _ in range(2)] == [{"kept": 1}, {"CC": [other]}]


def test_headers_omit_what_091_cannot_hold(channel, queue, sender):
    sender.send(properties={"a": "a" * 100_000, "b": "b" * 100_000, "k" * 256: 1, "c": "c" * 1000, "x-both": 1},
                annotations={"x-both": 2, "x-large": bytes(200_000)}, reply_to="r" * 256)
    assert channel.get_soon(queue).properties == {"headers": {"c": "c" * 1000, "x-both": 2}}


@pytest.mark.parametrize("start", [
    section("properties", [None, "admin"]), section("properties", [None, b"guest" * 60]),
    section("properties", [None, b"admin"]) + section("properties", [None, b"guest"])], ids=["text", "long", "twice"])
def test_no_user_id_avoids_the_check(sender, start):
    assert refused(sender.send, raw=start + section("data", b"")).condition == "amqp:decode-error"


def test_only_a_jms_message_may_lack_a_body(sender, receive):
    properties = section("properties", ["id"])
    sender.send(raw=section("message_annotations", {symbol("x-opt-jms-msg-type"): byte(0)}) + properties)
    assert bare(receive().raw) == properties
    assert refused(sender.send, raw=properties).why == ("link", "amqp:decode-error")


def test_rules_read_json_in_data_and_in_values(channel, client, name, queue):
    exchange = channel.exchange(name(), "x-router")
    channel.bind(queue, exchange, arguments={"x-rule": "body.total > 5 and region = 'eu'"})
    link, start = client.sender(exchange_address(exchange)), section("application_properties", {"region": "eu"})
    for text, outcome in (('{"total": 6}', ACCEPTED), ('{"total": 5}', RELEASED)):
        for body in (section("data", text.encode()), section("value", text), section("value", text.encode())):
            assert link.send(raw=start + body) == outcome


def test_requests_and_replies_cross_mqtt_and_stomp(start_daemon, connect, connect10):
    listeners = stomp_wire.LISTENERS + [{"address": "127.0.0.1", "port": 0, "protocol": "mqtt"}]
    daemon = start_daemon(stomp_wire.configuration(listeners=listeners))
    channel, client = connect(daemon.address).channel(), connect10(daemon.address)
    channel.bind(channel.queue("q"), "amq.topic", "re.ply")
    requests, replies = client.sender("/exchanges/amq.topic/a.b"), client.receiver("/queues/q", 10)
    with (contextlib.closing(mqtt_wire.Client(mqtt_wire.mqtt_address(daemon.output()))) as mqtt,
          contextlib.closing(stomp_wire.Client(daemon)) as stomp):
        mqtt.subscribe("a/b")
        stomp.connect()
        stomp.subscribe("/topic/a.b")
        requests.send(b"ask", durable=True, reply_to="/exchanges/amq.topic/re.ply", correlation_id=b"\1",
                      properties={"n": 5})

        frame = stomp.message()
        assert (frame.body, frame["n"]) == (b"ask", "5")
        stomp.publish(frame["reply-to"], "stomp", reply_to="/topic/back", colour="red")
        got = replies.receive().message
        assert (got.body, got.reply_to, got.properties["colour"]) == (b"stomp", "/topic/back", "red")

        packet = mqtt.receive()
        assert (packet.payload, packet.qos) == (b"ask", 1)
        assert packet.properties == {"response_topic": b"re/ply", "correlation": b"\1", "user": [(b"n", b"5")]}
        mqtt.publish("re/ply", b"mqtt", response_topic="a/b", correlation=b"\xff")
        got = replies.receive().message
        assert (got.body, got.reply_to, got.correlation_id) == (b"mqtt", requests.address, b"\xff")

        requests.send([1, 2])
        packet = mqtt.receive()
        assert packet.properties == {"content_type": b"message/vnd.rabbitmq.amqp"}
        mqtt.publish("re/ply", packet.payload, **packet.properties)
        assert replies.receive().body == [1, 2]


@pytest.mark.better
@pytest.mark.parametrize("place", ["annotations", "properties"])
def test_every_ulong_is_a_key_for_deduplication(channel, client, name, place):
    address = queue_address(channel.queue(name(), arguments={"x-message-deduplication": True}))
    sender, keys = client.sender(address), [-1, ulong(2**63 - 1), ulong(2**63), ulong(2**64 - 1)]
    for key in keys * 2:
        sender.send(**{place: {"x-deduplication-header": key}})
    assert [getattr(it.message, place)["x-deduplication-header"] for it in client.receiver(address).drain(9)] == keys
