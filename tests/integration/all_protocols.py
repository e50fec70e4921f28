"""A broker of its own for a test, with clients of each protocol."""
import contextlib
import json

import amqp10_wire
import amqp_wire
import mqtt_wire
import pytest
import stomp_wire
from management import Api

LISTENERS = [{"address": "127.0.0.1", "port": 0, "protocol": name} for name in ("amqp", "mqtt", "stomp")]


def configuration(**sections):
    auth = {"password_hashing": "sha256"} | sections.pop("auth", {})
    return json.dumps({"listeners": LISTENERS, "auth": auth} | sections)


class Node:
    """Every user logs in with the password 'guest'."""

    def __init__(self, daemon, cleanup):
        self.daemon, self.cleanup, self.api = daemon, cleanup, Api(daemon)

    def amqp(self, user="guest", **options):
        connection = amqp_wire.connect(self.daemon.address, user=user, **options)
        self.cleanup.callback(connection.socket.close)
        return connection.channel()

    def amqp10(self, user="guest", **options):
        client = amqp10_wire.Client(self.daemon.address, user, **options)
        self.cleanup.callback(client.drop)
        return client

    def mqtt(self, client_id="", user="guest", **options):
        address = mqtt_wire.mqtt_address(self.daemon.output())
        client = mqtt_wire.Client(address, client_id, login=(user, "guest"), **options)
        self.cleanup.callback(client.close)
        return client

    def stomp(self, user="guest", **headers):
        client = stomp_wire.Client(self.daemon)
        self.cleanup.callback(client.close)
        return client.connect(login=user, passcode="guest", **headers)


@pytest.fixture
def start_node(start_daemon):
    with contextlib.ExitStack() as cleanup:
        yield lambda **sections: Node(start_daemon(configuration(**sections)), cleanup)
