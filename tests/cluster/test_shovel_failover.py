"""The queue of an exchange shovel survives a change of leader, also if the shovel is then changed."""
import json

from management import eventually
from nodes import PATIENCE, await_service, connect, read


def put_shovel(node, **keys):
    value = {"src-uri": "amqp://", "src-exchange": "amq.fanout", "dest-uri": "amqp://", "dest-queue": "to"}
    node.ctl("set_parameter", "shovel", "s", json.dumps(value | keys))


def test_the_next_leader_forwards_the_backlog_of_a_repaired_shovel(unstarted):
    cluster = unstarted.start()
    leader, survivors = cluster.leader(), cluster.followers()
    put_shovel(leader, **{"dest-queue": "missing", "dest-predeclared": True})
    eventually(lambda: leader.api("exchanges/%2F/amq.fanout/bindings/source"))
    channel = connect(leader.address).channel()
    channel.queue("to", durable=True)
    channel.call("confirm.select")
    for number in range(5):
        channel.publish("amq.fanout", "", str(number), delivery_mode=2)
        channel.wait("basic.ack", timeout=PATIENCE)
    leader.kill()
    await_service(survivors)
    put_shovel(survivors[0])
    assert read(survivors[0], "to", 5) == list(range(5))
