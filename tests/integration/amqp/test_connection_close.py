"""The end of a connection: what its client still gets, and what others find afterwards."""
import time

import pytest
from amqp_codec import FRAME_HEARTBEAT, FRAME_METHOD, frame, method_payload


def get_again(channel, queue, tag, times):
    """Requests that put a delivery back and get it again, so many times."""
    return b"".join(frame(FRAME_METHOD, channel.number, method_payload(name, **arguments))
                    for number in range(tag, tag + times)
                    for name, arguments in (("basic.reject", {"delivery_tag": number, "requeue": True}),
                                            ("basic.get", {"queue": queue})))


def test_close_ok_comes_behind_all_that_waits_for_the_client(connect, name):
    """A consumer without a prefetch count has many deliveries to read before it, and may go on sending meanwhile."""
    reader, writer = connect(), connect().channel()
    queue = writer.queue(name("q"))
    for _ in range(300):
        writer.publish("", queue, b"z" * 100_000)
    writer.await_ready(queue, 300)
    reader.channel().send("basic.consume", queue=queue)
    # Until nothing more fits into the sockets.
    left = 300
    while (now := writer.ready(queue)) != left or now == 300:
        left = now
        time.sleep(0.2)
    reader.method(0, "connection.close", reply_code=200, reply_text="bye")
    for _ in range(20):
        reader.frame(FRAME_HEARTBEAT, 0, b"")
        time.sleep(0.01)
    reader.wait(0, "connection.close-ok", timeout=60)
    assert any(method.name == "basic.deliver" for _, method in reader.inbox)
    writer.await_ready(queue, 300)


def test_the_client_closes_the_socket_after_close_ok(connect):
    """Go's client takes a socket that ends before for a lost connection."""
    connection = connect()
    connection.method(0, "connection.close", reply_code=200, reply_text="bye")
    connection.wait(0, "connection.close-ok")
    assert not connection.read(0.5)
    assert not connection.ended and not connection.inbox


def test_after_close_ok_others_find_what_the_connection_had_not_acknowledged(connect, name):
    """Its messages may belong to queues that are busy with somebody else at that moment."""
    workers = [connect().channel() for _ in range(4)]
    queues = [(worker.queue(name("q")), worker.queue(name("work"))) for worker in workers]
    for worker, (queue, work) in zip(workers, queues):
        worker.publish("", work, b"w")
        worker.publish("", queue, b"x")
        worker.await_ready(queue, 1)
    finders = [connect().channel() for _ in workers]
    rounds = 6
    for _ in range(rounds):
        holder = connect().channel()
        for finder, (queue, _) in zip(finders, queues):
            assert holder.get_soon(queue, no_ack=False)
            assert finder.get(queue) is None
        first = [worker.get(work, no_ack=False).delivery_tag for worker, (_, work) in zip(workers, queues)]
        busy = [get_again(worker, work, tag, 3000) for worker, (_, work), tag in zip(workers, queues, first)]
        for worker, requests in zip(workers, busy):
            worker.connection.send(requests)
        holder.connection.close()
        for finder, (queue, _) in zip(finders, queues):
            finder.send("basic.get", queue=queue)
        for finder, (queue, _) in zip(finders, queues):
            assert finder.wait("basic.get-ok", "basic.get-empty").name == "basic.get-ok"
            finder.publish("", queue, b"x")
        for worker, tag in zip(workers, first):
            worker.wait("basic.get-ok", condition=lambda got, last=tag + 3000: got.delivery_tag == last)
            worker.reject(tag + 3000)
            worker.connection.inbox.clear()


def test_after_channel_close_ok_a_delivery_that_crossed_the_close_is_in_its_queue(connect, name):
    holder, finder = connect(), connect().channel()
    queue = finder.queue(name("q"))
    for _ in range(300):
        for _ in range(2):
            finder.publish("", queue, b"x")
        finder.await_ready(queue, 2)
        channel = holder.channel()
        channel.call("basic.qos", prefetch_count=1)
        channel.consume(queue)
        tag = channel.delivery().delivery_tag
        holder.send(b"".join(frame(FRAME_METHOD, channel.number, method_payload(method, **arguments))
                             for method, arguments in (("basic.ack", {"delivery_tag": tag}),
                                                       ("channel.close", {"reply_code": 200, "reply_text": "bye"}))))
        channel.wait("channel.close-ok")
        assert finder.get(queue)


@pytest.mark.better
def test_a_lost_connection_counts_once_toward_the_delivery_limit(connect, name):
    """However many of its channels consume from the queue that its messages go back to."""
    watcher, lost = connect().channel(), connect()
    queue = watcher.queue(name("q"), durable=True, arguments={
        "x-queue-type": "quorum", "x-delivery-limit": 3, "x-max-length": 100})
    for _ in range(8):
        lost.channel().consume(queue)
    for number in range(8):
        watcher.publish("", queue, str(number))
    limit = time.monotonic() + 60
    while sum(method.name == "basic.deliver" for _, method in lost.inbox) < 8:
        assert time.monotonic() < limit
        lost.read(1)
    lost.drop()
    watcher.await_ready(queue, 8)
    messages = watcher.empty(queue)
    assert [message.body.decode() for message in messages] == [str(number) for number in range(8)]
    assert [message.properties["headers"]["x-delivery-count"] for message in messages] == [1] * 8
