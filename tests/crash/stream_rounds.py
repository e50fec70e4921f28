"""Crashes while two streams and a queue get the same messages, and one of the streams is read."""
import itertools
import random
import threading
import time

from broker import Broker
from wire import ClosedByBroker, SocketClosed, connect

FRESH_EVERY = 3
STREAMS = {"small": {"x-stream-max-segment-size-bytes": 300_000}, "large": {}}


def body_of(number):
    return b"%08d" % number * (1 + number * 7919 % 500)


def read(channel, stream, start):
    """Offset and number of each message, without end."""
    channel.call("basic.qos", prefetch_count=200)
    channel.consume(stream, arguments={"x-stream-offset": start})
    while True:
        message = channel.delivery(timeout=60)
        channel.ack(message.delivery_tag)
        assert message.body == body_of(int(message.body[:8])), "a body has changed"
        yield message.properties["headers"]["x-stream-offset"], int(message.body[:8])


class Witness:
    def __init__(self, address):
        self.numbers, self.confirmed, self.seen, self.errors = itertools.count(), set(), set(), []
        # Each connection's queues may get another loop.
        for name in (*STREAMS, "queue"):
            channel = connect(address).channel()
            arguments = STREAMS[name] | {"x-queue-type": "stream"} if name in STREAMS else {}
            channel.bind(channel.queue(name, durable=True, arguments=arguments), "amq.fanout")
            channel.connection.close()

    def publish(self, channel):
        channel.call("confirm.select")
        for tag in itertools.count(50, 50):
            batch, open_tags = list(itertools.islice(self.numbers, 50)), set(range(tag - 49, tag + 1))
            for number in batch:
                channel.publish("amq.fanout", "", body_of(number), delivery_mode=2)
            while open_tags:
                ack = channel.wait("basic.ack", timeout=60)
                open_tags -= set(range(tag - 49 if ack.multiple else ack.delivery_tag, ack.delivery_tag + 1))
            self.confirmed.update(batch)

    def follow(self, channel):
        for pair in read(channel, "small", "last"):
            self.seen.add(pair)

    def until_the_crash(self, work, channel):
        try:
            work(channel)
        except (SocketClosed, ClosedByBroker, OSError):
            channel.connection.drop()
        except Exception as error:
            self.errors.append(error)

    def check(self, address):
        assert not self.errors, self.errors
        connection = connect(address)
        channel = connection.channel()
        last = next(self.numbers)
        channel.publish("amq.fanout", "", body_of(last), delivery_mode=2)
        small, large = (list(itertools.takewhile(lambda pair: pair[1] != last, read(connection.channel(), it, "first")))
                        for it in STREAMS)
        numbers = [number for _, number in small]
        assert small == large and channel.ready("queue") == len(small) + 1, "a fan-out is there by half"
        assert small == list(enumerate(sorted(set(numbers)))), "a gap, a duplicate, or a wrong order"
        assert self.confirmed <= set(numbers), "a confirmed message is lost"
        assert self.seen <= set(small), "what was read is gone, or has another offset"
        connection.close()


def stream_rounds(options, disk, directory):
    rng = random.Random(options.seed)
    broker = Broker(directory, disk.data, options.loops)
    try:
        for number in range(options.rounds):
            if number % FRESH_EVERY == 0:
                broker.kill_if_running()
                disk.clear()
                broker.start()
                witness = Witness(broker.address)
            threads = [threading.Thread(target=witness.until_the_crash, args=(work, connect(broker.address).channel()))
                       for work in (witness.publish, witness.follow)]
            for thread in threads:
                thread.start()
            time.sleep(rng.uniform(0.2, 1.5))
            disk.crash(broker)
            for thread in threads:
                thread.join()
            broker.start()
            witness.check(broker.address)
            print(f"round {number + 1}: {len(witness.confirmed)} confirmed, {len(witness.seen)} read", flush=True)
    finally:
        broker.kill_if_running()
    print(f"crash: {options.rounds} passed, 0 failed")
    return 0, []
