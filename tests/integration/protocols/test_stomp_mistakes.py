"""A STOMP connection survives the mistakes that it survives on RabbitMQ 3.10 and 4.2."""
import pytest
from management import Api, eventually
from stomp_wire import daemon, dial, encode  # noqa: F401

# ruff: noqa: F811


def test_a_mistaken_frame_gets_an_error_in_place_of_its_receipt(dial):
    client = dial().connect().subscribe("/topic/t")
    topic = {"destination": "/topic/t"}
    for command, headers, message in [
            ("HELLO", {}, "Bad command"),
            ("send", topic, "Bad command"),
            ("SEND", {}, "Missing destination"),
            ("SEND", {"destination": "/topics/t"}, "Unknown destination"),
            ("SEND", {"destination": "/topic/a/b"}, "Invalid destination"),
            ("SEND", topic | {"priority": "high"}, "Invalid header"),
            ("SEND", topic | {"persistent": "yes"}, "Invalid header"),
            ("SEND", topic | {"message_id": "1"}, "Invalid header"),
            ("SEND", topic | {"transaction": "t"}, "Bad transaction"),
            ("SUBSCRIBE", topic | {"id": 1, "ack": "never"}, "Invalid header"),
            ("SUBSCRIBE", topic | {"durable": "true"}, "Missing Header"),
            ("UNSUBSCRIBE", {"id": 1}, "No subscription found"),
            ("UNSUBSCRIBE", {}, "Missing destination or id"),
            ("ACK", {"id": "other@1@1"}, "Invalid id"),
            ("NACK", {}, "Missing id"),
            ("BEGIN", {}, "Missing transaction"),
            ("COMMIT", {"transaction": "t"}, "Bad transaction"),
            ("ABORT", {"transaction": "t"}, "Bad transaction")]:
        client.socket.sendall(encode("SEND", destination="stored", persistent="true", receipt="before") +
                              encode(command, receipt="bad", **headers))
        assert client.expect("RECEIPT")["receipt-id"] == "before"
        assert client.error().items() >= {"message": message, "receipt-id": "bad"}.items()
    assert client.publish("/topic/t", "first").bodies(1) == ["first"]


def test_harmless_deviations_get_no_error(dial):
    client = dial().connect(accept_version="1.1")
    client.socket.sendall(b"\0\n\0")
    client.call("SUBSCRIBE", "a body", destination="/topic/h", id=1, ack="client", prefetch_count=" 100000")
    client.call("BEGIN", transaction="t")
    client.publish("/topic/h", "x", transaction="t", content_length=" 1", priority=300, note="a\\r", **{"": "nameless"})
    first = client.call("BEGIN", transaction="t").call("COMMIT", transaction="t").message()
    assert first["priority"] == "255"
    assert client.call("NACK", message_id=first["message-id"], requeue="no").bodies(1) == ["x"]
    client.publish("compared-once", "y").publish("compared-once", "z", x_max_length=1)
    assert client.subscribe("compared-once", auto_delete="true").bodies(2) == ["y", "z"]


@pytest.mark.parametrize("command", ["ACK", "NACK"])
def test_a_settlement_after_unsubscribe_leaves_the_message_in_its_queue(dial, command):
    client = dial().connect().publish(command, "job").subscribe(command, ack="client")
    late = client.message()["ack"]
    client.send("UNSUBSCRIBE", id="s").send(command, id=late, requeue="false")
    assert client.refused(command, id=late) == "Subscription not found"
    assert client.subscribe(command).bodies(1) == ["job"]


@pytest.mark.parametrize(("end", "left"), [("COMMIT", []), ("ABORT", ["0", "1"]), ("DISCONNECT", ["0", "1"])])
def test_a_transaction_keeps_its_acks_beyond_unsubscribe(daemon, dial, connect, end, left):
    amqp, client = connect(daemon.address).channel(), dial().connect().subscribe(end, ack="client")
    frames = [client.publish(end, str(number)).message() for number in range(3)]
    client.call("BEGIN", transaction="t").call("ACK", id=frames[1]["ack"], transaction="t").call("UNSUBSCRIBE", id="s")
    assert amqp.bodies(end) == ["2"]
    client.call(end, transaction="t")
    if end == "COMMIT":
        client.call("DISCONNECT")
    eventually(lambda: amqp.ready(end) == len(left))
    assert amqp.bodies(end) == left


@pytest.mark.parametrize("auto_delete", ["true", None])
def test_a_late_send_does_not_bring_back_an_auto_delete_queue(daemon, dial, auto_delete):
    def existing():
        return {queue["name"] for queue in Api(daemon)("GET", "queues?columns=name")} & names

    names = {f"user-{auto_delete}-{number}" for number in range(3)}
    user, relay = dial().connect(), dial().connect()
    for name in names:
        user.subscribe(name, id=name, auto_delete="true")
        relay.publish(name, "early", auto_delete=auto_delete)
        assert user.bodies(1) == ["early"]
        user.call("UNSUBSCRIBE", id=name)
    eventually(lambda: not existing())
    for name in names:
        user.publish(name)
        relay.publish(name, auto_delete=auto_delete).call("BEGIN", transaction="t")
        relay.publish(name, auto_delete=auto_delete, transaction="t").call("COMMIT", transaction="t")
    assert not existing()
    user.subscribe(min(names), auto_delete="true")
    relay.publish(min(names), "again", auto_delete=auto_delete)
    assert user.bodies(1) == ["again"]


def test_content_length_counts_only_in_a_frame_with_a_message(dial):
    client = dial().connect(content_length=5).publish("lengths", "a\0b", content_length=3)
    client.subscribe("lengths", ack="client", content_length="none")
    for command in ("NACK", "ACK"):
        message = client.message()
        client.call(command, id=message["ack"], content_length=message["content-length"])
    assert client.refused("send", "a\0b", content_length=3) == "Bad command"
    client.call("DISCONNECT")
