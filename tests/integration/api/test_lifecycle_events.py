"""Lifecycle events, as the audit log writes them at level debug."""
import contextlib
import itertools
import json
import re
import subprocess

import pytest
from amqp_wire import ClosedByBroker
from management import EVERYTHING, QUICK_HASHES, Api, eventually

AUDITED = QUICK_HASHES + "logging: {areas: {audit: debug}}\nlimits: {disk_free_limit: 0}\n"
MARKERS = itertools.count()


def logged(daemon):
    return [(name, json.loads(fields)) for name, fields in re.findall(r"audit: (\w+\.\w+) (\{.*)", daemon.output())]


def events_so_far(daemon):
    """Events arrive in order, so all earlier ones are in the log once that of a new exchange is."""
    marker = f"marker{next(MARKERS)}"
    Api(daemon)("PUT", f"exchanges/%2F/{marker}", {"durable": False})
    eventually(lambda: any(fields.get("name") == marker for _, fields in logged(daemon)))
    return [event for event in logged(daemon) if not event[1].get("name", "").startswith("marker")]


def test_each_object_of_a_client_is_created_and_deleted_once(start_daemon, connect):
    daemon = start_daemon(AUDITED)
    connection = connect(daemon.address)
    channel = connection.channel()
    for _ in range(2):
        channel.exchange("x", "topic", auto_delete=True)
        channel.queue('q"\t', exclusive=True)
        channel.bind('q"\t', "x", "a.#")
    channel.consume('q"\t', "worker")
    connection.close()
    events = events_so_far(daemon)
    assert [name for name, _ in events] == [
        "connection.created", "channel.created", "exchange.created", "queue.created", "binding.created",
        "consumer.created", "consumer.deleted", "channel.closed", "connection.closed", "binding.deleted",
        "queue.deleted", "exchange.deleted"]
    fields = dict(events)
    assert fields["consumer.created"].items() >= {"user": "guest", "queue": 'q"\t', "consumer_tag": "worker"}.items()
    assert fields["binding.deleted"].items() >= {"vhost": "/", "source": "x", "routing_key": "a.#"}.items()


def test_users_and_policies_have_events_without_secrets(start_daemon):
    daemon = start_daemon(AUDITED)
    api = Api(daemon)
    api("PUT", "vhosts/shop")
    api("PUT", "users/ann", {"password": "s3cret", "tags": ""})
    api("PUT", "users/ann", {"password": "other-s3cret", "tags": "monitoring"})
    password_hash = api("GET", "users/ann")["password_hash"]
    api("PUT", "permissions/shop/ann", EVERYTHING)
    api("PUT", "policies/%2F/short", {"pattern": "^q", "definition": {"max-length": 5}})
    api("DELETE", "policies/%2F/short")
    api("DELETE", "users/ann")
    events = [event for event in events_so_far(daemon) if event[1].get("user") != "guest"]
    assert [name for name, _ in events] == [
        "vhost.created", "user.created", "user.changed", "permission.set", "policy.set", "policy.cleared",
        "user.deleted", "permission.cleared"]
    assert dict(events)["policy.set"]["definition"] == {"max-length": 5}
    assert "s3cret" not in daemon.output() and password_hash not in daemon.output()


def test_a_start_has_no_events_and_a_reload_only_those_of_its_changes(start_daemon):
    users = "users: [{name: guest, password: guest, tags: [administrator]}]\n" \
            "permissions: [{user: guest, configure: '.*', write: '.*', read: '.*'}]\n"
    daemon = start_daemon(AUDITED + users + "queues: [old]\n")
    daemon.reload(AUDITED + users + "queues: [old, new]\n", "configuration reloaded")
    assert [(name, fields["name"]) for name, fields in events_so_far(daemon)] == [("queue.created", "new")]


def test_no_event_is_logged_by_default(start_daemon, connect):
    daemon = start_daemon(QUICK_HASHES + "logging: {level: debug}\n")
    connect(daemon.address).channel().queue("q")
    Api(daemon)("PUT", "vhosts/shop")
    daemon.wait_log("PUT /api/vhosts/shop: 201")
    assert logged(daemon) == []


@pytest.fixture
def daemon_on_small_disk(start_daemon):
    daemon = start_daemon(AUDITED)
    daemon.stop()
    if subprocess.run(["mount", "-t", "tmpfs", "-o", "size=8m", "tmpfs", daemon.data], capture_output=True).returncode:
        daemon.start()
        pytest.skip("may not mount a file system")
    yield daemon.start()
    subprocess.run(["umount", "--lazy", daemon.data], check=True)


def test_a_change_that_is_rolled_back_has_no_event(daemon_on_small_disk, connect):
    daemon = daemon_on_small_disk
    channel = connect(daemon.address).channel()
    filler = daemon.data / "filler"
    with filler.open("wb", buffering=0) as file, contextlib.suppress(OSError):
        while file.write(bytes(4096)):
            pass
    stored = []
    with pytest.raises(ClosedByBroker):
        for number in range(1000):
            stored.append(channel.queue(f"q{number}", durable=True, arguments={"x-dead-letter-exchange": "k" * 250}))
    filler.unlink()
    assert [(name, fields["name"]) for name, fields in events_so_far(daemon) if name.startswith("queue.")] == [
        ("queue.created", name) for name in stored]
