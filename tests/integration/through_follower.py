"""With LEVERET_TEST_THROUGH_FOLLOWER=1, the shared broker is a cluster of three, and the tests connect to a follower.

Tests that would not go through that follower are deselected. The summary counts them by reason.
"""
import inspect
import os
import sys
from collections import Counter
from contextlib import closing, contextmanager
from pathlib import Path

from daemon import CONFIG

ENABLED = os.environ.get("LEVERET_TEST_THROUGH_FOLLOWER", "") not in ("", "0")
_deselected = Counter()


@contextmanager
def follower_address(directory):
    """Runs the cluster, and checks at the end that no node has died and that the leader has stayed the same."""
    sys.path.append(str(Path(__file__).resolve().parents[1] / "cluster"))
    from nodes import Cluster

    # An election would close the connections of whichever test runs at that moment.
    with closing(Cluster(directory, election_timeout="3s")) as cluster:
        cluster.configure(CONFIG[CONFIG.index("limits:"):]).start()
        leader = cluster.leader()
        yield cluster.followers()[0].address
        assert all(node.runs() for node in cluster.nodes), "a node has ended"
        assert cluster.leader() is leader, "the leader has changed"


def _why_not(item):
    if "start_daemon" in item.fixturenames:
        return "starts a broker of its own"
    # Every test has `broker` among its fixtures, because `alive` is used automatically.
    if {"name", "configured"}.isdisjoint(item.fixturenames) and \
            "broker" not in inspect.signature(item.function).parameters:
        return "does not use the shared broker"
    return None


def pytest_collection_modifyitems(config, items):
    if not ENABLED:
        return
    reasons = {item: _why_not(item) for item in items}
    _deselected.update(reason for reason in reasons.values() if reason)
    config.hook.pytest_deselected(items=[item for item in items if reasons[item]])
    items[:] = [item for item in items if not reasons[item]]


def pytest_terminal_summary(terminalreporter):
    for reason, count in _deselected.most_common():
        terminalreporter.write_line(f"not run through a follower: {count} x {reason}")
