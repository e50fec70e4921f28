"""Scatter-gather: the amount chooses the credit bureaus, and the requester gets the best offer."""
import json
from functools import partial

import pika
from common import connect, router
from pika.adapters.blocking_connection import BlockingChannel
from pika.spec import Basic

# The rule by which each bureau is asked, and the interest rate that it offers.
BUREAUS = {
    "bureau.local": ("body.amount > 0", 6.9),
    "bureau.national": ("body.amount >= 1000", 4.2),
    "bureau.global": ("body.amount >= 50000 OR body.customer.country <> 'DE'", 5.1),
}
REPLY_TO = "amq.rabbitmq.reply-to"


def make_offer(bureau: str, rate: float, server: BlockingChannel, method: Basic.Deliver,
               request: pika.BasicProperties, _body: bytes) -> None:
    """An ordinary RPC server, which knows nothing about gathers."""
    server.basic_publish("", request.reply_to, json.dumps({"bureau": bureau, "rate": rate}),
                         pika.BasicProperties(correlation_id=request.correlation_id))
    server.basic_ack(method.delivery_tag)


channel = connect()
with router(channel, "example.credit", {}):
    for queue, (rule, offered_rate) in BUREAUS.items():
        channel.queue_declare(queue, exclusive=True)
        channel.queue_bind(queue, "example.credit", arguments={"x-rule": rule})
        channel.basic_consume(queue, partial(make_offer, queue, offered_rate))

    answers: list[tuple[pika.BasicProperties, bytes]] = []
    channel.basic_consume(REPLY_TO, lambda _channel, _method, *answer: answers.append(answer), auto_ack=True)
    for amount in (120, 7500, 80000):
        order = json.dumps({"amount": amount, "customer": {"country": "DE"}})
        channel.basic_publish("example.credit", "", order, pika.BasicProperties(
            reply_to=REPLY_TO, correlation_id=f"order-{amount}",
            headers={"x-gather": "all", "x-gather-best": "min(body.rate)"}))
        while not answers:
            channel.connection.process_data_events(time_limit=1)
        properties, body = answers.pop()
        offer = json.loads(body)
        print(f"{amount} -> best of {properties.headers['x-gather-received']}: {offer['bureau']} at {offer['rate']} %")
