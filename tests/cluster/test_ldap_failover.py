"""Users of an LDAP directory log in through every node, and their shovels survive a change of leader."""
import json

from ldap_directory import PASSWORD, admits, directory, start_directory  # noqa: F401
from nodes import PATIENCE, await_service, connect, eventually, read

# ruff: noqa: F811


def test_the_next_leader_serves_the_directorys_users_and_their_shovels(unstarted, directory):
    settings = json.dumps({"ldap": directory.by_search(cache="200ms")})
    cluster = unstarted.configure(f"auth: {settings}\nqueues: [shop.a, shop.b]").start()
    leader, survivors = cluster.leader(), cluster.followers()
    assert [[admits(node, name) for name in ("Bob", "nobody")] for node in cluster.nodes] == [[True, False]] * 3
    value = {"src-uri": "amqp://", "src-queue": "shop.a", "dest-uri": "amqp://", "dest-queue": "shop.b"}
    survivors[0].ctl("--url", f"http://Bob:{PASSWORD}@{survivors[0].host}:{survivors[0].ports['management']}",
                     "set_parameter", "shovel", "s", json.dumps(value))
    leader.kill()
    await_service(survivors)
    assert [admits(survivors[0], name) for name in ("Bob", "nobody")] == [True, False]
    channel = connect(survivors[0].address).channel()
    channel.call("confirm.select")
    channel.publish("", "shop.a", "1", delivery_mode=2)
    channel.wait("basic.ack", timeout=PATIENCE)
    assert read(survivors[0], "shop.b", 1) == [1]
    directory.delete("Bob")
    eventually(lambda: "no longer in the directory" in survivors[0].api("shovels")[0].get("reason", ""))
