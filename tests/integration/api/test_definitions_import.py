"""Export and import of definitions, and the same files in the configuration."""
import base64
import hashlib
import json

import pytest
from management import EVERYTHING, QUICK_HASHES, Api


@pytest.fixture
def api(start_daemon):
    return Api(start_daemon(QUICK_HASHES))


def salted(algorithm, password):
    return base64.b64encode(b"salt" + hashlib.new(algorithm, b"salt" + password.encode()).digest()).decode()


def logs_in(api, user, password):
    return api("POST", f"users/{user}/authenticate", {"password": password})["authenticated"]


def portable(export):
    """Without what is particular to the broker that wrote it."""
    own = [it for it in export["global_parameters"] if it["name"] != "internal_cluster_id"]
    return export | {"global_parameters": own}


SPARSE = {
    "vhosts": [{"name": "/"}, {"name": "shop", "metadata": {"default_queue_type": "quorum"}}],
    "users": [{"name": "guest", "password_hash": salted("sha256", "guest"), "tags": "administrator"},
              {"name": "device", "tags": "a, b,a"},
              {"name": "long", "password_hash": salted("sha512", "pw"), "hashing_algorithm": None}],
    "permissions": [{"user": "guest", "vhost": vhost} | EVERYTHING for vhost in ("/", "shop")],
    "policies": [{"name": "p", "vhost": "/", "pattern": "^q", "definition": {"max-length": 9}}],
    "parameters": [{"component": "vhost-limits", "vhost": "shop", "name": "limits", "value": {"max-queues": 5}},
                   {"component": "operator_policy", "vhost": "/", "name": "cap",
                    "value": {"pattern": "", "definition": [["max-length", 99]]}}],
    "queues": [{"name": "q", "vhost": "/"}, {"name": "amq.gen-1", "vhost": "/"},
               {"name": "typed", "vhost": "/", "type": "quorum", "arguments": {"x-message-ttl": "60s"}},
               {"name": "jobs", "vhost": "shop", "arguments": {"x-delivery-limit": 3}}],
    "exchanges": [{"name": name, "vhost": "/"}
                  for name in ("x", "", "amq.rabbitmq.log", "amq.rabbitmq.event", "amq.a")],
    "bindings": [{"source": source, "vhost": "/", "destination": queue, "arguments": {"n": 1, "f": 1.0}}
                 for source in ("x", "amq.rabbitmq.event", "amq.a") for queue in ("q", "amq.gen-1")],
}


def test_an_import_and_the_configuration_read_a_file_alike(api, start_daemon, tmp_path):
    (tmp_path / "sparse.json").write_text(json.dumps(SPARSE))
    configured = Api(start_daemon(f"definitions: {tmp_path / 'sparse.json'}\n"))
    api("POST", "definitions", SPARSE)
    exports = [portable(it("GET", "definitions")) for it in (api, configured)]
    for export in exports:
        del export["vhosts"][0]  # the built-in vhost keeps its description in an import
    assert exports[0] == exports[1]
    assert [(it["name"], it["durable"]) for it in exports[0]["queues"]] == [
        ("q", True), ("typed", True), ("jobs", True)]
    assert [(it["name"], it["type"], it["durable"]) for it in exports[0]["exchanges"]] == [("x", "direct", True)]
    assert len(exports[0]["bindings"]) == 1
    for broker in (api, configured):
        assert logs_in(broker, "long", "pw")
        assert [broker("GET", "users/device")[key] for key in ("password_hash", "tags")] == ["", ["a", "b"]]
    report = api("POST", "definitions?report=true", SPARSE)
    assert (report["new"], report["changed"], report["refused"]) == (0, 0, 0)


def test_an_imported_queue_keeps_its_messages_across_a_restart(api, connect):
    api("POST", "definitions", {"queues": [{"name": "q", "vhost": "/"}]})
    channel = connect(api.daemon.address).channel()
    channel.publish("", "q", b"kept", delivery_mode=2)
    channel.await_ready("q", 1)
    api.kill_and_start()
    assert connect(api.daemon.address).channel().bodies("q") == ["kept"]


def test_a_default_export_restores_a_working_broker(api, start_daemon, connect):
    api.add_user("app")
    api("PUT", "user-limits/app/max-channels", {"value": -1})
    api("PUT", "vhosts/shop", {"tags": "a,b"})
    api("PUT", "queues/shop/old", {"durable": True, "arguments": {"x-max-priority": 3}})
    api("PUT", "vhosts/shop", {"default_queue_type": "quorum"})
    api("POST", "vhosts/shop/deletion/protection")
    api("PUT", "cluster-name", {"name": "north"})
    export = api("GET", "definitions")
    restored = Api(start_daemon(QUICK_HASHES))
    restored("POST", "definitions", export)
    assert portable(restored("GET", "definitions")) == portable(export)
    assert restored("GET", "queues/shop/old")["type"] == "classic"
    connect(restored.daemon.address, user="app", password="s3cret").channel().queue("q")
    report = api("POST", "definitions?dry_run=true", export)
    assert report["objects"] == []


def test_a_missing_hash_keeps_the_password_and_an_empty_one_removes_it(api):
    api.add_user("app")
    export = api("GET", "definitions?password_hashes=false")
    assert [sorted(user) for user in export["users"]] == [["limits", "name", "tags"]] * 2
    api("POST", "definitions", export)
    assert logs_in(api, "app", "s3cret")
    report = api("POST", "definitions?report=true", {"users": [{"name": "app", "password_hash": "", "tags": []}]})
    assert "password is removed" in report["objects"][0]["remark"]
    assert not logs_in(api, "app", "s3cret")


@pytest.mark.parametrize(("part", "words"), [
    ({"users": [{"name": "guest", "password_hash": "", "tags": ["administrator"]}]}, "no administrator"),
    ({"users": [{"name": "guest", "password": "", "tags": ["administrator"]}]}, "no administrator"),
    ({"users": [{"name": "guest", "tags": []}]}, "no administrator"),
    ({"topic_permissions": [{"user": "guest", "vhost": "/", "exchange": "x", "write": "(", "read": ""}]},
     "could do more"),
])
def test_an_import_that_locks_out_or_grants_too_much_changes_nothing(api, part, words):
    before = api("GET", "definitions")
    for query in ("", "?report=true", "?dry_run=true"):
        status, answer = api.send("POST", "definitions" + query,
                                  part | {"vhosts": [{"name": "v"}], "queues": [{"name": "q", "vhost": "/"}]})
        assert status == 400 and words in answer["reason"]
    assert api("GET", "definitions") == before


def test_an_import_names_each_object_that_it_refuses(api, tmp_path):
    (tmp_path / "secret").write_text("pw")
    report = api("POST", "definitions?report=true", {
        "users": [{"name": "file", "Password-File": str(tmp_path / "secret")}, {"name": "env", "password_env": "HOME"},
                  {"name": "fast", "limits": {"max_publish_rate": 5}}],
        "policies": [{"name": "p", "vhost": "/", "pattern": "", "definition": {"max-length": 1, "colour": 2}}],
        "parameters": [{"component": "federation-upstream", "vhost": "/", "name": "f", "value": {}}],
        "queues": [{"name": "no vhost"}, {"name": "large", "vhost": "/", "arguments": {"a": [0] * 10_000}}],
        "exchanges": [{"name": "x", "vhost": "/", "type": "x-lvc"}, {"vhost": "/"}],
        "bindings": [{"source": "amq.direct", "vhost": "/", "destination": "missing"}]})
    assert [(it["outcome"], bool(it["remark"])) for it in report["objects"]] == [("refused", True)] * 10
    assert [it["name"] for it in api("GET", "users")] == ["guest"]


def test_the_importing_user_gets_permissions_in_a_new_vhost_unless_the_file_names_them(api):
    limited = {"user": "guest", "vhost": "b", "configure": "", "write": "", "read": "^r"}
    api("POST", "definitions", {"vhosts": [{"name": "a"}, {"name": "b"}], "permissions": [limited]})
    assert api("GET", "permissions/a/guest")["write"] == ".*"
    assert api("GET", "permissions/b/guest") == limited


def test_an_imported_binding_is_the_one_that_a_request_makes(api):
    binding = {"routing_key": "k", "arguments": {"n": 1, "list": [2, {"m": 3}]}}
    api("POST", "definitions/%2F", {"queues": [{"name": "q"}],
                                    "bindings": [{"source": "amq.headers", "destination": "q"} | binding]})
    api("POST", "bindings/%2F/e/amq.headers/q/q", binding)
    assert len(api("GET", "bindings/%2F/e/amq.headers/q/q")) == 1


def test_a_hash_without_its_algorithm_is_recognised_by_its_length(api):
    for algorithm in ("sha256", "sha512"):
        api("PUT", "users/u", {"tags": "", "password_hash": salted(algorithm, algorithm)})
        assert logs_in(api, "u", algorithm) and not logs_in(api, "u", "other")


def test_the_cluster_id_lasts_and_is_not_imported(api):
    own = api("GET", "global-parameters/internal_cluster_id")["value"]
    api("POST", "definitions", {"global_parameters": [{"name": "internal_cluster_id", "value": "other"}]})
    api.kill_and_start()
    assert api("GET", "definitions")["global_parameters"] == [{"name": "internal_cluster_id", "value": own}]
    assert any(f'rabbitmq_cluster_permanent_id="{own}"' in series for series in api.metrics())


def test_switches_that_protect_are_never_misread(api):
    for query, status in (("dry_run=True", 200), ("dry_run=1", 200), ("dry-run=yes", 200), ("dry_run=ture", 400)):
        assert api.send("POST", "definitions?" + query, {"queues": [{"name": "q", "vhost": "/"}]})[0] == status
    assert api("GET", "queues") == []
    assert "password_hash" not in api("GET", "definitions?password_hashes=False")["users"][0]


def test_a_misspelt_type_is_refused_and_a_respelt_section_is_read(api):
    report = api("POST", "definitions?report=true", {
        "queues": [{"name": "q", "vhost": "/", "type": "qourum"}],
        "topic-permissions": [{"user": "guest", "vhost": "/", "exchange": "x", "write": "^a", "read": ""}]})
    assert (report["refused"], api("GET", "queues")) == (1, [])
    assert [it["write"] for it in api("GET", "topic-permissions")] == ["^a"]
