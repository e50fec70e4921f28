"""A routing slip: an order lists its own steps, and a step that fails is repeated."""
import pika
from common import connect
from pika.adapters.blocking_connection import BlockingChannel
from pika.spec import Basic

EXCHANGE = "example.steps"
STEPS = ["validate", "charge", "ship"]
fail_once = {"charge"}


def work(channel: BlockingChannel, method: Basic.Deliver, properties: pika.BasicProperties, body: bytes) -> None:
    """A worker does not know the next step. It passes on the routing key and the headers that it received."""
    step = properties.headers["x-routing-slip-done"][-1]
    if step in fail_once:
        fail_once.remove(step)
        print(f"{step}: failed, will be retried")
        channel.basic_reject(method.delivery_tag, requeue=False)
        return
    print(f"{step}: ok")
    channel.basic_publish(EXCHANGE, method.routing_key, body, pika.BasicProperties(headers=properties.headers))
    channel.basic_ack(method.delivery_tag)


def finish(channel: BlockingChannel, _method: Basic.Deliver, properties: pika.BasicProperties, body: bytes) -> None:
    print(f"finished: {body.decode()} after", ", ".join(properties.headers["x-routing-slip-done"]))
    channel.stop_consuming()


channel = connect()
channel.exchange_declare(EXCHANGE, "x-routing-slip", auto_delete=True)
for name in [*STEPS, "finished"]:
    queue = f"example.{name}"
    # A rejected message returns to the exchange, which sends it to the same step again.
    channel.queue_declare(queue, exclusive=True, arguments={"x-dead-letter-exchange": EXCHANGE})
    channel.queue_bind(queue, EXCHANGE, name)
    channel.basic_consume(queue, work if name in STEPS else finish, auto_ack=name not in STEPS)

# The routing key names the destination after the last step.
channel.basic_publish(EXCHANGE, "finished", "order 17", pika.BasicProperties(headers={"x-routing-slip": STEPS}))
channel.start_consuming()
channel.connection.close()
