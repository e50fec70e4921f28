"""What an operator sees of AMQP 1.0: the API, metrics, events, leveretctl and migrate."""
import base64
import subprocess
from urllib.parse import quote

import pytest
from amqp10_wire import ACCEPTED, refused, section
from daemon import binary
from management import QUICK_HASHES, Api, eventually
from migration_tools import Brokers


@pytest.fixture
def api(start_daemon):
    return Api(start_daemon(QUICK_HASHES + "queues: [q]\nevent_exchange: true"))


def ctl(api, *words, name="leveretctl"):
    command = [name, "--data-dir", api.daemon.data, "--silent", *words]
    return subprocess.run(command, executable=binary().with_name("leveretctl"), stdout=subprocess.PIPE, text=True,
                          timeout=120, check=False).stdout


def test_a_connection_shows_its_sessions_and_links(api, connect, connect10):
    connect(api.daemon.address)
    client = connect10(api.daemon.address, user=None, container="till-7", properties={"connection_name": "till"})
    client.sender("/queues/q", name="sales").send_all([b"1", b"2"])
    client.sender(None, name="relay", settled=True)
    client.receiver("/queues/q", 5, name="printer", filters={"amqp:sql-filter": "n IS NULL"}).take(2)
    client.session()

    [listed] = [it for it in api("GET", "connections/") if "container_id" in it]
    assert listed.items() >= {"protocol": "AMQP 1-0", "container_id": "till-7", "user": "guest", "channels": 2,
                              "auth_mechanism": "ANONYMOUS", "client_properties": {"connection_name": "till"}}.items()
    assert [len(api("GET", f"connections?protocol={name}")) for name in ("amqp", "amqp10")] == [2, 1]
    path = "connections/" + quote(listed["name"])
    busy, idle = api("GET", path + "/sessions")
    assert busy.items() >= {"channel_number": 0, "handle_max": 4095, "next_incoming_id": 2,
                            "outgoing_unsettled_deliveries": 2}.items()
    assert (idle["incoming_links"], idle["outgoing_links"]) == ([], [])
    keys = "link_name", "target_address", "snd_settle_mode", "delivery_count", "unconfirmed_messages"
    assert [[link[key] for key in keys] for link in busy["incoming_links"]] == [
        ["sales", "/queues/q", "unsettled", 2, 0], ["relay", None, "settled", 0, 0]]
    assert busy["outgoing_links"] == [{
        "handle": 2, "link_name": "printer", "source_address": "/queues/q", "queue_name": "q", "send_settled": False,
        "max_message_size": "unlimited", "delivery_count": 2, "credit": 3,
        "filter": [{"name": "amqp:sql-filter", "descriptor": "amqp:sql-filter", "value": "n IS NULL"}]}]
    assert api.add_user("tenant", "management").send("GET", path + "/sessions")[0] == 401

    [consumer] = api("GET", "consumers")
    assert (consumer["credit"], consumer["messages_unacknowledged"]) == (3, 2)
    assert api("GET", "channels/" + quote(consumer["channel_details"]["name"]))["consumer_count"] == 1
    assert ctl(api, "list_consumers", "queue_name", "credit") == "q\t3\n"
    printed = ctl(api, "list_connections", "container_id", "client_properties", name="rabbitmqctl")
    assert 'till-7\t[{"connection_name","till"}]' in printed and '\t{"product":' in printed

    assert api.send("DELETE", path, **{"X-Reason": "closing time"})[0] == 204
    assert client.ended().scope == "connection" and "closing time" in client.ended().description
    eventually(lambda: api("GET", "queues/%2F/q")["messages_ready"] == 2)


def test_metrics_and_events_name_the_protocol(api, connect, connect10):
    watcher = connect(api.daemon.address).channel()
    watcher.bind(watcher.queue("events"), "amq.rabbitmq.event", "#")
    watcher.consume("events", no_ack=True)
    refused(connect10, api.daemon.address, password="wrong")
    client = connect10(api.daemon.address, container="till-7")
    client.sender("/queues/q").send_all([b"1", b"2"])
    client.receiver("/queues/q")
    expected = {"global_messages_received_total": 2, "global_messages_confirmed_total": 2, "global_publishers": 1,
                "global_consumers": 1, "auth_attempts_succeeded_total": 1, "auth_attempts_failed_total": 1,
                "message_size_bytes_count": 2}
    samples = {f'rabbitmq_{name}{{protocol="amqp10"}}': value for name, value in expected.items()}
    samples['rabbitmq_global_messages_received_total{protocol="amqp091"}'] = 0
    eventually(lambda: api.metrics().items() >= samples.items())
    client.close()

    awaited = {("user.authentication.failure", "protocol", "AMQP 1-0"), ("connection.created", "protocol", "AMQP 1-0"),
               ("connection.closed", "container_id", "till-7"), ("consumer.created", "queue", "q"),
               ("consumer.deleted", "queue", "q"), ("channel.closed", "user", "guest")}
    while awaited:
        event = watcher.delivery()
        awaited -= {(event.routing_key, key, str(value)) for key, value in event.properties["headers"].items()}


def test_why_names_a_consumer_without_credit(api, connect10):
    client = connect10(api.daemon.address, container="till-7")
    assert client.sender("/queues/q").send() == ACCEPTED
    receiver = client.receiver("/queues/q")
    reason = ctl(api, "why", "q")
    assert "till-7" in reason and "has no link credit left" in reason
    receiver.flow(1).receive()
    assert "link credit" not in ctl(api, "why", "q")
    assert client.sender("/queues/q").send() == ACCEPTED
    assert "1 unacked message (no link credit left)" in ctl(api, "why", "q")


def test_a_message_is_readable_and_keeps_rabbitmqs_payload(api, connect10):
    sender = connect10(api.daemon.address).sender("/queues/q")
    sender.send_all(["größer", {"items": [1, None]}, b"plain"], subject="sale")
    api("POST", "exchanges/%2F/amq.default/publish",
        {"routing_key": "q", "properties": {"type": "amqp-1.0"}, "payload": "\0Sw", "payload_encoding": "string"})
    messages = api("POST", "queues/%2F/q/peek", {"count": 4})["messages"]
    assert [it.get("payload_text") for it in messages] == ["größer", '{"items":[1,null]}', None, None]
    assert [it.get("amqp10_properties", {}).get("subject") for it in messages] == ["sale"] * 3 + [None]
    assert base64.b64decode(messages[0]["payload"]) == section("value", "größer") and messages[2]["payload"] == "plain"
    [got] = api("POST", "queues/%2F/q/get",
                {"count": 1, "ackmode": "ack_requeue_true", "encoding": "auto", "truncate": 3})
    assert (got["payload_text"], got["amqp10_properties"]["subject"]) == ("gr", "sale")


def test_migrate_accepts_these_clients_and_says_that_it_converts(start_daemon, connect, connect10, tmp_path, request):
    brokers = Brokers(start_daemon, connect, tmp_path)
    request.addfinalizer(brokers.kill_commands)
    connect10(brokers.old.daemon.address)
    assert "converted to AMQP 0-9-1" in brokers.run("--dry-run")
    brokers.new.daemon.reload(QUICK_HASHES + "amqp10: off", "configuration reloaded")
    assert "turned off in Leveret" in brokers.run("--dry-run", code=65)


def test_a_queue_without_a_type_looks_the_same_everywhere(api, connect, connect10):
    client = connect10(api.daemon.address)
    for expected in (201, 200):
        status, queue = client.manage("PUT", "/queues/untyped", {})
        assert status == expected
        assert queue["arguments"] == api("GET", "queues/%2F/untyped")["arguments"] == {"x-queue-type": "classic"}
    assert connect(api.daemon.address).channel().call("queue.declare", queue="untyped", durable=True).queue == "untyped"
