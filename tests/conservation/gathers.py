"""Gathers that stay open during other steps, with responders that sometimes handle a request twice."""
import itertools
import json

RESPONDERS = ("north", "south", "west")


class Gathers:
    """Each request gets one answer with the replies of all queues, unless a restart has ended the gather."""

    def __init__(self, broker, _plan):
        self.broker = broker
        self.ids = itertools.count()
        self.open, self.opened_at_start = set(), 0
        broker.channel.exchange("ask", "fanout", durable=True)
        broker.channel.queue("answers", durable=True)
        for name in RESPONDERS:
            broker.channel.bind(broker.channel.queue(name, durable=True), "ask")

    def step(self, rng):
        self.finish(repeats=lambda: rng.random() < 0.2)
        channel = self.broker.amqp()
        channel.call("confirm.select")
        self.opened_at_start = self.broker.starts
        for number in itertools.islice(self.ids, rng.randint(1, 8)):
            channel.publish("ask", "", bytes(rng.randrange(50000)), reply_to="answers", correlation_id=str(number),
                            delivery_mode=2, headers={"x-gather": "all", "x-gather-timeout": 3600000})
            channel.wait("basic.ack")
            self.open.add(str(number))
        channel.connection.close()

    def finish(self, repeats=lambda: False):
        channel = self.broker.amqp()
        for name in RESPONDERS:
            asked = set()
            while request := channel.get(name, no_ack=False):
                number = request.properties["correlation_id"]
                asked.add(number)
                channel.publish("", request.properties["reply_to"], f"{name} {number}")
                if repeats():
                    channel.reject(request.delivery_tag)
                else:
                    channel.ack(request.delivery_tag)
            assert asked == self.open, f"lost: {name} got the requests {asked} instead of {self.open}"
        if self.opened_at_start != self.broker.starts:
            self.open.clear()
        self.broker.wait_until_resolved(lambda: self._take_answers(channel))
        channel.connection.close()

    def _take_answers(self, channel):
        for answer in channel.empty("answers"):
            number = answer.properties["correlation_id"]
            assert number in self.open, f"twice: an answer to gather {number}, which has ended"
            self.open.remove(number)
            replies = {reply["body"] for reply in json.loads(answer.body)}
            assert replies == {f"{name} {number}" for name in RESPONDERS}, f"lost: gather {number} has only {replies}"
        return f"lost: no answer to the gathers {sorted(self.open)}" if self.open else None
