"""The management node of AMQP 1.0: queues, exchanges, bindings, permissions, tokens, and the pair of links."""
import json
from urllib.parse import quote, urlencode

import pytest
from amqp10_wire import ACCEPTED, RELEASED, exchange_address, queue_address, refused, section
from auth_mocks import Key, serve
from management import EVERYTHING, QUICK_HASHES, Api, eventually
from proton import Data, Message, decimal32, int32, symbol, uint, ulong

UNAUTHORIZED = "amqp:unauthorized-access"
PAIR = {"name": "pair", "settled": True, "properties": {"paired": True}}
COMMON_ARGUMENTS = {"x-max-length-bytes": 10**10, "x-queue-leader-locator": "random"}
QUEUE_ARGUMENTS = {"x-expires": 10**8, "x-message-ttl": uint(10**8), "x-max-length": 9, "x-overflow": "drop-head",
                   "x-dead-letter-exchange": "", "x-dead-letter-routing-key": "k", "x-single-active-consumer": True}
# What the builders of the official clients send, including their misspellings.
BUILDER_ARGUMENTS = {
    "classic": QUEUE_ARGUMENTS | {"x-max-priority": int32(5), "x-queue-mode": "lazy", "x-queue-version": int32(2)},
    "quorum": QUEUE_ARGUMENTS | {"x-dead-letter-strategy": "at-least-once", "x-delivery-limit": 3, "x-deliver-limit": 3,
                                 "x-max-delivery-limit": 3, "x-quorum-initial-group-size": 3,
                                 "x-quorum-target-group-size": 5, "x-consumer-timeout": 10**6},
    "stream": {"x-max-age": "600s", "x-stream-max-segment-size-bytes": 200, "x-stream-filter-size-bytes": 32,
               "x-initial-cluster-size": int32(3), "x-initial-group-size": 3},
}


def binding(source, queue, key="", **arguments):
    return {"source": source, "destination_queue": queue, "binding_key": key, "arguments": arguments}


def request(number, method="GET", path="/queues/missing"):
    """The body comes first, as the Python client sends it."""
    return section("value", None) + Message(id=number, subject=method, address=path, reply_to="$me").encode()


def typed(mapping):
    return {key: (type(value), value) for key, value in mapping.items()}


def test_a_queue_is_declared_counted_purged_and_deleted(connect10, name):
    client, queue = connect10(), name("a/b+c ä%?")
    path = queue_address(queue)
    status, created = client.manage("PUT", path, {})
    assert status == 201
    assert client.manage("PUT", path, {}) == client.manage("GET", path) == (200, created)
    replicas = created.pop("replicas")
    assert (replicas.type, replicas.elements) == (Data.STRING, (created.pop("leader"),))
    assert typed(created) == typed({
        "name": queue, "vhost": "/", "type": "classic", "durable": True, "exclusive": False, "auto_delete": False,
        "arguments": {"x-queue-type": "classic"}, "message_count": ulong(0), "consumer_count": uint(0)})
    client.sender(path).send_all([b"1", b"2"])
    client.receiver(path)
    counted = client.manage("GET", path)[1]
    assert (counted["message_count"], counted["consumer_count"]) == (2, 1)
    assert typed(client.manage("DELETE", path + "/messages")[1]) == {"message_count": (ulong, 2)}
    client.sender(path).send_all([b"3"])
    for count in (1, 0):
        assert client.manage("DELETE", path) == (200, {"message_count": count})
    assert client.manage("GET", path) == (404, f"queue '{queue}' in vhost '/' not found")
    assert client.manage("DELETE", path + "/messages") == (404, f"no queue '{queue}' in vhost '/'")


@pytest.mark.parametrize("kind", BUILDER_ARGUMENTS)
def test_queue_arguments_come_back_with_their_types(connect10, name, kind):
    arguments = COMMON_ARGUMENTS | BUILDER_ARGUMENTS[kind] | {"x-queue-type": kind, "own": [1.5, {"a": None}]}
    status, queue = connect10().manage("PUT", queue_address(name()), {"arguments": arguments})
    assert status == 201, queue
    assert (queue["type"], typed(queue["arguments"])) == (kind, typed(arguments))


def test_a_declaration_is_equivalent_to_that_of_0_9_1(connect10, channel, name):
    queue = name()
    channel.queue(queue, durable=True, arguments={"x-max-length": 5, "x-dead-letter-exchange": "dead"})
    arguments = {symbol("x-max-length"): ulong(5), "x-dead-letter-exchange": b"dead", "x-queue-type": symbol("classic")}
    assert connect10().manage("PUT", queue_address(queue), {"arguments": arguments})[0] == 200


@pytest.mark.parametrize("durable", [True, False])
def test_others_can_see_an_exclusive_queue_but_not_change_it(connect10, name, durable):
    owner, other, queue = connect10(), connect10(), name()
    path, body = queue_address(queue), {"exclusive": True, "durable": durable}
    created = owner.manage("PUT", path, body)[1]
    assert created.items() >= body.items()
    assert owner.manage("PUT", path, body) == other.manage("GET", path) == (200, created)
    for attempt in (("PUT", path, body), ("DELETE", path), ("DELETE", path + "/messages"),
                    ("POST", "/bindings", binding("amq.direct", queue))):
        status, text = other.manage(*attempt)
        assert status == 400 and "cannot obtain exclusive access" in text
    owner.close()
    eventually(lambda: other.manage("GET", path)[0] == 404)


def test_a_direct_reply_queue_exists_as_long_as_its_link(connect10):
    requester, replier = connect10(), connect10()
    link = requester.receiver(credit=1, dynamic=True, settled=True, expiry="link-detach",
                              capabilities=["rabbitmq:volatile-queue"])
    eventually(lambda: replier.manage("GET", link.address)[0] == 200)
    expected = {"type": "rabbit_volatile_queue", "consumer_count": 1, "message_count": 0, "arguments": {},
                "durable": False, "exclusive": False, "auto_delete": True}
    queue = replier.manage("GET", link.address)[1]
    assert {key: queue[key] for key in expected} == expected
    link.close()
    assert replier.manage("GET", link.address)[0] == 404


@pytest.mark.parametrize("kind", ["queue", "exchange"])
def test_bindings_that_differ_in_their_arguments_have_their_own_locations(connect10, name, kind):
    client, source, target, key = connect10(), name("a;b=c"), name("d&e/f"), "k +%ä"
    for exchange in (source, target):
        assert client.manage("PUT", exchange_address(exchange), {}) == (204, None)
    client.manage("PUT", queue_address(target), {})
    client.manage("POST", "/bindings", binding(target, target, key))
    common = {"source": source, f"destination_{kind}": target, "binding_key": key}
    variants = [{}, {"z": 1, "a": "b"}, {"z": 2}]
    for body in [{"arguments": arguments} for arguments in variants] + [{"arguments": {}, "binding_key": "other"}]:
        assert client.manage("POST", "/bindings", common | body) == (204, None)
    parts = {"src": source, f"dst{kind[0]}": target, "key": key}
    sender = client.sender(exchange_address(source, key))
    while variants:
        assert sender.send() == ACCEPTED
        status, found = client.manage("GET", "/bindings?" + urlencode(parts))
        assert (status, len(found)) == (200, len(variants))
        wanted = common | {"arguments": variants.pop()}
        location, = (one["location"] for one in found if one.items() >= wanted.items())
        for _ in range(2):
            assert client.manage("DELETE", location) == (204, None)
    assert location == "/bindings/" + urlencode(parts | {"args": ""}, quote_via=quote).replace("&", ";")
    assert sender.send() == RELEASED
    for _ in range(2):
        assert client.manage("DELETE", exchange_address(source)) == (204, None)
    assert refused(client.sender, exchange_address(source)).condition == "amqp:not-found"


def test_failures_have_the_statuses_of_rabbitmq(connect10, name):
    client, known, new = connect10(), name(), name()
    stream = {"arguments": {"x-queue-type": "stream"}}
    client.manage("PUT", f"/queues/{known}", stream)
    for method, path, body, expected, words in (
            ("PUT", f"/queues/{known}", {"arguments": {"x-queue-type": "quorum"}}, 409, "inequivalent arg"),
            ("PUT", f"/queues/{new}", {"arguments": {"x-max-age": "1s"}}, 409, "invalid arg 'x-max-age'"),
            ("PUT", f"/queues/{new}", {"arguments": {"x-dead-letter-exchange": 1}}, 400, "invalid type 'long'"),
            ("PUT", f"/queues/{new}", {"arguments": {1: 2}}, 400, "unsupported argument"),
            ("PUT", f"/queues/{new}", stream | {"exclusive": True}, 400, "invalid property 'exclusive-owner'"),
            ("PUT", f"/queues/{new}", {"durable": 1}, 400, "bad queue property"),
            ("PUT", "/queues/", {}, 400, "empty name"),
            ("PUT", "/queues/amq.rabbitmq.reply-to", {}, 403, "starts with reserved prefix 'amq.'"),
            ("GET", "/queues/amq.rabbitmq.reply-to", None, 404, "not found"),
            ("DELETE", f"/queues/{known}%0A", None, 400, "line feed"),
            ("DELETE", f"/queues/{known}/messages", None, 400, "purge not supported by"),
            ("PUT", "/exchanges/amq.topic", {}, 409, "inequivalent arg 'type'"),
            ("PUT", f"/exchanges/{new}", {"type": "none"}, 400, "exchange type 'none'"),
            ("PUT", f"/exchanges/{new}", {"exclusive": True}, 400, "bad exchange property"),
            ("PUT", "/exchanges/amq.new", {}, 403, "starts with reserved prefix 'amq.'"),
            ("DELETE", "/exchanges/amq.topic", None, 403, "starts with reserved prefix 'amq.'"),
            ("DELETE", "/exchanges/", None, 403, "default exchange"),
            ("POST", "/bindings", binding("", known), 403, "default exchange"),
            ("POST", "/bindings", binding(new, known), 400, f"no exchange '{new}' in vhost '/'"),
            ("POST", "/bindings", binding("amq.topic", new), 400, f"no queue '{new}' in vhost '/'"),
            ("DELETE", "/bindings/src=a;key=;args=", None, 400, "bad binding path segment")):
        status, text = client.manage(method, path, body)
        assert status == expected and words in text, (method, path, body, status, text)


@pytest.mark.better
def test_a_malformed_request_is_answered_and_has_no_effect(connect10, name):
    client, queue = connect10(), name()
    path = queue_address(queue)
    client.manage("PUT", path)
    for attempt in ((None, None), ("PATCH", path), ("DELETE", path + "?if-empty=true"), ("DELETE", path + "/"),
                    ("DELETE", path, {"if_empty": True}), ("PUT", "/queues/%f"), ("PUT", "/queues/%ff"),
                    ("PUT", "/queues/" + "q" * 256), ("PUT", path, [1]), ("PUT", path, {"arguments": 1}),
                    ("PUT", path, {"arguments": {"a": decimal32(1)}}), ("GET", "/bindings?src=a&key="),
                    ("POST", "/bindings", {}), ("POST", "/bindings", binding("amq.direct", queue, "k" * 256)),
                    ("PUT", "/auth/tokens")):
        assert client.manage(*attempt)[0] == 400, attempt
    assert "'?'" in client.manage("PUT", queue_address(name()), {"arguments": {"x-queue-mode": b"\xff"}})[1]
    assert client.manage("GET", path)[0] == 200
    assert refused(client.manage, "PUT", path, "x" * 140_000).condition == "amqp:link:message-size-exceeded"


@pytest.mark.better
def test_replies_wait_for_credit_in_the_order_of_their_requests(connect10, name):
    client, path = connect10(), queue_address(name())
    replies, requests = client.receiver("/management", **PAIR), client.sender("/management", **PAIR)
    assert replies.proton.remote_properties == requests.proton.remote_properties == {"paired": True}
    for number, method in enumerate(("GET", "PUT", "WRONG", "GET")):
        requests.post(raw=request(number, method, path))
    client.sync()
    assert replies.poll() is None
    received = [(one.message.correlation_id, one.message.subject) for one in replies.drain(10)]
    assert received == list(enumerate(("404", "201", "400", "200")))
    replies.close()
    requests.post(raw=request(4, "DELETE", path))
    assert requests.ended().why == ("link", "amqp:precondition-failed")
    assert client.manage("GET", path)[0] == 200


@pytest.mark.better
def test_the_waiting_replies_of_a_connection_are_limited(connect10):
    client = connect10()

    def send_without_credit(count):
        session = client.session()
        session.receiver("/management", **PAIR)
        requests = session.sender("/management", **PAIR)
        for _ in range(count):
            requests.post(raw=request("i" * 120_000))
        client.sync()
        return requests

    first = send_without_credit(9)
    assert send_without_credit(1).ended().why == ("link", "amqp:resource-limit-exceeded")
    assert first.parent.close().condition is None
    assert send_without_credit(1).close().condition is None


def test_permissions_and_limits_apply(start_daemon, connect10):
    daemon = start_daemon(QUICK_HASHES)
    api = Api(daemon)
    api.add_user("app", rights=dict.fromkeys(EVERYTHING, "^app"))
    client = connect10(daemon.address, user="app", password="s3cret")
    assert client.manage("PUT", "/queues/app")[0] == 201
    for attempt in (("PUT", "/queues/q"), ("DELETE", "/queues/q"), ("DELETE", "/queues/q/messages"),
                    ("PUT", "/queues/app2", {"arguments": {"x-dead-letter-exchange": "x"}}),
                    ("PUT", "/exchanges/x"), ("DELETE", "/exchanges/x"), ("POST", "/bindings", binding("x", "app")),
                    ("GET", "/bindings?src=x&dstq=app&key="), ("DELETE", "/bindings/src=app;dstq=q;key=;args="),
                    ("DELETE", "/bindings/src=x;dstq=app;key=;args=a")):
        assert refused(client.manage, *attempt).why == ("session", UNAUTHORIZED), attempt
    api("PUT", "vhost-limits/%2F/max-queues", {"value": 1})
    assert client.manage("PUT", "/queues/app2")[0] == 403
    daemon.wait_log("management request failed: cannot declare queue 'app2'")
    assert client.manage("PUT", "/auth/tokens", b"s3cret") == (204, None)


def test_requests_wait_for_the_auth_service(start_daemon, connect10):
    with serve(lambda _, form: "deny" if form.get("name") == "secret" else "allow") as service:
        daemon = start_daemon(json.dumps({"auth": service.as_auth_service()}))
        client, other = (connect10(daemon.address, user="app") for _ in range(2))
        assert client.manage("PUT", "/queues/q")[0] == 201
        assert client.manage("POST", "/bindings", binding("amq.topic", "q", a=1))[0] == 204
        query = "/bindings?src=amq.topic&dstq=q&key="
        assert other.manage("DELETE", client.manage("GET", query)[1][0]["location"])[0] == 204
        assert client.manage("GET", query) == (200, [])
        assert refused(client.manage, "PUT", "/queues/secret").why == ("session", UNAUTHORIZED)


def test_a_new_token_applies_to_open_links(start_daemon, connect10, tmp_path):
    key = Key("one")
    daemon = start_daemon(json.dumps({"auth": key.settings(tmp_path)}))
    client = connect10(daemon.address, user="app", password=key.token())
    for queue in ("kept", "lost"):
        client.manage("PUT", queue_address(queue))
    kept = client.receiver("/queues/kept", 1)
    lost = client.session().receiver("/queues/lost", 1), client.session().sender("/exchanges/amq.fanout")
    narrower = key.token(scope="mq.read:*/kept mq.write:*/amq.default", groups="g" * 48_000)
    assert client.manage("PUT", "/auth/tokens", narrower.encode()) == (204, None)
    assert [link.ended().condition for link in lost] == [UNAUTHORIZED] * 2
    assert client.sender("/queues/kept").send(b"x") == ACCEPTED
    assert kept.receive().body == b"x"
    for token in ("nonsense", key.token(sub="other"), key.token(exp=1)):
        client = connect10(daemon.address, user="app", password=key.token())
        assert refused(client.manage, "PUT", "/auth/tokens", token.encode()).why == ("connection", UNAUTHORIZED)
