"""The log: its readers and its files come and go, the broker stays, and nobody writes lines but the broker."""
import fcntl
import os
import signal
import time

import pytest
from amqp_wire import ClosedByBroker, connect
from daemon import CONFIG
from process import TIMEOUT, addresses, running

pytestmark = pytest.mark.usefixtures("configured")
# Their lines are more than a pipe of one page takes.
CONNECTIONS = 60


@pytest.fixture
def piped(tmp_path):
    """A broker whose log goes to a pipe with room for a few lines, and its address."""
    with running(tmp_path, "--port", "0") as broker:
        fcntl.fcntl(broker.process.stdout, fcntl.F_SETPIPE_SZ, 4096)
        yield broker, broker.wait_start()[0]


def test_a_reader_that_stands_still_stops_nobody(piped):
    broker, address = piped
    client = connect(address)
    for _ in range(CONNECTIONS):
        connect(address).close()
    client.channel().sync()
    client.close()
    # It reads again, and nothing is missing.
    broker.process.terminate()
    rest = broker.process.communicate(timeout=TIMEOUT)[0].decode()
    assert broker.process.returncode == 0
    assert rest.count(": accepted\n") == CONNECTIONS + 1
    assert rest.endswith("shutdown complete\n") and "missing" not in rest


def test_a_reader_that_never_comes_back_does_not_keep_it_from_ending(piped):
    broker, address = piped
    for _ in range(CONNECTIONS):
        connect(address).close()
    broker.end()


def test_a_reader_may_end(piped):
    broker, address = piped
    broker.process.stdout.close()
    for _ in range(3):
        connect(address).close()
    broker.end()


class FileLog:
    """A broker that logs to a file of its own."""

    def __init__(self, directory):
        self.path, self.old = directory / "broker.log", directory / "broker.log.1"
        self.config = directory / "leveret.yaml"
        self.config.write_text(CONFIG + f"logging: {{file: {self.path}}}\n")
        self.options = ["--config", str(self.config)]
        self.broker = None

    def wait(self, text, path=None):
        """Until the file, broker.log if no other is named, has that text."""
        limit = time.monotonic() + TIMEOUT
        while text not in (found := (path or self.path).read_text() if (path or self.path).exists() else ""):
            assert self.broker.process.poll() is None and time.monotonic() < limit, found
            time.sleep(0.01)
        return found

    def connect(self):
        connect(addresses((self.old if self.old.exists() else self.path).read_text())[0]).close()

    def hang_up(self):
        self.broker.process.send_signal(signal.SIGHUP)


@pytest.fixture
def filed(tmp_path):
    log = FileLog(tmp_path)
    with running(tmp_path, *log.options) as log.broker:
        log.wait("Server startup complete")
        yield log
        log.broker.end()


@pytest.mark.parametrize("configuration", ["sound", "broken"])
def test_a_renamed_file_is_followed_by_a_new_one(filed, configuration):
    filed.path.rename(filed.old)
    if configuration == "broken":
        filed.config.write_text("loops: many")
    filed.hang_up()
    filed.wait("configuration reloaded" if configuration == "sound" else "configuration not reloaded")
    filed.connect()
    filed.wait(": accepted")
    assert ": accepted" not in filed.old.read_text()


def test_a_file_that_cannot_be_opened_again_stays(filed):
    filed.path.rename(filed.old)
    filed.path.mkdir()
    filed.hang_up()
    filed.wait(f"the log file {filed.path} cannot be opened again, the old one stays: Is a directory", filed.old)
    filed.connect()
    filed.wait(": accepted", filed.old)


def test_a_full_disk_costs_no_line_once_there_is_space(tmp_path):
    log = FileLog(tmp_path)
    log.path.symlink_to("/dev/full")
    with running(tmp_path, *log.options) as log.broker:
        assert log.broker.wait_line("") == "cannot write the log: No space left on device\n"
        log.path.unlink()
        log.hang_up()
        text = log.wait("Server startup complete")
        assert text.splitlines()[0].endswith(f"starts, configuration: {log.config}")
        log.broker.end()


def test_without_standard_output_its_lines_go_nowhere_else(tmp_path):
    log = FileLog(tmp_path)
    closed = ["sh", "-c", 'exec "$@" >&- 2>&-', "sh"]
    with running(tmp_path, *log.options, before=closed) as log.broker:
        log.wait("Server startup complete")
        for number in (1, 2):
            assert os.readlink(f"/proc/{log.broker.process.pid}/fd/{number}") == "/dev/null"
        log.broker.end()


def test_no_client_writes_a_line_of_its_own(start_daemon):
    daemon = start_daemon()
    forged = "2026-01-01 00:00:00.000 [info] user 'root' opened vhost '/'"
    with pytest.raises(ClosedByBroker):
        connect(daemon.address, user=f"\x1b[1Aeve\n{forged}")
    client = connect(daemon.address, client_properties={"connection_name": f"worker\r\n{forged}"})
    client.channel().refused("queue.declare", 404, queue=f"q\v{forged}\u2028{forged}", passive=True)
    client.close()
    for shown in (r"\x1b[1Aeve\n2026", r"worker\r\n2026", r"q\x0b2026", r"'/'\u20282026"):
        daemon.wait_log(shown)
    assert not [line for line in daemon.output().splitlines() if line.startswith(forged)]
