"""MQTT, STOMP and WebSockets through a follower, and on a warm standby that has taken over."""
import re
import socket

from nodes import PATIENCE, eventually
from websocket_wire import BINARY, WebSocket, listener_address, mqtt_connect

STARTED = "Server startup complete"
CONNACK = b"\x20\2\0\0"


def add_listeners(node):
    more = "".join(f", {{address: {node.host}, port: 0, {kind}}}"
                   for kind in ("protocol: mqtt", "protocol: stomp", "protocol: mqtt, websocket: true"))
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


def test_a_follower_relays_each_protocol(unstarted):
    for node in unstarted.nodes:
        add_listeners(node)
    check_each_listener(unstarted.start().followers()[0])


def test_a_warm_standby_opens_the_listeners_only_when_it_takes_over(daemon):
    source, standby = daemon("source").start().wait_log(STARTED), add_listeners(daemon("standby"))
    standby.start("--follow", source.peer_address).wait_log("the standby's files are valid")
    assert " mqtt on " not in standby.output()
    source.stop()
    standby.stop()
    check_each_listener(standby.start().wait_log(STARTED))
