"""The probes and hooks of RabbitMQ's operator and charts are about the node on which they run."""
import signal
import socket
import subprocess

import pytest
from nodes import PATIENCE, connect, eventually

HAS_FORMED = "rabbitmqctl eval rabbit_nodes:reached_target_cluster_size()."
AWAIT_QUORUM = "rabbitmq-upgrade await_online_quorum_plus_one -t 604800"
IS_CRITICAL = "rabbitmq-queues check_if_node_is_quorum_critical"


def launch(node, line):
    return subprocess.Popen([*line.split(), "--data-dir", node.data], executable=node.binary.with_name("leveretctl"),
                            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)


def finish(process, code=0):
    try:
        output = process.communicate(timeout=PATIENCE)[0]
    finally:
        process.kill()
    assert process.returncode == code, output
    return output


def run(node, line, code=0):
    return finish(launch(node, line), code)


def stop_hook(node):
    return (run(node, AWAIT_QUORUM) + run(node, "rabbitmq-upgrade await_online_synchronized_mirror -t 604800")
            + run(node, "rabbitmq-upgrade drain -t 604800"))


def test_hooks_wait_only_while_the_majority_needs_their_node(unstarted):
    cluster = unstarted.configure(section=", handover_limit: 1KiB")
    first, *others = cluster.nodes
    eventually(first.start().status)
    startup = launch(first, "rabbitmqctl await_startup")
    assert run(first, HAS_FORMED) == "false\n"
    run(first, "rabbitmq-upgrade has_reached_target_cluster_size", code=69)
    run(first, "rabbitmq-diagnostics check_if_node_is_mirror_sync_critical")
    run(first, IS_CRITICAL)
    stop_hook(first)
    for node in others:
        node.start()
    finish(startup)
    run(first, "rabbitmqctl await_online_nodes 3")

    leader, (follower, absent) = cluster.settle().leader(), cluster.followers()
    stop_hook(absent)
    absent.stop()
    for node in leader, follower:
        eventually(lambda node=node: sum(row["reachable"] for row in node.status()["nodes"]) == 2)
        assert run(node, HAS_FORMED) == "true\n"
        node.api("health/checks/reached-target-cluster-size")
        run(node, IS_CRITICAL, code=69)
    waiting = launch(follower, AWAIT_QUORUM)
    for limited in (launch(leader, "rabbitmq-upgrade await_online_quorum_plus_one -t 4"),
                    launch(follower, "rabbitmqctl await_online_nodes 3 -t 4")):
        finish(limited, code=75)
    assert waiting.poll() is None
    absent.start()
    assert "No other node depends" in finish(waiting)

    leader = cluster.settle().leader()
    connection = connect(leader.address)
    channel = connection.channel()
    channel.publish("", channel.queue("transient"), "." * 10000)
    channel.await_ready("transient", 1)
    assert "handover has failed" in stop_hook(leader)
    channel.call("queue.purge", queue="transient")
    connection.close()
    stop_hook(leader)
    assert cluster.leader() is not leader

    for node in others:
        node.kill()
    eventually(lambda: first.status().get("leader") == "")
    assert "nothing to wait for" in stop_hook(first)


def test_plugins_and_ports_belong_to_one_node(unstarted, monkeypatch):
    def use_plugins_of(node):
        monkeypatch.setenv("RABBITMQ_ENABLED_PLUGINS_FILE", str(node.directory / "enabled_plugins"))

    for node in unstarted.nodes:
        use_plugins_of(node)
        node.start("--bind", node.host)
    cluster = unstarted.settle()
    leader, (first, other) = cluster.leader(), cluster.followers()
    eventually(lambda: str(other.ports["amqp"]) in other.ctl("check_port_connectivity"))
    for node in first, leader, other:
        use_plugins_of(node)
        run(node, "rabbitmq-plugins set --online rabbitmq_peer_discovery_k8s rabbitmq_mqtt")
        socket.create_connection((node.host, 1883)).close()


def test_a_local_alarm_belongs_to_one_node(cluster):
    full, other = cluster.leader(), cluster.followers()[0]
    cluster.configure("limits: {memory_watermark: 1MB}", nodes=[full])
    full.process.send_signal(signal.SIGHUP)
    eventually(lambda: "Memory alarm" in other.ctl("check_alarms", code=None))
    for node in cluster.nodes:
        node.ctl("check_local_alarms", code=69 if node is full else 0)
        assert node.http("management", "/api/health/checks/local-alarms")[0] == (503 if node is full else 200)


@pytest.mark.long
def test_drain_ends_when_the_other_nodes_have_gone(unstarted):
    unstarted.election_timeout = "5s"
    leader = unstarted.configure().start().leader()
    for node in unstarted.followers():
        node.kill()
    assert "no majority is running" in run(leader, "rabbitmq-upgrade drain -t 604800")
