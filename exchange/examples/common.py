"""What the examples share. Each takes the broker's URL as its argument; the default is this host."""
import json
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager

import pika
from pika.adapters.blocking_connection import BlockingChannel


def connect(user: str = "guest", password: str = "guest") -> BlockingChannel:
    """A channel in confirm mode."""
    url = sys.argv[1] if len(sys.argv) > 1 else "amqp://localhost"
    parameters = pika.URLParameters(url)
    if "@" not in url:
        parameters.credentials = pika.PlainCredentials(user, password)
    channel = pika.BlockingConnection(parameters).channel()
    channel.confirm_delivery()
    return channel


@contextmanager
def router(channel: BlockingChannel, name: str, arguments: dict[str, str]) -> Iterator[None]:
    """An x-router that is gone afterwards, with its control queue."""
    channel.exchange_declare(name, "x-router", arguments=arguments)
    try:
        yield
    finally:
        channel.exchange_delete(name)
        if "x-control-queue" in arguments:
            channel.queue_delete(arguments["x-control-queue"])


def tell(channel: BlockingChannel, control_queue: str, **members: str | int) -> None:
    channel.basic_publish("", control_queue, json.dumps(members))


def take_all(channel: BlockingChannel, queue: str) -> list[str]:
    bodies = []
    while (body := channel.basic_get(queue, auto_ack=True)[2]) is not None:
        bodies.append(body.decode())
    return bodies


def until(condition: Callable[[], object]) -> None:
    """A confirm says that a control message is in its queue; it takes effect a moment later."""
    limit = time.monotonic() + 30
    while not condition():
        if time.monotonic() > limit:
            raise TimeoutError("the router has not changed")
        time.sleep(0.02)


def recipients(channel: BlockingChannel, exchange: str, body: str, queues: list[str]) -> list[str]:
    """Publish, and see which of these queues get it."""
    channel.basic_publish(exchange, "", body)
    return [queue for queue in queues if take_all(channel, queue)]
