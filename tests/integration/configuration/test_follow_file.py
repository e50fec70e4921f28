"""What has left the configuration file leaves the broker, unless it may hold messages or is a client's."""
import pytest
from amqp_wire import ClosedByBroker

AFTER = """
users: [{name: guest, password: guest}]
permissions: [{user: guest, configure: ".*", write: ".*", read: ".*"}]
queues: [jobs]
bindings: [{source: amq.direct, destination: jobs, routing_key: new}]
"""
BEFORE = """
users: [{name: guest, password: guest}, {name: temp, password: temp}]
permissions:
  - {user: guest, configure: ".*", write: ".*", read: ".*"}
  - {user: temp, configure: "", write: "", read: ".*"}
policies: [{name: short, pattern: jobs, definition: {max-length: 1}}]
exchanges: [events]
queues: [jobs, archive]
bindings:
  - {source: amq.direct, destination: jobs, routing_key: old}
  - {source: amq.direct, destination: jobs, routing_key: shared}
"""


@pytest.mark.parametrize("restart", [False, True])
def test_the_file_holds(start_daemon, connect, restart):
    daemon = start_daemon(BEFORE)
    channel = connect(daemon.address).channel()
    channel.bind("jobs", "amq.direct", "shared")
    channel.bind("jobs", "amq.direct", "own")
    channel.connection.close()
    if restart:
        daemon.stop()
        daemon.write_config(AFTER)
        daemon.start()
    else:
        daemon.reload(AFTER, "configuration reloaded")
    channel = connect(daemon.address).channel()
    for key in ("old", "shared", "own", "new"):
        channel.publish("amq.direct", key, key)
    assert channel.bodies("jobs") == ["shared", "own", "new"]
    assert channel.exists("queue", "archive")
    assert channel.exists("exchange", "events")
    with pytest.raises(ClosedByBroker):
        connect(daemon.address, user="temp", password="temp")
    removed = [line for line in daemon.output().splitlines() if "has been removed" in line]
    assert len(removed) == 4
    for what in ("] user 'temp'", "permission of user 'temp'", "policy 'short'", "key 'old'"):
        assert any(what in line for line in removed), what
