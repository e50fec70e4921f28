"""Another program or an operator changes the files of one node or of a warm standby."""
import json
import shutil
import sqlite3

import pytest
from nodes import PATIENCE, Node, await_same_files, eventually, publish, read

STREAM = {"x-queue-type": "stream", "x-stream-max-segment-size-bytes": 100000}
FROM_FIRST = {"x-stream-offset": "first"}


def read_with_sqlite(node):
    """When it closes, SQLite merges the -wal file into the database and removes it."""
    for path in node.data.glob("definitions*.db"):
        database = sqlite3.connect(path)
        database.execute("select count(*) from sqlite_master").fetchall()
        database.close()


def damages(node, code=1):
    report = json.loads(node.run("--verify", "--json", code=code).splitlines()[0])
    return {damage["file"]: damage["what"] for damage in report["damages"]}


def hand_over(cluster, node):
    if cluster.settle().leader() is not node:
        def leads():
            node.run("cluster", "handover", node.name, code=None)
            return node.is_healthy("leader")
        eventually(leads, "the handover")


def test_a_follower_with_changed_files_fetches_them_before_it_leads(cluster):
    leader, victim = cluster.leader(), cluster.followers()[0]
    publish(leader, "log", range(300), size=1000, arguments=STREAM)
    await_same_files(*cluster.nodes)
    journal = min(victim.data.glob("journal-*"))
    old_journal = journal.read_bytes()
    publish(leader, "q", range(100))
    await_same_files(*cluster.nodes)
    victim.stop()
    assert damages(victim, code=0) == {}

    read_with_sqlite(victim)
    first, *_, last = sorted(victim.data.glob("stream-*.log"))
    first.write_bytes(first.read_bytes()[:4096])
    last.unlink()
    changed = journal.read_bytes() != old_journal
    journal.write_bytes(old_journal)
    found = damages(victim)
    assert found["definitions.db-wal"] == found[last.name] == "is missing"
    assert "has 4096 bytes" in found[first.name]
    assert (journal.name in found) == changed

    victim.start().wait_log("damage in the data directory").wait_log("bytes were fetched")
    hand_over(cluster, victim)
    assert read(victim, "q") == list(range(100))
    assert read(victim, "log", 300, arguments=FROM_FIRST) == list(range(300))


def test_an_extra_file_is_set_aside_and_a_restored_directory_catches_up(cluster, tmp_path):
    leader, victim = cluster.leader(), cluster.followers()[0]
    publish(leader, "q", range(10))
    await_same_files(*cluster.nodes)
    victim.stop()
    shutil.copy(victim.data / "definitions.db", victim.data / "definitions.db.bak")
    shutil.copytree(victim.data, tmp_path / "snapshot", ignore=shutil.ignore_patterns("*.sock"))
    assert list(damages(victim)) == ["definitions.db.bak"]
    victim.start().wait_log("renamed to extra.definitions.db.bak")
    publish(leader, "q", range(10, 20))
    await_same_files(*cluster.nodes)
    victim.stop()
    shutil.rmtree(victim.data)
    shutil.copytree(tmp_path / "snapshot", victim.data)
    hand_over(cluster, victim.start().wait_log("listening on"))
    assert read(victim, "q") == list(range(20))


def restart_with_stream(cluster):
    """Returns the leader. The first pass of the audit then has the stream's files, and compares them last.

    The pause before a second pass is nine times as long as the first one, which can be minutes on a busy machine.
    """
    publish(cluster.leader(), "log", range(300), size=1000, arguments=STREAM)
    await_same_files(*cluster.nodes)
    for node in cluster.nodes:
        node.process.terminate()
    for node in cluster.nodes:
        assert node.process.wait(PATIENCE) == 0
    for node in cluster.nodes:
        node.start()
    return cluster.leader()


def test_a_leader_that_the_majority_outvotes_steps_down(cluster):
    leader = restart_with_stream(cluster)
    leader.flip_bit(min(leader.data.glob("stream-*.log")).name)
    leader.wait_log("differs from that of the majority").wait_log("does not lead any more")
    await_same_files(*cluster.nodes)
    assert read(cluster.settle().leader(), "log", 300, arguments=FROM_FIRST) == list(range(300))


def test_a_standby_with_changed_files_does_not_take_over_and_fetches_them(daemon):
    source, standby = daemon("source").start().wait_log("Server startup complete"), daemon("standby")
    standby.start("--follow", source.peer_address).wait_log("the standby's files are valid")
    publish(source, "q", range(100))
    source.stop()
    standby.stop()
    (standby.data / "definitions.db").unlink()
    assert damages(standby)["definitions.db"] == "is missing"
    assert "definitions.db is missing" in standby.run(code=1)
    source.start().wait_log("Server startup complete")
    standby.start("--follow", source.peer_address).wait_log("the standby's files are valid")
    await_same_files(source, standby)
    source.kill()
    standby.stop()
    assert read(standby.start().wait_log("Server startup complete"), "q") == list(range(100))


def test_kills_do_not_pile_up_log_files(cluster):
    leader, victim = cluster.leader(), cluster.followers()[0]
    for number in range(32):
        # Every fourth start saves a checkpoint. That trims the log only if the node has heard both others by then.
        if number >= 8 and len(list(victim.data.glob("replica.journal-*"))) <= 8:
            break
        victim.kill()
        victim.start()
        publish(leader, "q", [number])
        eventually(lambda: victim.status().get("commit", 0) >= leader.status()["commit"], "the entry")

    def is_trimmed():
        # An idle node saves no further checkpoint.
        publish(leader, "q", [0])
        return len(list(victim.data.glob("replica.journal-*"))) <= 8

    eventually(is_trimmed, "a trimmed log")
    victim.kill()
    sizes = [path.stat().st_size for path in victim.data.glob("replica.journal-*")]
    assert len([size for size in sizes if size > 1 << 20]) <= 1


def stream_files(node):
    return sorted(node.data.glob("stream-*.log"))


def test_two_nodes_with_the_same_corrupt_file_do_not_outvote_the_third(cluster):
    leader, followers = restart_with_stream(cluster), cluster.followers()
    valid = stream_files(leader)[0].read_bytes()
    for node in followers:
        node.flip_bit(stream_files(node)[0].name)
    eventually(lambda: all(stream_files(node)[0].read_bytes() == valid for node in cluster.nodes), "the repair")
    assert "damage" not in leader.output()


def test_a_node_that_has_committed_another_history_refuses_to_run(cluster, tmp_path):
    behind, restored, complete = cluster.nodes
    await_same_files(*cluster.nodes)
    for node in cluster.nodes:
        node.kill()
    shutil.copytree(restored.data, tmp_path / "snapshot", ignore=shutil.ignore_patterns("*.sock"))
    for queue, pair in (("forgotten", (restored, complete)), ("later", (restored, behind))):
        for node in pair:
            node.start()
        publish(cluster.settle().leader(), queue, range(10))
        if queue == "forgotten":
            await_same_files(*pair)
            for node in pair:
                node.stop()
            shutil.rmtree(restored.data)
            shutil.copytree(tmp_path / "snapshot", restored.data)
    assert complete.start().process.wait(PATIENCE) == 1
    assert "has committed other changes than the rest of the cluster" in complete.output()
    assert read(cluster.settle().leader(), "later") == list(range(10))


def test_a_node_without_its_checkpoint_fetches_the_files_and_a_damaged_leader_gives_no_backup(cluster, tmp_path):
    leader, victim = cluster.leader(), cluster.followers()[0]
    publish(leader, "log", range(300), size=1000, arguments=STREAM)
    await_same_files(*cluster.nodes)
    victim.stop()
    for path in victim.data.glob("replica.checkpoint.*"):
        path.unlink()
    assert damages(victim) == {"replica.checkpoint": "is missing"}
    victim.start().wait_log("bytes were fetched")
    assert "belongs to a broker's data" in leader.ctl("backup", leader.data / "definitions.db", code=64)

    stream_files(cluster.settle().leader())[0].unlink()
    archive = tmp_path / "archive"
    for _ in range(100):
        victim.ctl("backup", archive, code=None)
        if archive.exists():
            break
    restored = Node(tmp_path, "restored").configure("")
    assert "It has 300 stored messages" in restored.run("--restore", archive)


@pytest.mark.parametrize("pattern", ["definitions*", "*.log"])
def test_a_standby_keeps_its_files_when_its_source_starts_without_some(daemon, pattern):
    source, standby = daemon("source", "limits: {paging_budget: 1MiB}"), daemon("standby")
    source.start().wait_log("Server startup complete")
    standby.start("--follow", source.peer_address).wait_log("the standby's files are valid")
    publish(source, "q", range(2000), size=2000)
    source.stop()
    for path in source.data.glob(pattern):
        path.unlink()
    source.start()
    assert standby.process.wait(PATIENCE) == 1
    source.kill()
    assert read(standby.start().wait_log("Server startup complete"), "q") == list(range(2000))
