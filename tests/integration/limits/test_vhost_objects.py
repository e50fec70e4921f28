"""A vhost's limits for channels, consumers, exchanges and bindings, on every way in."""
import pytest
from all_protocols import configuration, start_node  # noqa: F401
from amqp10_wire import Ended, refused
from management import eventually
from stomp_wire import Client as StompClient

# ruff: noqa: F811

pytestmark = pytest.mark.better
MQTT_REFUSED = 0x83


def limited(start_node, **limits):
    return start_node(vhosts=[{"name": "/", "limits": limits}])


def reached(noun, limit):
    return f"{noun} limit in vhost '/' ({limit}) is reached"


def limit_findings(node):
    return {it["name"]: it["text"] for it in node.api("GET", "attention") if it["trouble"] == "vhost_limit"}


def test_channels_of_all_protocols_share_the_limit(start_node):
    node = limited(start_node, max_channels=3)
    channel, stomp, _ = node.amqp(), node.stomp(), node.amqp10()
    assert "3 channels" in limit_findings(node)["max_channels"]
    assert refused(node.amqp10).why == ("connection", "amqp:resource-limit-exceeded")
    late = StompClient(node.daemon)
    assert reached("channel", 3).encode() in late.send_connect(login="guest", passcode="guest").error().body
    late.close()
    node.mqtt().subscribe("t")
    node.api("PUT", "queues/%2F/q", {})

    channel.close()
    channel.connection.channel()
    channel.connection.method(9, "channel.open")
    channel.connection.closed_with(530, "NOT_ALLOWED - cannot open a channel: " + reached("channel", 3))
    stomp.call("DISCONNECT")
    node.amqp().connection.channel()


def test_consumers_of_all_protocols_share_the_limit(start_node):
    node = limited(start_node, max_consumers=4)
    channel = node.amqp()
    channel.consume(channel.queue("q", exclusive=False), "first")
    node.stomp().subscribe("/amq/queue/q")
    node.amqp10().receiver("/queues/q")
    device = node.mqtt().subscribe("a").subscribe("b")
    text = "PRECONDITION_FAILED - cannot start a consumer: " + reached("consumer", 4)
    node.amqp().refused("basic.consume", 406, text, queue="q")
    assert node.stomp().refused("SUBSCRIBE", destination="/queue/new", id="s") == "precondition_failed"
    assert not channel.exists("queue", "new")
    with pytest.raises(Ended, match="consumer limit"):
        node.amqp10().receiver("/queues/q")
    node.mqtt().subscribe("a", code=MQTT_REFUSED)
    device.subscribe("$share/g/a", code=MQTT_REFUSED)

    channel.cancel("first")
    device.subscribe("$share/g/a")
    device.close()
    eventually(lambda: not limit_findings(node))


def test_only_new_exchanges_are_refused(start_node):
    node = limited(start_node, max_exchanges=1)
    channel = node.amqp()
    channel.exchange("x")
    text = "cannot declare exchange 'y': " + reached("exchange", 1)
    node.amqp().refused("exchange.declare", 406, "PRECONDITION_FAILED - " + text, exchange="y", type="direct")
    assert text in node.api.send("PUT", "exchanges/%2F/y", {"type": "direct"})[1]["reason"]
    imported = {"exchanges": [{"vhost": "/", "name": "y", "type": "direct"}]}
    assert text in str(node.api.send("POST", "definitions", imported))
    node.mqtt().subscribe("$share/g/a", code=MQTT_REFUSED)
    channel.exchange("x")
    channel.call("exchange.delete", exchange="x")
    channel.exchange("y")


def test_only_new_bindings_are_refused(start_node):
    node = limited(start_node, max_bindings=2, max_queues=3, max_connections=20)
    channel = node.amqp()
    channel.bind(channel.queue("q", exclusive=False), "amq.direct", "a")
    device = node.mqtt().subscribe("t")
    text = "cannot bind 'q': " + reached("binding", 2)
    node.amqp().refused("queue.bind", 406, "PRECONDITION_FAILED - " + text, queue="q", exchange="amq.direct")
    assert text in node.api.send("POST", "bindings/%2F/e/amq.direct/q/q", {"routing_key": "b"})[1]["reason"]
    assert node.stomp().refused("SUBSCRIBE", destination="/topic/t", id="s") == "precondition_failed"
    device.subscribe("u", code=MQTT_REFUSED).subscribe("t", options=0)
    channel.bind("q", "amq.direct", "a")
    channel.unbind("q", "amq.direct", "a")
    device.subscribe("u")
    eventually(lambda: set(limit_findings(node)) == {"max_bindings"})
    channel.queue("third")
    assert set(limit_findings(node)) == {"max_bindings", "max_queues"}


def test_a_lower_limit_drops_nothing(start_node):
    node = start_node()
    channel = node.amqp()
    channel.exchange("x", durable=True, auto_delete=False)
    channel.bind(channel.queue("q", durable=True, exclusive=False, auto_delete=False), "x")
    closed = [{"name": "/", "limits": {"max_exchanges": 0, "max_bindings": 0}}]
    node.daemon.reload(configuration(vhosts=closed), "configuration reloaded")
    node.api.kill_and_start()
    assert len(node.api("GET", "exchanges/%2F/x/bindings/source")) == 1
    node.daemon.reload(configuration(vhosts=closed, exchanges=[{"name": "y", "type": "direct"}]),
                       "would have 2 exchanges, but its limit is 0")
