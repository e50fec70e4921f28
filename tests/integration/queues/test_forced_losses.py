"""Messages that are deleted because of the broker's own actions are reported as losses."""
import socket

import pytest
from all_protocols import start_node  # noqa: F401
from management import EVERYTHING, eventually
from shovel_tools import fill

# ruff: noqa: F811

pytestmark = pytest.mark.better


@pytest.fixture
def node(start_node):
    node = start_node()
    node.api("PUT", "users/pat", {"password": "guest", "tags": ""})
    node.api("PUT", "permissions/%2F/pat", EVERYTHING)
    return node


def losses(node):
    return {it["name"]: it["lost"] for it in node.api("GET", "attention") if it["loss"]}


def test_a_stop_logs_what_is_not_stored(node):
    channel = node.amqp()
    for name, options in {"mixed": {"durable": True}, "plain": {}, "own": {"exclusive": True}}.items():
        channel.queue(name, **options)
        channel.publish("", name, delivery_mode=2)
        channel.publish("", name)
        channel.await_ready(name, 2, timeout=60)
    channel.publish("", "mixed", reply_to="plain", headers={"x-gather": "all", "x-gather-timeout": 60000})
    channel.await_ready("mixed", 3, timeout=60)
    node.daemon.stop()
    for name in ("mixed", "plain", "own"):
        assert f"queue '{name}' in vhost '/' has discarded 2 messages" in node.daemon.output()
    assert "stopped before a gather" in node.daemon.output()


@pytest.mark.parametrize("way", ["client", "user", "operator", "permission", "timeout"])
def test_temporary_queues_lose_messages_only_if_the_broker_ends_them(node, way):
    channel = node.amqp("pat")
    fill(channel, channel.queue("own", exclusive=True), range(2))
    arguments = {"x-consumer-timeout": 1000} if way == "timeout" else {}
    fill(channel, channel.queue("auto", auto_delete=True, arguments=arguments), range(3))
    channel.consume("auto")
    expected = {"auto": 3}
    if way == "client":
        channel.connection.close()
        expected = {}
    elif way == "permission":
        node.api("PUT", "permissions/%2F/pat", EVERYTHING | {"read": "^$"})
    elif way != "timeout":
        node.api("DELETE", "users/pat" if way == "user" else "connections/username/pat")
        expected["own"] = 2
    eventually(lambda: losses(node) == expected)


def test_subscriptions_of_other_protocols_report_their_backlog(node):
    for number, topic in enumerate(("t", "$share/g/t")):
        node.mqtt(f"c{number}", "pat").subscribe(topic)
    node.stomp("pat").subscribe("/topic/t", ack="client")
    channel = node.amqp()
    channel.call("confirm.select")
    channel.publish("amq.topic", "t", delivery_mode=2)
    channel.wait("basic.ack", timeout=60)
    node.api("DELETE", "users/pat")
    eventually(lambda: list(losses(node).values()) == [1, 1, 1])


def test_unsent_deliveries_are_lost_with_their_temporary_queue(node):
    publisher, consumer = node.amqp(), node.amqp("pat")
    consumer.consume(publisher.queue("q", auto_delete=True), no_ack=True)
    count = 0
    while publisher.ready("q") < 20:
        for _ in range(20):
            publisher.publish("", "q", bytes(10_000))
        count += 20
    node.api("DELETE", "users/pat")
    eventually(lambda: not node.api("GET", "queues"))
    consumer.connection.socket.shutdown(socket.SHUT_WR)
    node.daemon.wait_log("closed by the client")
    consumer.connection.wait_end()
    received = sum(method.name == "basic.deliver" for _, method in consumer.connection.inbox)
    eventually(lambda: sum(losses(node).values()) == count - received)
