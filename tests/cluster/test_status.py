"""What the status, the health checks and the list of findings say about a node that is in trouble."""
import signal

from nodes import eventually, publish


def row_of(node, asked):
    return next(row for row in asked.status()["nodes"] if row["name"] == node.name)


def findings(node, trouble):
    return {it["name"]: it["text"] for it in node.api("attention") if it["trouble"] == trouble}


def test_a_differing_file_and_a_missing_node_are_named(cluster):
    leader, (odd, other) = cluster.leader(), cluster.followers()
    eventually(lambda: all(row["is_current"] for row in leader.status()["nodes"]), "current nodes")
    assert row_of(odd, leader)["free_bytes"] > 0 and row_of(odd, leader)["damage"] == ""
    assert not findings(leader, "configuration_differs")

    cluster.configure("queues: [extra]", nodes=[odd])
    odd.process.send_signal(signal.SIGHUP)
    found = eventually(lambda: findings(leader, "configuration_differs"))
    assert list(found) == [f"rabbit@{odd.name}"] and "the leader's in: queues." in found[f"rabbit@{odd.name}"]
    assert leader.metrics()[f'leveret_replication_differing_keys{{peer="{odd.name}"}}'] == 1
    heads, *rows = (line.split("\t") for line in leader.ctl("cluster", "status").splitlines())
    assert heads == ("name address role votes reachable fetches_files bytes_behind ms_behind version "
                     "is_current free_bytes differing_keys damage store_format max_store_format "
                     "clock_skew_ms").split()
    assert [row[0] for row in rows if "queues" in row[11]] == [odd.name]
    cluster.configure(nodes=[odd])
    odd.process.send_signal(signal.SIGHUP)
    eventually(lambda: not findings(leader, "configuration_differs"))

    other.kill()
    eventually(lambda: not row_of(other, leader)["reachable"])
    assert f"Node {other.name} is not reachable" in odd.ctl("check_if_node_is_quorum_critical", code=69)
    metrics = leader.metrics()
    assert metrics[f'leveret_replication_current{{peer="{other.name}"}}'] == 0
    assert f'leveret_replication_disk_free_bytes{{peer="{other.name}"}}' not in metrics
    assert metrics[f'leveret_replication_disk_free_bytes{{peer="{odd.name}"}}'] > 0


def test_a_new_node_says_where_to_change_the_cluster(cluster):
    new = cluster.new_node("d").start().wait_log("it waits for")
    for words in (("add", "d"), ("remove", "a", "--yes")):
        assert "Run this command on a member" in new.run("cluster", *words, code=69)
    refusal = new.ctl("cluster", "recover", "--from-this-node", code=64)
    assert "run `leveret cluster recover --from-this-node`" in refusal


def test_a_standby_fails_ping_until_it_has_synchronised(daemon):
    source, standby = daemon("source"), daemon("standby")
    standby.start("--follow", source.peer_address)
    eventually(standby.status)
    assert f"has never synchronised with {source.peer_address}" in standby.ctl("ping", code=69)
    standby.ctl("shutdown")
    assert standby.process.wait(90) == 0
    publish(source.start().wait_log("Server startup complete"), "q", [1])
    standby.start("--follow", source.peer_address)
    eventually(lambda: (status := standby.status()) and not status["nodes"][-1]["fetches_files"])
    source.stop()
    standby.ctl("ping")
