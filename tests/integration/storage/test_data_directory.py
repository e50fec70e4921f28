"""The data directory: one broker at a time, formats, and sentences about what is wrong with it."""
import os
import re
import shutil
import signal
import stat
import subprocess

import pytest
from daemon import CONFIG, binary

SOUND = re.compile(r"Leveret data directory\nformat 1\ncrc32c [0-9a-f]{8}\n")
# CRC-32C of the two lines before it.
NEWER = "Leveret data directory\nformat 7\ncrc32c 7c27691d\n"
NOBODY = 65534


def start_and_fail(data, *options, **settings):
    """Starts a broker that must end with code 1, and returns what it says on standard error."""
    command = [str(binary()), "--port", "0", "--data-dir", str(data), *options]
    result = subprocess.run(command, capture_output=True, text=True, timeout=60, stdin=subprocess.DEVNULL, **settings)
    assert result.returncode == 1, result.stdout + result.stderr
    assert result.stderr.startswith(f"data directory {data}: "), result.stderr
    return result.stderr


@pytest.fixture
def reachable(tmp_path):
    """A directory that users other than root can reach."""
    for parent in [tmp_path, *tmp_path.parents]:
        if parent.stat().st_uid == os.geteuid() and parent != parent.parent:
            parent.chmod(parent.stat().st_mode | stat.S_IXOTH | stat.S_IXGRP)
    return tmp_path


@pytest.fixture
def program(reachable):
    """A copy of the daemon, since the way to the binary may be closed to other users."""
    path = reachable / "leveret"
    shutil.copy(binary(), path)
    path.chmod(0o755)
    return path


def test_it_is_created_for_its_user_alone(start_daemon):
    daemon = start_daemon()
    assert stat.S_IMODE(daemon.data.stat().st_mode) == 0o700
    assert SOUND.fullmatch((daemon.data / "FORMAT").read_text())
    for file in daemon.data.iterdir():
        assert stat.S_IMODE(file.stat().st_mode) & 0o077 == 0, file


def test_a_second_broker_is_told_who_has_it(start_daemon, connect):
    daemon = start_daemon()
    assert f": is used by another Leveret, process {daemon.process.pid} (" in start_and_fail(daemon.data)
    connect(daemon.address).check()


def test_it_is_free_after_a_kill(start_daemon):
    daemon = start_daemon()
    daemon.process.send_signal(signal.SIGKILL)
    daemon.process.wait()
    daemon.start()


def test_one_of_a_newer_version_is_refused_and_left_alone(start_daemon):
    daemon = start_daemon()
    daemon.stop()
    (daemon.data / "FORMAT").write_text(NEWER)
    before = {file.name: file.read_bytes() for file in daemon.data.iterdir() if file.name != "leveret.lock"}
    said = start_and_fail(daemon.data)
    assert ": was written by a newer Leveret: format 7, this one reads 2 (" in said
    assert before == {file.name: file.read_bytes() for file in daemon.data.iterdir() if file.name != "leveret.lock"}


@pytest.mark.parametrize("damage", [b"", b"\0" * 48, NEWER.replace("format 7", "format 9").encode(), b"\xff" * 5000],
                         ids=["empty", "zeros", "version", "long"])
def test_a_damaged_format_file_is_repaired_and_nothing_is_lost(start_daemon, connect, damage):
    daemon = start_daemon()
    channel = connect(daemon.address).channel()
    channel.call("queue.declare", queue="kept", durable=True)
    channel.connection.close()
    daemon.stop()
    (daemon.data / "FORMAT").write_bytes(damage)
    daemon.start()
    notice = f"data directory {daemon.data}: FORMAT was damaged; the directory is assumed to have format 1"
    assert notice in daemon.output()
    assert SOUND.fullmatch((daemon.data / "FORMAT").read_text())
    assert (daemon.data / "FORMAT.damaged").read_bytes() == damage
    assert connect(daemon.address).channel().exists("queue", "kept")


@pytest.mark.usefixtures("configured")
def test_a_path_below_a_file_is_named(tmp_path):
    (tmp_path / "file").write_text("x")
    assert f": {tmp_path}/file is not a directory (" in start_and_fail(tmp_path / "file" / "data")
    assert f": {tmp_path}/file is not a directory (" in start_and_fail(tmp_path / "file")


@pytest.mark.usefixtures("configured")
@pytest.mark.skipif(os.geteuid() != 0, reason="only root may become somebody else")
def test_owner_and_mode_are_named_where_it_is_not_writable(reachable, program):
    data = reachable / "data"
    data.mkdir(mode=0o755)
    command = [str(program), "--port", "0", "--data-dir", str(data)]
    result = subprocess.run(command, capture_output=True, text=True, timeout=60, stdin=subprocess.DEVNULL, user=NOBODY,
                            group=NOBODY, extra_groups=[], cwd="/")
    assert result.returncode == 1, result.stdout + result.stderr
    assert "is not writable for nobody (user 65534): it belongs to root (user 0) and has mode 0755" in result.stderr


@pytest.mark.skipif(os.geteuid() != 0, reason="only root may give files away")
def test_messages_that_another_user_has_written_are_not_taken_for_damaged(start_daemon, connect, program):
    """Somebody has started the broker as root once."""
    daemon = start_daemon()
    channel = connect(daemon.address).channel()
    queue = channel.queue(durable=True, exclusive=False)
    channel.call("confirm.select")
    channel.publish("", queue, b"kept", delivery_mode=2)
    channel.wait("basic.ack")
    daemon.stop()
    files = sorted(file.name for file in daemon.data.iterdir())
    for file in [daemon.data, *daemon.data.iterdir()]:
        if not file.name.startswith("journal-"):
            os.chown(file, NOBODY, NOBODY)
    command = [str(program), "--port", "0", "--data-dir", str(daemon.data)]
    result = subprocess.run(command, capture_output=True, text=True, timeout=60, stdin=subprocess.DEVNULL, user=NOBODY,
                            group=NOBODY, extra_groups=[], cwd="/")
    assert result.returncode == 1, result.stdout + result.stderr
    assert result.stderr.startswith(f"data directory {daemon.data}: open journal-"), result.stderr
    assert result.stderr.endswith(": Permission denied\n")
    assert sorted(file.name for file in daemon.data.iterdir()) == files
    daemon.start()
    assert connect(daemon.address).channel().get_soon(queue).body == b"kept"


@pytest.mark.usefixtures("configured")
@pytest.mark.skipif(os.geteuid() != 0, reason="only root may mount")
def test_a_read_only_file_system_is_named(tmp_path):
    data = tmp_path / "data"
    data.mkdir()
    subprocess.run(["mount", "-t", "tmpfs", "-o", "ro,size=64k", "tmpfs", str(data)], check=True)
    try:
        assert ": is not writable: Read-only file system (" in start_and_fail(data)
    finally:
        subprocess.run(["umount", str(data)], check=True)


@pytest.mark.usefixtures("configured")
@pytest.mark.parametrize("system", [False, True])
def test_without_one_it_is_where_this_user_may_write(reachable, program, system):
    home = reachable / "home"
    environment = {"HOME": str(home), "PATH": os.environ["PATH"]}
    if system:
        environment["XDG_DATA_HOME"] = str(reachable / "xdg")
    user = {}
    if os.geteuid() == 0:
        user = {"user": NOBODY, "group": NOBODY, "extra_groups": []}
        reachable.chmod(0o777)
    if os.access("/var/lib/leveret", os.W_OK) and os.geteuid() != 0:
        pytest.skip("this user may write to /var/lib/leveret")
    process = subprocess.Popen([str(program), "--port", "0", "--loops", "4"], stdout=subprocess.PIPE, text=True,
                               env=environment,
                               cwd="/", stdin=subprocess.DEVNULL, **user)
    try:
        expected = reachable / "xdg/leveret" if system else home / ".local/share/leveret"
        lines = iter(process.stdout.readline, "")
        assert any(line.endswith(f"data directory {expected}\n") for line in lines)
        assert stat.S_IMODE(expected.stat().st_mode) == 0o700
        assert any("Server startup complete" in line for line in lines)
    finally:
        process.terminate()
        try:
            process.communicate(timeout=60)
        finally:
            process.kill()
        assert process.wait() == 0


@pytest.mark.usefixtures("configured")
def test_checking_and_asking_touch_no_directory(tmp_path):
    config = tmp_path / "leveret.yaml"
    config.write_text(CONFIG)
    for action in (["--check-config"], ["ping", "--port", "1"], ["--help"], ["--version"]):
        subprocess.run([str(binary()), *action, "--config", str(config), "--data-dir", str(tmp_path / "data")],
                       capture_output=True, timeout=60, stdin=subprocess.DEVNULL, check=False)
        assert not (tmp_path / "data").exists(), action


def test_the_lock_is_not_needed_to_ask(start_daemon):
    daemon = start_daemon()
    result = subprocess.run([str(binary()), "ping", "--port", str(daemon.address[1]), "--data-dir", str(daemon.data)],
                            capture_output=True, timeout=60, stdin=subprocess.DEVNULL, check=False)
    assert result.returncode == 0, result.stderr
