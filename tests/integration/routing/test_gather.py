"""Scatter-gather: a request with x-gather goes to several queues, and the requester gets one answer."""
import json
import time

import pytest
from amqp_codec import Typed
from daemon import CONFIG
from management import EVERYTHING, QUICK_HASHES, Api, eventually

DIRECT = "amq.rabbitmq.reply-to"
LONG = 600000  # a timeout that no test reaches


class Scatter:
    """A fanout exchange with three queues. Each has a responder on its own connection."""

    def __init__(self, connect, exchange, address=None):
        self.exchange = exchange
        self.unused = {}
        self.channel = connect(address).channel()
        self.channel.exchange(exchange, "fanout")
        self.inbox = self.channel.queue(exclusive=True)
        self.responders, self.queues = [connect(address).channel() for _ in range(3)], []
        for responder in self.responders:
            self.queues.append(responder.queue(exclusive=True))
            responder.bind(self.queues[-1], exchange)
            responder.consume(self.queues[-1], no_ack=True)

    def publish(self, gather="all", timeout=LONG, best=None, channel=None, **options):
        headers = {"x-gather": gather, "x-gather-timeout": timeout} | ({"x-gather-best": best} if best else {})
        options = {"reply_to": self.inbox, "correlation_id": "c1", "headers": headers} | options
        (channel or self.channel).publish(self.exchange, "", b"question", **options)

    def address(self):
        """Takes the request at each responder, and returns the reply_to of the first."""
        return self.remember([responder.delivery() for responder in self.responders])

    def remember(self, requests):
        addresses = [request.properties["reply_to"] for request in requests]
        self.unused[addresses[0]] = iter(addresses)
        return addresses[0]

    def ask(self, *arguments, **options):
        self.publish(*arguments, **options)
        return self.address()

    def reply(self, address, *bodies, **properties):
        """Replies for one queue after the other, whichever event loops are involved."""
        for responder, body in zip(self.responders, bodies, strict=False):
            responder.publish("", next(self.unused.get(address, iter([])), address), body, **properties)
            self.is_open(address, responder.connection)

    def is_open(self, address, connection=None):
        probe = (connection or self.channel.connection).channel()
        probe.send("queue.declare", queue=address, passive=True)
        answer = probe.wait("queue.declare-ok", "channel.close")
        return answer.name == "queue.declare-ok"

    def answer(self):
        return self.channel.get_soon(self.inbox)


def summary(answer):
    headers = answer.properties["headers"]
    return headers["x-gather-expected"], headers["x-gather-received"], headers["x-gather-complete"]


def bodies(answer):
    return [element["body"] for element in json.loads(answer.body)]


@pytest.fixture
def scatter(connect, name):
    return Scatter(connect, name())


@pytest.fixture
def own_broker(start_daemon, connect, monkeypatch):
    """Starts a broker with four event loops. The requester and the responders are spread over them."""
    def start(limits=""):
        monkeypatch.setenv("LEVERET_LOOPS", "4")
        daemon = start_daemon(QUICK_HASHES + CONFIG.replace("limits:\n", "limits:\n" + limits))
        return Scatter(connect, "scatter", daemon.address), Api(daemon)

    return start


def figures(api):
    return {key: value for key, value in api("GET", "overview")["gathers"].items() if value}


def test_all_replies_come_as_one_array_in_order_of_arrival(scatter):
    scatter.publish(delivery_mode=2, headers={"x-gather": "all", "x-gather-complete": True, "own": 1, "BCC": ["k"]})
    requests = [responder.delivery() for responder in scatter.responders]
    address = scatter.remember(requests)
    for request in requests:
        assert request.properties == {"reply_to": request.properties["reply_to"], "correlation_id": "c1",
                                      "delivery_mode": 2, "headers": {"own": 1}}
    scatter.reply(address, '{"rate": 4.5}', correlation_id="c1", headers={"bank": "a"}, priority=3, timestamp=7)
    scatter.reply(address, 'not "JSON"\né')
    assert scatter.channel.get(scatter.inbox) is None
    scatter.reply(address, b"\xff\x00")
    answer = scatter.answer()
    assert json.loads(answer.body) == [
        {"properties": {"correlation_id": "c1", "headers": {"bank": "a"}, "priority": 3, "timestamp": 7},
         "body": {"rate": 4.5}},
        {"properties": {}, "body": 'not "JSON"\né'},
        {"properties": {}, "body_base64": "/wA="}]
    assert (answer.exchange, answer.routing_key) == ("", scatter.inbox)
    assert answer.properties == {
        "content_type": "application/json", "correlation_id": "c1", "delivery_mode": 2,
        "headers": {"x-gather-expected": 3, "x-gather-received": 3, "x-gather-complete": True}}


def test_first_is_passed_on_unchanged_and_late_replies_cause_no_error(scatter):
    address = scatter.ask("first")
    scatter.reply(address, b"\x00quick", correlation_id="other", type="offer", headers={"bank": "a"})
    answer = scatter.answer()
    assert (answer.body, answer.properties) == (b"\x00quick", {
        "correlation_id": "c1", "type": "offer",
        "headers": {"bank": "a", "x-gather-expected": 1, "x-gather-received": 1, "x-gather-complete": True}})
    slow = scatter.responders[1]
    slow.call("confirm.select")
    slow.publish("", address, b"slow", mandatory=True)
    assert slow.next().name == "basic.ack"
    assert not scatter.is_open(address)
    assert scatter.channel.get(scatter.inbox) is None


@pytest.mark.parametrize("again", ["requeue", "dead letter", "stream"])
def test_all_counts_one_reply_for_each_queue(channel, name, again):
    exchange, inbox, spare = channel.exchange(name(), "fanout"), channel.queue(name()), channel.queue(name())
    dead_letters = {"x-dead-letter-exchange": "", "x-dead-letter-routing-key": spare}
    arguments = {"x-queue-type": "stream"} if again == "stream" else dead_letters
    north, south = channel.queue(name(), durable=True, arguments=arguments), channel.queue(name())
    for queue in (north, south):
        channel.bind(queue, exchange)
    channel.call("basic.qos", prefetch_count=1)
    for queue in (north, north, spare):
        channel.consume(queue)
    channel.publish(exchange, "", reply_to=inbox, delivery_mode=2, headers={"x-gather": "all"})
    first = channel.delivery()
    if again != "stream":
        channel.reject(first.delivery_tag, requeue=again == "requeue")
    for number, request in enumerate((first, channel.delivery(), channel.get_soon(south))):
        channel.publish("", request.properties["reply_to"], str(number))
    answer = channel.get_soon(inbox)
    assert (bodies(answer), summary(answer)) == ([0, 2], (2, 2, True))


def test_a_number_counts_replies_and_not_responders(scatter):
    address = scatter.ask(4)
    for number in range(4):
        scatter.responders[0].publish("", address, str(number))
    answer = scatter.answer()
    assert (bodies(answer), summary(answer)) == ([0, 1, 2, 3], (4, 4, True))


def test_best_chooses_by_the_body_or_a_header(scatter):
    scatter.reply(scatter.ask(best="min(body.rate)"), '{"error": 1}', '{"rate": 3.9}', '{"rate": 4}')
    answer = scatter.answer()
    assert (answer.body, summary(answer)) == (b'{"rate": 3.9}', (3, 3, True))
    address = scatter.ask(best="max(score)")
    for score in (5, 12, 7):
        scatter.reply(address, f"score {score}", headers={"score": score})
    assert scatter.answer().body == b"score 12"


def test_a_timeout_without_replies_gives_an_empty_answer(scatter):
    for options, body, expected in (({}, b"[]", 3), ({"gather": "first"}, b"", 1), ({"best": "min(a)"}, b"", 3)):
        begin = time.monotonic()
        scatter.ask(timeout=40, **options)
        answer = scatter.answer()
        assert time.monotonic() - begin >= 0.04
        assert (answer.body, summary(answer)) == (body, (expected, 0, False))
        assert answer.properties["correlation_id"] == "c1"


def test_a_timeout_gives_the_replies_so_far(scatter):
    # On a busy machine, the reply may miss a short timeout.
    for timeout in (100, 1000, 5000):
        scatter.responders[0].publish("", scatter.ask(timeout=timeout), "1")
        answer = scatter.answer()
        if bodies(answer):
            break
    assert (bodies(answer), summary(answer)) == ([1], (3, 1, False))


def test_direct_reply_to_gets_the_answer_and_confirms_work(scatter):
    scatter.channel.consume(DIRECT, no_ack=True)
    scatter.channel.call("confirm.select")
    first, second = scatter.ask(reply_to=DIRECT, mandatory=True), scatter.ask(reply_to=DIRECT, correlation_id="c2")
    assert first != second
    scatter.channel.wait("basic.ack", condition=lambda ack: ack.delivery_tag == 2)
    scatter.reply(second, "4", "5", "6")
    scatter.reply(first, "1", "2", "3")
    assert [(answer.properties["correlation_id"], bodies(answer)) for answer in scatter.channel.deliveries(2)] == [
        ("c2", [4, 5, 6]), ("c1", [1, 2, 3])]


def test_equal_requests_start_separate_gathers(scatter):
    assert len({scatter.ask("first") for _ in range(4)}) == 4


def test_an_unroutable_request_is_returned_as_it_was_sent(channel):
    inbox = channel.queue(exclusive=True)
    sent = {"reply_to": inbox, "headers": {"x-gather": "all", "x-gather-timeout": 1}}
    channel.publish("amq.direct", "nobody", b"q", **sent)
    channel.publish("amq.direct", "nobody", b"q", mandatory=True, **sent)
    assert channel.wait("basic.return").properties == sent
    channel.call("tx.select")
    channel.publish("amq.direct", "nobody", b"q", mandatory=True, **sent)
    channel.call("tx.commit")
    assert channel.wait("basic.return").properties == sent
    # The answer to a later request with the same timeout is the first message in the inbox.
    channel.publish("", channel.queue(exclusive=True), b"q", correlation_id="routed", **sent)
    channel.call("tx.commit")
    assert channel.get_soon(inbox).properties["correlation_id"] == "routed"


def test_a_gather_in_a_transaction_starts_at_the_commit(scatter):
    requester = scatter.channel.connection.channel()
    requester.call("tx.select")
    scatter.publish(channel=requester, timeout=1, correlation_id="rolled back")
    requester.call("tx.rollback")
    scatter.publish(channel=requester, timeout=1)
    scatter.responders[2].call("queue.delete", queue=scatter.queues[2])
    time.sleep(0.02)
    assert scatter.channel.get(scatter.inbox) is None
    requester.call("tx.commit")
    answer = scatter.answer()
    assert (answer.properties["correlation_id"], summary(answer)) == ("c1", (2, 0, False))


def test_a_reply_in_a_transaction_counts_at_the_commit(scatter):
    address, responder = scatter.ask("first"), scatter.responders[0]
    responder.call("tx.select")
    responder.publish("", address, b"rolled back")
    responder.call("tx.rollback")
    responder.publish("", address, b"committed", mandatory=True)
    responder.send("tx.commit")
    assert responder.next().name == "tx.commit-ok"
    assert scatter.answer().body == b"committed"


def test_a_responder_can_start_a_gather_of_its_own(scatter):
    outer = scatter.ask(1)
    scatter.reply(scatter.ask(channel=scatter.responders[0], reply_to=outer), "1", "2", "3")
    assert [element["body"] for element in bodies(scatter.answer())[0]] == [1, 2, 3]


def test_an_answer_can_be_published_again(scatter):
    scatter.ask(timeout=1)
    answer = scatter.answer()
    scatter.channel.publish("", scatter.inbox, answer.body, **answer.properties)
    assert scatter.answer().properties == answer.properties


def test_bad_requests_are_refused(connection, channel, name):
    queue, delayed = channel.queue(exclusive=True), name()
    channel.exchange(delayed, "x-delayed-message", arguments={"x-delayed-type": "fanout"})
    good = {"x-gather": "all"}
    for text, headers, changes in (
            ("invalid value 'al' in header 'x-gather': expected 'all', 'first' or a number", {"x-gather": "al"}, {}),
            ("invalid value '0' in header 'x-gather'", {"x-gather": 0}, {}),
            ("invalid value of type bool in header 'x-gather'", {"x-gather": True}, {}),
            ("invalid value of type void in header 'x-gather'", {"x-gather": Typed("V", b"")}, {}),
            ("header 'x-gather-timeout': expected milliseconds", good | {"x-gather-timeout": "5s"}, {}),
            ("expected min(FIELD) or max(FIELD)", good | {"x-gather-best": "body.rate"}, {}),
            ("needs several replies to compare", {"x-gather": "first", "x-gather-best": "min(a)"}, {}),
            ("unknown header 'x-gather-timout'", good | {"x-gather-timout": 5}, {}),
            ("need the header 'x-gather'", {"x-gather-best": "min(a)"}, {}),
            ("needs the property reply_to", good, {"reply_to": ""}),
            ("fast reply consumer does not exist", good, {"reply_to": DIRECT}),
            ("reply address cannot start a gather", good, {"routing_key": DIRECT + ".x"}),
            (f"the delayed exchange '{delayed}'", good, {"exchange": delayed}),
            ("a gather cannot be delayed", good | {"x-delay": 5}, {})):
        victim = connection.channel()
        victim.publish(**{"exchange": "", "routing_key": queue, "reply_to": queue, "headers": headers} | changes)
        close = victim.wait("channel.close")
        assert close.reply_code == 406 and text in close.reply_text
    assert channel.ready(queue) == 0


def test_permissions_and_the_http_api_with_several_loops(own_broker, connect):
    scatter, api = own_broker()
    address = api.daemon.address
    api.add_user("server", rights={"configure": "^$", "write": r"^amq\.default$", "read": "^$"})
    client = api.add_user("client", "management", {"configure": "^$", "write": "^scatter$", "read": "^$"})
    request = {"routing_key": "", "payload": "q", "payload_encoding": "string",
               "properties": {"reply_to": scatter.inbox, "headers": {"x-gather": 4}}}

    requester = connect(address, user="client", password="s3cret").channel()
    scatter.publish(channel=requester)
    assert "amq.default" in requester.wait("channel.close", condition=lambda it: it.reply_code == 403).reply_text
    assert client.send("POST", "exchanges/%2F/scatter/publish", request)[1]["reason"] == "Access refused."

    api("PUT", "permissions/%2F/client", {"configure": "^$", "write": r"^(scatter|amq\.default)$", "read": "^$"})
    assert client("POST", "exchanges/%2F/scatter/publish", request) == {"routed": True}
    gather = scatter.address()
    stranger = connect(address, vhost="other").channel()
    stranger.publish("", gather, "0")
    scatter.reply(gather[:-1] + ("A" if gather[-1] != "A" else "B"), "0")
    for number in (1, 2, 3):
        connect(address, user="server", password="s3cret").channel().publish("", gather, str(number))
    assert api("POST", "exchanges/%2F/amq.default/publish",
               request | {"routing_key": gather, "payload": "4", "properties": {}}) == {"routed": True}
    assert sorted(bodies(scatter.answer())) == [1, 2, 3, 4]

    client("POST", "exchanges/%2F/scatter/publish", request)
    api("DELETE", "permissions/%2F/client")
    eventually(lambda: figures(api) == {"started": 2, "completed": 1, "abandoned": 1, "late_replies": 2})
    assert scatter.channel.get(scatter.inbox) is None


def test_requesters_on_several_loops_may_go_away(own_broker, connect):
    scatter, api = own_broker()
    kept = scatter.channel.queue("kept", durable=True)
    direct, exclusive, named = (connect(api.daemon.address).channel() for _ in range(3))
    direct.consume(DIRECT, no_ack=True)
    scatter.reply(scatter.ask(channel=direct, reply_to=DIRECT), "1", "2", "3")
    assert bodies(direct.delivery()) == [1, 2, 3]
    addresses = [scatter.ask("first", channel=direct, reply_to=DIRECT),
                 scatter.ask("first", channel=exclusive, reply_to=exclusive.queue(exclusive=True)),
                 scatter.ask("first", channel=named, reply_to="missing"),
                 scatter.ask("first", channel=named, reply_to=kept)]
    assert figures(api)["open"] == 4
    for requester in (direct, exclusive, named):
        requester.connection.drop()
    eventually(lambda: figures(api)["open"] == 2)
    for address in addresses:
        scatter.reply(address, b"answer")
    assert scatter.channel.get_soon(kept).body == b"answer"
    scatter.ask(timeout=1)
    scatter.answer()
    assert figures(api) == {"started": 6, "completed": 3, "timed_out": 1, "abandoned": 2, "late_replies": 2,
                            "dropped_answers": 1}
    assert {key.removeprefix("leveret_"): value for key, value in api.metrics().items() if "_gather" in key} == {
        "gathers_open": 0, "gather_memory_bytes": 0, "gathers_started_total": 6, "gathers_completed_total": 3,
        "gathers_timed_out_total": 1, "gathers_truncated_total": 0, "gathers_abandoned_total": 2,
        "gathers_refused_total": 0, "gather_late_replies_total": 2, "gather_dropped_answers_total": 1}


def test_one_vhost_cannot_use_up_the_gathers_of_another(own_broker, connect):
    _, api = own_broker("  gather_max: 40\n")
    api("PUT", "vhosts/tenant", {})
    api("PUT", "permissions/tenant/guest", EVERYTHING)
    for vhost in ("/", "tenant"):
        channel = connect(api.daemon.address, vhost=vhost).channel()
        channel.queue("requests")
        channel.call("confirm.select")
        outcomes = set()
        for _ in range(40):
            channel.publish("", "requests", reply_to="answers", headers={"x-gather": "all", "x-gather-timeout": LONG})
            outcomes.add(channel.next().name)
        assert outcomes == {"basic.ack", "basic.nack"}


def test_the_limits_hold_for_all_loops_together(own_broker, connect):
    scatter, api = own_broker("  gather_max: 2\n  gather_memory: 64KiB\n")
    confirming, plain = (connect(api.daemon.address).channel() for _ in range(2))
    first, second = scatter.ask(), scatter.ask(channel=confirming)
    scatter.publish(channel=plain)
    assert "limits.gather_max" in plain.wait("channel.close", condition=lambda it: it.reply_code == 406).reply_text
    # The exchange must not remember a request that was refused.
    confirming.exchange("once", "x-message-deduplication", arguments={"x-cache-size": 10})
    confirming.bind(confirming.queue("behind"), "once")
    confirming.call("confirm.select")
    request = {"reply_to": scatter.inbox, "headers": {"x-gather": "all", "x-deduplication-header": "k"}}
    confirming.publish("once", "", **request)
    assert confirming.next().name == "basic.nack"

    scatter.reply(first, "a" * 40000)
    scatter.reply(second, "b" * 40000)
    answer = scatter.answer()
    assert (bodies(answer), summary(answer)) == (["b" * 40000], (3, 1, False))
    scatter.reply(first, "c" * 40000)
    answer = scatter.answer()
    assert (bodies(answer), summary(answer)) == (["a" * 40000], (3, 1, False))
    assert figures(api) == {"started": 2, "truncated": 2, "refused": 2}

    confirming.publish("once", "", **request)
    assert confirming.next().name == "basic.ack"
    address = confirming.get_soon("behind").properties["reply_to"]
    # The broker stops cleanly with an open gather, and has forgotten it after the restart.
    api.daemon.stop()
    api.daemon.start()
    connect(api.daemon.address).channel().publish("", address, b"late")
    eventually(lambda: figures(api) == {"late_replies": 1})
