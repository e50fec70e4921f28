"""A dynamic router: each request goes to the best provider that is there, while providers come and go."""
import json

from common import connect, recipients, router, tell, until

ROUTER = "example.services"
RULE = "body.service = 'print'"
PROVIDERS = ["printer.slow", "printer.fast"]

channel = connect()


def await_provider(event: str, wanted: list[str]) -> None:
    until(lambda: recipients(channel, ROUTER, '{"service": "print"}', PROVIDERS) == wanted)
    print(f"{event}:", *wanted or ["nobody"])


for queue in (*PROVIDERS, "announcements"):
    channel.queue_declare(queue, exclusive=True)
channel.queue_bind("announcements", "amq.direct", ROUTER)

with router(channel, ROUTER, {"x-conflict": "first", "x-control-queue": "example.services.control",
                              "x-announce-exchange": "amq.direct"}):
    # Providers learn where to subscribe when the router is declared, and after each start of the broker.
    control = json.loads(next(channel.consume("announcements", auto_ack=True))[2])["control_queue"]

    tell(channel, control, op="subscribe", queue="printer.slow", rule=RULE)
    await_provider("one provider", ["printer.slow"])
    tell(channel, control, op="subscribe", queue="printer.fast", rule=RULE, priority=5, ttl=3000)
    await_provider("a better one comes", ["printer.fast"])
    await_provider("it does not renew its subscription", ["printer.slow"])
    tell(channel, control, op="unsubscribe", queue="printer.slow")
    await_provider("the last one leaves", [])
