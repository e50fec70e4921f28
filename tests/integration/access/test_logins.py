"""TLS, certificates, the PROXY protocol, slow hashes, tokens and an auth service."""
import http.server
import json
import ssl
import struct
import subprocess
import threading
import time
from urllib.parse import parse_qsl

import amqp_wire
import jwt
import pytest
from auth_mocks import make_certificates
from cryptography.hazmat.primitives.asymmetric import ec, ed25519, rsa
from daemon import binary
from management import Api, address_of, eventually


def with_tls(folder, more=""):
    make_certificates(folder)
    return ("listeners: [0, {address: 127.0.0.1, port: 0, tls: true}]\n"
            f"tls: {{certificate: {folder}/server.pem, key: {folder}/server.key, ca: {folder}/ca.pem, {more}}}\n")


def secure(daemon, trusted, own=None, host="localhost", **login):
    context = ssl.create_default_context(cafile=trusted / "ca.pem")
    if own:
        context.load_cert_chain(own / "client.pem", own / "client.key")
    connection = amqp_wire.Connection(address_of(daemon, "with TLS on "))
    connection.socket = context.wrap_socket(connection.socket, server_hostname=host)
    return connection.handshake(**login)


def test_tls_carries_large_and_many_messages_and_new_certificates_hold_for_new_connections(start_daemon, tmp_path):
    daemon = start_daemon(with_tls(tmp_path))
    channel = secure(daemon, tmp_path).channel()
    make_certificates(tmp_path / "b", "b.test")
    more = f"more_certificates: [{{certificate: {tmp_path}/b/server.pem, key: {tmp_path}/b/server.key}}]"
    daemon.reload(with_tls(tmp_path, more), "configuration reloaded")
    secure(daemon, tmp_path).close()
    secure(daemon, tmp_path / "b", host="b.test").close()
    bodies = [bytes(range(256)) * 30000] + [b"%d" % n for n in range(2000)]
    channel.queue("q")
    channel.consume("q", no_ack=True)
    for body in bodies:
        channel.publish("", "q", body)
    assert [one.body for one in channel.deliveries(len(bodies), timeout=60)] == bodies
    channel.connection.close()


@pytest.mark.parametrize("part", ["common_name", "dns"])
def test_only_a_certificate_of_the_authority_logs_in(start_daemon, tmp_path, part):
    daemon = start_daemon(with_tls(tmp_path, f"client_certificates: required, login_from: {part}"))
    connection = secure(daemon, tmp_path, tmp_path, mechanism="EXTERNAL", response=b"")
    assert Api(daemon)("GET", "connections")[0]["peer_cert_subject"] == "CN=guest"
    connection.close()
    make_certificates(tmp_path / "foreign")
    for own in (None, tmp_path / "foreign"):
        with pytest.raises((amqp_wire.SocketClosed, OSError)):
            secure(daemon, tmp_path, own)


@pytest.mark.parametrize("header", [
    b"PROXY TCP4 192.0.2.1 192.0.2.2 7 8\r\n",
    b"\r\n\r\n\0\r\nQUIT\n\x21\x11" + struct.pack(">H8BHH", 12, 192, 0, 2, 1, 192, 0, 2, 2, 7, 8)], ids=["v1", "v2"])
def test_behind_a_proxy_guest_is_not_local(start_daemon, header):
    daemon = start_daemon("listeners: [{proxy_protocol: true}]\n")
    connection = amqp_wire.Connection(daemon.address)
    for byte in header:
        connection.send(bytes([byte]))
    with pytest.raises(amqp_wire.ClosedByBroker):
        connection.handshake()
    assert "192.0.2.1:7 -> 192.0.2.2:8" in daemon.wait_log("can only connect via localhost")
    connection.drop()


def test_many_clients_cost_one_slow_hash(start_daemon, connect):
    api = Api(start_daemon("limits: {handshake_timeout: 120s}\n"))
    api.add_user("app")
    for one in [connect(api.daemon.address, user="app", password="s3cret", until="start-ok") for _ in range(30)]:
        one.wait(0, "connection.tune", timeout=120)
    assert api.metrics()["leveret_password_checks_total"] == 1
    assert Api(api.daemon, "app", "wrong").send("GET", "whoami")[1]["reason"] == "Login failed"


def test_a_token_gives_its_scopes_and_a_bad_one_nothing(start_daemon, connect, tmp_path):
    make_certificates(tmp_path)
    daemon = start_daemon(f"auth: {{oauth2: {{resource_server_id: mq, key_files: [{tmp_path}/server.pem]}}}}\n")
    claims = {"sub": "app", "aud": "mq", "exp": int(time.time()) + 600, "scope": "mq.configure:%2F/{sub}-*"}

    def token(key="server.key", **other):
        return jwt.encode(claims | other, (tmp_path / key).read_text(), "ES256")

    channel = connect(daemon.address, user="", password=token()).channel()
    channel.queue("app-1")
    channel.refused("queue.declare", 403, queue="other")
    for bad in (token("client.key"), token(exp=1), token(aud="x"), token(scope=""), jwt.encode(claims, None, "none")):
        with pytest.raises(amqp_wire.ClosedByBroker):
            connect(daemon.address, user="", password=bad)


class KeySet(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        body = json.dumps({"keys": self.server.keys}).encode()
        self.send_response(200)
        self.send_header("content-length", len(body))
        self.end_headers()
        self.wfile.write(body)


def test_keys_come_from_an_address_and_a_new_one_is_fetched(start_daemon, tmp_path):
    make_certificates(tmp_path)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(tmp_path / "server.pem", tmp_path / "server.key")
    # This library leaves out the leading zeros of a point, which P-521 has every second time.
    keys = dict.fromkeys(["RS256", "PS384"], rsa.generate_private_key(65537, 2048)) | {
        "ES512": ec.derive_private_key(1, ec.SECP521R1()), "EdDSA": ed25519.Ed25519PrivateKey.generate()}
    public = [json.loads(jwt.get_algorithm_by_name(name).to_jwk(key.public_key())) | {"kid": name}
              for name, key in keys.items()]
    with http.server.HTTPServer(("127.0.0.1", 0), KeySet) as issuer:
        issuer.socket, issuer.keys = context.wrap_socket(issuer.socket, server_side=True), public[:3]
        threading.Thread(target=issuer.serve_forever, daemon=True).start()
        api = Api(start_daemon(json.dumps({"auth": {"oauth2": {
            "resource_server_id": "mq", "jwks_url": f"https://127.0.0.1:{issuer.server_port}/", "ca": "../ca.pem"}}})))

        def accepted(name):
            token = jwt.encode({"aud": "mq", "scope": "mq.tag:monitoring"}, keys[name], name, {"kid": name})
            return api.send("GET", "nodes", Authorization=f"Bearer {token}")[0] == 200

        assert [accepted(name) for name in keys] == [True, True, True, False]
        issuer.keys = public[1:]
        eventually(lambda: accepted("EdDSA"))
        assert not accepted("RS256")
        issuer.shutdown()


@pytest.mark.timed
def test_a_connection_ends_with_its_token_unless_it_has_brought_a_new_one(start_daemon, connect, tmp_path):
    (tmp_path / "keys").write_text('{"keys": [{"kty": "oct", "k": "czNjcmV0"}]}')
    daemon = start_daemon("auth: {oauth2: {resource_server_id: mq, key_files: [../keys]}}\n")
    short, long = (jwt.encode({"sub": "app", "aud": "mq", "exp": time.time() + life, "scope": f"mq.{access}:*/*"},
                              "s3cret") for life, access in ((5, "read"), (600, "configure")))
    renewed, expiring = (connect(daemon.address, user="", password=short) for _ in range(2))
    renewed.method(0, "connection.update-secret", new_secret=long, reason="")
    renewed.wait(0, "connection.update-secret-ok")
    assert "expired" in expiring.wait(0, "connection.close", timeout=60).reply_text
    renewed.channel().queue("q")


def test_leveretctl_and_shovels_speak_tls_to_whom_they_trust(start_daemon, tmp_path):
    daemon = start_daemon(with_tls(tmp_path) + "management: {listeners: [{address: 127.0.0.1, port: 0, tls: true}]}\n")
    url = f"https://guest:guest@127.0.0.1:{address_of(daemon, 'API on https://')[1]}"

    def ctl(*words, trust=f"--ca={tmp_path}/ca.pem"):
        return subprocess.run([binary().with_name("leveretctl"), "--url", url, trust, *words], check=False, text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT).stdout

    assert "certificate" in ctl("ping", trust="-q")
    uri = f"amqps://guest:guest@127.0.0.1:{address_of(daemon, 'with TLS on ')[1]}"
    for query, outcome in (("", "certificate"), (f"?cacertfile={tmp_path}/ca.pem", "running")):
        ctl("set_parameter", "shovel", "s", json.dumps({
            "src-uri": uri + query, "src-queue": "a", "dest-uri": "amqp://", "dest-queue": "b"}))
        eventually(lambda wanted=outcome: wanted in ctl("shovel_status"))


class Verdicts(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        form = dict(parse_qsl(self.rfile.read(int(self.headers["content-length"])).decode()))
        self.send_response(200)
        self.end_headers()
        self.wfile.write(b"deny" if "no" in form.values() else b"allow management")


def test_an_auth_service_decides_on_users_resources_and_topics(start_daemon, connect):
    with http.server.HTTPServer(("127.0.0.1", 0), Verdicts) as service:
        threading.Thread(target=service.serve_forever, daemon=True).start()
        paths = {f"{what}_path": f"http://127.0.0.1:{service.server_port}/{what}"
                 for what in ("user", "vhost", "resource", "topic")}
        daemon = start_daemon(json.dumps({"auth": {"http": paths}}))
        channel = connect(daemon.address, user="app", password="yes").channel()
        queue = channel.call("queue.declare", queue="").queue
        channel.bind(queue, "amq.topic", "#")
        channel.publish("amq.topic", "yes", b"body")
        assert channel.get_soon(queue).body == b"body"
        channel.publish("amq.topic", "no")
        channel.closed_with(403, method="basic.publish")
        assert [Api(daemon, "app", "yes").send("PUT", f"queues/%2F/{name}")[0] for name in ("q", "no")] == [201, 401]
        with pytest.raises(amqp_wire.ClosedByBroker):
            connect(daemon.address, user="app", password="no")
        service.shutdown()
