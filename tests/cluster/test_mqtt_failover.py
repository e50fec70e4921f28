"""MQTT sessions, their retained messages and unfinished QoS 2 exchanges go on under the next leader."""
import re

from nodes import await_service

# nodes.py has made this module reachable.
from mqtt_wire import Client, finish_qos2, interrupt_qos2, mqtt_address  # isort: skip


def test_qos2_is_delivered_once_through_a_follower_and_a_change_of_leader(unstarted):
    for node in unstarted.nodes:
        listener = f"{{address: {node.host}, port: 0, protocol: mqtt}}"
        node.config.write_text(re.sub(r"(?m)^(listeners: .*)\]$", rf"\1, {listener}]", node.config.read_text()))
    cluster = unstarted.start()
    leader, survivors = cluster.leader(), cluster.followers()

    def resume(node, client_id, **options):
        return Client(mqtt_address(node.wait_log(" mqtt on ").output()), client_id, keep=True, **options)

    resume(leader, "away").subscribe("meter/+", 1, subscription_id=7).disconnect()
    clients = resume(survivors[0], "publisher"), resume(survivors[1], "subscriber")
    state = interrupt_qos2(*clients, "meter/1")
    for topic in ("state/a", "state/b.1"):
        resume(leader, "sensor").publish(topic, retain=True)
    resume(leader, "panel", receive_max=1).subscribe("state/+").close()
    leader.kill()
    for node in survivors:
        await_service([node])
    finish_qos2(resume(survivors[1], "publisher"), resume(survivors[0], "subscriber"), "meter/1", *state)
    resume(survivors[0], "sensor").publish("state/live.1")
    panel = resume(survivors[1], "panel")
    assert [panel.receive().topic for _ in range(3)] == ["state/a", "state/b.1", "state/live.1"]
    away = resume(survivors[0], "away")
    received = [away.receive() for _ in range(3)]
    assert [message.payload for message in received] == [b"released", b"sent", b"new"]
    assert all(message.properties == {"subscription_id": [7]} for message in received)
