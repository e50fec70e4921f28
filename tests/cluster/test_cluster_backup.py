"""leveretctl backup in a cluster."""
import shutil
import threading

from nodes import eventually, publish, read

STREAM = {"x-queue-type": "stream"}


def test_a_backup_through_a_follower_under_load_founds_a_new_cluster(cluster, tmp_path):
    leader, follower = cluster.leader(), cluster.followers()[0]
    publish(leader, "log", range(100), arguments=STREAM)
    leader.ctl("add_vhost", "shop")
    confirmed, done = [], threading.Event()

    def load():
        while not done.is_set():
            numbers = range(len(confirmed), len(confirmed) + 50)
            publish(leader, "q", numbers, size=20000)
            confirmed.extend(numbers)

    thread = threading.Thread(target=load)
    thread.start()
    try:
        eventually(lambda: len(confirmed) >= 200)
        before = list(confirmed)
        follower.ctl("backup", tmp_path / "archive")
        assert thread.is_alive()
    finally:
        done.set()
        thread.join()
    assert [row["name"] for row in leader.status()["nodes"]] == ["a", "b", "c"]
    for node in cluster.nodes:
        node.kill()
        shutil.rmtree(node.data)
    assert "Warning" not in cluster.nodes[1].run("--restore", tmp_path / "archive")
    node = cluster.start().followers()[0]
    assert read(node, "q")[:len(before)] == before
    assert read(node, "log", 100, arguments={"x-stream-offset": "first"}) == list(range(100))
    assert "shop" in node.ctl("list_vhosts")


def test_a_single_broker_keeps_the_name_of_the_restored_cluster(cluster, daemon, tmp_path):
    cluster.leader().ctl("backup", tmp_path / "archive")
    single = daemon("single")
    single.run("--restore", tmp_path / "archive")
    single.start()
    single.wait_log("Server startup complete")
    assert single.api("cluster-name") == cluster.leader().api("cluster-name")
