"""The life of each kind of object, in the requests of Terraform's provider and the topology operator."""
import base64
import hashlib
import json
from urllib.parse import quote, unquote

import pytest
from management import EVERYTHING
from tenant import TAKE, message

POLICY = {"pattern": "^q", "apply-to": "queues", "priority": 1, "definition": {"max-length": 5}}
SHOVEL = {"src-uri": "amqp:///$", "src-queue": "a", "dest-uri": "amqp:///$", "dest-queue": "b"}


@pytest.mark.parametrize(("path", "wanted", "change"), [
    ("vhosts/$-2", {"description": "one", "tracing": False}, {"description": "two"}),
    ("users/$-2", {"tags": ["management"], "password_hash": ""}, {"tags": ["a", "b"]}),
    ("permissions/$/$", EVERYTHING, {"read": "^a"}),
    ("topic-permissions/$/$", {"exchange": "amq.topic", "write": "^a", "read": "^b"}, {"read": "^c"}),
    ("exchanges/$/x", {"type": "topic", "durable": True, "auto_delete": False, "arguments": {"a": "b"}}, {}),
    ("queues/$/q", {"durable": True, "auto_delete": False, "arguments": {"x-message-ttl": 9}}, {}),
    ("policies/$/p", POLICY, {"priority": 2}),
    ("operator-policies/$/p", POLICY, {"definition": {"expires": 9000}}),
    ("global-parameters/$", {"value": {"list": [1, "two"]}}, {"value": "text"}),
    ("parameters/shovel/$/s", {"value": SHOVEL}, {}),
])
def test_what_is_applied_reads_back_the_same_until_it_is_destroyed(api, path, wanted, change):
    api.add_user(rights=None)
    wanted = json.loads(json.dumps(wanted).replace("$", api.vhost))
    for body, status in ((wanted, 201), (wanted, 204), (wanted | change, 204)):
        assert api.status(f"PUT {path}", body) == status
        found = api(f"GET {path}")
        assert (found[0] if path.startswith("topic") else found).items() >= body.items()
    assert [api.status(f"{method} {path}?") for method in ("DELETE", "GET", "DELETE")] == [204, 404, 404]


@pytest.mark.parametrize("end", ["q/q", "e/amq.fanout"])
@pytest.mark.parametrize("body", [{"arguments": []}, {"routing_key": "a b/#~"}, {"arguments": {"n": 1}}])
def test_a_binding_is_found_and_deleted_by_the_key_in_its_location(api, end, body):
    api("PUT queues/$/q")
    path = f"bindings/$/e/amq.topic/{end}"
    answers = [api.send(f"POST {path}", body) for _ in range(2)]
    assert [one.status for one in answers] == [201, 201]
    key = answers[0].headers["location"].rpartition("/")[2]
    [binding] = api(f"GET {path}")
    assert binding["properties_key"] == unquote(key) and api(f"GET {path}/{key}") == binding
    own = "queues/$/q/bindings" if end == "q/q" else "exchanges/$/amq.fanout/bindings/destination"
    assert all(binding in api(f"GET {it}") for it in (own, "bindings/$", "exchanges/$/amq.topic/bindings/source"))
    api(f"DELETE {path}/{key}")
    assert api(f"GET {path}") == []


@pytest.mark.parametrize("owner", ["vhost", "user"])
def test_limits_are_set_and_cleared(api, owner):
    api.add_user()
    assert api(f"GET {owner}-limits/$") == []
    api(f"PUT {owner}-limits/$/max-connections", {"value": 3})
    assert api(f"GET {owner}-limits/$") == [{owner: api.vhost, "value": {"max-connections": 3}}]
    api(f"DELETE {owner}-limits/$/max-connections")
    assert not any(one["value"] for one in api(f"GET {owner}-limits/$"))


def test_a_salted_hash_is_a_password_elsewhere(api):
    stored = api(f"GET users/{api.add_user()}")["password_hash"]
    raw = base64.b64decode(stored)
    assert raw[4:] == hashlib.sha256(raw[:4] + b"pw").digest()
    twin = f"{api.vhost}-2"
    for given, status in ((stored, 200), ("", 401)):
        api("PUT users/$-2", {"name": "", "password_hash": given, "tags": "management,ops"})
        assert api.status("GET whoami", user=twin) == status
    assert twin in [one["name"] for one in api("GET users/without-permissions")]
    api("POST users/bulk-delete", {"users": [twin]})
    assert api.status("GET users/$-2") == 404


def test_what_is_in_use_is_not_deleted_on_condition(api):
    channel = api.connect().channel()
    channel.queue("own", exclusive=True)
    channel.consume(channel.queue("read"))
    channel.bind(channel.queue("full"), channel.exchange("x"), "k")
    api("POST exchanges/$/x/publish", message("k"))
    for path in ("queues/$/own", "queues/$/read?if-unused=true", "queues/$/full?if-empty=true",
                 "exchanges/$/x?if-unused=true"):
        assert api.status(f"DELETE {path}") == 400
    api("DELETE queues/$/full/contents")
    api("DELETE queues/$/full?if-empty=true")


def test_messages_go_in_and_come_out(api):
    api("PUT queues/$/q")
    properties = {"headers": {"n": 1}, "content_type": "text/plain"}
    sent = [message("q", "words", properties=properties), message("q", "/wA=", payload_encoding="base64"), message("z")]
    assert [api("POST exchanges/$/amq.default/publish", one)["routed"] for one in sent] == [True, True, False]
    assert api("POST queues/$/q/get", TAKE | {"count": "1", "ackmode": "ack_requeue_true", "truncate": 2}) == [
        sent[0] | {"payload": "wo", "payload_bytes": 5, "exchange": "", "message_count": 1, "redelivered": False}]
    assert [(one["payload"], one["redelivered"]) for one in api("POST queues/$/q/get", TAKE)] == [
        ("words", True), ("/wA=", False)]


@pytest.mark.parametrize("path", ["connections/{}", "connections/username/$", "vhosts/$"])
def test_a_client_is_closed_with_320(api, path):
    connection = api.connect(api.add_user())
    [listed] = api.settled("vhosts/$/connections")
    api("DELETE " + path.format(quote(listed["name"])), x_reason="enough")
    close = connection.wait(0, "connection.close")
    assert close.reply_code == 320 and (path == "vhosts/$" or close.reply_text.endswith("enough"))


def test_an_export_makes_the_same_vhost_again_and_an_import_replaces_no_queue(api):
    channel = api.connect().channel()
    channel.bind(channel.queue("q", durable=True), channel.exchange("x", durable=True), "k")
    answer = api.send("GET definitions/$?download=all.json")
    export = answer.json
    assert "all.json" in answer.headers["content-disposition"] and "vhost" not in export["queues"][0]
    assert [len(export[kind]) for kind in ("queues", "exchanges", "bindings")] == [1, 1, 1]
    api("PUT vhosts/$-2")
    form = f'--b\r\nContent-Disposition: form-data; name="file"; filename="f"\r\n\r\n{json.dumps(export)}\r\n--b--\r\n'
    api("POST definitions/$-2", form, content_type="multipart/form-data; boundary=b")
    for again in (export, {}, {"queues": [export["queues"][0] | {"durable": False}]}):
        assert api.status("POST definitions/$-2", again) == 204
        assert api("GET definitions/$-2") == export


def test_an_import_brings_users_whose_passwords_no_export_shows(api):
    name = api.vhost
    api("POST definitions", {"users": [{"name": name, "password": "pw", "tags": ""}],
                             "permissions": [{"user": name, "vhost": name} | EVERYTHING]})
    api.connect(name).check()
    export = api("GET definitions")
    assert '"pw"' not in json.dumps(export) and api.status("POST definitions", export) == 204
