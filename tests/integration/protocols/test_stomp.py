"""STOMP: frames, destinations, acknowledgements, receipts and transactions."""
import queue

import pytest
import stomp
from management import Api, eventually
from stomp_wire import TIMEOUT, daemon, dial, encode, stomp_address  # noqa: F401

# ruff: noqa: F811


@pytest.fixture
def client(dial):
    return dial().connect()


@pytest.fixture
def amqp(daemon, connect):
    return connect(daemon.address).channel()


@pytest.mark.parametrize("kind", [stomp.Connection10, stomp.Connection11, stomp.Connection12])
def test_stomp_py_sends_receives_and_acknowledges(daemon, amqp, kind):
    frames = queue.Queue()
    listener = stomp.ConnectionListener()
    listener.on_message = listener.on_error = frames.put
    connection = kind([stomp_address(daemon)], **({} if kind is stomp.Connection10 else {"vhost": "/"}))
    connection.set_listener("", listener)
    connection.connect("guest", "guest", wait=True)
    name = kind.__name__
    connection.subscribe(f"/queue/{name}", id="1", ack="client")
    transaction = connection.begin()
    connection.send(f"/queue/{name}", "grüße", headers={"place": "a:b", "persistent": "true"}, transaction=transaction)
    connection.commit(transaction)
    frame = frames.get(timeout=TIMEOUT)
    assert (frame.body, frame.headers["place"], frame.headers["persistent"]) == ("grüße", "a:b", "true")
    named_by = {"1.0": ["message-id"], "1.1": ["message-id", "subscription"], "1.2": ["ack"]}[connection.version]
    connection.ack(*(frame.headers[header] for header in named_by))
    connection.disconnect()
    eventually(lambda: amqp.call("queue.declare", queue=name, passive=True).consumer_count == 0)
    assert amqp.ready(name) == 0
    assert frames.empty()


def test_a_bad_frame_closes_its_own_connection_only(dial, client):
    client.subscribe("/topic/bad")
    refused = []
    for frame, message in [
            (b"SEND\ndestination:/topic/bad\nk:\\t\n\n\0", "Invalid frame"),
            (encode("SEND", destination="/topic/bad", content_length=5 << 20), "Frame too large"),
            (encode("SEND", destination="/exchange/missing/k"), "not_found"),
            (encode("SEND", destination="/topic/bad", user_id="other"), "precondition_failed"),
            (encode("SEND", destination="/queue/bad", x_max_length="many"), "precondition_failed"),
            (encode("SUBSCRIBE", destination="/amq/queue/missing", id=1), "not_found"),
            (encode("SUBSCRIBE", destination="/topic/bad", id=1, selector="a >"), "precondition_failed"),
            (encode("SUBSCRIBE", destination="/topic/a", id=1) * 2, "Duplicated subscription identifier"),
            (b"".join(encode("BEGIN", transaction=i) for i in range(65)), "Too many transactions"),
            (encode("BEGIN", transaction="t") + encode("SEND", transaction="t"), "Missing destination"),
            (encode("CONNECT"), "Bad CONNECT")]:
        other = dial().connect()
        other.socket.sendall(frame + encode("SEND", "after the error", destination="/topic/bad", receipt=1))
        assert other.error()["message"] == message, frame
        refused.append(other)
    for other in refused:
        other.wait_end()
    assert client.publish("/topic/bad", "first").bodies(1) == ["first"]


def test_messages_cross_to_amqp_and_back(client, amqp):
    amqp.bind(amqp.queue("tap"), "amq.direct", "a/b")
    client.subscribe("/exchange/amq.direct/a%2Fb")
    body = bytes(range(256)) * 2000
    client.publish("/exchange/amq.direct/a%2Fb", body, content_length=len(body), content_type="a/b", note="x\\cy",
                   persistent="true", amqp_message_id="m", reply_to="/queue/answers")
    got = amqp.get_soon("tap")
    assert got.body == body == client.message().body
    assert got.properties == {"content_type": "a/b", "delivery_mode": 2, "message_id": "m",
                              "reply_to": "/queue/answers", "headers": {"note": "x:y", "receipt": "r"}}
    amqp.publish("amq.direct", "a/b", b"back", reply_to="tap", headers={"n": 7, "content-length": "1", "t": {}})
    frame = client.message()
    del frame["message-id"]
    assert frame == {"subscription": "s", "destination": "/exchange/amq.direct/a%2Fb", "redelivered": "false",
                     "reply-to": "/reply-queue/tap", "n": "7", "content-length": "4"}


def test_a_queue_is_declared_when_it_is_missing_and_compared_when_arguments_are_given(client, dial, amqp):
    client.publish("/queue/limited", "1", x_max_length=1).publish("limited", "2")
    assert amqp.bodies("limited") == ["2"]
    assert dial().connect().refused("SEND", destination="/queue/limited", x_max_length=2) == "precondition_failed"
    amqp.call("queue.delete", queue="limited")
    assert client.publish("/queue/limited", "3", x_max_length=1).subscribe("/queue/limited").bodies(1) == ["3"]
    amqp.call("queue.delete", queue="limited")
    error = client.error()
    assert (error["message"], error["subscription"]) == ("Server cancelled subscription", "s")


def test_replies_reach_temporary_queues_direct_reply_to_and_gathers(client, dial, amqp):
    server = dial().connect().subscribe("/queue/requests")
    for name in ("a", "b", "a"):
        client.publish("/queue/requests", reply_to=f"/temp-queue/{name}")
        server.publish(server.message()["reply-to"], name)
        reply = client.message()
        assert (reply["subscription"], reply.body.decode()) == (f"/temp-queue/{name}", name)
    amqp.consume("amq.rabbitmq.reply-to", no_ack=True)
    amqp.publish("", "requests", reply_to="amq.rabbitmq.reply-to")
    server.publish(server.message()["reply-to"], "direct")
    assert amqp.delivery().body == b"direct"
    client.publish("/queue/requests", reply_to="/temp-queue/a", x_gather="first")
    server.publish(server.message()["reply-to"], "gathered")
    assert client.bodies(1) == ["gathered"]


@pytest.mark.parametrize(("mode", "left"), [("client", ["2"]), ("client-individual", ["0", "2"])])
def test_an_ack_covers_only_its_own_subscription(client, amqp, mode, left):
    first, second = f"{mode}-1", f"{mode}-2"
    client.subscribe(first, ack=mode).subscribe(second, id="other", ack=mode).publish(second, "other").message()
    frames = [client.publish(first, str(i)).message() for i in range(3)]
    client.call("ACK", id=frames[1]["ack"]).call("UNSUBSCRIBE", id="s")
    assert amqp.bodies(first) == left
    client.call("DISCONNECT")
    assert amqp.bodies(second) == ["other"]


def test_nack_requeues_or_dead_letters_within_the_prefetch(client, amqp):
    amqp.queue("dead")
    client.subscribe("/queue/work", ack="client", prefetch_count=1, x_dead_letter_exchange="",
                     x_dead_letter_routing_key="dead").publish("work", "a").publish("work", "b")
    again = client.call("NACK", id=client.message()["ack"]).message()
    assert (again.body, again["redelivered"]) == (b"a", "true")
    assert client.call("NACK", id=again["ack"], requeue="false").bodies(1) == ["b"]
    assert amqp.get_soon("dead").body == b"a"
    assert client.refused("ACK", id=again["ack"]) == "precondition_failed"
    assert amqp.get_soon("work").body == b"b"


def test_a_late_ack_closes_the_connection(client, amqp):
    client.publish("slow", "x").subscribe("slow", ack="client", x_consumer_timeout=50)
    assert b"timed out after 50 ms" in client.error().body
    assert amqp.get_soon("slow").body == b"x"


def test_receipts_keep_their_order_and_disconnect_waits_for_them(client, amqp):
    count = 1500
    frames = [encode("SEND", destination="/queue/many" if i % 3 else "/topic/nobody", persistent="true", receipt=i)
              for i in range(count)]
    client.socket.sendall(b"".join(frames) + encode("DISCONNECT", receipt=count))
    assert [int(client.expect("RECEIPT")["receipt-id"]) for _ in range(count + 1)] == list(range(count + 1))
    assert amqp.ready("many") == 1000


def test_a_transaction_takes_effect_at_its_commit(client, amqp):
    received = client.publish("tx-in", "job").subscribe("tx-in", ack="client").message()
    for name in ("aborted", "committed", "open"):
        client.call("BEGIN", transaction=name).publish("tx-out", name, transaction=name, persistent="true")
        client.call("ACK", id=received["ack"], transaction=name)
    assert amqp.ready("tx-out") == 0
    client.call("ABORT", transaction="aborted").call("COMMIT", transaction="committed")
    # The other transaction has acknowledged the message, so this one publishes nothing.
    assert client.refused("COMMIT", transaction="open") == "precondition_failed"
    assert (amqp.bodies("tx-out"), amqp.bodies("tx-in")) == (["committed"], [])


def test_a_refused_message_gets_no_receipt_and_undoes_the_acks_of_its_transaction(client, dial, amqp):
    client.publish("full", x_max_length=1, x_overflow="reject-publish")
    assert dial().connect().refused("SEND", destination="full") == "Message refused"
    received = client.publish("source", "job").subscribe("source", ack="client").message()
    client.call("BEGIN", transaction="t").call("ACK", id=received["ack"], transaction="t")
    assert client.publish("full", transaction="t").refused("COMMIT", transaction="t") == "Message refused"
    assert amqp.get_soon("source").body == b"job"


def test_a_commit_is_refused_if_the_queue_of_a_message_has_gone(client, amqp):
    received = client.publish("gone-in", "job").subscribe("gone-in", ack="client").message()
    client.call("BEGIN", transaction="t").call("ACK", id=received["ack"], transaction="t")
    client.publish("gone-out", transaction="t")
    amqp.call("queue.delete", queue="gone-out")
    assert client.refused("COMMIT", transaction="t") == "not_found"
    assert amqp.get_soon("gone-in").body == b"job"


def test_a_selector_leaves_messages_in_a_queue_and_discards_those_of_a_topic(client, amqp):
    amqp.exchange("router", "x-router")
    for destination in ("/queue/sizes", "/topic/sizes", "/exchange/router"):
        client.subscribe(destination, selector="body.size > 10 AND kind = 'a'", ack="client", prefetch_count=1)
        for size, kind in ((1, "a"), (20, "b"), (30, "a")):
            client.publish(destination, f'{{"size": {size}}}', kind=kind)
        frame = client.message()
        assert frame.body == b'{"size": 30}'
        client.call("ACK", id=frame["ack"])
        client.call("UNSUBSCRIBE", id="s")
    assert amqp.ready("sizes") == 2


@pytest.mark.parametrize("kind", ["x-router", "topic"])
def test_a_resumed_subscription_keeps_only_its_new_selector(daemon, client, amqp, kind):
    amqp.exchange(kind, kind, auto_delete=True)
    for selector in ("body.a = 1", "body.a = 2", "body.a = 2", "body.a=2", None, "body.a = 3"):
        client.subscribe(f"/exchange/{kind}", durable="true", auto_delete="false", selector=selector)
        client.call("UNSUBSCRIBE", id="s")
        bindings = Api(daemon)("GET", f"exchanges/%2F/{kind}/bindings/source")
        assert [it["arguments"].get("x-rule") for it in bindings] == [selector]


def test_a_sender_attaches_a_recipient_list(client, amqp):
    queues = [amqp.queue(f"recipient{i}") for i in range(4)]
    client.publish("/amq/queue/recipient0", "m", CC="recipient1, recipient2", BCC="recipient3")
    assert all("BCC" not in amqp.get_soon(queue).properties["headers"] for queue in queues)


def test_a_stream_is_read_from_an_offset(client):
    for i in range(4):
        client.publish("/queue/log", str(i), x_queue_type="stream", x_stream_filter_value="ab"[i % 2])
    for headers, expected in [({"x_stream_offset": "first", "selector": "\"x-stream-filter-value\" = 'a'"}, "02"),
                              ({"x_stream_offset": "offset=2"}, "23"),
                              ({"x_stream_offset": "timestamp=1", "x_stream_filter": "b,c"}, "13")]:
        client.subscribe("/amq/queue/log", ack="client", prefetch_count=10, **headers)
        assert "".join(client.message()["x-stream-offset"] for _ in expected) == expected
        client.call("UNSUBSCRIBE", id="s")
    assert client.refused("SUBSCRIBE", destination="/amq/queue/log", id=1) == "precondition_failed"


def test_a_slow_reader_gets_every_message(client, dial):
    reader = dial().connect().subscribe("/queue/bulk")
    for i in range(40):
        client.publish("/queue/bulk", str(i).ljust(400_000))
    assert [int(body) for body in reader.bodies(40)] == list(range(40))


def test_each_direction_has_its_own_heart_beats(dial):
    silent = dial().connect(heart_beat="1,0")
    listening = dial().connect(heart_beat="0,1")
    assert (silent.connected["heart-beat"], listening.connected["heart-beat"]) == ("0,1000", "1000,0")
    assert listening.input.read(2) == b"\n\n"
    assert silent.input.read() == b""
    listening.publish("/topic/alive")


def test_a_transaction_replaces_a_message_with_its_duplicate(daemon, client):
    Api(daemon)("PUT", "queues/%2F/tx-once", {"durable": True, "arguments": {"x-message-deduplication": True}})
    queue = "/amq/queue/tx-once"
    old = client.publish(queue, "old", x_deduplication_header="v").subscribe(queue, ack="client").message()
    client.call("BEGIN", transaction="t").call("ACK", id=old["ack"], transaction="t")
    client.publish(queue, "new", transaction="t", x_deduplication_header="v").send("COMMIT", transaction="t")
    assert client.bodies(1) == ["new"]
