"""Ordinary applications run beside one disturbance at a time. None of them may stall, be refused or lose a message."""
import base64
import contextlib
import http.client
import json
import os
import random
import time

import disturbances
from applications import APPLICATIONS, FileShovel, UserShovel, connect
from nodes import Cluster, Node

PARTS = sorted({it.__name__ for it in disturbances.ON_ONE_BROKER + disturbances.ON_A_CLUSTER} |
               {it.name for it in APPLICATIONS})
EVERYTHING = {"configure": ".*", "write": ".*", "read": ".*"}


class BystanderScenario:
    """Even seeds use a cluster. The seed also chooses the queue types and the order of the disturbances."""

    def __init__(self, directory, seed, without, patience_s):
        self.random, self.patience_s = random.Random(seed), patience_s
        self.cluster = Cluster(directory, election_timeout="5s") if seed % 2 == 0 else None
        self.nodes = self.cluster.nodes if self.cluster else [Node(directory, "broker")]
        if os.geteuid() == 0:
            # File permissions must apply to the broker.
            self.nodes[0].prefix = ["setpriv", "--bounding-set", "-dac_override,-dac_read_search"]
        self.address = self.nodes[0].address
        applications = [kind(self.address, self.random.choice(["classic", "quorum"])) for kind in APPLICATIONS]
        self.applications = [it for it in applications if it.name not in without]
        steps = disturbances.ON_A_CLUSTER if self.cluster else disturbances.ON_ONE_BROKER
        self.steps = [it for it in self.random.sample(steps, len(steps)) if it.__name__ not in without]
        self.position = "the start"

    def leader(self):
        return self.cluster.leader() if self.cluster else self.nodes[0]

    def configure(self, password="secret"):
        destination = "amqp://link:{}@{}:{}".format(password, *self.address)
        settings = {
            "shutdown": {"drain": "300s"},
            "limits": {"memory_watermark": "4GiB", "paging_budget": "16MiB"},
            "auth": {"password_hashing": "sha256"},
            "users": [{"name": "guest", "password": "guest", "tags": ["administrator"]},
                      {"name": "link", "password": password}],
            "permissions": [{"user": user, "vhost": "/"} | EVERYTHING for user in ("guest", "link")],
            "queues": [FileShovel.name, UserShovel.name],
            "shovels": [{"name": FileShovel.name, "value": FileShovel.definition(destination)}],
        }
        text = "".join(f"{key}: {json.dumps(value)}\n" for key, value in settings.items())
        (self.cluster or self.nodes[0]).configure(text)

    def api(self, method, path, body=None, login=b"guest:guest"):
        node = self.leader()
        with contextlib.closing(http.client.HTTPConnection(node.host, node.ports["management"], timeout=120)) as link:
            link.request(method, "/api/" + path, body and json.dumps(body),
                         {"Authorization": "Basic " + base64.b64encode(login).decode()})
            answer = link.getresponse()
            assert answer.status < 300, (path, answer.status, answer.read())

    def await_service(self):
        if self.cluster:
            self.cluster.settle()
        else:
            self.nodes[0].wait_log("Server startup complete")

    def wait_until(self, is_done, describe_problem):
        limit = time.monotonic() + self.patience_s
        while True:
            for application in self.applications:
                assert not application.problem, application.problem
            if is_done():
                return
            assert time.monotonic() < limit, describe_problem()
            time.sleep(0.02)

    def check_progress(self, applications, windows=2):
        """Each gets all that has been confirmed so far, and so many windows of messages."""
        goals = {it: (len(it.received) + windows * it.window, it.pending.copy()) for it in applications}

        def problems():
            return [f"{it.name} ({len(it.pending)} confirmed messages are missing)"
                    for it, (count, confirmed) in goals.items() if len(it.received) < count or confirmed & it.pending]

        self.wait_until(lambda: not problems(), lambda: "stuck: " + ", ".join(problems()))

    def start(self):
        self.configure()
        for node in self.nodes:
            node.start()
        self.await_service()
        self.api("PUT", "users/maker", {"password": "secret", "tags": "administrator"})
        self.api("PUT", "permissions/%2F/maker", EVERYTHING)
        self.api("PUT", f"parameters/shovel/%2F/{UserShovel.name}", {"value": UserShovel.definition()}, b"maker:secret")
        self.wait_until(lambda: [it["state"] for it in self.leader().api("shovels")] == ["running"] * 2,
                        lambda: "the shovels do not run")
        with connect(self.address) as channel:
            for application in self.applications:
                application.declare(channel)
                for thread in application.threads:
                    thread.start()

    def run(self):
        self.start()
        self.check_progress(self.applications)
        for step in self.steps:
            self.position = step.__name__
            disconnects = [it.disconnects for it in self.applications]
            step(self)
            self.check_progress(self.applications)
            for application, before in zip(self.applications, disconnects, strict=True):
                assert application.disconnects == before or step in (disturbances.stop, disturbances.handover), \
                    f"refused: {application.name} was disconnected"
                assert application.may_repeat or max(application.received.copy().values()) == 1, \
                    f"twice: {application.name} has repeated a job"

    def close(self):
        for application in self.applications:
            application.runs = False
        (self.cluster or self.nodes[0]).close()
