"""What STOMP shares with AMQP: logins, permissions, limits, alarms, statistics and the store."""
import select
import socket

import pytest
from auth_mocks import Key, serve
from conf_broker import Certificate, trusting
from management import EVERYTHING, Api, eventually
from stomp_wire import LISTENERS, configuration, daemon, dial, encode  # noqa: F401

# ruff: noqa: F811

RELOADED = "configuration reloaded"


def test_a_login_needs_a_version_a_password_and_a_vhost(dial):
    offers = (None, "1.0,1.1", "1.2,1.1,7.0")
    assert [dial().connect(accept_version=offer).connected["version"] for offer in offers] == ["1.0", "1.1", "1.2"]
    error = dial().send_connect(accept_version="7.0").error()
    assert (error["message"], error["version"]) == ("Version mismatch", "1.0,1.1,1.2")
    for headers, advice in [({"passcode": "wrong"}, b"refused"), ({"host": "shpo"}, b"Set the header host"),
                            ({"login": None, "passcode": None}, b"no anonymous login")]:
        error = dial().send_connect(**headers).error()
        assert error["message"] == "Bad CONNECT"
        assert advice in error.body
    assert dial().refused("SEND", destination="q") == "Illegal command"
    assert dial().send_connect(padding="x" * 70_000).error()["message"] == "Frame too large"


def test_an_address_in_the_host_header_means_the_default_vhost_unless_a_vhost_has_that_name(start_daemon, dial):
    api = Api(start_daemon(configuration()))
    for host in ("localhost", "127.0.0.1", "::1", "[::1]", socket.gethostname()):
        dial(api.daemon).connect(host=host).publish("/queue/default")
    api("PUT", "vhosts/localhost", {})
    api("PUT", "permissions/localhost/guest", EVERYTHING)
    dial(api.daemon).connect(host="localhost").publish("/queue/named")
    assert {it["name"]: it["vhost"] for it in api("GET", "queues")} == {"default": "/", "named": "localhost"}


def test_every_setting_has_its_effect(start_daemon, dial, connect):
    settings = {"vhost": "web", "topic_exchange": "amq.direct", "anonymous": {"user": "visitor", "password": "pw"},
                "implicit_connect": True, "nack_requeues": False, "frame_max_before_login": 1024, "frame_max": 4096,
                "subscriptions_per_client": 1}
    own = start_daemon(configuration(stomp=settings, vhosts=[{"name": "web"}],
                                     users=[{"name": "visitor", "password": "pw"}],
                                     permissions=[{"user": "visitor", "vhost": "web"} | EVERYTHING]))
    amqp = connect(own.address, user="visitor", password="pw", vhost="web").channel()
    client = dial(own).connect(login=None, passcode=None).subscribe("/topic/k", ack="client", prefetch_count=1)
    amqp.publish("amq.direct", "k", b"first")
    first = client.message()
    assert first["destination"] == "/topic/k"
    dial(own).publish("/topic/k", "implicit")
    assert client.call("NACK", id=first["ack"]).bodies(1) == ["implicit"]
    client.publish("q", "x" * 2000)
    assert client.refused("SEND", destination="q", reply_to="/temp-queue/t") == "Too many subscriptions"
    assert dial(own).refused("SEND", "x" * 2000, destination="q") == "Frame too large"
    assert dial(own).publish("q").refused("SEND", "x" * 5000, destination="q") == "Frame too large"


def test_permissions_apply_and_can_be_withdrawn(daemon, dial):
    api = Api(daemon)
    api.add_user("app", rights={"configure": "^(app|stomp-)", "write": "^(amq|stomp-)", "read": "^(app|amq|stomp-)"})
    api("PUT", "topic-permissions/%2F/app", {"exchange": "amq.topic", "write": "^mine", "read": "^mine"})

    def app():
        return dial().connect(login="app", passcode="s3cret")

    assert app().subscribe("/topic/mine").publish("/topic/mine", "x").bodies(1) == ["x"]
    durable = {"id": 1, "durable": "true", "auto_delete": "false"}
    for command, headers in [("SEND", {"destination": "/topic/theirs"}), ("SEND", {"destination": "/queue/theirs"}),
                             ("SUBSCRIBE", {"destination": "/topic/theirs"} | durable),
                             ("SUBSCRIBE", {"destination": "/amq/queue/theirs", "id": 1})]:
        assert app().refused(command, **headers) == "access_refused", headers
    assert not any(found["durable"] and found["name"].startswith("stomp-") for found in api("GET", "queues"))
    consumer = app().subscribe("/queue/app")
    sender = app().call("BEGIN", transaction="t").publish("/topic/mine", transaction="t")
    api("PUT", "permissions/%2F/app", {"configure": "", "write": "", "read": ""})
    assert consumer.error()["message"] == "Server cancelled subscription"
    eventually(lambda: app().send("SEND", destination="/topic/mine", receipt=1).read().command == "ERROR")
    assert sender.refused("COMMIT", transaction="t") == "access_refused"


def test_a_subscription_ends_with_its_topic_permission(daemon, dial):
    api = Api(daemon)
    api.add_user("reader")
    kept, lost = (dial().connect(login="reader", passcode="s3cret").subscribe(f"/topic/{key}") for key in "ab")
    api("PUT", "topic-permissions/%2F/reader", {"exchange": "amq.topic", "write": ".*", "read": "^a$"})
    assert lost.error()["message"] == "Server cancelled subscription"
    assert kept.publish("/topic/a", "x").bodies(1) == ["x"]


def test_a_subscription_ends_when_the_auth_service_denies_its_topic(start_daemon, dial):
    with serve(lambda path, form: "deny" if (path, form.get("routing_key")) == ("/new", "b") else "allow") as service:
        old, new = (configuration(auth=service.as_auth_service(topic_path=service.url + path))
                    for path in ("/old", "/new"))
        own = start_daemon(old)
        kept, lost = (dial(own).connect(login="outsider", passcode="pw").subscribe(f"/topic/{key}") for key in "ab")
        own.reload(new, RELOADED)
        assert lost.error()["message"] == "Server cancelled subscription"
        assert kept.publish("/topic/a", "x").bodies(1) == ["x"]


def test_tokens_and_the_auth_service_log_in(start_daemon, dial, tmp_path):
    key = Key("one")
    with serve(lambda _, form: "deny" if form.get("name") == "secret" else "allow") as service:
        own = start_daemon(configuration(auth=key.settings(tmp_path) | service.as_auth_service()))
        assert dial(own).connect(login=None, passcode=key.token()).subscribe("q").publish("q", "x").bodies(1) == ["x"]
        client = dial(own).connect(login="outsider", passcode="pw")
        client.subscribe("/topic/t", durable="true").call("BEGIN", transaction="t")
        client.publish("/topic/t", "y", transaction="t", reply_to="/temp-queue/r").call("COMMIT", transaction="t")
        assert client.bodies(1) == ["y"]
        client.call("UNSUBSCRIBE", id="s", durable="true").publish("/queue/new")
        assert client.refused("SUBSCRIBE", destination="/queue/secret", id=2) == "access_refused"


def test_a_certificate_logs_in(start_daemon, dial, tmp_path):
    root = Certificate(tmp_path, "root")
    server, device = Certificate(tmp_path, "server", root), Certificate(tmp_path, "device", root)
    own = start_daemon(configuration(
        listeners=[LISTENERS[0], LISTENERS[1] | {"tls": True}], stomp={"certificate_login": True},
        tls={"certificate": str(server.file), "key": str(server.key_file), "ca": str(root.file),
             "client_certificates": "optional", "login_from": "common_name"},
        users=[{"name": "device", "password": "unused"}], permissions=[{"user": "device", "vhost": "/"} | EVERYTHING]))
    client = dial(own, tls=trusting(root, device)).connect(login=None, passcode=None)
    assert client.subscribe("q").publish("q", user_id="device").message()["user-id"] == "device"
    assert dial(own, tls=trusting(root)).send_connect(login=None, passcode=None).error()["message"] == "Bad CONNECT"


def test_the_api_lists_and_closes_a_connection(daemon, dial):
    api = Api(daemon)
    api.add_user("listed")
    client = dial().connect(login="listed", passcode="s3cret")
    client.subscribe("/queue/listed", ack="client", prefetch_count=7)
    client.call("ACK", id=client.publish("listed").publish("listed").message()["ack"]).message()

    def find(kind):
        return next((found for found in api("GET", kind) if found["user"] == "listed"), {})

    eventually(lambda: [find("channels").get("message_stats", {}).get(count) for count in
                        ("publish", "confirm", "deliver", "ack")] == [2, 2, 2, 1])
    assert (find("connections")["protocol"], find("channels")["messages_unacknowledged"]) == ("STOMP 1.2", 1)
    [consumer] = api("GET", "queues/%2F/listed")["consumer_details"]
    assert (consumer["consumer_tag"], consumer["prefetch_count"], consumer["ack_required"]) == ("T_s", 7, True)
    api("DELETE", "connections/username/listed")
    assert client.error()["message"] == "connection_forced"


def test_an_alarm_and_a_rate_limit_hold_publishers_back(start_daemon, dial):
    own = start_daemon(configuration())
    consumer = dial(own).connect().publish("q", "before").subscribe("q", ack="client")
    own.reload(configuration(limits={"disk_free_limit": "4000000TiB"}), RELOADED)
    eventually(lambda: Api(own).send("GET", "health/checks/alarms")[0] == 503)
    publisher = dial(own).connect().send("SEND", "during", destination="q", receipt=1)
    own.wait_log("publisher blocked")
    consumer.call("ACK", id=consumer.message()["ack"])
    assert not select.select([publisher.socket], [], [], 0)[0]
    own.reload(configuration(vhosts=[{"name": "/", "limits": {"max_publish_rate": 1}}]), RELOADED)
    publisher.expect("RECEIPT")
    publisher.socket.sendall(encode("SEND", "later", destination="q") * 100)
    own.wait_log("publishes faster than the limit")
    assert consumer.bodies(2) == ["during", "later"]


def test_a_frame_that_has_begun_is_completed_during_an_alarm(start_daemon, dial):
    own = start_daemon(configuration())
    publisher = dial(own).connect().publish("q")
    frame = encode("SEND", "x" * 100_000, destination="q", receipt=1)
    publisher.socket.sendall(frame[:50_000])
    eventually(lambda: any(it["recv_oct"] > 50_000 for it in Api(own)("GET", "connections")))
    own.reload(configuration(limits={"disk_free_limit": "4000000TiB"}), RELOADED)
    eventually(lambda: Api(own).send("GET", "health/checks/alarms")[0] == 503)
    publisher.socket.sendall(frame[50_000:])
    publisher.expect("RECEIPT")


@pytest.mark.memory
def test_the_transactions_of_a_connection_have_a_memory_limit(start_daemon, dial):
    client = dial(start_daemon(configuration(limits={"memory_watermark": "128MiB"}))).connect()
    client.call("BEGIN", transaction="t")
    frame = encode("SEND", b"x" * 1_000_000, destination="/topic/t", transaction="t", receipt=1)
    for _ in range(100):
        client.socket.sendall(frame)
        if (answer := client.read()).command == "ERROR":
            break
    assert b"commit more often" in answer.body


def test_receipts_and_durable_subscriptions_survive_a_kill(start_daemon, dial):
    own = start_daemon(configuration())
    durable = {"durable": "true", "auto_delete": "false", "ack": "client", "selector": "keep = 'yes'",
               "prefetch_count": 1}
    dial(own).connect().subscribe("/topic/news", **durable).call("DISCONNECT")
    client = dial(own).connect()
    for keep in ("no", "no", "yes", "no"):
        client.publish("/topic/news", keep, keep=keep, persistent="true")
    Api(own).kill_and_start()
    client = dial(own).connect().subscribe("/topic/news", **durable)
    frame = client.message()
    assert frame.body == b"yes"
    client.call("ACK", id=frame["ack"])
    eventually(lambda: [found["messages"] for found in Api(own)("GET", "queues")] == [0])
    client.call("UNSUBSCRIBE", id="s", durable="true")
    eventually(lambda: Api(own)("GET", "queues") == [])
    own.terminate()
    assert client.error()["message"] == "connection_forced"
    client.close()
    own.wait_exit()
