"""Signals at any moment of the broker's start do what they do later."""
import os
import signal
import time
from pathlib import Path

import pytest
from daemon import CONFIG
from process import TIMEOUT, running

pytestmark = pytest.mark.usefixtures("configured")


@pytest.fixture
def waiting(tmp_path):
    """A broker that waits in the middle of its start, for its configuration."""
    os.mkfifo(tmp_path / "leveret.yaml")
    with running(tmp_path, "--port", "0", "--config", str(tmp_path / "leveret.yaml")) as broker:
        wait_ready_for_signals(broker.process.pid)
        yield broker


def wait_ready_for_signals(pid):
    """A process has a moment before its first instruction; nothing can be done about signals there."""
    limit = time.monotonic() + TIMEOUT
    # The mask of blocked signals would not tell: it is full for a moment whenever a thread starts.
    while not any("signals" in name.read_text() for name in Path(f"/proc/{pid}/task").glob("*/comm")):
        assert time.monotonic() < limit
        time.sleep(0.001)


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGINT])
def test_the_start_ends_when_it_is_told_to(waiting, number):
    waiting.process.send_signal(number)
    assert waiting.process.wait(TIMEOUT) == 0
    assert f"{number.name} received during startup" in waiting.process.stdout.read().decode()


def test_the_configuration_is_read_again_after_a_start_with_sighup(waiting, tmp_path):
    waiting.process.send_signal(signal.SIGHUP)
    (tmp_path / "leveret.yaml").write_text(CONFIG)
    waiting.wait_start()
    (tmp_path / "leveret.yaml").write_text(CONFIG)
    waiting.wait_line("configuration reloaded")
    waiting.end()


@pytest.mark.skipif(os.geteuid() != 0, reason="only root may make a process the first of its kind")
def test_process_1_of_a_container_is_no_exception(tmp_path):
    os.mkfifo(tmp_path / "leveret.yaml")
    new = ["unshare", "--pid", "--fork", "--kill-child"]
    with running(tmp_path, "--port", "0", "--config", str(tmp_path / "leveret.yaml"), before=new) as broker:
        children = Path(f"/proc/{broker.process.pid}/task/{broker.process.pid}/children")
        while not (child := children.read_text().split()):
            assert broker.process.poll() is None, "cannot make a pid namespace"
        while Path(f"/proc/{child[0]}/comm").read_text() == "unshare\n":
            time.sleep(0.001)
        wait_ready_for_signals(child[0])
        os.kill(int(child[0]), signal.SIGTERM)
        assert broker.process.wait(TIMEOUT) == 0
