"""MQTT sessions, retained messages, wills and unfinished QoS 2 exchanges go on under the next leader."""
import contextlib
import re

from nodes import await_service

# nodes.py has made this module reachable.
from mqtt_wire import Client, finish_qos2, interrupt_qos2, mqtt_address  # isort: skip


def start_with_mqtt(unstarted, settings=""):
    for node in unstarted.nodes:
        listener = f"{{address: {node.host}, port: 0, protocol: mqtt}}"
        text = re.sub(r"(?m)^(listeners: .*)\]$", rf"\1, {listener}]", node.config.read_text())
        node.config.write_text(f"{text}\n{settings}\n")
    return unstarted.start()


def resume(node, client_id, **options):
    return Client(mqtt_address(node.wait_log(" mqtt on ").output()), client_id, keep=True, **options)


def test_a_handover_fires_no_will_of_a_client_that_returns(unstarted):
    cluster = start_with_mqtt(unstarted, "mqtt: {will_grace: 1h}")
    leader, follower = cluster.leader(), cluster.followers()[0]
    resume(leader, "reader").subscribe("#").disconnect()
    devices = [resume(node, node.name, will=("will", {})) for node in (leader, follower)]
    leader.run("cluster", "handover")
    for device in devices:
        with contextlib.suppress(EOFError):
            device.read_packet()
    cluster.settle()
    await_service([follower])
    for node in (leader, follower):
        resume(follower, node.name).publish("back")
    reader = resume(follower, "reader")
    assert [reader.receive().topic for _ in devices] == ["back", "back"]


def test_qos2_is_delivered_once_and_a_will_is_kept_through_a_follower_and_a_change_of_leader(unstarted):
    cluster = start_with_mqtt(unstarted, "mqtt: {will_grace: 0}")
    leader, survivors = cluster.leader(), cluster.followers()
    device = resume(leader, "device", will=("will", {}), will_retain=True)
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
    assert away.subscribe("will").receive().payload == b"gone"
    device.close()
