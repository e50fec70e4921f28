"""A federation link continues on the next leader. The cluster is both of its ends."""
import json

from nodes import PATIENCE, await_service, connect, eventually

COUNT = 200


def test_a_link_loses_nothing_when_the_leader_is_killed(cluster):
    leader, survivors = cluster.leader(), cluster.followers()
    channel = connect(leader.address).channel()
    channel.exchange("down", "fanout", durable=True)
    channel.bind(channel.queue("q", durable=True), "down")
    uris = [f"amqp://guest:guest@{node.address[0]}:{node.address[1]}" for node in (leader, *survivors)]
    upstream = {"uri": uris, "exchange": "amq.fanout", "prefetch-count": 2, "reconnect-delay": 0.1}
    leader.ctl("set_parameter", "federation-upstream", "u", json.dumps(upstream))
    leader.ctl("set_policy", "p", "^down$", json.dumps({"federation-upstream": "u"}))
    eventually(lambda: [it["status"] for it in leader.api("federation-links")] == ["running"], "the link")
    channel.call("confirm.select")
    for tag in range(1, COUNT + 1):
        channel.publish("amq.fanout", "", b"%d" % tag, delivery_mode=2)
    confirmed = set()
    while len(confirmed) < COUNT:
        ack = channel.wait("basic.ack", timeout=PATIENCE)
        confirmed.update(range(1 if ack.multiple else ack.delivery_tag, ack.delivery_tag + 1))
    leader.kill()
    await_service(survivors)
    channel = connect(survivors[0].address).channel()
    channel.consume("q", no_ack=True)
    while confirmed:
        confirmed.discard(int(channel.delivery(timeout=PATIENCE).body))
