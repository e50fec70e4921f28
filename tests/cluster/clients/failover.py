"""failover.py HOST:PORT...: publishes numbers with pika, each until it is confirmed, and prints those that are."""
import sys
import time

import pika

NODES = [pika.URLParameters(f"amqp://guest:guest@{address}/") for address in sys.argv[1:]]
number = 0
while number < 1_000_000:
    try:
        channel = pika.BlockingConnection(NODES).channel()
        channel.confirm_delivery()
        while number < 1_000_000:
            channel.basic_publish("", "numbers", f"{number}:", pika.BasicProperties(delivery_mode=2))
            print(number, flush=True)
            number += 1
            time.sleep(0.002)
    except pika.exceptions.AMQPError:
        time.sleep(0.05)
