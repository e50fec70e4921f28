#!/usr/bin/env python3
"""Fills the leader's network, and checks that this causes no election and closes no client. As root.

    tests/cluster/slow_network.py --rate 100mbit

The nodes have the default election timeout, and a network namespace each.
"""
import argparse
import sys
import tempfile
import time
from contextlib import closing

from nodes import Cluster, connect, publish

from disks import NotPossible, need
from hosts import make_hosts


def fill(cluster, hosts, rate):
    leader, (steady, restarted) = cluster.leader(), cluster.followers()
    term = leader.status()["term"]
    bystanders = [connect(node.address) for node in (leader, steady, restarted)]
    hosts[cluster.nodes.index(leader)].limit_output(rate)

    def check(what, begin):
        cluster.settle()
        for connection in bystanders:
            connection.check()
        assert leader.status()["term"] == term, f"{what} has caused an election"
        print(f"{what}: on all nodes after {time.monotonic() - begin:.1f} s", flush=True)

    for what, count, size in (("30 messages of 1 MB", 30, 1_000_000), ("a message of 128 MiB", 1, 128 << 20)):
        begin = time.monotonic()
        publish(steady, "q", range(count), size)
        check(what, begin)
    bystanders.pop().close()
    restarted.stop()
    publish(leader, "q", range(100), 1_000_000)
    begin = time.monotonic()
    restarted.start()
    check("100 MB that a follower had missed", begin)


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--rate", default="100mbit")
    rate = parser.parse_args().rate
    try:
        need("tc")
        hosts = make_hosts(3)
    except NotPossible as reason:
        print(f"not possible here: {reason}")
        return 1
    with tempfile.TemporaryDirectory(prefix="leveret-slow.") as directory, \
            closing(Cluster(directory, hosts=hosts, election_timeout=None)) as cluster:
        fill(cluster.start(), hosts, rate)
    return 0


if __name__ == "__main__":
    sys.exit(main())
