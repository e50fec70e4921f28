"""Carries out a plan. Each step is a method that gets the ledger of its queue and a random generator."""
import dataclasses
import functools
import itertools
import random
import time

import audit
import publishers
import topology
from consumers import Amqp10Consumer, AmqpConsumer, StompConsumer, take_deliveries
from gathers import Gathers
from ledger import Ledger, UnroutedLedger
from messages import COLOURS, Message
from subscribers import Devices, Topics
from workflows import Retries, Slips

# A workload has queues of its own. step(rng) does some work, and finish() does the rest and checks the result.
WORKLOADS = {"devices": Devices, "topics": Topics, "gathers": Gathers, "slips": Slips, "retries": Retries}
KEPT = "leveret.discarded"


class Scenario:
    def __init__(self, broker, plan):
        self.broker, self.plan = broker, plan
        self.position = "the set-up"
        self.queues = {name: Ledger(name, arguments) for name, arguments in plan.queues.items()}
        self.ledgers = self.queues | {"unrouted": UnroutedLedger("alternate" in plan.features)}
        self.kept_queues = [KEPT] if "discarded" in plan.features else []
        self.consumers, self.upstream = [], []
        self.ids = itertools.count()
        self.entry_headers = functools.partial(topology.entry_headers, plan)
        # After a refusal by one queue, the exchange lets a resend through to all of them.
        self.entry_deduplicates = plan.entry_type == "x-message-deduplication" and not plan.may_refuse()

    def run(self):
        self.broker.start()
        self.upstream = topology.declare(self.broker, self.plan)
        workloads = {name: kind(self.broker, self.plan) for name, kind in WORKLOADS.items()
                     if name in self.plan.features}
        for number, step in enumerate(self.plan.steps):
            self.position = f"step {number} ({step.action})"
            if step.action in workloads:
                workloads[step.action].step(random.Random(step.seed))
            else:
                getattr(self, step.action)(self.queues[step.queue], random.Random(step.seed), **step.options)
        self.position = "the end"
        for workload in workloads.values():
            workload.finish()
        self.drain(None, random.Random(0))
        self.broker.stop()
        self.broker.check_files_and_log()

    def _targets(self, message):
        return self.queues.values() if message.key == "all" else [self.ledgers[message.key]]

    def _new_batch(self, ledger, rng, count, size, through):
        customers, run_length = rng.choice([3, 20, 5000]), rng.choice([1, 1, 15])
        # A shovel repeats a message that is refused, so the other queue could get copies.
        to_all = 0 if through == "shovel" and self.plan.may_refuse() else 27
        expiring = rng.choice([0.05, 0.5]) * ("expiration" in self.plan.features and through not in ("mqtt", "shovel"))
        transient = 0.3 * ("transient" in self.plan.features and through != "mqtt")
        batch = []
        for index in range(count):
            if index % run_length == 0:
                customer, colour = rng.randrange(customers), rng.choice(COLOURS)
            key, = rng.choices([ledger.name, "all", "unrouted"], [70, to_all, 3])
            # An unrouted message would keep its expiration in the sink.
            ttl_ms = rng.randrange(400) if rng.random() < expiring and key != "unrouted" else None
            message = Message(next(self.ids), key, rng.randrange(size), customer, colour, rng.choice([0, 0, 1, 4]),
                              ttl_ms, persistent=rng.random() >= transient, is_amqp10=through == "amqp10")
            batch.append(message)
            if through in ("mqtt", "shovel") or self.plan.entry_type == "x-router" or not message.persistent:
                self.ledgers["unrouted"].unkept.add(message.id)
            for target in self._targets(message):
                target.on_sent(message)
                if through == "shovel":
                    target.repeatable.add(message.id)
                if self.plan.entry_type == "x-delayed-message":
                    target.unordered.add(message.id)
        return batch

    def _record_confirms(self, messages):
        for message in messages:
            for target in self._targets(message):
                target.confirmed.add(message.id)

    def publish(self, ledger, rng, count, size, through):
        batch = self._new_batch(ledger, rng, count, size, through)
        if through == "mqtt":
            confirmed = publishers.with_mqtt(self.broker, batch)
        elif through == "amqp10":
            confirmed = publishers.with_amqp10(self.broker, "entry", batch, self.entry_headers)
        elif through == "stomp":
            confirmed = publishers.with_stomp(self.broker, "entry", batch, rng.choice([None, "t"]))
        elif through == "tx":
            confirmed = publishers.in_transaction(self.broker, "entry", batch, self.entry_headers)
        else:
            exchange = "outbox" if through == "shovel" else "entry"
            confirmed = publishers.with_confirms(self.broker, exchange, batch, self.entry_headers)
        refused = set(batch) - set(confirmed)
        if through == "amqp10" and "alternate" not in self.plan.features:
            # This protocol gives an unroutable message back to its publisher.
            refused = {message for message in refused if message.key != "unrouted"}
        assert self.plan.may_refuse() or not refused, f"refused: {len(refused)} messages"
        self._record_confirms(confirmed)

    def _send_again(self, messages):
        """The copies are persistent, so a confirm promises storage even if the original was transient."""
        for message in messages:
            for target in self._targets(message):
                target.unordered.add(message.id)
                # The exchange does not remember a message that has reached no queue.
                is_unroutable = message.key == "unrouted" and "alternate" not in self.plan.features
                if is_unroutable or not (self.entry_deduplicates and message.persistent):
                    target.repeatable.add(message.id)
        copies = [dataclasses.replace(message, persistent=True) for message in messages]
        confirmed = publishers.with_confirms(self.broker, "entry", copies, self.entry_headers)
        for message in confirmed:
            for target in self._targets(message):
                target.volatile.discard(message.id)
        return confirmed

    def resend(self, ledger, rng):
        if self.entry_deduplicates or ledger.has("message-deduplication"):
            ids = rng.sample(sorted(ledger.confirmed), min(30, len(ledger.confirmed)))
            self._send_again([ledger.sent[number] for number in ids])
            self.audit(ledger, rng)

    def consume(self, ledger, rng, through, selector, prefetch):
        options = self.broker, ledger, selector, prefetch, rng.choice([0, 0, 5])
        kinds = {"amqp": AmqpConsumer, "tx": functools.partial(AmqpConsumer, transactional=True),
                 "amqp10": Amqp10Consumer, "stomp": StompConsumer}
        self.consumers.append(kinds[through](*options))

    def _busy_consumers(self):
        """The consumers that hold messages. If there are none, it gives deliveries a moment to arrive."""
        for pause_s in (0, 0.005, 0.02):
            if not self.consumers or any(consumer.held for consumer in self.consumers):
                break
            time.sleep(pause_s)
            for consumer in self.consumers:
                consumer.sync()
        return [consumer for consumer in self.consumers if consumer.held]

    def work(self, _ledger, rng, count, outcomes):
        while count > 0 and (busy := self._busy_consumers()):
            consumer = rng.choice(busy)
            for _ in range(min(count, len(consumer.held), rng.choice([3, 100]))):
                consumer.settle(rng.randrange(len(consumer.held)), rng.choice(outcomes))
                count -= 1
            consumer.sync()

    def get(self, ledger, rng, count, outcomes):
        consumer = AmqpConsumer(self.broker, ledger)
        self.consumers.append(consumer)
        while count > 0 and consumer.get():
            count -= 1
            if rng.random() < 0.7:
                consumer.settle(-1, rng.choice(outcomes))
        consumer.sync()

    def disconnect(self, _ledger, rng):
        if self.consumers:
            self.consumers.pop(rng.randrange(len(self.consumers))).disconnect(abruptly=rng.random() < 0.5)

    def policy(self, ledger, _rng, definition):
        path, kind = "policies/%2F/" + ledger.name, "quorum_queues" if ledger.quorum else "classic_queues"
        if definition:
            self.broker.api("PUT", path, {"pattern": f"^{ledger.name}$", "apply-to": kind, "definition": definition})
        elif ledger.policies[-1]:
            self.broker.api("DELETE", path)
        ledger.policies.append(definition)

    def pause(self, ledger, _rng):
        ledger.paused = not ledger.paused
        self.broker.api("PUT", f"queues/%2F/{ledger.name}/{'pause' if ledger.paused else 'resume'}")

    def sleep(self, _ledger, rng):
        time.sleep(rng.choice([0.05, 0.2]))

    def move(self, ledger, rng):
        # A message with an expiration would keep it in the sink.
        wanted = {"lasting": "yes"} | rng.choice([{}, {"colour": "red"}, {"colour": "blue"}])
        request = {"destination": ledger.sink, "count": rng.choice([20, 1000]), "filter": {"headers": wanted}}
        if self.broker.api("POST", f"queues/%2F/{ledger.name}/move", request)["also_consumed"]:
            ledger.repeatable |= {it.id for it in ledger.sent.values() if wanted.items() <= it.headers().items()}

    def purge(self, ledger, _rng):
        ledger.on_purge(self.broker.channel.call("queue.purge", queue=ledger.name).message_count)

    def _start_traffic(self, ledger, rng):
        """Leaves publishes and acknowledgements in flight, and returns the unconfirmed messages."""
        batch = self._new_batch(ledger, rng, 60, 10000, "amqp")
        confirmed = publishers.with_confirms(self.broker, "entry", batch, self.entry_headers, rng.randint(1, 60))
        self._record_confirms(confirmed)
        for consumer in self.consumers:
            for _ in range(len(consumer.held) // 2):
                consumer.settle(0, rng.choice(["ack", "reject", "requeue"]))
            consumer.ledger.repeatable.update(consumer.unsynced)
        return [message for message in batch if message not in confirmed]

    def _allow_repeated_forwarding(self):
        """A delayed message for a deduplicating queue leaves its exchange one sync after it is forwarded."""
        for ledger in self.queues.values():
            if self.plan.entry_type == "x-delayed-message" and ledger.has("message-deduplication"):
                for message in ledger.sent.values():
                    for target in self._targets(message):
                        target.repeatable.add(message.id)

    def restart(self, ledger, rng, busy, killed=False):
        unconfirmed = self._start_traffic(ledger, rng) if busy else []
        if killed:
            self.broker.kill()
            self._allow_repeated_forwarding()
        else:
            self.broker.stop()
        self.consumers.clear()
        for each in self.ledgers.values():
            each.on_restart(killed)
        self.broker.start()
        if not self.upstream and rng.random() < 0.5:
            audit.check_recovered_bytes(self.broker, ledger)
        self._check_balance()
        if unconfirmed and "resend" in self.plan.features:
            self._record_confirms(self._send_again(unconfirmed))

    def kill(self, ledger, rng, busy):
        self.restart(ledger, rng, busy, killed=True)

    def _check_balance(self):
        if "balance" in self.plan.features:
            self.broker.check_balance()

    def audit(self, ledger, _rng):
        consumers = [consumer for consumer in self.consumers if consumer.ledger is ledger]
        self.broker.wait_until_resolved(lambda: audit.find_problem(self.broker, ledger, consumers))

    def drain(self, _ledger, rng):
        """Consumes everything, and accounts for every confirmed message."""
        self._check_balance()
        while self.consumers:
            self.disconnect(None, rng)
        for ledger in self.queues.values():
            if ledger.paused:
                self.pause(ledger, rng)
            # Only AMQP 1.0 can compare the sections of its messages.
            has_sections = any(ledger.sent[number].is_amqp10 for number in ledger.missing())
            self.consume(ledger, rng, "amqp10" if has_sections else "amqp", None, 100)
        sinks = self.broker.amqp()
        for ledger in self.ledgers.values():
            sinks.consume(ledger.sink, tag=ledger.name)
        for name in self.kept_queues:
            sinks.consume(name, tag=name)
        self.broker.wait_until_resolved(lambda: self._drain_some(sinks))
        sinks.close()
        for ledger in self.queues.values():
            self.audit(ledger, rng)
        self._check_balance()

    def _drain_some(self, sinks):
        """Returns what is still wrong, if anything."""
        for consumer in self.consumers:
            consumer.sync()
            while consumer.held:
                while consumer.held:
                    consumer.settle(0, "ack")
                consumer.sync()
        left = {name: count for name in self.upstream if (count := self.broker.messages_in(name))}
        names = [*self.queues, *self.kept_queues, *(ledger.sink for ledger in self.ledgers.values())]
        left |= {name: count for name in names if (count := sinks.ready(name))}
        for delivery in take_deliveries(sinks):
            headers = delivery.properties["headers"]
            if delivery.consumer_tag != KEPT:
                self.ledgers[delivery.consumer_tag].on_found_in_sink(delivery.body, headers)
            elif ledger := self.ledgers.get(headers.get("x-discard-queue", headers["x-discard-routing-key"])):
                ledger.on_kept(delivery.body, headers["x-discard-reason"])
            sinks.ack(delivery.delivery_tag)
        if left:
            return f"stuck: these queues do not become empty: {left}"
        losses = (audit.find_loss(self.broker, it, "balance" in self.plan.features) for it in self.ledgers.values())
        return next(filter(None, losses), None)
