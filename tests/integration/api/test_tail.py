"""Live samples of an exchange, through the HTTP API and `leveretctl tail`."""
import json
import signal
import subprocess

import pytest
from daemon import binary
from management import EVERYTHING, QUICK_HASHES, Api, eventually

CONFIG = QUICK_HASHES + """
event_exchange: true
exchanges: [{name: x, type: topic}]
queues: [a, b]
bindings: [{source: x, destination: a, routing_key: k}, {source: x, destination: b, routing_key: k}]
"""


class Tail:
    def __init__(self, api, exchange="x", **body):
        self.api, self.path = api, f"exchanges/%2F/{exchange}/tails"
        self.path += "/" + api("POST", self.path, body)["id"]
        self.messages, self.skipped = [], False

    def poll(self):
        batch = self.api("GET", self.path)
        self.messages += batch["messages"]
        self.skipped |= batch["skipped"]
        return self

    def take(self, count):
        eventually(lambda: len(self.poll().messages) >= count)
        taken, self.messages = self.messages, []
        return taken


@pytest.fixture
def api(start_daemon):
    return Api(start_daemon(CONFIG))


@pytest.fixture
def publisher(api, connect):
    return connect(api.daemon.address).channel()


def test_a_tail_shows_each_way_into_an_exchange_and_changes_no_route(api, publisher):
    publisher.bind_exchange("x", "amq.fanout")
    publisher.queue("dies", arguments={"x-max-length": 0, "x-dead-letter-exchange": "x"})
    publisher.publish("x", "k", b"fills the route cache")
    publisher.await_ready("a", 1)
    tail = Tail(api)
    for exchange, key, shown in (("x", "k", ("x", ["a", "b"])), ("x", "k", ("x", ["a", "b"])),
                                 ("amq.fanout", "k", ("amq.fanout", ["a", "b"])), ("", "dies", ("x", []))):
        publisher.publish(exchange, key)
        assert [(it["exchange"], it["queues"]) for it in tail.take(1)] == [shown]
    publisher.publish("amq.direct", "elsewhere")
    publisher.publish("x", "typo", "€".encode() * 100_000, mandatory=True)
    publisher.wait("basic.return")
    assert [(it["payload"], it["payload_bytes"]) for it in tail.take(1)] == [("€" * 1365, 300_000)]
    publisher.await_ready("a", 4)

    events = Tail(api, "amq.rabbitmq.event", rule="name = 'x'")
    publisher.call("exchange.delete", exchange="x")
    assert api.send("GET", tail.path)[0] == 410
    assert [it["routing_key"] for it in events.take(1)] == ["exchange.deleted"]


def test_a_full_tail_skips_messages_and_then_goes_on(api, publisher):
    tail = Tail(api)
    # Large bodies would make the answer slow under a sanitizer, and the tail expire.
    for _ in range(800):
        publisher.publish("x", "k", b"m")
    publisher.await_ready("a", 800)
    eventually(lambda: tail.poll().skipped)
    assert 300 < len(tail.take(1)) < 600
    eventually(lambda: publisher.publish("x", "k") or tail.poll().messages)


def test_a_tail_follows_the_permissions_of_its_user(api, publisher):
    def allow_topics(pattern):
        api("PUT", "topic-permissions/%2F/ann", {"exchange": "x", "write": "", "read": pattern})

    ann = api.add_user("ann", "management")
    assert ann.send("POST", "exchanges/%2F/amq.default/tails")[0] == 401
    allow_topics("^public")
    tail = Tail(ann)
    assert api.send("GET", tail.path)[0] == 410
    for key in ("secret", "public.old", "public.new"):
        publisher.publish("x", key)
    publisher.sync()
    allow_topics("^public.new")
    assert [it["routing_key"] for it in tail.take(1)] == ["public.new"]
    api("PUT", "permissions/%2F/ann", EVERYTHING | {"read": "^amq"})
    assert ann.send("GET", tail.path.replace("/x/", "/amq.topic/"))[0] == 410
    assert ann.send("GET", tail.path)[0] == ann.send("POST", "exchanges/%2F/x/tails")[0] == 401


def test_tails_are_limited_and_end_without_their_client(api):
    for body in ({"rule": "a >"}, {"rule": ""}, {"rules": "a > 1"}):
        assert api.send("POST", "exchanges/%2F/x/tails", body)[0] == 400
    assert api.send("POST", "exchanges/%2F/missing/tails")[0] == 404
    polled, abandoned, *_ = (Tail(api) for _ in range(8))
    assert api.send("POST", "exchanges/%2F/x/tails")[0] == 429
    eventually(lambda: polled.poll() and api.send("POST", "exchanges/%2F/x/tails")[0] == 201)
    assert api.send("GET", abandoned.path)[0] == 410
    api("DELETE", polled.path)


def test_leveretctl_prints_the_matching_messages(api, publisher):
    def start(*options):
        process = subprocess.Popen([binary().with_name("leveretctl"), "--data-dir", api.daemon.data, "tail", "x",
                                    *options], stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
        assert process.stderr.readline().startswith("Watching exchange 'x'")
        return process

    plain, filtered = start(), start("--rule", "body.total > 100", "--count", "1", "--formatter", "json")
    publisher.publish("x", "typo", b"\x1b[2J\n")
    publisher.publish("x", "k", b'{"total":120}', type="order")
    assert json.loads(filtered.communicate(timeout=60)[0])["properties"] == {"type": "order"}
    first, second = plain.stdout.readline(), plain.stdout.readline()
    plain.send_signal(signal.SIGTERM)
    plain.communicate(timeout=60)
    assert "typo -> (no queue)" in first and "\x1b" not in first
    assert second.endswith('  k -> a, b  {"total":120}\n')
    assert plain.returncode == filtered.returncode == 0
    eventually(lambda: api.daemon.output().count("DELETE /api/exchanges/%2F/x/tails/") == 2)
