"""A node fetches a file again that it cannot read."""
import errno

import pytest
from nodes import await_same_files, connect, eventually, publish, read
from read_faults import ReadFaults


@pytest.fixture
def faults(tmp_path, monkeypatch):
    return ReadFaults(tmp_path, monkeypatch)


def test_a_leader_with_a_lasting_error_hands_over_with_its_transient_messages(faults, unstarted):
    cluster = unstarted.configure("limits: {paging_budget: 1MiB}\nshutdown: {drain: 100ms}").start()
    leader = cluster.leader()
    publish(leader, "q", range(200), size=20_000)
    await_same_files(*cluster.nodes)
    faults.fail([*leader.data.glob("segment-*"), *leader.data.glob("journal-*")])
    channel = connect(leader.address).channel()
    channel.publish("", channel.queue("bystander", durable=True), "7:")
    channel.consume("q")
    leader.wait_log("tries again")
    assert "Skipped" not in leader.ctl("skip_unreadable", "q", code=None)
    eventually(lambda: "bytes were fetched" in leader.output().partition("tries again")[2], "the fetch")
    assert read(cluster.settle().leader(), "bystander") == [7]
    await_leadership(leader)
    assert read(leader, "q") == list(range(200))


@pytest.mark.parametrize("code", [errno.EIO, errno.EACCES])
def test_a_new_leader_fetches_a_journal_that_it_cannot_read(faults, cluster, code):
    follower = cluster.followers()[0]
    publish(cluster.leader(), "q", range(10))
    await_same_files(*cluster.nodes)
    faults.fail([min(follower.data.glob("journal-*"))], code)
    await_leadership(follower)
    assert "damage in journal-" in follower.output()
    assert read(follower, "q") == list(range(10))


def await_leadership(node):
    def leads():
        node.run("cluster", "handover", node.name, code=None)
        return node.is_healthy("leader")
    eventually(leads, "the handover")
