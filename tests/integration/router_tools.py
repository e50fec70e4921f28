"""Helpers for tests of x-router exchanges."""
import json


def recipients(channel, exchange, queues, body="", key="", **properties):
    channel.publish(exchange, key, body, **properties)
    return [queue for queue in queues if channel.empty(queue)]


def crash(daemon):
    daemon.process.kill()
    daemon.process.wait()
    daemon.start()


def subscribe(queue, rule="TRUE", **more):
    return {"op": "subscribe", "queue": queue, "rule": rule, **more}


def tell(channel, message, **properties):
    body = json.dumps(message) if isinstance(message, dict) else message
    channel.publish("", "control", body, delivery_mode=2, **properties)


def refusals(channel, *messages):
    """Send them and wait until the router is through with all; returns the headers of those that it refused."""
    for message in (*messages, "the end"):
        tell(channel, message)
    found = []
    while (refused := channel.get_soon("refused", timeout=60)).body != b"the end":
        found.append(refused.properties["headers"])
    return found


def reasons(channel, *messages):
    return [headers["x-control-reason"] for headers in refusals(channel, *messages)]
