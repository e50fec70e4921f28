"""What links keep: the sections of AMQP 1.0 messages, and the backlog of a src-exchange."""
import uuid

import pytest
from all_protocols import start_node  # noqa: F401
from amqp10_wire import bare, message
from federation_sites import Site
from management import Api, eventually
from shovel_tools import FULL_AT_THREE, STREAM, await_state, put_shovel, take, uri_of

# ruff: noqa: F811

pytestmark = pytest.mark.better
RICH = message("text", subject="order", id=7, group_sequence=3, properties={"u": uuid.UUID(int=5), "x-id": b"\xff"})


@pytest.mark.parametrize("arguments", [{}, STREAM], ids=["queue", "stream"])
@pytest.mark.parametrize("is_remote", [False, True])
def test_a_shovel_keeps_an_amqp10_message(start_node, arguments, is_remote):
    node = start_node()
    node.amqp().queue("from", durable=True, arguments=arguments)
    uri = uri_of(node.daemon.address) if is_remote else "amqp://"
    put_shovel(node.api, src_uri=uri, dest_uri=uri, src_queue="from", dest_queue="to", dest_add_forward_headers=True)
    await_state(node.api, "running")
    node.amqp10().sender("/queues/from").send(raw=RICH)
    got = node.amqp10().receiver("/queues/to", 1).receive()
    assert bare(got.raw) == bare(RICH) and "x-leveret-trailer" not in got.annotations


def test_a_property_that_the_shovel_sets_wins(start_node):
    node = start_node()
    put_shovel(node.api, src_queue="from", dest_queue="to", dest_publish_properties={"content_type": "a/b"})
    await_state(node.api, "running")
    node.amqp10().sender("/queues/from").send(raw=RICH)
    assert node.amqp10().receiver("/queues/to", 1).receive().message.content_type == "a/b"


def test_federation_keeps_an_amqp10_message(start_node):
    node = start_node()
    up = Site(node.daemon)
    down = Site(node.daemon, "k").follow(up)
    up.await_keys("k")
    node.amqp10(vhost=up.vhost).sender("/exchanges/x/k").send(raw=RICH)
    assert bare(node.amqp10(vhost=down.vhost).receiver("/queues/q", 1).receive().raw) == bare(RICH)


def shovel_queues(api):
    return [it["name"] for it in api("GET", "queues") if it["name"].startswith("amq.gen-")]


def test_the_backlog_of_a_local_exchange_is_private_and_survives_a_restart(start_node):
    node = start_node()
    channel = node.amqp()
    channel.queue("small", durable=True, arguments=FULL_AT_THREE)
    put_shovel(node.api, src_exchange="amq.topic", src_exchange_key="#", dest_queue="small",
               dest_add_forward_headers=True)
    await_state(node.api, "running")
    for number in range(7):
        channel.publish("amq.topic", "", str(number), delivery_mode=2)
    stamp = channel.get_soon("small", timeout=60).properties["headers"]["x-shovelled"][0]
    assert (stamp["shovelled-by"], stamp["src-exchange"]) == (node.api("GET", "cluster-name")["name"], "amq.topic")
    channel.refused("basic.get", 405, queue=shovel_queues(node.api)[0])
    node.daemon.stop()
    node.daemon.start()
    assert sorted(take(node.amqp(), "small", 6)) == list(range(1, 7))
    api = Api(node.daemon)
    api("DELETE", "parameters/shovel/%2F/s")
    eventually(lambda: not shovel_queues(api))
