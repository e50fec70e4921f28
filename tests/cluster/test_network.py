"""The connections between nodes: links for consensus, and tunnels for the clients of followers."""
import signal
import socket
import ssl
import struct
import subprocess
import time
from contextlib import closing, suppress
from pathlib import Path

from gateway import Gateway
from nodes import BROKEN, PATIENCE, SECRET, Cluster, await_service, connect, eventually, publish, read
from reconnect_storm import GREETING, storm


def listen_elsewhere(cluster, node):
    """Moves the node's cluster port away from the address that the others dial. Returns where it is now."""
    port = node.new_port()
    cluster.configure(section=f", listen: '{node.host}:{port}'", nodes=[node])
    return node.host, port


def test_more_clients_than_a_relay_dials_at_once_return_after_a_handover(tmp_path):
    with closing(Cluster(tmp_path, election_timeout="2s")) as cluster:
        cluster.start()
        # A node that waited for a slower one to start has named the secret as one possible cause.
        earlier = [len(node.output()) for node in cluster.nodes]
        elections, _ = storm(cluster, 300, retry=0.1)
        assert elections == 1
        assert [line for node, begin in zip(cluster.nodes, earlier, strict=True)
                for line in node.output()[begin:].splitlines() if "secret" in line] == []


def test_with_the_default_election_timeout_confirmed_messages_survive_each_leader(tmp_path):
    # A busy machine may cause further elections, so each step is repeated until it succeeds.
    def persistently(step):
        def attempt():
            with suppress(*BROKEN):
                return [step()]
        return eventually(attempt)[0]

    with closing(Cluster(tmp_path, election_timeout=None)) as cluster:
        for node in cluster.nodes:
            node.start()
        for number in range(3):
            persistently(lambda: publish(cluster.nodes[number], "q", [number]))  # noqa: B023
            leader = cluster.leader()
            leader.kill()
            await_service([node for node in cluster.nodes if node is not leader])
            leader.start()
        assert set(persistently(lambda: read(cluster.nodes[0], "q"))) == {0, 1, 2}


def test_the_leader_drops_the_clients_of_a_silent_follower_and_no_others(cluster):
    leader, (lost, healthy) = cluster.leader(), cluster.followers()
    first, second = connect(lost.address).channel(), connect(healthy.address).channel()
    first.queue("single", durable=True, arguments={"x-single-active-consumer": True})
    first.queue("own", exclusive=True)
    first.consume("single")
    second.consume("single")
    lost.freeze()
    second.publish("", "single", "for the active consumer")
    assert second.delivery(timeout=PATIENCE).redelivered
    eventually(lambda: leader.http("management", "/api/queues/%2F/own")[0] == 404, "the end of the exclusive queue")
    leader.wait_log(f"node {lost.name} does not answer; connections closed that came through it: 1")
    lost.thaw()
    await_service([lost])


def test_the_leader_tells_a_client_that_has_gone_from_a_follower_that_has_gone(cluster):
    leader, follower = cluster.leader(), cluster.followers()[0]
    publish(leader, "q", range(200), size=100_000)
    # This client goes while deliveries are on their way to it.
    crashing = connect(follower.address)
    channel = crashing.channel()
    channel.consume("q")
    channel.delivery()
    crashing.reset()
    leader.wait_log("closed by the client")
    assert "connection lost" not in leader.output()
    with closing(connect(follower.address).socket):
        follower.kill()
        leader.wait_log("connection lost")


def test_heartbeats_pass_while_log_entries_are_held_up(unstarted):
    slow = unstarted.nodes[2]
    with closing(Gateway((slow.host, slow.ports["peers"]), listen_elsewhere(unstarted, slow), 2 << 20)) as gateway:
        cluster = unstarted.start()
        if cluster.leader() is slow:
            slow.run("cluster", "handover")
        leader = cluster.settle().leader()
        bystander = connect(slow.address).channel()
        publish(leader, "q", range(4), size=1 << 20)
        assert gateway.holds.wait(PATIENCE)
        # Longer than either side waits for a silent node, with an election timeout of one second.
        time.sleep(3)
        assert bystander.ready("q") == 4
        gateway.release()
        cluster.settle()


def test_a_node_that_cannot_be_dialed_is_reached_on_its_own_connections(unstarted):
    hidden = unstarted.nodes[2]
    listen_elsewhere(unstarted, hidden)
    for node in unstarted.nodes:
        node.start()
    leader = unstarted.leader()
    if leader is hidden:
        eventually(lambda: "leads." in hidden.run("cluster", "handover", code=None), "a handover")
        leader = unstarted.leader(without=hidden)
    unstarted.settle()
    next(node for node in unstarted.nodes if node not in (leader, hidden)).kill()
    publish(hidden, "q", range(10))
    assert read(leader, "q") == list(range(10))


def test_a_broken_off_handshake_is_not_reported_as_a_wrong_secret(unstarted):
    node = unstarted.nodes[0].start().wait_log("listening on")
    address = (node.host, node.ports["peers"])
    for resets in (False, True):
        with socket.create_connection(address, PATIENCE) as peer:
            peer.sendall(b"\x16\x03\x01\x02\x00\x01")   # the beginning of a ClientHello
            if resets:
                peer.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
                continue
            peer.shutdown(socket.SHUT_WR)
            while peer.recv(100):
                pass
    # Only one refusal a minute is logged, so the reason shows which connection was the first.
    with socket.create_connection(address, PATIENCE) as peer:
        peer.sendall(b"GET / HTTP/1.1\r\n\r\n")
        node.wait_log("does not know the secret")
    assert "does not know the secret (TLS: http request)" in node.output()


def test_a_former_leader_restarts_with_the_last_valid_configuration(unstarted, tmp_path):
    (tmp_path / "included").mkdir()
    (tmp_path / "included/first.json").write_text('{"vhosts": [{"name": "/"}, {"name": "first"}]}')
    cluster = unstarted.configure(f"definitions: {tmp_path}/included").start()
    former = cluster.leader()
    (tmp_path / "included/second.json").write_text('{"vhosts": [{"name": "second"}]}')
    (tmp_path / "secret").write_text(SECRET)
    former.config.write_text(former.config.read_text().replace(f"secret: {SECRET}", f"secret_file: {tmp_path}/secret"))
    former.process.send_signal(signal.SIGHUP)
    former.wait_log("configuration reloaded")
    (tmp_path / "secret").unlink()
    (tmp_path / "included/first.json").write_text("{")
    (tmp_path / "included/third.json").write_text("{")
    former.config.write_text("no_such_key: 1\n")
    former.process.send_signal(signal.SIGHUP)
    former.wait_log("configuration not reloaded")

    # `leveret cluster` would read the broken files, and leveretctl does not.
    def hand_over(successor):
        def leads():
            cluster.leader().ctl("cluster", "handover", successor.name, code=None)
            return successor.is_healthy("leader")
        eventually(leads, f"a handover to {successor.name}")

    # The second restart shows that the first one passes on what it has inherited.
    for other in cluster.followers():
        hand_over(other)
        hand_over(former)
        assert {"first", "second"} <= {vhost["name"] for vhost in former.api("vhosts")}
    for part in ("cmdline", "environ"):
        assert SECRET.encode() not in Path(f"/proc/{former.process.pid}/{part}").read_bytes()


def test_a_change_of_leader_ends_no_node_whose_certificate_file_has_become_invalid(unstarted, tmp_path):
    subprocess.run([Path(__file__).parents[2] / "server/tools/test-certificates.sh", tmp_path], check=True,
                   capture_output=True)
    tls = f"tls: {{certificate: {tmp_path}/server.pem, key: {tmp_path}/server.key}}"
    cluster = unstarted.configure(tls, listener=", tls: true").start()
    former, successor = cluster.leader(), cluster.followers()[0]
    (tmp_path / "server.pem").write_text("no certificate")
    former.run("cluster", "handover", successor.name)
    context = ssl.create_default_context(cafile=tmp_path / "ca.pem")
    for node in (former, successor):
        node.wait_log("the last valid TLS files stay in use")
        eventually(lambda: node.is_healthy("serving"))  # noqa: B023
        with context.wrap_socket(socket.create_connection(node.address, PATIENCE), server_hostname="localhost") as one:
            one.sendall(GREETING)
            assert one.recv(1) == b"\x01"
