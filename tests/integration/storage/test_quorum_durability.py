"""A quorum queue stores every message, whatever its delivery_mode and however it gets there."""
import signal

import pytest
from management import QUICK_HASHES, Api, eventually

QUORUM = {"x-queue-type": "quorum"}
FILE = QUICK_HASHES + """
vhosts: [{name: /}, {name: typed, default_queue_type: quorum}]
users: [{name: guest, password: guest, tags: [administrator]}]
permissions:
  - {user: guest, vhost: /, configure: ".*", write: ".*", read: ".*"}
  - {user: guest, vhost: typed, configure: ".*", write: ".*", read: ".*"}
"""
BODIES = [str(number) for number in range(20)]
both_ends = pytest.mark.parametrize("end", [signal.SIGTERM, signal.SIGKILL], ids=["stop", "kill"])


def confirmed(connection, exchange, key, bodies=BODIES, **properties):
    channel = connection.channel()
    channel.call("confirm.select")
    for body in bodies:
        channel.publish(exchange, key, body, **properties)
    acked = set()
    while len(acked) < len(bodies):
        ack = channel.wait("basic.ack", timeout=60)
        acked |= set(range(1, ack.delivery_tag + 1)) if ack.multiple else {ack.delivery_tag}


def restart(daemon, end, *connections):
    for connection in connections:
        connection.close()
    daemon.process.send_signal(end)
    daemon.process.wait(60)
    daemon.start()


def dead_letters_to(queue):
    return {"x-dead-letter-exchange": "", "x-dead-letter-routing-key": queue}


@both_ends
@pytest.mark.parametrize("loops", ["1", "4"])
def test_transient_messages_survive_by_every_way_in(start_daemon, connect, monkeypatch, loops, end):
    monkeypatch.setenv("LEVERET_LOOPS", loops)
    daemon = start_daemon(FILE)
    ways = ["direct", "mode-1", "fan-a", "fan-", "fan-c", "dead", "delayed", "committed", "moved", "shovelled"]
    for queue in ways:
        # The queues of one connection share a loop.
        declarer = connect(daemon.address)
        declarer.channel().queue(queue, durable=True, arguments=QUORUM)
        declarer.close()
    connection, typed = connect(daemon.address), connect(daemon.address, vhost="typed")
    channel, api = connection.channel(), Api(daemon)

    confirmed(connection, "", "direct")
    confirmed(connection, "", "mode-1", delivery_mode=1)
    for queue in ("fan-a", "fan-", "fan-c", channel.queue("classic", durable=True)):
        channel.bind(queue, "amq.fanout")
    confirmed(connection, "amq.fanout", "")
    channel.queue("dying", arguments={"x-message-ttl": 0, **dead_letters_to("dead")})
    confirmed(connection, "", "dying")
    channel.exchange("later", "x-delayed-message", durable=True, arguments={"x-delayed-type": "direct"})
    channel.bind("delayed", "later")
    confirmed(connection, "later", "", headers={"x-delay": 1})
    confirmed(connection, "later", "", headers={"x-delay": 3_600_000})
    transaction = connection.channel()
    transaction.call("tx.select")
    for body in BODIES:
        transaction.publish("", "committed", body)
    transaction.call("tx.commit")
    confirmed(connection, "", channel.queue("to-move"))
    api("POST", "queues/%2F/to-move/move", {"destination": "moved"})
    confirmed(connection, "", channel.queue("to-shovel", durable=True))
    api("PUT", "parameters/shovel/%2F/s", {"value": {
        "src-uri": "amqp://", "src-queue": "to-shovel", "dest-uri": "amqp://", "dest-queue": "shovelled"}})
    typed.channel().queue("untyped", durable=True)
    confirmed(typed, "", "untyped")
    eventually(lambda: all(channel.ready(queue) == len(BODIES) for queue in ways))
    # This confirm also covers what the broker has written by itself up to now.
    confirmed(connection, "", "classic", ["persistent"], delivery_mode=2)

    restart(daemon, end, connection, typed)
    channel = connect(daemon.address).channel()
    for queue in ways:
        messages = channel.empty(queue)
        assert [message.body.decode() for message in messages] == BODIES, queue
        assert {message.properties.get("delivery_mode") for message in messages} == {1 if queue == "mode-1" else None}
    assert channel.bodies("classic") == ["persistent"]
    assert channel.ready("amq.delayed-later") == len(BODIES)
    assert connect(daemon.address, vhost="typed").channel().bodies("untyped") == BODIES


def test_transient_messages_stay_settled_and_kept_dead_letters_stay_kept(start_daemon, connect):
    daemon = start_daemon(FILE)
    connection = connect(daemon.address)
    channel = connection.channel()
    channel.queue("q", durable=True, arguments=QUORUM | dead_letters_to("late") | {
        "x-dead-letter-strategy": "at-least-once", "x-overflow": "reject-publish"})
    confirmed(connection, "", "q", ["acked", "rejected", "unacked"])
    channel.ack(channel.get("q", no_ack=False).delivery_tag)
    channel.reject(channel.get("q", no_ack=False).delivery_tag, requeue=False)
    assert channel.get("q", no_ack=False).body == b"unacked"
    restart(daemon, signal.SIGKILL)
    channel = connect(daemon.address).channel()
    assert channel.bodies("q") == ["unacked"]
    assert channel.get_soon(channel.queue("late", durable=True), timeout=60).body == b"rejected"


@both_ends
def test_transient_messages_survive_in_pages(start_daemon, connect, end):
    daemon = start_daemon(FILE + "limits: {paging_budget: 1MiB}")
    connection = connect(daemon.address)
    bodies = [body * 100_000 for body in BODIES * 2]
    confirmed(connection, "", connection.channel().queue("deep", durable=True, arguments=QUORUM), bodies)
    eventually(lambda: Api(daemon)("GET", "queues/%2F/deep")["messages_paged_out"] > 0)
    restart(daemon, end, connection)
    assert connect(daemon.address).channel().bodies("deep") == bodies
