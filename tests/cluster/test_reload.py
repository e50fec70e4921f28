"""leveretctl reload in a cluster, and on a warm standby."""
import json

from nodes import eventually, publish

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
