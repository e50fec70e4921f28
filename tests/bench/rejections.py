#!/usr/bin/env python3
"""Measures a burst of rejections for a queue on another event loop, over AMQP 0-9-1 and 1.0. See README.md."""
import argparse
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import partial

from perftest import HOST, ROOT, Broker, compare, parse_options
from usage import Usage, describe

sys.path.insert(0, str(ROOT / "tests/integration"))

import amqp10_wire  # noqa: E402
import amqp_wire  # noqa: E402

MESSAGES = 30_000


@contextmanager
def receive_091(broker: Broker, queues: list[str]) -> Iterator[Callable[[], object]]:
    """Receives all messages. Yields a function that rejects each of them with its own frame, in one write."""
    connection = amqp_wire.connect((HOST, broker.port))
    channel = connection.channel()
    for queue in queues:
        channel.consume(queue)
    methods = [amqp_wire.method_payload("basic.reject", delivery_tag=channel.delivery().delivery_tag, requeue=False)
               for _ in range(MESSAGES)]
    frames = (amqp_wire.frame(amqp_wire.FRAME_METHOD, channel.number, method) for method in methods)
    yield partial(connection.send, b"".join(frames))
    connection.close()


@contextmanager
def receive_10(broker: Broker, queues: list[str]) -> Iterator[Callable[[], object]]:
    with amqp10_wire.RawClient((HOST, broker.port)).connect() as client:
        for handle, queue in enumerate(queues):
            attach = client.attach_receiver(amqp10_wire.queue_address(queue), handle=handle)
            client.flow(handle=handle, delivery_count=attach.initial_delivery_count, link_credit=MESSAGES)
        reject = partial(amqp10_wire.composite, "disposition", role=True, settled=True,
                         state=amqp10_wire.composite(amqp10_wire.REJECTED))
        bodies = [amqp10_wire.encode(reject(first=client.expect("transfer").delivery_id)) for _ in range(MESSAGES)]
        yield partial(client.write, b"".join(map(amqp10_wire.frame, bodies)))


def measure(receive: Callable, broker: Broker, name: str, _: argparse.Namespace) -> str:
    # Each queue gets its own loop. The consumer stays on the loop of the first one, which is empty.
    channel = amqp_wire.connect((HOST, broker.port)).channel()
    empty, dead = (channel.queue(f"{name}-{number}", durable=True) for number in (1, 2))
    channel.queue(name, durable=True, arguments={"x-dead-letter-exchange": "", "x-dead-letter-routing-key": dead})
    for number in range(MESSAGES):
        channel.publish("", name, f"{number:100}", delivery_mode=2)
    with receive(broker, [empty, name]) as reject:
        before, begin = Usage(broker.pid), time.monotonic()
        reject()
        while channel.ready(dead) < MESSAGES:
            if time.monotonic() > begin + 120:
                sys.exit("Not all rejected messages have reached the dead-letter queue.")
            time.sleep(0.002)
        return describe(MESSAGES, time.monotonic() - begin, before, Usage(broker.pid))


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    cases = {"AMQP 0-9-1": partial(measure, receive_091), "AMQP 1.0": partial(measure, receive_10)}
    compare(cases, parser, parse_options(parser, loops=4))
