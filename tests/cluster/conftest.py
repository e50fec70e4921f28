"""Clusters and single daemons on loopback, which end with their test."""
import pytest
from nodes import SECRET, Cluster, Node


@pytest.fixture
def unstarted(tmp_path):
    cluster = Cluster(tmp_path)
    yield cluster
    cluster.close()


@pytest.fixture
def cluster(unstarted):
    return unstarted.start()


@pytest.fixture
def daemon(tmp_path):
    """daemon(name) is a single broker that copies may follow, not started yet."""
    made = []

    def make(name, more=""):
        made.append(Node(tmp_path, name))
        return made[-1].configure(f"replication: {{listen: '{made[-1].peer_address}', secret: {SECRET}}}\n{more}")

    yield make
    for node in made:
        node.close()
