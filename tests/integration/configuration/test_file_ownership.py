"""The file owns what it declares."""
import os
import subprocess

import pytest
from file_changes import WAYS, FileBroker
from management import QUICK_HASHES, eventually

ROUTE = "queues: [jobs]\nbindings: [{source: amq.direct, destination: jobs, routing_key: %s}]"
ORDERS = ("exchanges: [{name: orders, type: %s, arguments: {%s}}, {name: other, type: fanout}]\nqueues: [jobs, rest]\n"
          "bindings: [{source: amq.fanout, destination: rest}]\n")


@pytest.fixture
def start(start_daemon):
    return lambda text: FileBroker(start_daemon(QUICK_HASHES + text))


def bind_in_ui(broker):
    broker("POST", "bindings/%2F/e/amq.direct/q/jobs", {"routing_key": "old"})


def bind_by_import(broker):
    broker("POST", "definitions", {"bindings": [
        {"vhost": "/", "source": "amq.direct", "destination": "jobs", "destination_type": "queue",
         "routing_key": "old"}]})


def bind_as_client(broker):
    broker.channel().bind("jobs", "amq.direct", "old")


@pytest.mark.parametrize("way", WAYS)
@pytest.mark.parametrize(("before", "after", "stays"), [
    ([bind_in_ui], [], False), ([bind_by_import], [], False), ([], [bind_in_ui, bind_by_import], False),
    ([bind_as_client, bind_in_ui], [], True), ([bind_by_import, bind_as_client], [], True),
    ([bind_in_ui], [bind_as_client], True)])
def test_only_a_client_keeps_a_binding_that_leaves_the_file(start, way, before, after, stays):
    broker = start("queues: [jobs]")
    for bind in before:
        bind(broker)
    broker.apply(way, ROUTE % "old")
    for bind in after:
        bind(broker)
    broker.apply(way, ROUTE % "new")
    broker.kill_and_start()
    assert (("jobs", "old") in broker.routes("amq.direct")) == stays
    assert len(broker.findings("left_file")) == stays
    broker.channel().unbind("jobs", "amq.direct", "old")
    assert not broker.findings("left_file")


def test_a_binding_that_the_file_has_never_declared_stays_without_a_finding(start):
    broker = start("queues: [jobs]")
    bind_in_ui(broker)
    broker.apply("restart", ROUTE % "new")
    assert len(broker.routes("amq.direct")) == 2 and not broker.findings("left_file")


@pytest.mark.parametrize("way", WAYS)
def test_what_has_left_the_file_has_a_finding_until_it_is_deleted(start, way):
    broker = start("queues: [own]")
    channel = broker.channel()
    channel.queue("shared", durable=True)
    channel.queue("theirs", durable=True)
    channel.exchange("events", durable=True)
    broker.apply(way, "queues: [own, shared]\nexchanges: [events]")
    assert "keep: queue 'shared'" in broker.apply(way, "queues: []")
    broker.kill_and_start()
    assert sorted(it["name"] for it in broker.findings("left_file")) == ["events", "own", "shared"]
    assert broker.ctl("reload").endswith("no changes")
    broker("DELETE", "queues/%2F/own")
    broker.channel().queue("own", durable=True)
    broker.apply(way, "exchanges: [events]")
    assert [it["name"] for it in broker.findings("left_file")] == ["shared"]


@pytest.mark.parametrize("way", WAYS)
def test_an_alternate_exchange_changes_in_place(start, way):
    broker = start(ORDERS % ("direct", ""))
    broker.channel().bind("jobs", "orders", "k")
    broker.apply(way, ORDERS % ("direct", "alternate-exchange: other"))
    assert "alternate-exchange other -> amq.fanout" in broker.apply(
        way, ORDERS % ("direct", "alternate-exchange: amq.fanout"))
    for _ in range(2):
        channel = broker.channel()
        for arguments in ({}, {"alternate-exchange": "other"}, {"alternate-exchange": "amq.fanout"}):
            channel.exchange("orders", durable=True, arguments=arguments)
        channel.refused("exchange.declare", 406, exchange="orders", type="direct", durable=True,
                        arguments={"alternate-exchange": "never"})
        broker.publish("k", exchange="orders")
        broker.publish("unknown", exchange="orders")
        broker.kill_and_start()
    assert (broker.depth("jobs"), broker.depth("rest")) == (2, 2)


def test_the_settings_of_a_router_change_in_place(start):
    broker = start(ORDERS % ("x-router", "x-conflict: all"))
    for queue in ("jobs", "rest"):
        broker.channel().bind(queue, "orders", arguments={"x-rule": "size > 0"})
    broker.reload(ORDERS % ("x-router", "x-conflict: last, x-control-queue: control"))
    broker.channel().exchange("orders", "x-router", durable=True, arguments={"x-conflict": "all"})
    broker.publish("", exchange="orders")
    assert (broker.depth("jobs"), broker.depth("rest")) == (0, 1)
    eventually(lambda: broker.channel().exists("queue", "control"))


def test_an_argument_that_no_policy_can_set_needs_another_exchange(start):
    broker = start(ORDERS % ("x-consistent-hash", "hash-header: a"))
    assert "hash-header a -> b" in broker.reload(ORDERS % ("x-consistent-hash", "hash-header: b"), code=78)


@pytest.mark.parametrize("arguments", [{"x-max-length": 1}, {"x-max-priority": 3}])
def test_a_client_can_declare_arguments_that_are_not_in_force(start, arguments):
    broker = start("queues: [jobs]")
    broker.publish("jobs", 3)
    broker.apply("restart", f"queues: [{{name: jobs, arguments: {arguments}}}]")
    broker.channel().queue("jobs", durable=True, arguments=arguments)
    assert broker("GET", "queues/%2F/jobs")["arguments"] == {} and broker.depth() == 3
    assert len(broker.findings("change_held") + broker.findings("config_drift")) == 1


@pytest.mark.parametrize("way", WAYS)
def test_a_queue_keeps_its_type_when_the_default_is_reverted(start, way):
    broker = start("default_queue_type: quorum\nqueues: [jobs, {name: named, arguments: {x-queue-type: quorum}}]")
    text = "queues: [jobs, {name: named, arguments: {x-queue-type: quorum}}, new]"
    broker.apply(way, text)
    assert "[error]" not in broker.apply("restart", text)
    broker.channel().queue("jobs", durable=True)
    assert [broker("GET", f"queues/%2F/{it}")["type"] for it in ("jobs", "new")] == ["quorum", "classic"]
    assert not broker.held()
    assert "x-queue-type quorum -> none" in broker.reload("queues: [jobs, named, new]", code=78)


def test_the_plan_names_a_run_time_policy_that_overrides_a_change(start):
    text = "queues: [jobs]\npolicies: [{name: p, pattern: ^jobs$, definition: {max-length: %d}}]"
    broker = start(text % 100)
    assert "overrides" not in broker.reload(text % 200)
    broker("PUT", "policies/%2F/urgent", {"pattern": "jobs", "priority": 5, "definition": {"max-length": 50}})
    assert "the run-time policy 'urgent' overrides the change of policy 'p'" in broker.reload(text % 300)


def test_the_plan_warns_when_an_exchange_in_use_loses_its_last_binding(start):
    broker = start(ROUTE % "k")
    assert "last binding" not in broker.reload("queues: [jobs]", "--dry-run")
    broker.publish("k", exchange="amq.direct")
    eventually(lambda: "'amq.direct' in vhost '/' loses its last binding" in broker.ctl("reload", "--dry-run"))
    assert "last binding" not in broker.reload(ROUTE % "other", "--dry-run")


@pytest.mark.parametrize("way", WAYS)
def test_every_way_logs_its_plan(start, way):
    text = ("users: [{name: guest, password: guest, tags: [administrator]}, %s]\n"
            "queues: [{name: jobs, arguments: {x-message-ttl: %s}}]\n"
            "shovels: [{name: s, value: {src-uri: 'amqp://guest:%s@', src-queue: a, "
            "dest-uri: 'amqp://', dest-queue: b}}]")
    broker = start(text % ("", "48h", "hidden1"))
    assert "start: add: queue 'jobs'" in broker.daemon.output()
    changed = text % ("{name: carol, password: hidden, tags: [administrator]}", "24h", "hidden2")
    log = broker.apply(way, changed)
    assert "add: user 'carol': tags [administrator]" in log and "x-message-ttl 48h -> 24h" in log
    assert "change: shovel parameter 's'" in log and "hidden" not in log
    log = broker.apply(way, changed)
    assert ": add: " not in log and ": change: " not in log


def test_a_new_file_of_an_included_directory_can_be_previewed(start, tmp_path):
    broker = start("")
    teams, draft = broker.daemon.directory / "teams", tmp_path / "checkout/teams/new.yaml"
    teams.mkdir()
    (teams / "old.yaml").write_text("queues: [jobs]")
    broker.reload("include: teams")
    draft.parent.mkdir(parents=True)
    draft.write_text("queues: [new]")
    assert broker.ctl("reload", "--dry-run", draft).endswith("new.yaml add queue 'new' in vhost '/'")
    assert "is a directory" in broker.ctl("reload", "--dry-run", draft.parent, code=64)


@pytest.mark.skipif(os.geteuid() != 0, reason="only root may mount")
def test_a_replaced_file_that_is_mounted_by_itself_is_reported(start, tmp_path):
    broker, on_host = start("queues: [jobs]"), tmp_path / "host.yaml"
    on_host.write_text(broker.daemon.config.read_text())
    subprocess.run(["mount", "--bind", on_host, broker.daemon.config], check=True)
    try:
        assert not broker.findings("file_replaced")
        (tmp_path / "edited.yaml").write_text("queues: [jobs, new]")
        (tmp_path / "edited.yaml").replace(on_host)
        assert "was replaced on the host" in broker.ctl("reload") and broker.findings("file_replaced")
    finally:
        subprocess.run(["umount", broker.daemon.config], check=True)


@pytest.mark.parametrize("first", [10, 100])
def test_a_queue_that_a_client_makes_again_has_the_arguments_of_the_file(start, first):
    text = "queues: [{name: jobs, arguments: {x-max-length: %d}}]"
    broker = start(text % 10)
    broker.reload(text % 100)
    broker("DELETE", "queues/%2F/jobs")
    for _ in range(2):
        for limit in (first, 10, 100):
            broker.channel().queue("jobs", durable=True, arguments={"x-max-length": limit})
        assert broker("GET", "queues/%2F/jobs")["arguments"] == {"x-max-length": 100}
        broker.kill_and_start()


def test_a_queue_that_has_left_the_file_is_made_as_the_client_says(start):
    text = "queues: [{name: jobs, arguments: {x-max-length: %d}}]"
    broker = start(text % 10)
    broker.reload(text % 100)
    broker.reload("queues: []")
    broker("DELETE", "queues/%2F/jobs")
    broker.channel().queue("jobs", durable=True, arguments={"x-max-length": 10})
    assert broker("GET", "queues/%2F/jobs")["arguments"] == {"x-max-length": 10}


def test_a_queue_that_is_not_durable_keeps_its_earlier_arguments_across_restarts(start):
    text = "queues: [{name: jobs, durable: false, arguments: {x-max-length: %d}}]"
    broker = start(text % 10)
    for limit in (20, 30):
        broker.apply("restart", text % limit)
    for limit in (10, 20, 30):
        broker.channel().queue("jobs", durable=False, arguments={"x-max-length": limit})
    assert broker("GET", "queues/%2F/jobs")["arguments"] == {"x-max-length": 30}
