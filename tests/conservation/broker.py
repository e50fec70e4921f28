"""The broker of one scenario, with its auth service and the connections to it."""
import contextlib
import json
import re
import subprocess
import time

import amqp10_wire
import amqp_wire
import auth_mocks
import mqtt_wire
import stomp_wire
from daemon import Daemon, binary
from management import Api

SESSION_MAX_MESSAGES = 250
# Only the auth service knows this user.
EXTERNAL_LOGIN = ("device", "secret")


class Broker:
    """`channel` is for declarations and counts. A stop closes all connections."""

    def __init__(self, directory, settings, patience_s):
        self.patience_s = patience_s
        self.starts = 0
        self.keeps_discards = "discarded" in settings
        self.auth_failures = []  # For each coming request to the auth service, whether it gets status 503.
        self.auth_has_failed = False
        self.connections = contextlib.ExitStack()
        self.services = contextlib.ExitStack()
        service = self.services.enter_context(auth_mocks.serve(self._answer_auth_request))
        self.daemon = Daemon(directory, json.dumps(settings | {
            "listeners": [{"address": "127.0.0.1", "port": 0, "protocol": name} for name in ("amqp", "mqtt", "stomp")],
            "auth": {"password_hashing": "sha256"} | service.as_auth_service(topic_path=service.url + "/topic",
                                                                             timeout="60s"),
            "mqtt": {"session_max_messages": SESSION_MAX_MESSAGES},
        }))
        self.api = Api(self.daemon)

    def _answer_auth_request(self, _path, _form):
        with contextlib.suppress(IndexError):
            if self.auth_failures.pop(0):
                self.auth_has_failed = True
                return None
        return "allow"

    def start(self):
        self.daemon.start()
        self.starts += 1
        self.channel = self.amqp()

    def stop(self):
        self.daemon.check_alive()
        self.daemon.terminate()
        self.channel.connection.wait(0, "connection.close")
        self.connections.close()
        self.daemon.wait_exit()

    def kill(self):
        self.daemon.check_alive()
        self.daemon.process.kill()
        self.daemon.process.wait()
        self.connections.close()

    def close(self):
        if self.daemon.process and self.daemon.process.poll() is None:
            self.kill()
        self.connections.close()
        self.services.close()

    def amqp(self):
        connection = amqp_wire.connect(self.daemon.address)
        self.connections.callback(connection.drop)
        return connection.channel()

    def amqp10(self):
        client = amqp10_wire.Client(self.daemon.address)
        self.connections.callback(client.drop)
        return client

    def stomp(self, **headers):
        return self._adopt(stomp_wire.Client(self.daemon)).connect(**headers)

    def mqtt(self, **options):
        return self._adopt(mqtt_wire.Client(mqtt_wire.mqtt_address(self.daemon.output()), **options))

    def _adopt(self, client):
        client.socket.settimeout(self.patience_s)
        self.connections.callback(client.close)
        return client

    def queue(self, name):
        return self.api("GET", "queues/%2F/" + name)

    def messages_in(self, name):
        """Ready and unacked. A queue that does not exist has none."""
        status, figures = self.api.send("GET", "queues/%2F/" + name)
        return 0 if status == 404 else figures["messages"]

    def wait_until_resolved(self, find_problem):
        """Calls find_problem() until it returns nothing. Fails when it has returned nothing new for `patience_s`."""
        seen, changed = set(), time.monotonic()
        while True:
            unchanged_s = time.monotonic() - changed
            if not (problem := find_problem()):
                return
            if problem in seen:
                assert unchanged_s < self.patience_s, problem
                time.sleep(min(0.005 + unchanged_s / 4, 0.5))
            else:
                seen.add(problem)
                changed = time.monotonic()

    def has_kept_discards(self):
        """Nothing is kept during an alarm."""
        return self.keeps_discards and "memory alarm" not in self.daemon.output()

    def check_balance(self):
        status, answer = self.api.send("GET", "health/checks/balance")
        assert status == 200, f"balance: status {status}, {answer}"

    def check_files_and_log(self):
        """The broker must be stopped."""
        verify = subprocess.run([binary(), "--verify", "--data-dir", self.daemon.data], capture_output=True, text=True,
                                timeout=120, check=False)
        assert verify.returncode == 0, f"verify: {verify.stdout}{verify.stderr}"
        errors = re.findall(r"\[(?:error|critical)\].*", self.daemon.output())
        if self.auth_has_failed:
            errors = [line for line in errors if "status 503" not in line and "'device'" not in line]
        assert not errors, f"log: {errors[:3]}"
