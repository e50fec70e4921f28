"""Which back ends and mechanisms may be used, and what a client is told when it connects."""
import http.server
import json
import signal
import threading

import jwt
import pytest
from conf_broker import Certificate, check_config, conf_broker, trusting
from management import eventually

YAML_LISTENER = "listeners: ['127.0.0.1:0']\n"


def token_of(signer):
    claims = {"sub": "app", "aud": "mq", "scope": "team"}
    return jwt.encode(claims, signer.key_file.read_text(), "ES256")


def oauth_keys(signer):
    return (f"auth_oauth2.resource_server_id = mq\nauth_oauth2.signing_keys.one = {signer.file}\n"
            "auth_oauth2.scope_aliases.1.alias = team\n"
            "auth_oauth2.scope_aliases.1.scope = mq.read:*/* mq.tag:management\n")


@pytest.mark.parametrize(("lines", "token_works", "password_works"), [
    ("auth_backends.1 = rabbit_auth_backend_oauth2", True, False),
    ("auth_backends.1 = oauth2\nauth_backends.2 = internal\nauth_oauth2.algorithms.1 = ES256", True, True),
    ("auth_backends.1 = oauth2\nauth_oauth2.algorithms.1 = RS256", False, False),
    ("", False, True)])
def test_only_listed_back_ends_admit_users(tmp_path, lines, token_works, password_works):
    signer = Certificate(tmp_path, "signer")
    with conf_broker(tmp_path, oauth_keys(signer) + lines) as one:
        assert (one.admits("", token_of(signer)), one.admits()) == (token_works, password_works)
        assert (one.request(login=None, Authorization="Bearer " + token_of(signer)).status == 200) == token_works
        assert (one.request().status == 200) == password_works


def test_without_basic_auth_the_api_takes_tokens_only(tmp_path):
    signer = Certificate(tmp_path, "signer")
    lines = "auth_backends.1 = internal\nauth_backends.2 = oauth2\nmanagement.disable_basic_auth = true"
    with conf_broker(tmp_path, oauth_keys(signer) + lines) as one:
        assert one.request().status == 401
        assert one.request("login", None, "POST", "username=guest&password=guest").status == 401
        assert one.request(login=None, Authorization="Bearer " + token_of(signer)).status == 200
        assert one.admits()


class AllowsEverybody(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        body = b"allow monitoring"
        self.send_response(200)
        self.send_header("content-length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


@pytest.mark.parametrize(("order", "tag"), [
    (("cache", "internal"), "monitoring"), (("internal", "http"), "administrator")])
def test_the_first_back_end_that_accepts_decides(tmp_path, order, tag):
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), AllowsEverybody) as service:
        threading.Thread(target=service.serve_forever, args=(0.02,), daemon=True).start()
        lines = [f"auth_http.{what}_path = http://127.0.0.1:{service.server_port}/{what}"
                 for what in ("user", "vhost", "resource", "topic")]
        lines += [f"auth_backends.10 = {order[1]}", f"auth_backends.9 = {order[0]}", "auth_cache.cached_backend = http"]
        with conf_broker(tmp_path, "\n".join(lines)) as one:
            assert json.loads(one.request().text)["tags"] == [tag]
            assert one.admits("somebody", "anything")
        service.shutdown()


@pytest.mark.parametrize(("lines", "offered"), [
    ("auth_mechanisms.1 = EXTERNAL", "EXTERNAL"), ("auth_mechanisms.1 = PLAIN", "PLAIN"), ("", "PLAIN AMQPLAIN")])
def test_only_listed_mechanisms_are_offered_and_accepted(tmp_path, lines, offered):
    root = Certificate(tmp_path, "root")
    client = trusting(root, Certificate(tmp_path, "guest", root))
    tls = (f"listeners.ssl.1 = 127.0.0.1:0\nssl_options.cacertfile = {root.file}\nssl_options.verify = verify_peer\n"
           "ssl_cert_login_from = common_name\n" + Certificate(tmp_path, "server", root).keys("ssl_options"))
    with conf_broker(tmp_path, tls + lines) as one:
        connection = one.open(client).handshake(until="start")
        connection.drop()
        assert connection.start.mechanisms in (offered, offered.encode())
        assert one.admits(tls=client, mechanism="EXTERNAL", response=b"") == ("EXTERNAL" in offered)
        assert [one.admits(), one.admits(tls=client)] == ["PLAIN" in offered] * 2


def test_removing_a_back_end_affects_sessions_and_open_connections(tmp_path):
    signer = Certificate(tmp_path, "signer")
    with conf_broker(tmp_path, YAML_LISTENER, "leveret.yaml") as one:
        cookie = one.request("login", None, "POST", "username=guest&password=guest").headers["set-cookie"].split(";")[0]
        connection = one.open().handshake()
        oauth = f"{{resource_server_id: mq, key_files: [{signer.file}]}}"
        (tmp_path / "leveret.yaml").write_text(YAML_LISTENER + f"auth: {{backends: [oauth2], oauth2: {oauth}}}")
        one.process.process.send_signal(signal.SIGHUP)
        one.process.wait_line("configuration reloaded")
        assert one.request(login=None, Cookie=cookie).status == 401
        connection.closed_with(320, "CONNECTION_FORCED - auth.backends no longer lists the user's back end")
        connection.drop()


def test_a_session_ends_after_its_timeout(tmp_path):
    with conf_broker(tmp_path, YAML_LISTENER + "management: {session_timeout: 1s}", "leveret.yaml") as one:
        cookie = one.request("login", None, "POST", "username=guest&password=guest").headers["set-cookie"].split(";")[0]
        eventually(lambda: one.request(login=None, Cookie=cookie).status == 401)


@pytest.mark.parametrize(("text", "reason"), [
    ("auth: {backends: []}", "nobody could log in"), ("auth: {backends: [pam]}", "oauth2, http or ldap"),
    ("auth: {backends: [http]}", "which is not configured"), ("auth: {mechanisms: [PLAIN, plain]}", "twice"),
    ("metrics: {basic_auth: false}", "no login"), ("compatibility: {rabbitmq_version: 4}", "such as 3.13.7")])
def test_mistakes_in_the_keys_are_refused(tmp_path, text, reason):
    code, output = check_config(tmp_path, text, name="leveret.yaml")
    assert (code, reason in output) == (1, True), output


def test_clients_and_the_api_are_told_the_same_cluster_name_and_version(tmp_path):
    with conf_broker(tmp_path, YAML_LISTENER + "compatibility: {rabbitmq_version: 3.13.7}", "leveret.yaml") as one:
        def both():
            connection = one.open().handshake()
            connection.close()
            told, overview = connection.start.server_properties, json.loads(one.request("overview").text)
            assert (told["cluster_name"], told["version"]) == (overview["cluster_name"], overview["rabbitmq_version"])
            return told["cluster_name"], told["version"]

        assert both()[0].startswith("rabbit@")
        assert one.request("cluster-name", method="PUT", body='{"name": "north"}').status == 204
        assert both() == ("north", "3.13.7")
