"""The messages of a scenario, and the selectors that consumers use."""
from dataclasses import dataclass

from amqp10_wire import section, symbol_keys

COLOURS = ("red", "green", "blue", "grey")
# Each rule with the same condition in Python. None is a consumer without a selector.
SELECTORS = {
    None: lambda message: True,
    "colour = 'red'": lambda message: message.colour == "red",
    "colour <> 'grey'": lambda message: message.colour != "grey",
    "body.colour IN ('green', 'blue')": lambda message: message.colour in ("green", "blue"),
    "body.id % 20 = 7": lambda message: message.id % 20 == 7,
    "colour = 'none'": lambda message: False,
}


@dataclass(frozen=True)
class Message:
    id: int
    key: str
    padding_bytes: int
    customer: int = 0
    colour: str = "red"
    priority: int = 0
    ttl_ms: int | None = None
    persistent: bool = True
    is_amqp10: bool = False

    def body(self):
        padding = b"%07d " % self.id * (self.padding_bytes // 8)
        return b'{"id":%d,"customer":%d,"colour":"%s","padding":"%s"}' % (
            self.id, self.customer, self.colour.encode(), padding)

    def headers(self):
        """All values are text, so that every protocol can carry them."""
        return {"customer": str(self.customer), "colour": self.colour, "x-deduplication-header": str(self.id),
                "lasting": "yes" if self.ttl_ms is None else "no"}

    def bare_sections(self):
        """What an AMQP 1.0 publisher sends, and an AMQP 1.0 consumer must get byte for byte."""
        return (section("properties", [None, None, None, "subject"]) +
                section("application_properties", self.headers()) + section("data", self.body()) +
                section("footer", symbol_keys({"x-id": self.id})))


def id_of(body):
    """The first 20 bytes of the body are enough."""
    return int(body[len('{"id":'):body.index(b",")])


def identify(body, sent):
    """Returns the message with this body. `sent` has the messages that may arrive, by their id."""
    message = sent.get(id_of(body))
    assert message, f"misrouted: {body[:60]}"
    assert body == message.body(), f"corrupt: the body of {message} has changed"
    return message
