"""Stream offsets, property and SQL filters, and JMS selectors. RabbitMQ 4.2 passes the tests without `better`."""
import math
import operator
import random
import re
import uuid

import pytest
from proton import Described, byte, char, float32, int32, symbol, timestamp, ubyte, uint, ulong

from amqp10_wire import ACCEPTED, queue_address, refused, selector, sql_filter, symbol_keys

OFFSET = "rabbitmq:stream-offset-spec"
FIRST = {OFFSET: "first"}
ID = uuid.UUID("ff345678-1234-5678-1234-567812345678")
PLACES = ["stream", *(pytest.param(kind, marks=pytest.mark.better) for kind in ("classic", "browser", "topic"))]


def application(fields):
    return {"amqp:application-properties-filter": fields}


def properties(fields):
    return {"p": Described(ulong(0x173), symbol_keys(fields))}


def declare(client, queue, kind):
    address = queue_address(queue)
    assert client.manage("PUT", address, {"arguments": {"x-queue-type": kind}})[0] == 201
    return address


def publish(sender, messages):
    sent = [sender.post(b"%d" % number, **fields) for number, fields in enumerate(messages)]
    assert {one.outcome() for one in sent} == {ACCEPTED}


def expect(link, numbers, what):
    got = link.flow(100).take(len(numbers)) if numbers else []
    assert sorted(int(one.body) for one in got + link.drain(100)) == list(numbers), what
    link.close()


def check_cases(client, name, place, messages, cases):
    """Each case is a filter set and the numbers of the messages that it selects."""
    options = {"capabilities": ["topic"]} if place == "topic" else {"copy": place == "browser"}
    address = name() if place == "topic" else declare(client, name(), "stream" if place == "stream" else "classic")
    # With many consumers, a queue uses the index of their rules.
    links = [client.receiver(address, filters=filters | FIRST if place == "stream" else filters, **options)
             for filters, _ in cases]
    publish(client.sender(address, capabilities=options.get("capabilities")), messages)
    for link, (filters, numbers) in zip(links, cases, strict=True):
        assert set(filters) <= set(link.filters), filters
        expect(link, numbers, filters)


# The model. An expression is its text and a function of the application properties. None is "unknown".

VALUES = [0, 1, 2, 7, -3, 2.0, 2.5, True, False, "", "a", "ab", "a'ü%"]
ORDERS = {"<": operator.lt, "<=": operator.le, ">": operator.gt, ">=": operator.ge}
ARITHMETIC = {"+": operator.add, "-": operator.sub, "*": operator.mul, "/": operator.truediv, "%": math.fmod}


def kind_of(value):
    return float if type(value) is int else type(value)


def junction(deciding, *values):
    if any(value is deciding for value in values):
        return deciding
    return (not deciding) if all(value is (not deciding) for value in values) else None


class Model:
    def __init__(self, seed, jms):
        self.random, self.jms = random.Random(seed), jms

    def compare(self, op, a, b):
        if a is None or b is None:
            return None
        if kind_of(a) is not kind_of(b):
            return op == "<>" and not self.jms
        return kind_of(a) is not bool and ORDERS[op](a, b) if op in ORDERS else (a == b) == (op == "=")

    def calculate(self, op, a, b):
        whole = type(a) is type(b) is int
        if not kind_of(a) is kind_of(b) is float or op in "/%" and b == 0 or op == "%" and not whole:
            return None
        result = ARITHMETIC[op](a, b)
        return int(result) if whole and (op != "/" or self.jms) else result

    def value(self, depth, values=VALUES):
        choice = self.random.randrange(4 if depth else 3)
        if choice == 0:
            value = self.random.choice(values)
            return "'" + value.replace("'", "''") + "'" if type(value) is str else str(value).upper(), lambda _: value
        if choice < 3:
            key = self.random.choice("xyz")
            return key, lambda message: message.get(key)
        op = self.random.choice(list(ARITHMETIC))
        (left, a), (right, b) = (self.value(depth - 1, VALUES[:7]) for _ in range(2))
        return f"({left} {op} {right})", lambda message: self.calculate(op, a(message), b(message))

    def condition(self, depth):
        op = self.random.choice(["AND", "OR", "NOT"] * 2 * depth + ["=", "<>", *ORDERS, "IN", "LIKE", "IS", "flag"] +
                                ["BETWEEN"] * self.jms)
        if op in ("AND", "OR", "NOT"):
            (left, a), (right, b) = self.condition(depth - 1), self.condition(depth - 1)
            if op == "NOT":
                return f"NOT ({left})", lambda m: not a(m) if type(a(m)) is bool else None
            return f"({left} {op} {right})", lambda m: junction(op == "OR", a(m), b(m))
        (left, a), (right, b), (third, c) = self.value(2), self.value(1), self.value(0)
        pattern = self.random.choice(["a%", "%b", "_", "a__%", "%ü%", ""])
        regex = re.compile(pattern.replace("%", ".*").replace("_", "."))
        return {
            "flag": ("x", lambda m: m.get("x")),
            "IS": ("y IS NULL", lambda m: "y" not in m),
            "LIKE": (f"{left} LIKE '{pattern}'", lambda m: bool(regex.fullmatch(a(m))) if type(a(m)) is str else None),
            "IN": (f"{left} IN ({right}, {third})",
                   lambda m: None if a(m) is None else any(self.compare("=", a(m), one(m)) for one in (b, c))),
            "BETWEEN": (f"{left} BETWEEN {right} AND {third}",
                        lambda m: junction(False, self.compare(">=", a(m), b(m)), self.compare("<=", a(m), c(m)))),
        }.get(op, (f"{left} {op} {right}", lambda m: self.compare(op, a(m), b(m))))


@pytest.mark.parametrize("jms", [False, pytest.param(True, marks=pytest.mark.better)])
@pytest.mark.parametrize("place", PLACES)
def test_random_conditions_select_what_a_naive_model_selects(connect10, name, place, jms):
    model = Model(place, jms)
    messages = [{key: model.random.choice(VALUES) for key in "xyz" if model.random.random() < 0.85} for _ in range(20)]
    cases = [((selector if jms else sql_filter)(text), [n for n, one in enumerate(messages) if holds(one) is True])
             for text, holds in (model.condition(2) for _ in range(40))]
    check_cases(connect10(), name, place, [{"properties": one} for one in messages], cases)


TYPED = [
    dict(id=ID, user_id=b"guest", address="there", subject="50%_!'ü", reply_to="back", correlation_id=ulong(2**64 - 2),
         content_type="text/plain", content_encoding="plain", expiry_time=4e9, creation_time=1.5, group_id="&g",
         group_sequence=3, reply_to_group_id="r" * 400, priority=7, durable=True,
         properties={"n": ubyte(5), "f": float32(0.1), "t": timestamp(1234), "u": ID, "b": b"\xff\0", "s": symbol("&s"),
                     "c": char("A"), "odd [name]": True, "size": byte(-1)}),
    dict(id="text", subject="50ab!'ü", correlation_id=ulong(2**64 - 1), properties={"n": 5.0, "f": 0.1, "t": None}),
    dict(annotations={"x-note": 1}),
]


@pytest.mark.parametrize("place", PLACES)
def test_filters_read_every_field_with_its_type(connect10, name, place):
    fields = {"message-id": ID, "user-id": b"guest", "to": "there", "subject": "&p:50%_!'", "reply-to": "&s:ck",
              "correlation-id": ulong(2**64 - 2), "content-type": symbol("text/plain"), "group-id": "&&g",
              "content-encoding": symbol("plain"), "absolute-expiry-time": timestamp(4 * 10**12),
              "creation-time": timestamp(1500), "group-sequence": uint(3), "reply-to-group-id": "&p:" + "r" * 300}
    cases = [(properties({key: value}), [0]) for key, value in fields.items()]
    cases += [(application(TYPED[0]["properties"]) | properties(fields), [0]), (application({"n": int32(5)}), [0, 1]),
              (application({"f": 0.1}), [1]), (application({"t": None}), [0, 1]), (application({"n": "5"}), []),
              (application({"n": 5}) | properties({"message-id": "text"}), [1])]
    cases += [(sql_filter(text), numbers) for text, numbers in {
        "h.priority = 4": [1, 2], "header.priority > 4 AND properties.group_sequence = 3": [0],
        "p.creation_time = 1500 AND p.absolute_expiry_time > UTC() AND UTC() > 1600000000000": [0],
        f"p.message_id = 0x{ID.hex.upper()} AND b > 0xFF AND c = 65": [0], 'p.message_id = "text"': [1],
        "[odd [[name]]] AND a.size = -1 AND size < 0": [0], "p.subject LIKE '50!%!_!!!''_' ESCAPE '!'": [0],
        "p.correlation_id > 18446744073709551614": [1], "[x-note] IS NOT NULL": [], "n / 2 = 2.5": [0, 1],
        "NOT (n % 2 = 0)": [0], "n NOT IN (missing)": [0, 1], "NOT (TRUE > FALSE)": [0, 1, 2], "'a' + 1 = 1": [],
        "n" + " + 1" * 98 + " > -1": [0, 1], "p.subject <> '" + "ü" * 4081 + "'": [0, 1],
    }.items()]
    check_cases(connect10(), name, place, TYPED, cases)


@pytest.mark.better
def test_selectors_have_the_names_and_literals_of_jms(connect10, name):
    check_cases(connect10(), name, "classic", TYPED, [(selector(text), numbers) for text, numbers in {
        "": [0, 1, 2], "JMSPriority between 3 and 5": [1, 2], "JMSDeliveryMode = 'PERSISTENT'": [0],
        f"JMSMessageID in ('ID:AMQP_UUID:{ID}', 'ID:AMQP_NO_PREFIX:text')": [0, 1], "JMSTimestamp = 0": [1, 2],
        f"JMSCorrelationID = 'ID:AMQP_ULONG:{2**64 - 1}'": [1], "JMSXGroupSeq = 3 AND JMSXUserID = 'guest'": [0],
        "n / 2 = 2": [0], "n / 2.0 = 2": [], "n = 0x1E-031 AND n = 5L AND n = 5.": [0, 1], "f = 0.1f": [0],
        '"odd [name]" AND size = -1': [0], "n <> 'five'": [],
    }.items()])


INVALID = [*map(sql_filter, ["n >", "", "h.durable", "p.colour = 1", "n" + " + 1" * 99 + " > 1", "TRUE" + " " * 4093,
                             "n = 0x1", "n LIKE 'a!' ESCAPE '!'", "LOWER(n) = 'a'"]),
           application({}), application({str(n): n for n in range(17)}), application({"n": "&x"}),
           properties({"colour": "red"}), properties({"subject": None})]


def test_a_stream_leaves_an_invalid_filter_out_of_its_answer(connect10, name):
    client = connect10()
    address = declare(client, name(), "stream")
    for filters in INVALID:
        assert list(client.receiver(address, filters=filters | FIRST).filters) == [OFFSET], filters


@pytest.mark.better
def test_a_queue_or_topic_refuses_a_filter_that_it_cannot_apply(connect10, name):
    client = connect10()
    cases = [(filters, "invalid-field") for filters in [*INVALID, selector("n >"), selector("JMSRedelivered")]]
    cases += [({"unknown": 1}, "not-implemented"), ({"apache.org:no-local-filter:list": []}, "not-implemented"),
              (selector("TRUE") | sql_filter("TRUE"), "not-implemented"), (FIRST, "precondition-failed")]
    for address in (declare(client, name(), "classic"), "/topic/" + name()):
        for filters, condition in cases:
            assert refused(client.receiver, address, filters=filters).why == ("link", "amqp:" + condition), filters


def test_filters_see_a_message_of_amqp_0_9_1_as_it_is_delivered(connect10, channel, name):
    client, queue = connect10(), name()
    address = declare(client, queue, "stream")
    for number in range(2):
        channel.publish("", queue, b"%d" % number, app_id="shop", timestamp=7, reply_to="a b", headers={"n": number})
    text = "n = 1 AND p.group_id = 'shop' AND p.creation_time = 7000 AND p.reply_to = '/queues/a%20b'"
    expect(client.receiver(address, filters=sql_filter(text) | FIRST), [1], text)


@pytest.mark.better
def test_offsets_and_filter_values_of_a_stream(connect10, name):
    client, values = connect10(), "rabbitmq:stream-filter"
    address = declare(client, name(), "stream")
    publish(client.sender(address), [{"annotations": {"x-stream-filter-value": one}} for one in "abc"] + [{}])
    for start, first in (("first", 0), (symbol("last"), 3), ("next", 4), (ulong(2), 2), (int32(1), 1), ("1D", 0),
                         (ulong(2**64 - 1), 4), (timestamp(-1), 0), (timestamp(4 * 10**12), 4)):
        expect(client.receiver(address, filters={OFFSET: start}, copy=True), range(first, 4), start)
    for filters, numbers in (({values: "b"}, [1]), ({values: ["a", "c"]}, [0, 2]),
                             ({values: ["a"], "rabbitmq:stream-match-unfiltered": True}, [0, 3])):
        expect(client.receiver(address, filters=filters | FIRST), numbers, filters)
    for filters in ({OFFSET: "soon"}, {OFFSET: -1}, {values: [1]}, {"unknown": 1}, selector("n >")):
        assert refused(client.receiver, address, filters=filters).scope == "link"


def test_an_empty_filter_value_counts_as_unfiltered(connect10, name):
    client, filters = connect10(), {"rabbitmq:stream-filter": "a", "rabbitmq:stream-match-unfiltered": True}
    address = declare(client, name(), "stream")
    publish(client.sender(address), [{"annotations": {"x-stream-filter-value": one}} for one in ("b", "")])
    expect(client.receiver(address, filters=filters | FIRST), [1], filters)
