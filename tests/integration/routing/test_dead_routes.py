"""No message takes the route to a queue that is gone."""
import contextlib
import threading

import pytest
from amqp_wire import ClosedByBroker


@pytest.mark.parametrize("ending", ["cancel", "channel", "connection", "channel error", "connection error"])
def test_an_auto_delete_queue_is_gone_when_its_consumer_is_told(connect, channel, name, ending):
    exchange = channel.exchange(name("e"), "fanout")
    for i in range(12):
        leaving = connect().channel()
        queue = leaving.queue(name(f"q{i}"), auto_delete=True, durable=i % 2 == 0)
        leaving.bind(queue, exchange)
        tag = leaving.consume(queue)
        if ending == "cancel":
            leaving.cancel(tag)
        elif ending.endswith("error"):
            with pytest.raises(ClosedByBroker):
                leaving.exchange(exchange if ending == "channel error" else name("new"),
                                 "direct" if ending == "channel error" else "unknown")
        else:
            (leaving if ending == "channel" else leaving.connection).close()
        channel.publish(exchange, "", mandatory=True)
        assert channel.wait("basic.return").reply_code == 312


@pytest.mark.parametrize("if_empty", [False, True])
@pytest.mark.parametrize("way", ["publish", "dead letter", "commit"])
def test_a_message_is_in_the_deleted_queue_or_reaches_the_alternate(connect, channel, name, if_empty, way):
    spare = channel.exchange(name("spare"), "fanout")
    channel.bind(channel.queue(spare), spare)
    exchange = channel.exchange(name("e"), "fanout", arguments={"alternate-exchange": spare})
    source = channel.queue(name("dying"), durable=True,
                           arguments={"x-message-ttl": 1, "x-dead-letter-exchange": exchange})
    publisher, total, removed = connect().channel(), 3000, 0

    def publish():
        if way == "commit":
            publisher.call("tx.select")
        for i in range(total):
            publisher.publish("" if way == "dead letter" else exchange, source, delivery_mode=1 + i % 2)
            if i % 10 == 9:
                publisher.call("tx.commit") if way == "commit" else publisher.sync()

    thread = threading.Thread(target=publish)
    thread.start()
    rounds = 0
    while thread.is_alive():
        rounds += 1
        queue = channel.queue(name(f"q{rounds}"), durable=rounds % 4 == 0)
        channel.bind(queue, exchange)
        if if_empty:
            with contextlib.suppress(ClosedByBroker):
                channel.connection.channel().call("queue.delete", queue=queue, if_empty=True)
        removed += channel.call("queue.delete", queue=queue).message_count
    channel.await_ready(spare, total - removed)


def test_a_deletion_waits_for_commits_that_span_loops(connect, channel, name):
    spare = channel.exchange(name("spare"), "fanout")
    channel.bind(channel.queue(spare), spare)
    exchange = channel.exchange(name("e"), "fanout", arguments={"alternate-exchange": spare})
    others = [channel.queue(name(f"other{i}")) for i in range(4)]
    queue, commits, removed = name("q"), 400, 0

    def publish(publisher):
        publisher.call("tx.select")
        for _ in range(commits):
            for other in others:
                publisher.publish("", other)
            publisher.publish(exchange, "")
            publisher.send("tx.commit")
        for _ in range(commits):
            publisher.wait("tx.commit-ok")

    threads = [threading.Thread(target=publish, args=[connect().channel()]) for _ in range(8)]
    for thread in threads:
        thread.start()
    while any(thread.is_alive() for thread in threads):
        channel.bind(channel.queue(queue), exchange)
        removed += channel.call("queue.delete", queue=queue).message_count
    channel.await_ready(spare, commits * len(threads) - removed)


def test_a_commit_uses_the_alternate_exchange_if_the_queue_has_gone(channel, name):
    spare = channel.exchange(name("spare"), "fanout")
    channel.bind(channel.queue(spare), spare)
    exchange = channel.exchange(name("e"), "fanout", arguments={"alternate-exchange": spare})
    channel.bind(channel.queue(exchange), exchange)
    channel.call("tx.select")
    channel.publish(exchange, "", b"late")
    channel.call("queue.delete", queue=exchange)
    channel.call("tx.commit")
    assert channel.bodies(spare) == ["late"]
