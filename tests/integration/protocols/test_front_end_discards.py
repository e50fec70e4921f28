"""A message that a protocol's front end drops counts as discarded, and not as acknowledged."""
import pytest
from all_protocols import start_node  # noqa: F401
from management import EVERYTHING, eventually

# ruff: noqa: F811


def await_balance(node, acknowledged, discarded):
    """For the only queue of the broker."""
    (queue,) = node.api("GET", "queues")
    path = "queues/%2F/" + queue["name"]
    eventually(lambda: node.api("GET", path)["balance"] == {
        "entered": acknowledged + discarded, "acknowledged": acknowledged, "dead_lettered": 0, "discarded": discarded})
    assert node.api("GET", path)["discarded"] == {"undeliverable": discarded}


def await_discarded(node, exchange, **counts):
    eventually(lambda: node.api("GET", "exchanges/%2F/" + exchange).get("discarded") == counts)


@pytest.mark.parametrize("qos", [0, 1])
def test_mqtt_deliveries_that_are_too_large_or_local(start_node, qos):
    node = start_node()
    no_local = 4
    device = node.mqtt("device", packet_max=100).subscribe("t", qos | no_local)
    device.publish("t", b"own")
    for payload in (b"x" * 200, b"small"):
        node.mqtt().publish("t", payload)
    assert device.receive().payload == b"small"
    await_balance(node, acknowledged=1, discarded=2)


@pytest.mark.parametrize("ack", ["auto", "client"])
def test_messages_that_a_stomp_selector_leaves_out(start_node, ack):
    node = start_node()
    node.api("PUT", "exchanges/%2F/e", {"type": "x-random"})
    node.stomp().subscribe("/exchange/e", ack=ack, selector="keep = 'yes'").publish("/exchange/e", keep="no")
    await_balance(node, acknowledged=0, discarded=1)


def test_a_denied_mqtt_publish_and_a_denied_will(start_node):
    node = start_node(mqtt={"disconnect_on_unauthorized": False})
    node.api("PUT", "users/app", {"password": "guest", "tags": ""})
    node.api("PUT", "permissions/%2F/app", EVERYTHING)
    device = node.mqtt("device", "app", version=4, will=("wills", {}))
    node.api("PUT", "permissions/%2F/app", EVERYTHING | {"write": "^$"})
    device.publish("t")
    device.close()
    await_discarded(node, "amq.topic", undeliverable=2)


def test_a_topic_that_is_too_long_does_not_stop_a_bridge(start_node):
    node = start_node()
    reader, topic = node.mqtt().subscribe("#"), "t" * 256
    state = ("$SYS/broker/connection/b/state", {})
    for bridge in (node.mqtt("flag", version=0x84), node.mqtt("will", version=4, will=state)):
        for qos in range(3):
            bridge.send_publish(topic, qos=qos, retain=True)
        # This fails if an earlier message is acknowledged.
        bridge.publish("next")
        assert reader.receive().topic == "next"
    bridge = node.mqtt(will=state)
    bridge.publish("first", alias=1)
    assert [bridge.publish(topic, qos=qos, alias=1) for qos in range(3)] == [0, 0x90, 0x90]
    assert bridge.publish("", alias=1) == 0x90
    bridge.publish("next")
    assert [reader.receive().topic for _ in range(2)] == ["first", "next"]
    assert node.mqtt().publish(topic) == 0x90
    device = node.mqtt(version=4)
    device.send_publish(topic)
    device.expect_end()
    await_discarded(node, "amq.topic", undeliverable=12)
    eventually(lambda: "longer than 255 bytes" in str(node.api("GET", "attention")))


def test_direct_replies_to_a_client_that_has_left(start_node):
    node = start_node()
    requester = node.amqp()
    requester.consume("amq.rabbitmq.reply-to", no_ack=True)
    requester.publish("", requester.queue("rpc"), reply_to="amq.rabbitmq.reply-to")
    address = requester.get_soon("rpc").properties["reply_to"]
    requester.connection.close()
    # These connections are on different event loops.
    for _ in range(4):
        node.amqp().publish("", address)
    await_discarded(node, "amq.default", unroutable=4)


def test_the_answer_of_a_gather_without_a_reply_queue(start_node):
    node = start_node()
    channel = node.amqp()
    channel.publish("", channel.queue("workers"), reply_to="missing", headers={"x-gather": 1})
    channel.publish("", channel.get_soon("workers").properties["reply_to"], b"{}")
    await_discarded(node, "amq.default", undeliverable=1)
