"""AMQP 1.0 admits nobody whom 0-9-1 would refuse, unless the configuration opens ANONYMOUS."""
import json

import pytest
from amqp10_wire import ACCEPTED, AMQP_HEADER, SASL_HEADER, Client, RawClient, refused
from auth_mocks import Key, serve
from conf_broker import Certificate, ConfBroker, check_config, conf_broker, trusting
from management import EVERYTHING, Api
from process import running
from websocket_wire import listener_address

# With these headers, a local proxy says where its client is.
LOCAL, REMOTE = (f"PROXY TCP4 {host} 127.0.0.1 40000 5672\r\n".encode() for host in ("127.0.0.1", "192.0.2.7"))
PROXIED = {"address": "127.0.0.1", "port": 0, "proxy_protocol": True}
VISITOR = {"user": "visitor", "password": "pw"}
UNAUTHORIZED = "amqp:unauthorized-access"
RELOADED = "configuration reloaded"


def admits(address, mechanism="ANONYMOUS", response=b"", **stream):
    """Tries the mechanism even if it is not offered."""
    with RawClient(address, **stream) as client:
        code = client.sasl(mechanism, response)
        assert code == 1 or (code == 0 and mechanism in client.mechanisms)
        return code == 0


def anonymous_from(address):
    return [place for place, header in (("local", LOCAL), ("remote", REMOTE)) if admits(address, before=header)]


def with_users(guest_password="guest", **sections):
    users = {"guest": guest_password, "visitor": "pw"}
    return json.dumps({"listeners": [PROXIED], "loopback_users": [],
                       "users": [{"name": name, "password": password} for name, password in users.items()],
                       "permissions": [{"user": name, "vhost": "/"} | EVERYTHING for name in users]} | sections)


def test_passwords_are_checked(start_daemon):
    address = start_daemon("").address
    for response, expected in ((b"\0guest\0guest", True), (b"guest\0guest\0guest", True), (b"\0guest\0wrong", False),
                               (b"other\0guest\0guest", False), (b"guest", False)):
        assert admits(address, "PLAIN", response) == expected, response
    table = b"\5LOGINS\0\0\0\5guest\x08PASSWORDS\0\0\0\5"
    assert [admits(address, "AMQPLAIN", table + end) for end in (b"guest", b"wrong", b"")] == [True, False, False]
    assert not admits(address, "EXTERNAL", b"guest") and not admits(address, "GSSAPI", b"\0guest\0guest")


def test_who_may_be_anonymous_follows_each_reload(start_daemon, connect10):
    daemon = start_daemon(with_users())
    assert anonymous_from(daemon.address) == ["local"]
    assert admits(daemon.address, "PLAIN", b"\0guest\0guest", before=REMOTE)
    for sections, expected in (
            ({"amqp10": {"anonymous": False}}, []),
            ({"amqp10": {"links_per_session": 9}}, ["local"]),
            ({"amqp10": {"anonymous": True}}, ["local", "remote"]),
            ({"amqp10": {"anonymous": True}, "loopback_users": ["guest"]}, ["local"]),
            ({"auth": {"mechanisms": ["PLAIN"]}}, []),
            ({"auth": {"mechanisms": ["PLAIN", "ANONYMOUS"]}}, ["local"]),
            ({"guest_password": "changed", "mqtt": {"anonymous": VISITOR}, "stomp": {"anonymous": VISITOR}}, []),
            ({"amqp10": {"anonymous": VISITOR | {"password": "old"}}}, []),
            ({"amqp10": {"anonymous": VISITOR}, "loopback_users": ["guest"]}, ["local", "remote"])):
        daemon.reload(with_users(**sections), RELOADED)
        assert anonymous_from(daemon.address) == expected, sections
    assert not admits(daemon.address, "PLAIN", b"\0guest\0guest", before=REMOTE)
    assert connect10(daemon.address, user=None, before=REMOTE).sender("q").send(user_id=b"visitor") == ACCEPTED


OWN_USER = "default_user = visitor\ndefault_pass = pw\n"
ANONYMOUS_USER = OWN_USER + "anonymous_login_user = visitor\nanonymous_login_pass = pw\n"


@pytest.mark.parametrize(("lines", "erlang", "expected"), [
    ("mqtt.allow_anonymous = false", "", ["local"]),
    ("anonymous_login_user = none", "", []),
    ("amqp1_0.default_user = none", "", []),
    ("", "{rabbit, [{anonymous_login_user, none}]}", []),
    (OWN_USER + "mqtt.default_user = visitor\nmqtt.default_pass = pw", "", []),
    (ANONYMOUS_USER, "", ["local"]),
    (ANONYMOUS_USER + "auth_mechanisms.1 = PLAIN", "", []),
    (ANONYMOUS_USER + "auth_mechanisms.1 = PLAIN\nauth_mechanisms.2 = ANONYMOUS", "", ["local", "remote"])])
def test_anonymous_logins_with_a_rabbitmq_conf(tmp_path, lines, erlang, expected):
    (tmp_path / "advanced.config").write_text(f"[{erlang}].")
    with conf_broker(tmp_path, "proxy_protocol = true\nloopback_users = none\n" + lines) as one:
        assert anonymous_from(one.addresses("listening on ")[0]) == expected


def test_a_container_opens_guest_but_not_anonymous(tmp_path, monkeypatch):
    monkeypatch.setenv("LEVERET_CONFIG_FILE", str(tmp_path / "leveret.yaml"))
    monkeypatch.setenv("RABBITMQ_CONFIG_FILE", str(tmp_path / "rabbitmq.conf"))
    monkeypatch.setenv("RABBITMQ_DEFAULT_VHOST", "shop")
    (tmp_path / "leveret.yaml").write_text(json.dumps({"listeners": [PROXIED]}))
    with running(tmp_path, "--container", "--bind", "127.0.0.1") as process:
        one = ConfBroker(process)
        address = one.addresses("listening on ")[0]
        assert anonymous_from(address) == ["local"]
        with Client(address, before=REMOTE) as client:
            assert client.manage("PUT", "/queues/q", {})[1]["vhost"] == "shop"


def test_foreign_web_pages_and_forwarded_clients_cannot_be_anonymous(start_daemon):
    daemon = start_daemon(with_users(listeners=["127.0.0.1:0", {"address": "127.0.0.1", "port": 0, "websocket": True}],
                                     websocket={"allowed_origins": ["*"]}))
    address = listener_address(daemon.output(), "http/web-amqp")
    for headers, expected in (({}, True), ({"Origin": "http://localhost:3000"}, True),
                              ({"Origin": "https://other.example"}, False), ({"Origin": "null"}, False),
                              ({"Origin": "http://other.example", "Host": "other.example"}, False),
                              ({"X-Forwarded-For": "192.0.2.7"}, False)):
        stream = {"websocket": "/ws", "headers": {"Host": "localhost"} | headers}
        assert admits(address, **stream) == expected, headers
        assert admits(address, "PLAIN", b"\0guest\0guest", **stream)


def test_one_key_turns_the_protocol_off_and_a_lost_file_opens_nothing(start_daemon, connect, connect10):
    def is_off():
        return connect10.raw(daemon.address).write(SASL_HEADER).read_bytes(8) == b"AMQP\0\0\x09\1"

    def restart(text):
        daemon.stop()
        daemon.write_config(text)
        daemon.start()

    daemon = start_daemon("amqp10: {anonymous: false}")
    restart("")
    assert not admits(daemon.address) and not is_off()
    api = Api(daemon)
    assert api("GET", "health/checks/protocol-listener/amqp10")["status"] == "ok"
    daemon.reload("amqp10: off", RELOADED)
    assert is_off() and connect10.raw(daemon.address).write(AMQP_HEADER).read_bytes(8) != SASL_HEADER
    daemon.wait_log("the setting amqp10 is off")
    connect(daemon.address).close()
    assert api("GET", "configuration")["amqp10"] is False
    assert api.send("GET", "health/checks/protocol-listener/amqp10")[0] == 503
    restart("")
    assert is_off()


def test_rabbitmqs_limits_default_vhost_and_plugin(tmp_path):
    (tmp_path / "enabled_plugins").write_text("[rabbitmq_management,rabbitmq_prometheus,rabbitmq_amqp1_0].")
    with conf_broker(tmp_path, "session_max_per_connection = 3\nlink_max_per_session = 5\ndefault_vhost = shop") as one:
        assert "no effect" not in one.log and "no meaning" not in one.log
        assert not one.admits(mechanism="ANONYMOUS", response=b"", vhost="shop")
        with RawClient(one.addresses("listening on ")[0]) as client:
            client.connect()
            assert (client.opened.channel_max, client.begun.handle_max) == (2, 4)
            assert [it["vhost"] for it in json.loads(one.request("connections").text)] == ["shop"]


@pytest.mark.parametrize(("text", "code", "words"), [
    ("amqp10: {links_per_session: 0}", 1, "links_per_session"),
    ("amqp10: {anonymous: {user: visitor}}", 1, "password"),
    ("auth: {mechanisms: [ANONYMOUS]}", 1, "admits no AMQP 0-9-1 client"),
    ("amqp10: {anonymous: true}\nauth: {mechanisms: [PLAIN]}", 0, "does not list ANONYMOUS")])
def test_mistakes_are_reported(tmp_path, text, code, words):
    result, output = check_config(tmp_path, text, name="leveret.yaml")
    assert (result, words in output) == (code, True), output


@pytest.mark.parametrize("only_external", [False, True])
def test_a_certificate_logs_in_only_if_external_is_listed(tmp_path, only_external):
    root = Certificate(tmp_path, "root")
    guest, stranger = (trusting(root, Certificate(tmp_path, name, root)) for name in ("guest", "stranger"))
    lines = (f"listeners.ssl.1 = 127.0.0.1:0\nssl_options.cacertfile = {root.file}\nssl_options.verify = verify_peer\n"
             "ssl_cert_login_from = common_name\nssl_options.fail_if_no_peer_cert = false\n"
             + Certificate(tmp_path, "server", root).keys("ssl_options"))
    with conf_broker(tmp_path, lines + "auth_mechanisms.1 = EXTERNAL" * only_external) as one:
        address = one.addresses("with TLS on ")[0]
        assert admits(address, "EXTERNAL", tls=guest) == only_external
        for tls in (stranger, trusting(root)):
            assert not admits(address, "EXTERNAL", b"guest", tls=tls)
        assert admits(address, "PLAIN", b"\0guest\0guest", tls=guest) != only_external
        assert admits(address, tls=guest) != only_external


def test_external_is_offered_only_for_the_certificate_of_a_user(tmp_path):
    root = Certificate(tmp_path, "root")
    lines = (f"listeners.ssl.1 = 127.0.0.1:0\nssl_options.cacertfile = {root.file}\nssl_options.verify = verify_peer\n"
             "ssl_cert_login_from = common_name\nauth_mechanisms.1 = EXTERNAL\nauth_mechanisms.2 = PLAIN\n")
    with conf_broker(tmp_path, lines + Certificate(tmp_path, "server", root).keys("ssl_options")) as one:
        for name in ("guest", "stranger"):
            tls = trusting(root, Certificate(tmp_path, name, root))
            with RawClient(one.addresses("with TLS on ")[0], tls=tls) as raw:
                assert raw.sasl() == 0
                assert ("EXTERNAL" in raw.mechanisms) == (name == "guest")


def test_a_token_is_a_password_and_its_scopes_apply(start_daemon, connect10, tmp_path):
    key = Key("one")
    address = start_daemon(json.dumps({"auth": key.settings(tmp_path) | {"backends": ["oauth2"]}})).address
    for token, expected in ((key.token(), True), (key.token(exp=1), False), (Key("one").token(), False)):
        assert admits(address, "PLAIN", b"\0\0" + token.encode()) == expected
    assert not admits(address)
    client = connect10(address, user="any", password=key.token(scope="mq.configure:*/* mq.write:*/*"))
    assert client.sender("q").send(user_id=b"app") == ACCEPTED
    assert refused(client.receiver, "/queues/q").condition == UNAUTHORIZED


def test_the_auth_service_decides_about_users_vhosts_and_queues(start_daemon, connect10):
    def answer(path, form):
        allowed = {"/user": form.get("password") == "pw", "/vhost": form["username"] == "app",
                   "/resource": form.get("name") != "private"}
        return "allow" if allowed[path] else "deny"

    with serve(answer) as service:
        auth = service.as_auth_service(timeout="60s") | {"backends": ["http"]}
        address = start_daemon(json.dumps({"auth": auth})).address
        assert not admits(address) and not admits(address, "PLAIN", b"\0app\0wrong")
        assert ("/user", {"username": "guest", "password": "guest"}) in service.requests
        assert refused(connect10, address, user="outsider", password="pw", properties={"a": 1}).scope == "connection"
        client = connect10(address, user="app", password="pw")
        assert client.sender("public").send() == ACCEPTED
        assert refused(client.receiver, "private").condition == UNAUTHORIZED
