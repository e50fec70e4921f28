"""leveretctl trusts the local socket only if it belongs to the broker's user."""
import os
import shutil
import socket
import subprocess
import tempfile
from pathlib import Path

import pytest
from daemon import binary

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="takes other users")
BROKER_USER, OTHER_USER = 65534, 65533


def ping(data):
    return subprocess.run([binary().with_name("leveretctl"), "--data-dir", data, "ping", "-t", "30"],
                          capture_output=True, text=True, timeout=90, check=False)


@pytest.fixture
def hidden():
    """A broker of another user, whose files appear as root's, as on a shared folder of a desktop VM."""
    with tempfile.TemporaryDirectory() as folder:
        os.chmod(folder, 0o777)
        # A copy, because other users may be unable to reach the checkout.
        program, data = shutil.copy(binary(), folder), Path(folder) / "data"
        with subprocess.Popen([program, "--port", "0", "--data-dir", data], user=BROKER_USER, group=BROKER_USER,
                              cwd=folder, stdout=subprocess.PIPE, text=True) as process:
            try:
                assert any("Server startup complete" in line for line in process.stdout)
                os.chown(data / "control.lock", 0, 0)
                yield process, data
            finally:
                process.kill()


def test_root_reaches_a_broker_whose_mount_hides_owners(hidden):
    result = ping(hidden[1])
    assert result.returncode == 0, result.stderr


def test_the_file_of_an_earlier_release_is_judged_by_its_owner(hidden):
    control = hidden[1] / "control.lock"
    control.write_text(" ".join(control.read_text().split()[:2]) + "\n")
    assert ping(hidden[1]).returncode == 69
    os.chown(control, BROKER_USER, BROKER_USER)
    assert ping(hidden[1]).returncode == 0


def test_a_user_id_from_another_namespace_is_not_trusted(hidden):
    control = hidden[1] / "control.lock"
    control.write_text(" ".join(control.read_text().split()[:3]) + " 1\n")
    assert ping(hidden[1]).returncode == 69


def test_another_user_with_the_name_of_a_killed_brokers_socket_gets_nothing(hidden):
    process, data = hidden
    process.kill()
    process.wait()
    with socket.socket(socket.AF_UNIX) as listener:
        listener.bind("\0" + (data / "control.lock").read_text().split()[0])
        os.seteuid(OTHER_USER)
        try:
            listener.listen()
        finally:
            os.seteuid(0)
        result = ping(data)
        assert result.returncode == 69 and "no broker runs" in result.stderr
        with listener.accept()[0] as connection:
            assert connection.recv(100) == b""
