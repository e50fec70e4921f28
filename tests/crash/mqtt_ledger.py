"""What MQTT clients have sent, had acknowledged and received, and what a broker may therefore deliver."""
from collections import Counter, defaultdict
from dataclasses import dataclass

from ledger import Violations


@dataclass(frozen=True)
class Message:
    publisher: str
    number: int         # counts the publisher's messages
    qos: int
    topic: str
    retain: bool = False
    deletes: bool = False

    @property
    def payload(self):
        return b"" if self.deletes else f"{self.publisher}:{self.number};".encode() * (1 + self.number * 7919 % 40)


class MqttLedger:
    """Every subscriber must get every message. Each topic has one publisher."""

    def __init__(self, subscribers):
        self.violations = Violations()
        self.facts = Counter()
        self.sent = {}                                              # by the beginning of the payload
        self.seen = {name: set() for name in subscribers}
        self.owed = {name: set() for name in subscribers}           # acknowledged, but not received
        self.newest = defaultdict(int)                              # number, by subscriber and topic
        self.retained = defaultdict(lambda: [None])                 # by topic: the certain value, then possible ones

    def sending(self, message):
        self.sent[f"{message.publisher}:{message.number}".encode()] = message
        if message.retain:
            self.retained[message.topic].append(message)

    def acknowledged(self, message):
        """PUBACK or PUBREC has come."""
        self.facts["acknowledged"] += 1
        if message.retain and message in (values := self.retained[message.topic]):
            del values[:values.index(message)]
        for name, owed in self.owed.items():
            if not message.deletes and message not in self.seen[name]:
                owed.add(message)

    def received(self, subscriber, subscribed_qos, topic, qos, payload):
        """A subscriber has passed a message to its application."""
        if not payload:
            return
        message = self.sent.get(payload.partition(b";")[0])
        if not message or (topic, qos, payload) != (message.topic, min(message.qos, subscribed_qos), message.payload):
            self.violations.add("corrupt", f"{subscriber} got {payload[:40]} on {topic} at QoS {qos}")
        elif message not in self.seen[subscriber]:
            self.facts["received"] += 1
            self.seen[subscriber].add(message)
            self.owed[subscriber].discard(message)
            if message.number < self.newest[subscriber, topic]:
                self.violations.add("reordered", f"{subscriber} got {message} after a later one")
            self.newest[subscriber, topic] = max(message.number, self.newest[subscriber, topic])
        elif qos == 2:
            self.violations.add("duplicated", f"{subscriber} got {message} twice")
        else:
            self.facts["repeated at QoS 1"] += 1

    def is_drained(self):
        return not any(self.owed.values())

    def judge_deliveries(self):
        for name, owed in self.owed.items():
            if owed:
                first = min(owed, key=lambda message: message.number)
                self.violations.add("lost", f"{name} never got {len(owed)} messages, such as {first}", len(owed))

    def judge_retained(self, found):
        """`found` has the payloads that a new subscription got, by topic."""
        self.facts["retained checks"] += len(self.retained)
        for topic in found.keys() | self.retained.keys():
            allowed = self.retained[topic]
            if found.get(topic, b"") not in [message.payload if message else b"" for message in allowed]:
                self.violations.add("resurrected" if topic in found else "lost",
                                    f"{topic} retains {found.get(topic, b'')[:20]} instead of {allowed[0]}")
