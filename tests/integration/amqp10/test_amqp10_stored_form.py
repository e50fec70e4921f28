"""Between AMQP 1.0 clients, the bare message and the footer arrive byte for byte, whatever the broker does between."""
import json
import subprocess
import uuid

import pytest
from amqp10_wire import ACCEPTED, bare, encode, exchange_address, queue_address, section, symbol_keys
from daemon import Daemon, binary
from management import QUICK_HASHES, Api, eventually
from proton import symbol, timestamp, uint, ulong

FOOTER = section("footer", {symbol("x-hash"): b"\xff"})
PROPERTIES = section("properties", [ulong(7), b"guest", "to", "subject", "/queues/a%20b", uuid.UUID(int=1)])
APPLICATION = section("application_properties", {"z": symbol("s"), "x-own": timestamp(1234), "k" * 300: 1})
SAMPLES = [
    PROPERTIES + APPLICATION + b"\0Su\xb0\0\0\0\1a" + FOOTER,
    PROPERTIES + section("data", b"a") + section("data", b"") + section("data", bytes(300)) + FOOTER,
    APPLICATION + section("value", {"a": [1, 2]}) + FOOTER,
    section("sequence", [1]) + section("sequence", ["b"]),
    b"\0" + encode(symbol("amqp:data:binary")) + b"\xa0\0",
    PROPERTIES + section("data", bytes(range(256)) * 600) + FOOTER,
    section("application_properties", {"large": "l" * 200_000}) + section("data", b"a"),
]
TYPED = {"x-symbol": symbol("s"), "x-time": timestamp(1234), "x-id": uuid.UUID(int=2), "x-number": ulong(2**63)}
FROM_START = {"filters": {"rabbitmq:stream-offset-spec": "first"}}


def send(client, address, annotations=None, ttl=None, samples=SAMPLES):
    start = section("header", [True, None, ttl])
    start += section("message_annotations", symbol_keys(TYPED | (annotations or {})))
    link = client.sender(address)
    for sent in [link.post(raw=start + sample) for sample in samples]:
        assert sent.outcome() == ACCEPTED


def take(link, samples=SAMPLES):
    received = link.flow(len(samples)).take(len(samples))
    assert sorted(bare(it.raw) for it in received) == sorted(samples)
    for it in received:
        assert {key: encode(it.annotations[key]) for key in TYPED} == {key: encode(TYPED[key]) for key in TYPED}
        assert "x-own" not in it.annotations and it.message.durable
    return received


def dead_letters_to(queue):
    return {"x-dead-letter-exchange": "", "x-dead-letter-routing-key": queue}


@pytest.mark.parametrize("arguments", [
    {}, {"x-queue-type": "quorum"}, {"x-max-priority": 5}, {"x-delayed-retry-type": "all", "x-delayed-retry-min": 1}])
def test_a_redelivery_has_the_same_bytes(channel, connect10, name, arguments):
    client, address = connect10(), queue_address(channel.queue(name(), durable=True, arguments=arguments))
    send(client, address)
    link = client.receiver(address)
    for it in take(link):
        it.modify(failed=True, annotations={"x-opt-note": symbol("n")})
    for it in take(link):
        assert type(it.annotations["x-opt-note"]) is symbol and "x-leveret-retry-at" not in it.annotations


def test_deaths_are_annotations_and_go_on_counting_after_a_new_publish(channel, connect10, name):
    client, dead = connect10(), channel.queue(name())
    queue = channel.queue(name(), arguments=dead_letters_to(dead))
    link, history = client.receiver(queue_address(dead)), {}
    for count in (1, 2):
        send(client, queue_address(queue), history, ttl=uint(1))
        last = take(link)[-1]
        [death] = last.annotations["x-opt-deaths"]
        assert (death["queue"], death["reason"], death["count"], death["ttl"]) == (queue, "expired", count, 1)
        assert [type(death[key]) for key in ("reason", "count", "ttl", "last-time")] == [symbol, ulong, uint, timestamp]
        assert list(death["routing-keys"]) == [queue] and last.annotations["x-routing-key"] == dead
        assert last.message.ttl == 0 and "x-death" not in last.annotations
        history = {"x-opt-deaths": [death | {"first-time": timestamp(1000)}], "x-routing-key": "stale"}
    assert death["last-time"] > death["first-time"] == 1000


@pytest.mark.parametrize("kind, arguments, sent, arrived", [
    ("x-delayed-message", {"x-delayed-type": "direct"}, {"x-delay": 1}, {"x-delay": -1}),
    ("x-routing-slip", {}, {"x-routing-slip": ["k", "b"]}, {"x-routing-slip": ["b"], "x-routing-slip-done": ["k"]})])
def test_exchanges_change_only_annotations(channel, connect10, name, kind, arguments, sent, arrived):
    client, queue, exchange = connect10(), channel.queue(name()), channel.exchange(name(), kind, arguments=arguments)
    channel.bind(queue, exchange, "k")
    send(client, exchange_address(exchange, "k"), sent)
    for it in take(client.receiver(queue_address(queue))):
        assert {key: it.annotations[key] for key in arrived} == arrived


def test_a_gather_replaces_the_reply_address_and_reads_string_bodies(channel, connect10, name):
    client = connect10()
    requests, answers = (client.receiver(queue_address(channel.queue(name())), 5) for _ in range(2))

    def gather(how):
        client.sender(requests.address).send(subject="s", reply_to=answers.address, correlation_id=ulong(7),
                                             annotations={"x-gather": how, "x-gather-timeout": 600_000})
        request = requests.receive()
        assert request.message.subject == "s" and "x-gather" not in request.annotations
        reply = section("properties", [None, None, request.message.reply_to, "re", None, ulong(7)])
        reply += section("value", '{"rate": 3}') + FOOTER
        assert client.sender().send(raw=reply) == ACCEPTED
        return reply, answers.receive()

    reply, answer = gather("first")
    assert bare(answer.raw) == reply and answer.annotations["x-gather-complete"]
    assert [it["body"] for it in json.loads(gather("all")[1].body)] == [{"rate": 3}]


def test_the_api_restores_and_moves_them_but_never_with_a_foreign_user_id(start_daemon, connect, connect10):
    api = Api(start_daemon(QUICK_HASHES + "discarded: true\n"))
    channel, client = connect(api.daemon.address).channel(), connect10(api.daemon.address)
    for queue in "abc":
        channel.queue(queue, durable=True)
    send(client, "/queues/a")
    for it in take(client.receiver("/queues/a")):
        it.reject()
    channel.await_ready("leveret.discarded", len(SAMPLES))
    api("POST", "queues/%2F/leveret.discarded/redrive", {"count": 100})
    api("POST", "queues/%2F/a/copy", {"count": 100, "destination": "b"})
    assert "x-discard-reason" not in take(client.receiver("/queues/b"))[0].annotations
    api.add_user("other", "management")("POST", "queues/%2F/a/move", {"count": 100, "destination": "c"})
    moved = [it.message for it in client.receiver("/queues/c", 100).take(len(SAMPLES))]
    assert not any(it.user_id for it in moved)
    assert {(it.id, it.correlation_id) for it in moved if it.subject} == {(7, uuid.UUID(int=1))}


@pytest.mark.slow
def test_pages_streams_restarts_and_backups_keep_the_bytes(start_daemon, connect, connect10, tmp_path):
    def run(program, *words):
        subprocess.run([binary().with_name(program), *words], timeout=120, check=True)

    def check(daemon):
        with connect10(daemon.address) as reader:
            for queue in ("classic", "quorum"):
                take(reader.receiver(queue_address(queue)), many)
            log = take(reader.receiver("/queues/stream", **FROM_START), many)
            assert [it.annotations["x-stream-offset"] for it in log] == list(range(len(many)))
            take(reader.receiver("/queues/compacted", **FROM_START), SAMPLES[:1])

    api, many = Api(start_daemon(QUICK_HASHES + "limits: {paging_budget: 1MiB}\n")), SAMPLES * 12
    channel = connect(api.daemon.address).channel()
    for kind in ("classic", "quorum", "stream"):
        channel.bind(channel.queue(kind, durable=True, arguments={"x-queue-type": kind}), "amq.fanout")
    channel.queue("compacted", durable=True, arguments={
        "x-queue-type": "stream", "x-stream-max-segment-size-bytes": 4096, "x-stream-key-ttl": "1s",
        "x-stream-key-header": "x-key"})
    with connect10(api.daemon.address) as client:
        send(client, "/queues/compacted", {"x-key": "once"}, samples=SAMPLES[:1])
        send(client, "/queues/compacted", {"x-key": "often"}, samples=SAMPLES[1:2] * 50)
        send(client, "/exchanges/amq.fanout", samples=many)
    eventually(lambda: api("GET", "queues/%2F/classic")["messages_paged_out"] > 0)
    eventually(lambda: 0 < api("GET", "queues/%2F/compacted")["messages"] < 51)
    run("leveretctl", "--data-dir", api.daemon.data, "backup", tmp_path / "archive")
    api.kill_and_start()
    check(api.daemon)
    restored = Daemon(tmp_path)
    run("leveret", "--restore", tmp_path / "archive", "--data-dir", restored.data)
    try:
        check(restored.start())
    finally:
        restored.stop()
