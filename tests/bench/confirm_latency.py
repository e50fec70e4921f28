#!/usr/bin/python3
"""Measures how long applications with a low message rate wait for the confirm of a persistent message."""
import argparse
import random
import secrets
import statistics
import time
from concurrent.futures import ProcessPoolExecutor
from functools import partial

import pika

APPLICATIONS = 20
MEAN_PAUSE_S = 0.03
WARM_UP_S = 0.5


def latencies_ms(port: int, seconds: float, seed: int) -> list[float]:
    pauses, samples = random.Random(seed), []
    queue = f"confirm-latency-{secrets.token_hex(4)}"
    with pika.BlockingConnection(pika.ConnectionParameters("127.0.0.1", port)) as connection:
        channel = connection.channel()
        channel.queue_declare(queue, durable=True)
        try:
            channel.confirm_delivery()
            start = time.monotonic() + WARM_UP_S
            while (sent := time.monotonic()) < start + seconds:
                channel.basic_publish("", queue, bytes(1024), pika.BasicProperties(delivery_mode=2))
                if sent >= start:
                    samples.append((time.monotonic() - sent) * 1000)
                time.sleep(MEAN_PAUSE_S * (0.5 + pauses.random()))
        finally:
            channel.queue_delete(queue)
    return samples


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("ports", nargs="+", type=int, metavar="PORT", help="a broker on 127.0.0.1 that accepts guest")
    parser.add_argument("--seconds", type=float, default=6, help="length of a measurement (default: 6)")
    options = parser.parse_args()
    with ProcessPoolExecutor(APPLICATIONS) as pool:
        for port in options.ports:
            runs = pool.map(partial(latencies_ms, port, options.seconds), range(APPLICATIONS))
            percentiles = statistics.quantiles([sample for run in runs for sample in run], n=100)
            print(f"port {port}: p50 {percentiles[49]:.2f} ms, p99 {percentiles[98]:.2f} ms", flush=True)


if __name__ == "__main__":
    main()
