"""The exchange amq.rabbitmq.event: how it is turned on, and what it carries."""
import subprocess

import pytest
from amqp_wire import ClosedByBroker
from conf_broker import check_config, conf_broker
from daemon import binary
from management import EVERYTHING, QUICK_HASHES, Api

EVENTS = "amq.rabbitmq.event"
ENABLED = QUICK_HASHES + "event_exchange: true\n"
ACTOR = "user_who_performed_action"


def listen(channel, key="#"):
    """Returns a function that reads events up to the given routing key, and returns their headers by key."""
    channel.consume(channel.queue("events", exclusive=True), no_ack=True)
    channel.bind("events", EVENTS, key)

    def read_until(last):
        seen = {}
        while last not in seen:
            event = channel.delivery()
            assert (event.body, event.properties["delivery_mode"]) == (b"", 2)
            seen[event.routing_key] = event.properties["headers"]
        return seen
    return read_until


def test_the_events_of_a_client_in_another_vhost_name_its_user(start_daemon, connect):
    api = Api(start_daemon(ENABLED))
    api("PUT", "vhosts/shop")
    api.add_user("ann")
    api("PUT", "permissions/shop/ann", EVERYTHING)
    read_until = listen(connect(api.daemon.address).channel())
    client = connect(api.daemon.address, user="ann", password="s3cret", vhost="shop")
    channel = client.channel(7)
    channel.exchange("x", "fanout", auto_delete=True)
    channel.bind(channel.queue("q", exclusive=True, arguments={"note": "n" * 125_000}), "x", "k")
    channel.consume("q", "worker", no_ack=True)
    client.close()
    seen = read_until("exchange.deleted")
    assert seen.pop("user.authentication.success")["peer_host"] == "127.0.0.1"
    assert len(seen) == 12
    assert {(it["vhost"], it[ACTOR]) for it in seen.values()} == {("shop", "ann")}
    assert seen["channel.created"].items() >= {"number": 7, "connection": seen["connection.closed"]["pid"]}.items()
    assert seen["consumer.deleted"].items() >= {"channel": seen["channel.closed"]["pid"], "ack_required": False}.items()
    assert seen["binding.created"].items() >= {"source_name": "x", "destination_kind": "queue"}.items()
    assert seen["queue.created"]["truncated"] and "arguments" not in seen["queue.created"]


def test_administration_has_events_without_secrets(start_daemon, connect):
    api = Api(start_daemon(ENABLED))
    read_until = listen(connect(api.daemon.address).channel())
    api.add_user("ann", "monitoring")
    api("PUT", "users/ann", {"password": "new-s3cret", "tags": "monitoring"})
    api("PUT", "topic-permissions/%2F/ann", {"exchange": "amq.topic", "write": "", "read": ""})
    with pytest.raises(ClosedByBroker):
        connect(api.daemon.address, user="ann", password="s3cret")
    api("DELETE", "users/ann")
    api("PUT", "global-parameters/key", {"value": "s3cret"})
    api("POST", "definitions", {"vhosts": [{"name": "v"}], "queues": [{"name": "q", "vhost": "v"}]})
    api("PUT", "vhost-limits/v/max-queues", {"value": 3})
    api("DELETE", "vhosts/v")
    seen = read_until("vhost.deleted")
    assert "s3cret" not in str(seen)
    assert seen.pop("user.authentication.failure")["name"] == "ann"
    assert {key for key, it in seen.items() if it[ACTOR] == "guest"} >= {
        "user.created", "user.tags.set", "user.password.changed", "user.deleted", "permission.created",
        "permission.deleted", "topic.permission.created", "topic.permission.deleted", "parameter.set",
        "vhost.created", "vhost.limits.set", "queue.created", "queue.deleted", "vhost.deleted"}


def test_an_alarm_has_events(start_daemon, connect):
    daemon = start_daemon(ENABLED)
    read_until = listen(connect(daemon.address).channel(), "alarm.*")
    for limits, key in (("limits: {disk_free_limit: 1000000GB}\n", "alarm.set"), ("", "alarm.cleared")):
        daemon.reload(ENABLED + limits, "configuration reloaded")
        assert read_until(key)[key]["source"] == "disk"


def test_the_exchange_is_protected_and_keeps_its_bindings_across_a_crash(start_daemon, connect):
    api = Api(start_daemon(ENABLED + "queues: [filed, imported]\n"
                           f"bindings: [{{source: {EVENTS}, destination: filed, routing_key: vhost.*}}]\n"))
    api("POST", "definitions/%2F",
        {"bindings": [{"source": EVENTS, "destination": "imported", "routing_key": "vhost.*"}]})
    api.kill_and_start()
    api("PUT", "vhosts/shop")
    channel = connect(api.daemon.address).channel()
    assert [channel.get_soon(queue).routing_key for queue in ("filed", "imported")] == ["vhost.created"] * 2
    channel.publish(EVENTS, "vhost.created")
    channel.closed_with(403, method="basic.publish")
    assert api.send("GET", f"exchanges/shop/{EVENTS}")[0] == 404
    blind = api.add_user("ann", "management", EVERYTHING | {"read": "^filed$"})
    assert blind.send("POST", f"bindings/%2F/e/{EVENTS}/q/filed", {"routing_key": "#"})[0] == 401


def test_rabbitmq_plugins_switches_the_exchange(tmp_path, monkeypatch):
    monkeypatch.setenv("RABBITMQ_ENABLED_PLUGINS_FILE", str(tmp_path / "enabled_plugins"))
    for command, status in (("enable", 200), ("disable", 404)):
        subprocess.run(["rabbitmq-plugins", command, "--offline", "rabbitmq_event_exchange"],
                       executable=binary().with_name("leveretctl"), timeout=60, check=True)
        with conf_broker(tmp_path, "event_exchange.vhost = audit\n") as broker:
            assert ("vhost 'audit' does not exist" if status == 200 else "have no effect") in broker.log
            broker.request("vhosts/audit", method="PUT")
            assert broker.request(f"exchanges/audit/{EVENTS}").status == status
    code, output = check_config(tmp_path, "event_exchange.protocol = amqp_1_0\n")
    assert code == 1 and "amqp_0_9_1" in output


def test_limits_updates_and_links_have_the_headers_of_rabbitmq(start_daemon, connect):
    api = Api(start_daemon(ENABLED))
    read_until = listen(connect(api.daemon.address).channel())
    api("PUT", "vhosts/v")
    api("PUT", "operator-policies/v/o", {"pattern": "q", "definition": {"max-length": 1}, "apply-to": "queues"})
    api("PUT", "parameters/federation-upstream/v/u", {"value": {"uri": "amqp://"}})
    shovel = {"src-uri": "amqp://", "src-queue": "a", "dest-uri": "amqp://", "dest-queue": "b"}
    policy = {"pattern": "^amq.topic$", "definition": {"federation-upstream": "u"}}
    for path, body, key, headers in [
        ("vhosts/v", {"description": "d"}, "vhost.updated", {"name": "v", "description": "d"}),
        ("user-limits/guest/max-channels", {"value": 99}, "user.limits.set", {"username": "guest", "max-channels": 99}),
        ("user-limits/guest/max-channels", None, "user.limits.cleared", {"name": "limits"}),
        ("operator-policies/v/o", None, "operator.policy.cleared", {"name": "o", "vhost": "v"}),
        ("parameters/shovel/v/s", {"value": shovel}, "shovel.worker.status", {"status": "starting", "src_queue": "a"}),
        ("parameters/shovel/v/s", None, "shovel.worker.removed", {"name": "s", "vhost": "v"}),
        ("policies/v/p", policy, "federation.link.status", {"status": "starting", "exchange": "amq.topic"}),
        ("policies/v/p", None, "federation.link.removed", {"upstream": "u", "type": "exchange"}),
    ]:
        api("PUT" if body else "DELETE", path, body)
        assert read_until(key)[key].items() >= headers.items()
