"""What clients declare outlives the broker, however it ends; what is not durable does not."""
import contextlib
import os
import resource
import signal
import sqlite3
import subprocess
import time
import zlib

import pytest
from amqp_wire import ClosedByBroker
from daemon import CONFIG, binary

ENDS = {"SIGTERM": signal.SIGTERM, "SIGKILL": signal.SIGKILL}


@pytest.fixture
def daemon(start_daemon):
    return start_daemon()


@pytest.fixture(params=ENDS)
def restart(request, daemon):
    """Ends the broker, by SIGTERM and by SIGKILL, and starts it again on the same data."""
    def again(**options):
        end(daemon, ENDS[request.param], **options)
        return daemon.start()

    return again


def end(daemon, number, close=True):
    """`close`: connections first. The broker waits for clients that do not answer it."""
    for connection in daemon.__dict__.pop("connections", []):
        if close and not connection.ended:
            connection.close()
    daemon.process.send_signal(number)
    code = daemon.process.wait(20)
    assert code == (0 if number == signal.SIGTERM else -number), daemon.output()


def channel_of(connect, daemon, **options):
    connection = connect(daemon.address, **options)
    daemon.__dict__.setdefault("connections", []).append(connection)
    return connection.channel()


def refused(connect, daemon, code, name, **arguments):
    channel_of(connect, daemon).refused(name, code, **arguments)


def test_a_queue_returns_with_its_properties(daemon, restart, connect):
    arguments = {"x-max-length": 3, "x-dead-letter-exchange": "dlx", "x-message-ttl": 60000}
    channel = channel_of(connect, daemon)
    channel.queue("q", durable=True, arguments=arguments)
    restart()
    channel = channel_of(connect, daemon)
    channel.queue("q", durable=True, arguments=arguments)
    for i in range(5):
        channel.publish("", "q", b"%d" % i)
    assert channel.ready("q") == 3
    refused(connect, daemon, 406, "queue.declare", queue="q", durable=True)
    refused(connect, daemon, 406, "queue.declare", queue="q", arguments=arguments)


@pytest.mark.parametrize("type_", ["direct", "fanout", "topic", "headers", "x-consistent-hash", "x-random",
                                   "x-local-random", "x-modulus-hash"])
def test_an_exchange_returns_with_its_properties(daemon, restart, connect, type_):
    arguments = {"alternate-exchange": "amq.fanout"}
    channel = channel_of(connect, daemon)
    channel.exchange("x", type_, durable=True, internal=True, arguments=arguments)
    restart()
    channel_of(connect, daemon).exchange("x", type_, durable=True, internal=True, arguments=arguments)
    refused(connect, daemon, 406, "exchange.declare", exchange="x", type=type_, durable=True)
    other = "fanout" if type_ == "direct" else "direct"
    refused(connect, daemon, 406, "exchange.declare", exchange="x", type=other, durable=True, internal=True,
            arguments=arguments)


def test_an_alternate_exchange_is_in_force_again(daemon, restart, connect):
    channel = channel_of(connect, daemon)
    channel.exchange("x", "direct", durable=True, arguments={"alternate-exchange": "ae"})
    channel.exchange("ae", "fanout", durable=True)
    channel.queue("q", durable=True)
    channel.bind("q", "ae")
    restart()
    channel = channel_of(connect, daemon)
    channel.publish("x", "nobody", b"m")
    assert channel.get_soon("q").body == b"m"


def test_bindings_return_and_route(daemon, restart, connect):
    channel = channel_of(connect, daemon)
    channel.exchange("t", "topic", durable=True)
    channel.exchange("f", "fanout", durable=True)
    channel.exchange("h", "headers", durable=True)
    for queue in ("by-topic", "by-exchange", "by-headers", "by-amq"):
        channel.queue(queue, durable=True)
    channel.bind("by-topic", "t", "a.*")
    channel.bind_exchange("f", "t", "#.end")
    channel.bind("by-exchange", "f")
    channel.bind("by-headers", "h", "", {"x-match": "all", "n": 7, "s": "text"})
    channel.bind("by-amq", "amq.direct", "k")
    restart()
    channel = channel_of(connect, daemon)
    channel.publish("t", "a.b", b"1")
    channel.publish("t", "c.end", b"2")
    channel.publish("h", "", b"3", headers={"n": 7, "s": "text"})
    channel.publish("h", "", b"4", headers={"n": 8, "s": "text"})
    channel.publish("amq.direct", "k", b"5")
    channel.sync()
    assert channel.bodies("by-topic") == ["1"]
    assert channel.bodies("by-exchange") == ["2"]
    assert channel.bodies("by-headers") == ["3"]
    assert channel.bodies("by-amq") == ["5"]


def test_a_binding_that_returned_can_be_taken_away_for_good(daemon, restart, connect):
    arguments = {"n": 1, "a": "text"}
    channel = channel_of(connect, daemon)
    channel.queue("q", durable=True)
    channel.bind("q", "amq.headers", "", arguments)
    restart()
    channel = channel_of(connect, daemon)
    channel.unbind("q", "amq.headers", "", arguments)
    restart()
    channel = channel_of(connect, daemon)
    channel.publish("amq.headers", "", b"x", headers=arguments)
    channel.sync()
    assert channel.ready("q") == 0


def test_what_is_not_durable_is_gone(daemon, restart, connect):
    channel = channel_of(connect, daemon)
    channel.queue("durable", durable=True)
    channel.queue("transient")
    channel.queue("exclusive", durable=True, exclusive=True)
    channel.exchange("x-transient", "fanout")
    channel.exchange("x-durable", "fanout", durable=True)
    channel.bind("durable", "x-transient")
    channel.bind("transient", "x-durable")
    channel.bind("exclusive", "x-durable")
    restart()
    channel = channel_of(connect, daemon)
    assert channel.exists("queue", "durable") and channel.exists("exchange", "x-durable")
    assert not channel.exists("queue", "transient")
    assert not channel.exists("queue", "exclusive")
    assert not channel.exists("exchange", "x-transient")
    # Nor do their bindings wait for somebody of the same name.
    channel.exchange("x-transient", "fanout")
    channel.queue("transient", durable=True)
    channel.queue("exclusive", durable=True)
    channel.publish("x-transient", "", b"1")
    channel.publish("x-durable", "", b"2")
    channel.sync()
    assert [channel.ready(queue) for queue in ("durable", "transient", "exclusive")] == [0, 0, 0]


def test_what_was_deleted_stays_deleted(daemon, restart, connect):
    channel = channel_of(connect, daemon)
    channel.queue("q", durable=True)
    channel.queue("other", durable=True)
    channel.exchange("x", "fanout", durable=True)
    channel.exchange("y", "fanout", durable=True)
    channel.bind("q", "x")
    channel.bind("other", "y")
    channel.bind("other", "x")
    channel.call("queue.delete", queue="q")
    channel.call("exchange.delete", exchange="y")
    channel.unbind("other", "x")
    restart()
    channel = channel_of(connect, daemon)
    assert not channel.exists("queue", "q") and not channel.exists("exchange", "y")
    channel.queue("q", durable=True)
    channel.exchange("y", "fanout", durable=True)
    channel.publish("x", "", b"1")
    channel.publish("y", "", b"2")
    channel.sync()
    assert channel.ready("q") == 0 and channel.ready("other") == 0


def test_a_name_that_was_used_before_is_free_for_other_properties(daemon, restart, connect):
    channel = channel_of(connect, daemon)
    channel.queue("q", durable=True)
    channel.call("queue.delete", queue="q")
    channel.queue("q", durable=True, arguments={"x-max-length": 1})
    restart()
    channel_of(connect, daemon).queue("q", durable=True, arguments={"x-max-length": 1})


def test_a_server_named_durable_queue_returns(daemon, restart, connect):
    queue = channel_of(connect, daemon).queue("", durable=True)
    assert queue.startswith("amq.gen-")
    restart()
    assert channel_of(connect, daemon).exists("queue", queue)


def test_an_auto_delete_queue_outlives_a_restart_but_not_its_next_consumer(daemon, restart, connect):
    channel = channel_of(connect, daemon)
    channel.queue("q", durable=True, auto_delete=True)
    channel.consume("q")
    restart(close=False)
    channel = channel_of(connect, daemon)
    tag = channel.consume("q")
    channel.cancel(tag)
    channel.sync()
    refused_soon(channel, "q")
    restart()
    assert not channel_of(connect, daemon).exists("queue", "q")


def refused_soon(channel, queue):
    """The queue goes by itself a moment later."""
    for _ in range(100):
        if not channel.exists("queue", queue):
            return
        channel.sync()
    raise AssertionError(f"queue {queue} is still there")


def test_an_auto_delete_exchange_that_went_stays_away(daemon, restart, connect):
    channel = channel_of(connect, daemon)
    channel.queue("q", durable=True)
    channel.exchange("x", "fanout", durable=True, auto_delete=True)
    channel.exchange("kept", "fanout", durable=True, auto_delete=True)
    channel.bind("q", "kept")
    channel.bind("q", "x")
    channel.unbind("q", "x")
    restart()
    channel = channel_of(connect, daemon)
    assert not channel.exists("exchange", "x")
    assert channel.exists("exchange", "kept")
    channel.call("queue.delete", queue="q")
    assert not channel.exists("exchange", "kept")
    restart()
    assert not channel_of(connect, daemon).exists("exchange", "kept")


@pytest.mark.timed
def test_an_expired_queue_stays_away(daemon, restart, connect):
    channel = channel_of(connect, daemon)
    channel.queue("q", durable=True, arguments={"x-expires": 100})
    channel.queue("later", durable=True, arguments={"x-expires": 600000})
    daemon.wait_log("queue 'q' in vhost '/' expired")
    refused_soon(channel, "q")
    restart()
    channel = channel_of(connect, daemon)
    assert not channel.exists("queue", "q") and channel.exists("queue", "later")


def test_deleting_with_conditions_deletes_nothing_when_they_do_not_hold(daemon, restart, connect):
    channel = channel_of(connect, daemon)
    for queue in ("full", "used"):
        channel.queue(queue, durable=True)
        channel.bind(queue, "amq.fanout")
    channel.publish("", "full", b"x")
    channel.sync()
    consumer = channel_of(connect, daemon)
    consumer.consume("used")
    refused(connect, daemon, 406, "queue.delete", queue="full", if_empty=True)
    refused(connect, daemon, 406, "queue.delete", queue="used", if_unused=True)
    assert channel.ready("full") == 1
    restart()
    channel = channel_of(connect, daemon)
    channel.publish("amq.fanout", "", b"y")
    channel.sync()
    assert channel.bodies("used") == ["y"]
    assert channel.exists("queue", "full")


def test_a_consumer_that_comes_during_a_deletion_keeps_the_queue_or_is_told(daemon, connect):
    deleter, probe = channel_of(connect, daemon), channel_of(connect, daemon)
    kept = []
    for i in range(60):
        queue = f"q{i}"
        deleter.queue(queue, durable=True)
        deleter.bind(queue, "amq.fanout")
        consumer = channel_of(connect, daemon)
        deleter.send("queue.delete", queue=queue, if_unused=True)
        # A little later each time, so that some come between the steps of the deletion.
        time.sleep(i % 20 * 0.0001)
        consumer.send("basic.consume", queue=queue, no_ack=True)
        deletion = deleter.wait("queue.delete-ok", "channel.close")
        began = consumer.wait("basic.consume-ok", "channel.close")
        if deletion.name == "queue.delete-ok":
            assert began.name == "channel.close" or consumer.wait("basic.cancel")
            assert not probe.exists("queue", queue)
            continue
        assert (deletion.reply_code, began.name) == (406, "basic.consume-ok")
        deleter = channel_of(connect, daemon)
        deleter.publish("amq.fanout", "", b"m")
        assert consumer.delivery().body == b"m"
        kept.append(queue)
    end(daemon, signal.SIGKILL, close=False)
    daemon.start()
    probe = channel_of(connect, daemon)
    assert [f"q{i}" for i in range(60) if probe.exists("queue", f"q{i}")] == kept


def test_a_confirmed_message_that_comes_during_a_deletion_outlives_a_refusal(daemon, connect):
    deleter, publisher = channel_of(connect, daemon), channel_of(connect, daemon)
    publisher.call("confirm.select")
    kept = {}
    for i in range(60):
        queue = f"q{i}"
        publisher.queue(queue, durable=True)
        deleter.send("queue.delete", queue=queue, if_empty=True)
        time.sleep(i % 20 * 0.0001)
        publisher.publish("", queue, b"m", delivery_mode=2)
        publisher.wait("basic.ack")
        deletion = deleter.wait("queue.delete-ok", "channel.close")
        if deletion.name == "channel.close":
            assert deletion.reply_code == 406
            deleter = channel_of(connect, daemon)
            kept[queue] = 1
    end(daemon, signal.SIGKILL, close=False)
    daemon.start()
    probe = channel_of(connect, daemon)
    queues = [f"q{i}" for i in range(60) if probe.exists("queue", f"q{i}")]
    assert {queue: probe.ready(queue) for queue in queues} == kept


def test_configured_and_declared_objects_live_side_by_side(daemon, restart, connect):
    channel = channel_of(connect, daemon)
    channel.queue("mine", durable=True)
    channel.bind("mine", "lim-w-topic", "a.#")
    channel.call("queue.delete", queue="lim-r-q")
    restart()
    channel = channel_of(connect, daemon)
    channel.publish("lim-w-topic", "a.b", b"m")
    channel.sync()
    assert channel.bodies("mine") == ["m"]
    assert channel.bodies("lim-r-q") == ["m"]
    assert "not applied" not in daemon.output()


def test_a_start_gives_a_stored_queue_the_configured_arguments(daemon, connect):
    channel_of(connect, daemon).queue("mine", durable=True, arguments={"x-max-length": 5})
    end(daemon, signal.SIGTERM)
    daemon.write_config(CONFIG.replace("queues:\n", "queues:\n  - {name: mine, vhost: /, durable: true}\n"))
    daemon.start()
    channel_of(connect, daemon).queue("mine", durable=True, arguments={"x-max-length": 5})
    channel = channel_of(connect, daemon)
    for _ in range(6):
        channel.publish("", "mine")
    assert channel.ready("mine") == 6


def test_a_vhost_that_holds_something_outlives_its_place_in_the_configuration(daemon, connect):
    channel_of(connect, daemon, vhost="other").queue("q", durable=True)
    end(daemon, signal.SIGTERM)
    without = "".join(line for line in CONFIG.splitlines(True) if "other" not in line)
    daemon.write_config(without)
    daemon.start()
    assert "vhost 'other' is no longer in the configuration; it is kept" in daemon.output()
    end(daemon, signal.SIGTERM)
    daemon.write_config(CONFIG)
    daemon.start()
    channel = channel_of(connect, daemon, vhost="other")
    assert channel.exists("queue", "q")


def test_a_vhost_that_holds_nothing_goes_with_its_place_in_the_configuration(daemon):
    end(daemon, signal.SIGTERM)
    daemon.write_config("".join(line for line in CONFIG.splitlines(True) if "other" not in line))
    before = len(daemon.output())
    daemon.start()
    assert "] vhost 'other'" not in daemon.output()[before:]
    end(daemon, signal.SIGTERM)
    with contextlib.closing(sqlite3.connect(daemon.data / "definitions.db")) as database:
        assert database.execute("SELECT name FROM vhosts").fetchall() == [("/",)]


@pytest.mark.parametrize("name", ["definitions.db", "definitions.mirror.db"])
def test_a_damaged_copy_is_repaired_from_the_other_and_reported(daemon, connect, name):
    channel = channel_of(connect, daemon)
    for i in range(50):
        channel.queue(f"queue-{i}", durable=True)
    end(daemon, signal.SIGTERM)
    path = daemon.data / name
    damaged = path.read_bytes().replace(b"queue-33", b"queue-34")
    path.write_bytes(damaged)
    daemon.start()
    assert f"{name}: damaged" in daemon.output() and f"renamed to {name}.damaged-1" in daemon.output()
    assert (daemon.data / f"{name}.damaged-1").read_bytes() == damaged
    channel = channel_of(connect, daemon)
    assert all(channel.exists("queue", f"queue-{i}") for i in range(50))
    end(daemon, signal.SIGTERM)
    before = len(daemon.output())
    daemon.start()
    assert "renamed to" not in daemon.output()[before:]


def test_with_both_copies_damaged_the_broker_starts_with_the_good_rows(daemon, connect):
    channel = channel_of(connect, daemon)
    for i in range(50):
        channel.queue(f"queue-{i}", durable=True)
        channel.bind(f"queue-{i}", "amq.fanout")
    end(daemon, signal.SIGKILL)
    for path in daemon.data.glob("definitions*"):
        path.write_bytes(path.read_bytes().replace(b"queue-33", b"queue-34"))
    daemon.start()
    assert "no valid copy of the definitions is left" in daemon.output()
    channel = channel_of(connect, daemon)
    assert [i for i in range(50) if not channel.exists("queue", f"queue-{i}")] == [33]


def test_definitions_of_a_later_version_are_refused(daemon):
    later = 1000
    end(daemon, signal.SIGTERM)
    for name in ("definitions.db", "definitions.mirror.db"):
        with contextlib.closing(sqlite3.connect(daemon.data / name, isolation_level=None)) as database:
            row = list(database.execute("SELECT * FROM meta").fetchone())[:-1]
            row[1] = later
            octets = (4).to_bytes(8, "little") + b"meta" + len(row).to_bytes(8, "little")
            octets += b"".join(bytes(8) + column.to_bytes(8, "little") for column in row)
            database.execute("UPDATE meta SET version = ?, checksum = ?", (later, zlib.crc32(octets)))
    command = [str(binary()), "--config", str(daemon.config), "--port", "0", "--data-dir", str(daemon.data)]
    result = subprocess.run(command, capture_output=True, text=True, timeout=60, stdin=subprocess.DEVNULL)
    assert result.returncode == 1
    assert f"definitions.db: has version {later} of the format, written by a later Leveret" in result.stderr
    for name in ("definitions.db", "definitions.mirror.db"):
        (daemon.data / name).unlink()
    daemon.start()


def test_the_data_directory_is_created_for_this_user_alone(daemon):
    assert daemon.data.stat().st_mode & 0o777 == 0o700


def test_a_data_directory_that_cannot_be_created_is_a_clear_error(daemon, tmp_path):
    (tmp_path / "file").write_text("")
    command = [str(binary()), "--port", "0", "--data-dir", str(tmp_path / "file" / "data")]
    result = subprocess.run(command, capture_output=True, text=True, timeout=60, stdin=subprocess.DEVNULL)
    assert result.returncode == 1
    assert f"data directory {tmp_path}/file/data: {tmp_path}/file is not a directory" in result.stderr


def wait_for_the_next_journal_file(daemon):
    """The store makes it in the background; it is as long as the first when it is there."""
    end_at = time.monotonic() + 20
    while time.monotonic() < end_at:
        sizes = [path.stat().st_size for path in daemon.data.glob("journal-*.log")]
        if len(sizes) == 2 and sizes[0] == sizes[1] > 65536:
            return
        time.sleep(0.01)
    pytest.fail(f"journal files of {sizes} bytes, not two of one size")


def test_a_disk_that_fails_refuses_the_change_and_ends_the_broker(daemon, connect):
    channel = channel_of(connect, daemon)
    channel.queue("stored", durable=True)
    # An idle store may leave its next file until the first message.
    channel.call("confirm.select")
    channel.publish("", "stored", b"first", delivery_mode=2)
    channel.wait("basic.ack")
    # The definitions are to meet the limit, not the store.
    wait_for_the_next_journal_file(daemon)
    resource.prlimit(daemon.process.pid, resource.RLIMIT_FSIZE, (65536, resource.RLIM_INFINITY))
    with pytest.raises(ClosedByBroker) as closed:
        for i in range(100):
            channel.queue(f"q{i}", durable=True, arguments={"x-dead-letter-exchange": "k" * 200})
    assert closed.value.method.reply_code in (541, 320)
    assert daemon.process.wait(20) == 1
    assert "definitions can no longer be stored, shutting down" in daemon.output()
    daemon.start()
    assert channel_of(connect, daemon).exists("queue", "stored")


@pytest.fixture
def small_disk(daemon):
    """The broker's data are on a file system of 8 MiB; the result is a function that fills it."""
    end(daemon, signal.SIGTERM)
    # Publishers are to find the disk full, not to be kept from it.
    daemon.write_config(CONFIG.replace("limits:\n", "limits:\n  disk_free_limit: 0\n"))
    mount = ["mount", "-t", "tmpfs", "-o", "size=8m", "tmpfs", str(daemon.data)]
    if subprocess.run(mount, capture_output=True).returncode:
        daemon.start()
        pytest.skip("may not mount a file system")
    daemon.start()
    filler = daemon.data / "filler"

    def fill():
        with filler.open("wb", buffering=0) as file, contextlib.suppress(OSError):
            while file.write(bytes(512)):
                pass
        return filler

    yield fill
    end(daemon, signal.SIGTERM)
    subprocess.run(["umount", str(daemon.data)], check=True)
    daemon.start()


def test_a_full_disk_refuses_changes_and_takes_them_back(daemon, small_disk, connect):
    channel = channel_of(connect, daemon)
    channel.queue("kept", durable=True)
    channel.exchange("x", "fanout", durable=True)
    channel.exchange("auto", "fanout", durable=True, auto_delete=True)
    channel.bind("kept", "x")
    channel.bind("kept", "auto")
    channel.publish("x", "", b"1", delivery_mode=2)
    channel.sync()
    # With its reserve, the broker would store the deletions.
    end(daemon, signal.SIGTERM)
    (daemon.data / "full-disk.reserve").unlink()
    filler = small_disk()
    channel = channel_of(connect, daemon.start())
    big = {"x-dead-letter-exchange": "k" * 250}
    count = 0
    while count < 1000:
        try:
            channel.queue(f"q{count}", durable=True, arguments=big)
        except ClosedByBroker as closed:
            assert (closed.method.name, closed.method.reply_code) == ("channel.close", 541)
            break
        count += 1
    channel = channel_of(connect, daemon)
    assert not channel.exists("queue", f"q{count}")
    refused(connect, daemon, 541, "queue.delete", queue="kept")
    refused(connect, daemon, 541, "exchange.delete", exchange="x")
    refused(connect, daemon, 541, "queue.unbind", queue="kept", exchange="auto", routing_key="")
    refused(connect, daemon, 541, "queue.bind", queue="kept", exchange="x", routing_key="new")
    # What is not stored needs no disk.
    exclusive = channel.queue(exclusive=True)
    channel.bind(exclusive, "x")
    filler.unlink()
    # A publisher is blocked until the alarm has seen the space.
    channel.publish("x", "", b"2")
    channel.publish("auto", "", b"3")
    channel.sync()
    assert channel.bodies("kept") == ["1", "2", "3"]
    channel.queue("after", durable=True, arguments=big)
    channel.call("queue.delete", queue="kept")
    assert not channel.exists("exchange", "auto")
    end(daemon, signal.SIGKILL)
    daemon.start()
    channel = channel_of(connect, daemon)
    assert channel.exists("queue", "after") and channel.exists("exchange", "x")
    assert not channel.exists("queue", "kept") and not channel.exists("queue", f"q{count}")


def test_queues_can_be_deleted_after_restarts_on_a_full_disk(daemon, small_disk, connect):
    channel = channel_of(connect, daemon)
    for number in range(60):
        channel.queue(f"q{number}", durable=True, arguments={"x-queue-type": "stream" if number % 2 else "classic"})
    for number in range(60):
        if number % 20 == 0:
            end(daemon, signal.SIGKILL if number == 20 else signal.SIGTERM)
            small_disk().rename(daemon.data / f"filler-at-start-{number}")
            channel = channel_of(connect, daemon.start())
        small_disk().rename(daemon.data / f"filler-{number}")
        channel.call("queue.delete", queue=f"q{number}")
    assert not channel.exists("queue", "q0") and not channel.exists("queue", "q59")
    assert (daemon.data / "control.lock").read_text()


def test_declares_of_many_connections_at_once_are_all_stored(daemon, connect):
    channels = [channel_of(connect, daemon) for _ in range(8)]
    for round_ in range(20):
        for i, channel in enumerate(channels):
            channel.send("queue.declare", queue=f"q-{i}-{round_}", durable=True)
            channel.send("queue.bind", queue=f"q-{i}-{round_}", exchange="amq.fanout", routing_key="")
    for channel in channels:
        for _ in range(20):
            channel.wait("queue.declare-ok")
            channel.wait("queue.bind-ok")
    os.kill(daemon.process.pid, signal.SIGKILL)
    daemon.process.wait()
    daemon.start()
    channel = channel_of(connect, daemon)
    channel.publish("amq.fanout", "", b"x")
    channel.sync()
    assert all(channel.ready(f"q-{i}-{round_}") == 1 for i in range(8) for round_ in range(20))
