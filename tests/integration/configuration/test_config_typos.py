"""--check-config finds small typos that open access, drop messages or prevent a start."""
import pytest
from conf_broker import check_config


@pytest.mark.parametrize(("text", "problem"), [
    ("loopback_users:", "is blank"),
    ("loopback_users: ${BLANK}", "is blank"),
    ("loopback_users: []", ""),
    ("queues: [{name: q, arguments: {x-overflow:reject-publish}}]", "write 'x-overflow: reject-publish'"),
    ("management: {port: 5672}", "amqp and management both listen on port 5672"),
    ("listeners: [{protocol: mqtt}]\nmetrics: {listeners: ['*:1883']}", "mqtt and metrics"),
    ("management: {listeners: ['127.0.0.2:5672']}", ""),
])
def test_a_typo_fails_the_strict_check(tmp_path, text, problem):
    code, output = check_config(tmp_path, text, "--strict", name="leveret.yaml", BLANK="")
    assert bool(code) == bool(problem) and problem in output, output


LOGIN = ("permissions: [{user: app, vhost: /, configure: .*, write: .*, read: .*}]\n"
         "users:\n- name: app\n  tags: [administrator]\n  ")


@pytest.mark.parametrize(("name", "text", "variable"), [
    ("leveret.yaml", LOGIN + "password_env: SECRET", "SECRET"),
    ("leveret.yaml", LOGIN + "password: ${SECRET}", "SECRET"),
    ("leveret.yaml", "replication: {listen: '127.0.0.1:5680', secret: '${SECRET}'}", "SECRET"),
    ("leveret.yaml", "queues: [jobs]", "LEVERET_DEFAULT_PASS"),
    ("leveret.yaml", "queues: [jobs]", "RABBITMQ_DEFAULT_PASS"),
    ("rabbitmq.conf", "default_pass = $(SECRET)", "SECRET"),
])
def test_a_secret_from_a_variable_that_ends_with_a_line_break_gets_a_warning(tmp_path, name, text, variable):
    secret = "hunter2" * 5
    assert check_config(tmp_path, text, "--strict", name=name, **{variable: secret})[0] == 0
    code, output = check_config(tmp_path, text, "--strict", name=name, **{variable: secret + "\n"})
    assert (code, output.count("line break"), "hunter2" in output) == (1, 1, False), output


def test_a_block_scalar_gets_that_warning_and_a_password_file_does_not(tmp_path):
    code, output = check_config(tmp_path, LOGIN + "password: |\n    hunter2\n", "--strict", name="leveret.yaml")
    assert (code, "line break" in output, "hunter2" in output) == (1, True, False), output
    (tmp_path / "password").write_text("hunter2\n")
    assert check_config(tmp_path, LOGIN + "password_file: password", "--strict", name="leveret.yaml")[0] == 0


def test_the_line_break_stays_part_of_the_password(start_daemon, connect, monkeypatch):
    monkeypatch.setenv("SECRET", "hunter2\n")
    daemon = start_daemon(LOGIN + "password_env: SECRET")
    assert "the variable SECRET ends with a line break" in daemon.output()
    connect(daemon.address, user="app", password="hunter2\n").close()
