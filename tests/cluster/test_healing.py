"""Machines that get each other's addresses, or whose clocks differ."""
import subprocess
from pathlib import Path

import pytest
from nodes import SECRET, await_same_files, connect, eventually, publish, read

FIVE_MINUTES = {"x-message-ttl": 300_000}


@pytest.fixture(scope="module")
def set_fault(tmp_path_factory):
    """set_fault(node, name, value): see machine_faults.c."""
    library = tmp_path_factory.mktemp("faults") / "machine_faults.so"
    subprocess.run(["cc", "-shared", "-fPIC", "-Wall", "-Werror", "-o", library,
                    Path(__file__).with_name("machine_faults.c")], check=True)

    def change(node, name, value):
        node.prefix = ["env", f"LD_PRELOAD={library}", f"MACHINE={node.directory}"]
        (node.directory / name).unlink(missing_ok=True)
        (node.directory / name).symlink_to(str(value))
    return change


def skewed(node):
    return [it["text"] for it in node.api("attention") if it["trouble"] == "clock_skew"]


def test_nodes_on_each_others_addresses_serve_once_the_names_follow(unstarted, set_fault):
    nodes, hosts = unstarted.nodes, [node.host for node in unstarted.nodes]

    def listen():
        for node, host in zip(nodes, hosts, strict=True):
            unstarted.configure(section=f", listen: '{host}:15680'", nodes=[node])

    def publish_names():
        for node in nodes:
            for named, host in zip(nodes, hosts, strict=True):
                set_fault(node, f"{named.name}.test", host)

    for node in nodes:
        node.peer_address = f"{node.name}.test:15680"
    listen()
    publish_names()
    publish(unstarted.start().leader(), "q", range(10))
    for node in nodes:
        node.kill()
    hosts.append(hosts.pop(0))
    listen()
    for node in nodes:
        node.start()
    nodes[0].wait_log("c@c.test:15680 is not reached: node b answers there")
    publish_names()
    assert read(unstarted.settle().followers()[0], "q") == list(range(10))


def test_a_standby_waits_while_another_broker_has_the_address_of_its_source(daemon):
    source, other, standby = daemon("source").start().wait_log("startup complete"), daemon("other"), daemon("copy")
    standby.start("--follow", source.peer_address).wait_log("the standby's files are valid")
    source.kill()
    other.configure(f"replication: {{listen: '{source.peer_address}', secret: {SECRET}}}").start()
    standby.wait_log("a broker with other data answers there")
    standby.stop()
    standby.start("--follow", source.peer_address).wait_log("a broker with other data answers there")
    other.kill()
    publish(source.start().wait_log("startup complete"), "q", [1])
    await_same_files(source, standby)


def test_a_leader_with_a_fast_clock_expires_nothing(unstarted, set_fault):
    first, fast, _ = unstarted.nodes
    set_fault(fast, "clock", 7200)
    if unstarted.start().leader() is fast:
        fast.ctl("cluster", "handover")
    publish(unstarted.settle().leader(), "q", range(10), arguments=FIVE_MINUTES)
    publish(first, "log", range(40), size=50_000,
            arguments={"x-queue-type": "stream", "x-max-age": "1h", "x-stream-max-segment-size-bytes": 500_000})
    eventually(lambda: [text.startswith("The clock of b is") and "ahead" in text for text in skewed(first)] == [True])
    unstarted.settle()
    first.ctl("cluster", "handover", fast.name)
    publish(fast, "q", [10], arguments=FIVE_MINUTES)
    assert read(fast, "q") == list(range(11))
    assert read(fast, "log", 1, arguments={"x-stream-offset": "first"}) == [0]

    unstarted.close()
    fast.configure("").run("cluster", "recover", "--from-this-node")
    assert read(fast.start().wait_log("startup complete"), "q") == list(range(11))


def test_a_promoted_standby_with_a_fast_clock_expires_nothing(daemon, set_fault):
    source, standby = daemon("source").start().wait_log("startup complete"), daemon("copy")
    set_fault(standby, "clock", 7200)
    standby.start("--follow", source.peer_address).wait_log("the standby's files are valid")
    publish(source, "q", range(10), arguments=FIVE_MINUTES)
    await_same_files(source, standby)
    eventually(lambda: skewed(source) and (standby.data / "clock-lead").exists())
    source.kill()
    for _ in range(2):
        standby.kill()
        assert connect(standby.start().wait_log("startup complete").address).channel().ready("q") == 10
