"""The management API and the metrics: state, changes at run time, messages, shovels."""
import re
import resource
import socket

import pytest
from management import EVERYTHING, QUICK_HASHES, Api, address_of, eventually


@pytest.fixture
def api(start_daemon):
    return Api(start_daemon(QUICK_HASHES + "limits: {paging_budget: 1MiB}\n"))


@pytest.fixture
def client(api, connect):
    return connect(api.daemon.address).channel()


def fill(client, queue, bodies):
    for body in bodies:
        client.publish("", queue, body.encode(), delivery_mode=2)
    client.await_ready(queue, len(bodies))


def test_api_and_metrics_count_what_has_just_happened(api, client):
    client.queue("q", durable=True)
    fill(client, "q", ["a", "b", "c"])
    client.get("q", no_ack=False)
    queue = api("GET", "queues/%2F/q")
    assert (queue["messages_ready"], queue["messages_unacknowledged"], queue["messages_persistent"]) == (2, 1, 3)
    assert api("GET", "exchanges/%2F/amq.default")["message_stats"]["publish_in"] == 3
    assert api("GET", "queues?columns=name,message_stats.get") == [{"name": "q", "message_stats": {"get": 1}}]
    assert api.metrics("/metrics/per-object")['rabbitmq_queue_messages_ready{vhost="/",queue="q"}'] == 2
    api("DELETE", "queues/%2F/q")
    assert api.metrics()['rabbitmq_global_messages_received_total{protocol="amqp091"}'] == 3
    assert api("GET", "overview")["message_stats"]["get"] == 1


@pytest.mark.parametrize("key, value, needed", [
    ("dead-letter-strategy", "at-least-once", {"dead-letter-exchange": "amq.fanout", "overflow": "reject-publish"}),
    ("group-concurrency", 2, {"group-by": "tenant"}),
    ("delayed-retry-backoff", "linear", {"delayed-retry-type": "all", "delayed-retry-min": 1, "delayed-retry-max": 9})])
def test_a_setting_is_in_force_only_with_those_that_it_needs(api, key, value, needed):
    for name, others in ("alone", {}), ("complete", needed):
        api("PUT", f"policies/%2F/{name}", {"pattern": name, "definition": {key: value, **others}})
        api("PUT", f"queues/%2F/{name}", {"durable": True, "arguments": {"x-queue-type": "quorum"}})
        settings = api("GET", f"queues/%2F/{name}")["settings"]
        assert [it["in_force"] for it in settings if it["key"] == key] == [bool(others)]


def test_changes_outlive_a_kill_and_guest_stays_deleted(api):
    admin = api.add_user("admin", "administrator")
    admin("PUT", "vhosts/shop", {"default_queue_type": "quorum"})
    limits = {f"max-{name}": 5_000_000_000 if name == "bytes" else 50 + i
              for i, name in enumerate(["queues", "bytes", "channels", "consumers", "exchanges", "bindings"])}
    for name, value in limits.items():
        admin("PUT", f"vhost-limits/shop/{name}", {"value": value})
    admin("PUT", "policies/shop/short", {"pattern": "", "definition": {"max-length": 7}})
    admin("PUT", "queues/shop/q", {"durable": True})
    admin("DELETE", "users/guest")
    admin("DELETE", "vhosts/%2F")
    before = admin("GET", "definitions")
    api.kill_and_start()
    assert admin("GET", "definitions") == before
    admin("DELETE", "parameters/vhost-limits/shop/limits")
    admin("POST", "definitions", before)
    assert admin("GET", "vhost-limits/shop") == [{"vhost": "shop", "value": limits}]
    assert api.send("GET", "whoami")[0] == 401
    assert {"key": "max-length", "value": 7, "source": "policy", "policy": "short", "in_force": True} in admin(
        "GET", "queues/shop/q")["settings"]
    assert "s3cret" not in api.daemon.output()


def test_another_password_of_guest_outlives_reload_and_restart(api):
    api("PUT", "users/guest", {"password": "other", "tags": "administrator"})
    api.daemon.wait_log("audit: user 'guest' from 127.0.0.1: PUT /api/users/guest")
    api.daemon.reload(QUICK_HASHES, "configuration reloaded")
    api.kill_and_start()
    assert api.send("GET", "whoami")[0] == 401
    assert Api(api.daemon, "guest", "other")("GET", "whoami")["name"] == "guest"


def test_what_the_file_declares_is_changed_only_there(start_daemon):
    api = Api(start_daemon())
    for path in ("users/limited", "vhosts/other", "policies/%2F/ae", "permissions/%2F/limited"):
        status, answer = api.send("DELETE", path)
        assert status == 400 and str(api.daemon.config) in answer["reason"]


def test_an_export_loads_elsewhere_and_what_cannot_is_named(api, start_daemon):
    exported = Api(start_daemon())("GET", "definitions")
    ring = {"name": "s", "vhost": "/", "durable": True, "arguments": {"x-queue-type": "ring"}}
    status, answer = api.send("POST", "definitions", exported | {"queues": [ring, *exported["queues"]]})
    assert status == 400 and "queue 's' in vhost '/'" in answer["reason"]
    own_id = api("GET", "global-parameters")
    assert api("GET", "definitions") == exported | {"global_parameters": own_id}


def test_every_endpoint_refuses_who_lacks_its_tag(api):
    users = {tag: api.add_user(tag, tag) for tag in ("other", "management", "policymaker", "monitoring")}
    for endpoint in api("GET", "")["endpoints"]:
        path = re.sub(r":\w+\??", "%2F", endpoint["path"])
        if endpoint["tag"] == "none":
            assert endpoint["path"].startswith("health/checks/")
            continue
        assert api.send(endpoint["method"], path, Authorization="")[0] == 401, endpoint
        for tag, user in users.items():
            if tag == "other" or endpoint["tag"] not in (tag, "management"):
                assert user.send(endpoint["method"], path)[0] == 401, (tag, endpoint)


def test_messages_need_the_permissions_that_a_client_needs(api):
    api("PUT", "queues/%2F/q")
    blind = api.add_user("blind", "administrator", EVERYTHING | {"read": ""})
    mute = api.add_user("mute", "administrator", EVERYTHING | {"write": ""})
    for user, verbs in ((blind, "peek move copy redrive remove"), (mute, "move copy redrive")):
        assert {user.send("POST", f"queues/%2F/q/{verb}", {})[0] for verb in verbs.split()} == {401}


def test_foreign_pages_large_bodies_and_slow_clients_are_refused(api, start_daemon):
    assert api.send("PUT", "queues/%2F/q", Origin="http://elsewhere.test")[0] == 403
    assert api.send("PUT", "queues/%2F/q", **{"Content-Length": str(1 << 30)})[0] == 413
    with socket.create_connection(address_of(start_daemon("management: {timeout: 100ms}\n")), 60) as slow:
        assert slow.recv(1) == b""


def test_looking_changes_nothing_and_a_selection_moves_from_memory_and_disk(api, client, connect):
    bodies = [("move" if n % 3 else "stay") + "%04d" % n + "." * 8000 for n in range(900)]
    for queue in "ab":
        client.queue(queue, durable=True)
    fill(client, "a", bodies)
    eventually(lambda: api("GET", "queues/%2F/a")["messages_paged_out"] > 0)
    seen = api("POST", "queues/%2F/a/peek", {"count": 1000, "truncate": 8})["messages"]
    assert [one["payload"] for one in seen] == [body[:8] for body in bodies]
    assert api("POST", "queues/%2F/a/move", {"destination": "b", "filter": {"contains": "move"}})["done"] == 600
    api.kill_and_start()
    after = connect(api.daemon.address).channel()
    assert not any(one["redelivered"] for one in api("POST", "queues/%2F/a/peek", {"count": 1000})["messages"])
    assert after.bodies("a") == bodies[::3]
    assert after.bodies("b") == [body for body in bodies if body.startswith("move")]


def test_a_move_loses_nothing_to_a_full_or_mistyped_destination(api, client):
    client.queue("a")
    client.queue("b", arguments={"x-max-length": 1})
    fill(client, "a", ["1", "2"])
    for wrong in ({"destination": "c"}, {"destination": "b", "dryrun": True}):
        assert api.send("POST", "queues/%2F/a/move", wrong)[0] == 400
    assert "is full" in api("POST", "queues/%2F/a/move", {"destination": "b"})["destinations"][0]["problem"]
    assert (client.bodies("a"), client.bodies("b")) == (["2"], ["1"])


def test_dead_letters_go_back_as_they_came_and_the_route_says_why(api, client):
    client.queue("dead")
    client.queue("jobs", arguments={"x-dead-letter-exchange": "", "x-dead-letter-routing-key": "dead"})
    for key in ("job.*", "other"):
        client.bind("jobs", "amq.topic", key)
    route = api("POST", "route", {"exchange": "amq.topic", "routing_key": "job.1"})
    assert [(queue["name"], queue["dead_letters"]["queues"]) for queue in route["queues"]] == [("jobs", ["dead"])]
    assert [binding["routing_key"] for binding in route["steps"][0]["taken"]] == ["job.*"]
    client.publish("amq.topic", "job.1")
    client.reject(client.get_soon("jobs", no_ack=False).delivery_tag, requeue=False)
    client.await_ready("dead", 1)
    for request, done in (({"dry_run": True}, 1), ({"filter": {"reason": "expired"}}, 0), ({}, 1), ({}, 0)):
        assert api("POST", "queues/%2F/dead/redrive", request)["done"] == done
    back = client.get("jobs")
    assert (back.exchange, back.routing_key) == ("amq.topic", "job.1")


def test_a_shovel_moves_all_in_order_and_goes_on_after_a_lost_connection(api, client, start_daemon, connect):
    old = Api(start_daemon(""))
    bodies = ["%d" % n for n in range(500)]
    source = connect(old.daemon.address).channel()
    source.queue("q", durable=True)
    fill(source, "q", bodies)
    client.queue("q")
    api("PUT", "parameters/shovel/%2F/s", {"value": {
        "src-uri": f"amqp://guest:guest@127.0.0.1:{old.daemon.address[1]}", "src-queue": "q",
        "dest-uri": "amqp://", "dest-queue": "q"}})
    eventually(lambda: old("GET", "queues/%2F/q")["messages"] == 0)
    assert client.bodies("q") == bodies
    assert "guest:guest" not in str(api("GET", "shovels"))
    old("DELETE", "connections/username/guest")
    connect(old.daemon.address).channel().publish("", "q", b"later")
    assert client.get_soon("q", timeout=60).body == b"later"


@pytest.mark.memory
def test_thousands_of_idle_http_clients_and_one_that_does_not_read_keep_nobody_out(api, client, connect):
    most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    address = address_of(api.daemon)
    # This keeps a small descriptor for the next client, which select() needs.
    late = connect(api.daemon.address, until="start")
    idle = [socket.create_connection(address) for _ in range(min(10_000, most - 200))]
    try:
        idle[-1].sendall(b"GET /dygraph.js HTTP/1.1\r\nHost: x\r\n\r\n" * 200)
        late.drop()
        fill(client, client.queue("q"), ["m"] * 100)
        assert connect(api.daemon.address).channel().ready("q") == 100
        assert api("GET", "nodes")[0]["mem_used"] < 100 << 20
    finally:
        for one in idle:
            one.close()


@pytest.mark.parametrize("path", ["jobs/contents?dry_run=true", "jobs?dry-run=true", "jobs?if_empty=true"])
def test_a_deletion_does_not_ignore_a_safety_parameter(start_daemon, path):
    api = Api(start_daemon())
    api("PUT", "queues/%2F/jobs")
    api("POST", "exchanges/%2F/amq.default/publish",
        {"routing_key": "jobs", "properties": {}, "payload": "task", "payload_encoding": "string"})
    assert api.send("DELETE", "queues/%2F/" + path)[0] == 400
    assert api("GET", "queues/%2F/jobs")["messages"] == 1


def test_a_request_counts_and_is_limited_like_an_amqp_channel(api):
    api("POST", "exchanges/%2F/amq.direct/publish",
        {"routing_key": "", "properties": {}, "payload": "task", "payload_encoding": "string"})
    assert api("GET", "overview")["message_stats"].items() >= {"publish": 1, "confirm": 1}.items()
    api("PUT", "queues/%2F/small")
    for method, path in [("PUT", "queues/%2F/big"), ("PUT", "exchanges/%2F/big"),
                         ("POST", "bindings/%2F/e/amq.direct/q/small")]:
        status, answer = api.send(method, path, {"arguments": {"big": "z" * 200_000}})
        assert (status, "frame_too_large" in answer["reason"]) == (400, True)
