"""A publisher that does not know what has arrived sends everything again. The receiver gets each payment once."""
import pika
from common import connect, take_all
from pika.adapters.blocking_connection import BlockingChannel

EXCHANGE = QUEUE = "example.payments"
PAYMENTS = ["p-1", "p-2", "p-3", "p-4"]


def send(channel: BlockingChannel, payments: list[str]) -> None:
    for payment in payments:
        # Only a message that is stored gets a stored key, so it must be persistent.
        properties = pika.BasicProperties(delivery_mode=2, headers={"x-deduplication-header": payment})
        channel.basic_publish(EXCHANGE, "", payment, properties)
    print("sent:", *payments)


receiver = connect()
receiver.exchange_declare(EXCHANGE, "x-message-deduplication", durable=True,
                          arguments={"x-cache-size": 100_000, "x-cache-ttl": 86_400_000, "x-cache-persistence": "disk"})
receiver.queue_declare(QUEUE, durable=True)
receiver.queue_bind(QUEUE, EXCHANGE)
try:
    publisher = connect()
    send(publisher, PAYMENTS[:2])
    print("received:", *take_all(receiver, QUEUE))

    # The publisher loses its connection. After a crash of the broker, the result would be the same.
    publisher.connection.close()
    send(connect(), PAYMENTS)
    print("received:", *take_all(receiver, QUEUE))
finally:
    receiver.exchange_delete(EXCHANGE)
    receiver.queue_delete(QUEUE)
