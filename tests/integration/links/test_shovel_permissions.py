"""A shovel does only what the user who made it may do."""
import http.server
import json
import subprocess
import threading
import time
from urllib.parse import parse_qsl

import jwt
import pytest
from auth_mocks import Key
from daemon import binary
from management import EVERYTHING, QUICK_HASHES, Api, eventually
from shovel_tools import await_state, definition, fill, put_shovel, status, take, uri_of

QUEUES = "queues: [mine.a, mine.b, secret]\n"
OWN = {"configure": r"^(mine|amq\.gen)", "write": r"^(mine|amq\.(default|topic|gen))",
       "read": r"^(mine|amq\.(topic|gen))"}
MOVE = {"src_queue": "mine.a", "dest_queue": "mine.b"}


@pytest.fixture
def api(start_daemon):
    return Api(start_daemon(QUICK_HASHES + QUEUES))


@pytest.fixture
def maker(api):
    return api.add_user("maker", "policymaker", OWN)


@pytest.fixture
def client(api, connect):
    return connect(api.daemon.address).channel()


def limit_topics(api, pattern):
    api("PUT", "topic-permissions/%2F/maker", {"exchange": "amq.topic", "write": pattern, "read": pattern})


def test_what_the_maker_may_not_do_is_refused_at_once(api, maker):
    for keys in ({"src_queue": "secret"}, {"src_uri": "amqp://guest@"}, {"src_uri": uri_of(api.daemon.address, "")},
                 {"src_uri": uri_of(api.daemon.address, ""), "src_protocol": "local", "src_queue": "secret"}):
        forged = definition(**MOVE | keys) | {"maker": {"user": "guest", "backend": "internal"}}
        assert maker.send("PUT", "parameters/shovel/%2F/s", forged)[0] == 401
    assert api("GET", "parameters") == []


def test_the_broker_checks_topics_user_ids_and_dead_letter_exchanges(api, maker, client):
    limit_topics(api, "^own")
    client.bind("secret", "amq.topic", "#")
    fill(client, "mine.a", [1])
    for keys, reason in [
            ({"src_queue": "mine.a", "dest_exchange": "amq.topic", "dest_exchange_key": "pay"}, "topic 'pay'"),
            ({"src_exchange": "amq.topic", "src_exchange_key": "#", "dest_queue": "mine.b"}, "topic '#'"),
            (MOVE | {"dest_publish_properties": {"user_id": "guest"}}, "user_id"),
            (MOVE | {"dest_queue": "mine.c", "dest_queue_args": {"x-dead-letter-exchange": "amq.fanout"}},
             "amq.fanout")]:
        put_shovel(maker, **keys)
        await_state(api, "terminated", reason)
    client.await_ready("mine.a", 1, timeout=60)
    assert client.ready("secret") == client.ready("mine.b") == 0


def test_a_shovel_stops_without_its_permission_or_maker_and_continues_with_them(api, maker, client):
    put_shovel(maker, **MOVE)
    await_state(api, "running")
    api("PUT", "permissions/%2F/maker", OWN | {"read": "^$"})
    fill(client, "mine.a", [1])
    await_state(api, "terminated", "user 'maker' may not read from queue 'mine.a'")
    assert (client.ready("mine.a"), client.ready("mine.b")) == (1, 0)
    api("PUT", "permissions/%2F/maker", OWN)
    assert take(client, "mine.b", 1) == [1]
    api("DELETE", "users/maker")
    await_state(api, "terminated", "does not exist")
    api.kill_and_start()
    await_state(api, "terminated", "does not exist")
    put_shovel(api, **MOVE)
    await_state(api, "running")


def test_a_withdrawn_topic_permission_ends_a_subscription(api, maker):
    put_shovel(maker, src_exchange="amq.topic", src_exchange_key="pay", dest_queue="mine.b")
    await_state(api, "running")
    limit_topics(api, "^own")
    await_state(api, "terminated", "topic 'pay'")


def test_an_administrator_who_loses_the_tag_keeps_only_the_own_permissions(api):
    boss = api.add_user("boss", "administrator", OWN)
    put_shovel(boss, src_queue="secret", dest_queue="mine.b")
    await_state(api, "running")
    api("PUT", "users/boss", {"password": "s3cret", "tags": "policymaker"})
    await_state(api, "terminated", "may not read from queue 'secret'")
    assert api("GET", "definitions")["parameters"][0]["maker"]["user"] == "boss"


def test_the_rate_limit_of_the_maker_applies(start_daemon, connect):
    users = [{"name": "guest", "password": "guest"},
             {"name": "maker", "password": "s3cret", "tags": ["policymaker"], "limits": {"max_publish_rate": 20}}]
    permissions = [{"user": it["name"], "vhost": "/"} | EVERYTHING for it in users]
    daemon = start_daemon(f"users: {json.dumps(users)}\npermissions: {json.dumps(permissions)}\n" + QUEUES)
    maker, client = Api(daemon, "maker", "s3cret"), connect(daemon.address).channel()
    fill(client, "mine.a", range(40))
    start = time.monotonic()
    put_shovel(maker, **MOVE)
    assert take(client, "mine.b", 40) == list(range(40))
    assert time.monotonic() - start > 0.8


def test_an_export_and_its_import_keep_the_maker(api, maker, start_daemon):
    put_shovel(maker, **MOVE)
    exported = api("GET", "definitions")
    assert "maker" not in api("GET", "parameters")[0]
    without = [{key: it for key, it in row.items() if key != "maker"} for row in exported["parameters"]]
    api("POST", "definitions", {"parameters": without})
    other = Api(start_daemon(QUICK_HASHES + QUEUES))
    other("POST", "definitions", exported)
    for broker in (api, other):
        await_state(broker, "running")
        broker("DELETE", "users/maker")
        await_state(broker, "terminated", "user 'maker', who created this shovel")


def test_an_export_in_the_configuration_keeps_the_maker(api, maker, start_daemon, tmp_path):
    put_shovel(maker, **MOVE)
    exported = api("GET", "definitions")
    exported["permissions"] = [it for it in exported["permissions"] if it["user"] != "maker"]
    (tmp_path / "export.json").write_text(json.dumps(exported))
    await_state(Api(start_daemon(f"definitions: {tmp_path / 'export.json'}\n")), "terminated", "'maker'")


def test_an_imported_shovel_without_a_maker_belongs_to_the_importer(api):
    boss = api.add_user("boss", "administrator")
    row = {"vhost": "/", "component": "shovel", "name": "s"} | definition(**MOVE)
    boss("POST", "definitions", {"parameters": [row]})
    await_state(api, "running")
    api("DELETE", "users/boss")
    await_state(api, "terminated", "user 'boss', who created this shovel")


def test_a_maker_on_another_host_cannot_use_a_loopback_only_user(api, maker):
    value = definition(src_uri=uri_of(api.daemon.address), **MOVE)
    for loopback, state, reason in ((False, "terminated", "only connect via localhost"), (True, "running", "")):
        row = {"vhost": "/", "component": "shovel", "name": "s",
               "maker": {"user": "maker", "backend": "internal", "loopback": loopback}}
        api("POST", "definitions", {"parameters": [row | value]})
        await_state(api, state, reason)
        api("DELETE", "parameters/shovel/%2F/s")


def test_a_shovel_of_the_configuration_file_has_all_rights(start_daemon):
    api = Api(start_daemon(f"shovels: [{json.dumps({'name': 's'} | definition(**MOVE))}]\n"))
    put_shovel(api, **MOVE)
    await_state(api, "running")
    assert {it["user"] for it in api("GET", "connections")} == {"shovel"}


def test_the_status_needs_a_tag_and_access_to_the_vhost(api, maker):
    put_shovel(api, **MOVE)
    watcher = api.add_user("watcher", "monitoring", EVERYTHING)
    assert api.add_user("plain", "management").send("GET", "shovels")[0] == 401
    assert status(maker)["name"] == "s"
    assert status(watcher)["name"] == "s"
    api("DELETE", "permissions/%2F/watcher")
    assert watcher("GET", "shovels") == []


@pytest.mark.timed
def test_a_shovel_keeps_the_scopes_of_its_token_after_that_expires(start_daemon, connect, tmp_path):
    (tmp_path / "keys").write_text('{"keys": [{"kty": "oct", "k": "czNjcmV0"}]}')
    api = Api(start_daemon("auth: {oauth2: {resource_server_id: mq, key_files: [../keys]}}\n" + QUEUES))

    def put(life, **keys):
        token = jwt.encode({"sub": "guest", "aud": "mq", "exp": int(time.time()) + life,
                            "scope": "mq.tag:policymaker mq.read:*/mine.* mq.write:*/amq.default"}, "s3cret")
        return api.send("PUT", "parameters/shovel/%2F/s", definition(**MOVE | keys), Authorization=f"Bearer {token}")[0]

    assert [put(600, src_queue="secret"), put(600, src_uri="amqp://guest@"), put(3)] == [401, 401, 201]
    time.sleep(3)
    api.kill_and_start()
    await_state(api, "running")
    assert (status(api)["maker"], status(api)["maker_backend"]) == ("guest", "oauth2")
    client = connect(api.daemon.address).channel()
    fill(client, "mine.a", [1])
    assert take(client, "mine.b", 1) == [1]


def test_a_token_that_an_earlier_release_has_stored_still_expires(start_daemon, tmp_path):
    api = Api(start_daemon(json.dumps({"auth": Key("one").settings(tmp_path), "queues": ["mine.a", "mine.b"]})))
    maker = {"user": "kim", "backend": "oauth2", "scopes": ["read:*/*", "write:*/*"], "expires_at": 1000}
    row = {"vhost": "/", "component": "shovel", "name": "s", "maker": maker}
    api("POST", "definitions", {"parameters": [row | definition(**MOVE)]})
    await_state(api, "terminated", "expired")


def test_one_command_stops_all_links_of_a_maker_until_they_are_saved_again(api, client):
    boss = api.add_user("boss", "administrator")
    remote = uri_of(api.daemon.address)
    put_shovel(boss, src_exchange="amq.fanout", dest_queue="mine.b")
    boss("PUT", "parameters/shovel/%2F/remote", definition(src_uri=remote, dest_uri=remote, **MOVE))
    boss("PUT", "parameters/federation-upstream/%2F/up", {"value": {"uri": remote, "exchange": "amq.topic"}})
    api("PUT", "parameters/shovel/%2F/other", definition(src_queue="secret", dest_queue="mine.b"))
    api("PUT", "policies/%2F/fed", {"pattern": "^amq.direct$", "definition": {"federation-upstream": "up"}})

    def states():
        links = [(it["upstream"], it["status"], it["maker"]) for it in api("GET", "federation-links")]
        return sorted([(it["name"], it["state"], it["maker"]) for it in api("GET", "shovels")] + links)

    running = [("other", "running", "guest"), ("remote", "running", "boss"), ("s", "running", "boss"),
               ("up", "running", "boss")]
    eventually(lambda: states() == running)
    command = [binary().with_name("leveretctl"), "--data-dir", api.daemon.data, "stop_links_of", "boss"]
    assert subprocess.check_output([*command, "--dry-run"], text=True).count("false") == 3
    assert states() == running
    assert subprocess.check_output(command, text=True).count("true") == 3
    stopped = [running[0], ("remote", "terminated", "boss"), ("s", "terminated", "boss"), ("up", "error", "boss")]
    eventually(lambda: states() == stopped)
    client.call("confirm.select")
    client.publish("amq.fanout", "", b"1", delivery_mode=2)
    client.wait("basic.ack")

    api("POST", "definitions", api("GET", "definitions"))
    api.kill_and_start()
    api("DELETE", "shovels/vhost/%2F/s/restart")
    eventually(lambda: states() == stopped)
    assert api("GET", "queues/%2F/mine.b")["messages"] == 0
    put_shovel(api, src_exchange="amq.fanout", dest_queue="mine.b")
    eventually(lambda: api("GET", "queues/%2F/mine.b")["messages"] == 1)


class AuthService(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        form = dict(parse_qsl(self.rfile.read(int(self.headers["content-length"])).decode()))
        self.send_response(200)
        self.end_headers()
        self.wfile.write(b"deny" if form.get("name") in self.server.denied else b"allow policymaker")

    def log_message(self, *words):
        pass


def test_the_auth_service_decides_for_its_users(start_daemon, connect):
    with http.server.HTTPServer(("127.0.0.1", 0), AuthService) as service:
        service.denied = {"secret"}
        threading.Thread(target=service.serve_forever, args=[0.05], daemon=True).start()
        paths = {f"{what}_path": f"http://127.0.0.1:{service.server_port}/" for what in ("user", "vhost", "resource")}
        api = Api(start_daemon(f"auth: {json.dumps({'http': paths})}\n" + QUEUES))
        maker = Api(api.daemon, "app", "s3cret")
        assert maker.send("PUT", "parameters/shovel/%2F/s", definition(**MOVE | {"src_queue": "secret"}))[0] == 401
        put_shovel(maker, **MOVE)
        fill(connect(api.daemon.address).channel(), "mine.a", [1])
        eventually(lambda: status(api)["forwarded"] == 1)
        service.denied = {"mine.a"}
        api("DELETE", "shovels/vhost/%2F/s/restart")
        await_state(api, "terminated", "user 'app' may not read")
        service.shutdown()
