"""Load by pika; measure.py has the arguments and the output."""
import itertools
import sys
import time

import pika

role, host, port, queue = sys.argv[1:5]
size, window, pace = map(int, sys.argv[5:])
broker = pika.ConnectionParameters(host, int(port))


def stamped():
    return time.monotonic_ns().to_bytes(8, "big").ljust(size)


def consume(channel):
    channel.basic_qos(prefetch_count=window)
    for method, _, body in channel.consume(queue, auto_ack=window == 0):
        if method.delivery_tag % pace == 0:
            print(time.monotonic_ns() - int.from_bytes(body[:8], "big"), flush=True)
        if window:
            channel.basic_ack(method.delivery_tag)


def publish(channel):
    for due in itertools.count(time.monotonic_ns(), pace):
        if (early := due - time.monotonic_ns()) > 0:
            time.sleep(early / 1e9)
        channel.basic_publish("", queue, stamped())


def publish_confirmed(channel):
    """The blocking connection would wait for each confirm."""
    persistent, sent = pika.BasicProperties(delivery_mode=2), 0

    def fill(frame):
        nonlocal sent
        while sent < getattr(frame.method, "delivery_tag", 0) + window:
            channel.basic_publish("", queue, stamped(), persistent)
            sent += 1

    channel.confirm_delivery(fill, fill)


if role == "publish" and window:
    pika.SelectConnection(broker, lambda opened: opened.channel(on_open_callback=publish_confirmed)).ioloop.start()
else:
    (consume if role == "consume" else publish)(pika.BlockingConnection(broker).channel())
