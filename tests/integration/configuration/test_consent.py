"""Waiting messages are dropped only with consent, whichever way the file is applied."""
import time

import pytest
from file_changes import WAYS, FileBroker
from management import QUICK_HASHES, eventually

POLICY = "queues: [jobs, dead]\npolicies: [{name: p, pattern: ^jobs$, definition: {%s}}]\n"
ARGUMENTS = "queues: [{name: jobs, arguments: {%s}}, dead]\n"
TO_DEAD = "dead-letter-exchange: '', dead-letter-routing-key: dead"
USERS = "users: [{name: guest, password: guest, tags: [administrator]}, {name: app, password: %s}]\n" \
        "permissions: [{user: guest, configure: .*, write: .*, read: .*}]\n"


@pytest.fixture
def start(start_daemon):
    return lambda text: FileBroker(start_daemon(QUICK_HASHES + text))


@pytest.fixture
def holding(start):
    """The file has lowered max-length from 1000 to 10, and 60 messages wait."""
    broker = start(POLICY % "max-length: 1000")
    broker.publish("jobs", 60)
    broker.apply("restart", POLICY % "max-length: 10")
    return broker


def ttl_files(is_argument):
    prefix = "x-" * is_argument
    route = ", ".join(prefix + it for it in TO_DEAD.split(", "))
    return lambda ttl: (ARGUMENTS if is_argument else POLICY) % f"{prefix}message-ttl: {ttl}, {route}"


@pytest.mark.parametrize(("way", "is_argument"),
                         [*((way, True) for way in WAYS), ("reload", False), ("restart", False)])
def test_waiting_messages_keep_their_deadlines_and_new_ones_get_the_shorter_ttl(start, way, is_argument):
    file = ttl_files(is_argument)
    broker = start(file("48h"))
    broker.publish("jobs", 2)
    broker.apply(way, file("24h"))
    broker.publish("jobs", 1)
    # The stored times are exact to a few milliseconds.
    time.sleep(0.05)
    for expired, step in enumerate((way, "restart", "reload"), 1):
        broker.apply(step, file("1ms"))
        time.sleep(0.05)
        broker.publish("jobs")
        eventually(lambda count=expired: broker.depth("dead") >= count)
        assert (broker.depth(), broker.held()) == (3, [])
    assert "earlier TTL of 48h" in broker.ctl("why", "jobs") and "earlier TTL of 24h" in broker.ctl("why", "jobs")
    assert "dead-letter 3 messages" in broker.ctl("reload", "--allow-loss")
    eventually(lambda: broker.depth() == 0)


def test_a_run_time_policy_applies_to_messages_that_keep_their_deadlines(start):
    broker = start(ARGUMENTS % "x-message-ttl: 48h")
    broker.publish("jobs", 2)
    broker.reload(ARGUMENTS % "x-message-ttl: 24h")
    assert not broker.held()
    policy = {"pattern": "jobs", "definition": {"message-ttl": 1}}
    eventually(lambda: broker("POST", "operator-policies/%2F/cap/preview", policy)["lost"] == 2)
    broker("PUT", "operator-policies/%2F/cap", policy)
    eventually(lambda: broker.depth() == 0)


@pytest.mark.parametrize("way", WAYS)
def test_a_wrong_unit_is_held_back(start, way):
    broker = start(ARGUMENTS % "x-message-ttl: 10h")
    broker.publish("jobs", 5)
    broker.apply(way, ARGUMENTS % "x-message-ttl: 9m")
    assert broker.held() == [
        "queue 'jobs' in vhost '/': message-ttl 10h -> 9m would let new messages expire behind 5 messages"]
    assert broker("GET", "queues/%2F/jobs")["arguments"] == {"x-message-ttl": 36_000_000}


def test_reports_show_what_is_in_force(holding):
    queue = holding("GET", "queues/%2F/jobs?explain=true")
    assert queue["effective_policy_definition"] == {"max-length": 1000}
    assert [it["value"] for it in queue["settings"] if it["in_force"]] == [1000]
    assert "max-length 1000 -> 10" in queue["held"][0]["text"] and "held back" in holding.ctl("why", "jobs")
    assert holding("GET", "queues/%2F/dead")["effective_policy_definition"] == {}
    unrelated = {"pattern": "jobs", "definition": {"message-ttl": 10**9}}
    assert holding("POST", "operator-policies/%2F/cap/preview", unrelated)["lost"] == 0


@pytest.mark.parametrize(("kind", "policy", "limit"), [
    ("operator-policies", {}, 30), ("policies", {"priority": 5}, 30), ("policies", {"priority": 5}, 5000),
    ("policies", {"priority": -5}, 1000)])
def test_run_time_policies_compete_with_the_held_value(holding, kind, policy, limit):
    definition = {"max-length": 30 if limit == 1000 else limit}
    holding("PUT", f"{kind}/%2F/own", {"pattern": "jobs", "definition": definition, **policy})
    for _ in range(2):
        assert holding("GET", "queues/%2F/jobs")["effective_policy_definition"] == {"max-length": limit}
        holding.publish("jobs")
        assert (holding.depth() == 30) if limit == 30 else (holding.depth() > 60)
        holding.kill_and_start()


def test_a_removed_policy_does_not_uncover_a_lower_limit(start):
    broker = start(POLICY % "max-length: 1000")
    broker("PUT", "policies/%2F/weak", {"pattern": "jobs", "priority": -1, "definition": {"max-length": 1}})
    broker.publish("jobs", 5)
    for _ in range(2):
        broker.apply("restart", "queues: [jobs, dead]")
        broker.publish("jobs")
    assert broker.depth() == 7


def test_an_unrelated_reload_leaves_a_hold_in_place(holding):
    for password in ("old", "new"):
        assert "skip queue 'jobs'" in holding.reload(POLICY % "max-length: 10" + USERS % password)
    holding.ctl("authenticate_user", "app", "new")
    holding.reload(POLICY % "max-length: 9" + USERS % "new", code=65)
    assert holding.depth() == 60
    plan = holding.reload(POLICY % "max-length: 10" + USERS % "new", "--allow-loss")
    assert "max-length 10 is no longer held back" in plan and "drop 50 messages" in plan
    eventually(lambda: holding.depth() == 10)


def test_sighup_applies_a_policy_unless_a_reload_has_refused_it(start):
    broker = start(POLICY % "max-length: 1000")
    broker.publish("jobs", 60)
    broker.apply("signal", POLICY % "max-length: 50")
    eventually(lambda: broker.depth() == 50)
    broker.reload(POLICY % "max-length: 10", code=65)
    for _ in range(2):
        broker.apply("signal", POLICY % "max-length: 10")
        broker.publish("jobs")
        assert broker.depth() == 50 and broker.held()


def test_a_reload_holds_back_the_loss_of_a_dead_letter_route(start):
    broker = start(POLICY % f"message-ttl: 1h, {TO_DEAD}")
    broker.publish("jobs", 3)
    assert "skip queue 'jobs'" in broker.reload(POLICY % "message-ttl: 1h")
    broker.apply("signal", POLICY % "message-ttl: 1h")
    broker("PUT", "operator-policies/%2F/cap", {"pattern": "jobs", "definition": {"message-ttl": 1}})
    eventually(lambda: broker.depth("dead") == 3)
    eventually(lambda: not broker.held())


@pytest.mark.parametrize("way", ["reload", "restart"])
@pytest.mark.parametrize(("exchange", "binding", "is_kept"), [
    ("topic", "routing_key: 'jobs.#'", True), ("direct", "routing_key: jobs", True),
    ("direct", "routing_key: x", False),
    ("x-router", "arguments: {x-rule: size > 5}", True), ("x-router", "arguments: {x-rule: size > 50}", False),
    ("direct, arguments: {alternate-exchange: amq.fanout}", "routing_key: x", True)])
def test_the_real_router_says_whether_dead_letters_are_kept(start, way, exchange, binding, is_kept):
    routes = (f"exchanges: [{{name: dlx, type: {exchange}}}]\n"
              f"bindings: [{{source: dlx, destination: dead, {binding}}}, {{source: amq.fanout, destination: dead}}]")
    broker = start("queues: [jobs]")
    broker.publish("jobs", 20)
    text = POLICY % "max-length: 5, dead-letter-exchange: dlx" + routes
    if way == "reload":
        broker.reload(text, code=0 if is_kept else 65)
    else:
        assert ("held back" not in broker.apply(way, text)) == is_kept
    eventually(lambda: broker.depth() == (5 if is_kept else 20))
    eventually(lambda: sum(it["messages"] for it in broker("GET", "queues")) == 20)


def test_only_the_bindings_that_waiting_messages_need_are_held(start):
    text = ("exchanges: [{name: later, type: x-delayed-message, arguments: {x-delayed-type: topic}}]\n"
            "queues: [jobs, dead]\nbindings: [%s]")
    bind = "{source: later, destination: %s, routing_key: '%s'}"
    broker = start(text % f"{bind % ('jobs', 'a.*')}, {bind % ('dead', 'b.*')}")
    broker.publish("a.1", exchange="later", headers={"x-delay": 600000})
    broker.reload(text % (bind % ("jobs", "#.1")))
    assert broker.routes("later") == [("jobs", "#.1")]
    broker.reload(text % (bind % ("jobs", "#.2")))
    assert broker.routes("later") == [("jobs", "#.1"), ("jobs", "#.2")]


def test_an_alternate_argument_stays_for_waiting_messages(start):
    text = ARGUMENTS % "x-message-ttl: 1h, x-dead-letter-exchange: dlx" + (
        "exchanges: [{name: dlx, arguments: {alternate-exchange: %s}}]\n"
        "bindings: [{source: amq.fanout, destination: dead}]")
    broker = start(text % "amq.fanout")
    broker.publish("jobs")
    for way in WAYS:
        broker.apply(way, text % "amq.direct")
        exchange = broker("GET", "exchanges/%2F/dlx?explain=true")
        assert exchange["arguments"] == {"alternate-exchange": "amq.fanout"} and exchange["held"]
        broker.channel().exchange("dlx", durable=True, arguments={"alternate-exchange": "amq.direct"})
    broker("DELETE", "queues/%2F/jobs/contents")
    eventually(lambda: broker("GET", "exchanges/%2F/dlx")["arguments"] == {"alternate-exchange": "amq.direct"})


def test_a_lower_bound_for_discarded_messages_needs_consent(start):
    broker = start("discarded: {max_bytes: 64MiB}")
    broker.publish("nowhere", 30, body=bytes(100_000))
    eventually(lambda: broker.depth("leveret.discarded") == 30)
    lower = "discarded: {max_bytes: 1MiB}"
    assert "kept as discarded" in broker.reload(lower, code=65)
    for way in ("signal", "restart", "reload"):
        broker.apply(way, lower)
        assert broker("GET", "configuration")["discarded"]["max_bytes"] == 64 << 20
        assert broker.depth("leveret.discarded") == 30 and len(broker.findings("change_held")) == 1
    broker.reload(lower, "--allow-loss")
    eventually(lambda: broker.depth("leveret.discarded") <= 10)


def test_the_detailed_exit_code_tells_no_change_a_change_and_a_loss_apart(start):
    broker = start(POLICY % "message-ttl: 10h")
    broker.publish("jobs", 5)
    for definition, code in [("message-ttl: 10h", 0), ("message-ttl: 9h", 2), ("message-ttl: 9m", 65),
                             ("message-ttl: 10h, max-length: 1", 65), ("max-lenght: 1", 78)]:
        broker.reload(POLICY % definition, "--dry-run", "--detailed-exitcode", code=code)
    broker.reload(POLICY % "message-ttl: 9m", "--detailed-exitcode", code=64)
    broker.ctl("reload")
    broker.ctl("reload", "--dry-run", "--detailed-exitcode")


RETRY = ("queues: [{name: jobs, arguments: {x-message-ttl: 1h, x-dead-letter-exchange: '',"
         " x-dead-letter-routing-key: %s}}, {name: dead, arguments: {%s}}, {name: other, arguments: {%s}}]")


@pytest.mark.parametrize("way", ["reload", "restart"])
@pytest.mark.parametrize(("change", "is_held"), [
    (("other", "", "x-max-length: 3"), True), (("other", "", "x-max-length: 20"), False),
    (("dead", "x-expires: 3s", ""), True), (("dead", "x-message-ttl: 2s", ""), True),
    (("dead", "x-message-ttl: 1h", ""), False), (("dead", "", "x-expires: 1h"), False)])
def test_messages_that_wait_for_their_ttl_count_at_their_destination(start, way, change, is_held):
    broker = start(RETRY % ("dead", "", ""))
    broker.publish("jobs", 20)
    broker.apply(way, RETRY % change)
    assert bool(broker.held()) == is_held


def test_a_hold_outlasts_a_run_time_policy_that_hides_it(holding):
    holding("PUT", "policies/%2F/pause", {"pattern": "^jobs$", "priority": 5, "definition": {"paused": True}})
    holding.ctl("reload")
    holding.kill_and_start()
    holding("DELETE", "policies/%2F/pause")
    holding.publish("jobs")
    assert holding.depth() == 61 and holding.held()


def test_a_full_queue_keeps_refusing_until_it_has_room(start):
    broker = start(POLICY % "max-length: 10, overflow: reject-publish")
    broker.publish("jobs", 10)
    plan = broker.reload(POLICY % "max-length: 10")
    assert "would drop 1 message at the next publish" in plan and "warning a new change is held back" in plan
    broker("DELETE", "queues/%2F/jobs/contents")
    eventually(lambda: not broker.held())


def test_a_consumer_that_takes_nothing_does_not_end_the_hold_of_expires(start):
    broker = start(POLICY % "expires: 1h")
    broker.publish("jobs", 3)
    channel = broker.channel()
    channel.consume("jobs")
    assert "skip queue 'jobs'" in broker.reload(POLICY % "expires: 3s")


def test_the_plan_says_which_messages_keep_their_ttl(start):
    broker = start(POLICY % "message-ttl: 48h")
    broker.publish("jobs", 3)
    assert "keep the earlier TTL for 3 messages of queue 'jobs'" in broker.reload(POLICY % "message-ttl: 24h")
    assert broker.ctl("reload").endswith("no changes")
    assert "no longer keep their earlier TTL" in broker.ctl("reload", "--allow-loss")
    assert broker.ctl("reload", "--allow-loss").endswith("no changes")
