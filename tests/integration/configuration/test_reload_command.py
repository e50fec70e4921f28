"""leveretctl reload plans, applies all changes or none, and reports what is not in effect."""
import socket
import subprocess
import time

import pytest
from daemon import binary
from management import QUICK_HASHES, Api, address_of, eventually

POLICY = "queues: [jobs, parked]\npolicies: [{name: p, pattern: ^jobs, apply-to: queues, definition: {%s}}]\n"
ARGUMENTS = "queues: [{name: jobs, arguments: {%s}}]\n"
ROUTER = "exchanges: [{name: r, type: x-router, arguments: {x-conflict: reject}}]\n"
RULE = "bindings: [{source: r, destination: %s, arguments: {x-rule: size > 0}}]\n"


@pytest.fixture
def api(start_daemon, connect):
    """A broker with 20 messages of 10 bytes in the queue jobs."""
    daemon = start_daemon(QUICK_HASHES + "queues: [jobs]")
    channel = connect(daemon.address).channel()
    channel.call("confirm.select")
    for _ in range(20):
        channel.publish("", "jobs", b"0123456789", delivery_mode=2)
        channel.wait("basic.ack")
    channel.connection.close()
    return Api(daemon)


def reload(api, text, *words, code=0):
    if text is not None:
        api.daemon.write_config(QUICK_HASHES + text)
    done = subprocess.run([binary().with_name("leveretctl"), "--data-dir", api.daemon.data, "reload", *words],
                          capture_output=True, text=True, timeout=120, check=False)
    assert done.returncode == code, done.stdout + done.stderr
    return " ".join(done.stdout.split())


def depths(api):
    return {it["name"]: it["messages"] for it in api("GET", "queues")}


def problems(api):
    """The findings about the configuration. They must agree with the gauges, which also count held changes."""
    names = {"reload_failed", "restart_pending", "drift"}

    def findings():
        return (names | {"change_held"}) & {it["trouble"].removeprefix("config_") for it in api("GET", "attention")}

    # The watch can reload between two requests.
    before, metrics, after = findings(), api.metrics(), findings()
    raised = {name for name in names if metrics["leveret_config_" + name]}
    assert raised in (before, after) or "change_held" in before | after
    return after


def test_every_kind_of_loss_is_counted_and_needs_consent(api):
    for text, count in [(POLICY % "max-length-bytes: 30", 17), (POLICY % "message-ttl: 30ms", 20),
                        (POLICY % "expires: 1h", 20), (ARGUMENTS % "x-max-length: 2", 18),
                        (POLICY % "max-length: 4, dead-letter-exchange: amq.fanout", 16),
                        (POLICY % "max-length: 5", 15)]:
        assert f"drop {count} messages of queue 'jobs'" in reload(api, text, "--dry-run")
        assert f"would drop {count} messages" in reload(api, text, code=65)
    assert depths(api) == {"jobs": 20} and problems(api) == {"reload_failed"}
    reload(api, None, "--allow-loss")
    assert depths(api) == {"jobs": 5, "parked": 0} and not problems(api)
    assert "drop: 3 messages" in api.daemon.reload(POLICY % "max-length: 2", "configuration reloaded")


def test_a_limit_that_keeps_the_messages_needs_no_consent(api):
    reload(api, POLICY % "max-length: 5, overflow: reject-publish")
    assert "keep queue 'parked'" in reload(api, ARGUMENTS % "x-max-length: 5, x-overflow: reject-publish")
    text = POLICY % "max-length: 5, dead-letter-exchange: dead"
    text += "exchanges: [{name: dead, type: fanout}]\nbindings: [{source: dead, destination: parked}]"
    assert "dead-letter 15 messages" in reload(api, text)
    eventually(lambda: depths(api) == {"jobs": 5, "parked": 15})
    assert reload(api, None).endswith("no changes")


def test_changed_arguments_are_stored_and_the_previous_ones_can_be_declared(api, connect):
    assert "none -> 3 would drop 17" in api.daemon.reload(ARGUMENTS % "x-max-length: 3", "configuration reloaded")
    assert problems(api) == {"change_held"} and api.metrics()["leveret_config_drift"] == 1
    api.daemon.reload(ARGUMENTS % "x-max-length: 30", "configuration reloaded")
    reload(api, ARGUMENTS % "x-max-length: 20, x-message-deduplication: true")
    for is_restarted in (False, True):
        if is_restarted:
            api.kill_and_start()
        channel = connect(api.daemon.address).channel()
        for arguments in ({}, {"x-max-length": 30}, {"x-max-length": 20}):
            channel.queue("jobs", durable=True, arguments=arguments)
        channel.refused("queue.declare", 406, queue="jobs", durable=True, arguments={"x-max-length": 7})
        api("POST", "exchanges/%2F/amq.default/publish",
            {"routing_key": "jobs", "payload": "", "payload_encoding": "string", "properties": {"delivery_mode": 2}})
        assert api("GET", "queues/%2F/jobs")["arguments"] == {"x-max-length": 20, "x-message-deduplication": True}
        assert depths(api) == {"jobs": 20} and not problems(api)


def test_one_definition_that_cannot_be_applied_stops_all(api, connect):
    reload(api, ROUTER + "queues: [jobs]\n" + RULE % "jobs")
    assert "remove binding" in reload(api, ROUTER + "queues: [jobs, new]\n" + RULE % "new", "--dry-run")
    connect(api.daemon.address).channel().bind("jobs", "r", arguments={"x-rule": "size > 0"})
    with socket.create_server(("127.0.0.1", 0)) as taken:
        port = taken.getsockname()[1]
        for text, reason in [("queues: [new, {name: jobs, arguments: {x-max-priority: 3}}]", "x-max-priority"),
                             ("queues: [new, {name: jobs, arguments: {x-queue-type: quorum}}]", "x-queue-type"),
                             ("queues: [new]\nexchanges: [{name: r, type: topic}]", "type x-router -> topic"),
                             ("queues: [new]\nvhosts: [{name: /, limits: {max_queues: 1}}]", "limit is 1"),
                             ("queues: [new]\n" + ROUTER + RULE % "new", "has that rule already"),
                             (f"queues: [new]\nlisteners: [{{protocol: mqtt, port: {port}}}]", "cannot listen"),
                             ("queues: [new]\npolices: []", "polices")]:
            assert reason in reload(api, text, code=78)
            assert "new" not in depths(api)


def test_listeners_come_and_go_while_connections_stay(api, connect):
    connection = connect(api.daemon.address)
    assert "add mqtt listener" in reload(api, "listeners: [{protocol: mqtt, port: 0}]")
    api.daemon.wait_log("mqtt on 127")
    address = address_of(api.daemon, "mqtt on ")
    reload(api, f"listeners: [{{protocol: mqtt, port: {address[1]}}}]")
    reload(api, f"listeners: [{{protocol: stomp, port: {address[1]}}}]")
    assert {it["protocol"] for it in api("GET", "overview")["listeners"] if it["port"] == address[1]} == {"stomp"}
    with socket.create_connection(address, 60) as client:
        client.sendall(b"CONNECT\nlogin:guest\npasscode:guest\n\n\0")
        assert client.recv(4096).startswith(b"CONNECTED")
        assert "remove stomp listener" in reload(api, "")
        client.sendall(b"DISCONNECT\nreceipt:1\n\n\0")
        assert b"RECEIPT" in client.recv(4096)
    with pytest.raises(ConnectionRefusedError):
        socket.create_connection(address)
    connection.check()
    connect(api.daemon.address).check()


def test_drift_and_a_pending_restart_are_reported_until_they_end(api):
    text = ROUTER + "queues: [jobs]\n" + RULE % "jobs"
    assert "restart durability" in reload(api, text + "durability: os")
    rule = api("GET", "bindings/%2F/e/r/q/jobs?explain=true")[0]
    for owned in (rule, api("GET", "queues/%2F/jobs?explain=true"), api("GET", "exchanges/%2F/r?explain=true")):
        assert owned["declared_in"] == str(api.daemon.config)
    assert api.send("DELETE", "bindings/%2F/e/r/q/jobs/" + rule["properties_key"])[0] == 400
    api("DELETE", "queues/%2F/jobs")
    assert problems(api) == {"drift", "restart_pending"}
    assert "add queue 'jobs'" in reload(api, text)
    assert not problems(api)


def test_a_preview_of_another_file_names_the_clients_that_lose_access(api, connect, tmp_path):
    connect(api.daemon.address).channel().consume("jobs")
    other = tmp_path / "other.yaml"
    other.write_text("users: [{name: app, password: hidden}]\nlimits: {heartbeat: 5s}")
    plan = reload(api, None, "--dry-run", other)
    assert "of user 'guest' is disconnected" in plan and "change setting 'limits'" in plan and "hidden" not in plan
    other.write_text("users: [{name: guest, password: guest}]\n"
                     "permissions: [{user: guest, vhost: /, configure: a, write: a, read: a}]")
    assert "can no longer consume from 'jobs'" in reload(api, None, "--dry-run", other)
    other.write_text("polices: []")
    assert f"{other}:1:1" in reload(api, None, "--dry-run", other, code=78)
    reload(api, None, other, code=64)
    assert not problems(api)


def test_a_remote_caller_learns_nothing_about_files_and_variables(api):
    path = "configuration/reload"
    assert api.send("POST", path, {"dry_run": True, "text": "queues: [a]"})[0] == 403
    assert api.send("POST", path, {"dryrun": True})[0] == api.send("POST", path + "?dry_run=true")[0] == 400
    assert api.add_user("watcher", "monitoring").send("POST", path, {"dry_run": True})[0] == 401
    assert api("POST", path)["nodes"][0]["result"] == "applied"
    assert "hidden" in reload(api, "loops: hidden", code=78)
    status, answer = api.send("POST", path, {"dry_run": True})
    assert status == 409 and "hidden" not in str([answer, api("GET", "attention")])


def test_the_watch_follows_swapped_links_waits_for_writers_and_holds_back_losses(api):
    daemon, folder = api.daemon, api.daemon.directory

    def publish_version(name, text):
        (folder / name).mkdir()
        (folder / name / "leveret.yaml").write_text(f"{QUICK_HASHES}include: teams\n{text}")
        (folder / "..next").symlink_to(name)
        (folder / "..next").rename(folder / "..data")

    (folder / "teams").mkdir()
    (folder / "teams/b.yaml").write_text("{}")
    publish_version("..1", "queues: [jobs]")
    daemon.config.unlink()
    daemon.config.symlink_to("..data/leveret.yaml")
    daemon.options = ["--watch-config"]
    api.kill_and_start()
    with (folder / "teams/a.yaml").open("w") as file:
        print("queues:\n  - half", end="", file=file, flush=True)
        time.sleep(2.2)
        print("-written", file=file)
    eventually(lambda: depths(api) == {"jobs": 20, "half-written": 0})
    publish_version("..2", POLICY % "max-length: 5")
    daemon.wait_log("would drop 15 messages")
    eventually(lambda: api.metrics()["leveret_config_reload_failed"] == 1)
    assert problems(api) == {"change_held"}
    assert depths(api) == {"jobs": 20, "half-written": 0, "parked": 0}
    api("DELETE", "queues/%2F/jobs/contents")
    eventually(lambda: not api.metrics()["leveret_config_reload_failed"])
    assert not problems(api)


@pytest.mark.parametrize(("arguments", "parked"), [
    ("x-overflow: reject-publish", 0), ("x-dead-letter-exchange: '', x-dead-letter-routing-key: parked", 15)])
@pytest.mark.parametrize("is_signal", [False, True])
def test_new_arguments_protect_a_queue_from_a_new_limit(api, arguments, parked, is_signal):
    text = (POLICY % "max-length: 5").replace("[jobs", f"[{{name: jobs, arguments: {{{arguments}}}}}")
    if is_signal:
        assert "drop:" not in api.daemon.reload(QUICK_HASHES + text, "configuration reloaded")
    else:
        api.daemon.write_config(QUICK_HASHES + text)
        api.kill_and_start()
    eventually(lambda: depths(api) == {"jobs": 20 - parked, "parked": parked})
    assert f"drop {19 - parked} messages" in reload(api, POLICY % "max-length: 1", code=65)


def test_the_plan_warns_about_unacked_messages(api, connect):
    connect(api.daemon.address).channel().consume("jobs", no_ack=False)
    eventually(lambda: api("GET", "queues/%2F/jobs")["messages_unacknowledged"] == 20)
    for limit in ("max-length: 3", "max-length-bytes: 30"):
        assert "if requeued" in reload(api, POLICY % limit, "--dry-run")
    assert "if requeued" in reload(api, POLICY % "message-ttl: 1s", "--dry-run", "--allow-loss")
    assert "if requeued" not in reload(api, POLICY % "max-length: 20", "--dry-run")


def test_the_plan_looks_ahead_for_the_age_of_a_stream(api):
    text = "queues: [{name: log, arguments: {x-queue-type: stream%s}}]"
    reload(api, text % "")
    api("POST", "exchanges/%2F/amq.default/publish",
        {"routing_key": "log", "payload": "", "payload_encoding": "string", "properties": {}})
    assert "drop 1 message" in reload(api, text % ", x-max-age: 4s", code=65)
