"""A start applies the same plan as a reload, and holds back what would drop messages."""
import socket
import subprocess
import time

import pytest
from daemon import binary
from management import QUICK_HASHES, Api, eventually

POLICY = "queues: [jobs, jobs2]\npolicies: [{name: p, pattern: ^jobs, apply-to: queues, definition: {%s}}]\n"
ARGUMENTS = "queues: [{name: jobs, arguments: {%s}}]\n"
ROUTE = "exchanges: [{name: e, %s}]\nqueues: [jobs]\nbindings: [{source: e, destination: jobs, routing_key: '%s'}]\n"
USERS = ("users: [{name: guest, password: guest, tags: [administrator]}, %s]\n"
         "permissions: [{user: guest, configure: .*, write: .*, read: .*}, %s]\n")


@pytest.fixture
def start(start_daemon):
    return lambda text: Api(start_daemon(QUICK_HASHES + text))


def restart(api, text, *options):
    api.daemon.write_config(QUICK_HASHES + text)
    api.daemon.options = list(options)
    api.kill_and_start()


def publish(api, key, count=1, exchange="amq.default", **properties):
    message = {"routing_key": key, "payload": "0123456789", "payload_encoding": "string",
               "properties": {"delivery_mode": 2, **properties}}
    return all([api("POST", f"exchanges/%2F/{exchange}/publish", message)["routed"] for _ in range(count)])


def depth(api, queue="jobs"):
    return api("GET", f"queues/%2F/{queue}")["messages"]


def held(api):
    return " ".join(it["text"] for it in api("GET", "configuration/reload")["held"])


def ctl(api, *words):
    return subprocess.check_output([binary().with_name("leveretctl"), "--data-dir", api.daemon.data, *words], text=True)


@pytest.mark.parametrize("text", [POLICY % "max-length: 2", POLICY % "max-length-bytes: 25",
                                  POLICY % "message-ttl: 1ms", POLICY % "expires: 50ms",
                                  ARGUMENTS % "x-max-length: 2", ARGUMENTS % "x-message-ttl: 1ms"])
def test_a_loss_is_held_back_until_there_is_consent(start, text):
    api = start("queues: [jobs]")
    publish(api, "jobs", 5)
    for _ in range(2):
        restart(api, text)
        api.daemon.reload(QUICK_HASHES + text, "configuration reloaded")
        time.sleep(0.1)
        assert depth(api) == 5 and "queue 'jobs'" in held(api)
    assert api.metrics()['leveret_findings{code="change_held",severity="warning",kind="queue"}'] == 1
    restart(api, text, "--allow-loss")
    eventually(lambda: sum(it["messages"] for it in api("GET", "queues")) <= 2)


def test_a_hold_concerns_one_queue_and_ends_by_itself(start):
    api = start(POLICY % "max-length: 6")
    publish(api, "jobs", 5)
    restart(api, POLICY % "max-length: 2")
    for queue, kept in ("jobs", 6), ("jobs2", 2):
        publish(api, queue, 3)
        assert depth(api, queue) == kept
    api("DELETE", "queues/%2F/jobs/contents")
    eventually(lambda: not held(api))
    eventually(lambda: publish(api, "jobs", 3) and depth(api) == 2)


def test_a_raised_limit_applies_while_another_change_is_held_back(start):
    api = start(ARGUMENTS % "x-max-length: 2")
    publish(api, "jobs", 2)
    for expected in 4, 6:
        restart(api, ARGUMENTS % "x-max-length: 9, x-message-ttl: 1ms")
        publish(api, "jobs", 2)
        assert depth(api) == expected


def test_bindings_wait_for_the_type_of_their_exchange(start):
    api = start(ROUTE % ("type: direct", "job.print"))
    restart(api, ROUTE % ("type: topic", "job.#"))
    assert publish(api, "job.print", exchange="e") and "depends on" in held(api)
    api("DELETE", "exchanges/%2F/e")
    eventually(lambda: not held(api))
    assert [it["routing_key"] for it in api("GET", "bindings/%2F/e/e/q/jobs")] == ["job.#"]


def test_a_binding_stays_for_delayed_messages(start):
    delayed = "type: x-delayed-message, arguments: {x-delayed-type: direct}"
    api = start(ROUTE % (delayed, "old"))
    publish(api, "old", exchange="e", headers={"x-delay": 600000})
    restart(api, ROUTE % (delayed, "new"))
    assert len(api("GET", "bindings/%2F/e/e/q/jobs")) == 2
    ctl(api, "reload")
    assert len(api("GET", "bindings/%2F/e/e/q/jobs")) == 2
    assert "may be dropped without the binding" in ctl(api, "reload", "--allow-loss")
    assert len(api("GET", "bindings/%2F/e/e/q/jobs")) == 1


def test_a_dead_letter_route_stays_for_waiting_messages(start):
    api = start(POLICY % "dead-letter-exchange: '', dead-letter-routing-key: jobs2")
    publish(api, "jobs", expiration="600000")
    restart(api, "queues: [jobs, jobs2]")
    api("POST", "queues/%2F/jobs/get", {"count": 1, "ackmode": "reject_requeue_false", "encoding": "auto"})
    eventually(lambda: depth(api, "jobs2") == 1)


def test_removing_a_user_uncovers_nothing(start):
    api = start(USERS % ("", ""))
    api.add_user("bob", "administrator")
    restart(api, USERS % ("{name: bob, password: new}", "{user: bob, configure: a, write: a, read: a}"))
    restart(api, USERS % ("{name: bob, password: new}", ""))
    assert api.send("GET", "permissions/%2F/bob")[0] == 404
    restart(api, USERS % ("", ""))
    assert api.send("GET", "users/bob")[0] == 404


def test_the_export_plans_no_change(start):
    api = start("queues: [jobs]")
    api.add_user("bob", "monitoring")
    api("POST", "bindings/%2F/e/amq.match/q/jobs", {"arguments": {"v": 10}})
    api("PUT", "policies/%2F/p", {"pattern": "a", "definition": {"max-length": 5, "message-ttl": 60000}})
    api("PUT", "parameters/shovel/%2F/s",
        {"value": {"src-uri": "amqp://", "src-queue": "a", "dest-uri": "amqp://", "dest-queue": "b"}})
    api.daemon.write_config(QUICK_HASHES + api("GET", "configuration/export")["yaml"])
    assert "reload_pending" in str(api("GET", "attention"))
    assert ctl(api, "reload").strip().endswith("no changes")


def test_a_plan_shows_values_and_no_secrets(start):
    text = "amqp10: {anonymous: {user: bob, password: %s}}\n"
    api = start(USERS % ("{name: bob, password: hidden1}", "") + text % "hidden1")
    api.daemon.write_config(USERS % ("{name: bob, password: hidden2, tags: [monitoring]}", "") + text % "hidden2"
                            + "limits: {heartbeat: 5s, disk_free_limit: 900TB}")
    plan = ctl(api, "reload", "--dry-run")
    assert "password changed, tags none -> [monitoring]" in plan and "heartbeat default -> 5s" in plan
    assert "publishers will be blocked" in plan and "hidden" not in plan


def test_an_included_file_is_named_and_can_be_previewed(start, tmp_path):
    api = start("")
    included, draft = api.daemon.config.with_name("team.yaml"), tmp_path / "draft/team.yaml"
    included.write_text("queues: [jobs]")
    restart(api, "include: team.yaml")
    assert api("GET", "queues/%2F/jobs?explain=true")["declared_in"] == str(included)
    draft.parent.mkdir()
    draft.write_text("queues: [jobs, new]")
    assert ctl(api, "reload", "--dry-run", draft).splitlines()[1:] == ["  add      queue 'new' in vhost '/'"]


def test_a_default_password_applies_when_it_changes(start, monkeypatch):
    monkeypatch.setenv("LEVERET_DEFAULT_USER", "app")
    monkeypatch.setenv("LEVERET_DEFAULT_PASS", "one")
    api = start("")
    ctl(api, "change_password", "app", "own")
    for given, valid in ("one", "own"), ("two", "two"):
        monkeypatch.setenv("LEVERET_DEFAULT_PASS", given)
        restart(api, "")
        assert Api(api.daemon, "app", valid)("GET", "whoami")["name"] == "app"


def test_an_imported_guest_stays_local_in_a_container(start):
    text = "users: [{name: app, password: pw, tags: [administrator]}]\n"
    api = start(text)
    restart(api, text, "--container", "--bind", "127.0.0.1")
    Api(api.daemon, "app", "pw")("PUT", "users/guest", {"password": "guest", "tags": "administrator"})
    for more, status in (None, 401), ("", 401), ("loopback_users: none", 200):
        if more is not None:
            restart(api, text + more, *api.daemon.options)
        assert api.send("GET", "whoami", **{"X-Forwarded-For": "192.0.2.1"})[0] == status


def test_a_tcp_probe_is_not_logged(start, connect):
    daemon = start("").daemon
    with socket.create_connection(daemon.address) as probe:
        port = probe.getsockname()[1]
    connect(daemon.address).close()
    assert f":{port} ->" not in daemon.wait_log("closed by the client")


@pytest.mark.parametrize("text, warning", [
    (USERS % ("{name: a, password: $APP_PASSWORD}", ""), "looks like a variable"),
    (USERS % ("{name: a, password: /run/secrets/a}", ""), "looks like a path"),
    ("limits: {memory_watermark: 512}", "blocks all publishers"),
    ("trusted_proxies: [10.0.0.0/8]", "has no effect"),
    (ROUTE % ("type: topic", "sensors/#"), "whole words"),
    (ROUTE % ("type: direct", "dead") + "policies: [{name: p, pattern: a, definition: "
     "{dead-letter-exchange: e, dead-letter-routing-key: ded}}]", "matches no binding"),
])
def test_a_likely_mistake_gets_a_warning(start, text, warning):
    assert warning in start(text).daemon.output()


DELAYED = ("exchanges: [{name: e, type: x-delayed-message, arguments: {x-delayed-type: direct}}]\nqueues: [jobs]\n"
           "bindings: [{source: amq.fanout, destination: jobs}]\npolicies: [%s]\n")
ALTERNATE = "{name: a, pattern: ^e$, definition: {alternate-exchange: amq.fanout}}"


@pytest.mark.parametrize(("policies", "word"), [
    ("", "alternate"), (ALTERNATE + ", {name: p, pattern: jobs, definition: {max-length: 1}}", "a delay")])
def test_the_way_and_the_room_of_delayed_messages_are_held(start, policies, word):
    api = start(DELAYED % ALTERNATE)
    publish(api, "k", 3, "e", headers={"x-delay": 600000})
    for _ in range(2):
        restart(api, DELAYED % policies)
        assert word in held(api) and word in ctl(api, "reload", "--dry-run")
    assert publish(api, "k", 2, "e") and depth(api) == 2


def test_a_dead_letter_queue_that_is_not_durable_keeps_nothing(start):
    api = start("queues: [jobs]")
    publish(api, "jobs", 5)
    restart(api, "queues: [{name: dead, durable: false}, {name: jobs, arguments: "
                 "{x-max-length: 1, x-dead-letter-exchange: '', x-dead-letter-routing-key: dead}}]")
    assert depth(api) == 5 and "queue 'jobs'" in held(api)
