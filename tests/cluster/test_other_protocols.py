"""AMQP 1.0, MQTT, STOMP and WebSockets through a follower, and on a warm standby that has taken over."""
import re
import socket

from nodes import PATIENCE, await_service, eventually
from amqp10_wire import ACCEPTED, Client, RawClient, bare, message
from websocket_wire import BINARY, WebSocket, listener_address, mqtt_connect

STARTED = "Server startup complete"
CONNACK = b"\x20\2\0\0"


def add_listeners(node):
    more = "".join(f", {{address: {node.host}, port: 0, {kind}}}"
                   for kind in ("protocol: mqtt", "protocol: stomp", "protocol: mqtt, websocket: true",
                                "websocket: true, proxy_protocol: true"))
    node.config.write_text(re.sub(r"(?m)^(listeners: .*)\]$", rf"\1{more}]", node.config.read_text()))
    return node


def check_each_listener(node):
    def address(name):
        return listener_address(node.wait_log(f" {name} on ").output(), name)

    with socket.create_connection(address("mqtt"), PATIENCE) as mqtt, \
            socket.create_connection(address("stomp"), PATIENCE) as stomp, \
            WebSocket(address("http/web-mqtt"), headers={"Sec-WebSocket-Protocol": "mqtt"}) as web:
        mqtt.sendall(mqtt_connect())
        assert mqtt.recv(4) == CONNACK
        stomp.sendall(b"CONNECT\naccept-version:1.2\nlogin:guest\npasscode:guest\n\n\0")
        assert stomp.recv(1000).startswith(b"CONNECTED\n")
        web.sendall(mqtt_connect())
        assert web.receive_frame() == (BINARY, CONNACK)
        expected = {("MQTT 3-1-1", mqtt.getsockname()[1]), ("STOMP 1.2", stomp.getsockname()[1]),
                    ("Web MQTT 3-1-1", web.socket.getsockname()[1])}
        eventually(lambda: {(row["protocol"], row["peer_port"]) for row in node.api("connections")} == expected,
                   "a list of the three connections")
    # The leader must judge ANONYMOUS by the client's address, and not by the follower's.
    for host, code in (("127.0.0.1", 0), ("192.0.2.7", 1)):
        header = f"PROXY TCP4 {host} 127.0.0.1 40000 5672\r\n".encode()
        with RawClient(address("http/web-amqp"), websocket="/ws", before=header) as client:
            assert client.sasl("ANONYMOUS", b"") == code


def check_amqp10_across_a_leader_change(cluster):
    leader, survivors = cluster.leader(), cluster.followers()
    sent = [message(body, durable=True, subject="s", id=7) for body in (b"accepted", "held", bytes(300_000), [1.5])]
    with Client(survivors[0].address) as client:
        assert client.manage("PUT", "/queues/q", {"durable": True})[0] == 201
        sender, receiver = client.sender("/queues/q"), client.receiver("/queues/q", credit=2)
        assert [sender.send(raw=raw) for raw in sent[:2]] == [ACCEPTED] * 2
        receiver.take(2)[0].accept()
        # These are replicated after the outcome above.
        assert client.manage("GET", "/queues/q")[0] == 200
        assert [sender.send(raw=raw) for raw in sent[2:]] == [ACCEPTED] * 2
        leader.kill()
        client.ended()
    for node in survivors:
        await_service([node])
    with Client(cluster.followers()[0].address) as client:
        assert client.sender("/queues/q").send(raw=sent[0]) == ACCEPTED
        received = client.receiver("/queues/q").drain(10)
        assert [bare(it.raw) for it in received] == [bare(raw) for raw in sent[1:] + sent[:1]]
        assert not received[0].message.first_acquirer


def test_a_follower_relays_each_protocol(unstarted):
    for node in unstarted.nodes:
        add_listeners(node)
    check_each_listener(unstarted.start().followers()[0])
    check_amqp10_across_a_leader_change(unstarted)


def test_a_warm_standby_opens_the_listeners_only_when_it_takes_over(daemon):
    source, standby = daemon("source").start().wait_log(STARTED), add_listeners(daemon("standby"))
    standby.start("--follow", source.peer_address).wait_log("the standby's files are valid")
    assert " mqtt on " not in standby.output()
    source.stop()
    standby.stop()
    check_each_listener(standby.start().wait_log(STARTED))
