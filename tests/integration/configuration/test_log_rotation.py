"""SIGUSR1 and `leveretctl rotate_logs` reopen the log files, and reload nothing."""
import signal
import socket
import subprocess

import pytest
from daemon import binary
from management import eventually
from process import running


def ctl(folder, *words):
    return subprocess.run([binary().with_name("leveretctl"), "--data-dir", folder / "data", *words],
                          capture_output=True, text=True, timeout=90, check=False)


@pytest.fixture(params=["single", "standby"])
def logging_broker(request, tmp_path):
    """A process with a log file and an audit file. The source of the standby never answers."""
    text = f"logging: {{file: {tmp_path}/main.log, audit_file: {tmp_path}/audit.log}}\n"
    options = ["--config", tmp_path / "leveret.yaml", "--port", "0"]
    with socket.create_server(("127.0.0.1", 0)) as source:
        if request.param == "standby":
            (tmp_path / "secret").write_text("s" * 32)
            options += ["--follow", f"127.0.0.1:{source.getsockname()[1]}", "--secret-file", tmp_path / "secret"]
        (tmp_path / "leveret.yaml").write_text(text)
        with running(tmp_path, *options) as one:
            eventually(lambda: ctl(tmp_path, "cluster", "status").returncode == 0)
            yield one
            one.end()


@pytest.mark.parametrize("way", ["signal", "command"])
def test_rotation_reopens_both_files_and_reads_no_configuration(logging_broker, tmp_path, way):
    files = [tmp_path / "main.log", tmp_path / "audit.log"]
    (tmp_path / "leveret.yaml").write_text("loops: many")
    for file in files:
        file.rename(file.with_suffix(".1"))
    if way == "signal":
        logging_broker.process.send_signal(signal.SIGUSR1)
        eventually(lambda: all(file.exists() for file in files) and "SIGUSR1 received" in files[0].read_text())
    else:
        assert ctl(tmp_path, "rotate_logs").returncode == 0
        assert all(file.exists() for file in files)
    assert logging_broker.process.poll() is None
    logging_broker.process.terminate()
    assert logging_broker.process.wait(60) == 0
    assert "reloaded" not in files[0].read_text() + files[0].with_suffix(".1").read_text()


@pytest.mark.parametrize("name", ["main.log", "audit.log"])
def test_the_command_fails_while_a_file_cannot_be_opened(logging_broker, tmp_path, name):
    (tmp_path / name).unlink()
    (tmp_path / name).mkdir()
    result = ctl(tmp_path, "rotate_logs")
    assert result.returncode == 69 and f"{name} cannot be opened again" in result.stderr, result.stderr
    (tmp_path / name).rmdir()
    assert ctl(tmp_path, "rotate_logs").returncode == 0


def test_rotation_without_a_log_file_does_no_harm(start_daemon):
    daemon = start_daemon()
    daemon.process.send_signal(signal.SIGUSR1)
    daemon.wait_log("SIGUSR1 received")
    assert ctl(daemon.directory, "rotate_logs").returncode == 0
