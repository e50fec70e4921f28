"""A content-based router: subscribers say which quotes they want, and the publisher knows none of them."""
from decimal import Decimal

import pika
from common import connect, router, take_all

RULES = {"bargains": "price < 48.31", "acme": "symbol = 'ACME' AND price BETWEEN 48 AND 50"}

channel = connect()
with router(channel, "example.quotes", {}):
    for queue, rule in RULES.items():
        channel.queue_declare(queue, exclusive=True)
        channel.queue_bind(queue, "example.quotes", arguments={"x-rule": rule})
    for price in ("47.90", "48.30", "48.31", "52.00"):
        headers = {"symbol": "ACME", "price": Decimal(price)}
        channel.basic_publish("example.quotes", "", price, pika.BasicProperties(headers=headers))
    for queue in RULES:
        print(queue, "<-", *take_all(channel, queue))
