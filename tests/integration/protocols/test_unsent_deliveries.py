"""A message for a consumer without acks returns to its queue unless the socket has taken all of it."""
import contextlib
import socket

import amqp10_wire
import pytest
from all_protocols import start_node  # noqa: F401
from conf_broker import Certificate, trusting
from management import eventually
from websocket_wire import BINARY, WebSocket, amqp_over, listener_address

# ruff: noqa: F811

pytestmark = pytest.mark.better
RELAYED, BORROWED = 10_000, 100_000


def number(body):
    return int(body[:8])


def overfill(channel, queues, size=RELAYED, key=None, **properties):
    """Publishes to each queue until all have a backlog. Returns how many messages each has got."""
    count = 0
    while min(channel.ready(queue) for queue in queues) * size < 200_000:
        for _ in range(300_000 // size):
            for queue in queues:
                channel.publish("amq.topic" if key else "", key or queue, (b"%08d" % count).ljust(size),
                                **{"delivery_mode": 2} | properties)
            count += 1
    return count


def hang_up(stream, channel, queue):
    """The broker ends the connection, and the client can still read what the socket has taken."""
    socket.socket.shutdown(stream, socket.SHUT_WR)
    eventually(lambda: channel.call("queue.declare", queue=queue, passive=True).consumer_count == 0)


def deliveries(connection):
    connection.wait_end()
    return [method for _, method in connection.inbox if method.body is not None]


def expect_the_rest(channel, queue, received, count):
    assert [number(body) for body in received] == list(range(len(received)))
    channel.await_ready(queue, count - len(received))
    rest = channel.empty(queue)
    assert [number(message.body) for message in rest] == list(range(len(received), count))
    return rest


@pytest.mark.parametrize("size", [RELAYED, BORROWED])
def test_they_return_in_order_and_unchanged(start_node, size):
    node = start_node(loops=1)
    publisher, consumer = node.amqp(), node.amqp()
    consumer.consume(publisher.queue("q", durable=True, arguments={"x-delivery-limit": 0}), no_ack=True)
    properties = {"delivery_mode": 2, "priority": 3, "expiration": "600000", "headers": {"a": "b"}}
    count = overfill(publisher, ["q"], size, **properties)
    hang_up(consumer.connection.socket, publisher, "q")
    rest = expect_the_rest(publisher, "q", [it.body for it in deliveries(consumer.connection)], count)
    for message in rest:
        message.properties["headers"].pop("x-delivery-count", None)
        assert (message.redelivered, message.routing_key, message.properties) == (False, "q", properties)


def test_each_returns_to_its_own_queue_on_any_loop(start_node):
    node = start_node(loops=3)
    publisher, consumer = node.amqp(), node.amqp()
    queues = [node.amqp().queue(name, durable=True) for name in "abc"]
    for queue in queues:
        consumer.consume(queue, tag=queue, no_ack=True)
    count = overfill(publisher, queues)
    hang_up(consumer.connection.socket, publisher, "a")
    received = deliveries(consumer.connection)
    for queue in queues:
        expect_the_rest(publisher, queue, [it.body for it in received if it.consumer_tag == queue], count)


@pytest.mark.parametrize("ending", ["stop", "kill"])
def test_they_are_stored_again(start_node, ending):
    node = start_node(shutdown={"drain": "0s"})
    publisher, consumer = node.amqp(), node.amqp()
    consumer.consume(publisher.queue("q", durable=True), no_ack=True)
    count = overfill(publisher, ["q"])
    if ending == "stop":
        node.daemon.stop()
        received = deliveries(consumer.connection)
        node.daemon.start()
    else:
        hang_up(consumer.connection.socket, publisher, "q")
        received = deliveries(consumer.connection)
        publisher.await_ready("q", count - len(received))
        node.api.kill_and_start()
    expect_the_rest(node.amqp(), "q", [it.body for it in received], count)


def test_the_answer_to_a_get_returns_without_its_delivery_count(start_node):
    node = start_node()
    publisher, getter = node.amqp(), node.amqp()
    publisher.queue("q", durable=True, arguments={"x-queue-type": "quorum"})
    publisher.publish("", "q", bytes(16_000_000), headers={"a": "b"})
    publisher.await_ready("q", 1)
    getter.send("basic.get", queue="q", no_ack=True)
    publisher.await_ready("q", 0)
    getter.connection.reset()
    publisher.await_ready("q", 1)
    publisher.consume("q")
    assert publisher.delivery().properties["headers"] == {"a": "b"}


def test_they_keep_their_deadline(start_node):
    node = start_node(loops=1)
    publisher, consumer = node.amqp(), node.amqp()
    arguments = {"x-dead-letter-exchange": "", "x-dead-letter-routing-key": publisher.queue("dead")}
    consumer.consume(publisher.queue("q", arguments=arguments), no_ack=True)
    count = overfill(publisher, ["q"], expiration="1000")
    eventually(lambda: publisher.ready("q") == 0)
    hang_up(consumer.connection.socket, publisher, "q")
    assert publisher.get("q") is None
    publisher.await_ready("dead", count - len(deliveries(consumer.connection)))


def test_a_single_active_consumer_hands_them_over_in_order(start_node):
    node = start_node(loops=1)
    publisher, first, second = node.amqp(), node.amqp(), node.amqp()
    first.consume(publisher.queue("q", arguments={"x-single-active-consumer": True}), no_ack=True)
    second.consume("q", no_ack=True)
    count = overfill(publisher, ["q"])
    first.connection.socket.shutdown(socket.SHUT_WR)
    head = second.delivery()
    received = [*deliveries(first.connection), head]
    received += second.deliveries(count - len(received))
    assert [number(it.body) for it in received] == list(range(count))


def test_over_tls_and_websocket(start_node, tmp_path):
    root = Certificate(tmp_path, "root")
    Certificate(tmp_path, "server", root)
    here = {"address": "127.0.0.1", "port": 0}
    node = start_node(listeners=[here, here | {"websocket": True, "tls": True}],
                      tls={"certificate": str(tmp_path / "server.pem"), "key": str(tmp_path / "server.key")})
    publisher = node.amqp()
    address = listener_address(node.daemon.output(), "https/web-amqp")
    with WebSocket(address, headers={"Sec-WebSocket-Protocol": "amqp"}, tls=trusting(root)) as link:
        consumer = amqp_over(link).handshake().channel()
        consumer.consume(publisher.queue("q"), no_ack=True)
        count = overfill(publisher, ["q"])
        hang_up(link.socket, publisher, "q")
        stream = b""
        with contextlib.suppress(OSError):
            while data := link.input.read1():
                stream += data
    # A browser, too, gets only complete WebSocket messages.
    while len(stream) > 10:
        width = {126: 2, 127: 8}.get(stream[1], 0)
        end = 2 + width + (int.from_bytes(stream[2:2 + width], "big") if width else stream[1])
        if end <= len(stream) and stream[0] & 15 == BINARY:
            consumer.connection.received += stream[2 + width:end]
        stream = stream[end:]
    consumer.connection._parse()
    consumer.connection.ended = True
    expect_the_rest(publisher, "q", [it.body for it in deliveries(consumer.connection)], count)


def test_stomp(start_node):
    node = start_node()
    publisher = node.amqp()
    consumer = node.stomp().subscribe("/amq/queue/" + publisher.queue("q"))
    count = overfill(publisher, ["q"])
    hang_up(consumer.socket, publisher, "q")
    frames = consumer.input.read().split(b"\0\n")[:-1]
    expect_the_rest(publisher, "q", [frame.split(b"\n\n")[1] for frame in frames], count)


@pytest.mark.parametrize("window", [amqp10_wire.RawClient.WINDOW, 5])
def test_amqp10(start_node, window):
    node = start_node()
    publisher = node.amqp()
    with amqp10_wire.RawClient(node.daemon.address) as consumer:
        consumer.connect(max_frame_size=131072)
        consumer.attach_receiver("/queues/" + publisher.queue("q"), snd_settle_mode=1)
        consumer.flow(handle=0, delivery_count=0, link_credit=100_000, incoming_window=window)
        # The small window closes in the middle of a message.
        count = overfill(publisher, ["q"], size=BORROWED if window > 5 else 3 * BORROWED)
        hang_up(consumer.stream.socket, publisher, "q")
        consumer.ended()
    complete = [it for it in consumer.skipped if it.kind == "transfer" and not it.more]
    expect_the_rest(publisher, "q", [b"%d" % at for at in range(len(complete))], count)


@pytest.mark.parametrize("qos", [0, 1])
def test_mqtt_session(start_node, qos):
    node = start_node()
    publisher = node.amqp()
    consumer = node.mqtt("c", keep=True).subscribe("t", qos)
    queue = node.api("GET", "queues")[0]["name"]
    # A transient message is sent with QoS 0 on any subscription.
    count = overfill(publisher, [queue], key="t", delivery_mode=1)
    hang_up(consumer.socket, publisher, queue)
    received = []
    with contextlib.suppress(EOFError):
        while True:
            received.append(number(consumer.receive().payload))
    consumer = node.mqtt("c", keep=True)
    received += [number(consumer.receive().payload) for _ in range(count - len(received))]
    assert received == list(range(count))


def test_unsent_direct_replies_are_counted_exactly(start_node):
    node = start_node(loops=1)
    server, client = node.amqp(), node.amqp()
    client.consume("amq.rabbitmq.reply-to", no_ack=True)
    client.publish("", server.queue("q"), reply_to="amq.rabbitmq.reply-to")
    address = server.get_soon("q").properties["reply_to"]
    client.consume("q")
    sizes = [1_000_000] * 8 + [10] * 50
    for size in sizes:
        server.publish("", address, bytes(size))
    server.sync()
    hang_up(client.connection.socket, server, "q")
    lost = len(sizes) - len(deliveries(client.connection))
    assert lost > 50
    eventually(lambda: [it["lost"] for it in node.api("GET", "attention") if it["loss"]] == [lost])
