#!/usr/bin/env python3
"""tests/bench/cluster.py [MESSAGES]: what three nodes cost beside one, and how long a change of leader takes with so
many messages of 1 KiB stored (a million). The nodes share this machine, and its disk unless TMPDIR says otherwise."""
import json
import os
import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "cluster"))

from nodes import SECRET, Cluster, Node, await_service, binary, connect  # noqa: E402

STARTED = "Server startup complete"
LOADS = {"1,000 in flight, consumed": "throughput --persistent --confirms 1000 --ack multiple --prefetch 5000",
         "100 publishers, 1 in flight": "confirms --persistent --publishers 100",
         "1 publisher, 1 in flight": "confirms --persistent"}


def cpu(node):
    fields = Path(f"/proc/{node.process.pid}/stat").read_text().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def bench(node, words):
    command = f"{words} --size 1024 --json --host {node.host} --port {node.address[1]}".split()
    return json.loads(subprocess.run([binary().with_name("leveret-bench"), *command], capture_output=True,
                                     check=True).stdout)


def rates(setups):
    """Each setup is the node that gets the load, and all whose time counts. They take turns."""
    for load, words in LOADS.items():
        runs = {name: [] for name in setups}
        for _ in range(3):
            for name, (target, nodes) in setups.items():
                before = [cpu(node) for node in nodes]
                result = bench(target, words + " --seconds 3 --warmup 0")
                rate = next(value for key, value in result.items() if key.endswith("per_s"))
                spent = [cpu(node) - was for node, was in zip(nodes, before, strict=True)]
                runs[name].append((rate, [seconds / rate / 3 * 1e6 for seconds in spent]))
        alone = sorted(runs["one node"])[1][0]
        for name, results in runs.items():
            rate, times = sorted(results)[1]
            print(f"{load:28} {name:22} {rate:9,.0f}/s {rate / alone:5.2f}   CPU a message, us: " +
                  ", ".join(f"{it:.1f}" for it in times), flush=True)


def change_of_leader(cluster, how):
    """Seconds until a message is confirmed at another node."""
    leader, others = cluster.leader(), cluster.followers()
    term = leader.status()["term"]
    begin = time.monotonic()
    if how == "handover":
        assert leader.http("management", "/api/cluster/handover", "POST")[0] == 202
    else:
        leader.kill()
    await_service(others)
    seconds = time.monotonic() - begin
    assert others[0].status()["term"] > term
    if not leader.runs():
        leader.start()
    cluster.settle()
    time.sleep(2)
    return seconds


def main(directory, count):
    cluster = Cluster(directory, election_timeout="300ms")
    single, source, copy = (Node(directory, name) for name in ("single", "source", "copy"))
    try:
        single.configure("").start().wait_log(STARTED)
        source.configure(f"replication: {{listen: '{source.peer_address}', secret: {SECRET}}}")
        source.start().wait_log(STARTED)
        copy.configure(f"replication: {{secret: {SECRET}}}").start("--follow", source.peer_address)
        copy.wait_log("is synchronised")
        leader, followers = cluster.start().leader(), cluster.followers()
        rates({"one node": (single, [single]), "one with a warm copy": (source, [source, copy]),
               "three, at the leader": (leader, [leader, *followers]),
               "three, at a follower": (followers[0], [leader, *followers])})
        bench(cluster.leader(), f"fill --queue stored --messages {count}")
        assert connect(leader.address).channel().ready("stored") == count
        for how in ("SIGKILL", "handover"):
            times = [change_of_leader(cluster, how) for _ in range(12)]
            print(f"{how} with {count:,} messages: {statistics.median(times):.2f} s median, {max(times):.2f} s at most")
        assert bench(cluster.leader(), "drain --queue stored --first 0")
    finally:
        for node in (*cluster.nodes, single, source, copy):
            node.close()


if __name__ == "__main__":
    with tempfile.TemporaryDirectory(prefix="leveret-cluster.") as folder:
        main(folder, int(sys.argv[1]) if sys.argv[1:] else 1_000_000)
