"""Many devices: generated passwords, the login queue, and the client id in tokens, requests and events."""
import contextlib
import json
import subprocess

import amqp_wire
import mqtt_wire
from all_protocols import start_node  # noqa: F401
from auth_mocks import Key, serve
from daemon import binary
from management import EVERYTHING, Api, eventually

# ruff: noqa: F811

GENERATE = "users/generate-passwords"
NOT_AUTHORIZED = 0x87


def device(node, client_id, user, password, **options):
    client = mqtt_wire.Client(mqtt_wire.mqtt_address(node.daemon.output()), client_id, login=(user, password),
                              **options)
    node.cleanup.callback(client.close)
    return client


def expect_only(client, allowed, refused):
    assert client.publish(allowed) < 0x80
    client.send_publish(refused)
    assert client.expect(mqtt_wire.DISCONNECT).integer(1) == NOT_AUTHORIZED


def test_generated_passwords_never_cost_a_slow_hash(start_node):
    node, other = (start_node(auth={"password_hashing": "pbkdf2"}) for _ in range(2))
    node.api("PUT", "users/model", {"tags": "administrator", "limits": {"max-connections": 9}})
    node.api("PUT", "permissions/%2F/model", EVERYTHING)
    node.api("PUT", "topic-permissions/%2F/model", {"exchange": "amq.topic", "write": "^{username}$", "read": ""})
    output = subprocess.check_output([binary().with_name("leveretctl"), "--data-dir", node.daemon.data, "--silent",
                                      "generate_passwords", "--like", "model"], input=b"b\r\n\na\n", timeout=120)
    passwords = dict(line.split("\t") for line in output.decode().splitlines())
    assert list(passwords) == ["b", "a"] and passwords["a"] != passwords["b"] and len(passwords["a"]) == 32
    assert node.api("GET", "users/a").items() >= {"tags": [], "limits": {"max-connections": 9}}.items()
    node.api("PUT", "users/a", {"tags": "", "password": passwords["a"]})
    other.api("POST", "definitions", node.api("GET", "definitions"))
    node.api.kill_and_start()
    for broker in (node, other):
        for user, password in passwords.items():
            client = device(broker, user, user, password)
            expect_only(client, user, "model")
            assert password not in broker.daemon.output()
        assert broker.api.metrics()["leveret_password_checks_total"] == 0
    node.api("PUT", "users/a", {"tags": "", "password": "chosen"})
    assert node.api("GET", "users/a")["hashing_algorithm"] == "leveret_pbkdf2_sha512"


def test_names_on_standard_input_are_trimmed_and_must_be_utf8(start_node):
    node = start_node()
    command = [binary().with_name("leveretctl"), "--data-dir", node.daemon.data, "generate_passwords"]
    for encoding, code in (("utf-16", 65), ("utf-16-le", 65), ("latin-1", 65), ("utf-8-sig", 0)):
        names = "a\r\n \r\n\tb c \r\nzähler".encode(encoding)
        assert subprocess.run(command, input=names, capture_output=True, timeout=120).returncode == code
    assert {user["name"] for user in node.api("GET", "users")} == {"a", "b c", "guest", "zähler"}


def test_a_password_is_replaced_only_on_request(start_node):
    api = start_node().api
    old = api.add_user("old", "management")
    before = api("GET", "users")
    for body in ({}, {"users": ["new", "old"]}, {"users": ["new", "new"]}, {"users": ["n" * 256]},
                 {"users": ["new"], "like": "nobody"}, {"users": ["new"], "like": ""}):
        assert api.send("POST", GENERATE, body)[0] == 400, body
    assert old.send("POST", GENERATE, {"users": ["new"]})[0] == 401
    assert api("GET", "users") == before
    made, = api("POST", GENERATE, {"users": ["old"], "replace": True})["users"]
    assert Api(api.daemon, "old", made["password"])("GET", "whoami")["tags"] == ["management"]
    assert old.send("GET", "whoami")[0] == 401


def test_a_finding_explains_the_login_queue(start_daemon):
    def has_finding():
        return any(it["trouble"] == "login_queue" for it in api("GET", "attention"))

    api = Api(start_daemon(json.dumps({"limits": {"handshake_timeout": "120s"}})))
    api.add_user("model")
    model = api("GET", "users/model")
    names = [f"d{number}" for number in range(300)]
    api("POST", "definitions", {"users": [model | {"name": name} for name in names]})
    assert not has_finding()
    with contextlib.ExitStack() as cleanup:
        clients = {name: amqp_wire.connect(api.daemon.address, until="start") for name in names}
        for name, client in clients.items():
            cleanup.callback(client.drop)
            client.method(0, "connection.start-ok", client_properties={}, mechanism="PLAIN",
                          response=f"\0{name}\0s3cret".encode(), locale="en_US")
        eventually(has_finding)


def test_a_scope_can_name_the_client_id(start_node, tmp_path):
    key = Key("one")
    node = start_node(auth=key.settings(tmp_path))
    scope = " ".join(f"mq.{verb}:*/{place}" for verb in ("configure", "write", "read")
                     for place in ("mqtt-subscription-{client_id}qos1", "amq.topic/d.{client_id}.*"))
    token = key.token(scope=scope)
    for own, foreign in ("ab", "ba"):
        client = device(node, own, "", token).subscribe(f"d/{own}/#").subscribe(f"d/{foreign}/#", code=NOT_AUTHORIZED)
        expect_only(client, f"d/{own}/t", f"d/{foreign}/t")
    expect_only(device(node, "*", "", token).subscribe("d/+/t", code=NOT_AUTHORIZED), "d/*/t", "d/a/t")
    # The issuer's claim counts before the id that the client has chosen.
    claimed = device(node, "c", "", key.token(scope=scope, client_id="a"))
    expect_only(claimed, "d/a/t", "d/c/t")


def test_the_auth_service_decides_about_each_client_id_of_a_user(start_node):
    with serve(lambda path, form: "deny" if form.get("client_id") == path[1:] else "allow") as service:
        node = start_node(auth=service.as_auth_service(topic_path=service.url + "/topic", timeout="60s"))
        node.stomp("app")
        assert service.requests[0] == ("/user", {"username": "app", "password": "guest", "vhost": "/"})
        node.mqtt("good", "app").subscribe("t")
        node.mqtt("user", "app", code=0x86)
        node.mqtt("vhost", "app", code=NOT_AUTHORIZED)
        for refused_at in ("resource", "topic"):
            node.mqtt(refused_at, "app").subscribe("t", code=NOT_AUTHORIZED)


def test_events_name_the_protocol_and_the_client_id(start_node):
    def next_event(key, protocol):
        while True:
            event = watcher.delivery()
            if (event.routing_key, event.properties["headers"].get("protocol")) == (key, protocol):
                return event.properties["headers"]

    node = start_node(event_exchange=True)
    watcher = node.amqp()
    watcher.bind(watcher.queue("events"), "amq.rabbitmq.event", "#")
    watcher.consume("events", no_ack=True)
    node.mqtt("meter", keep_alive=600).close()
    for key in ("connection.created", "connection.closed"):
        headers = next_event(key, "MQTT 5-0")
        assert headers["client_id"] == headers["client_properties"]["client_id"] == "meter"
        assert headers["timeout"] == 600 and {"connected_at", "peer_host", "peer_cert_subject"} <= set(headers)
    node.mqtt("stranger", "nobody", code=0x86)
    failure = next_event("user.authentication.failure", "MQTT 5-0")
    assert (failure["client_id"], failure["error"]) == ("stranger", "the credentials were refused")
    node.stomp().close()
    assert next_event("connection.closed", "STOMP 1.2")["client_properties"]["product"] == "STOMP client"
    owner = node.amqp()
    opened = next_event("connection.created", "AMQP 0-9-1")
    assert (opened["auth_mechanism"], opened["type"]) == ("PLAIN", "network")
    owner.queue("own", exclusive=True)
    assert next_event("queue.created", None)["owner_pid"] == opened["pid"]
    owner.connection.close()
    assert next_event("queue.deleted", None)["type"] == "rabbit_classic_queue"
