"""A control message acts for the user who published it, never for a name that it carries."""
import json

import pytest
from management import QUICK_HASHES, Api, eventually
from router_tools import crash, reasons, recipients, subscribe

pytestmark = pytest.mark.better

FILE = QUICK_HASHES + """
users: [{name: guest, password: guest, tags: [administrator]}, {name: member, password: member, tags: impersonator}]
permissions:
  - {user: guest, configure: ".*", write: ".*", read: ".*"}
  - {user: member, configure: "^$", write: ".*", read: "^$"}
exchanges:
  - {name: r, type: x-router, arguments: {alternate-exchange: amq.match}}
  - {name: later, type: x-delayed-message, arguments: {x-delayed-type: fanout}}
queues: [a, b, c, refused, other]
bindings:
  - {source: amq.match, destination: refused, arguments: {x-match: all-with-x, x-control-router: r}}
"""


def order(queue):
    return json.dumps(subscribe(queue))


def make_control_queue(daemon):
    Api(daemon)("PUT", "policies/%2F/p", {"pattern": "^r$", "definition": {"x-control-queue": "control"}})


def next_reason(channel):
    return channel.get_soon("refused", timeout=60).properties["headers"]["x-control-reason"]


def test_a_delayed_message_acts_for_its_publisher(start_daemon, connect):
    daemon = start_daemon(FILE)
    channel = connect(daemon.address).channel()
    channel.bind(channel.queue("control", durable=True), "later")
    make_control_queue(daemon)
    member = connect(daemon.address, user="member", password="member").channel()
    member.publish("later", "", order("a"), user_id="guest", headers={"x-delay": 1})
    assert next_reason(channel) == "access-refused"
    channel.publish("later", "", order("b"), headers={"x-delay": 1})
    eventually(lambda: recipients(channel, "r", "abc") == ["b"])


@pytest.mark.parametrize("kind", ["classic", "quorum", "stream"])
def test_what_waits_in_the_queue_keeps_its_sender_and_gains_none_across_a_crash(start_daemon, connect, kind):
    daemon = start_daemon(FILE)
    channel = connect(daemon.address).channel()
    channel.queue("control", durable=True, arguments={"x-queue-type": kind})
    member = connect(daemon.address, user="member", password="member").channel()
    for publisher, key, queue in ((member, "control", "a"), (channel, "control", "b"), (channel, "other", "c")):
        sender = publisher.connection.channel()
        sender.call("confirm.select")
        sender.publish("", key, order(queue), user_id="guest", delivery_mode=2)
        sender.wait("basic.ack")
    Api(daemon)("POST", "queues/%2F/other/move", {"destination": "control"})
    crash(daemon)
    make_control_queue(daemon)
    channel = connect(daemon.address).channel()
    assert reasons(channel) == ["unknown-user"] * 2
    assert recipients(channel, "r", "abc") == ["b"]


def test_a_replayed_message_acts_for_nobody(start_daemon, connect):
    daemon = start_daemon(FILE)
    channel = connect(daemon.address).channel()
    channel.queue("control", durable=True)
    make_control_queue(daemon)
    channel.publish(channel.exchange("history", "x-recent-history"), "", order("a"), user_id="guest")
    channel.bind("control", "history")
    assert next_reason(channel) == "unknown-user"
