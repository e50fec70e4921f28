"""Limits of the process, and other programs at its files."""
import sqlite3
import threading

from limit_tools import keep, publish_many
from process import running


def test_files_stay_within_the_limit_on_their_size(tmp_path, connect):
    (tmp_path / "leveret.yaml").write_text("limits: {paging_budget: 4MiB}")
    options = ("--port", "0", "--config", str(tmp_path / "leveret.yaml"))
    limit = ("prlimit", "--fsize=5000000")
    with running(tmp_path, *options, before=limit) as one:
        channel = connect(one.wait_start()[0]).channel()
        publish_many(channel, "", keep(channel, "jobs"), bytes(100000), 600)
        one.process.kill()
        assert b"too large" not in one.process.stdout.read()
    with running(tmp_path, *options, before=limit) as one:
        assert connect(one.wait_start()[0]).channel().ready("jobs") == 600


def test_the_start_waits_for_a_program_that_looks_at_the_definitions(start_daemon, connect):
    daemon = start_daemon()
    channel = connect(daemon.address).channel()
    keep(channel, "jobs")
    channel.connection.close()
    daemon.stop()
    other = sqlite3.connect(daemon.data / "definitions.db", check_same_thread=False)
    other.execute("begin exclusive")
    leaving = threading.Timer(1, other.close)
    leaving.start()
    daemon.start()
    leaving.join()
    assert connect(daemon.address).channel().exists("queue", "jobs")
    assert "[error]" not in daemon.output()
