"""A recipient list: the larger an order, the more credit bureaus are asked."""
import json

from common import connect, recipients, router

RULES = {
    "bureau.local": "body.amount > 0",
    "bureau.national": "body.amount >= 1000",
    "bureau.global": "body.amount >= 50000 OR body.customer.country <> 'DE'",
}

channel = connect()
with router(channel, "example.credit", {}):
    for queue, rule in RULES.items():
        channel.queue_declare(queue, exclusive=True)
        channel.queue_bind(queue, "example.credit", arguments={"x-rule": rule})
    for amount in (120, 7500, 80000):
        order = json.dumps({"amount": amount, "customer": {"country": "DE"}})
        print(amount, "->", *recipients(channel, "example.credit", order, list(RULES)))
