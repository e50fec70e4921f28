"""Three small disks that fill up."""
import pytest
from nodes import connect, eventually, publish, read

from bulk import BulkConnection, Publish  # isort: skip
from disks import NotPossible, Tmpfs


@pytest.fixture
def on_small_disks(unstarted):
    disks = []
    try:
        for node, size in zip(unstarted.nodes, (200, 200, 150), strict=True):
            disks.append(Tmpfs(node.directory, f"size={size}m"))
            node.data = disks[-1].data
        yield unstarted.configure("limits: {paging_budget: 4MiB, disk_free_limit: 20MB}").start()
    except NotPossible as reason:
        pytest.skip(str(reason))
    finally:
        unstarted.close()
        for disk in disks:
            disk.close()


def test_publishers_are_blocked_before_any_node_is_full_and_go_on_when_there_is_room(on_small_disks):
    node = on_small_disks.nodes[0]
    node.run("cluster", "handover", node.name, code=None)
    publish(on_small_disks.settle().leader(), "q", [])
    connection, way, sent = BulkConnection(node.address), Publish("", "q"), 0
    connection.call("confirm.select")
    while not connection.blocked:
        assert sent < 1000, "more than any disk holds"
        if sent % 25 == 0:
            # A node that is far behind does not count.
            on_small_disks.settle()
        connection.send(way.frames(f"{sent}:".ljust(200_000).encode()))
        eventually(lambda: connection.blocked or any(event[0] == "ack" for event in connection.events(0.1)))
        sent += 1
    connection.abort()
    assert sent > 200 and read(node, "q")[:sent - 1] == list(range(sent - 1))
    connect(node.address).channel().call("queue.purge", queue="q")
    eventually(lambda: not node.api("nodes")[0]["disk_free_alarm"])
    publish(node, "q", [1])
    assert not any("[critical]" in each.output() for each in on_small_disks.nodes)
