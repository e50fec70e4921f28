"""What the environment and --container decide, and what they leave to the user's file."""
import subprocess
from pathlib import Path

import pytest
from amqp_wire import ClosedByBroker, connect
from daemon import binary
from process import running


def may_log_in(address, user, password):
    try:
        connect(address, user=user, password=password).close()
    except ClosedByBroker:
        return False
    return True


@pytest.mark.parametrize("form", ["{}", "{}\n", "{}\r\n", "\ufeff{}\r\n"])
def test_user_and_password_may_stand_in_files(tmp_path, monkeypatch, form):
    for variable, value in (("USER", "app"), ("PASS", "s3cret ")):
        (tmp_path / variable).write_bytes(form.format(value).encode())
        monkeypatch.setenv(f"RABBITMQ_DEFAULT_{variable}_FILE", str(tmp_path / variable))
    with running(tmp_path, "--port", "0") as one:
        address = one.wait_start()[0]
        assert may_log_in(address, "app", "s3cret ")
        assert not may_log_in(address, "app", "guest")
        assert not may_log_in(address, "guest", "guest")


@pytest.mark.parametrize(("variables", "reason"), [
    ({"RABBITMQ_DEFAULT_PASS": ""}, "RABBITMQ_DEFAULT_PASS is empty"),
    ({"RABBITMQ_DEFAULT_PASS_FILE": "empty"}, "it is empty"),
    ({"RABBITMQ_DEFAULT_PASS_FILE": "missing"}, "No such file"),
    ({"RABBITMQ_DEFAULT_PASS_FILE": "empty", "RABBITMQ_DEFAULT_PASS": "x"}, "are both set"),
])
def test_a_password_that_is_not_there_stops_the_start(tmp_path, variables, reason):
    (tmp_path / "empty").write_text("\n")
    result = subprocess.run([binary().resolve(), "--port", "0", "--data-dir", "data"], env=variables, cwd=tmp_path,
                            capture_output=True, text=True, timeout=60, check=False)
    assert result.returncode == 1
    assert reason in result.stderr


def test_variables_of_rabbitmq_that_do_nothing_are_named(tmp_path, monkeypatch):
    monkeypatch.setenv("RABBITMQ_VM_MEMORY_HIGH_WATERMARK", "0.5")
    with running(tmp_path, "--port", "0") as one:
        assert "limits.memory_watermark" in one.wait_line("RABBITMQ_VM_MEMORY_HIGH_WATERMARK has no effect")


@pytest.mark.parametrize("text", [
    '{"listeners": [{"address": "127.0.0.1", "port": 0}]}', '  "listeners": ["127.0.0.1:0"]',
    "listeners.tcp.1 = 127.0.0.1:0"])
def test_listeners_of_the_file_hold_however_they_are_written(tmp_path, text):
    (tmp_path / "mine").write_text(text)
    with running(tmp_path, "--container", "--config", str(tmp_path / "mine")) as one:
        assert "listens on 127.0.0.1" in one.wait_line("reached only from inside")
        assert [host for host, _ in one.wait_start()] == ["127.0.0.1"]


def test_the_files_of_rabbitmqs_image_are_read_and_the_last_word_holds(tmp_path, monkeypatch):
    subprocess.run([Path(__file__).parents[3] / "server/tools/test-certificates.sh", tmp_path], check=True)
    (tmp_path / "conf.d").mkdir()
    (tmp_path / "conf.d/10.conf").write_text("default_user = app\ndefault_pass = old\nlisteners.tcp.1 = wrong")
    (tmp_path / "conf.d/20.conf").write_text(
        "default_pass = new\nlisteners.tcp.1 = 127.0.0.1:0\nlisteners.ssl.1 = 127.0.0.1:0\ncolour = red\n"
        f"ssl_options.certfile = {tmp_path}/server.pem\nssl_options.keyfile = {tmp_path}/server.key\n")
    monkeypatch.setenv("RABBITMQ_CONFIG_FILE", str(tmp_path / "rabbitmq"))
    with running(tmp_path, "--container") as one:
        assert "20.conf:4" in one.wait_line("has no")
        assert may_log_in(one.wait_start()[0], "app", "new")


def run_leveret(*arguments):
    return subprocess.run([binary(), *arguments], capture_output=True, text=True, timeout=60, check=False)


@pytest.mark.parametrize(("names", "unread"), [
    (["leveret.yaml", "rabbitmq.conf"], "rabbitmq.conf"), (["leveret.yaml", "conf.d/a.conf"], "a.conf"),
    (["leveret.yml"], "leveret.yml")])
def test_a_file_that_would_be_ignored_is_refused(tmp_path, monkeypatch, names, unread):
    monkeypatch.setenv("LEVERET_CONFIG_FILE", str(tmp_path / "leveret.yaml"))
    (tmp_path / "conf.d").mkdir()
    for name in names:
        (tmp_path / name).write_text("default_user = app" if name.endswith(".conf") else "queues: [jobs]")
    result = run_leveret("--check-config")
    assert (result.returncode, f"{unread} is not read" in result.stderr) == (1, True), result.stderr
    (tmp_path / names[-1]).write_text("# nothing\n")
    assert run_leveret("--check-config").returncode == 0


def test_a_file_that_is_not_loaded_gets_a_warning_and_a_finding(tmp_path, monkeypatch):
    folder = tmp_path / "leveret"
    folder.mkdir()
    monkeypatch.setenv("LEVERET_CONFIG_FILE", str(folder / "leveret.yaml"))
    for name in ("config.yaml", ".hidden.yaml", "ca.pem"):
        (folder / name).write_text("queues: [jobs]")
    warning = f"{folder}/config.yaml is not loaded"

    def ctl(command):
        return subprocess.run([binary().with_name("leveretctl"), "--data-dir", tmp_path / "data", command],
                              capture_output=True, text=True, timeout=60, check=False).stdout

    with running(tmp_path, "--container", "--bind", "127.0.0.1", "--port", "0") as one:
        one.wait_start()
        assert [warning in line for line in one.lines if "is not loaded" in line] == [True]
        assert warning in ctl("attention")
    (folder / "leveret.yaml").write_text("queues: [mail]")
    with running(tmp_path, "--container", "--bind", "127.0.0.1", "--port", "0") as one:
        one.wait_start()
        assert warning in ctl("attention")
        (folder / "leveret.yaml").write_text("include: config.yaml")
        ctl("reload")
        assert "jobs" in ctl("list_queues") and warning not in ctl("attention")
    # Beside a file that has users, it may belong to another program.
    (folder / "leveret.yaml").write_text("users: [{name: app, password: secret}]")
    assert warning not in run_leveret("--check-config").stderr


def test_a_typo_that_was_never_loaded_fails_the_check_but_not_the_probe(tmp_path, monkeypatch):
    monkeypatch.setenv("LEVERET_CONFIG_FILE", str(tmp_path / "leveret.yaml"))
    monkeypatch.setenv("LEVERET_DATA_DIR", str(tmp_path / "data"))
    (tmp_path / "leveret.yaml").write_text("listeners: ['127.0.0.1:0']")
    (tmp_path / "data").mkdir()
    (tmp_path / "data").chmod(0o1777)
    with running(tmp_path, "--container") as one:
        one.wait_start()
        assert "others may write" not in "".join(one.lines)
        (tmp_path / "leveret.yaml").write_text("polices: []")
        assert run_leveret("--check-config").returncode == 1
        assert run_leveret("--container", "ping").returncode == 0
    assert run_leveret("--container", "ping").returncode == 1


@pytest.mark.parametrize(("files", "chosen"), [
    (["bitnami/rabbitmq/mnesia/mounted"], "bitnami/rabbitmq/mnesia/leveret"),
    (["bitnami/rabbitmq/mnesia/mounted", "leveret/FORMAT"], "leveret"),
    (["bitnami/rabbitmq/mnesia/leveret/FORMAT"], "bitnami/rabbitmq/mnesia/leveret"),
    ([], "rabbitmq/leveret"), (["leveret/notes.txt", "rabbitmq/leveret/FORMAT"], "rabbitmq/leveret"),
    (["leveret/FORMAT"], "leveret"), (["rabbitmq/FORMAT"], "rabbitmq"),
    (["leveret/FORMAT", "rabbitmq/leveret/FORMAT"], None)])
def test_the_entry_point_finds_the_data(tmp_path, files, chosen):
    mocks = {"bin/id": "echo 999", "bin/leveret": 'echo "$LEVERET_DATA_DIR"',
             "bin/mountpoint": '[ -e "$2/mounted" ] || { [ "$2" = ./rabbitmq ] && [ ! -d bitnami ]; }'}
    for name in [*files, *mocks]:
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text("#!/bin/sh\n" + mocks.get(name, ""))
        (tmp_path / name).chmod(0o755)
    script = (Path(__file__).parents[3] / "docker/entrypoint.sh").read_text().replace("/var/lib/", "./")
    script = script.replace(" /bitnami", " ./bitnami").replace(" /opt/", " ./opt/")
    result = subprocess.run(["sh", "-c", script], env={"PATH": f"{tmp_path}/bin:/usr/bin:/bin"}, cwd=tmp_path,
                            capture_output=True, text=True, timeout=60, check=False)
    assert (result.returncode, result.stdout) == ((0, f"./{chosen}\n") if chosen else (1, ""))
    assert chosen or "both ./leveret and ./rabbitmq/leveret" in result.stderr
