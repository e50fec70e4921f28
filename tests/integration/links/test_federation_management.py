"""How federation is configured and observed: parameters, files, the API, the CLI and the upstream's exchange type."""
import json
import shlex
import subprocess

import pytest
from daemon import binary
from management import QUICK_HASHES, Api, address_of, eventually
from shovel_tools import uri_of

UPSTREAM = "parameters/federation-upstream/%2F/east"
SET = "parameters/federation-upstream-set/%2F/sites"
POLICY = {"pattern": r"^amq\.(topic|direct)$", "definition": {"federation-upstream": "east"}}


@pytest.fixture
def api(start_daemon):
    return Api(start_daemon(QUICK_HASHES))


def run_tool(api, line, program="leveretctl", code=0):
    place = (["-H", "127.0.0.1", "-P", str(address_of(api.daemon)[1])] if program == "rabbitmqadmin"
             else ["--data-dir", api.daemon.data])
    done = subprocess.run([program, *place, *shlex.split(line)], executable=binary().with_name("leveretctl"),
                          capture_output=True, text=True, timeout=120, check=False)
    assert done.returncode == code, done.stderr
    return done.stdout + done.stderr


def await_links(api, *statuses):
    eventually(lambda: tuple(it["status"] for it in api("GET", "federation-links")) == statuses)


def findings(api, kind):
    return [it for it in api("GET", "attention") if it["kind"] == kind]


def test_an_invalid_parameter_is_refused_by_its_key_and_without_its_password(api):
    for path, value, word in [
        (UPSTREAM, {}, "uri"), (UPSTREAM, [], "value"), (UPSTREAM, {"uri": "http://u:s3cret@"}, "uri"),
        (UPSTREAM, {"uri": "amqp://u:s3cret@:1"}, "host"), (UPSTREAM, {"uri": "amqp:///none"}, "vhost"),
        *((UPSTREAM, {"uri": "amqp://", key: wrong}, key) for key, wrong in [
            ("max-hops", 0), ("max_hops", 1), ("ack-mode", "x"), ("expires", -1), ("queue-type", "stream")]),
        (SET, {}, "list"), (SET, ["east"], "upstream"), (SET, [{"upstream": "a", "uri": "amqp://"}], "uri"),
        (SET, [{"upstream": "a", "trust-user-id": True}], "trust-user-id"),
        ("parameters/federation-upstream-set/%2F/all", [], "built in"),
    ]:
        status, answer = api.send("PUT", path, {"value": value})
        assert status == 400 and word in answer["reason"] and "s3cret" not in answer["reason"], (value, answer)
    assert api("GET", "parameters") == []
    assert api.send("PUT", "policies/%2F/p", POLICY | {"definition": {"federation-upstream-pattern": "("}})[0] == 400


def test_parameters_keep_their_maker_through_a_crash_an_import_and_a_file(api, start_daemon, tmp_path):
    maker = api.add_user("maker", "policymaker")
    value = {"uri": "amqp://", "exchange": "", "expires": 0}
    maker("PUT", UPSTREAM, {"value": value})
    maker("PUT", SET, {"value": [{"upstream": "east", "exchange": "x"}]})
    api.kill_and_start()
    assert api("GET", UPSTREAM)["value"] == value
    assert run_tool(api, "list_parameters").count("federation-upstream") == 2
    export = api("GET", "definitions")
    assert [it["maker"]["user"] for it in export["parameters"]] == ["maker", "maker"]
    imported = Api(start_daemon(QUICK_HASHES))
    imported("POST", "definitions", export)
    (tmp_path / "export.json").write_text(json.dumps(export))
    loaded = Api(start_daemon(f"definitions: {tmp_path / 'export.json'}"))
    for copy in (imported, loaded):
        assert copy("GET", "definitions")["parameters"] == export["parameters"]
    assert loaded.send("DELETE", UPSTREAM)[0] == 400


def test_the_default_cluster_name_is_unique_and_stable(api, start_daemon):
    name = api("GET", "cluster-name")
    other = Api(start_daemon(QUICK_HASHES))
    other("POST", "definitions", api("GET", "definitions"))
    api.kill_and_start()
    assert api("GET", "cluster-name") == name != other("GET", "cluster-name")


def test_a_missing_upstream_is_reported_until_a_reload_adds_it(start_daemon):
    config = f"{QUICK_HASHES}vhosts: [/, far]\npolicies: {json.dumps([POLICY | {'name': 'p'}])}\n"
    api = Api(start_daemon(config))
    assert "federation upstream 'east' is not declared" in api.daemon.output()
    assert [(it["name"], it["trouble"]) for it in findings(api, "policy")] == [("p", "no_upstream")]
    api.daemon.reload(config + "federation_upstreams: {east: {value: {uri: 'amqp:///far'}}}", "reloaded")
    await_links(api, "running", "running")
    assert findings(api, "policy") == []


def test_links_are_shown_everywhere_without_a_password(api, start_daemon, connect):
    east = Api(start_daemon(QUICK_HASHES))
    channel = connect(api.daemon.address).channel()
    channel.bind(channel.queue("q", durable=True), "amq.topic", "k")
    uri = uri_of(east.daemon.address, "link:s3cret@")
    run_tool(api, f"federation declare_upstream_for_exchanges --name east --uri {uri} --reconnect-delay 3600 "
                  "--trust-user-id true", "rabbitmqadmin")
    assert api("GET", UPSTREAM)["value"] == {"uri": uri, "reconnect-delay": 3600, "trust-user-id": True}
    api("PUT", "policies/%2F/p", POLICY)
    await_links(api, "error", "error")
    assert [it["text"][:18] for it in findings(api, "upstream")] == ["2 federation links"]
    assert api.metrics()['rabbitmq_federation_links{status="error"}'] == 2
    paths = ["federation-links/%2F/state/down", "federation-upstreams", "attention", "map/%2F"]
    for shown in (*(api("GET", path) for path in paths), api.metrics(), api.daemon.output(),
                  run_tool(api, "federation_status --only-down"), run_tool(api, "federation_status", "rabbitmqctl"),
                  *(run_tool(api, f"federation list_all_{it}", "rabbitmqadmin") for it in ("links", "upstreams"))):
        assert "east" in str(shown) and "s3cret" not in str(shown)

    plain, watcher = api.add_user("plain", "management"), api.add_user("watcher", "monitoring")
    assert not any("east" in str(plain("GET", path)) for path in paths)
    first, second = watcher("GET", "federation-links")
    restart = f"federation-links/vhost/%2F/{first['id']}/{first['node']}/restart"
    assert watcher.send("DELETE", restart)[0] == 401
    api("DELETE", "permissions/%2F/watcher")
    assert watcher("GET", "federation-links") == watcher("GET", "federation-upstreams") == []

    east.add_user("link")
    api("DELETE", restart)
    run_tool(api, f"restart_federation_link {second['id']}")
    assert "federation_status" in run_tool(api, "restart_federation_link none", code=69)
    await_links(api, "running", "running")
    assert findings(api, "upstream") == api("GET", "federation-links/state/down") == []
    eventually(lambda: east("GET", "exchanges/%2F/amq.topic/bindings/source"))
    connect(east.daemon.address).channel().publish("amq.topic", "k", "m")
    eventually(lambda: [n for it, n in api.metrics().items() if "federation_link_messages" in it] == [0, 1])
    assert sorted(it["way"] for it in api("GET", "map/%2F")["lines"]) == ["binding", "federation", "federation"]
    assert "federation" not in json.dumps(east("GET", "definitions"))
    run_tool(api, "federation delete_upstream --name east", "rabbitmqadmin")
    await_links(api)


def test_the_upstream_exchange_applies_the_hop_limit_and_detects_loops(api, connect):
    connection = connect(api.daemon.address)
    connection.channel().refused("exchange.declare", 406, exchange="x", type="x-federation-upstream")
    channel = connection.channel()
    channel.exchange("x", "x-federation-upstream",
                     arguments={"x-max-hops": 2, "x-downstream-name": "west", "x-downstream-vhost": "/"})
    channel.bind(channel.queue("q", durable=True), "x")
    channel.bind_exchange("x", "amq.headers", arguments={"x-match": "all-with-x", "x-bound-from": [{"hops": 1}]})
    north, west = ({"cluster-name": name, "vhost": "/"} for name in ("north", "west"))
    for body, hops in {"new": [], "loop": [west], "one": [north], "two": [north, north], "text": "no array",
                       "vhost": [west | {"vhost": "other"}]}.items():
        channel.publish("amq.headers", "", body, headers={"x-received-from": hops})
    assert [channel.get_soon("q").body for _ in range(4)] == [b"new", b"one", b"text", b"vhost"]
