"""A connection that the broker has ended does not keep the next one out."""
import socket

import pytest
from all_protocols import start_node  # noqa: F401

# ruff: noqa: F811

pytestmark = pytest.mark.better

ROUNDS = 500


def hang_up(own_end):
    """Returns when the broker has closed its end too."""
    own_end.shutdown(socket.SHUT_WR)
    own_end.settimeout(60)
    while own_end.recv(4096):
        pass


@pytest.mark.parametrize("owner", ["user-limits/guest", "vhost-limits/%2F"])
def test_an_ended_connection_does_not_count_against_a_limit(start_node, connect, owner):
    node = start_node()
    node.api("PUT", f"{owner}/max-connections", {"value": 1})
    present = connect(node.daemon.address)
    for _ in range(ROUNDS):
        following = connect(node.daemon.address, until="tune-ok")
        hang_up(present.socket)
        following.method(0, "connection.open", virtual_host="/")
        following.wait(0, "connection.open-ok")
        present.drop()
        present = following
    connect(node.daemon.address, until="open-sent").closed_with(530, method="connection.open")


def test_an_ended_connection_does_not_keep_its_client_id(start_node, connect10):
    address = start_node().daemon.address
    sole = {"container_id": "app", "desired_capabilities": ["sole-connection-for-container"]}
    present = connect10.raw(address).connect(**sole)
    for _ in range(ROUNDS):
        following = connect10.raw(address).login()
        hang_up(present.stream.socket)
        following.open(**sole)
        assert following.begin()
        present.close()
        present = following
