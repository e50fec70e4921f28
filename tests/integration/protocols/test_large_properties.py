"""All protocols have one limit for properties, and a message near that limit holds up no other."""
import pytest
from all_protocols import start_node  # noqa: F401
from federation_sites import Site
from shovel_tools import await_state, fill, put_shovel, take, uri_of

# ruff: noqa: F811

# About 50 bytes less than the default limit.
NEARLY_FULL = {"trace": "x" * 130_980}


def test_every_protocol_refuses_properties_that_fit_no_frame(start_node):
    node = start_node(limits={"frame_max": 4096})
    channel = node.amqp()
    channel.bind(channel.queue("q"), "amq.topic", "#")
    large = "x" * 4062
    other = node.amqp()
    other.publish("amq.topic", "t", headers={"trace": large})
    other.closed_with(406, method="basic.publish")
    assert node.stomp().refused("SEND", destination="/topic/t", trace=large) == "precondition_failed"
    request = {"routing_key": "t", "properties": {"headers": {"trace": large}}, "payload": "",
               "payload_encoding": "string"}
    assert node.api.send("POST", "exchanges/%2F/amq.topic/publish", request)[0] == 400
    device = node.mqtt()
    assert [device.publish("t", b"small", user=[("trace", text)]) for text in (large, "x")] == [0x83, 0]
    assert channel.bodies("q") == ["small"]


@pytest.mark.better
def test_basic_get_skips_what_does_not_fit_the_client(channel, connect, name):
    queue = channel.queue(name(), durable=True)
    fill(channel, queue, [1, 2], headers=NEARLY_FULL)
    fill(channel, queue, [3, 4])
    assert take(connect(frame_max=4096).channel(), queue, 2) == [3, 4]
    assert [(one.body, one.redelivered) for one in channel.empty(queue)] == [(b"1", False), (b"2", False)]


@pytest.mark.better
def test_a_dead_letter_near_the_limit_can_be_fetched(channel, name):
    target = channel.queue(name())
    arguments = {"x-message-ttl": 0, "x-dead-letter-exchange": "", "x-dead-letter-routing-key": target}
    channel.publish("", channel.queue(name(), arguments=arguments), headers=NEARLY_FULL)
    assert channel.get_soon(target).properties["headers"] == NEARLY_FULL


def test_a_federation_link_moves_a_message_near_the_limit(start_node):
    daemon = start_node().daemon
    up = Site(daemon)
    down = Site(daemon, "k").follow(up)
    up.await_keys("k")
    up.publish([1], headers=NEARLY_FULL)
    up.publish([2])
    assert down.channel.get_soon("q", timeout=60).properties["headers"] == NEARLY_FULL | {"x-received-from": [{}]}
    assert down.take(1) == [2]


def test_a_shovel_keeps_what_does_not_fit_its_destination_and_moves_the_rest(start_node):
    source, destination = start_node(), start_node(limits={"frame_max": 4096})
    here, there = source.amqp(), destination.amqp()
    for channel in (here, there):
        channel.queue("q", durable=True)
    fill(here, "q", [1], headers=NEARLY_FULL)
    fill(here, "q", [2], headers={"trace": "x" * 4050})
    fill(here, "q", [3])
    put_shovel(source.api, src_queue="q", dest_queue="q", dest_uri=uri_of(destination.daemon.address),
               dest_add_forward_headers=True)
    assert take(there, "q", 2) == [2, 3]
    await_state(source.api, "blocked", "frame_max")
    source.api("DELETE", "parameters/shovel/%2F/s")
    assert take(here, "q", 1) == [1]
