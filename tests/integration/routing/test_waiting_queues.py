"""A message whose delay has ended waits for room in a full queue."""
import subprocess

import pytest
from daemon import binary
from management import QUICK_HASHES, Api, eventually

pytestmark = pytest.mark.better

REFUSES = {"x-overflow": "reject-publish"}
WAITING = "amq.waiting-full"


@pytest.fixture
def daemon(start_daemon):
    return start_daemon(QUICK_HASHES)


@pytest.fixture
def fill(daemon, connect):
    """Delays the bodies for the queues `full` and `free`, and returns a channel when `free` has them all."""
    def run(bodies, arguments, durable=True, **properties):
        channel = connect(daemon.address).channel()
        channel.exchange("later", "x-delayed-message", durable=durable, arguments={"x-delayed-type": "fanout"})
        for name, own in (("full", arguments), ("free", {})):
            channel.bind(connect(daemon.address).channel().queue(name, durable=durable, arguments=own), "later")
        tag = channel.consume("free", no_ack=True)
        for body in bodies:
            channel.publish("later", "key", body, headers={"x-delay": 1}, delivery_mode=2, **properties)
        assert [it.body for it in channel.deliveries(len(bodies))] == bodies
        channel.cancel(tag)
        eventually(lambda: channel.exists("queue", WAITING))
        eventually(lambda: channel.ready("full") + channel.ready(WAITING) == len(bodies))
        return channel
    return run


def numbered(count, size=0):
    return [(b"%d" % n).ljust(size) for n in range(count)]


def take(channel, count):
    channel.consume("full", no_ack=True)
    return channel.deliveries(count)


@pytest.mark.parametrize(("arguments", "durable"), [
    (REFUSES | {"x-max-length": 3}, False),
    (REFUSES | {"x-max-length-bytes": 30, "x-queue-type": "quorum"}, True),
    ({"x-max-length": 3, "x-overflow": "reject-publish-dlx"}, True),
])
def test_they_wait_in_order_and_arrive_unchanged(fill, arguments, durable):
    bodies = numbered(50, 10)
    channel = fill(bodies, arguments, durable)
    channel.await_ready(WAITING, 47)
    assert channel.ready("full") == 3
    assert channel.get("full").body == bodies[0]
    channel.await_ready(WAITING, 46)
    assert channel.ready("full") == 3
    rest = take(channel, 49)
    assert [it.body for it in rest] == bodies[1:]
    assert {(it.exchange, it.routing_key, it.redelivered) for it in rest} == {("later", "key", False)}
    assert "x-death" not in rest[-1].properties["headers"]
    assert channel.ready("free") == 0


def test_they_survive_kill_9_and_their_exchange(daemon, connect, fill):
    bodies = numbered(100, 20000)
    fill(bodies, REFUSES | {"x-max-length": 5}).call("exchange.delete", exchange="later")
    for body in bodies[:2]:
        daemon.process.kill()
        daemon.process.wait(60)
        channel = connect(daemon.start().address).channel()
        assert channel.get("full").body == body
    assert [it.body for it in take(channel, 98)] == bodies[2:]
    assert channel.ready("free") == channel.ready("full") == channel.ready(WAITING) == 0


def test_a_large_message_is_neither_overtaken_nor_stuck(fill):
    bodies = [b"a", b"b" * 100, b"c"]
    channel = fill(bodies, REFUSES | {"x-max-length-bytes": 10})
    channel.call("confirm.select")
    channel.publish("", "full", b"d")
    assert channel.wait("basic.ack", "basic.nack").name == "basic.nack"
    assert [it.body for it in take(channel, 3)] == bodies


def test_the_wait_is_reported_and_ends_with_the_limit(daemon, fill):
    api = Api(daemon)
    api("PUT", "policies/%2F/p", {"pattern": "^full$", "definition": {"max-length": 0, "overflow": "reject-publish"}})
    channel = fill(numbered(7), {}, expiration="0")
    eventually(lambda: "7 messages wait for room in full" in str(api("GET", "attention")))
    channel.consume("full", no_ack=True)
    api("DELETE", "policies/%2F/p")
    assert [it.body for it in channel.deliveries(7)] == numbered(7)


def test_deleting_the_queue_ends_the_wait(fill):
    for count in (4, 2):
        channel = fill(numbered(count), REFUSES | {"x-max-length": 0})
        assert channel.ready(WAITING) == count
        channel.connection.channel().refused("queue.delete", 403, queue=WAITING)
        channel.connection.channel().refused("basic.get", 404, queue=WAITING)
        channel.connection.channel().refused("queue.delete", 406, queue="full", if_empty=True)
        channel.call("queue.delete", queue="full")
    eventually(lambda: not channel.exists("queue", WAITING))


def test_they_need_the_permissions_of_their_queue(daemon, fill):
    fill(numbered(2), REFUSES | {"x-max-length": 0})
    for name, pattern, status in (("other", "^amq", 401), ("owner", "^full$", 200)):
        user = Api(daemon).add_user(name, "management", dict.fromkeys(("configure", "write", "read"), pattern))
        assert user.send("POST", f"queues/%2F/{WAITING}/peek", {})[0] == status


@pytest.mark.parametrize(("exclusive", "expected", "lost"), [(True, "expired", 0), (False, "all", 0),
                                                             (False, "expired", 1)])
def test_exclusivity_and_intentions_are_those_of_their_queue(daemon, connect, exclusive, expected, lost):
    api, channel = Api(daemon), connect(daemon.address).channel()
    api("PUT", "policies/%2F/p", {"pattern": "^full$", "definition": {"expected-discards": expected}})
    channel.exchange("later", "x-delayed-message", arguments={"x-delayed-type": "fanout"})
    channel.bind(channel.queue("full", exclusive=exclusive, arguments=REFUSES | {"x-max-length": 0}), "later")
    channel.publish("later", "", headers={"x-delay": 1})
    eventually(lambda: api("GET", "queues/%2F/full").get("messages_waiting") == 1)
    assert api.send("POST", f"queues/%2F/{WAITING}/peek", {})[0] == (400 if exclusive else 200)
    channel.call("queue.delete", queue="full")
    eventually(lambda: api("GET", "overview").get("discarded") == {"queue_deleted": 1})
    assert api.metrics()["leveret_messages_lost_total"] == lost


@pytest.mark.parametrize("limit", [{"max-length": 2}, {"max-length-bytes": 20}])
def test_previews_and_purges_mention_them(daemon, fill, limit):
    api = Api(daemon)
    api("PUT", "policies/%2F/p", {"pattern": "^full$", "definition": limit | {"overflow": "reject-publish"}})
    fill(numbered(7, 10), {}).await_ready(WAITING, 5)
    assert api("POST", "policies/%2F/p/preview", {"pattern": "^full$", "definition": limit})["lost"] == 5
    purge = subprocess.run([binary().with_name("leveretctl"), "--data-dir", daemon.data, "purge_queue", "full"],
                           capture_output=True, text=True, check=True)
    assert "left 5 delayed messages" in purge.stderr


@pytest.mark.parametrize(("cap", "arguments"), [({"max-length": 2}, {}),
                                                ({"max-length-bytes": 20}, {"x-max-length-bytes": 10})])
def test_they_count_toward_the_cap_of_an_operator(daemon, connect, cap, arguments):
    api, channel = Api(daemon), connect(daemon.address).channel()
    api("PUT", "operator-policies/%2F/cap", {"pattern": "^full$", "definition": cap | {"overflow": "reject-publish"}})
    channel.exchange("later", "x-delayed-message", arguments={"x-delayed-type": "direct"})
    for name, own in (("full", arguments), ("free", {})):
        channel.bind(connect(daemon.address).channel().queue(name, durable=True, arguments=own), "later", name)
    channel.call("confirm.select")
    confirmed = []

    def is_accepted(key):
        body = (b"%d" % len(confirmed)).ljust(10)
        channel.publish("later", key, body, mandatory=True, headers={"x-delay": 1})
        accepted = channel.wait("basic.ack", "basic.nack", "basic.return").name == "basic.ack"
        confirmed.extend([body] * (accepted and key == "full"))
        return accepted

    eventually(lambda: not is_accepted("full"))
    assert is_accepted("free")
    transaction = channel.connection.channel()
    transaction.call("tx.select")
    transaction.publish("later", "full", headers={"x-delay": 1})
    transaction.refused("tx.commit", 406)
    assert [it.body for it in take(channel, len(confirmed))] == confirmed
    eventually(lambda: is_accepted("full"))


def test_they_go_to_lost_and_found_if_their_queue_is_damaged(daemon, fill):
    fill(numbered(3), REFUSES | {"x-max-length": 0, "note": "doomed"}).await_ready(WAITING, 3)
    daemon.stop()
    for path in daemon.data.glob("definitions*"):
        path.write_bytes(path.read_bytes().replace(b"doomed", b"dooned"))
    for _ in range(2):
        assert [it["messages"] for it in Api(daemon.start())("GET", "queues/lost-and-found")] == [3]
        daemon.stop()
