"""Input that has arrived is handled although its client has gone."""
import contextlib
import signal
import socket
import time

import amqp_wire
import mqtt_wire
import pytest
from all_protocols import configuration, start_node  # noqa: F401
from auth_mocks import serve
from conf_broker import Certificate, trusting
from daemon import Daemon
from mqtt_wire import CONNECT, DISCONNECT, PUBLISH, SUBSCRIBE, packet, sized
from stomp_wire import encode
from websocket_wire import WebSocket, listener_address

# ruff: noqa: F811

LISTENERS = {"mqtt": ("mqtt", "mqtt/ssl", "http/web-mqtt"), "stomp": ("stomp", "stomp/ssl", "http/web-stomp")}


@pytest.fixture(scope="module")
def served(tmp_path_factory):
    folder = tmp_path_factory.mktemp("hang-up")
    root = Certificate(folder, "root")
    Certificate(folder, "server", root)
    local = {"address": "127.0.0.1", "port": 0}
    listeners = [local | {"protocol": protocol} | way for protocol in LISTENERS
                 for way in ({}, {"tls": True}, {"websocket": True})]
    daemon = Daemon(folder, configuration(listeners=[local, *listeners],
                                          tls={"certificate": "server.pem", "key": "server.key"})).start()
    daemon.tls = trusting(root)
    yield daemon
    daemon.stop()


@contextlib.contextmanager
def frozen(daemon):
    daemon.process.send_signal(signal.SIGSTOP)
    try:
        yield
    finally:
        daemon.process.send_signal(signal.SIGCONT)


def watch(channel):
    queue = channel.queue(exclusive=True)
    channel.bind(queue, "amq.topic", "#")
    return lambda: channel.get_soon(queue, timeout=60).body


def mqtt_login(client_id, user="guest"):
    """With a persistent session and a will."""
    return packet(CONNECT, b"\0\4MQTT\4\xc4\0\0" + b"".join(map(sized, (client_id, "t", "will", user, "guest"))))


def mqtt_requests():
    """Each publish waits for the subscription before it, whose answer cannot be written."""
    steps = [packet(SUBSCRIBE, b"\0\1" + sized(f"c/{i}") + b"\1", 2) + packet(PUBLISH, sized("t") + b"%d" % i)
             for i in range(5)]
    return b"".join(steps) + packet(DISCONNECT)


def stomp_requests():
    return b"".join(encode("SUBSCRIBE", destination="/topic/c", id=i, receipt=i) +
                    encode("SEND", str(i), destination="/topic/t") for i in range(5))


def expect_values(next_body):
    assert sorted(next_body() for _ in range(5)) == [b"0", b"1", b"2", b"3", b"4"]


@pytest.mark.parametrize("listener", [*LISTENERS["mqtt"], *LISTENERS["stomp"]])
def test_requests_behind_an_answer_that_cannot_be_written(served, connect, listener):
    next_body = watch(connect(served.address).channel())
    address = listener_address(served.output(), listener)
    if "web" in listener:
        link = WebSocket(address, headers={"Sec-WebSocket-Protocol": "mqtt"})
    else:
        link = socket.create_connection(address, 60)
        if "ssl" in listener:
            link = served.tls.wrap_socket(link, server_hostname="localhost")
    is_mqtt = "mqtt" in listener
    link.sendall(mqtt_login(listener) if is_mqtt else encode("CONNECT", login="guest", passcode="guest"))
    assert link.receive_frame() if "web" in listener else link.recv(4096)
    with frozen(served), link:
        link.sendall(mqtt_requests() if is_mqtt else stomp_requests())
    if not is_mqtt:
        return expect_values(next_body)
    # The client's next connection does not cut the first one short, and no will comes between them.
    with contextlib.closing(mqtt_wire.Client(listener_address(served.output(), "mqtt"), listener)) as again:
        again.publish("t", b"back")
    expect_values(next_body)
    assert next_body() == b"back"


def test_amqp_requests_behind_an_answer_that_cannot_be_written(served, connect):
    next_body = watch(connect(served.address).channel())
    channel = amqp_wire.connect(served.address).channel()
    with frozen(served), channel.connection.socket:
        # In one segment, because the client's kernel drops what it has not sent when the reset comes.
        channel.connection.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_CORK, 1)
        for i in range(5):
            channel.send("queue.declare", queue=f"q{i}", durable=True)
            channel.publish("amq.topic", "t", str(i))
    expect_values(next_body)


def test_requests_behind_a_slow_login(start_node):
    def answer(path, _):
        # The broker looks for clients that have gone twice a second.
        time.sleep(0.6 if path == "/user" else 0)
        return "allow"

    with serve(answer) as service:
        node = start_node(auth=service.as_auth_service())
        next_body = watch(node.amqp())
        with socket.create_connection(mqtt_wire.mqtt_address(node.daemon.output())) as link:
            link.sendall(mqtt_login("sensor", "outsider") + mqtt_requests())
        expect_values(next_body)


def test_messages_of_blocked_publishers_wait_for_the_end_of_the_alarm(start_node):
    node = start_node(limits={"disk_free_limit": "4000000TiB"})
    next_body = watch(node.amqp())
    amqp = node.amqp()
    amqp.publish("amq.topic", "t", "amqp")
    amqp.connection.socket.close()
    node.stomp().send("SEND", "stomp", destination="/topic/t").close()
    # A consumer must give its messages back, so it cannot wait.
    consumer = node.amqp()
    consumer.consume(consumer.queue())
    consumer.publish("amq.topic", "t", "dropped")
    consumer.connection.socket.close()
    node.daemon.wait_log("its waiting requests are dropped")
    node.daemon.reload(configuration(), "configuration reloaded")
    assert {next_body(), next_body()} == {b"amqp", b"stomp"}


@pytest.mark.parametrize("keep", [True, False])
def test_a_device_that_wakes_repeatedly_during_an_alarm_loses_no_message(start_node, keep):
    node = start_node(limits={"disk_free_limit": "4000000TiB"}, mqtt={"receive_max": 2})
    reader = node.mqtt().subscribe("t")
    # For the reader, the device, and the connection that it takes over.
    node.api("PUT", "vhost-limits/%2F/max-connections", {"value": 3})
    sent = []
    for wake in range(4):
        device = node.mqtt("device", keep=keep, will=("t", {})).subscribe("commands", 2)
        device.send_publish("t", b"skipped", qos=2, alias=1)
        for number, qos in enumerate((0, 1, 1, 1)):
            sent.append(b"%d.%d" % (wake, number))
            device.send_publish("", sent[-1], qos, alias=1)
        device.send(DISCONNECT)
        device.close()
    node.mqtt("device", keep=keep).disconnect()
    device = node.mqtt("device", keep=keep).subscribe("commands", 2)
    device.send_publish("t", b"last", qos=0)
    node.daemon.reload(configuration(), "configuration reloaded")
    assert [reader.receive().payload for _ in range(len(sent) + 1)] == [*sent, b"last"]
    node.daemon.wait_log("dropped, except messages with QoS 0 or 1")
    reader.publish("commands", b"still subscribed", qos=2)
    assert device.receive().payload == b"still subscribed"


def test_a_takeover_that_drops_waiting_messages_is_logged(start_node):
    node = start_node(limits={"disk_free_limit": "4000000TiB"})
    device = node.mqtt("device")
    device.send_publish("t")
    device.ping()
    node.mqtt("device")
    device.expect_end(0x8E)
    node.daemon.wait_log("its waiting requests are dropped")
