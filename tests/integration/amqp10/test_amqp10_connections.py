"""AMQP 1.0 from the protocol header to the close: transports, SASL, open, timeouts and limits."""
import struct
import time

import pytest
from all_protocols import configuration, start_node  # noqa: F401
from amqp10_wire import ACCEPTED, AMQP_HEADER, SASL_HEADER, composite, encode, frame, message, queue_address, refused
from conf_broker import Certificate, trusting
from limit_tools import keep, resident_mib
from management import Api, eventually
from websocket_wire import listener_address

# ruff: noqa: F811

HEADER_091 = b"AMQP\0\0\x09\1"


def framed(kind, payload=b"", **fields):
    return frame(encode(composite(kind, **fields)) + payload, sasl=kind.startswith("sasl"))


LOGIN = SASL_HEADER + framed("sasl_init", mechanism="PLAIN", initial_response=b"\0guest\0guest") + AMQP_HEADER
BEGIN = framed("begin", next_outgoing_id=0, incoming_window=9, outgoing_window=9)


def read_login(raw):
    assert raw.read_bytes(8) == SASL_HEADER
    raw.expect("sasl_mechanisms")
    assert raw.expect("sasl_outcome").code == 0
    assert raw.read_bytes(8) == AMQP_HEADER


@pytest.mark.parametrize(("header", "answer"), [(SASL_HEADER, SASL_HEADER), (HEADER_091, b"\1\0\0")])
def test_a_header_may_come_byte_by_byte(connect10, header, answer):
    raw = connect10.raw()
    for byte in header:
        raw.write(bytes([byte]))
        time.sleep(0.003)
    assert raw.read_bytes(len(answer)) == answer


def test_a_wrong_header_or_login_gets_an_answer_and_then_a_closed_socket(connect10):
    headers = [connect10.raw().write(header) for header in (AMQP_HEADER, b"AMQP\2\1\0\0")]
    second, skipped = connect10.raw(), connect10.raw()
    assert second.sasl() == 0
    second.write(SASL_HEADER)
    skipped.write(SASL_HEADER + framed("open", container_id="c") + BEGIN).read_bytes(8)
    skipped.expect("sasl_mechanisms")
    unknown = connect10.raw()
    assert unknown.sasl("NONE") == 1
    assert [raw.rest() for raw in (*headers, second, skipped, unknown)] == [SASL_HEADER] * 2 + [AMQP_HEADER, b"", b""]


def test_plain_without_an_initial_response_gets_a_challenge(connect10):
    raw = connect10.raw().write(SASL_HEADER)
    raw.read_bytes(8), raw.expect("sasl_mechanisms")
    assert raw.send("sasl_init", mechanism="PLAIN").expect("sasl_challenge").challenge == b""
    assert raw.send("sasl_response", response=b"\0guest\0guest").expect("sasl_outcome").code == 0


def test_a_client_may_send_everything_without_waiting(connect10, channel, name):
    queue = keep(channel, name())
    address = queue_address(queue)
    # A new cluster grants its first credit late.
    assert connect10().sender(address).send(b"first") == ACCEPTED
    raw = connect10.raw().write(
        LOGIN + framed("open", container_id="c") + BEGIN +
        framed("attach", name="l", handle=0, role=False, target=composite("target", address=address)) +
        framed("transfer", message(b"second", durable=True), handle=0, delivery_id=0, delivery_tag=b"") +
        framed("close"))
    read_login(raw)
    raw.expect("open"), raw.expect("begin"), raw.expect("attach")
    assert raw.expect("disposition").state.kind == ACCEPTED
    assert raw.expect("close").error is None
    assert channel.ready(queue) == 2


@pytest.mark.parametrize(("fields", "condition"), [
    ({"hostname": "vhost:none"}, "amqp:not-found"),
    ({"hostname": "vhost:" + "v" * 256}, "amqp:invalid-field"),
    ({"max_frame_size": 511}, "amqp:frame-size-too-small"),
    ({"idle_time_out": 999}, "amqp:not-allowed"),
    ({"container_id": 7}, "amqp:decode-error"),
])
def test_a_refused_open_is_answered_with_open_and_close(connect10, fields, condition):
    raw = connect10.raw().login()
    assert raw.open(**fields).size <= 512
    assert raw.ended().why == ("connection", condition)
    assert raw.send("close").rest() == b""


@pytest.mark.parametrize(("data", "condition"), [
    (struct.pack(">IBBH", 1 << 30, 2, 0, 0), "amqp:connection:framing-error"),
    (struct.pack(">IBBH", 8, 1, 0, 0), "amqp:connection:framing-error"),
    (framed("sasl_response", response=b""), "amqp:connection:framing-error"),
    (frame(BEGIN[8:], channel=2048), "amqp:connection:framing-error"),
    (framed("attach", name="l", handle=4096, role=False), "amqp:connection:framing-error"),
    (frame(b"\0\x53\x14\xff"), "amqp:decode-error"),
    (framed("detach"), "amqp:decode-error"),
    (BEGIN, "amqp:illegal-state"),
    (framed("open", container_id="c"), "amqp:illegal-state"),
    (frame(encode(composite("detach", handle=0)), channel=1), "amqp:illegal-state"),
], ids=lambda value: value if isinstance(value, str) else "")
def test_a_bad_frame_closes_the_connection(connect10, data, condition):
    assert connect10.raw().connect().write(data).ended().why == ("connection", condition)


def test_no_frame_exceeds_the_size_that_the_client_takes(connect10):
    raw = connect10.raw().connect(max_frame_size=512)
    raw.attach_receiver("/no/" + "ü" * 900)
    assert raw.expect("detach").size <= 512
    raw.send("attach", name="n" * 600, handle=1, role=False, target=composite("target"))
    assert raw.ended().why == ("connection", "amqp:frame-size-too-small")


def test_exclusive_queues_are_gone_when_the_close_is_answered(connect10, name):
    client, other, path = connect10(), connect10(), queue_address(name())
    client.manage("PUT", path, {"exclusive": True})
    client.close()
    assert other.manage("GET", path)[0] == 404


def test_tls_proxy_headers_and_websockets(start_daemon, connect10, tmp_path):
    root = Certificate(tmp_path, "root")
    Certificate(tmp_path, "server", root)
    secure = {"tls": True, "proxy_protocol": True}
    kinds = {}, secure, {"websocket": True}, secure | {"websocket": True}
    daemon = start_daemon(configuration(
        listeners=[{"address": "127.0.0.1", "port": 0} | kind for kind in kinds], loopback_users="none",
        tls={"certificate": str(tmp_path / "server.pem"), "key": str(tmp_path / "server.key")}))
    proxied = {"tls": trusting(root), "before": b"PROXY TCP4 127.0.0.9 127.0.0.1 5 6\r\n"}
    ways = {"listening with TLS": proxied, "http/web-amqp": {"websocket": "/ws"},
            "https/web-amqp": proxied | {"websocket": "/ws"}}
    body = bytes(range(256)) * 600
    for listener, stream in ways.items():
        address = listener_address(daemon.output(), listener)
        with connect10(address, **stream) as client:
            assert client.sender("q").send(body) == ACCEPTED
            assert client.receiver("q", 1).bodies(1) == [body]
        with connect10.raw(address, **stream) as raw:
            read_login(raw.write(LOGIN[:8]).write(LOGIN[8:]))
    daemon.wait_log("127.0.0.9:5")
    eventually(lambda: Api(daemon).metrics()["rabbitmq_connections_closed_total"] == 3)
    assert Api(daemon).metrics()["rabbitmq_connections_opened_total"] == 3


def test_limits_a_forced_close_and_a_shutdown(start_node, connect10):
    node = start_node()
    node.api.add_user("app")
    node.api("PUT", "user-limits/app/max-connections", {"value": 1})
    node.api("PUT", "user-limits/app/max-channels", {"value": 2})
    named = {"password": "s3cret", "properties": {"product": "test"}}
    limited = node.amqp10("app", **named)
    exceeded = "connection", "amqp:resource-limit-exceeded"
    assert refused(node.amqp10, "app", **named).why == exceeded
    limited.session().close(), limited.session()
    assert refused(limited.session).why == exceeded
    limited.close()

    node.api("PUT", "vhosts/v", {})
    assert refused(node.amqp10, "app", **named, vhost="v").why == ("connection", "amqp:not-allowed")
    assert connect10.raw().login().send("open", container_id="c", hostname="vhost:no", channel_max=32767).rest() == b""
    homeless, last = node.amqp10(vhost="v"), node.amqp10()
    node.api("DELETE", "vhosts/v")
    assert homeless.ended().why == ("connection", "amqp:connection:forced")
    assert homeless.ended().description.startswith("Connection forced: ")
    homeless.close()

    node.daemon.reload(configuration(amqp10=False), "configuration reloaded")
    eventually(lambda: connect10.raw(node.daemon.address).write(SASL_HEADER).read_bytes(8) == HEADER_091)
    node.daemon.terminate()
    assert last.ended().why == ("connection", "amqp:connection:forced")
    last.close()
    node.daemon.wait_exit()


def test_idle_timeouts_in_both_directions(start_node, connect10):
    silent = connect10.raw(start_node(limits={"heartbeat": 1}).daemon.address).login()
    began = time.monotonic()
    assert silent.open().idle_time_out == 500
    listening = connect10.raw().connect(idle_time_out=1000)
    assert [listening.read().kind for _ in range(2)] == ["empty"] * 2
    assert silent.ended().why == ("connection", "amqp:resource-limit-exceeded")
    assert time.monotonic() - began >= 1


@pytest.mark.memory
def test_an_idle_connection_with_two_links_takes_at_most_16_kb(start_node, connect10):
    node = start_node()
    address = queue_address(keep(node.amqp(), "q"))
    opening = (LOGIN + framed("open", container_id="c" * 36) + BEGIN +
               framed("attach", name="s" * 36, handle=0, role=False, target=composite("target", address=address)) +
               framed("attach", name="r" * 36, handle=1, role=True, source=composite("source", address=address)) +
               framed("transfer", message(b"x"), handle=0, delivery_id=0, delivery_tag=b""))
    clients = []

    def add(count):
        for _ in range(count):
            clients.append(connect10.raw(node.daemon.address).write(opening))
            answer = b""
            while encode(composite(ACCEPTED)) not in answer:
                answer += clients[-1].stream.read(60) or pytest.fail("no outcome")
        return resident_mib(node.daemon) * 2**20

    before = add(50)
    each = (add(500) - before) / 500
    for client in clients:
        client.close()
    assert each <= 16_000


def test_a_container_that_asks_for_it_has_only_one_connection(connect10, name):
    sole = {"container": name(), "capabilities": ["sole-connection-for-container"]}
    first = connect10(**sole)
    connect10(container=sole["container"]).close()
    for _ in range(2):
        assert refused(connect10, **sole).why == ("connection", "amqp:invalid-field")
    first.close()
    assert sole["capabilities"][0] in connect10(**sole).proton.remote_offered_capabilities
