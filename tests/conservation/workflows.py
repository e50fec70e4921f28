"""Jobs whose workers sometimes reject them into a queue with a TTL, from which they return."""
import publishers
from messages import Message, identify
from topology import STORED_KEYS


def dead_letters_to(exchange, key):
    return {"x-dead-letter-exchange": exchange, "x-dead-letter-routing-key": key}


class Workflow:
    """Each job must succeed exactly once in each queue of its route, in that order."""

    def __init__(self, broker, exchange, queues, return_exchange):
        self.broker, self.exchange, self.queues = broker, exchange, queues
        self.sent, self.routes = {}, {}  # By id: the job, and the queues that it has yet to pass.
        for name in queues:
            broker.channel.queue(name, durable=True, arguments=dead_letters_to("", name + ".wait"))
            broker.channel.queue(name + ".wait", durable=True,
                                 arguments={"x-message-ttl": 30} | dead_letters_to(return_exchange, name))
            broker.channel.bind(name, exchange, name)

    def step(self, rng):
        *steps, last = self.queues
        jobs = [Message(len(self.sent) + index, last, rng.randrange(30000)) for index in range(15)]
        for job in jobs:
            self.sent[job.id] = job
            self.routes[job.id] = [*rng.sample(steps, rng.randint(0, len(steps))), last]
        confirmed = publishers.with_confirms(self.broker, self.exchange, jobs, self.headers)
        assert len(confirmed) == len(jobs), f"refused: jobs for {self.exchange}"
        self._work(rng.choice([3, 20]), fails=lambda: rng.random() < 0.4)

    def headers(self, _job):
        return {}

    def _work(self, count, fails):
        """Handles up to `count` jobs of each queue, and describes those that remain."""
        channel = self.broker.amqp()
        channel.call("tx.select")
        for name in self.queues:
            for _ in range(count):
                if not (delivery := channel.get(name, no_ack=False)):
                    break
                job = identify(delivery.body, self.sent)
                route = self.routes[job.id]
                assert route[:1] == [name], f"misrouted: job {job.id} is in {name}, and has yet to pass {route}"
                if fails():
                    channel.reject(delivery.delivery_tag, requeue=False)
                    continue
                route.pop(0)
                if route:
                    channel.publish(self.exchange, delivery.routing_key, delivery.body, **delivery.properties)
                channel.ack(delivery.delivery_tag)
            channel.call("tx.commit")
        channel.connection.close()
        left = {number: route for number, route in self.routes.items() if route}
        return f"lost: these jobs of {self.exchange} do not arrive: {left}" if left else None

    def finish(self):
        self.broker.wait_until_resolved(lambda: self._work(len(self.sent) + 1, fails=lambda: False))


class Slips(Workflow):
    """A routing slip names the steps, and each retry replaces the routing key."""

    def __init__(self, broker, _plan):
        exchange = broker.channel.exchange("slips", "x-routing-slip", durable=True)
        super().__init__(broker, exchange, ["check", "charge", "ship"], return_exchange="")

    def headers(self, job):
        return {"x-routing-slip": self.routes[job.id][:-1]}


class Retries(Workflow):
    """Each retry returns through the deduplicating exchange that has already seen the job."""

    def __init__(self, broker, _plan):
        exchange = broker.channel.exchange("retries", "x-message-deduplication", durable=True, arguments=STORED_KEYS)
        super().__init__(broker, exchange, ["payments"], return_exchange=exchange)
