"""What the clients know about one queue, and what the broker may therefore do with each message."""
import math

from messages import identify


class Ledger:
    """The sets hold message ids."""

    def __init__(self, name, arguments):
        self.name, self.arguments = name, arguments
        self.sink = "sink." + name  # Gets the dead letters, and the messages that are moved away.
        self.quorum = arguments.get("x-queue-type") == "quorum"
        self.policies = [{}]        # Every definition so far. The last one applies.
        self.paused = False
        self.sent, self.sent_bytes = {}, 0
        self.confirmed = set()      # These must arrive, or be discarded for a reason.
        self.recent = set()         # Sent since the broker's start, so its discard counts cover them.
        self.volatile = set()       # Not stored, so a restart may lose them.
        self.repeatable = set()     # At-least-once delivery allows further copies of these.
        self.unordered = set()      # These may overtake others on their way to the queue.
        self.rejected = set()
        self.arrived = set()        # Acknowledged by a consumer, found in the sink, or kept.
        self.purgeable, self.purged_count = set(), 0
        self.unacked = []           # Messages.
        self.delivery_counts = {}   # By id, the least count that the next delivery must have.
        self.newest_of_customer = {}

    def has(self, key):
        return "x-" + key in self.arguments or key in self.policies[-1]

    def lowest_ever(self, key):
        return min(self.arguments.get("x-" + key, math.inf), *(keys.get(key, math.inf) for keys in self.policies))

    def on_sent(self, message):
        self.sent[message.id] = message
        self.sent_bytes += len(message.body())
        self.recent.add(message.id)
        if not message.persistent and not self.quorum:
            self.volatile.add(message.id)

    def on_delivery(self, body, headers):
        """Checks a delivery, and returns its message."""
        message = identify(body, self.sent)
        assert "x-leveret-retry-at" not in headers, f"corrupt: {message} has an internal header"
        if message.id not in self.repeatable:
            assert message.id not in self.arrived and message.id not in self.rejected and \
                all(other is not message for other in self.unacked), f"twice: {self.name} delivered {message} again"
            if "x-delivery-limit" in self.arguments:
                count, least = int(headers.get("x-delivery-count", 0)), self.delivery_counts.get(message.id, 0)
                assert least <= count <= self.arguments["x-delivery-limit"], \
                    f"attempts: {self.name} counts {count} after {least} returns of {message}"
        if "x-group-by" in self.arguments:
            self._check_group_order(message)
        self.unacked.append(message)
        return message

    def _check_group_order(self, message):
        limit = max(self.arguments.get("x-group-concurrency", keys.get("group-concurrency", 1)) or math.inf
                    for keys in self.policies)
        assert limit == math.inf or sum(other.customer == message.customer for other in self.unacked) < limit, \
            f"order: {self.name} delivered {message} while {limit} of its group were unacked"
        if limit == 1 and message.id not in self.repeatable and message.id not in self.unordered:
            newest = self.newest_of_customer.get(message.customer, 0)
            assert message.id >= newest, f"order: {self.name} delivered {message} after {newest}"
            self.newest_of_customer[message.customer] = message.id

    def on_settled(self, message, outcome):
        self.unacked.remove(message)
        if outcome == "ack":
            self.arrived.add(message.id)
        elif outcome == "reject":
            self.rejected.add(message.id)
        else:
            self.delivery_counts[message.id] = self.delivery_counts.get(message.id, 0) + 1

    def on_found_in_sink(self, body, headers):
        message, reason = identify(body, self.sent), headers.get("x-first-death-reason")
        assert reason is None or reason in self.possible_deaths(message), \
            f"dropped: {self.name} had no cause to dead-letter {message} as {reason}"
        assert message.id not in self.arrived or message.id in self.repeatable, \
            f"twice: {message} had already arrived, and is in {self.sink} with the reason {reason}"
        self.arrived.add(message.id)

    def on_kept(self, body, reason):
        message = identify(body, self.sent)
        assert message.id in self.purgeable if reason == "purged" else reason in self.possible_discards(message), \
            f"dropped: {self.name} had no cause to discard {message} as {reason}"
        assert message.id not in self.arrived or message.id in self.repeatable, \
            f"twice: {message} had already arrived, and was kept with the reason {reason}"
        self.arrived.add(message.id)

    def on_purge(self, count):
        self.purgeable |= self.sent.keys() - {message.id for message in self.unacked}
        self.purged_count += count

    def on_restart(self, killed):
        self.confirmed -= self.volatile
        self.recent.clear()
        self.unacked.clear()
        if killed:
            # Messages that had expired or been dropped just before may be back.
            self.newest_of_customer.clear()
            # A delayed exchange may forward a message again that the queue did not store.
            self.repeatable |= self.volatile & self.unordered
            # No answer waits for the dead letter of a requeue, so the last attempt may be repeated.
            limit = self.lowest_ever("delivery-limit")
            self.delivery_counts = {number: count - (count > limit) for number, count in self.delivery_counts.items()}

    def possible_deaths(self, message):
        # The number of copies is unknown once messages may repeat. Ten is far more than a plan can cause.
        copies = 10 if self.repeatable else 1
        causes = {
            "rejected": message.id in self.rejected,
            "expired": message.ttl_ms is not None or self.lowest_ever("message-ttl") < 3600000,
            "maxlen": "x-overflow" not in self.arguments and (
                copies * len(self.sent) > self.lowest_ever("max-length") or
                copies * self.sent_bytes > self.lowest_ever("max-length-bytes")),
            "delivery_limit": self.lowest_ever("delivery-limit") < math.inf,
        }
        return [reason for reason, possible in causes.items() if possible]

    def possible_discards(self, message):
        deaths, exchange = self.possible_deaths(message), self.arguments.get("x-dead-letter-exchange")
        if exchange is None:
            return [death.replace("maxlen", "overflow") for death in deaths]
        return ["unroutable"] if deaths and exchange.startswith("missing.") else []

    def missing(self):
        return self.confirmed - self.arrived

    def lost(self):
        """The missing messages that nothing explains."""
        ids = {number for number in self.missing() if not self.possible_discards(self.sent[number])}
        return sorted(ids - self.purgeable if len(ids & self.purgeable) <= self.purged_count else ids)

    def not_kept(self):
        """As lost(), for a broker that keeps what it discards."""
        return sorted(self.missing())

    def discard_count(self, broker):
        return sum(broker.queue(self.name).get("discarded", {}).values())


class UnroutedLedger(Ledger):
    """The messages that match no binding. An alternate exchange takes them to the sink."""

    def __init__(self, has_alternate):
        super().__init__("unrouted", {"x-queue-type": "quorum"})
        self.has_alternate = has_alternate
        self.unkept = set()  # These are filtered, returned or transient, so the broker need not keep them.

    def not_kept(self):
        return [number for number in super().not_kept() if self.has_alternate or number not in self.unkept]

    def possible_discards(self, message):
        return [] if self.has_alternate else ["unroutable"]

    def discard_count(self, broker):
        return broker.api("GET", "overview").get("discarded", {}).get("unroutable", 0)
