"""Where the broker answers: on this host alone, on both families of addresses, and where it was told to."""
import ctypes
import fcntl
import os
import socket
import struct
import subprocess
import threading
from contextlib import contextmanager
from pathlib import Path

import pytest
from amqp_wire import connect
from daemon import binary
from process import TIMEOUT, running

pytestmark = pytest.mark.usefixtures("configured")


@contextmanager
def taken_port(host):
    """Listens on that host, as some other program would, and yields the port."""
    with socket.socket() as reserved:
        # The kernel gives this IPv4 port to no other test, but the broker can still listen on it.
        reserved.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        reserved.bind(("127.0.0.1", 0))
        port = reserved.getsockname()[1]
        with socket.create_server((host, port), family=socket.AF_INET6 if ":" in host else socket.AF_INET):
            yield str(port)


def has_ipv6():
    try:
        socket.create_server(("::1", 0), family=socket.AF_INET6).close()
    except OSError:
        return False
    return True


IPV6 = pytest.mark.skipif(not has_ipv6(), reason="this host has no ::1")


def ping(*options):
    return subprocess.run([str(binary()), "ping", *options], capture_output=True, text=True, timeout=TIMEOUT,
                          stdin=subprocess.DEVNULL, check=False)


@IPV6
@pytest.mark.parametrize("options", [[], ["--bind", "localhost"]])
def test_both_families_have_one_port(tmp_path, options):
    with running(tmp_path, "--port", "0", *options) as broker:
        listening = broker.wait_start()
        port = listening[0][1]
        assert listening == [("127.0.0.1", port), ("::1", port)]
        for host in ("127.0.0.1", "::1"):
            connect((host, port)).close()
        assert ping("--port", str(port), *options).returncode == 0
        broker.end()


@IPV6
def test_the_default_does_without_an_ipv6_port_that_is_taken(tmp_path):
    with taken_port("::1") as port, running(tmp_path, "--port", port) as broker:
        assert broker.wait_start() == [("127.0.0.1", int(port))]
        assert f"cannot listen on [::1]:{port}: Address already in use; left out\n" in "".join(broker.lines)
        broker.end()


@pytest.mark.parametrize("host, options", [("127.0.0.1", []), pytest.param("::1", ["--bind", "localhost"], marks=IPV6)])
def test_no_other_address_is_left_out(tmp_path, host, options):
    with taken_port(host) as port, running(tmp_path, "--port", port, *options) as broker:
        broker.wait_line(f"{port}: Address already in use\n")
        assert broker.process.wait(TIMEOUT) == 1


def test_connections_that_came_to_nothing_delay_no_other(tmp_path):
    library = tmp_path / "accept_errors.so"
    subprocess.run(["cc", "-shared", "-fPIC", "-Wall", "-Wextra", "-Werror", "-o", str(library),
                    str(Path(__file__).with_name("accept_errors.c")), "-ldl"], check=True)
    with running(tmp_path, "--port", "0", before=["env", f"LD_PRELOAD={library}"]) as broker:
        connect(broker.wait_start()[0]).close()
        broker.process.terminate()
        assert "cannot accept" not in broker.process.communicate(timeout=TIMEOUT)[0].decode()


@pytest.fixture
def in_own_network():
    """Runs a function where there is nothing but a loopback device, so that all ports are free and no
    other machine sees what listens on all addresses."""
    clone_newnet, iff_up, siocsifflags = 0x40000000, 1, 0x8914

    def run(function):
        result = []

        def enter():
            # A thread may have a network of its own; what it starts is there, too.
            if ctypes.CDLL(None, use_errno=True).unshare(clone_newnet) != 0:
                return result.append(OSError(ctypes.get_errno(), "unshare"))
            with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as any_socket:
                fcntl.ioctl(any_socket, siocsifflags, struct.pack("16sH14x", b"lo", iff_up))
            try:
                result.append(function())
            except BaseException as error:  # noqa: BLE001 (the caller raises it)
                result.append(error)

        thread = threading.Thread(target=enter)
        thread.start()
        thread.join()
        if isinstance(result[0], BaseException):
            raise result[0]

    if os.geteuid() != 0:
        pytest.skip("only root may make a network")
    return run


def check_all_answer(broker, *options):
    for host in ("127.0.0.1", "::1"):
        connect((host, 5672)).close()
    assert ping(*options).returncode == 0
    broker.end()


@IPV6
@pytest.mark.parametrize("options, expected", [
    ([], ["127.0.0.1", "::1"]), (["--bind", "*"], ["0.0.0.0", "::"]), (["--bind", "::"], ["::"])])
def test_what_it_listens_on(tmp_path, in_own_network, options, expected):
    def check():
        with running(tmp_path, *options) as broker:
            assert broker.wait_start() == [(host, 5672) for host in expected]
            check_all_answer(broker, *options)

    in_own_network(check)


@IPV6
def test_the_wildcards_of_both_families_can_be_configured_together(tmp_path, in_own_network):
    config = tmp_path / "leveret.yaml"
    config.write_text("listeners: [{address: '::'}, {address: 0.0.0.0}]\n")

    def check():
        with running(tmp_path, "--config", str(config)) as broker:
            assert broker.wait_start() == [("::", 5672), ("0.0.0.0", 5672)]
            check_all_answer(broker, "--config", str(config))

    in_own_network(check)


@IPV6
def test_a_container_listens_on_both_families(tmp_path, in_own_network):
    (tmp_path / "leveret.yaml").write_text("")
    options = ["--container", "--config", str(tmp_path / "leveret.yaml")]

    def check():
        with running(tmp_path, *options) as broker:
            assert broker.wait_start() == [("0.0.0.0", 5672), ("::", 5672)]
            check_all_answer(broker, *options)

    in_own_network(check)


@pytest.mark.parametrize(("data", "more", "host", "findings"), [
    ("new", "", "0.0.0.0", set()), ("new", "loopback_users: none", "0.0.0.0", {"log in as guest"}),
    ("existing", "", "127.0.0.1", {"cannot be reached"})])
def test_only_a_new_container_opens_listeners_without_an_address(tmp_path, in_own_network, data, more, host, findings):
    (tmp_path / "leveret.yaml").write_text("listeners: [{port: 5672}, {protocol: mqtt}]\n" + more)

    def ctl(folder, *arguments):
        return subprocess.run([binary().with_name("leveretctl"), "--data-dir", folder / "data", *arguments],
                              capture_output=True, text=True, timeout=TIMEOUT, check=False).stdout

    def start_and_back_up(folder):
        with running(folder, "--container", "--config", str(tmp_path / "leveret.yaml")) as broker:
            assert broker.wait_start()[0] == (host, 5672)
            assert f"{host}:1883" in "".join(broker.lines)
            report = ctl(folder, "attention")
            assert {text for text in ("log in as guest", "cannot be reached") if text in report} == findings
            ctl(folder, "backup", tmp_path / "backup")

    def check():
        if data == "existing":
            with running(tmp_path) as broker:
                broker.wait_start()
        start_and_back_up(tmp_path)
        start_and_back_up(tmp_path)
        with running(tmp_path / "restored", "--container", "--restore", str(tmp_path / "backup")) as restore:
            assert restore.process.wait(TIMEOUT) == 0
        start_and_back_up(tmp_path / "restored")

    in_own_network(check)


def test_a_container_starts_without_ipv6(tmp_path, in_own_network):
    library = tmp_path / "no_ipv6.so"
    subprocess.run(["cc", "-shared", "-fPIC", "-o", library, Path(__file__).with_name("no_ipv6.c"), "-ldl"], check=True)
    (tmp_path / "leveret.yaml").write_text("")

    def check():
        with running(tmp_path, "--container", "--config", str(tmp_path / "leveret.yaml"),
                     before=["env", f"LD_PRELOAD={library}"]) as broker:
            assert broker.wait_start() == [("0.0.0.0", 5672)]
            assert "management API on http://0.0.0.0" in "".join(broker.lines)
            connect(("127.0.0.1", 5672)).close()

    in_own_network(check)
