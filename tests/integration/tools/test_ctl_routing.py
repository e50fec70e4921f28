"""leveretctl removes bindings and exchanges, and stops shovels."""
import json
import shlex
import subprocess

import pytest
from daemon import binary
from management import QUICK_HASHES, Api, address_of
from shovel_tools import await_state, put_shovel, status

CONFIG = QUICK_HASHES + """
exchanges: [{name: declared, type: topic}]
queues: [orders]
bindings: [{source: declared, destination: orders, routing_key: a}]
"""


@pytest.fixture
def ctl(start_daemon):
    """Returns standard output and standard error together."""
    def run(*words, code=0):
        done = subprocess.run([binary().with_name("leveretctl"), "--data-dir", daemon.data, *words],
                              capture_output=True, text=True, timeout=90, check=False)
        assert done.returncode == code, done.stderr
        return done.stdout + done.stderr

    daemon = start_daemon(CONFIG)
    run.api = Api(daemon)
    return run


def bind(ctl, source, destination="q/orders", key="", **arguments):
    ctl.api("POST", f"bindings/%2F/e/{source}/{destination}", {"routing_key": key, "arguments": arguments})


def bindings_of(ctl, source):
    return [(it["destination_type"], it["routing_key"], it["arguments"])
            for it in ctl.api("GET", f"exchanges/%2F/{source}/bindings/source")]


def test_unbind_removes_only_the_binding_with_that_key(ctl):
    keys = ["", "~", "a.#", "a.%23", "a b", "a+b", "a/{v}", "\u00e9"]
    for key in keys:
        bind(ctl, "amq.topic", key=key)
    while keys:
        assert "Removed the binding to queue 'orders'" in ctl("unbind", "amq.topic", "orders", keys.pop(0))
        assert sorted(key for _, key, _ in bindings_of(ctl, "amq.topic")) == sorted(keys)


def test_unbind_lists_several_matches_with_options_that_select_each(ctl):
    ctl.api("PUT", "exchanges/%2F/orders", {"type": "fanout"})
    ctl.api("PUT", "exchanges/%2F/router", {"type": "x-router"})
    for destination, rule in (("q/orders", "total > 1"), ("q/orders", "total > 2"), ("e/orders", "total > 1")):
        bind(ctl, "router", destination, **{"x-rule": rule})
    listed = ctl("unbind", "router", "orders", code=64)
    assert "3 bindings match" in listed and 'arguments {"x-rule":"total > 2"}' in listed
    choices = [shlex.split(line) for line in listed.splitlines() if line.startswith("    --")]
    for left, options in zip((2, 1, 0), choices, strict=True):
        ctl("unbind", "router", "orders", *options)
        assert len(bindings_of(ctl, "router")) == left


def test_unbind_selects_by_all_arguments_in_any_order(ctl):
    for arguments in ({}, {"a": 1}, {"a": 1, "b": "x"}):
        bind(ctl, "amq.headers", **arguments)
    ctl("unbind", "amq.headers", "orders", "--arguments", '{"a":"1"}', code=69)
    ctl("unbind", "amq.headers", "orders", "--arguments", "{a:1}", code=65)
    ctl("unbind", "amq.headers", "orders", "--arguments", '{"b":"x","a":1}')
    ctl("unbind", "amq.headers", "orders", "--arguments", "{}")
    assert bindings_of(ctl, "amq.headers") == [("queue", "", {"a": 1})]
    assert ctl("-q", "unbind", "amq.headers", "orders") == ""
    assert bindings_of(ctl, "amq.headers") == []


def test_unbind_fails_and_shows_what_exists(ctl):
    existing = "to queue 'orders' with routing key 'a'"
    assert existing in ctl("unbind", "declared", "orders", "b", code=69)
    assert existing in ctl("unbind", "declared", "orders", "--destination-type", "exchange", code=69)
    typo = ctl("unbind", "declared", "ordres", code=69)
    assert "Did you mean 'orders'?" in typo and existing in typo
    assert "Did you mean 'declared'?" in ctl("unbind", "declard", "orders", code=69)
    assert "has no bindings" in ctl("unbind", "amq.topic", "orders", code=69)
    assert "No vhost 'none'" in ctl("unbind", "-p", "none", "declared", "orders", code=69)
    assert "default exchange" in ctl("unbind", "amq.default", "orders", code=69)
    for option in (["--rule", "total > 1"], ["--dry-run"], ["--destination-type", "stream"]):
        ctl("unbind", "declared", "orders", *option, code=64)
    assert len(bindings_of(ctl, "declared")) == 1


def test_removing_an_object_of_the_file_warns_that_it_comes_back(ctl):
    assert "The binding is declared in" in ctl("unbind", "declared", "orders")
    assert "The exchange is declared in" in ctl("delete_exchange", "declared")
    ctl("reload")
    assert len(bindings_of(ctl, "declared")) == 1


def test_delete_exchange_succeeds_only_if_it_deletes(ctl):
    ctl.api("PUT", "exchanges/%2F/events", {"type": "topic"})
    bind(ctl, "events")
    assert "Did you mean 'events'?" in ctl("delete_exchange", "evnts", code=69)
    assert "in use" in ctl("delete_exchange", "events", "--if-unused", code=69)
    for name in ("amq.topic", "amq.default"):
        assert "is built in" in ctl("delete_exchange", name, code=69)
    assert ctl("-q", "delete_exchange", "events") == ""
    assert "No exchange 'events'" in ctl("delete_exchange", "events", code=69)


def test_stop_shovel_returns_when_the_shovel_has_stopped(ctl):
    put_shovel(ctl.api, src_queue="orders", dest_queue="copies")
    await_state(ctl.api, "running")
    assert "No shovel 'other'" in ctl("stop_shovel", "other", code=69)
    for _ in range(2):
        ctl("stop_shovel", "s")
        assert json.loads(ctl("shovel_status", "--formatter=json"))[0]["state"] == "stopped"
    assert "restart_shovel" in ctl("start_shovel", "s", code=64)
    ctl("restart_shovel", "s")
    assert status(ctl.api)["state"] != "stopped"
    ctl.api.add_user("maker", "policymaker")
    ctl("stop_shovel", "s", "--url", "http://maker:s3cret@{}:{}".format(*address_of(ctl.api.daemon)))
    await_state(ctl.api, "stopped")


def test_completion_offers_exchanges_queues_and_shovels(ctl):
    put_shovel(ctl.api, src_queue="orders", dest_queue="orders.copy")
    await_state(ctl.api, "running")

    def complete(*words):
        return ctl("autocomplete", "--", "--data-dir", ctl.api.daemon.data, *words).split()

    assert complete("unbind", "d") == complete("delete_exchange", "d") == ["declared"]
    assert {"orders", "declared"} <= set(complete("unbind", "declared", ""))
    assert complete("stop_shovel", "") == ["s"]
