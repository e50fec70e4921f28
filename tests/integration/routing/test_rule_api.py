"""The routes below /api/routers: listing, checking, adding, replacing and deleting rules."""
import json
import threading

import pytest
from daemon import Daemon
from management import QUICK_HASHES, Api, eventually

FILE = QUICK_HASHES + """
users: [{name: guest, password: guest, tags: [administrator]}]
permissions: [{user: guest, configure: ".*", write: ".*", read: ".*"}]
exchanges: [{name: filed, type: x-router}]
queues: [a, b, c]
bindings: [{source: filed, destination: a, arguments: {x-rule: "n = 1"}}]
"""


class Router:
    def __init__(self, api, channel, name, arguments):
        self.api, self.channel, self.name, self.path = api, channel, name, f"routers/%2F/{name}"
        channel.exchange(name, "x-router", durable=True, arguments=arguments)

    def rules(self):
        return self.api("GET", f"{self.path}/rules")

    def add(self, destination, rule, **more):
        self.api("POST", f"{self.path}/rules", {"destination": destination, "rule": rule, **more})
        return self.rules()[-1]

    def replace(self, old, **changes):
        body = {key: old[key] for key in ("destination", "rule", "priority")} | changes
        return self.api.send("PUT", f"{self.path}/rules/{old['id']}", body)

    def check(self, **body):
        return self.api("POST", f"{self.path}/check", body)

    def publish(self, *numbers):
        for n in numbers:
            self.channel.publish(self.name, "", str(n), headers={"n": n})
        self.channel.sync()

    def counts(self):
        return [rule["matches"]["count"] for rule in self.rules()]


@pytest.fixture(scope="module")
def api(tmp_path_factory):
    daemon = Daemon(tmp_path_factory.mktemp("rules"), FILE).start()
    yield Api(daemon)
    daemon.stop()


@pytest.fixture
def make_router(api, connect, request):
    channel = connect(api.daemon.address).channel()
    for queue in "abc":
        channel.empty(queue)
    return lambda arguments=None: Router(api, channel, request.node.name, arguments or {})


def test_counts_survive_changes_and_ignore_tests(api, make_router):
    router = make_router()
    first, second = router.add("a", "n = 1 OR n < 2"), router.add("b", "n > 0", priority=3)
    router.publish(1, 2, 3)
    api("DELETE", f"{router.path}/rules/{router.add('c', 'TRUE')['id']}")
    assert router.replace(second, rule="n = 2")[0] == 200
    router.check(message={"headers": {"n": 1}})
    api("POST", "route", {"exchange": router.name, "headers": {"n": 1}})
    router.publish(2, 7, 8)
    assert router.counts() == [1, 4]
    assert [(it["id"] == first["id"], it["priority"]) for it in router.rules()] == [(True, 0), (False, 3)]
    assert api("GET", router.path)["unmatched"]["count"] == 2
    eventually(lambda: router.publish(1) or router.rules()[0]["matches"]["rate"] > 0)
    page = api("GET", f"{router.path}/rules?page=1&page_size=1&name=n+%3D+2&sort=matches.rate")
    assert (page["total_count"], [it["destination"] for it in page["items"]]) == (2, ["b"])


def test_the_report_and_the_route_tester_show_what_rules_cost(api, make_router):
    router = make_router()
    for n in range(5):
        router.add("a", f"n * 2 = {n}")
    assert api("GET", router.path)["cost"] == {"unindexed_count": 0, "unindexed": []}
    for n in range(12):
        router.add("b", f"n <> {n}")
    router.publish(1, 2)
    tested = api("POST", "route", {"exchange": router.name, "headers": {"n": 1}})["steps"][0]
    for cost in api("GET", router.path)["cost"], tested["cost"]:
        assert (cost["evaluations"], cost["unindexed_count"]) == (13, 12)
        assert [(it["destination"], it["rule"]) for it in cost["unindexed"]] == [("b", f"n <> {n}") for n in range(10)]


def test_every_message_meets_exactly_one_version(api, make_router, connect):
    router = make_router()
    router.add("a", "n >= 0")
    publisher, stop, sent = connect(api.daemon.address).channel(), threading.Event(), []

    def publish():
        while not stop.is_set():
            for _ in range(5):
                publisher.publish(router.name, "", b"", headers={"n": len(sent)})
                sent.append(1)
            publisher.sync()

    thread = threading.Thread(target=publish)
    thread.start()
    try:
        for edit in range(1, 21):
            before = len(sent)
            assert router.replace(router.rules()[0], rule=f"n > -{edit}", destination="ab"[edit % 2])[0] == 200
            # A failed edit must not open a gap either.
            assert router.replace(router.rules()[0], destination="missing")[0] == 404
            eventually(lambda before=before: len(sent) > before + 5)
    finally:
        stop.set()
        thread.join()
    assert router.counts() == [len(sent)]
    assert api("GET", router.path)["unmatched"]["count"] == 0
    eventually(lambda: router.channel.ready("a") + router.channel.ready("b") == len(sent))
    assert router.channel.ready("a") > 0 and router.channel.ready("b") > 0


def test_a_failed_edit_leaves_the_old_rule(make_router):
    router = make_router({"x-conflict": "reject"})
    router.add("a", "n = 2")
    router.add("b", "n = 3")
    rule = router.add("a", "n = 1")
    before = router.rules()
    router.channel.queue("own", exclusive=True)
    for changes, status, words in (({"rule": "n ="}, 400, "column 4"), ({"rule": ""}, 400, "column 1"),
                                   ({"rule": None}, 400, "either"), ({"rules": "n = 4"}, 400, "'rules' is unknown"),
                                   ({"rule": None, "routing_key": "n > 4"}, 400, "looks like a rule"),
                                   ({"rule": "n = 2"}, 400, "already has"), ({"rule": "n=3"}, 400, "reject"),
                                   ({"priority": "high"}, 400, "priority"), ({"destination": "z"}, 404, "'z'"),
                                   ({"destination": "own"}, 400, "locked")):
        answer = router.replace(rule, **changes)
        assert answer[0] == status and words in answer[1]["reason"], answer
    assert router.rules() == before
    # The rule does not conflict with itself, and the old id is stale afterwards.
    assert router.replace(rule, destination="c")[0] == 200
    assert router.replace(rule, rule="n = 5")[0] == 409


def test_an_edit_is_stored_with_its_age(start_daemon, connect):
    api = Api(start_daemon(FILE))
    router = Router(api, connect(api.daemon.address).channel(), "r", {"x-conflict": "first"})
    oldest, _ = router.add("a", "n = 1"), router.add("b", "TRUE")
    assert router.replace(oldest, rule="n = 2")[0] == 200
    api.daemon.wait_log('"rule":"n = 2"')
    api.kill_and_start()
    matches = router.check(message={"headers": {"n": 2}})["sample"]["matches"]
    assert [(it["rule"], it["outranked"]) for it in matches] == [("n = 2", False), ("TRUE", True)]


def test_a_subscription_without_a_ttl_is_exported_and_still_known_after_a_restart(start_daemon, connect):
    api = Api(start_daemon(FILE))
    router = Router(api, connect(api.daemon.address).channel(), "r", {"x-control-queue": "control"})
    # The refusal of the second message is counted when the first has been stored.
    for body in ("X:a", "wrong"):
        router.channel.publish("", "control", body)
    eventually(lambda: api("GET", router.path)["refused_count"] == 1)
    api.kill_and_start()
    [rule] = router.rules()
    assert rule["origin"] == "control-message" and "expires_in_ms" not in rule
    assert "r" in [binding["source"] for binding in api("GET", "definitions")["bindings"]]


def test_the_check_reports_errors_warnings_and_matches(make_router):
    router = make_router({"x-conflict": "first"})
    old = router.add("a", "body.total > 1", priority=5)
    message = {"payload": '{"total": 7, "code": "12"}'}
    answer = router.check(rule="'é' = AND", message=message)
    assert answer["error"] == {"column": 7, "message": "expected a value, found AND"}
    assert (answer["valid"], answer["sample"]["match_count"]) == (False, 1)
    assert '"x-tenant"' in router.check(rule="x-tenant = 1")["warnings"][0]
    answer = router.check(rule="body.code = 12 OR gone = 1", message=message)
    assert "CAST(body.code AS NUMBER)" in answer["warnings"][0]
    assert answer["sample"]["fields"] == [{"name": "body.code", "type": "text", "value": "12"},
                                          {"name": "gone", "type": "null"}]
    for more, outranked, count in (({}, True, 2), ({"priority": 6}, False, 2), ({"replaces": old["id"]}, False, 1)):
        sample = router.check(rule="TRUE", message=message, **more)["sample"]
        assert (sample["draft_matches"], sample["draft_outranked"], sample["match_count"]) == (True, outranked, count)


def test_rules_of_the_file_and_of_subscribers_are_not_edited(api, make_router):
    filed = api("GET", "routers/%2F/filed/rules")[0]
    assert (filed["origin"], filed["actions"]) == ("configuration", [])
    for method in ("PUT", "DELETE"):
        status, answer = api.send(method, f"routers/%2F/filed/rules/{filed['id']}",
                                  {"destination": "a", "rule": "TRUE"})
        assert status == 400 and "reload the configuration" in answer["reason"]

    router = make_router({"x-control-queue": "control"})
    subscription = {"op": "subscribe", "queue": "a", "rule": "n = 1"}
    router.channel.publish("", "control", json.dumps(subscription))
    eventually(lambda: router.publish(1) or router.counts() not in ([], [0]))
    count = router.counts()
    for body in (json.dumps(subscription | {"ttl": 600000}), *(f"wrong {n} " + "x" * 600 for n in range(25))):
        router.channel.publish("", "control", body)
    eventually(lambda: api("GET", router.path)["refused_count"] == 25)
    [rule] = router.rules()
    assert (rule["origin"], rule["subscriber"], rule["actions"]) == ("control-message", "guest", ["delete"])
    assert 0 < rule["expires_in_ms"] <= 600000 and router.counts() == count
    assert "control message" in router.replace(rule, rule="TRUE")[1]["reason"]
    refused = api("GET", router.path)["refused"]
    assert [it["body"].split()[1] for it in refused] == [str(n) for n in range(24, 4, -1)]
    assert (refused[0]["user"], refused[0]["reason"], len(refused[0]["body"])) == ("guest", "malformed", 500)


def test_a_misspelt_argument_is_reported_and_an_edit_repairs_it(api, make_router):
    router = make_router()
    router.channel.bind("a", router.name, arguments={"rule": "n = 1", "owner": "billing"})
    [typo] = router.rules()
    assert typo["misplaced_rule"] == "n = 1" and "empty routing key" in typo["warnings"][0]
    api.daemon.wait_log("name the argument x-rule")
    assert router.replace(typo, rule="n = 1")[0] == 200
    assert router.rules()[0]["arguments"] == {"owner": "billing", "x-rule": "n = 1"}
    assert api.send("POST", "routers/%2F/amq.topic/rules", {"destination": "a", "rule": "n = 1"})[0] == 404


def test_the_routes_need_the_permissions_of_a_binding(api, make_router):
    router = make_router({"x-control-queue": "guarded"})
    mine, theirs = router.add("a", "n = 1"), router.add("b", "n = 2")
    router.api = api.add_user("member", "management", {"configure": "", "write": "^a$", "read": "^test_"})
    assert [it["actions"] for it in router.rules()] == [["edit", "delete"], []]
    assert "refused" not in router.api("GET", router.path)
    assert router.replace(mine, destination="b")[0] == router.replace(theirs, destination="a")[0] == 401
    assert router.api.send("DELETE", f"{router.path}/rules/{theirs['id']}")[0] == 401
    assert router.api.send("POST", f"{router.path}/rules", {"destination": "b", "rule": "TRUE"})[0] == 401
    assert router.replace(mine, rule="n = 3")[0] == 200
    api("DELETE", "permissions/%2F/member")
    for method, end in (("GET", ""), ("GET", "/rules"), ("POST", "/check")):
        assert router.api.send(method, router.path + end)[0] == 401


def test_a_rule_sees_the_exchange_that_a_sample_was_published_to(api):
    api("PUT", "exchanges/%2F/entry", {"type": "fanout"})
    api("PUT", "exchanges/%2F/behind", {"type": "x-router"})
    api("POST", "bindings/%2F/e/entry/e/behind", {})
    rule = {"rule": "exchange = 'entry'", "destination": "c"}
    api("POST", "routers/%2F/behind/rules", rule)
    checks = [api("POST", "routers/%2F/behind/check", rule | {"message": it}) for it in ({}, {"exchange": "entry"})]
    assert [it["sample"]["draft_matches"] for it in checks] == [False, True]
    steps = api("POST", "route", {"exchange": "entry", "routing_key": ""})["steps"]
    assert [[it["destination"] for it in step["taken"]] for step in steps] == [["behind"], ["c"]]
