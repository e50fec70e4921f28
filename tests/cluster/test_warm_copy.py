"""leveret --follow."""
import re
import shutil
import socket
import ssl

import pytest
from nodes import await_same_files, connect, eventually, publish, read

STARTED = "Server startup complete"
PAGES = "limits: {paging_budget: 1MiB}"
STREAM = {"x-queue-type": "stream", "x-stream-max-segment-size-bytes": 100000}


def follow(copy, source):
    return copy.start("--follow", source.peer_address).wait_log("the standby's files are valid")


def test_a_copy_has_the_same_bytes_and_takes_over_by_a_restart(daemon):
    source, copy = daemon("source", PAGES).start().wait_log(STARTED), daemon("copy")
    publish(source, "deep", range(3000), size=2000)
    follow(copy, source)
    publish(source, "deep", range(3000, 6000), size=2000)
    publish(source, "log", range(500), size=1000, arguments=STREAM)
    publish(source, "large", [1, 2], size=5 << 20)  # Such a page is always copied to a segment.
    source.ctl("add_vhost", "shop")
    await_same_files(source, copy)
    kinds = {name.partition("-")[0] for name in copy.files()}
    assert kinds >= {"journal", "segment", "state", "stream", "definitions.db"}
    source.kill()
    copy.kill()
    copy.start().wait_log("now belongs to this broker").wait_log(STARTED)
    assert read(copy, "deep") == list(range(6000))
    assert read(copy, "large") == [1, 2]
    assert read(copy, "log", 500, arguments={"x-stream-offset": "first"}) == list(range(500))
    assert "shop" in copy.ctl("list_vhosts")
    assert "[error]" not in copy.output()
    assert not list(copy.data.glob("replica.[cjs]*"))
    assert "format 1" in (copy.data / "FORMAT").read_text()


def test_after_an_orderly_stop_both_directories_are_equal_and_sound(daemon):
    source, copy = daemon("source").start().wait_log(STARTED), daemon("copy")
    follow(copy, source)
    publish(source, "q", range(1000))
    source.stop()
    copy.stop()
    assert copy.files() == source.files()
    assert copy.run("--verify", "--json") == source.run("--verify", "--json").replace("source", "copy")
    assert "would make them differ" in copy.run("--repair", code=2)


def test_a_restart_of_the_copy_fetches_nothing_and_one_of_the_source_only_what_differs(daemon):
    source, copy = daemon("source").start().wait_log(STARTED), daemon("copy")
    publish(source, "deep", range(5000), size=2000)
    follow(copy, source)
    await_same_files(source, copy)
    copy.kill()
    publish(source, "deep", [5000])
    copy.start("--follow", source.peer_address)
    await_same_files(source, copy)
    assert "comparing files" not in copy.output()
    source.kill()
    source.start().wait_log(STARTED)
    copy.wait_log("the standby's files are valid: 5001 messages")
    assert int(re.search(r"(\d+) bytes were fetched", copy.output())[1]) < 2_000_000
    await_same_files(source, copy)


def test_a_copy_that_stands_still_holds_up_nobody_shows_as_behind_and_catches_up(daemon):
    source, copy = daemon("source").start().wait_log(STARTED), daemon("copy")
    follow(copy, source)
    eventually(lambda: [row["reachable"] for row in source.api("cluster")["nodes"]] == [True])
    copy.freeze()
    publish(source, "q", range(60), size=1 << 20)
    finding = eventually(lambda: [it for it in source.api("attention") if it["trouble"] == "copy_silent"])[0]
    assert str(copy.data) in finding["text"]
    assert max(value for name, value in source.metrics().items() if "replication_lag_seconds" in name) >= 3
    copy.thaw()
    await_same_files(source, copy)
    eventually(lambda: copy.status()["nodes"][-1]["bytes_behind"] == 0)
    assert "this is a warm copy" in copy.run("cluster", "status")
    assert any("replication_lag_bytes" in name for name in copy.metrics())
    assert copy.metrics()["rabbitmq_disk_space_available_bytes"] > 0
    assert not any("build_info" in name for name in copy.metrics())


def test_a_copy_is_not_overwritten_by_a_source_that_has_lost_its_data(daemon):
    source, copy = daemon("source").start().wait_log(STARTED), daemon("copy")
    publish(source, "q", range(10))
    follow(copy, source)
    source.kill()
    shutil.rmtree(source.data)
    source.start()
    assert copy.process.wait(90) == 1
    assert "is a copy of other data" in copy.output()
    assert read(copy.start("--force-promote").wait_log(STARTED), "q") == list(range(10))


def test_a_brokers_own_data_and_other_files_are_left_alone(daemon):
    source, other = daemon("source").start().wait_log(STARTED), daemon("other").start().wait_log(STARTED)
    other.stop()
    assert "has a broker's own data" in other.run("--follow", source.peer_address, code=1)
    shutil.rmtree(other.data)
    other.data.mkdir()
    (other.data / "stream-notes.txt").write_text("mine")
    (source.data / "private.txt").write_text("not for others")
    follow(other, source)
    assert (other.data / "stream-notes.txt").exists() and not (other.data / "private.txt").exists()


def test_nothing_is_sent_to_who_lacks_the_secret(daemon, tmp_path):
    source, copy = daemon("source").start().wait_log(STARTED), daemon("copy")
    (tmp_path / "wrong").write_text("another secret, long enough\n")
    copy.start("--follow", source.peer_address, "--secret-file", tmp_path / "wrong").wait_log("it has another secret")
    source.wait_log("does not know the secret")
    assert not copy.files()
    address = (source.host, source.ports["peers"])
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    with socket.create_connection(address) as plain, pytest.raises(OSError):
        context.wrap_socket(plain)
    connect(source.address).close()


def test_a_copy_follows_a_node_of_a_cluster_through_a_change_of_leader(cluster, daemon):
    node, copy = cluster.followers()[0], daemon("copy")
    publish(node, "q", range(100))
    follow(copy, node)
    node.run("cluster", "handover", node.name)
    publish(node, "q", range(100, 200))
    await_same_files(node, copy)
    copy.kill()
    assert "is still running" in copy.run(code=1)
    assert read(copy.start("--force-promote").wait_log(STARTED), "q") == list(range(200))


def all_files(node):
    return {path.name: path.read_bytes() for path in node.data.iterdir() if path.name != "leveret.lock"}


def test_a_standby_does_not_take_over_while_its_source_runs(daemon, monkeypatch):
    source, copy = daemon("source").start().wait_log(STARTED), daemon("copy")
    publish(source, "q", range(10))
    follow(copy, source)
    copy.ctl("check_standby")
    assert "not a warm standby" in source.ctl("check_standby", code=69)
    copy.stop()
    before, with_secret = all_files(copy), copy.config.read_text()
    refusal = copy.configure("").run(code=1)
    assert f"{source.peer_address}, is still running" in refusal and "--force-promote" in refusal
    assert all_files(copy) == before
    copy.config.write_text(with_secret)
    publish(source, "q", range(10, 20))
    copy.start("--follow", source.peer_address)
    await_same_files(source, copy)
    copy.stop()
    monkeypatch.setenv("LEVERET_FORCE_PROMOTE", "true")
    assert read(copy.start().wait_log(STARTED), "q") == list(range(20))
    assert not list(copy.data.glob("replica.[cjs]*"))


def test_a_standby_that_never_synchronised_is_unhealthy_and_does_not_take_over(daemon):
    source, copy = daemon("source"), daemon("copy")
    copy.start("--follow", source.peer_address)
    eventually(copy.status)
    assert "does not answer" in copy.ctl("check_standby", code=69)
    copy.stop()
    before = all_files(copy)
    assert "has never synchronised" in copy.run(code=1)
    assert all_files(copy) == before
    copy.start("--force-promote").wait_log(STARTED).stop()
    copy.start().wait_log(STARTED)


def test_a_standby_of_an_older_release_takes_over_without_a_record_of_its_source(daemon):
    source, copy = daemon("source").start().wait_log(STARTED), daemon("copy")
    publish(source, "q", range(10))
    follow(copy, source).stop()
    source.stop()
    (copy.data / "replica.source").unlink()
    assert read(copy.start().wait_log("has no record of its source").wait_log(STARTED), "q") == list(range(10))
