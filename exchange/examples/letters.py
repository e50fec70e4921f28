"""Routing by the first letter of the body, with control messages in the text form KEYS:QUEUE."""
from common import connect, recipients, router, until

QUEUES = ["letters.one", "letters.two"]

channel = connect()
for queue in QUEUES:
    channel.queue_declare(queue, exclusive=True)

for conflict, messages in (("last", ["A:letters.one", "B:letters.one", "B:letters.two", "C:letters.two"]),
                           ("all", ["AB:letters.one", "BC:letters.two"])):
    with router(channel, "example.letters", {"x-conflict": conflict, "x-control-queue": "example.letters.control"}):
        for message in messages:
            channel.basic_publish("", "example.letters.control", message)
        until(lambda: recipients(channel, "example.letters", "C", QUEUES))
        for word in ("Apple", "Berry", "Cherry"):
            print(f"{conflict}: {word} ->", *recipients(channel, "example.letters", word, QUEUES))
