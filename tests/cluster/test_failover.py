"""Three nodes: what clients get of any of them, and what stays when one goes."""
import os
import signal
import socket
import ssl
import subprocess
from contextlib import suppress
from pathlib import Path

import pika
import pytest
from nodes import BROKEN, await_same_files, await_service, connect, eventually, publish, read

STREAM = {"x-queue-type": "stream"}


def test_messages_streams_and_definitions_outlive_each_leader_in_turn(unstarted):
    cluster = unstarted.configure("limits: {paging_budget: 1MiB}").start()
    for turn in range(3):
        leader, follower = cluster.leader(), cluster.followers()[0]
        publish(follower, "deep", range(turn * 1500, turn * 1500 + 1500), size=2000)
        publish(follower, "log", range(turn * 100, turn * 100 + 100), size=2000, arguments=STREAM)
        follower.ctl("add_vhost", f"v{turn}")
        leader.kill()
        await_service([follower])
        assert read(follower, "deep") == list(range(turn * 1500 + 1500))
        count = turn * 100 + 100
        assert read(follower, "log", count, arguments={"x-stream-offset": 0}) == list(range(count))
        assert len(follower.api("vhosts")) == turn + 2
        leader.start()
        cluster.settle()
    await_same_files(*cluster.nodes)
    assert not any("[error]" in node.log.read_text() for node in cluster.nodes)


def test_a_message_larger_than_any_window_is_kept(cluster):
    publish(cluster.followers()[0], "q", [7], size=40 << 20)
    survivors = cluster.followers()
    cluster.leader().kill()
    await_service(survivors)
    assert read(survivors[0], "q") == [7]


@pytest.mark.parametrize("what", ["publish", "commit", "declare", "bind", "purge", "delete"])
def test_without_a_majority_nothing_durable_is_answered_and_clients_are_sent_away(cluster, what):
    leader, followers = cluster.leader(), cluster.followers()
    publish(leader, "q", [1])
    connection = connect(leader.address)
    channel = connection.channel()
    channel.call("tx.select" if what == "commit" else "confirm.select")
    for follower in followers:
        follower.freeze()
    if what in ("publish", "commit"):
        channel.publish("", "q", "2:", delivery_mode=2)
    method, arguments = {"publish": (None, {}), "commit": ("tx.commit", {}),
                         "declare": ("queue.declare", {"queue": "new", "durable": True}),
                         "bind": ("queue.bind", {"queue": "q", "exchange": "amq.direct"}),
                         "purge": ("queue.purge", {"queue": "q"}), "delete": ("queue.delete", {"queue": "q"})}[what]
    if method:
        channel.send(method, **arguments)
    close = connection.wait(0, "connection.close", timeout=60)
    assert (close.reply_code, list(connection.inbox)) == (320, [])
    leader.wait_log("no majority answers")
    for follower in followers:
        follower.thaw()
    await_service([leader])


def test_a_leader_that_has_stood_still_confirms_nothing_when_it_goes_on(cluster):
    old, survivors = cluster.leader(), cluster.followers()
    publish(old, "q", [1])
    connection = connect(old.address)
    channel = connection.channel()
    channel.call("confirm.select")
    old.freeze()
    channel.publish("", "q", "666:", delivery_mode=2)
    await_service(survivors)
    publish(survivors[0], "q", [2])
    old.thaw()
    with pytest.raises(BROKEN):
        channel.wait("basic.ack", timeout=60)
    cluster.settle()
    assert read(old, "q") == [1, 2]


def test_what_was_delivered_and_not_acknowledged_comes_again_with_the_flag(cluster):
    leader, follower = cluster.leader(), cluster.followers()[0]
    publish(follower, "q", range(3))
    channel = connect(follower.address).channel()
    channel.call("tx.select")
    channel.ack(channel.get("q", no_ack=False).delivery_tag)
    channel.call("tx.commit")
    channel.get("q", no_ack=False)
    leader.kill()
    await_service([follower])
    again = connect(follower.address).channel().get("q")
    assert (again.body[:2], again.redelivered) == (b"1:", True)


def test_a_follower_that_stands_still_costs_nothing_and_catches_up(cluster):
    leader, lagging = cluster.leader(), cluster.followers()[0]
    lagging.freeze()
    publish(leader, "q", range(50), size=1 << 20)
    lagging.thaw()
    cluster.settle()
    leader.run("cluster", "handover", lagging.name)
    assert read(lagging, "q") == list(range(50))


def test_a_client_that_comes_while_there_is_no_leader_is_held_until_there_is(cluster):
    leader, follower = cluster.leader(), cluster.followers()[0]
    leader.kill()
    connect(follower.address).channel().queue("q")


def test_a_follower_without_a_leader_says_why_it_closes_its_clients(cluster):
    leader, (follower, third) = cluster.leader(), cluster.followers()
    connection = connect(follower.address)
    leader.freeze()
    third.freeze()
    with pytest.raises(BROKEN):
        connection.wait(0, "connection.close", timeout=60)
    follower.wait_log("connections closed because their leader is unreachable: 1")
    with pytest.raises(BROKEN):
        connect(follower.address)
    follower.wait_log("connections closed after 5 s without a leader: 1")


def test_the_leader_sees_a_followers_client_with_its_address_and_certificate(unstarted, tmp_path):
    subprocess.run([Path(__file__).parents[2] / "server/tools/test-certificates.sh", tmp_path], check=True,
                   capture_output=True)
    tls = (f"tls: {{certificate: {tmp_path}/server.pem, key: {tmp_path}/server.key, ca: {tmp_path}/ca.pem, "
           "client_certificates: required, login_from: common_name}")
    follower = unstarted.configure(tls, listener=", tls: true").start().followers()[0]
    context = ssl.create_default_context(cafile=tmp_path / "ca.pem")
    context.load_cert_chain(tmp_path / "client.pem", tmp_path / "client.key")
    with pika.BlockingConnection(pika.ConnectionParameters(
            *follower.address, credentials=pika.credentials.ExternalCredentials(),
            ssl_options=pika.SSLOptions(context, "localhost"))):
        [seen] = follower.api("connections")
    assert (seen["user"], seen["ssl"], seen["peer_cert_subject"]) == ("guest", True, "CN=guest")
    assert (seen["host"], seen["port"], seen["peer_host"]) == (*follower.address, "127.0.0.1")


def test_a_client_that_does_not_read_takes_none_of_a_followers_memory(cluster):
    follower = cluster.followers()[0]
    publish(cluster.leader(), "q", range(100), size=1 << 20)
    connection = connect(follower.address)
    channel = connection.channel()
    channel.consume("q", no_ack=True)
    publish(follower, "other", range(10))
    assert connect(follower.address).channel().ready("q") > 50
    assert len(channel.deliveries(100, timeout=90)) == 100


def test_with_clients_refuse_only_the_leader_has_its_port_open(unstarted):
    cluster = unstarted.configure(section=", clients: refuse").start()
    leader, follower = cluster.leader(), cluster.followers()[0]
    publish(leader, "q", [1])
    with pytest.raises(ConnectionRefusedError):
        connect(follower.address)
    assert follower.http("metrics", "/health/leader") == (503, "follower\n")
    leader.run("cluster", "handover", follower.name)
    assert read(follower, "q") == [1]
    with pytest.raises(ConnectionRefusedError):
        connect(leader.address)


@pytest.mark.parametrize("pattern", ["journal-*", "replica.journal-*"])
def test_a_node_with_a_flipped_bit_gets_the_file_from_the_others_before_it_leads(cluster, pattern):
    leader, rotten = cluster.leader(), cluster.followers()[0]
    checkpoint = rotten.data / "replica.checkpoint.a"
    first_checkpoint = checkpoint.read_bytes()
    publish(leader, "q", range(1000), size=1000)
    await_same_files(*cluster.nodes)
    # An orderly stop leaves a checkpoint, so that the log does not mend the journal by itself.
    rotten.kill() if pattern.startswith("replica") else rotten.stop()
    # On a slow machine a periodic checkpoint may come first. The node then no longer needs the corrupt log entry.
    must_fetch = not pattern.startswith("replica") or checkpoint.read_bytes() == first_checkpoint
    rotten.flip_bit(pattern)
    rotten.start()
    cluster.settle()
    eventually(lambda: "leads." in cluster.leader().run("cluster", "handover", rotten.name, code=None))
    assert read(rotten, "q") == list(range(1000))
    assert "does not lead until it has fetched" in rotten.output() or not must_fetch
    await_same_files(*cluster.nodes)


def test_a_page_that_rots_under_the_leader_is_read_from_another_node(unstarted):
    cluster = unstarted.configure("limits: {paging_budget: 1MiB}").start()
    leader, follower = cluster.leader(), cluster.followers()[0]
    publish(leader, "q", range(4000), size=2000)
    await_same_files(*cluster.nodes)
    # Only a saved state names the pages, and a takeover saves one.
    leader.run("cluster", "handover", follower.name)
    await_same_files(*cluster.settle().nodes)
    for pages in [*follower.data.glob("segment-*"), *follower.data.glob("journal-*")]:
        if pages.read_bytes().count(b"." * 1000) > 10:
            follower.flip_bit(pages.name)
    # The background comparison may find the damage before this client does.
    with suppress(*BROKEN):
        read(leader, "q")
    follower.wait_log("damage in")
    await_service([leader])
    assert read(leader, "q") == list(range(4000))
    await_same_files(*cluster.nodes)


def test_a_signal_ends_a_node_whatever_it_is_doing(cluster):
    leader, followers = cluster.leader(), cluster.followers()
    for follower in followers:
        follower.freeze()
    leader.stop()
    leader.start().wait_log("listening on").stop()
    followers[0].thaw()
    followers[0].process.send_signal(signal.SIGHUP)
    followers[0].wait_log("configuration reloaded").stop()


def test_a_follower_survives_clients_that_leave_at_once(cluster):
    follower = cluster.followers()[0]
    # On one core, the relay is often done with a client before the thread that accepted it runs again.
    core = {min(os.sched_getaffinity(0))}
    for thread in os.listdir(f"/proc/{follower.process.pid}/task"):
        with suppress(ProcessLookupError):
            os.sched_setaffinity(int(thread), core)
    for _ in range(500):
        socket.create_connection(follower.address).close()
    await_service([follower])
