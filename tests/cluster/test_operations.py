"""What an operator does with a cluster: found it, look at it, change its members, hand over, recover."""
import base64
import shutil

from nodes import SECRET, await_same_files, await_service, connect, eventually, publish, read


def roles(node):
    return {row["name"]: row["role"] for row in node.status()["nodes"]}


def advice(node, trouble):
    return " ".join(it["text"] for it in node.api("attention") if it["trouble"] == trouble)


def test_every_node_shows_the_cluster(cluster):
    leader, (follower, other) = cluster.leader(), cluster.followers()
    for node in cluster.nodes:
        assert roles(node) == {leader.name: "leader", follower.name: "follower", other.name: "follower"}
        assert node.metrics()["leveret_cluster_leader"] == (node is leader)
        assert ("rabbitmq_queues" in node.metrics()) == (node is leader)
    assert f"led by {leader.name}; this is node {follower.name}: follower" in follower.run("cluster", "status")
    assert all(f"rabbit@{node.name}" in follower.ctl("cluster_status") for node in cluster.nodes)
    assert follower.api("overview")["cluster_name"] == "shop"
    follower.ctl("check_if_node_is_quorum_critical")
    assert follower.metrics()["rabbitmq_unreachable_cluster_peers_count"] == 0
    other.kill()
    eventually(lambda: [it["trouble"] for it in follower.api("attention")] == ["peer_last"])
    assert {it["name"]: it["running"] for it in follower.api("nodes")}[f"rabbit@{other.name}"] is False
    assert leader.metrics()[f'leveret_replication_reachable{{peer="{other.name}"}}'] == 0
    assert leader.metrics()["rabbitmq_unreachable_cluster_peers_count"] == 1
    follower.ctl("check_if_node_is_quorum_critical", code=69)
    leader.kill()
    eventually(lambda: "no leader" in follower.run("cluster", "status"))
    follower.ctl("ping")
    follower.ctl("check_running", code=69)


def test_leveretctl_on_a_follower_gets_the_headers_of_the_answer(cluster):
    follower = cluster.followers()[0]
    definitions = follower.data.parent / "queue.json"
    definitions.write_text('{"queues": [{"name": "q", "vhost": "/"}]}')
    follower.ctl("import_definitions", definitions)
    assert "deleted with 0 ready messages" in follower.ctl("delete_queue", "q")


def test_only_an_administrator_changes_the_cluster_and_a_script_for_one_broker_does_not_empty_it(cluster):
    leader, follower = cluster.leader(), cluster.followers()[0]
    follower.ctl("add_user", "watcher", "pw")
    follower.ctl("set_user_tags", "watcher", "monitoring")
    login = base64.b64encode(b"watcher:pw").decode()
    assert follower.http("management", "/api/cluster", login=login)[0] == 200
    for method, path in (("POST", "handover"), ("PUT", "nodes/x"), ("DELETE", "nodes/a")):
        assert follower.http("management", "/api/cluster/" + path, method, login)[0] == 401
    for node in (leader, follower):
        assert "single broker" in node.ctl("stop_app", code=69) + node.ctl("reset", code=69)
    follower.ctl("shutdown")
    assert follower.process.wait(90) == 0 and leader.is_healthy("leader")


def test_a_single_broker_becomes_a_cluster_with_its_data(unstarted):
    single = unstarted.nodes[1].configure("").start().wait_log("Server startup complete")
    publish(single, "q", range(500))
    federation_name = connect(single.address).start.server_properties["cluster_name"]
    single.kill()
    cluster = unstarted.configure().start()
    assert "with the data of this node" in single.output()
    single.kill()
    await_service(cluster.nodes[:1])
    assert read(cluster.nodes[0], "q") == list(range(500))
    assert connect(cluster.nodes[0].address).start.server_properties["cluster_name"] == federation_name
    assert "belongs to a cluster node" in single.configure("").run(code=1)


def test_two_brokers_with_data_found_nothing(unstarted):
    for node in unstarted.nodes[:2]:
        node.configure("").start().wait_log("Server startup complete").stop()
    before = [node.files() for node in unstarted.nodes[:2]]
    for node in unstarted.configure().nodes:
        node.start()
    unstarted.nodes[2].wait_log("more than one node has data: a, b")
    assert [node.files() for node in unstarted.nodes[:2]] == before


def test_all_nodes_are_replaced_one_by_one_without_loss(cluster):
    publish(cluster.leader(), "q", range(1000))
    for old, name in zip(cluster.nodes[:], "def", strict=True):
        assert "no new node" in old.run("cluster", "add", name, code=65)
        new = cluster.new_node(name).start().wait_log(f"it waits for `leveret cluster add {name}`")
        eventually(lambda: "fetches the data" in old.run("cluster", "add", name, new.peer_address, code=None))  # noqa: B023
        assert roles(old)[name] == "follower"
        cluster.settle()
        assert "is removed" in new.run("cluster", "remove", old.name)
        eventually(lambda: old.status().get("role") == "removed")  # noqa: B023
        old.stop()
        cluster.nodes.remove(old)
    assert sorted(roles(new)) == list("def")
    assert read(new, "q") == list(range(1000))


def test_a_node_that_has_lost_its_disk_is_refused_until_it_is_added_anew(cluster):
    leader, (wiped, other) = cluster.leader(), cluster.followers()
    publish(leader, "q", range(100))
    wiped.kill()
    shutil.rmtree(wiped.data)
    wiped.start()
    leader.wait_log(f"node {wiped.name} has come back without its data")
    assert wiped.status()["role"] == "joining" and not wiped.files()
    eventually(lambda: f"leveretctl cluster remove {wiped.name} --yes" in advice(leader, "peer_empty"))
    assert "is a member already" in leader.run("cluster", "add", wiped.name, code=65)
    eventually(lambda: "no majority" in leader.run("cluster", "remove", other.name, code=65))
    assert "could not survive another failure" in leader.run("cluster", "remove", wiped.name, code=65)
    other.run("cluster", "remove", wiped.name, "--yes")
    eventually(lambda: f"leveretctl cluster add {wiped.name}" in advice(leader, "peer_waiting"))
    other.run("cluster", "add", wiped.name)
    cluster.settle()
    leader.kill()
    await_service([wiped])
    assert read(wiped, "q") == list(range(100))


def test_one_node_and_then_all_nodes_move_to_other_addresses(cluster):
    def addresses_are_stored():
        wanted = [node.peer_address for node in cluster.nodes]
        return all([row["address"] for row in node.status().get("nodes", [])] == wanted for node in cluster.nodes)

    publish(cluster.leader(), "q", range(10))
    for moving in (cluster.followers()[:1], cluster.nodes):
        for node in moving:
            node.peer_address = f"{node.host}:{node.new_port()}"
            node.kill()
        cluster.configure(nodes=moving)
        for node in moving:
            node.start()
        eventually(addresses_are_stored, "the new addresses")
    for node in cluster.settle().nodes:
        await_service([node])
    assert read(cluster.followers()[0], "q") == list(range(10))


def test_nodes_are_restarted_in_turn_and_no_acknowledged_message_comes_again(cluster):
    publish(cluster.leader(), "q", range(10))
    for turn in range(3):
        leader = cluster.leader()
        term = leader.status()["term"]
        connection = connect(leader.address)
        channel = connection.channel()
        message = channel.get("q", no_ack=False)
        assert message.body.startswith(b"%d:" % turn)
        channel.ack(message.delivery_tag)
        channel.sync()
        leader.process.terminate()
        connection.closed_with(320)
        assert leader.process.wait(90) == 0
        assert cluster.leader().status()["term"] == term + 1
        assert "sound" in leader.run("--verify")
        leader.start()
        cluster.settle()


def test_a_handover_goes_to_the_node_that_is_named_and_the_process_stays(cluster):
    leader, (target, other) = cluster.leader(), cluster.followers()
    assert "leads already" in other.run("cluster", "handover", leader.name, code=65)
    assert "is not a voter" in other.run("cluster", "handover", "nobody", code=65)
    assert f"Node {target.name} leads." in leader.run("cluster", "handover", target.name)
    cluster.settle()
    assert leader.runs() and roles(leader)[target.name] == "leader"


def test_a_last_node_recovers_as_a_new_cluster_that_former_members_cannot_disturb(cluster):
    survivor, lost = cluster.leader(), cluster.followers()
    publish(survivor, "q", range(100))
    assert "is used by another Leveret" in survivor.run("cluster", "recover", "--from-this-node", code=1)
    for node in cluster.nodes:
        node.kill()
    assert "--from-this-node" in survivor.run("cluster", "recover", code=2)
    assert "is lost" in survivor.run("cluster", "recover", "--from-this-node")
    survivor.start().wait_log("Server startup complete")
    publish(survivor, "q", [100])
    lost[0].start()
    survivor.wait_log("has the data of another cluster of this name")
    assert lost[0].process.wait(90) == 1 and "`leveret cluster recover` has replaced" in lost[0].output()
    assert lost[0].files() and lost[0].peer_address in advice(survivor, "peer_foreign")
    for node in lost:
        node.kill()
        shutil.rmtree(node.data)
        node.start().wait_log("it waits for")
        survivor.run("cluster", "add", node.name)
    await_same_files(*cluster.nodes)
    eventually(lambda: not advice(survivor, "peer_foreign"))
    survivor.kill()
    await_service(lost)
    assert read(lost[0], "q") == list(range(101))


def test_a_node_recovers_as_a_single_broker(cluster):
    node = cluster.leader()
    publish(node, "q", range(100))
    cluster.close()
    assert "single broker" in node.configure("").run("cluster", "recover", "--from-this-node")
    assert read(node.start().wait_log("Server startup complete"), "q") == list(range(100))


def test_a_node_says_in_what_its_configuration_differs_from_the_leaders(unstarted):
    for node in unstarted.nodes:
        unstarted.configure(f"queues: [of-{node.name}]\nlimits: {{heartbeat: 30}}", nodes=[node])
    follower = unstarted.start().followers()[0]
    follower.wait_log("differs from this node's in: queues\n")
    assert [it["name"] for it in follower.api("queues")] == [f"of-{unstarted.leader().name}"]
    assert SECRET not in follower.http("management", "/api/configuration")[1]
