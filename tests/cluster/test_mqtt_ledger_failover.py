"""MQTT sessions, QoS 2 state and retained messages survive a change of leader."""
import random
import re

# `nodes` puts the modules of the crash loop on the path.
from nodes import await_service

from mqtt_rounds import MqttLife  # isort: skip


class CurrentLeader:
    """Stands in for the crash loop's broker. The clients connect to the node that leads."""

    def __init__(self, cluster):
        self.cluster, self.node = cluster, None
        for node in cluster.nodes:
            node.ports["mqtt"] = node.new_port()
            listener = f"{{address: {node.host}, port: {node.ports['mqtt']}, protocol: mqtt}}"
            node.config.write_text(re.sub(r"(?m)^(listeners: .*)\]$", rf"\1, {listener}]", node.config.read_text()))

    def start(self):
        if self.node:
            # The killed node returns only when another one leads.
            await_service([node for node in self.cluster.nodes if node is not self.node])
            self.node.start()
            self.cluster.settle()
        else:
            self.cluster.start()
        self.node = self.cluster.leader()
        self.mqtt_address = self.node.host, self.node.ports["mqtt"]

    def check_alive(self):
        assert self.node.runs(), self.node.output()[-3000:]

    def kill_if_running(self):
        self.node.kill()

    def life(self):
        return self.node.output()


def test_nothing_acknowledged_is_lost_and_qos_2_delivers_once(unstarted):
    life = MqttLife(CurrentLeader(unstarted), CurrentLeader.kill_if_running, random.Random(1))
    life.begin()
    try:
        life.load_and_crash()
        life.restart_and_check()
    finally:
        life.end()
    assert not life.ledger.violations, life.ledger.violations.details
    assert life.ledger.facts["received"] > 0
