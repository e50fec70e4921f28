"""The limit max_bytes blocks the publishers of one vhost, and lets its workers drain it."""
import contextlib
import subprocess
from concurrent.futures import ThreadPoolExecutor

import pytest
from all_protocols import configuration, start_node  # noqa: F401
from amqp10_wire import ACCEPTED
from daemon import binary
from limit_tools import expect_blocked, keep, publish_many
from management import eventually
from shovel_tools import await_state, put_shovel

# ruff: noqa: F811

pytestmark = pytest.mark.better

LIMIT = 1_000_000
ALLOWANCE = 2 * 2**20
REASON = f"vhost '/' has reached its limit max_bytes of {LIMIT} bytes"
JOB = bytes(LIMIT // 10)


def vhosts(limit="1MB"):
    return {"vhosts": [{"name": "/", "limits": {"max_bytes": limit}}, "other"]}


def size(api):
    return api("GET", "vhosts/%2F")["message_bytes"]


def ctl(node, *words):
    return subprocess.run([binary().with_name("leveretctl"), "--data-dir", node.daemon.data, *words],
                          capture_output=True, text=True, check=True).stdout


def await_full(api):
    eventually(lambda: "vhost_full" in [it["trouble"] for it in api("GET", "attention")])


@pytest.fixture
def full(start_node):
    """A broker whose queue `jobs` fills the vhost with ten messages."""
    node = start_node(**vhosts())
    channel = node.amqp()
    keep(channel, "results")
    publish_many(channel, "", keep(channel, "jobs"), JOB, 10)
    expect_blocked(channel, REASON)
    return node


def test_fast_publishers_stop_at_the_limit_and_lose_nothing(start_node):
    node = start_node(**vhosts())
    queues, reader = [keep(node.amqp(), f"q{n}") for n in range(4)], node.amqp()
    for queue in queues[:2]:
        reader.bind(queue, "amq.fanout")
    routes = [("amq.fanout", ""), ("", "q2"), ("", "q3"), ("", "q3")]
    with ThreadPoolExecutor(4) as pool:
        sent = [pool.submit(publish_many, node.amqp(), *route, bytes(10_000), 300) for route in routes]
        eventually(lambda: [it["state"] for it in node.api("GET", "connections")].count("blocked") == 4)
        reached = size(node.api)
        bystander = node.amqp(vhost="other")
        publish_many(bystander, "", keep(bystander, "q"), JOB, 20)
        for queue in queues:
            reader.consume(queue, no_ack=True)
        reader.deliveries(1500, timeout=60)
    assert [it.result() for it in sent] == [None] * 4
    assert LIMIT <= reached <= LIMIT + 10 * 10_000


def test_it_holds_after_a_restart_and_follows_reloads(full):
    full.api.kill_and_start()
    channel = full.amqp()
    channel.call("confirm.select")
    channel.publish("", "jobs", JOB)
    expect_blocked(channel, REASON)
    full.daemon.reload(configuration(**vhosts(LIMIT - 1)), "configuration reloaded")
    assert size(full.api) == LIMIT
    full.daemon.reload(configuration(**vhosts(LIMIT + 1)), "configuration reloaded")
    channel.connection.wait(0, "connection.unblocked")
    channel.wait("basic.ack")
    channel.publish("", "jobs", JOB)
    channel.connection.wait(0, "connection.blocked")
    full.daemon.reload(configuration(**vhosts(-1)), "configuration reloaded")
    channel.connection.wait(0, "connection.unblocked")
    channel.wait("basic.ack")


def test_a_reload_warns_of_it_and_a_vhost_that_leaves_the_file_keeps_it(start_node):
    node = start_node()
    channel = node.amqp()
    publish_many(channel, "", keep(channel, "q"), JOB, 10)
    node.daemon.write_config(configuration(**vhosts()))
    assert "its publishers will be blocked" in ctl(node, "reload")
    node.daemon.reload(configuration(vhosts=["other"]), "configuration reloaded")
    node.api.kill_and_start()
    assert node.api("GET", "vhost-limits") == [{"vhost": "/", "value": {"max-bytes": LIMIT}}]
    assert node.api("GET", "vhosts/%2F")["tags"] == []


@pytest.mark.parametrize("style", ["confirm", "transaction", "get", "batch", "ack first", "reject"])
def test_a_worker_with_larger_results_drains_it(full, style):
    channel = full.amqp()
    channel.call("tx.select" if style == "transaction" else "confirm.select")
    gets = style in ("get", "ack first")
    if not gets:
        channel.call("basic.qos", prefetch_count=10 if style == "batch" else 1)
        channel.consume("jobs")
    for _ in range(10):
        tag = (channel.get("jobs", no_ack=False) if gets else channel.delivery()).delivery_tag
        if style == "ack first":
            channel.ack(tag)
        for _ in range(3):
            channel.publish("", "results", JOB * 2)
            channel.call("tx.commit") if style == "transaction" else channel.wait("basic.ack")
        if style == "reject":
            channel.reject(tag, requeue=False)
        elif style not in ("batch", "ack first"):
            channel.ack(tag)
        if style == "transaction":
            channel.call("tx.commit")
    assert (channel.ready("jobs"), channel.ready("results")) == (0, 30)


def test_blocked_publishers_can_become_workers(full):
    channel = full.amqp()
    channel.publish("", "results", b"ready")
    expect_blocked(channel, REASON)
    channel.call("basic.qos", prefetch_count=1)
    channel.consume("jobs")
    channel.delivery()
    channel.call("confirm.select")
    channel.publish("", "results", b"done")
    channel.wait("basic.ack")

    stomp = full.stomp().send("SEND", b"ready", destination="/amq/queue/results")
    stomp.subscribe("/amq/queue/jobs", ack="client", **{"prefetch-count": 1}).message()
    stomp.publish("/amq/queue/results", "done")

    client = full.amqp10()
    sender = client.sender("/queues/results")
    job = client.receiver("/queues/jobs", 1).receive()
    assert sender.send(b"done") == ACCEPTED
    job.accept()

    mqtt = full.mqtt("worker")
    mqtt.send_publish("status", qos=0)
    mqtt.subscribe("jobs")
    channel.publish("amq.topic", "jobs")
    mqtt.receive(ack=False)
    mqtt.publish("status")


def test_holding_or_requeueing_a_message_gains_one_allowance(full):
    channel = full.amqp()
    channel.call("basic.qos", prefetch_count=1)
    channel.consume("jobs")
    channel.call("confirm.select")
    for _ in range(ALLOWANCE // len(JOB) + 1):
        tag = channel.delivery().delivery_tag
        channel.publish("", "results", JOB)
        channel.wait("basic.ack")
        channel.nack(tag)
    channel.delivery()
    channel.publish("", "results", JOB)
    expect_blocked(channel, REASON)
    assert size(full.api) <= LIMIT + ALLOWANCE + len(JOB)


def test_workers_that_feed_themselves_stop_at_a_ceiling(full):
    channel, ceiling, body = full.amqp(), LIMIT + 64 * 2**20, bytes(2_000_000)

    def work():
        with contextlib.suppress(Exception):
            for _ in range(60):
                channel.ack(channel.get("jobs", no_ack=False).delivery_tag)
                channel.publish("", "jobs", b"again")
                channel.publish("", "results", body)

    with ThreadPoolExecutor(1) as pool:
        pool.submit(work)
        eventually(lambda: size(full.api) >= ceiling)
        eventually(lambda: [it["state"] for it in full.api("GET", "connections")] == ["blocked"] * 2)
        assert size(full.api) <= ceiling + len(body)
        shrinking = full.amqp()
        shrinking.call("confirm.select")
        shrinking.get("results", no_ack=False)
        shrinking.publish("", "jobs", b"small")
        shrinking.wait("basic.ack")
        full.api("DELETE", "queues/%2F/results")


def test_a_shovel_within_the_vhost_continues(full):
    put_shovel(full.api, src_queue="jobs", dest_queue="results")
    full.amqp().await_ready("results", 10)


def test_a_shovel_waits_and_the_api_refuses(full):
    source = full.amqp(vhost="other")
    publish_many(source, "", keep(source, "out"), b"late", 1)
    put_shovel(full.api, src_uri="amqp:///other", src_queue="out", dest_queue="results")
    await_state(full.api, "blocked", "vhost limits")
    message = {"routing_key": "results", "properties": {}, "payload": "x", "payload_encoding": "string"}
    status, answer = full.api.send("POST", "exchanges/%2F/amq.default/publish", message)
    assert (status, "max-bytes" in answer["reason"]) == (503, True)
    assert full.api.send("POST", "queues/%2F/jobs/copy", {"destination": "results"})[0] == 503
    full.api("DELETE", "queues/%2F/jobs/contents")
    assert full.amqp().get_soon("results", timeout=60).body == b"late"


def test_what_counts_and_where_it_is_shown(start_node):
    node = start_node(discarded=True)
    api, channel = node.api, node.amqp()
    channel.exchange("later", "x-delayed-message", arguments={"x-delayed-type": "fanout"})
    channel.queue("dying", durable=True, arguments={
        "x-queue-type": "quorum", "x-message-ttl": 0, "x-overflow": "reject-publish",
        "x-dead-letter-exchange": "missing", "x-dead-letter-strategy": "at-least-once"})
    channel.publish("", "dying", bytes(1))
    channel.publish("", keep(channel, "ready"), bytes(20))
    channel.publish("", keep(channel, "unacked"), bytes(300))
    channel.get_soon("unacked", no_ack=False)
    channel.publish("later", "", bytes(4000), headers={"x-delay": 600_000})
    channel.publish("", "nowhere", bytes(50_000))
    channel.await_ready("leveret.discarded", 1)
    eventually(lambda: size(api) == 4321)
    api("PUT", "vhost-limits/%2F/max-bytes", {"value": 4321})
    await_full(api)
    text = next(it["text"] for it in api("GET", "attention") if it["kind"] == "vhost")
    assert "holds 4.3 kB" in text
    assert "amq.delayed-later (4 kB), unacked (300 B), ready (20 B)" in text
    assert [api.metrics()[f'leveret_vhost_{name}_bytes{{vhost="/"}}'] for name in ("message", "max")] == [4321] * 2
    assert ctl(node, "list_vhosts", "name", "message_bytes", "max_bytes").endswith("/\t4321\t4321\n")


def test_a_stream_counts_until_it_is_deleted(start_node):
    node = start_node(**vhosts())
    channel = node.amqp()
    publish_many(channel, "", channel.queue("log", durable=True, arguments={"x-queue-type": "stream"}), JOB, 10)
    expect_blocked(channel, REASON)
    node.api("DELETE", "queues/%2F/log")
    channel.connection.wait(0, "connection.unblocked")
