"""leveretctl reload in a cluster, and on a warm standby."""
import json
import signal

from nodes import await_same_files, eventually, publish

LIMIT = "queues: [{name: jobs, arguments: {x-max-length: %d}}]"


def reload(node, *words, code=0):
    answer = json.loads(node.ctl("reload", "--formatter", "json", *words, code=code).splitlines()[0])
    return {it["node"].removeprefix("rabbit@"): it["result"] for it in answer["nodes"]}


def test_a_follower_reloads_all_nodes_or_none(cluster):
    leader, (asked, other) = cluster.leader(), cluster.followers()
    eventually(lambda: asked.is_healthy("serving") and other.is_healthy("serving"))
    publish(leader, "jobs", range(20))
    cluster.configure(LIMIT % 30).configure("polices: []", nodes=[other])
    assert reload(asked, code=78) == {leader.name: "planned", asked.name: "planned", other.name: "failed"}
    assert other.metrics()["leveret_config_reload_failed"] == 1

    for text in ("", LIMIT % 30 + "\nvhosts: [/, shop]", LIMIT % 5):
        cluster.configure(text, nodes=[other])
        assert reload(asked, "--allow-loss", code=78)[other.name] == "failed"
    plan = asked.ctl("reload", code=78)
    assert f"rabbit@{other.name} differ" in plan and "section 'queues'" in plan
    assert "15 messages of queue 'jobs'" in other.ctl("reload", "--dry-run", other.config)
    cluster.configure(LIMIT % 5)
    assert reload(asked, code=65)[leader.name] == "would_lose"
    assert leader.api("queues/%2F/jobs")["arguments"] == {}

    assert list(reload(asked, "--allow-loss").values()) == ["applied"] * 3
    assert other.metrics()["leveret_config_reload_failed"] == 0
    leader.kill()
    successor = eventually(lambda: next((node for node in (asked, other) if node.is_healthy("leader")), None))
    publish(successor, "jobs", [20])  # This declares the queue with its previous arguments.
    eventually(lambda: successor.api("queues/%2F/jobs")["messages"] == 5)
    assert reload(successor, code=69) == {leader.name: "unreachable", asked.name: "applied", other.name: "applied"}


def test_a_standby_reloads_its_own_file(daemon):
    source, standby = daemon("source").start().wait_log("Server startup complete"), daemon("standby")
    standby.start("--follow", source.peer_address).wait_log("the standby's files are valid")
    assert list(reload(standby).values()) == ["applied"]
    standby.config.write_text("polices: []")
    assert list(reload(standby, code=78).values()) == ["failed"]
    assert standby.metrics()["leveret_config_reload_failed"] == 1


def test_sighup_on_a_new_leader_does_not_apply_a_refused_loss(cluster):
    policy = "policies: [{name: p, pattern: jobs, definition: {max-length: 5}}]"
    leader = cluster.leader()
    eventually(lambda: all(node.is_healthy("serving") for node in cluster.nodes))
    publish(leader, "jobs", range(20))
    cluster.configure(policy)
    reload(leader, code=65)
    leader.kill()
    successor = cluster.leader(without=leader)
    successor.process.send_signal(signal.SIGHUP)
    successor.wait_log("would drop 15 messages").wait_log("configuration reloaded")
    assert successor.api("queues/%2F/jobs")["messages"] == 20


def test_a_promoted_standby_keeps_the_applied_configuration(daemon):
    users = ("auth: {password_hashing: sha256}\npermissions: [{user: guest, configure: .*, write: .*, read: .*}]\n"
             "users: [{name: guest, password: guest, tags: administrator}, {name: %s, password: pw}]\nqueues: [jobs]\n")
    source = daemon("source", users % "old").start().wait_log("Server startup complete")
    standby = daemon("standby", users % "old")
    standby.start("--follow", source.peer_address).wait_log("the standby's files are valid")
    source.config.write_text(source.config.read_text().replace("name: old", "name: new")
                             + "bindings: [{source: amq.fanout, destination: jobs}]")
    reload(source)
    await_same_files(source, standby)
    source.kill()

    def restart():
        standby.kill()
        standby.start().wait_log("Server startup complete")
        is_outdated = "file_not_applied" in str(standby.api("attention"))
        return {it["name"] for it in standby.api("users")} - {"guest"}, len(standby.api("bindings")), is_outdated

    assert restart() == restart() == ({"new"}, 2, True)
    standby.process.send_signal(signal.SIGHUP)
    standby.wait_log("configuration reloaded")
    assert restart() == ({"new"}, 2, True)
    reload(standby)
    assert restart() == ({"old"}, 1, False)
