"""x-routing-slip: a publish advances the slip, and a retry does not."""
import pytest
from management import QUICK_HASHES, Api

pytestmark = pytest.mark.better

SLIP = "x-routing-slip"
DONE = "x-routing-slip-done"


@pytest.fixture
def build(channel, name):
    """Returns a function that declares a slip exchange with a queue for each of the keys a, b and end."""
    def declare(arguments=None, dead_letters_to=None, type_=SLIP):
        exchange = channel.exchange(name(), type_, arguments=arguments or {})
        queues = {}
        for key in ("a", "b", "end"):
            queues[key] = channel.queue(name(), arguments={"x-dead-letter-exchange": dead_letters_to or exchange})
            channel.bind(queues[key], exchange, key)
        return exchange, queues
    return declare


def headers_in(channel, queue):
    return channel.get_soon(queue).properties["headers"]


def slip_of(message):
    return message.properties["headers"][SLIP], message.properties["headers"][DONE]


def test_workers_pass_a_message_along_its_slip(channel, build):
    exchange, queues = build()
    for _ in range(2):
        headers = {SLIP: ["b", "a", "b"], "other": 1}
        for step, left, done in (("b", ["a", "b"], ["b"]), ("a", ["b"], ["b", "a"]), ("b", [], ["b", "a", "b"]),
                                 ("end", [], ["b", "a", "b"])):
            channel.publish(exchange, "end", "body", headers=headers, priority=3)
            message = channel.get_soon(queues[step])
            headers = message.properties["headers"]
            assert headers == {SLIP: left, DONE: done, "other": 1}
            assert (message.routing_key, message.body, message.properties["priority"]) == ("end", b"body", 3)


def test_equal_publishes_and_cached_routes_do_not_bypass_the_slip(channel, build):
    exchange, queues = build()
    for headers in (None, {SLIP: ["a"]}, {SLIP: ["b"]}, {SLIP: None}):
        for _ in range(5):
            channel.publish(exchange, "end", **({"headers": headers} if headers else {}))
    assert [channel.ready(queue) for queue in queues.values()] == [5, 5, 10]
    assert [headers_in(channel, queues["a"]) for _ in range(5)] == [{SLIP: [], DONE: ["a"]}] * 5


@pytest.mark.parametrize("way", ["directly", "through a queue", "through a delayed exchange"])
def test_a_dead_letter_repeats_its_step(channel, name, build, way):
    wait = None
    if way == "through a queue":
        wait = channel.exchange(name(), "fanout")
    elif way == "through a delayed exchange":
        wait = channel.exchange(name(), "x-delayed-message", arguments={"x-delayed-type": "fanout"})
    exchange, queues = build(dead_letters_to=wait)
    if way == "through a queue":
        channel.bind(channel.queue(name(), arguments={"x-message-ttl": 0, "x-dead-letter-exchange": exchange}), wait)
    elif wait:
        channel.bind_exchange(exchange, wait)
    headers = {SLIP: ["a", "b"]}
    for step, slip in (("a", (["b"], ["a"])), ("b", ([], ["a", "b"])), ("end", ([], ["a", "b"]))):
        channel.publish(exchange, "end", headers={**headers, "x-delay": 1})
        for _ in range(2):
            channel.reject(channel.get_soon(queues[step], no_ack=False).delivery_tag, requeue=False)
        message = channel.get_soon(queues[step])
        headers = message.properties["headers"]
        assert slip_of(message) == slip
        assert "x-routing-slip-retry" not in headers
    assert [channel.ready(queue) for queue in queues.values()] == [0, 0, 0]


def test_a_step_without_a_queue_leaves_the_slip_unchanged(channel, name, build):
    headers = {SLIP: ["unknown", "a"]}
    exchange, _ = build()
    channel.publish(exchange, "end", mandatory=True, headers=headers)
    assert channel.wait("basic.return").properties["headers"] == headers
    channel.bind_exchange(channel.exchange(name(), "fanout"), exchange, "unknown")
    channel.publish(exchange, "end", mandatory=True, headers=headers)
    assert channel.wait("basic.return").properties["headers"] == headers

    alternate, lost = channel.exchange(name(), "fanout"), channel.queue(name())
    channel.bind(lost, alternate)
    exchange, _ = build({"alternate-exchange": alternate})
    channel.publish(exchange, "end", headers=headers)
    assert headers_in(channel, lost) == headers


def test_a_publish_advances_once_through_any_number_of_exchanges(channel, name, build):
    (first, near), (second, far) = build(), build()
    channel.bind_exchange(second, first, "a")
    front = channel.exchange(name(), "direct", arguments={"alternate-exchange": first})
    channel.publish(front, "end", headers={SLIP: ["a", "b"]})
    assert headers_in(channel, near["a"]) == headers_in(channel, far["a"]) == {SLIP: ["b"], DONE: ["a"]}
    assert channel.ready(far["b"]) == 0


def test_extra_keys_get_copies_but_take_no_step(channel, build):
    exchange, queues = build()
    channel.publish(exchange, "", headers={SLIP: ["a"], "BCC": ["b"], "x-require-all": True})
    assert slip_of(channel.get_soon(queues["a"])) == slip_of(channel.get_soon(queues["b"])) == ([], ["a"])
    channel.publish(exchange, "", headers={SLIP: ["unknown"], "BCC": ["b"]})
    assert headers_in(channel, queues["b"]) == {SLIP: ["unknown"]}
    for step, copy in (("a", "unknown"), ("unknown", "b")):
        channel.publish(exchange, "", mandatory=True, headers={SLIP: [step], "CC": [copy], "x-require-all": True})
        assert channel.wait("basic.return").properties["headers"][SLIP] == [step]


def test_a_transaction_advances_at_the_commit(connection, channel, build):
    exchange, queues = build()
    channel.call("tx.select")
    for step in ("a", "b"):
        channel.publish(exchange, "end", mandatory=True, headers={SLIP: [step]})
    channel.sync()
    connection.channel().call("queue.delete", queue=queues["b"])
    channel.call("tx.commit")
    assert headers_in(channel, queues["a"]) == {SLIP: [], DONE: ["a"]}
    assert channel.wait("basic.return").properties["headers"] == {SLIP: ["b"]}


def test_a_delayed_publish_advances_once(channel, build):
    exchange, queues = build({"x-delayed-type": SLIP}, type_="x-delayed-message")
    channel.publish(exchange, "end", mandatory=True, headers={SLIP: ["a", "b"], "x-delay": 1})
    assert slip_of(channel.get_soon(queues["a"])) == (["b"], ["a"])


@pytest.mark.parametrize("headers", [{SLIP: "a,b"}, {SLIP: ["a", 1]}, {DONE: "a"}])
def test_a_malformed_slip_is_refused_or_unroutable(channel, name, build, headers):
    exchange, _ = build()
    front = channel.exchange(name(), "fanout")
    channel.bind_exchange(exchange, front)
    channel.publish(front, "end", mandatory=True, headers=headers)
    assert channel.wait("basic.return").properties["headers"] == headers
    channel.publish(exchange, "end", headers=headers)
    close = channel.closed_with(406, method="basic.publish")
    assert f"invalid header '{next(iter(headers))}'" in close.reply_text


def test_the_api_tests_and_publishes_a_slip(start_daemon, connect):
    api = Api(start_daemon(QUICK_HASHES + """
exchanges: [{name: steps, type: x-routing-slip}]
queues: [{name: a, arguments: {x-dead-letter-exchange: steps}}, b]
bindings: [{source: steps, destination: a, routing_key: a}, {source: steps, destination: b, routing_key: b}]
"""))
    headers = {SLIP: ["a", "b"], DONE: ["b"]}
    route = api("POST", "route", {"exchange": "steps", "routing_key": "b", "headers": headers})
    assert [(queue["name"], queue["dead_letters"]["queues"]) for queue in route["queues"]] == [("a", ["a"])]
    [step] = route["steps"]
    assert (route["advances_slip"], step["slip"]) == (True, {"key": "a", "is_empty": False})
    assert [[one["destination"] for one in step[kind]] for kind in ("taken", "near_misses")] == [["a"], ["b"]]
    assert api.send("POST", "route", {"exchange": "steps", "headers": {SLIP: "a"}})[0] == 400

    api("POST", "exchanges/%2F/steps/publish",
        {"routing_key": "b", "payload": "", "payload_encoding": "string",
         "properties": {"delivery_mode": 2, "headers": headers}})
    assert slip_of(connect(api.daemon.address).channel().get_soon("a")) == (["b"], ["b", "a"])


def work_on(channel, queue, exchange, key=None):
    message = channel.get_soon(queue)
    channel.publish(exchange, key or message.routing_key, headers=message.properties["headers"])


def reject_in(channel, queue):
    channel.reject(channel.get_soon(queue, no_ack=False).delivery_tag, requeue=False)


def dead_letters(exchange, key):
    return {"x-dead-letter-exchange": exchange, "x-dead-letter-routing-key": key}


@pytest.mark.parametrize("through_slip", [False, True])
@pytest.mark.parametrize("later_steps", [[], ["a"]])
@pytest.mark.parametrize("redirect", [None, "b"])
def test_a_dead_letter_key_does_not_replace_the_destination(channel, name, build, through_slip, later_steps, redirect):
    (exchange, queues), step, wait = build(), name(), name()
    channel.queue(wait, arguments={"x-message-ttl": 0} | dead_letters(exchange if through_slip else "", step))
    channel.bind(channel.queue(step, arguments=dead_letters("", wait)), exchange, step)
    channel.publish(exchange, "end", headers={SLIP: [step, *later_steps]})
    for _ in range(2):
        reject_in(channel, step)
    work_on(channel, step, exchange, redirect)
    for later in later_steps:
        work_on(channel, queues[later], exchange)
    result = channel.get_soon(queues[redirect or "end"])
    assert result.routing_key == (redirect or "end")
    assert {header for header in result.properties["headers"] if header.startswith(SLIP)} == {SLIP, DONE}
    assert channel.ready(step) == 0


def test_a_retry_at_the_destination_repeats_no_step(channel, name, build):
    exchange, queues = build()
    last = channel.queue(name(), arguments=dead_letters(exchange, "retry"))
    channel.bind(last, exchange, "last")
    channel.publish(exchange, "last", headers={SLIP: ["a"]})
    work_on(channel, queues["a"], exchange)
    reject_in(channel, last)
    assert slip_of(channel.get_soon(last)) == ([], ["a"])


def test_another_exchange_routes_to_the_destination_but_keeps_the_published_key(channel, name, build):
    (exchange, queues), front = build(), channel.exchange(name(), "topic")
    channel.bind_exchange(exchange, front, "#")
    channel.publish(front, "a", headers={f"{SLIP}-destination": "end", f"{SLIP}-dead-letter-key": "a"})
    assert channel.get_soon(queues["end"]).routing_key == "a"


@pytest.mark.parametrize("headers", [{SLIP: ["a"]}, {SLIP: [], DONE: ["a"]}], ids=["start", "retry"])
def test_a_message_published_to_a_waiting_queue_runs_its_step_once(channel, name, build, headers):
    exchange, queues = build()
    wait = channel.queue(name(), arguments={"x-message-ttl": 0} | dead_letters(exchange, "end"))
    channel.publish("", wait, headers=headers)
    work_on(channel, queues["a"], exchange)
    assert slip_of(channel.get_soon(queues["end"])) == ([], ["a"])


def test_a_replayed_message_starts_its_slip(channel, name, build):
    (exchange, queues), history = build(), channel.exchange(name(), "x-recent-history")
    channel.publish(history, "end", headers={SLIP: ["a"]})
    channel.bind_exchange(exchange, history)
    assert slip_of(channel.get_soon(queues["a"])) == ([], ["a"])


def test_the_dead_letter_of_a_copy_repeats_no_step(channel, build):
    exchange, queues = build()
    channel.publish(exchange, "end", headers={SLIP: ["a"], "CC": ["b"]})
    reject_in(channel, queues["b"])
    channel.get_soon(queues["b"])
    assert channel.ready(queues["a"]) == 1


def test_a_dead_letter_from_the_alternate_exchange_goes_on_with_the_next_step(channel, name, build):
    alternate = channel.exchange(name(), "fanout")
    exchange, queues = build({"alternate-exchange": alternate})
    parked = channel.queue(name(), arguments={"x-dead-letter-exchange": exchange})
    channel.bind(parked, alternate)
    channel.publish(exchange, "end", headers={SLIP: ["late"], DONE: ["a"]})
    channel.bind(queues["b"], exchange, "late")
    reject_in(channel, parked)
    assert slip_of(channel.get_soon(queues["b"])) == ([], ["a", "late"])
