"""An entry of exported definitions that cannot be read changes nothing."""
import copy
import json

import pytest
from file_changes import FileBroker
from management import QUICK_HASHES, Api

FILE = "definitions: definitions.json\n"
EVERYTHING = {"vhost": "/", "configure": ".*", "write": ".*", "read": ".*"}
DEFINITIONS = {
    "vhosts": [{"name": "/"}, {"name": "shop"}],
    "users": [{"name": "guest", "password": "guest", "tags": "administrator"},
              {"name": "bob", "password": "pw", "tags": "management"}],
    "permissions": [{"user": "guest", **EVERYTHING}, {"user": "bob", **EVERYTHING},
                    {"user": "guest", **EVERYTHING, "vhost": "shop"}],
    "policies": [{"name": "p", "vhost": "/", "pattern": "^jobs$",
                  "definition": {"max-length": 100, "overflow": "reject-publish"}}],
    "exchanges": [{"name": "orders", "vhost": "/", "type": "topic"}],
    "queues": [{"name": "jobs", "vhost": "/"}, {"name": "spare", "vhost": "/", "arguments": {"x-max-length": 9}},
               {"name": "cart", "vhost": "shop"}],
    "bindings": [{"vhost": "/", "source": "orders", "destination": "jobs", "routing_key": "k"},
                 {"vhost": "/", "source": "amq.direct", "destination": "spare", "routing_key": "s"},
                 {"vhost": "shop", "source": "amq.direct", "destination": "cart", "routing_key": "c"}],
    "parameters": [{"component": "shovel", "vhost": "/", "name": "s", "value": {
        "src-uri": "amqp://guest:guest@", "src-queue": "spare", "dest-uri": "amqp://", "dest-queue": "jobs"}}],
}
TYPOS = [("queues", 0, "arguments", {"x-overflow": "reject"}), ("queues", 0, "durable", "perhaps"),
         ("queues", 0, "name", None), ("exchanges", 0, "type", "topik"), ("bindings", 0, "destination", "jbos"),
         ("bindings", 0, "destination_type", "queueu"), ("permissions", 1, "write", "(.*"),
         ("permissions", 1, "user", "bbo"), ("users", 1, "limits", {"max-connections": "many"}),
         ("vhosts", 1, "limits", {"max-queues": "many"}), ("policies", 0, "definition", {"max-lenght": 100}),
         ("policies", 0, "pattern", "(jobs"), ("parameters", 0, "value", {"src-uri": "amqp://"}),
         ("parameters", 0, "component", "shovle")]


@pytest.fixture
def running(start_daemon):
    started = FileBroker(start_daemon(QUICK_HASHES))
    apply(started, "reload", DEFINITIONS)
    return started


def apply(running, way, definitions):
    (running.daemon.directory / "definitions.json").write_text(json.dumps(definitions, indent=1))
    running.apply(way, FILE)


def with_typo(section, position, key, value):
    definitions = copy.deepcopy(DEFINITIONS)
    definitions[section][position][key] = value
    return definitions


def state_of(running):
    Api(running.daemon, "bob", "pw")("GET", "whoami")
    everything = running("GET", "definitions")
    return {section: sorted(map(str, everything[section])) for section in DEFINITIONS}


@pytest.mark.parametrize("typo", TYPOS, ids=lambda it: f"{it[0]}-{it[2]}")
@pytest.mark.parametrize("ways", [("reload", "restart"), ("restart", "reload")], ids="-".join)
def test_a_typo_changes_nothing_and_has_one_finding(running, typo, ways):
    before = state_of(running)
    for way in ways:
        apply(running, way, with_typo(*typo))
        assert state_of(running) == before and not running.findings("left_file")
        texts = [it["text"] for it in running.findings("entry_skipped")]
        assert len(texts) == 1 or typo[3] is None
        assert "definitions.json:" in texts[0] and "keeps its last applied version" in texts[0]
    apply(running, "reload", DEFINITIONS)
    assert state_of(running) == before and not running.findings("entry_skipped")


@pytest.mark.parametrize("section", ["users", "bindings", "parameters"])
def test_a_misspelt_section_changes_nothing(running, section):
    before = state_of(running)
    apply(running, "restart", {key + "s" * (key == section): value for key, value in DEFINITIONS.items()})
    assert state_of(running) == before and running.findings("entry_skipped")


@pytest.mark.parametrize("way", ["reload", "restart"])
def test_other_entries_can_be_removed_beside_a_skipped_one(running, way):
    definitions = with_typo("queues", 0, "durable", "perhaps")
    definitions["users"].append({"password": "nameless"})
    apply(running, way, definitions)
    del definitions["users"][1], definitions["bindings"][1]
    apply(running, way, definitions)
    assert running.routes("orders") == [("jobs", "k")] and running.routes("amq.direct") == [("cart", "c")]
    assert running.send("GET", "users/bob")[0] == 404
    running("PUT", "users/bob", {"password": "pw", "tags": ""})
    assert running("GET", "users/bob/permissions") == []


def test_a_forgotten_binding_does_not_outlive_its_queue(running):
    definitions = copy.deepcopy(DEFINITIONS)
    del definitions["queues"][2]
    apply(running, "reload", definitions)
    running("DELETE", "queues/shop/cart")
    apply(running, "reload", definitions)
    assert running.routes("amq.direct") == [("spare", "s")]


def test_an_entry_that_the_yaml_file_replaces_has_no_finding(running):
    running.reload(FILE + "queues: [{name: jobs, arguments: {x-max-length: 7}}]")
    assert not running.findings("entry_skipped")


def with_misspelt_key(section, position, key, typo):
    definitions = copy.deepcopy(DEFINITIONS)
    entry = definitions[section][position]
    table = entry if key in entry else entry.get("definition") or entry["arguments"]
    table[typo] = table.pop(key)
    return definitions


@pytest.mark.parametrize("way", ["reload", "restart"])
@pytest.mark.parametrize("typo", [
    ("bindings", 0, "routing_key", "routing_kye"), ("queues", 2, "vhost", "vhots"), ("users", 1, "password", "pasword"),
    ("users", 1, "tags", "tgas"), ("queues", 1, "arguments", "argumnets"),
    ("queues", 1, "x-max-length", "x-max-lenght"),
    ("policies", 0, "overflow", "overflw"), ("permissions", 2, "vhost", "vost")], ids=lambda it: it[3])
def test_a_misspelt_key_changes_nothing(running, typo, way):
    before = state_of(running)
    for _ in range(2):
        apply(running, way, with_misspelt_key(*typo))
        assert state_of(running) == before and running.findings("entry_skipped")


def test_an_entry_that_came_with_a_misspelt_key_can_still_change(running):
    definitions = copy.deepcopy(DEFINITIONS)
    definitions["policies"].append({"name": "q", "pattern": "^x$", "definition": {"overflw": "drop-head"}})
    for way, limit in (("reload", 1), ("reload", 2), ("restart", 3)):
        definitions["policies"][1]["definition"]["max-length"] = limit
        apply(running, way, definitions)
        assert running("GET", "policies/%2F/q")["definition"] == {"max-length": limit}
        assert not running.findings("entry_skipped")


@pytest.mark.parametrize("way", ["restart", "signal"])
def test_an_invalid_x_match_keeps_the_working_binding(start_daemon, way):
    text = "queues: [jobs]\nbindings: [{source: amq.match, destination: jobs, arguments: {x-match: %s, kind: a}}]"
    broker = FileBroker(start_daemon(QUICK_HASHES + text % "all"))
    assert "alll" in broker.reload(text % "alll", code=78)
    broker.apply(way, text % "alll")
    broker.publish("", 3, "amq.match", headers={"kind": "a"})
    assert broker.depth() == 3 and any("Invalid x-match" in it["text"] for it in broker.findings("change_held"))
