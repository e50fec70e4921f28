"""A cluster under the load of tests/crash, with a ledger of everything that its clients were promised."""
import http.client
import random
import time

from nodes import await_same_files, connect, eventually

import topology
from bulk import BulkConnection
from definitions import Definitions
from drain import drain_all
from ledger import Ledger
from load import Load

GRACE = 0.5             # seconds before a fault in which a plain acknowledgement may not have reached a majority


class MovingLoad(Load):
    """Each client connects to a node at random."""

    def __init__(self, nodes, *rest):
        super().__init__(None, *rest)
        self.nodes = nodes
        self.node_rng = random.Random(f"{self.name}/nodes")
        # Any node may be the one that goes.
        self.crashing.set()

    def connect(self):
        self.connections.append(BulkConnection(self.node_rng.choice(self.nodes).address))
        return self.connections[-1]


class CheckedCluster:
    def __init__(self, cluster, rng):
        self.cluster, self.nodes, self.rng = cluster, cluster.nodes, rng
        self.ledger = Ledger(topology.queues(), drops_clients=True)
        self.definitions = Definitions(self.ledger.violations)

    def start(self):
        self.cluster.configure("limits: {paging_budget: 4MiB}").start()
        connection = connect(self.nodes[0].address)
        topology.declare(self.definitions, connection.channel().call)
        connection.close()

    def begin_load(self, name, seconds):
        """Returns the load after it has run undisturbed for that long. A fault may follow."""
        load = MovingLoad(self.nodes, self.ledger, self.definitions, name)
        load.start()
        time.sleep(seconds)
        self.ledger.ending = True
        return load

    def end_load(self, load, fault_at):
        load.stopping.set()
        load.break_off()
        load.stop()
        load.break_off()
        self.ledger.crashed(fault_at, fault_at, GRACE)
        eventually(self.is_left_alone, "the end of all connections")

    def is_left_alone(self):
        """All nodes serve, and the leader has given back what the last clients held."""
        try:
            return all(node.is_healthy("serving") for node in self.nodes) and not self.nodes[0].api("connections")
        except (OSError, http.client.HTTPException):
            return False

    def check(self):
        address = self.rng.choice(self.nodes).address
        self.definitions.check(address, self.ledger.crashed_at)
        self.definitions.forget_away()
        for group in sorted(topology.GROUPS, key=lambda names: "delayed" in names):
            if "delayed" in group:
                channel = connect(address).channel()
                eventually(lambda: not channel.ready(topology.WAITING), "the end of all delays")  # noqa: B023
                channel.connection.close()
            for name in group:
                drain_all(address, self.ledger, name)
            self.ledger.judge(group)

    def check_nodes(self):
        await_same_files(*self.nodes)
        for node in self.nodes:
            for line in node.log.read_text(errors="replace").splitlines():
                if ("[error]" in line or "[critical]" in line) and "[error] connection " not in line:
                    self.ledger.violations.add("errors", f"the log of {node.name} says: {line[:300]}")
