"""cluster.prefer. The handover takes a minute, so that test is marked `long`."""
import signal
import time

import pytest
from nodes import eventually, publish, read


def prefer_a_follower(cluster):
    preferred = cluster.followers()[0]
    for node in cluster.configure(section=f", prefer: {preferred.name}").nodes:
        node.process.send_signal(signal.SIGHUP)
    return preferred


def test_the_status_names_the_preferred_node(cluster):
    preferred = prefer_a_follower(cluster)
    eventually(lambda: all(node.status()["preferred"] == preferred.name for node in cluster.nodes))
    assert f"The preferred leader is node {preferred.name}" in preferred.run("cluster", "status")
    assert preferred.metrics()[f'leveret_replication_preferred{{peer="{preferred.name}"}}'] == 1


@pytest.mark.long
def test_the_preferred_node_leads_after_a_healthy_minute(cluster):
    former = cluster.leader()
    publish(former, "q", range(100))
    began = time.monotonic()
    preferred = prefer_a_follower(cluster)
    eventually(lambda: preferred.is_healthy("leader"), "the handover", limit=300)
    assert time.monotonic() - began >= 60
    assert f"handing over to node {preferred.name}, which cluster.prefer names" in former.output()
    assert read(preferred, "q") == list(range(100))
