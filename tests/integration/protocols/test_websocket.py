"""The WebSocket transport: the upgrade, origins, frames, TLS and PROXY, with each protocol."""
import random
import socket
import subprocess

import pytest
from conf_broker import Certificate, trusting
from daemon import Daemon, binary
from management import QUICK_HASHES, Api, eventually
from websocket_wire import (BINARY, CLOSE, CONTINUATION, PING, PONG, TEXT, WebSocket, amqp_over, client_frame,
                            listener_address, mqtt_connect)

MQTT = {"Sec-WebSocket-Protocol": "other, mqtt"}
STOMP_CONNECT = b"CONNECT\naccept-version:1.2\nhost:/\nlogin:guest\npasscode:guest\n\n\0"
CONNACK = b"\x20\2\0\0"
CONFIG = QUICK_HASHES + """
listeners:
  - {address: 127.0.0.1, port: 0, websocket: true}
  - {address: 127.0.0.1, port: 0, websocket: true, protocol: mqtt}
  - {address: 127.0.0.1, port: 0, websocket: true, protocol: stomp}
  - {address: 127.0.0.1, port: 0, websocket: true, tls: true, proxy_protocol: true}
  - {address: 127.0.0.1, port: 0, websocket: true, tls: true, protocol: mqtt}
  - {address: 127.0.0.1, port: 0, tls: true, proxy_protocol: true, protocol: stomp}
tls: {certificate: server.pem, key: server.key, ca: root.pem, client_certificates: optional, login_from: common_name}
mqtt: {certificate_login: true}
stomp: {certificate_login: true}
websocket: {allowed_origins: ["HTTPS://App.Example:443/"]}
loopback_users: none
"""


@pytest.fixture(scope="module")
def web(tmp_path_factory):
    folder = tmp_path_factory.mktemp("websocket")
    root = Certificate(folder, "root")
    Certificate(folder, "server", root)
    daemon = Daemon(folder, CONFIG).start()
    daemon.at = lambda name: listener_address(daemon.output(), name)
    daemon.tls = trusting(root, Certificate(folder, "guest", root))
    yield daemon
    daemon.stop()


def listed(web, peer_port):
    def rows():
        return [row for row in Api(web)("GET", "connections") if row["peer_port"] == peer_port]
    eventually(rows)
    return rows()[0]


@pytest.mark.parametrize(("start", "headers", "status"), [
    ("GET /ws?token=1", {}, 101),
    ("GET /ws", {"Origin": "https://BROKER.test:8443"}, 101),
    ("GET /ws", {"Origin": "http://[::1]:8000", "Host": "[::1]"}, 101),
    ("GET /ws", {"Origin": "https://app.example"}, 101),
    ("GET /ws", {"Origin": "http://app.example"}, 403),
    ("GET /ws", {"Origin": "https://broker.test.other.example"}, 403),
    ("GET /ws", {"Origin": "null"}, 403),
    ("GET /ws", {"Origin": "http://", "Host": None}, 403),
    ("GET /mqtt", {}, 101),
    ("GET /mqtt/", {}, 101),
    ("GET /", {}, 101),
    ("GET /other", {}, 404),
    ("POST /ws", {}, 405),
    ("GET /ws", {"Upgrade": None}, 426),
    ("GET /ws", {"Sec-WebSocket-Version": "8"}, 426),
    ("GET /ws", {"Sec-WebSocket-Key": "c2hvcnQ="}, 400),
    ("GET /ws", {"Sec-WebSocket-Protocol": None}, 400),
    ("GET /ws", {"Content-Length": "5"}, 400),
    ("GET /ws", {"Cookie": "a" * 16000}, 101),
    ("GET /ws", {"Cookie": "a" * 16400}, 431),
])
def test_the_upgrade_is_checked(web, start, headers, status):
    with WebSocket(web.at("http/web-mqtt"), start, MQTT | headers) as link:
        assert link.status == status
        assert link.headers.get("sec-websocket-protocol") == ("mqtt" if status == 101 else None)
        if status != 101:
            web.wait_log("WebSocket refused: " + link.input.readline().decode().strip())


def test_a_client_of_the_plain_protocol_is_refused_at_once(web):
    with socket.create_connection(web.at("http/web-amqp"), 60) as link:
        link.sendall(b"AMQP\0\0\x09\1")
        assert link.recv(100).startswith(b"HTTP/1.1 400")


@pytest.mark.parametrize(("sent", "code"), [
    (b"\x82\1x", 1002),
    (b"\xc2\x80MASK", 1002),
    (client_frame(3, b""), 1002),
    (client_frame(CONTINUATION, b"x"), 1002),
    (client_frame(TEXT, b"", final=False) + client_frame(TEXT, b""), 1002),
    (client_frame(PING, b"x" * 126), 1002),
    (client_frame(PING, b"", final=False), 1002),
    (b"\x82\xff\x80" + bytes(11), 1002),
    (client_frame(TEXT, b"\xc3"), 1007),
    (client_frame(CLOSE, b"\3"), 1002),
    (client_frame(CLOSE, b"\x03\xed"), 1002),
    (client_frame(CLOSE, b"\x0f\xa0bye"), 4000),
    (client_frame(CLOSE, b""), 1000),
])
def test_an_invalid_frame_or_a_close_frame_ends_the_connection(web, sent, code):
    with WebSocket(web.at("http/web-stomp")) as link:
        link.socket.sendall(sent)
        assert link.close_code() == code
        assert link.input.read() == b""


def test_amqp_carries_large_messages_to_a_slow_reader_and_answers_pings(web):
    with WebSocket(web.at("http/web-amqp"), headers={"Sec-WebSocket-Protocol": "amqp"}) as link:
        assert link.headers["sec-websocket-protocol"] == "amqp"
        link.send_frame(PING, b"there?")
        assert link.receive_frame() == (PONG, b"there?")
        channel = amqp_over(link).handshake().channel()
        assert listed(web, link.socket.getsockname()[1])["protocol"] == "Web AMQP 0-9-1"
        queue = channel.queue(exclusive=True)
        bodies = [random.Random(size).randbytes(size) for size in (0, 100, 70_000, 6_000_000, 5)]
        for body in bodies:
            channel.publish("", queue, body)
        channel.await_ready(queue, len(bodies))
        channel.consume(queue, no_ack=True)
        assert [delivery.body for delivery in channel.deliveries(len(bodies))] == bodies
        link.send_frame(TEXT, b"text")
        assert link.close_code() == 1003


def test_mqtt_may_follow_the_request_at_once_and_in_fragments(web):
    packet = mqtt_connect()
    early = client_frame(BINARY, packet[:3], final=False) + client_frame(PING, b"")
    with WebSocket(web.at("http/web-mqtt"), headers=MQTT, after=early) as link:
        assert link.receive_frame() == (PONG, b"")
        link.send_frame(CONTINUATION, packet[3:])
        assert link.receive_frame() == (BINARY, CONNACK)
        assert listed(web, link.socket.getsockname()[1])["protocol"] == "Web MQTT 3-1-1"


def test_stomp_gets_one_frame_in_each_message_and_text_only_if_it_is_utf8(web):
    with WebSocket(web.at("http/web-stomp"), headers={"Sec-WebSocket-Protocol": "v10.stomp, v12.stomp"}) as link:
        assert link.headers["sec-websocket-protocol"] == "v12.stomp"
        link.send_frame(TEXT, STOMP_CONNECT)
        assert link.receive_frame()[1].startswith(b"CONNECTED\n")
        link.send_frame(TEXT, b"SUBSCRIBE\nid:1\ndestination:/topic/web\nreceipt:r\n\n\0")
        assert link.receive_frame()[1].startswith(b"RECEIPT\n")
        bodies = [(TEXT, b""), (TEXT, b"a\0\n\nb"), (BINARY, b"\xff"), (TEXT, "€".encode() * 100_000),
                  (BINARY, b"a" * 200_000 + b"\xc3"), (TEXT, b"last")]
        link.sendall(b"".join(b"SEND\ndestination:/topic/web\ncontent-length:%d\n\n%s\0" % (len(body), body)
                              for _, body in bodies))
        for kind, body in bodies:
            opcode, frame = link.receive_frame()
            assert (opcode, frame.split(b"\n\n", 1)[1].rstrip(b"\n")) == (kind, body + b"\0")
        assert listed(web, link.socket.getsockname()[1])["protocol"] == "Web STOMP 1.2"


def test_tls_proxy_headers_and_certificate_logins_work_with_each_protocol(web):
    header = b"PROXY TCP4 192.0.2.7 192.0.2.1 %d 443\r\n"
    with WebSocket(web.at("https/web-amqp"), tls=web.tls, before=header % 7) as link:
        amqp_over(link).handshake(mechanism="EXTERNAL", response=b"")
        assert [listed(web, 7)[key] for key in ("peer_host", "ssl", "user")] == ["192.0.2.7", True, "guest"]
    with WebSocket(web.at("https/web-mqtt"), headers=MQTT, tls=web.tls) as link:
        link.sendall(mqtt_connect(login=False))
        assert link.receive_frame() == (BINARY, CONNACK)
    with socket.create_connection(web.at("stomp/ssl"), 60) as plain:
        plain.sendall(header % 8)
        with web.tls.wrap_socket(plain, server_hostname="localhost") as link:
            link.sendall(b"CONNECT\naccept-version:1.2\n\n\0")
            assert link.recv(1000).startswith(b"CONNECTED\n")
            assert [listed(web, 8)[key] for key in ("protocol", "user")] == ["STOMP 1.2", "guest"]


def test_the_listeners_appear_in_the_api_the_health_checks_and_the_cli(web):
    api = Api(web)
    names = {"http/web-amqp", "http/web-mqtt", "http/web-stomp", "https/web-amqp", "https/web-mqtt", "stomp/ssl"}
    assert {row["protocol"] for row in api("GET", "overview")["listeners"]} == names | {"amqp", "http",
                                                                                       "http/prometheus"}
    assert api.send("GET", "health/checks/protocol-listener/web-mqtt,stomps")[0] == 200
    assert api.send("GET", "health/checks/protocol-listener/mqtt")[0] == 503
    node = api("GET", "nodes")[0]
    assert {"rabbitmq_web_mqtt", "rabbitmq_stomp"} <= set(node["enabled_plugins"])
    assert {row["protocol"] for row in api("GET", f"auth/attempts/{node['name']}")} >= {"mqtt", "stomp"}
    printed = subprocess.check_output([binary().with_name("leveretctl"), "--data-dir", web.data, "listeners"],
                                      text=True, timeout=60)
    assert "protocol: http/web-mqtt, purpose: MQTT over WebSockets" in printed


def test_metrics_count_each_publish_under_its_protocol(web):
    before = Api(web).metrics()
    with WebSocket(web.at("http/web-mqtt"), headers=MQTT) as mqtt, WebSocket(web.at("http/web-stomp")) as stomp:
        mqtt.sendall(mqtt_connect())
        assert mqtt.receive_frame() == (BINARY, CONNACK)
        mqtt.sendall(b"\x32\x08\0\1t\0\1abc")
        assert mqtt.receive_frame() == (BINARY, b"\x40\2\0\1")
        stomp.sendall(STOMP_CONNECT)
        stomp.receive_frame()
        for _ in range(2):
            stomp.sendall(b"SEND\ndestination:/topic/t\nreceipt:r\n\nhello\0")
            assert stomp.receive_frame()[1].startswith(b"RECEIPT\n")
        after = Api(web).metrics()

    def added(name):
        series = [f'rabbitmq_{name}{{protocol="{label}"}}' for label in ("amqp091", "mqtt311", "mqtt50", "stomp")]
        return [after[one] - before[one] for one in series]

    assert added("global_messages_received_total") == [0, 1, 0, 2]
    assert added("message_size_bytes_sum") == [0, 3, 0, 10]
    assert after['rabbitmq_global_publishers{protocol="mqtt311"}'] == 1


def test_a_reload_changes_paths_and_origins_for_new_connections(web):
    try:
        web.reload(CONFIG.replace('["HTTPS://App.Example:443/"]', '"*", amqp_path: /a/b'), "configuration reloaded")
        with WebSocket(web.at("http/web-amqp"), "GET /a/b", {"Origin": "null"}) as link:
            assert link.status == 101
    finally:
        web.reload(CONFIG, "configuration reloaded")


def test_guest_is_refused_behind_a_local_proxy(start_daemon):
    log = start_daemon(QUICK_HASHES + "listeners:\n" + "".join(
        f"  - {{address: 127.0.0.1, port: 0, websocket: true, protocol: {protocol}}}\n"
        for protocol in ("amqp", "mqtt", "stomp"))).output()
    for headers, is_local in (({}, True), ({"X-Forwarded-For": "127.0.0.1"}, True),
                              ({"Origin": "http://localhost:8000", "Host": "localhost"}, True),
                              ({"X-Forwarded-For": "127.0.0.1, 192.0.2.7"}, False), ({"X-Real-IP": "192.0.2.7"}, False),
                              ({"Forwarded": "for=192.0.2.7"}, False), ({"Origin": "https://broker.test"}, False)):
        with (WebSocket(listener_address(log, "http/web-mqtt"), headers=MQTT | headers,
                        after=client_frame(BINARY, mqtt_connect())) as mqtt,
              WebSocket(listener_address(log, "http/web-stomp"), headers=headers) as stomp,
              WebSocket(listener_address(log, "http/web-amqp"), headers=headers) as amqp):
            stomp.sendall(STOMP_CONNECT)
            answer = amqp_over(amqp).handshake(until="start-ok").wait(0, "connection.tune", "connection.close")
            assert [answer.name == "connection.tune", mqtt.receive_frame()[1] == CONNACK,
                    stomp.receive_frame()[1].startswith(b"CONNECTED")] == [is_local] * 3, headers
