"""Deduplicating exchanges remember only accepted messages, and with x-cache-persistence: disk over a restart."""
import subprocess
import sys
import time
from pathlib import Path

import pytest
from daemon import Daemon, binary
from management import QUICK_HASHES, Api, eventually

pytestmark = pytest.mark.better

TYPE = "x-message-deduplication"
DISK = {"x-cache-size": 10000, "x-cache-persistence": "disk"}
FULL = {"x-max-length": 0, "x-overflow": "reject-publish"}


@pytest.fixture
def daemon(start_daemon, monkeypatch):
    monkeypatch.setenv("LEVERET_LOOPS", "4")
    return start_daemon(QUICK_HASHES)


@pytest.fixture
def confirming(connect):
    def open_channel(daemon):
        channel = connect(daemon.address).channel()
        channel.call("confirm.select")
        return channel
    return open_channel


def put(channel, value, exchange="once", headers=None, **properties):
    channel.publish(exchange, "", str(value), headers={"x-deduplication-header": value} | (headers or {}),
                    **{"delivery_mode": 2} | properties)


def send(channel, values, **options):
    """Publishes one by one. Returns the names of the answers."""
    answers = set()
    for value in values:
        put(channel, value, **options)
        answers.add(channel.wait("basic.ack", "basic.nack").name)
    return answers


def declare(channel, arguments=DISK):
    channel.exchange("once", TYPE, durable=True, arguments=arguments)
    channel.bind(channel.queue("q", durable=True), "once")


def crash(daemon):
    daemon.process.kill()
    daemon.process.wait(60)
    return daemon


def run(program, *words):
    return subprocess.run([binary().with_name(program), *words], capture_output=True, timeout=120, check=False)


def test_a_publisher_resends_everything_after_kill_9(daemon, connect, confirming):
    count = 400
    channel = confirming(daemon)
    declare(channel)
    others = {"quorum": {"x-queue-type": "quorum"}, "stream": {"x-queue-type": "stream"}}
    for name, arguments in others.items():
        channel.bind(connect(daemon.address).channel().queue(name, durable=True, arguments=arguments), "once")
    send(channel, range(10))
    consumed = channel.bodies("q")
    for value in range(count // 2):
        put(channel, value)
    while channel.wait("basic.ack").delivery_tag < 40:
        pass
    for value in range(count // 2, count):
        put(channel, value)
    channel = confirming(crash(daemon).start())
    for value in range(count):
        put(channel, value)
    confirmed = set()
    while len(confirmed) < count:
        ack = channel.wait("basic.ack", timeout=60)
        confirmed |= set(range(1, ack.delivery_tag + 1)) if ack.multiple else {ack.delivery_tag}
    assert [channel.ready(name) for name in ("q", *others)] == [count - 10, count, count]
    channel.consume("q", no_ack=True)
    assert consumed + [it.body.decode() for it in channel.deliveries(count - 10)] == [str(n) for n in range(count)]


@pytest.mark.parametrize("persistence", ["memory", "disk"])
def test_a_message_that_was_not_accepted_may_be_sent_again(daemon, connect, confirming, persistence):
    channel = confirming(daemon)
    channel.exchange("once", TYPE, durable=True, arguments={"x-cache-size": 4, "x-cache-persistence": persistence})
    send(channel, ["unroutable"])
    channel.bind(channel.queue("q", durable=True), "once")
    send(channel, ["first"])
    channel.bind(connect(daemon.address).channel().queue("full", durable=True, arguments=FULL), "once")
    assert send(channel, ["nacked"] * 2 + list("abcde")) == {"basic.nack"}
    channel.unbind("full", "once")
    transaction = connect(daemon.address).channel()
    transaction.call("tx.select")
    put(transaction, "rolled back")
    transaction.call("tx.rollback")
    put(transaction, "uncommitted")
    transaction.sync()
    channel.call("queue.purge", queue="q")
    if persistence == "disk":
        channel = confirming(crash(daemon).start())
    values = ["first", "unroutable", "nacked", "rolled back", "uncommitted"]
    assert send(channel, values) == {"basic.ack"}
    assert channel.bodies("q") == values[1:]


def test_a_transaction_is_deduplicated_when_it_is_committed(daemon, connect, confirming):
    channel, transaction = confirming(daemon), connect(daemon.address).channel()
    declare(channel)
    transaction.call("tx.select")
    for value in "abb":
        put(transaction, value)
    transaction.sync()
    send(channel, "a")
    transaction.call("tx.commit")
    channel = confirming(crash(daemon).start())
    send(channel, "abc")
    assert channel.bodies("q") == list("abc")


def test_a_persistent_resend_reaches_the_queue_that_has_lost_a_transient_original(daemon, confirming):
    channel = confirming(daemon)
    declare(channel)
    channel.bind(channel.queue("quorum", durable=True, arguments={"x-queue-type": "quorum"}), "once")
    send(channel, "a", delivery_mode=1)
    channel = confirming(crash(daemon).start())
    assert send(channel, "a") == {"basic.ack"}
    assert channel.bodies("q") == ["a"]


def test_stored_keys_are_bounded_and_need_a_stored_message(daemon, confirming):
    channel = confirming(daemon)
    declare(channel, DISK | {"x-cache-size": 3})
    send(channel, ["pushed out", "a"])
    send(channel, ["b"], expiration="1")
    send(channel, ["expires"], headers={"x-cache-ttl": 20})
    send(channel, ["transient"], delivery_mode=1)
    channel.call("queue.purge", queue="q")
    time.sleep(0.03)
    channel = confirming(crash(daemon).start())
    send(channel, ["a", "b", "expires", "transient", "pushed out"])
    assert channel.bodies("q") == ["expires", "transient", "pushed out"]
    assert channel.ready("amq.deduplication-once") == 3


def test_dead_letters_and_delayed_messages_leave_keys(daemon, confirming):
    channel = confirming(daemon)
    declare(channel)
    channel.exchange("dying", "fanout", durable=True)
    channel.bind(channel.queue("dying", durable=True, arguments={"x-message-ttl": 0, "x-dead-letter-exchange": "once"}),
                 "dying")
    channel.exchange("late", "x-delayed-message", durable=True, arguments=DISK | {"x-delayed-type": TYPE})
    channel.bind("q", "late")
    send(channel, ["dead"], exchange="dying")
    send(channel, ["delayed"], exchange="late", headers={"x-delay": 1})
    assert sorted(channel.get_soon("q").body for _ in range(2)) == [b"dead", b"delayed"]
    channel = confirming(crash(daemon).start())
    send(channel, ["dead", "new"])
    send(channel, ["delayed"], exchange="late")
    assert channel.bodies("q") == ["new"]


def test_keys_are_hidden_and_go_with_their_exchange(daemon, connect, confirming):
    channel, api, keys = confirming(daemon), Api(daemon), "amq.deduplication-once"
    declare(channel)
    send(channel, "ab")
    assert api("GET", "exchanges/%2F/once")["deduplication"] == {"values": 2, "persistence": "disk"}
    assert [queue["name"] for queue in api("GET", "queues")] == ["q"]
    page = api("GET", "queues?page=1&page_size=1")
    assert (page["total_count"], page["items"][0]["name"]) == (1, "q")
    for method, code in (("queue.delete", 403), ("queue.purge", 404), ("basic.get", 404), ("basic.consume", 404)):
        channel.connection.channel().refused(method, code, queue=keys)
    channel.connection.channel().refused("queue.bind", 404, queue=keys, exchange="amq.fanout")
    channel.call("exchange.delete", exchange="once")
    declare(channel)
    send(channel, "a")
    channel = confirming(crash(daemon).start())
    send(channel, "ab")
    assert channel.bodies("q") == list("abab")
    channel.call("exchange.delete", exchange="once")
    channel = confirming(crash(daemon).start())
    channel.connection.channel().refused("queue.declare", 404, queue=keys, passive=True)
    declare(channel, {"x-cache-size": 1})
    channel.refused("exchange.declare", 406, exchange="once", type=TYPE, durable=True, arguments=DISK)


def test_a_policy_and_the_configuration_file_turn_it_on(start_daemon, confirming):
    daemon = start_daemon(QUICK_HASHES + f"""
exchanges:
  - {{name: file, type: {TYPE}, arguments: {{x-cache-size: 5, x-cache-persistence: disk}}}}
  - {{name: once, type: {TYPE}, arguments: {{x-cache-size: 5}}}}
queues: [q]
bindings: [{{source: file, destination: q}}, {{source: once, destination: q}}]
""")
    api = Api(daemon)

    def set_policy(persistence):
        api("PUT", "policies/%2F/p", {"pattern": ".*", "definition": {"cache-persistence": persistence}})
        eventually(lambda: api("GET", "exchanges/%2F/once")["deduplication"]["persistence"] == persistence)

    for persistence in ("disk", "memory", "disk"):
        set_policy(persistence)
    for _ in range(2):
        channel = confirming(daemon)
        send(channel, "a")
        send(channel, "b", exchange="file")
        crash(daemon).start()
    set_policy("memory")
    channel = confirming(crash(daemon).start())
    send(channel, "a")
    send(channel, "b", exchange="file")
    assert channel.bodies("q") == list("aba")


def test_a_start_does_not_restore_keys_that_a_policy_no_longer_stores(start_daemon, confirming):
    config = QUICK_HASHES + "policies: [{name: p, pattern: once, definition: {cache-persistence: disk}}]\n"
    daemon = start_daemon(config)
    declare(confirming(daemon), {"x-cache-size": 5})
    send(confirming(daemon), "a")
    send(confirming(crash(daemon).start()), "ab")
    crash(daemon).write_config(config.replace("disk", "memory"))
    channel = confirming(daemon.start())
    send(channel, "a")
    assert channel.bodies("q") == list("aba")


def test_keys_survive_a_backup_and_a_repair(daemon, confirming, tmp_path):
    channel = confirming(daemon)
    declare(channel)
    send(channel, "ab")
    channel.call("queue.purge", queue="q")
    assert run("leveretctl", "--data-dir", daemon.data, "backup", tmp_path / "archive").returncode == 0
    (tmp_path / "copy").mkdir()
    copy = Daemon(tmp_path / "copy", QUICK_HASHES)
    assert run("leveret", "--restore", tmp_path / "archive", "--data-dir", copy.data).returncode == 0
    assert run("leveret", "--verify", "--data-dir", copy.data).returncode == 0
    # The file header is damaged, so the repair has to write all keys into a new journal file.
    with min(copy.data.glob("journal-*")).open("r+b") as journal:
        journal.write(b"damage")
    assert run("leveret", "--verify", "--data-dir", copy.data).returncode == 1
    assert run("leveret", "--repair", "--data-dir", copy.data).returncode == 0
    channel = confirming(copy.start())
    try:
        send(channel, "abc")
        assert channel.bodies("q") == ["c"]
    finally:
        copy.stop()


def test_the_example_runs(broker):
    example = Path(__file__).resolve().parents[3] / "exchange/examples/idempotent_receiver.py"
    host, port = broker.address
    output = subprocess.check_output([sys.executable, example, f"amqp://{host}:{port}"], text=True, timeout=90)
    assert output.splitlines() == ["sent: p-1 p-2", "received: p-1 p-2", "sent: p-1 p-2 p-3 p-4", "received: p-3 p-4"]
