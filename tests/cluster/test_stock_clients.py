"""pika, amqp091-go and the Java client, each with a list of all nodes, while leaders die."""
import os
import subprocess
import sys
from pathlib import Path

import pytest
from nodes import publish, read

SOURCES = Path(__file__).parent / "clients"
JARS = ":".join(f"/usr/share/java/{name}.jar" for name in ("amqp-client", "slf4j-api", "slf4j-nop"))


def command_of(client, folder):
    if client == "pika":
        return [sys.executable, SOURCES / "failover.py"]
    if client == "java":
        return ["java", "-cp", JARS, SOURCES / "Failover.java"]
    environment = os.environ | {"GO111MODULE": "off", "GOPATH": "/usr/share/gocode", "GOFLAGS": "", "GOENV": "off",
                                "GOROOT": ""}
    subprocess.run(["/usr/bin/go", "build", "-trimpath", "-o", folder / "failover", SOURCES / "failover.go"],
                   env=environment, check=True)
    return [folder / "failover"]


@pytest.mark.parametrize("client", ["pika", "go", "java"])
def test_a_stock_client_goes_on_after_each_death_of_a_leader_and_loses_nothing(cluster, client, tmp_path):
    publish(cluster.leader(), "numbers", [])
    addresses = [f"{host}:{port}" for host, port in (node.address for node in cluster.nodes)]
    process = subprocess.Popen([*command_of(client, tmp_path), *addresses], stdout=subprocess.PIPE, text=True)
    try:
        for _ in range(2):
            for _ in range(100):
                process.stdout.readline()
            leader = cluster.leader()
            leader.kill()
            successor = cluster.leader()
            # What the pipe holds may be from before the death.
            reached = len(set(read(successor, "numbers")))
            while (confirmed := int(process.stdout.readline())) < reached + 100:
                pass
            leader.start().wait_log("Server startup complete")
    finally:
        process.kill()
        process.wait()
    assert set(read(cluster.leader(), "numbers")) >= set(range(confirmed + 1))
