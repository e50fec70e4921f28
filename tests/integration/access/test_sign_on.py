"""Single sign-on as the login page performs it, against a provider that the test controls."""
import contextlib
import http.client
import json
import time
from concurrent.futures import ThreadPoolExecutor
from urllib.parse import parse_qsl, urlencode, urlsplit

import pytest
from amqp_wire import ClosedByBroker
from auth_mocks import Key, bearer, serve, status_of
from conf_broker import check_config
from daemon import Daemon
from management import address_of, eventually

KEY = Key("one")
CALLBACK = "/js/oidc-oauth/login-callback.html"


class Provider:
    """It accepts each refresh token once."""

    def __init__(self):
        self.server, self.claims, self.document = None, {}, {}
        self.lifetime, self.generation, self.is_down = 3600, 0, False

    def answer(self, path, form):
        url = self.server.url
        if self.is_down:
            return None
        if path == "/keys":
            return json.dumps({"keys": [KEY.jwk]})
        if path != "/token":
            return json.dumps({"issuer": url, "jwks_uri": url + "/keys", "authorization_endpoint": url + "/in",
                               "token_endpoint": url + "/token", "end_session_endpoint": url + "/out"} | self.document)
        if form.get("code") != "good" and form.get("refresh_token") != f"refresh-{self.generation}":
            return json.dumps({"error": "invalid_grant", "error_description": f"not {form.get('refresh_token')}"})
        self.generation += 1
        return json.dumps({"access_token": self.token(), "refresh_token": f"refresh-{self.generation}",
                           "id_token": f"id-{self.generation}"})

    def token(self):
        usual = {"iss": self.server.url, "sub": "kim", "exp": int(time.time()) + self.lifetime}
        return KEY.token(**usual | self.claims)

    def token_requests(self):
        return [form for path, form in self.server.requests if path == "/token"]


@pytest.fixture
def provider(tmp_path):
    it = Provider()
    with serve(it.answer, tmp_path) as it.server:
        yield it


@pytest.fixture
def start(start_daemon, provider, tmp_path):
    def start_with(management=None, **sign_on):
        oauth2 = {"issuer": provider.server.url, "ca": str(tmp_path / "ca.pem"),
                  "sign_on": {"client_id": "mq"} | sign_on}
        return start_daemon(json.dumps({"auth": {"oauth2": oauth2}, "management": management or {}}))

    return start_with


@contextlib.contextmanager
def with_conf(folder, provider, lines):
    daemon = Daemon(folder)
    daemon.config, daemon.options = folder / "rabbitmq.conf", ["--bind", "127.0.0.1"]
    daemon.write_config("auth_backends.1 = oauth2\nauth_oauth2.resource_server_id = mq\n"
                        "management.oauth_enabled = true\n"
                        f"auth_oauth2.https.cacertfile = {folder}/ca.pem\n" + lines.replace("URL", provider.server.url))
    try:
        yield daemon.start()
    finally:
        daemon.stop()


def send(daemon, method, path, form=None, headers=None):
    with contextlib.closing(http.client.HTTPConnection(*address_of(daemon), timeout=60)) as link:
        link.request(method, path, form and urlencode(form), headers or {})
        response = link.getresponse()
        response.json = json.loads(response.read() or "null")
        response.session = {"Cookie": response.getheader("set-cookie", "").split(";")[0]}
        return response


def sign_on(daemon, **form):
    usual = {"code": "good", "code_verifier": "v", "redirect_uri": "http://ui/"}
    return send(daemon, "POST", "/api/login", usual | form)


def parts_of(address):
    return urlsplit(address).path, dict(parse_qsl(urlsplit(address).query))


def test_an_issuer_and_a_client_id_are_enough_to_sign_on_and_to_log_out(start, provider):
    daemon = start()
    offer = send(daemon, "GET", "/api/login").json
    assert (parts_of(offer["address"])[0], offer["redirect_path"]) == ("/in", "/")
    session = sign_on(daemon).session
    assert status_of(daemon, session) == 200
    left = send(daemon, "DELETE", "/api/login", headers=session)
    assert parts_of(left.json["address"]) == ("/out", {"client_id": "mq", "id_token_hint": "id-1"})
    assert status_of(daemon, session) == 401
    with_password = send(daemon, "POST", "/api/login", {"username": "guest", "password": "guest"}).session
    assert send(daemon, "DELETE", "/api/login", headers=with_password).status == 204
    for _ in range(5):
        send(daemon, "GET", "/api/login")
    assert sum("well-known" in path for path, _ in provider.server.requests) <= 2


def test_rabbitmqs_redirect_address_discovery_path_and_parameters(tmp_path, provider):
    with with_conf(tmp_path, provider, """auth_oauth2.issuer = URL/
auth_oauth2.discovery_endpoint_path = .well-known/oauth-authorization-server
auth_oauth2.discovery_endpoint_params.appid = 7
management.path_prefix = /mq
management.oauth_client_id = ui
management.oauth_authorization_endpoint_params.audience = api://mq
management.oauth_token_endpoint_params.resource = mq
""") as daemon:
        assert "has no" not in daemon.output()
        offer = send(daemon, "GET", "/api/login").json
        parameters = parts_of(offer["address"])[1]
        assert (offer["redirect_path"], parameters["audience"], parameters["scope"]) == (
            CALLBACK, "api://mq", "openid profile")
        for prefix in ("", "/mq"):
            back = send(daemon, "GET", f"{prefix}{CALLBACK}?code=a%20b&state=s")
            assert (back.status, back.getheader("location")) == (302, "../../?code=a%20b&state=s")
        # The token has the issuer's name from the document, which lacks the slash.
        assert sign_on(daemon).status == 200
        assert provider.token_requests()[0]["resource"] == "mq"
        assert provider.server.requests[0][0] == "/.well-known/oauth-authorization-server?appid=7"


def test_a_set_up_with_both_endpoints_keeps_its_redirect_address(tmp_path, provider):
    lines = ("auth_oauth2.jwks_uri = URL/keys\nauth_oauth2.authorization_endpoint = URL/a\n"
             "auth_oauth2.token_endpoint = URL/token\nmanagement.oauth_client_id = ui\n")
    for more, path in (("", "/"), (f"management.oauth_redirect_path = {CALLBACK}\n", CALLBACK)):
        with with_conf(tmp_path, provider, lines + more) as daemon:
            assert send(daemon, "GET", "/api/login").json["redirect_path"] == path
            assert send(daemon, "DELETE", "/api/login", headers=sign_on(daemon).session).status == 204


def test_a_set_up_with_both_endpoints_asks_for_no_return_that_it_has_not_registered(start, provider):
    endpoints = {"authorization_url": provider.server.url + "/in", "token_url": provider.server.url + "/token"}
    for more, returns in (({}, False), ({"logout_url": provider.server.url + "/out"}, True)):
        daemon = start(**endpoints | more)
        assert send(daemon, "DELETE", "/api/login", headers=sign_on(daemon).session).json["returns"] == returns


def test_with_key_files_a_token_may_have_the_issuer_of_the_openid_configuration(tmp_path, provider):
    provider.document = {"issuer": provider.server.url + "/oauth/token"}
    [key_file] = KEY.settings(tmp_path)["oauth2"]["key_files"]
    lines = f"auth_oauth2.issuer = URL\nauth_oauth2.signing_keys.k = {key_file}\nmanagement.oauth_client_id = ui\n"
    with with_conf(tmp_path, provider, lines) as daemon:
        for path, status in (("/oauth/token", 200), ("/other", 401)):
            provider.claims = {"iss": provider.server.url + path}
            assert status_of(daemon, bearer(provider.token())) == status


@pytest.mark.parametrize("line", [
    "management.oauth_provider_url = http://localhost:8080", "auth_oauth2.token_endpoint = http://localhost/token",
    "auth_oauth2.end_session_endpoint = nonsense", "management.oauth_authorization_endpoint_params.state = 1"])
def test_a_key_that_an_earlier_release_ignored_stops_no_start(tmp_path, line):
    code, output = check_config(tmp_path, "auth_backends.1 = oauth2\nauth_oauth2.resource_server_id = mq\n"
                                          "auth_oauth2.issuer = https://localhost\nmanagement.oauth_enabled = true\n"
                                          f"management.oauth_client_id = ui\n{line}\n")
    assert code == 0 and "has no effect" in output, output


def test_a_portal_posts_its_token(tmp_path, provider):
    with with_conf(tmp_path, provider, "auth_oauth2.issuer = URL\n"
                                       "management.oauth_provider_url = https://portal.example\n"
                                       "management.oauth_initiated_logon_type = idp_initiated\n") as daemon:
        assert send(daemon, "GET", "/api/login").json == {"portal": "https://portal.example"}
        form = {"access_token": provider.token()}
        assert send(daemon, "POST", "/login", form, {"Origin": "https://other.example"}).status == 403
        assert send(daemon, "POST", "/login", {"access_token": "e.a.b"}).status == 401
        accepted = send(daemon, "POST", "/login", form, {"Origin": "https://portal.example"})
        assert (accepted.status, status_of(daemon, accepted.session)) == (303, 200)


@pytest.mark.timed
def test_a_session_is_renewed_once_for_all_its_requests_and_gets_the_new_scopes(start, provider):
    provider.lifetime = 2
    daemon = start()
    session = sign_on(daemon).session
    provider.lifetime, provider.claims = 3600, {"scope": "mq.tag:administrator"}
    time.sleep(2)
    with ThreadPoolExecutor(8) as pool:
        assert set(pool.map(lambda _: status_of(daemon, session, "users"), range(8))) == {200}
    assert len(provider.token_requests()) == 2


@pytest.mark.timed
def test_a_session_outlasts_an_outage_of_the_provider_but_not_its_refusal(start, provider):
    provider.lifetime = 2
    daemon = start()
    session = sign_on(daemon).session
    provider.is_down = True
    eventually(lambda: status_of(daemon, session) == 429)
    provider.is_down = False
    eventually(lambda: status_of(daemon, session) == 200)
    provider.generation += 1
    eventually(lambda: status_of(daemon, session) == 401)
    assert "invalid_grant" in daemon.output() and "refresh-" not in daemon.output()


@pytest.mark.timed
@pytest.mark.parametrize(("claims", "management"), [({"sub": "other"}, {}), ({}, {"session_timeout": "3s"})])
def test_a_renewal_changes_neither_the_user_nor_the_session_timeout(start, provider, claims, management):
    provider.lifetime = 2
    daemon = start(management)
    session = sign_on(daemon).session
    provider.claims = claims
    eventually(lambda: status_of(daemon, session) == 401)
    assert len(provider.token_requests()) > 1


def test_a_refusal_logs_what_was_found_and_wanted_but_no_token(start, provider, connect):
    daemon = start()
    for claims, words in [({"scope": "rabbitmq.tag:administrator"}, ["'kim'", "[rabbitmq.tag:administrator]", "'mq.'"]),
                          ({"aud": ["account"]}, ["'kim'", "audience is not mq, but [account]"]),
                          ({"iss": "https://other"}, [provider.server.url, "but 'https://other'"])]:
        provider.claims, before = claims, len(daemon.output())
        assert sign_on(daemon).status == status_of(daemon, bearer(provider.token())) == 401
        eventually(lambda words=words, before=before: all(daemon.output()[before:].count(it) >= 2 for it in words))
    provider.claims = {"scope": "mq.read:other/*"}
    with pytest.raises(ClosedByBroker):
        connect(daemon.address, password=provider.token())
    daemon.wait_log("may not open vhost '/'; its token has the scopes [mq.read:other/*]")
    assert sign_on(daemon, code="", error="access_denied: not assigned").status == 401
    daemon.wait_log("access_denied: not assigned")
    assert "eyJ" not in daemon.output()


@pytest.mark.parametrize("document", [None, {"authorization_endpoint": "javascript:alert(1)"}])
def test_a_provider_that_cannot_be_used_is_reported_and_passwords_still_work(start, provider, document):
    provider.is_down, provider.document = document is None, document
    daemon = start()
    assert send(daemon, "GET", "/api/login").json == {"unavailable": True}
    daemon.wait_log("single sign-on is unavailable")
    assert send(daemon, "POST", "/api/login", {"username": "guest", "password": "guest"}).status == 200
