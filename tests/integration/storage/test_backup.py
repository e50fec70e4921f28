"""leveretctl backup and leveret --restore."""
import fcntl
import http.client
import os
import shutil
import signal
import socket
import struct
import subprocess
import threading
from pathlib import Path

import amqp_wire
import pytest
from daemon import Daemon, binary
from management import QUICK_HASHES, Api, address_of, eventually

# Little memory for queues makes them page, and makes the broker replace its files often.
PAGES = QUICK_HASHES + "limits: {paging_budget: 1MiB}\n"
STREAM = {"x-queue-type": "stream", "x-stream-max-segment-size-bytes": 100000}
QUEUES = {"classic": {}, "quorum": {"x-queue-type": "quorum"}, "stream": STREAM}
DATA_FILES = ("definitions", "journal-", "segment-", "state-", "stream-")


def run(program, *words, code=0, **options):
    done = subprocess.run([binary().with_name(program), *words], capture_output=True, timeout=120, check=False,
                          **options)
    assert done.returncode == code, done
    return done.stderr.decode() if code else done.stdout


def backup(daemon, path, **options):
    return run("leveretctl", "--data-dir", daemon.data, "backup", path, **options)


def restore(archive, directory, **options):
    return run("leveret", "--restore", archive, "--data-dir", directory, **options)


def body_of(number, size):
    return f"{number}:".ljust(size, ".").encode()


def publish(channel, queue, numbers, size=2000):
    """Returns when all are confirmed."""
    confirming = channel.connection.channel()
    confirming.call("confirm.select")
    for number in numbers:
        confirming.publish("", queue, body_of(number, size), delivery_mode=2)
    while confirming.wait("basic.ack", timeout=120).delivery_tag < len(numbers):
        pass
    confirming.close()


def assert_begins_with(connection, queue, count, size=2000):
    channel = connection.channel()
    channel.call("basic.qos", prefetch_count=count)
    channel.consume(queue, arguments={"x-stream-offset": "first"} if queue == "stream" else {})
    assert [it.body for it in channel.deliveries(count, timeout=120)] == [body_of(i, size) for i in range(count)]


def data_files(directory):
    return {path.name: path.read_bytes() for path in directory.iterdir() if path.name.startswith(DATA_FILES)}


def removed_but_open(daemon):
    names = []
    for link in Path(f"/proc/{daemon.process.pid}/fd").iterdir():
        try:
            names.append(os.readlink(link))
        except FileNotFoundError:
            pass
    return [name for name in names if name.startswith(str(daemon.data)) and name.endswith("(deleted)")]


def get_part(api, backup_id, number):
    connection = http.client.HTTPConnection(*address_of(api.daemon), timeout=120)
    connection.request("GET", f"/api/backups/{backup_id}/{number}", headers=api.headers)
    answer = connection.getresponse()
    result = answer.status, answer.read()
    connection.close()
    return result


def download(api, backup_id):
    parts = []
    while (answer := get_part(api, backup_id, len(parts)))[0] == 200:
        parts.append(answer[1])
    assert answer[0] == 204, answer
    return b"".join(parts)


def crc32c(data, crc):
    crc ^= 0xFFFFFFFF
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = (crc >> 1) ^ (0x82F63B78 if crc & 1 else 0)
    return crc ^ 0xFFFFFFFF


def archive_with(*records, version=1):
    """Follows the description in server/ha/backup/README.md."""
    archive = b"LEVERETB" + struct.pack("<I", version)
    crc = crc32c(archive, 0)
    for kind, payload in [(1, struct.pack("<QI", 0, 1)), *records, (4, b"")]:
        record = struct.pack("<II", kind, len(payload)) + payload
        crc = crc32c(record, crc)
        archive += record + struct.pack("<I", crc)
    return archive


@pytest.fixture
def start_restored(tmp_path, start_daemon):
    """Restores an archive, and starts a broker on the result."""
    started = []

    def start(archive):
        directory = tmp_path / f"restored{len(started)}"
        assert b"Warning" not in restore("-", directory / "data", input=archive)
        started.append(Daemon(directory, PAGES).start())
        assert "[error]" not in started[-1].output()
        return started[-1]

    yield start
    for daemon in started:
        daemon.stop()


@pytest.fixture(scope="module")
def small_archive(tmp_path_factory):
    directory = tmp_path_factory.mktemp("small")
    daemon = Daemon(directory, PAGES).start()
    try:
        connection = amqp_wire.connect(daemon.address)
        channel = connection.channel()
        publish(channel, channel.queue("classic", durable=True), range(200))
        connection.close()
        backup(daemon, directory / "archive")
    finally:
        daemon.stop()
    return directory / "archive"


@pytest.mark.parametrize("durability", ["fsync", "os"])
def test_a_backup_under_load_has_all_that_was_confirmed_before_it(start_daemon, start_restored, connect, tmp_path,
                                                                  durability):
    daemon = start_daemon(f"{PAGES}durability: {durability}\n")
    channel = connect(daemon.address).channel()
    for queue, arguments in QUEUES.items():
        channel.queue(queue, durable=True, arguments=arguments)
    publish(channel, channel.queue("deep", durable=True), range(200), size=20000)
    eventually(lambda: Api(daemon)("GET", "queues/%2F/deep").get("messages_paged_out"))
    Api(daemon).add_user("app")
    confirmed, done = [], threading.Event()

    def load():
        while not done.is_set():
            for queue in QUEUES:
                publish(channel, queue, range(len(confirmed) * 20, len(confirmed) * 20 + 20))
            confirmed.append(channel.queue(f"round-{len(confirmed)}", durable=True))

    thread = threading.Thread(target=load)
    thread.start()
    try:
        eventually(lambda: len(confirmed) >= 4)
        before = list(confirmed)
        backup(daemon, tmp_path / "archive")
        assert thread.is_alive()
    finally:
        done.set()
        thread.join()
    restored = start_restored((tmp_path / "archive").read_bytes())
    connection = connect(restored.address, user="app", password="s3cret")
    assert [connection.channel().ready(queue) for queue in before] == [0] * len(before)
    assert_begins_with(connection, "deep", 200, size=20000)
    for queue in QUEUES:
        assert_begins_with(connection, queue, 20 * len(before))


@pytest.mark.parametrize("more", ["", "replication: {listen: '127.0.0.1:%d', secret: the secret of this test}\n"],
                         ids=["alone", "with a standby port"])
def test_later_changes_do_not_reach_a_backup_however_slow_its_client(start_daemon, start_restored, connect, more):
    if more:
        with socket.create_server(("127.0.0.1", 0)) as probe:
            more %= probe.getsockname()[1]
    daemon = start_daemon(PAGES + more)
    api, channel = Api(daemon), connect(daemon.address).channel()
    for queue, arguments in QUEUES.items():
        publish(channel, channel.queue(queue, durable=True, arguments=arguments), range(100), size=20000)
    eventually(lambda: list(daemon.data.glob("stream-*.log")))
    backup_id = api("POST", "backups", {"idle_timeout": 600})["id"]
    for queue in QUEUES:
        publish(channel, queue, range(100, 110))
        channel.call("queue.delete", queue=queue)
    for number in range(60):
        channel.queue(f"later-{number}", durable=True, arguments={"note": "." * 50000})
    eventually(lambda: any("stream-" in name for name in removed_but_open(daemon)))
    restored = start_restored(download(api, backup_id))
    eventually(lambda: not removed_but_open(daemon))
    assert sorted(queue["name"] for queue in Api(restored)("GET", "queues")) == sorted(QUEUES)
    connection = connect(restored.address)
    assert connection.channel().ready("classic") == 100
    for queue in QUEUES:
        assert_begins_with(connection, queue, 100, size=20000)


def test_an_abandoned_backup_frees_its_files_and_only_four_run_at_once(start_daemon, connect):
    daemon = start_daemon(PAGES)
    api, channel = Api(daemon), connect(daemon.address).channel()
    publish(channel, channel.queue("stream", durable=True, arguments=STREAM), range(100), size=20000)
    eventually(lambda: list(daemon.data.glob("stream-*.log")))
    running = [api("POST", "backups", {"idle_timeout": 600})["id"] for _ in range(4)]
    assert api.send("POST", "backups")[0] == 429
    assert get_part(api, running[0], 1)[0] == 400
    assert get_part(api, running[0], 0) == get_part(api, running[0], 0)
    api("DELETE", f"backups/{running.pop()}")
    abandoned = api("POST", "backups", {"idle_timeout": 1})["id"]
    channel.call("queue.delete", queue="stream")
    eventually(lambda: not list(daemon.data.glob("stream-*")))
    assert removed_but_open(daemon)
    for backup_id in running:
        api("DELETE", f"backups/{backup_id}")
    daemon.wait_log("a backup was cancelled")
    eventually(lambda: not removed_but_open(daemon))
    assert get_part(api, abandoned, 0)[0] == 410
    # The broker must stop in order while a backup is running.
    api("POST", "backups", {"idle_timeout": 600})


def test_only_an_administrator_gets_an_archive_and_a_failure_keeps_the_old_one(start_daemon, tmp_path):
    daemon = start_daemon(QUICK_HASHES)
    Api(daemon).add_user("watcher", "monitoring,policymaker")
    (tmp_path / "out").mkdir()
    archive, port = tmp_path / "out" / "archive", address_of(daemon)[1]
    run("leveretctl", "--url", f"http://guest:guest@127.0.0.1:{port}", "backup", archive, umask=0)
    content = archive.read_bytes()
    assert archive.stat().st_mode & 0o777 == 0o600
    assert len(content) < 1 << 20 <= sum(path.stat().st_size for path in daemon.data.glob("journal-*"))
    run("leveretctl", "--url", f"http://watcher:s3cret@127.0.0.1:{port}", "backup", archive, code=77)
    assert "not a regular file" in backup(daemon, tmp_path / "out", code=64)
    assert "cannot write" in backup(daemon, tmp_path / "missing" / "archive", code=74)
    assert list(archive.parent.iterdir()) == [archive] and archive.read_bytes() == content
    assert backup(daemon, "-").startswith(b"LEVERETB")
    # Reading the definitions must not have released the lock that keeps other programs out.
    with (daemon.data / "definitions.db").open("r+b") as database, pytest.raises(OSError):
        fcntl.lockf(database, fcntl.LOCK_EX | fcntl.LOCK_NB)


def test_an_interrupted_command_leaves_no_file(tmp_path):
    (tmp_path / "out").mkdir()
    with socket.create_server(("127.0.0.1", 0)) as silent:
        url = f"http://guest:guest@127.0.0.1:{silent.getsockname()[1]}"
        with subprocess.Popen([binary().with_name("leveretctl"), "--url", url, "backup", tmp_path / "out/a"]) as ctl:
            with silent.accept()[0]:
                assert len(list((tmp_path / "out").glob("a.partial-*"))) == 1
                ctl.terminate()
                assert ctl.wait(60) == -signal.SIGTERM
    assert not list((tmp_path / "out").iterdir())


def test_a_damaged_or_truncated_archive_is_refused_and_leaves_the_directory_empty(small_archive, tmp_path):
    valid = small_archive.read_bytes()
    places = (0, 9, 13, 19, 45, len(valid) // 2, len(valid) - 12, len(valid) - 1)
    cases = [(valid[:at], "is truncated") for at in places]
    cases += [(valid[:at] + bytes([valid[at] ^ 4]) + valid[at + 1:], "damaged" if at else "is not an archive")
              for at in places]
    cases.append((valid + b"\0", "bytes after its end"))
    for archive, complaint in cases:
        assert complaint in restore("-", tmp_path / "data", input=archive, code=1)
        assert not list((tmp_path / "data").iterdir())


def test_an_archive_with_valid_checksums_cannot_write_elsewhere(tmp_path):
    def file(name):
        return 2, struct.pack("<Q", 4) + name.encode()

    data = (3, struct.pack("<Q", 0) + b"data")
    restore("-", tmp_path / "valid", input=archive_with(file("definitions.db"), data))
    assert data_files(tmp_path / "valid") == {"definitions.db": b"data"}
    names = ("../outside", str(tmp_path / "outside"), "journal-1/../../outside", "FORMAT", "replica.ballot.a")
    cases = [(archive_with(file(name), data), "not that of a data file") for name in names]
    cases += [(archive_with(data), "outside of its file"),
              (archive_with(file("definitions.db"), (3, struct.pack("<Q", 1) + b"data")), "outside of its file"),
              (archive_with(file("definitions.db"), file("definitions.db")), "repeated"),
              (archive_with(file("definitions.db"), version=2), "newer Leveret")]
    for archive, complaint in cases:
        assert complaint in restore("-", tmp_path / "data", input=archive, code=1)
        assert not list((tmp_path / "data").iterdir()) and not (tmp_path / "outside").exists()


def test_a_directory_that_is_not_empty_is_left_alone(small_archive, tmp_path):
    (tmp_path / "foreign").mkdir()
    (tmp_path / "foreign" / "notes.txt").write_text("mine")
    assert "is not empty: it has notes.txt" in restore(small_archive, tmp_path / "foreign", code=1)
    assert [path.name for path in (tmp_path / "foreign").iterdir()] == ["notes.txt"]
    (tmp_path / "volume" / "lost+found").mkdir(parents=True)
    assert b"200 stored messages" in restore(small_archive, tmp_path / "volume")
    before = data_files(tmp_path / "volume")
    assert "is not empty" in restore(small_archive, tmp_path / "volume", code=1)
    assert data_files(tmp_path / "volume") == before
    assert "cannot be opened" in restore(tmp_path / "missing", tmp_path / "new", code=1)


def test_a_killed_restore_does_not_start_as_a_broker_and_can_be_repeated(small_archive, tmp_path):
    data = tmp_path / "data"
    with subprocess.Popen([binary(), "--restore", "-", "--data-dir", data], stdin=subprocess.PIPE) as process:
        process.stdin.write(small_archive.read_bytes()[:-100])
        process.stdin.flush()
        eventually(lambda: (data / "definitions.db").exists())
        process.kill()
    assert "a restore was interrupted" in run("leveret", "--port", "0", "--data-dir", data, code=1)
    assert "a restore was interrupted" in run("leveret", "--verify", "--data-dir", data, code=2)
    assert b"200 stored messages" in restore(small_archive, data)
    run("leveret", "--verify", "--data-dir", data)


def test_a_restore_can_keep_all_links_stopped(start_daemon, tmp_path):
    def states():
        links = api("GET", "shovels") + api("GET", "federation-links")
        return [it.get("state") or it["status"] for it in links]

    shovel = "{src-uri: 'amqp://', src-queue: a, dest-uri: 'amqp://', dest-queue: b}"
    api = Api(start_daemon(QUICK_HASHES + f"shovels: [{{name: s, value: {shovel}}}, {{name: t, value: {shovel}}}]\n"))
    api("PUT", "parameters/federation-upstream/%2F/u", {"value": {"uri": "amqp://", "exchange": "amq.direct"}})
    api("PUT", "policies/%2F/p", {"pattern": "^amq.topic$", "definition": {"federation-upstream": "u"}})
    eventually(lambda: states() == ["running"] * 3)
    api("POST", "shovels/vhost/%2F/t/stop")
    backup(api.daemon, tmp_path / "archive")
    api.daemon.stop()
    shutil.rmtree(api.daemon.data)
    assert b"start_links" in run("leveret", "--restore", tmp_path / "archive", "--data-dir", api.daemon.data,
                                 "--stop-links")
    api = Api(api.daemon.start())
    api.kill_and_start()
    eventually(lambda: states() == ["stopped"] * 3 and "start_links" in str(api("GET", "attention")))
    assert api("GET", "connections") == []
    assert api.send("DELETE", "shovels/vhost/%2F/s/restart")[0] == 400
    exported = {"global_parameters": api("GET", "definitions")["global_parameters"]}
    for _ in range(2):
        run("leveretctl", "--data-dir", api.daemon.data, "start_links")
    api("POST", "definitions", exported)
    assert api.send("GET", "global-parameters/links_stopped")[0] == 404
    eventually(lambda: states() == ["running", "stopped", "running"])
    assert len(api("GET", "queues")) == 3
