"""The broker's own HTTP requests: connection reuse, proxies, redirects, limits, and loading libcurl."""
import base64
import contextlib
import json
import select
import socket
import subprocess
from pathlib import Path

import pytest
from auth_mocks import Handler, Key, bearer, begin_request, response_to, serve, status_of
from conf_broker import check_config
from management import Api

KEY = Key("one")
RELOADED = "configuration reloaded"


@pytest.fixture(autouse=True)
def no_exempt_hosts(monkeypatch):
    monkeypatch.setenv("no_proxy", "")


def allow(*_):
    return "allow management"


def login_status(daemon, user="app"):
    return Api(daemon, user, "secret").send("GET", "whoami")[0]


def key_server_settings(url, **more):
    return {"oauth2": {"resource_server_id": "mq", "jwks_url": url} | more}


class KeepAlive(Handler):
    protocol_version = "HTTP/1.1"

    def setup(self):
        super().setup()
        self.server.connections.append(self.connection)


class Proxy(Handler):
    """Answers plain requests itself, and tunnels CONNECT to a port of this host."""

    def parse_request(self):
        parsed = super().parse_request()
        self.server.seen.append((self.command, self.path, self.headers.get("proxy-authorization")))
        return parsed

    def do_CONNECT(self):
        with socket.create_connection(("127.0.0.1", int(self.path.rpartition(":")[2]))) as target:
            self.send_response(200)
            self.end_headers()
            other = {self.connection: target, target: self.connection}
            while data := (source := select.select(list(other), [], [])[0][0]).recv(65536):
                other[source].sendall(data)


@contextlib.contextmanager
def serve_proxy(certificates=None):
    with serve(allow, certificates) as proxy:
        proxy.RequestHandlerClass, proxy.seen = Proxy, []
        yield proxy


def test_a_connection_is_reused_and_replaced_when_the_server_closes_it(start_daemon):
    with serve(allow) as service:
        service.RequestHandlerClass, service.connections = KeepAlive, []
        daemon = start_daemon(json.dumps({"auth": service.as_auth_service()}))
        assert [login_status(daemon, user) for user in "abc"] == [200] * 3
        assert ([form["username"] for _, form in service.requests], len(service.connections)) == (list("abc"), 1)
        service.connections[0].shutdown(socket.SHUT_RDWR)
        assert (login_status(daemon), len(service.connections)) == (200, 2)


def test_only_the_configuration_chooses_a_proxy(start_daemon, monkeypatch):
    with serve(allow) as service, serve_proxy() as proxy:
        settings = service.as_auth_service()
        with monkeypatch.context() as environment:
            for name in ("http_proxy", "all_proxy", "ALL_PROXY"):
                environment.setenv(name, proxy.url)
            environment.setenv("no_proxy", "")
            environment.setenv("NO_PROXY", "")
            daemon = start_daemon(json.dumps({"auth": settings}))
        assert (login_status(daemon), len(service.requests), proxy.seen) == (200, 1, [])

        monkeypatch.setenv("no_proxy", "*")
        daemon = start_daemon(json.dumps({"auth": settings | {"proxy": proxy.url.replace("//", "//me:p%40ss@")}}))
        assert (login_status(daemon), len(service.requests)) == (200, 1)
        assert proxy.seen == [("POST", service.url + "/user", "Basic " + base64.b64encode(b"me:p@ss").decode())]
        daemon.reload(json.dumps({"auth": settings}), RELOADED)
        assert (login_status(daemon, "other"), len(service.requests)) == (200, 2)


def test_hosts_can_be_exempt_from_the_proxy(start_daemon, monkeypatch, tmp_path):
    with serve(allow) as service, serve_proxy() as proxy:
        settings = service.as_auth_service() | {"proxy": proxy.url}
        monkeypatch.setenv("no_proxy", "127.0.0.1")
        daemon = start_daemon(json.dumps({"auth": settings}))
        assert (login_status(daemon), len(service.requests), len(proxy.seen)) == (200, 1, 0)
        for user, hosts, direct in [("a", [], 1), ("b", ["other.test", "127.0.0.1"], 2)]:
            daemon.reload(json.dumps({"auth": settings | {"no_proxy": hosts}}), RELOADED)
            assert (login_status(daemon, user), len(service.requests), len(proxy.seen)) == (200, direct, 1)
    assert "without scheme" in check_config(tmp_path, "auth: {no_proxy: 'localhost:80'}", name="leveret.yaml")[1]


def test_an_intermediate_authority_is_trusted_without_its_root(start_daemon, tmp_path):
    with serve(allow, tmp_path) as service:
        for name, issuer, extension in [("middle", "ca", "basicConstraints=CA:TRUE"),
                                        ("server", "middle", "subjectAltName=IP:127.0.0.1")]:
            subprocess.run(f"openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout {name}.key "
                           f"-out {name}.pem -CA {issuer}.pem -CAkey {issuer}.key -subj /CN={name} "
                           f"-addext {extension}".split(), cwd=tmp_path, check=True)
        service.socket.context.load_cert_chain(tmp_path / "server.pem", tmp_path / "server.key")
        daemon = start_daemon(json.dumps({"auth": service.as_auth_service(ca=str(tmp_path / "middle.pem"))}))
        assert login_status(daemon) == 200


def test_keys_come_through_a_tunnel_and_their_server_is_verified(start_daemon, tmp_path):
    with serve(lambda *_: json.dumps({"keys": [KEY.jwk]}), tmp_path) as server, serve_proxy() as proxy:
        trusted = key_server_settings(server.url, ca=str(tmp_path / "ca.pem"))
        daemon = start_daemon(json.dumps({"auth": key_server_settings(server.url + "/a") | {"proxy": proxy.url}}))
        assert status_of(daemon, bearer(KEY.token())) == 401
        assert "certificate" in daemon.wait_log("no keys from")
        daemon.reload(json.dumps({"auth": trusted | {"proxy": proxy.url}}), RELOADED)
        # The authorities were read at the reload.
        (tmp_path / "ca.pem").unlink()
        assert status_of(daemon, bearer(KEY.token())) == 200
        assert proxy.seen == [("CONNECT", f"127.0.0.1:{server.server_port}", None)] * 2


def test_a_sign_on_code_is_exchanged_for_a_token_through_the_proxy(start_daemon, tmp_path):
    with serve(lambda *_: json.dumps({"access_token": KEY.token()}), tmp_path) as server, serve_proxy() as proxy:
        sign_on = {"authorization_url": server.url, "token_url": server.url + "/token", "client_id": "ui"}
        settings = KEY.settings(tmp_path, ca=str(tmp_path / "ca.pem"), sign_on=sign_on)
        daemon = start_daemon(json.dumps({"auth": settings | {"proxy": proxy.url}}))
        form = "code=a%26b&code_verifier=v&redirect_uri=r"
        assert response_to(begin_request(daemon, {}, "POST", "login", form)).status == 200
        assert ([(path, form["code"]) for path, form in server.requests], len(proxy.seen)) == ([("/token", "a&b")], 1)


def test_an_https_proxy_needs_a_trusted_certificate_for_its_name(start_daemon, tmp_path):
    with serve(allow) as service, serve_proxy(tmp_path) as proxy:
        daemon = start_daemon(json.dumps({"auth": service.as_auth_service() | {"proxy": proxy.url}}))
        assert (login_status(daemon), proxy.seen) == (401, [])
        trusted = service.as_auth_service(ca=str(tmp_path / "ca.pem"))
        daemon.reload(json.dumps({"auth": trusted | {"proxy": proxy.url}}), RELOADED)
        assert (login_status(daemon, "other"), len(proxy.seen), service.requests) == (200, 1, [])


def test_a_certificate_for_another_name_is_refused(start_daemon, tmp_path):
    with serve(allow, tmp_path) as service:
        subprocess.run(["openssl", "req", "-x509", "-new", "-key", "server.key", "-out", "server.pem", "-CA", "ca.pem",
                        "-CAkey", "ca.key", "-subj", "/CN=other.test"], cwd=tmp_path, check=True)
        service.socket.context.load_cert_chain(tmp_path / "server.pem", tmp_path / "server.key")
        daemon = start_daemon(json.dumps({"auth": service.as_auth_service(ca=str(tmp_path / "ca.pem"))}))
        assert (login_status(daemon), service.requests) == (401, [])
        assert "subject name" in daemon.wait_log("no valid answer").partition("no valid answer")[2]


def test_redirects_and_oversized_answers_count_as_deny(start_daemon):
    with serve(allow) as target, serve(allow) as service:
        daemon = start_daemon(json.dumps({"auth": service.as_auth_service(method="get")}))
        for user, response, reason in (
                ("a", f"307 Moved\r\nlocation: {target.url}/user\r\n\r\n", "status 307"),
                ("b", "200 OK\r\n\r\nallow management" + " " * 65536, "too large"),
                ("c", "200 OK\r\n" + f"x: {'y' * 1000}\r\n" * 100 + "\r\nallow management", "too large")):
            # These responses have no length, so the mock's usual response becomes the end of their body.
            service.interim = b"HTTP/1.1 " + response.encode()
            start = len(daemon.output())
            assert login_status(daemon, user) == 401
            daemon.wait_log(reason, start=start)
        assert (target.requests, "secret" in daemon.output()) == ([], False)


@pytest.mark.parametrize("proxy", ["localhost:3128", "socks5://me:hunter2@localhost", "http://localhost/proxy.pac"])
def test_a_proxy_must_be_an_http_url(tmp_path, proxy):
    code, output = check_config(tmp_path, json.dumps({"auth": {"proxy": proxy}}), name="leveret.yaml")
    assert (code, "auth.proxy: is not the URL of a proxy" in output, "hunter2" in output) == (1, True, False)


def test_libcurl_is_loaded_only_for_a_configuration_that_needs_it(start_daemon, tmp_path):
    only_files = json.dumps({"auth": KEY.settings(tmp_path)})
    with_server = json.dumps({"auth": key_server_settings("https://localhost/keys")})
    daemon = start_daemon(only_files)
    maps = Path(f"/proc/{daemon.process.pid}/maps")
    assert "libcurl" not in maps.read_text()
    daemon.reload(with_server, RELOADED)
    assert "libcurl" in maps.read_text()

    # The dynamic loader finds this unusable file first.
    (tmp_path / "libcurl.so.4").touch()
    assert check_config(tmp_path, only_files, name="leveret.yaml", LD_LIBRARY_PATH=str(tmp_path))[0] == 0
    code, output = check_config(tmp_path, with_server, name="leveret.yaml", LD_LIBRARY_PATH=str(tmp_path))
    assert (code, "cannot use libcurl" in output, "libcurl4" in output) == (1, True, True), output
