"""Three small disks that fill up."""
import errno
import json
import os
import shutil

import pytest
from nodes import await_same_files, connect, eventually, publish, read

from bulk import BulkConnection, Publish  # isort: skip
from disks import NotPossible, Tmpfs

LIMITS = "limits: {paging_budget: 4MiB, disk_free_limit: 20MB}"
READY = "/health/serving?or_founding=true"


@pytest.fixture
def on_small_disks(unstarted):
    disks = []
    try:
        for node, size in zip(unstarted.nodes, (200, 150, 150), strict=True):
            disks.append(Tmpfs(node.directory, f"size={size}m"))
            node.data = disks[-1].data
        yield unstarted.configure(LIMITS, section=", handover_limit: 0").start()
    except NotPossible as reason:
        pytest.skip(str(reason))
    finally:
        unstarted.close()
        for disk in disks:
            disk.close()


def test_publishers_are_blocked_before_a_majority_is_full_and_go_on_when_there_is_room(on_small_disks):
    node = on_small_disks.nodes[0]
    node.run("cluster", "handover", node.name, code=None)
    publish(on_small_disks.settle().leader(), "q", [])
    connection, way, sent = BulkConnection(node.address), Publish("", "q"), 0
    connection.call("confirm.select")
    while not connection.blocked:
        assert sent < 1000, "more than any disk holds"
        if sent % 25 == 0:
            # A node that is far behind does not count.
            on_small_disks.settle()
        connection.send(way.frames(f"{sent}:".ljust(200_000).encode()))
        eventually(lambda: connection.blocked or any(event[0] == "ack" for event in connection.events(0.1)))
        sent += 1
    connection.abort()
    assert sent > 200 and read(node, "q")[:sent - 1] == list(range(sent - 1))
    connect(node.address).channel().call("queue.purge", queue="q")
    eventually(lambda: not any(row["disk_free_alarm"] for row in node.api("nodes")))
    publish(node, "q", [1])
    assert not any("[critical]" in each.output() for each in on_small_disks.nodes)


def fill_up_to(path, free):
    """Grows a file until so many bytes are free on its file system. The space never grows in between."""
    while (more := shutil.disk_usage(path.parent).free - free) > 0:
        try:
            with path.open("ab") as file:
                os.posix_fallocate(file.fileno(), file.tell(), more)
        except OSError as error:
            # A running node may have taken some of the space meanwhile.
            if error.errno != errno.ENOSPC:
                raise


def test_a_commit_needs_space_in_the_log_and_in_the_journal(on_small_disks):
    leader = on_small_disks.leader()
    publish(leader, "q", [1])
    channel = connect(leader.address).channel()
    channel.call("tx.select")
    for _ in range(30):
        channel.publish("", "q", bytes(1_000_000), delivery_mode=2)
    channel.call("basic.qos")
    fill_up_to(leader.data / "filler", 60_000_000)
    channel.refused("tx.commit", 311)
    publish(leader, "q", [2])
    assert read(leader, "q") == [1, 2]


def test_the_alarm_names_the_full_node_and_a_full_leader_hands_over(on_small_disks):
    leader, (follower, other) = on_small_disks.leader(), on_small_disks.followers()
    # A handover would drop this message, so the leader stays.
    channel = connect(leader.address).channel()
    channel.publish("", channel.queue("transient"), "body")
    channel.await_ready("transient", 1)
    for full in (follower, leader):
        name, filler = f"rabbit@{full.name}", full.data / "filler"
        fill_up_to(filler, 15_000_000)
        leader.wait_log(f"MB free on node {full.name}, limit 20 MB" if full is leader else f"alarm on node {full.name}")
        assert other.ctl("check_alarms", code=69).splitlines()[1:] == [f"Free disk space alarm on node {name}"]
        assert [(it["name"], it["trouble"]) for it in other.api("alarms")] == [(name, "disk")]
        assert [row["name"] for row in other.api("nodes") if row["disk_free_alarm"]] == [name]
        eventually(lambda full=full: [node for node in on_small_disks.nodes
                                      if node.metrics()["rabbitmq_alarms_free_disk_space_watermark"]] == [full])
        assert [it["node"] for it in json.loads(other.ctl("cluster_status", "--formatter", "json"))["alarms"]] == [name]
        if full is follower:
            fill_up_to(filler, 500_000)
            follower.wait_log("too full to follow")
            publish(leader, "q", range(20), size=200_000)
            assert name in other.ctl("check_alarms", code=69)
            assert [node.http("metrics", READY)[0] for node in (leader, follower, other)] == [200, 503, 200]
            assert follower.http("metrics", "/health/serving")[0] == 200
            assert name in follower.ctl("check_local_alarms", code=69)
            assert "no local alarms" in leader.ctl("check_local_alarms")
            follower.ctl("await_online_quorum_plus_one")
            eventually(lambda: "timed out" in other.ctl("await_online_quorum_plus_one", "-t", "1", code=None))
        else:
            leader.wait_log("keeps leading in spite of its disk alarm")
            assert leader.http("metrics", READY)[0] == 200
            assert channel.get("transient")
            publish(on_small_disks.leader(without=leader), "q", [20])
            on_small_disks.settle()
        filler.unlink()
        eventually(lambda: not other.api("alarms"))
    assert f"free on node {other.name}" not in leader.output()
    await_same_files(*on_small_disks.nodes)


def test_a_completely_full_leader_takes_a_few_transient_messages_along(on_small_disks):
    leader = on_small_disks.configure(LIMITS).leader()
    leader.ctl("reload")
    channel = connect(leader.address).channel()
    channel.publish("", channel.queue("q"), "t" * 50_000)
    channel.await_ready("q", 1)
    fill_up_to(leader.data / "filler", 0)
    assert connect(on_small_disks.leader(without=leader).address).channel().bodies("q") == ["t" * 50_000]


@pytest.mark.parametrize("restarts", [False, True])
def test_a_purge_frees_disks_that_another_program_has_filled(on_small_disks, restarts):
    nodes = on_small_disks.nodes
    publish(on_small_disks.leader(), "q", range(80), size=500_000)
    await_same_files(*nodes)
    for node in nodes:
        node.kill() if restarts else node.freeze()
    for node in nodes:
        fill_up_to(node.data / "filler", 0)
    for node in nodes:
        node.start() if restarts else node.thaw()
    eventually(lambda: "Error" not in on_small_disks.leader().ctl("purge_queue", "q", code=None))
    eventually(lambda: all(shutil.disk_usage(node.data).free > 25_000_000 for node in nodes), "free space")
    assert not any("[critical]" in node.output() for node in nodes)
