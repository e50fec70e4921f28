"""Exchange types that choose one destination: x-consistent-hash, x-random, x-local-random, x-modulus-hash."""
import itertools
import os
import signal
import subprocess

import pytest
from amqp_codec import Typed
from daemon import CONFIG, binary

HASH = "x-consistent-hash"
TYPES = [HASH, "x-random", "x-local-random", "x-modulus-hash"]
# RabbitMQ has the other three in plug-ins or versions that it is not compared with.
BETTER = pytest.mark.better
ANY_TYPE = [HASH] + [pytest.param(type_, marks=BETTER) for type_ in TYPES[1:]]
REFUSED = "PRECONDITION_FAILED - "


@pytest.fixture
def name(name, request):
    """Names that are the same in each run, because the hash exchanges choose by the names of their destinations."""
    numbers = itertools.count()

    def make(suffix="x"):
        made = f"wire-{request.node.originalname}-{next(numbers)}-{suffix}"
        name.also(made)
        return made

    make.also = name.also
    return make


def key_for(type_, weight="1"):
    """A binding key that the type takes."""
    return {HASH: weight, "x-local-random": ""}.get(type_, "any key")


def bound(channel, name, type_, weights=("1", "1", "1"), arguments=None, names=(), **options):
    """An exchange with a queue for each weight."""
    exchange = channel.exchange(name("x"), type_, arguments=arguments or {}, **options)
    queues = []
    for number, weight in enumerate(weights):
        queues.append(channel.queue(names[number] if names else name("q"), **options))
        channel.bind(queues[-1], exchange, key_for(type_, weight))
    return exchange, queues


def owners(channel, exchange, queues, messages):
    """Publishes (key, properties) pairs; the queue of each, None for those that are in none."""
    for number, (key, properties) in enumerate(messages):
        channel.publish(exchange, key, b"%d" % number, **properties)
    channel.sync()
    where = [None] * len(messages)
    for queue in queues:
        for body in channel.bodies(queue):
            assert where[int(body)] is None, "a message in two queues"
            where[int(body)] = queue
    return where


def by_keys(count, **properties):
    return [(f"key {number}", properties) for number in range(count)]


@pytest.mark.parametrize("type_", ANY_TYPE)
def test_every_message_is_in_one_queue_and_no_queue_is_left_out(channel, name, type_):
    exchange, queues = bound(channel, name, type_)
    where = owners(channel, exchange, queues, by_keys(600))
    assert all(where)
    for queue in queues:
        assert 100 < where.count(queue) < 300


@pytest.mark.parametrize("type_", [HASH, pytest.param("x-modulus-hash", marks=BETTER)])
def test_a_key_keeps_its_queue(channel, connect, name, type_):
    exchange, queues = bound(channel, name, type_)
    first = owners(channel, exchange, queues, by_keys(50))
    assert owners(channel, exchange, queues, by_keys(50)) == first
    assert owners(connect().channel(), exchange, queues, by_keys(50, headers={"a": 1}, message_id="m")) == first


@BETTER
@pytest.mark.parametrize("type_", ["x-random", "x-local-random"])
def test_chance_decides_anew_for_every_message(channel, name, type_):
    exchange, queues = bound(channel, name, type_)
    where = owners(channel, exchange, queues, [("the same key", {})] * 600)
    for queue in queues:
        assert 100 < where.count(queue) < 300


def test_load_follows_the_weights(channel, name):
    exchange, queues = bound(channel, name, HASH, ("1", "3"))
    where = owners(channel, exchange, queues, by_keys(4000))
    assert 900 < where.count(queues[0]) < 1100


@BETTER
def test_a_new_queue_takes_only_its_share_and_gives_it_back(channel, name):
    # RabbitMQ moves more when a queue goes that was not bound last. So does Leveret if two of the queues are in one of
    # its 256 groups, which their names decide: these are not.
    names = [f"wire-hash-share-{number}" for number in range(6)]
    for fixed in names:
        name.also(fixed)
    exchange, queues = bound(channel, name, HASH, ["2"] * 5, names=names)
    before = owners(channel, exchange, queues, by_keys(1000))
    new = channel.queue(names[5])
    channel.bind(new, exchange, "2")
    after = owners(channel, exchange, queues + [new], by_keys(1000))
    assert all(now in (was, new) for was, now in zip(before, after))
    assert 110 < after.count(new) < 230
    channel.unbind(new, exchange, "2")
    assert owners(channel, exchange, queues, by_keys(1000)) == before
    channel.call("queue.delete", queue=queues[2])
    after = owners(channel, exchange, queues[:2] + queues[3:], by_keys(1000))
    assert all(was == queues[2] or now == was for was, now in zip(before, after))


def test_the_first_binding_of_a_queue_counts(channel, name):
    exchange, queues = bound(channel, name, HASH, ("1", "1"))
    before = owners(channel, exchange, queues, by_keys(500))
    channel.bind(queues[0], exchange, "9")
    assert owners(channel, exchange, queues, by_keys(500)) == before


@BETTER
def test_a_queue_stays_reachable_until_its_last_binding_is_gone(channel, name):
    exchange, queues = bound(channel, name, HASH, ("1", "1"))
    channel.bind(queues[0], exchange, "3")
    channel.unbind(queues[0], exchange, "1")
    assert 400 < owners(channel, exchange, queues, by_keys(600)).count(queues[0]) < 500
    channel.unbind(queues[0], exchange, "3")
    assert set(owners(channel, exchange, queues, by_keys(100))) == {queues[1]}


def hashed_by(channel, name, arguments, make):
    """Checks that a part of the message decides, whatever its key. make(n): properties of the n-th value."""
    exchange, queues = bound(channel, name, HASH, ["2"] * 4, arguments)
    where = owners(channel, exchange, queues, [("a", make(n)) for n in range(400)])
    assert min(where.count(queue) for queue in queues) > 50
    assert owners(channel, exchange, queues, [(f"key {n}", make(n)) for n in range(400)]) == where
    without = owners(channel, exchange, queues, by_keys(50))
    assert len(set(without)) == 1 and all(without)


def test_a_header_can_be_hashed(channel, name):
    hashed_by(channel, name, {"hash-header": "user"}, lambda n: {"headers": {"other": 1, "user": f"u{n}"}})


@pytest.mark.parametrize("property_", ["correlation_id", "message_id"])
def test_a_text_property_can_be_hashed(channel, name, property_):
    hashed_by(channel, name, {"hash-property": property_}, lambda n: {property_: f"id {n}", "app_id": "a"})


def test_the_timestamp_can_be_hashed(channel, name):
    hashed_by(channel, name, {"hash-property": "timestamp"}, lambda n: {"timestamp": 1700000000 + n})


def test_header_values_that_are_no_text_can_be_hashed(channel, name):
    values = [5, Typed("l", b"\x00" * 7 + b"\x05"), True, None, [1, "a"], {"k": "v"}, Typed("d", b"\x3f" + b"\x00" * 7)]
    exchange, queues = bound(channel, name, HASH, arguments={"hash-header": "h"})
    messages = [("", {"headers": {"h": value}}) for value in values]
    first = owners(channel, exchange, queues, messages)
    assert all(first)
    assert owners(channel, exchange, queues, messages) == first


def test_the_header_of_a_dead_letter_is_hashed(channel, name):
    exchange, queues = bound(channel, name, HASH, ["1"] * 3, {"hash-header": "user"})
    messages = [("k", {"headers": {"user": f"u{n}"}}) for n in range(30)]
    direct = owners(channel, exchange, queues, messages)
    source = channel.queue(name("source"), arguments={"x-dead-letter-exchange": exchange, "x-message-ttl": 0})
    dead = owners(channel, "", queues, [(source, properties) for _, properties in messages])
    assert dead == direct


def test_a_property_of_a_dead_letter_is_hashed(channel, name):
    exchange, queues = bound(channel, name, HASH, ["1"] * 3, {"hash-property": "message_id"})
    messages = [("k", {"message_id": f"m{n}"}) for n in range(30)]
    direct = owners(channel, exchange, queues, messages)
    source = channel.queue(name("source"), arguments={"x-dead-letter-exchange": exchange, "x-message-ttl": 0})
    for (_, properties), owner in zip(messages, direct, strict=True):
        channel.publish("", source, **properties)
        assert channel.get_soon(owner).properties["message_id"] == properties["message_id"]
    assert not any(channel.ready(queue) for queue in queues)


@pytest.mark.parametrize("key,text", [
    ("foo", 'The binding key must be an integer: <<"foo">>'),
    ("", "The binding key must be an integer: <<>>"),
    ("1.5", 'The binding key must be an integer: <<"1.5">>'),
    (" 1", 'The binding key must be an integer: <<" 1">>'),
    ("0", "The binding key must be greater than 0"),
    ("-3", "The binding key must be greater than 0"),
    pytest.param("99999999999", "The binding key must not be greater than 4294967295", marks=BETTER),
])
def test_a_weight_is_an_integer_from_one_on(channel, connect, name, key, text):
    exchange, queues = bound(channel, name, HASH, ("+1",))
    channel.refused("queue.bind", 406, REFUSED + text, queue=queues[0], exchange=exchange, routing_key=key)
    channel = connect().channel()
    other = channel.exchange(name("other"), "fanout")
    channel.refused("exchange.bind", 406, REFUSED + text, destination=other, source=exchange, routing_key=key)
    # A binding that cannot be is none: taking it away is fine.
    connect().channel().unbind(queues[0], exchange, key)


@pytest.mark.parametrize("arguments,text", [
    ({"hash-header": "h", "hash-property": "message_id"}, "hash-header and hash-property are mutually exclusive"),
    ({"hash-header": "h", "hash-property": "app_id"}, "hash-header and hash-property are mutually exclusive"),
    ({"hash-property": "app_id"}, "Unsupported property: app_id"),
    ({"hash-property": ""}, "Unsupported property: "),
])
def test_bad_arguments_are_refused_at_declare(channel, connect, name, arguments, text):
    exchange = name("x")
    channel.refused("exchange.declare", 406, REFUSED + text, exchange=exchange, type=HASH, arguments=arguments)
    assert not connect().channel().exists("exchange", exchange)


@BETTER
@pytest.mark.parametrize("key", ["hash-header", "hash-property"])
def test_arguments_that_are_no_text_are_refused_at_declare(channel, name, key):
    # RabbitMQ: 541.
    exchange = name("x")
    channel.refused("exchange.declare", 406, f"{REFUSED}invalid type 'signedint' for arg '{key}' in exchange "
                    f"'{exchange}' in vhost '/'", exchange=exchange, type=HASH, arguments={key: 5})


def test_a_redeclaration_is_compared_by_type_and_not_by_hash_arguments(channel, name):
    exchange = channel.exchange(name("x"), HASH, arguments={"hash-header": "a"})
    for arguments in ({"hash-header": "a"}, {"hash-header": "b"}, {}):
        channel.exchange(exchange, HASH, arguments=arguments)
    channel.refused("exchange.declare", 406, f"{REFUSED}inequivalent arg 'type' for exchange '{exchange}' in vhost "
                    f"'/': received 'direct' but current is ''{HASH}''", exchange=exchange, type="direct")


@BETTER
def test_x_local_random_takes_empty_keys_and_classic_queues_only(connect, name):
    exchange = connect().channel().exchange(name("x"), "x-local-random")

    def refused(text, destination, kind="queue", key=""):
        to = {"queue": destination, "exchange": exchange} if kind == "queue" else {
            "destination": destination, "source": exchange}
        connect().channel().refused(f"{kind}.bind", 406, REFUSED + text, routing_key=key, **to)

    classic = connect().channel().queue(name("classic"))
    quorum = connect().channel().queue(name("quorum"), durable=True, arguments={"x-queue-type": "quorum"})
    refused("Non empty binding 'k' key not permitted", classic, key="k")
    refused("Queue type rabbit_quorum_queue not valid for this exchange type", quorum)
    refused("Destination not found", connect().channel().exchange(name("y")), "exchange")
    connect().channel().refused("queue.bind", 404, queue=name("nobody"), exchange=exchange, routing_key="")
    connect().channel().bind(classic, exchange)


@pytest.mark.parametrize("type_", ["X-Random", "x-consistent"])
def test_an_unknown_type_is_refused(connect, name, type_):
    connection = connect()
    connection.channel().send("exchange.declare", exchange=name("x"), type=type_)
    connection.closed_with(503, f"COMMAND_INVALID - unknown exchange type '{type_}'", "exchange.declare")


@pytest.mark.parametrize("type_", ANY_TYPE)
def test_the_alternate_exchange_gets_what_nothing_is_bound_for(channel, name, type_):
    alternate, lost = channel.exchange(name("ae"), "fanout"), channel.queue(name("lost"))
    channel.bind(lost, alternate)
    exchange = channel.exchange(name("x"), type_, arguments={"alternate-exchange": alternate})
    queue = channel.queue(name("q"))
    assert owners(channel, exchange, [queue, lost], by_keys(5)) == [lost] * 5
    channel.bind(queue, exchange, key_for(type_))
    assert owners(channel, exchange, [queue, lost], by_keys(5)) == [queue] * 5
    channel.unbind(queue, exchange, key_for(type_))
    assert owners(channel, exchange, [queue, lost], by_keys(5)) == [lost] * 5


@pytest.mark.parametrize("type_", ANY_TYPE)
def test_a_message_that_nothing_is_bound_for_is_returned(channel, name, type_):
    exchange = channel.exchange(name("x"), type_)
    channel.publish(exchange, "1", b"m", mandatory=True)
    assert channel.wait("basic.return").reply_code == 312


@pytest.mark.parametrize("type_", [HASH] + [pytest.param(t, marks=BETTER) for t in ("x-random", "x-modulus-hash")])
def test_exchanges_are_destinations(channel, name, type_):
    exchange = channel.exchange(name("x"), type_)
    groups = []
    for _ in range(2):
        fanout = channel.exchange(name("f"), "fanout")
        channel.bind_exchange(fanout, exchange, key_for(type_))
        groups.append([channel.queue(name("q")) for _ in range(2)])
        for queue in groups[-1]:
            channel.bind(queue, fanout)
    for key, _ in by_keys(200):
        channel.publish(exchange, key, b"m")
    channel.sync()
    counts = [[channel.ready(queue) for queue in group] for group in groups]
    assert counts[0][0] + counts[1][0] == 200 and min(counts[0][0], counts[1][0]) > 40
    assert all(a == b for a, b in counts)


@pytest.mark.parametrize("type_", ANY_TYPE)
def test_a_queue_reached_through_another_exchange_gets_one_copy(channel, name, type_):
    exchange, queues = bound(channel, name, type_)
    fanout = channel.exchange(name("f"), "fanout")
    channel.bind_exchange(exchange, fanout)
    channel.bind(queues[0], fanout)
    for key, _ in by_keys(90):
        channel.publish(fanout, key, b"m")
    channel.sync()
    counts = [channel.ready(queue) for queue in queues]
    assert counts[0] == 90 and 20 < counts[1] + counts[2] < 90


def test_messages_of_one_channel_keep_their_order_in_each_queue(channel, name):
    exchange, queues = bound(channel, name, HASH, ["3"] * 3)
    for number in range(300):
        channel.publish(exchange, f"k{number % 7}", b"%d" % number)
    channel.sync()
    for queue in queues:
        bodies = [int(body) for body in channel.bodies(queue)]
        assert bodies == sorted(bodies)


def restart(daemon, connections, number):
    for connection in connections:
        connection.close()
    daemon.process.send_signal(number)
    daemon.process.wait(20)
    daemon.start()


@BETTER
@pytest.mark.parametrize("end", [signal.SIGTERM, signal.SIGKILL])
@pytest.mark.parametrize("arguments", [{}, {"hash-header": "user"}])
@pytest.mark.parametrize("type_", [HASH, "x-modulus-hash"])
def test_keys_keep_their_queues_over_a_restart(start_daemon, connect, type_, arguments, end):
    daemon = start_daemon()
    connection = connect(daemon.address)
    channel = connection.channel()
    queues = [f"q{number}" for number in (3, 1, 4, 2, 0)]
    channel.exchange("x", type_, durable=True, arguments=arguments)
    for queue in queues:
        channel.queue(queue, durable=True)
        channel.bind(queue, "x", key_for(type_, "2"))
    channel.unbind("q4", "x", key_for(type_, "2"))
    messages = [(f"key {n}", {"headers": {"user": f"u{n}"}}) for n in range(200)]
    before = owners(channel, "x", queues, messages)
    restart(daemon, [connection], end)
    channel = connect(daemon.address).channel()
    assert owners(channel, "x", queues, messages) == before
    assert set(before) == {"q0", "q1", "q2", "q3"}


@BETTER
@pytest.mark.parametrize("type_", ["x-random", "x-local-random"])
def test_random_exchanges_outlive_a_restart(start_daemon, connect, type_):
    daemon = start_daemon()
    connection = connect(daemon.address)
    channel = connection.channel()
    channel.exchange("x", type_, durable=True)
    for queue in ("a", "b"):
        channel.queue(queue, durable=True)
        channel.bind(queue, "x", key_for(type_))
    restart(daemon, [connection], signal.SIGTERM)
    channel = connect(daemon.address).channel()
    channel.exchange("x", type_, durable=True)
    where = owners(channel, "x", ["a", "b"], by_keys(100))
    assert where.count("a") + where.count("b") == 100 and len(set(where)) == 2


DECLARED = """
exchanges:
  - {name: hashed, type: x-consistent-hash, arguments: {hash-header: user}}
  - {name: random, type: x-random}
  - {name: local, type: x-local-random}
  - {name: modulus, type: x-modulus-hash}
queues:
  - {name: a}
  - {name: b}
bindings:
  - {source: hashed, destination: a, routing_key: "1"}
  - {source: hashed, destination: b, routing_key: "1"}
  - {source: random, destination: a}
  - {source: random, destination: b}
  - {source: local, destination: a}
  - {source: local, destination: b}
  - {source: modulus, destination: a}
  - {source: modulus, destination: b}
"""


@BETTER
def test_the_configuration_declares_exchanges_of_these_types(start_daemon, connect):
    daemon = start_daemon(CONFIG[:CONFIG.index("exchanges:")] + DECLARED)
    channel = connect(daemon.address).channel()
    channel.exchange("hashed", HASH, durable=True)
    for exchange in ("hashed", "random", "local", "modulus"):
        messages = [(f"key {n}", {"headers": {"user": f"u{n}"}}) for n in range(100)]
        where = owners(channel, exchange, ["a", "b"], messages)
        assert all(where) and len(set(where)) == 2, exchange


@BETTER
@pytest.mark.parametrize("text,message", [
    ("exchanges: [{name: x, type: x-consistent-hash, arguments: {hash-property: app_id}}]",
     "Unsupported property: app_id"),
    ("exchanges: [{name: x, type: x-consistent-hash}]\nqueues: [{name: q}]\nbindings: [{source: x, destination: q}]",
     "The binding key must be an integer: ''"),
    ("exchanges: [{name: x, type: x-nothing}]", "got 'x-nothing'"),
])
def test_the_configuration_is_checked(tmp_path, configured, text, message):
    file = tmp_path / "leveret.yaml"
    file.write_text(text)
    check = subprocess.run([binary(), "--check-config", "--config", str(file)], capture_output=True, text=True,
                           env=os.environ, check=False)
    assert check.returncode == 1 and message in check.stdout + check.stderr
