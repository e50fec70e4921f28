"""Every node reports its own figures, in the API, the metrics and leveretctl."""
import json
import re
import signal

from nodes import eventually, publish


def cluster_labels(node):
    text = node.http("metrics", "/metrics")[1]
    return re.search('rabbitmq_cluster="(.*?)",rabbitmq_cluster_permanent_id="(.*?)"', text).groups()


def check_api(node):
    row = node.api(f"nodes/rabbit@{node.name}")
    assert (row["os_pid"], row["db_dir"], row["mem_alarm"]) == (str(node.process.pid), str(node.data), False)
    assert row.keys() == node.api("nodes")[0].keys()
    assert all(row[key] > 1 for key in ("mem_used", "mem_limit", "disk_free", "fd_used", "fd_total", "proc_used"))
    assert node.api(f"nodes/{row['name']}/memory")["memory"]["total"]["rss"] > 0
    assert node.api(f"auth/attempts/{row['name']}")
    status = json.loads(node.ctl("status", "--formatter", "json"))
    assert status["pid"] == node.process.pid
    assert node.ports["amqp"] in [it["port"] for it in status["listeners"]]


def check_metrics(node):
    for view in ("", "/per-object", "/detailed?family=node_coarse_metrics"):
        text = node.http("metrics", "/metrics" + view)[1]
        assert f'rabbitmq_identity_info{{rabbitmq_node="rabbit@{node.name}"' in text and "rabbitmq_build_info{" in text
        assert re.search("^rabbitmq_(detailed_)?process_resident_memory_bytes [1-9]", text, re.M)


def test_monitoring_sees_every_node_also_during_failures(cluster):
    leader, (follower, other) = cluster.leader(), cluster.followers()
    publish(leader, "q", [1])
    eventually(lambda: all("uptime" in row for row in leader.api("nodes")), "figures of all nodes")
    for node in cluster.nodes:
        check_api(node)
        check_metrics(node)
    assert follower.api("nodes")[0]["name"] == f"rabbit@{leader.name}"
    assert sum(node.metrics().get("rabbitmq_queue_messages", 0) for node in cluster.nodes) == 1
    assert float(follower.ctl("list_queues", "consumer_capacity").split()[-1]) == 0
    assert len(json.loads(follower.ctl("cluster_status", "--formatter", "json"))["versions"]) == 3

    leader.ctl("set_cluster_name", "renamed")
    labels = cluster_labels(leader)
    assert labels[0] == "renamed" and labels[1].startswith("rabbitmq-cluster-id-")
    cluster.configure("limits: {disk_free_limit: 1234567}", nodes=[other])
    other.process.send_signal(signal.SIGHUP)
    eventually(lambda: leader.api(f"nodes/rabbit@{other.name}")["disk_free_limit"] == 1234567, "the new limit")
    eventually(lambda: cluster_labels(follower) == cluster_labels(other) == labels, "equal labels")

    leader.freeze()
    successor = cluster.leader(without=leader)
    assert cluster_labels(follower) == cluster_labels(other) == labels
    eventually(lambda: not successor.api(f"nodes/rabbit@{leader.name}")["running"], "a missing node")
    assert successor.api(f"nodes/rabbit@{leader.name}/memory") == {"memory": "not_available"}
    assert successor.http("management", "/api/nodes/rabbit@nobody/memory")[0] == 404

    eventually(lambda: any(b"renamed" in it.read_bytes() for it in other.data.glob("replica.labels")), "stored labels")
    for node in cluster.nodes:
        node.kill()
    eventually(other.start().status)
    check_metrics(other)
    assert cluster_labels(other) == labels
