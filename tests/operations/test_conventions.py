"""What all of the API has in common: logins, paths, bodies, errors, lists."""
import pytest
from management import EVERYTHING
from tenant import TAKE, message

POLICY = {"pattern": "", "definition": {"max-length": 1}}


def test_a_request_needs_a_login(api):
    assert api.send("GET overview", authorization="").headers["www-authenticate"].startswith("Basic")
    wrong = api.send("GET overview", user="nobody")
    assert (wrong.status, wrong.json["error"]) == (401, "not_authorized")


def test_methods_and_types_are_negotiated(api):
    answer = api.send("GET overview/?unknown=1", accept="application/cbor, application/json;q=0.1")
    assert answer.headers["content-type"] == "application/json" and "no-cache" in answer.headers["cache-control"]
    assert api("HEAD overview?") is None
    assert api.status("GET overview", accept="text/html") == 406
    for line, status in (("DELETE overview", 405), ("OPTIONS overview", 200)):
        assert api.status(line) == status and "GET" in api.send(line).headers["allow"]


def test_what_is_not_there_is_404(api):
    objects = ("vhosts/$-2 users/$ queues/$/x exchanges/$/x connections/x policies/$/x operator-policies/$/x "
               "parameters/shovel/$/x global-parameters/$ permissions/$/x bindings/$/e/amq.topic/q/x/k").split()
    others = ("nothing channels/x topic-permissions/$/x users/$/permissions user-limits/$ queues/$-2 exchanges/$-2 "
              "bindings/$-2 consumers/$-2 vhost-limits/$-2 aliveness-test/$-2").split()
    for path in objects + others:
        assert api.send(f"GET {path}").json == {"error": "Object Not Found", "reason": "Not Found"}, path
    assert {api.status(f"DELETE {path}") for path in [*objects, "queues/$/x/contents"]} == {404}


@pytest.mark.parametrize("content_type", ["", "application/x-www-form-urlencoded"])
def test_the_path_names_the_object_whatever_the_body_says(api, content_type):
    api("PUT queues/$/a+b%2f%2541", {"name": "other", "vhost": "/", "durable": "true"}, content_type=content_type)
    assert [(one["name"], one["durable"]) for one in api("GET queues/$")] == [("a+b/%41", True)]


@pytest.mark.parametrize(("line", "body", "status", "words"), [
    ("GET queues/$/%zz", None, 400, ""),
    ("PUT queues/$/n", "{", 400, "not_json"),
    ("PUT queues/$/n", [1], 400, "not_json"),
    ("PUT queues/$/n", {"durable": "maybe"}, 400, ""),
    ("PUT queues/$/q", {"durable": True}, 400, "inequivalent arg 'durable'"),
    *(("PUT queues/$/n", {"durable": True, "arguments": bad}, 400, "") for bad in (
        {"x-expires": "soon"}, {"x-queue-type": "ring"}, {"x-max-length": -2},
        {"x-queue-type": "quorum", "x-queue-mode": "lazy"})),
    ("PUT queues/$/amq.n", {}, 401, ""),
    ("PUT queues/$-2/n", {}, 404, "vhost_not_found"),
    ("PUT exchanges/$/inner", {"type": "fanout"}, 400, "inequivalent arg 'type'"),
    ("PUT exchanges/$/n", {"type": "sieve"}, 400, "exchange type 'sieve'"),
    ("PUT exchanges/$/amq.n", {}, 401, ""),
    ("POST bindings/$/e/inner/q/n", {}, 404, "no queue 'n'"),
    ("POST bindings/$/e/n/q/q", {}, 404, "no exchange 'n'"),
    ("POST bindings/$/e/amq.default/q/q", {}, 401, ""),
    ("PUT users/$", {"password": "pw"}, 400, "tags_not_present"),
    ("PUT users/$", {"password_hash": "?", "tags": ""}, 400, "not_base64"),
    ("PUT permissions/$/$", {"read": ""}, 400, ""),
    ("PUT permissions/$/$", EVERYTHING, 400, "vhost_or_user_not_found"),
    ("PUT vhost-limits/$/max-queues", {"value": "few"}, 400, ""),
    *(("PUT policies/$/p", {key: value}, 400, "") for key, value in POLICY.items()),
    *(("PUT policies/$/p", POLICY | bad, 400, "Validation failed") for bad in (
        {"pattern": "["}, {"definition": {}}, {"definition": {"colour": 1}}, {"definition": {"expires": "1"}},
        {"apply-to": "users"}, {"priority": "1"})),
    ("PUT parameters/sieve/$/p", {"value": {}}, 400, "component sieve not found"),
    *(("POST exchanges/$/amq.default/publish", bad, 400, "") for bad in (
        {"routing_key": "q"}, message("q", payload_encoding="hex"), message("q", "?", payload_encoding="base64"),
        message("q", properties={"expiration": 5}), message("q", properties={"user_id": "another"}))),
    ("POST exchanges/$/inner/publish", message("q"), 400, "internal"),
    ("POST queues/$/q/get", {"count": 1}, 400, ""),
    ("POST queues/$/n/get", TAKE, 404, ""),
    ("POST definitions", {"queues": [{"vhost": "nowhere", "name": "n"}]}, 400, ""),
    ("PUT feature-flags/sieve/enable", {}, 400, ""),
    ("GET queues/$?page=7", None, 400, "page_out_of_range"),
    *((f"GET queues/$?{query}", None, 400, "invalid_pagination") for query in (
        "page=0", "page=1&page_size=0", "page=1&page_size=501")),
    *((f"GET queues/$?{query}", None, 400, "bad_request") for query in ("page=one", "page=1&use_regex=true&name=(")),
])
def test_a_wrong_request_is_refused(api, line, body, status, words):
    api("PUT queues/$/q")
    api("PUT exchanges/$/inner", {"internal": True})
    answer = api.send(line, body)
    assert answer.status == status and words in str(answer.json), answer.json


def test_lists_are_filtered_sorted_and_cut(api):
    for name, most in (("ab", 10), ("ba", 9), ("c", 100)):
        api(f"PUT queues/$/{name}", {"arguments": {"x-max-length": most}})
    for query, names in (("", "ab ba c"), ("sort=name&sort_reverse=true", "c ba ab"),
                         ("name=c&page_size=1", "ab ba c")):
        assert [one["name"] for one in api(f"GET queues/$?{query}")] == names.split()
    assert api("GET queues/$/?page=2&page_size=1&name=a&columns=name") == {
        "items": [{"name": "ba"}], "page": 2, "page_size": 1, "page_count": 2, "item_count": 1, "filtered_count": 2,
        "total_count": 3}
    assert len(api("GET queues/$?sort=")) == 3
    assert api("GET queues/$?page=1&name=z")["page_count"] == 0
    assert {api(f"GET {kind}?page=1")["page_size"] for kind in ("exchanges", "connections", "channels")} == {100}
    assert list(api("GET overview?columns=object_totals.queues")["object_totals"]) == ["queues"]
    assert "messages" not in api("GET queues/$?disable_stats=true")[0]
    assert api.settled("queues/$?disable_stats=true&enable_queue_totals=true", lambda rows: "messages" in rows[0])


def test_health_checks_pass_and_fail(api):
    user = api.add_user("management")
    for check in ("alarms", "local-alarms", "virtual-hosts", "node-is-quorum-critical", "protocol-listener/amqp091",
                  "protocol-listener/http", "certificate-expiration/2/weeks", f"port-listener/{api.port()}"):
        assert api(f"GET health/checks/{check}", user=user)["status"] == "ok"
    assert api("GET aliveness-test/$") == api("GET healthchecks/node") == {"status": "ok"}
    assert [api.status(f"GET health/checks/{check}") for check in (
        "port-listener/9", "protocol-listener/stomp", "port-listener/nine", "certificate-expiration/2/ages")] == [
        503, 503, 400, 400]
