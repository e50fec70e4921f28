"""Listing, searching and restoring the messages of the queue leveret.discarded."""
import json
import subprocess

import pytest
from daemon import binary
from management import EVERYTHING, QUICK_HASHES, Api, eventually

CONFIG = QUICK_HASHES + """
discarded: {max_bytes: 64MiB}
limits: {paging_budget: 1MiB}
exchanges:
  - {name: events, type: topic}
  - {name: once, type: x-message-deduplication, arguments: {x-cache-size: 10}}
  - {name: later, type: x-delayed-message, arguments: {x-delayed-type: direct}}
queues:
  - {name: jobs, arguments: {x-max-priority: 5}}
  - {name: spare}
  - {name: short, arguments: {x-max-length: 2}}
  - {name: instant, arguments: {x-message-ttl: 0}}
  - {name: unique, arguments: {x-message-deduplication: true}}
  - {name: dying, arguments: {x-dead-letter-exchange: amq.direct, x-dead-letter-routing-key: dead}}
bindings:
  - {source: events, destination: jobs, routing_key: job.*}
  - {source: once, destination: unique}
"""
KEPT = "queues/%2F/leveret.discarded"


@pytest.fixture
def api(start_daemon):
    return Api(start_daemon(CONFIG))


@pytest.fixture
def client(api, connect):
    return connect(api.daemon.address).channel()


def await_kept(api, count):
    eventually(lambda: api("POST", "discarded/%2F/summary", {})["searched"] == count)


def purge(client, queue, count):
    client.await_ready(queue, count)
    client.call("queue.purge", queue=queue)


def restore(api, **options):
    """Returns the number of restored messages, and the problems."""
    result = api("POST", KEPT + ("/move" if "destination" in options else "/redrive"), options)
    return result["done"], [it["problem"] for it in result["destinations"] if "problem" in it]


def contents(api, queue):
    return [(it["exchange"], it["routing_key"], it["properties"], it["payload"])
            for it in api("POST", f"queues/%2F/{queue}/peek", {"count": 1000})["messages"]]


def ctl(api, *words, code=0):
    done = subprocess.run([binary().with_name("leveretctl"), "--data-dir", api.daemon.data, "-s", *words],
                          capture_output=True, text=True, timeout=120, check=False)
    assert done.returncode == code, done.stderr
    return done.stderr if code else [line.split("\t") for line in done.stdout.splitlines()]


def test_a_purged_backlog_comes_back_unchanged_and_survives_a_crash(api, client):
    for number in range(600):
        client.publish("events", f"job.{number}", b"x" * 6000, delivery_mode=2)
    client.publish("events", "job.urgent", b"!", delivery_mode=2, priority=4, expiration="3600000", user_id="guest",
                   headers={"tenant": "a", "x-discard-after": "May"})
    client.await_ready("jobs", 601)
    before = contents(api, "jobs")
    purge(client, "jobs", 601)
    await_kept(api, 601)
    assert restore(api, dry_run=True) == (601, []) and client.ready("jobs") == 0
    assert restore(api) == (601, [])
    api.kill_and_start()
    assert contents(api, "jobs") == before
    assert restore(api) == (0, [])


def test_a_message_stays_until_it_has_a_place(api, client):
    for body in (b"1", b"2", b"3", b"4", b"5"):
        client.publish("", "short", body)
    client.publish("events", "mail.new", b"mail")
    client.publish("", "spare", b"spare")
    client.await_ready("spare", 1)
    client.call("queue.delete", queue="spare")
    await_kept(api, 5)
    before = contents(api, "leveret.discarded")
    for dry_run in (True, False):
        assert restore(api, dry_run=dry_run) == (0, [
            "exchange 'events' has no matching binding", "queue 'short' is full", "queue 'spare' does not exist"])
    assert restore(api, destination="instant") == (0, ["queue 'instant' has no consumer, and the TTL is 0"])
    assert contents(api, "leveret.discarded") == before

    assert client.bodies("short") == ["4", "5"]
    client.bind(client.queue("spare", durable=True), "events", "mail.*")
    assert restore(api) == (4, ["queue 'short' is full"])
    assert client.bodies("short") == ["1", "2"] and sorted(client.bodies("spare")) == ["mail", "spare"]
    assert restore(api, destination="jobs") == (1, [])
    assert contents(api, "jobs") == [("", "short", {}, "3")]


def test_routing_again_reaches_all_queues_or_none(api, client):
    for body in (b"1", b"2", b"3"):
        client.publish("events", "job.new", body, headers={"CC": ["copy"]})
    purge(client, "jobs", 3)
    await_kept(api, 3)
    client.bind("short", "events", "copy")
    assert restore(api, route=True) == (2, ["queue 'short' is full"])
    assert client.bodies("short") == ["1", "2"]
    assert restore(api, route=True) == (1, [])
    assert client.bodies("jobs") == ["1", "2", "3"]


def test_deduplication_does_not_swallow_a_restored_message(api, client):
    client.publish("once", "", b"old", headers={"x-deduplication-header": "a"})
    purge(client, "unique", 1)
    await_kept(api, 1)
    client.publish("", "unique", b"new", headers={"x-deduplication-header": "a"})
    client.await_ready("unique", 1)
    assert restore(api) == (0, ["queue 'unique' has a message with the same deduplication value"])
    assert client.bodies("unique") == ["new"]
    assert restore(api, route=True) == (1, [])
    assert client.bodies("unique") == ["old"]


def test_a_lost_dead_letter_returns_to_its_queue_or_goes_to_another(api, client):
    for body in (b"1", b"2"):
        client.publish("", "dying", body)
        client.reject(client.get_soon("dying", no_ack=False).delivery_tag, requeue=False)
    await_kept(api, 2)
    assert restore(api, count=1) == restore(api, destination="spare") == (1, [])
    assert [it[:2] for it in contents(api, "dying") + contents(api, "spare")] == [("", "dying")] * 2


def test_a_message_whose_delay_has_ended_is_not_delayed_again(api, client):
    client.publish("later", "key", b"due", headers={"x-delay": 1})
    await_kept(api, 1)
    client.bind("spare", "later", "key")
    assert ctl(api, "restore_discarded") == [["spare", "1"]]


def test_leveretctl_lists_searches_and_restores(api, client):
    for number in range(3):
        client.publish("", "jobs", json.dumps({"order": number}).encode())
    client.publish("", "nowhere", b"lost")
    purge(client, "jobs", 3)
    await_kept(api, 4)
    assert ctl(api, "list_discarded") == [["purged", "queue", "jobs", "3", "36"],
                                          ["unroutable", "exchange", "amq.default", "1", "4"]]
    assert [it[-1] for it in ctl(api, "peek_discarded", "--source", "amq.default")] == ["lost"]
    [found] = ctl(api, "find", "body.order = 1")
    assert found[:2] + found[5:7] == ["leveret.discarded", "discarded", "purged", "jobs"]
    [shown] = api("POST", KEPT + "/peek", {"filter": {"rule": "body.order = 1"}})["messages"]
    assert shown["discard"]["user"] == "guest"
    assert shown["discard"]["time_ms"] == 1000 * shown["properties"]["headers"]["x-discard-time"]

    assert "must be one of" in ctl(api, "restore_discarded", "--reason", "purge", code=69)
    assert "invalid rule" in ctl(api, "restore_discarded", "--rule", "", code=69)
    assert ctl(api, "restore_discarded", "--source", "") == []
    assert "has no --reason" in ctl(api, "remove_messages", "leveret.discarded", "--reason", "purged", code=64)
    assert ctl(api, "restore_discarded", "--rule", "body.order = 1", "--to", "spare") == [["spare", "1"]]
    assert "Could not restore 1 message: exchange 'amq.default'" in ctl(api, "restore_discarded", code=69)
    assert client.ready("jobs") == 2


def test_only_administrators_reach_discarded_messages(api, client):
    client.publish("events", "nobody", b"secret")
    await_kept(api, 1)
    user = api.add_user("ann", "monitoring")
    for path in ("discarded/%2F/summary", KEPT + "/peek", KEPT + "/redrive"):
        assert user.send("POST", path, {})[0] == 401
    step = user("POST", "find/%2F", {"rule": "size > 0", "cursor": "leveret.discarded/0/0/0/9"})
    assert step["messages"] == [] and step["skipped"][0]["queue"] == "leveret.discarded"
    eventually(lambda: [it.get("kept") for it in api("GET", "attention") if it["loss"]] == [True])
    assert [it.get("kept") for it in user("GET", "attention") if it["loss"]] == [None]
    assert api.send("POST", "queues/%2F/jobs/copy", {"destination": "leveret.discarded"})[0] == 400
    limited = api.add_user("bob", "administrator", EVERYTHING | {"write": "^amq"})
    client.bind("jobs", "events", "nobody")
    assert restore(limited) == (0, ["exchange 'events' needs a write permission that the user lacks"])


def test_a_queue_that_only_has_the_name_is_not_restored(start_daemon):
    api = Api(start_daemon(QUICK_HASHES))
    api("PUT", KEPT, {"durable": True})
    assert "does not keep discarded messages" in ctl(api, "restore_discarded", code=69)
    assert api.send("POST", KEPT + "/redrive", {"route": True})[0] == 400


def test_a_missing_vhost_is_named(api):
    for words in (["list_discarded"], ["find", "a = 1"]):
        assert "No vhost 'missing'" in ctl(api, "-p", "missing", *words, code=69)
