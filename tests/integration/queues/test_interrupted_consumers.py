"""A delivery limit counts the returns that a client causes, and not those of a broker that stops."""
import subprocess

import pytest
from daemon import binary
from management import eventually

NO_RETURNS = {"x-queue-type": "quorum", "x-delivery-limit": 0}


def hold_two_messages(connection):
    """Of three messages, one is with a consumer and one was fetched with basic.get."""
    channel = connection.channel()
    channel.queue("jobs", durable=True, arguments=NO_RETURNS)
    for body in "abc":
        channel.publish("", "jobs", body)
    assert channel.get_soon("jobs", no_ack=False).body == b"a"
    channel.call("basic.qos", prefetch_count=1)
    channel.consume("jobs")
    assert channel.delivery().body == b"b"


@pytest.mark.parametrize("how", ["SIGTERM", "stop_app"])
def test_a_shutdown_does_not_count(start_daemon, connect, how):
    daemon = start_daemon()
    connection = connect(daemon.address)
    hold_two_messages(connection)
    if how == "SIGTERM":
        daemon.terminate()
        connection.closed_with(320)
        daemon.wait_exit()
        daemon.start()
    else:
        for command in ("stop_app", "start_app"):
            subprocess.run([binary().with_name("leveretctl"), "--data-dir", daemon.data, command], check=True,
                           capture_output=True, timeout=60)
        connection.closed_with(320)
    messages = connect(daemon.address).channel().empty("jobs")
    assert [message.body for message in messages] == [b"a", b"b", b"c"]
    assert all(message.redelivered for message in messages[:2])
    assert [message.properties["headers"]["x-delivery-count"] for message in messages] == [0, 0, 0]


def test_a_dropped_connection_counts(start_daemon, connect):
    daemon = start_daemon()
    connection = connect(daemon.address)
    hold_two_messages(connection)
    connection.drop()
    channel = connect(daemon.address).channel()
    eventually(lambda: channel.call("queue.declare", queue="jobs", passive=True).consumer_count == 0)
    assert channel.bodies("jobs") == ["c"]


@pytest.mark.better
@pytest.mark.parametrize(("client", "left"), [({"product": "Leveret"}, 1), ({"platform": "Erlang"}, 1), ({}, 0)])
def test_only_the_federation_link_of_a_broker_is_exempt(channel, connect, name, client, left):
    queue = channel.queue(name(), durable=True, arguments=NO_RETURNS)
    channel.publish("", queue)
    link = connect(client_properties=client | {"connection_name": "Federation link (upstream: u, policy: p)"})
    link.channel().get_soon(queue, no_ack=False)
    link.close()
    assert channel.ready(queue) == left
