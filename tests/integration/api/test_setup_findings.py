"""Settings that are valid, but do not work as meant, get a warning or a finding."""
import json
import random
import socket
import subprocess

import pytest
from conf_broker import check_config
from daemon import binary
from management import QUICK_HASHES, Api, eventually
from process import running
from shovel_tools import await_state, fill, put_shovel


@pytest.fixture
def api(start_daemon):
    return Api(start_daemon(QUICK_HASHES))


def findings(api, trouble):
    return {it["name"]: it["text"] for it in api("GET", "attention") if it["trouble"] == trouble}


@pytest.mark.parametrize(("text", "options", "warning"), [
    ("listeners: [{address: 0.0.0.0}]", [], "can read the metrics"),
    ("queues: [q]", ["--bind", "*"], "can read the metrics"),
    ("listeners: [{address: 0.0.0.0}]\nmetrics: {listeners: [{address: 0.0.0.0}]}", [], ""),
    ("listeners: [{address: 0.0.0.0}]\nmetrics: off", [], ""),
    ("listeners: [{address: localhost}]", [], ""),
    ("loopback_users: [admin]", [], "guest can log in from other hosts"),
    ("queues: [q]", ["--loopback-users", "admin"], "guest can log in from other hosts"),
    ("queues: [q]", ["--loopback-users", "none"], ""),
])
def test_opening_something_as_a_side_effect_gets_a_warning(tmp_path, monkeypatch, text, options, warning):
    monkeypatch.delenv("LEVERET_METRICS_PORT", raising=False)
    (tmp_path / "leveret.yaml").write_text(text)
    result = subprocess.run([binary(), "--config", tmp_path / "leveret.yaml", "--check-config", *options],
                            text=True, capture_output=True, timeout=60, check=True)
    assert warning in result.stderr if warning else result.stderr == ""


def test_a_default_port_that_is_taken_is_reported(tmp_path, monkeypatch):
    monkeypatch.delenv("LEVERET_MANAGEMENT_PORT", raising=False)
    host = "127.{}.{}.{}".format(*random.SystemRandom().sample(range(1, 255), 3))
    data = ["--data-dir", str(tmp_path / "data")]
    with socket.create_server((host, 15672)), running(tmp_path, "--bind", host, "--port", "0", *data) as process:
        process.wait_start()
        result = subprocess.run([binary().with_name("leveretctl"), *data, "attention"],
                                text=True, capture_output=True, timeout=60, check=False)
    assert "The management port 15672 could not be opened" in result.stdout
    assert "metrics" not in result.stdout


@pytest.mark.parametrize("policies", ["policies", "operator-policies"])
def test_a_policy_that_skips_classic_queues_is_reported(api, policies):
    policy = {"pattern": "^jobs", "apply-to": "queues", "definition": {"delivery-limit": 3}}
    api("PUT", f"{policies}/%2F/retry", policy)
    queues = {"other": {}, "jobs.a": {"x-queue-type": "quorum"}, "jobs.b": {"x-delivery-limit": 5}}
    for name, arguments in queues.items():
        api("PUT", f"queues/%2F/{name}", {"durable": True, "arguments": arguments})
    assert findings(api, "skips_classic") == {}
    api("PUT", "queues/%2F/jobs.c", {})
    assert "jobs.c do not get delivery-limit" in findings(api, "skips_classic")["retry"]
    api("PUT", f"{policies}/%2F/classic", policy | {"apply-to": "classic_queues"})
    eventually(lambda: findings(api, "skips_classic") == {})


def test_automatic_acknowledgement_that_breaks_the_order_of_groups_is_reported(api, connect):
    channel = connect(api.daemon.address).channel()
    for queue, modes in {"alone": [True], "acked": [False, False], "mixed": [True, False]}.items():
        api("PUT", f"queues/%2F/{queue}", {"arguments": {"x-group-by": "customer"}})
        for no_ack in modes:
            channel.consume(queue, no_ack=no_ack)
    assert list(findings(api, "groups_unordered")) == ["mixed"]


def test_refused_control_messages_are_reported(api, connect):
    api("PUT", "queues/%2F/control", {"durable": True})
    api("PUT", "exchanges/%2F/router", {"type": "x-router", "arguments": {"x-control-queue": "control"}})
    assert findings(api, "control_refused") == {}
    connect(api.daemon.address).channel().publish("", "control", b'{"op": "subscibe"}')
    eventually(lambda: "refused 1 control message," in findings(api, "control_refused").get("router", ""))


def test_a_rule_under_any_other_name_gets_a_warning(api):
    api("PUT", "exchanges/%2F/router", {"type": "x-router"})
    api("PUT", "queues/%2F/q", {})
    for arguments in ({"note": "for the shop"}, {"x-filter": "total > 100"}):
        api("POST", "bindings/%2F/e/router/q/q", {"arguments": arguments})
    assert "argument note" not in api.daemon.wait_log("the argument x-filter is ignored")


def test_a_shovel_that_has_created_its_source_is_reported_until_a_message_comes(api, connect):
    api("PUT", "queues/%2F/jobs", {})
    put_shovel(api, src_queue="jobs", dest_queue="out")
    await_state(api, "running")
    assert findings(api, "source_created") == {}
    put_shovel(api, src_queue="jbos", dest_queue="out")
    api.daemon.wait_log("has created its source queue 'jbos'")
    assert "jbos" in findings(api, "source_created")["s"]
    fill(connect(api.daemon.address).channel(), "jbos", [1])
    eventually(lambda: findings(api, "source_created") == {})


def test_unknown_uri_options_are_reported_without_secrets(api, tmp_path):
    put_shovel(api, src_queue="a", dest_queue="b", dest_uri="amqp:///?hartbeat=5")
    for name, query in {"valid": "heartbeat=5&verify=verify_peer", "secret": "password=open&sesame"}.items():
        api("PUT", f"parameters/federation-upstream/%2F/{name}", {"value": {"uri": f"amqp:///?{query}"}})
    assert findings(api, "uri_option") == {
        "s": "Check the URI: the option 'hartbeat' in dest-uri has no effect; did you mean heartbeat?",
        "secret": "Check the URI: an option in uri has no effect; remove it"}
    text = json.dumps({"federation_upstreams": [{"name": "u", "value": {"uri": "amqp:///?cacertfil=ca.pem"}}]})
    code, output = check_config(tmp_path, text, name="checked.yaml")
    assert code == 0 and "did you mean cacertfile?" in output
