"""A missing file or variable does not remove users and policies, and does not bring guest back."""
import json
import signal
import subprocess
from contextlib import contextmanager

import pytest
from conf_broker import ConfBroker
from daemon import binary
from process import running

FILE = """
vhosts: [/, {name: shop, default_queue_type: quorum, limits: {max_queues: 5}}]
users: [{name: app, password: s3cret-word, tags: [administrator], limits: {max_channels: 9}}]
permissions: [{user: app, configure: "^a", write: "^b", read: "^c"}]
topic_permissions: [{user: app, exchange: amq.topic, write: "^d", read: "^e"}]
policies: [{name: p, pattern: ^jobs$, apply-to: queues, priority: 3, definition: {dead-letter-exchange: dead}}]
operator_policies: [{name: o, pattern: ^jobs$, definition: {max-length: 1000}}]
exchanges: [{name: dead, type: fanout, durable: false}]
queues: [jobs, parked]
bindings: [{source: dead, destination: parked}, {source: amq.direct, destination: jobs}]
"""
APP = ("app", "s3cret-word")
VARIABLES = {"USER": "app", "PASS": "s3cret-word", "VHOST": "shop"}


@contextmanager
def started(folder, text=None, *options, **variables):
    """The broker is killed afterwards. `variables` are the ends of the names LEVERET_DEFAULT_*."""
    if text is not None:
        (folder / "settings").write_text(text)
        options = ("--config", str(folder / "settings"), *options)
    before = ["env", *(f"LEVERET_DEFAULT_{name}={value}" for name, value in variables.items())]
    with running(folder, "--bind", "127.0.0.1", "--port", "0", *options, before=before) as process:
        yield ConfBroker(process)


def get(broker, path):
    answer = broker.request(path, ":".join(APP))
    assert answer.status == 200, answer.text
    return json.loads(answer.text)


def troubles(broker):
    return {finding["trouble"] for finding in get(broker, "attention")}


def ctl(folder, *arguments):
    subprocess.run([binary().with_name("leveretctl"), "--data-dir", folder / "data", *arguments],
                   stdin=subprocess.DEVNULL, timeout=60, check=True)


def test_the_definitions_stay_without_the_file_until_they_are_forgotten(tmp_path):
    with started(tmp_path, FILE) as broker:
        definitions, bindings = get(broker, "definitions"), get(broker, "bindings")
    for text in (None, "", "# nothing\n---\n"):
        with started(tmp_path, text) as broker:
            assert (get(broker, "definitions"), get(broker, "bindings")) == (definitions, bindings)
            assert "configuration_kept" in troubles(broker)
    with started(tmp_path, FILE) as broker:
        assert "configuration_kept" not in troubles(broker)
    for options in (["--forget-configuration"], []):
        with started(tmp_path, None, *options) as broker:
            assert (broker.admits(), broker.admits(*APP)) == (True, False)


def test_a_backup_has_the_users_but_no_password(tmp_path):
    with started(tmp_path, FILE + "federation_upstreams: {far: {value: {uri: 'amqp://app:s3cret-word@127.0.0.1'}}}"):
        ctl(tmp_path, "backup", tmp_path / "backup")
    assert b"s3cret-word" not in (tmp_path / "backup").read_bytes()
    with running(tmp_path / "restored", "--restore", str(tmp_path / "backup")) as restore:
        assert restore.process.wait(60) == 0
    with started(tmp_path / "restored") as broker:
        ctl(tmp_path / "restored", "stop_app")
        ctl(tmp_path / "restored", "reset")
        ctl(tmp_path / "restored", "start_app")
        assert (broker.admits(), broker.admits(*APP)) == (False, True)


@pytest.mark.parametrize("text", [None, "queues: [jobs]"])
def test_the_default_user_stays_without_its_variables(tmp_path, text):
    with started(tmp_path, text, **VARIABLES) as broker:
        permissions = get(broker, "permissions")
    for left in ([], ["USER"], ["PASS"], ["USER", "PASS"]):
        with started(tmp_path, text, **{name: VARIABLES[name] for name in left}) as broker:
            assert get(broker, "permissions") == permissions
            assert "configuration_kept" in troubles(broker)
    with started(tmp_path, USER="app", PASS="changed") as broker:
        assert (broker.admits("app", "changed"), broker.admits(*APP)) == (True, False)


def test_the_default_user_of_a_rabbitmq_conf_gains_no_permissions(tmp_path):
    for text in ("default_user = app\ndefault_pass = s3cret-word\ndefault_permissions.read = ^a", "queues: [jobs]"):
        with started(tmp_path, text) as broker:
            assert [(it["user"], it["read"]) for it in get(broker, "permissions")] == [("app", "^a")]


def test_a_reload_refuses_an_empty_file_and_does_not_bring_guest_back(tmp_path):
    with started(tmp_path, FILE) as broker:
        for text, answer, has_app in (("\n", "is empty", True), ("{}", "configuration reloaded", False)):
            (tmp_path / "settings").write_text(text)
            broker.process.process.send_signal(signal.SIGHUP)
            broker.process.wait_line(answer)
            assert (broker.admits(), broker.admits(*APP)) == (False, has_app)
    for text in ("{}", None):
        with started(tmp_path, text) as broker:
            assert (broker.admits(), broker.admits(*APP)) == (False, False)


def test_a_container_without_its_file_keeps_local_users_local(tmp_path):
    for text in (FILE + "loopback_users: [app]", None):
        with started(tmp_path, text, "--container") as broker:
            assert broker.admits(*APP)
            assert broker.request(login=":".join(APP), **{"X-Forwarded-For": "192.0.2.1"}).status == 401


def test_guest_stays_local_with_an_empty_file_and_after_a_reload(tmp_path):
    with started(tmp_path, "", "--container") as broker:
        assert "is empty, so guest" in broker.log
        for text, status in (("{}", 401), ("loopback_users: none", 200)):
            (tmp_path / "settings").write_text(text)
            ctl(tmp_path, "reload")
            assert broker.request(**{"X-Forwarded-For": "192.0.2.1"}).status == status


@pytest.mark.parametrize("auth", [
    "mechanisms: [AMQPLAIN]",
    "backends: [http], http: {user_path: &u 'http://127.0.0.1:1', vhost_path: *u, resource_path: *u}"])
def test_login_methods_stay_without_the_file(tmp_path, auth):
    with started(tmp_path, f"{FILE}auth: {{{auth}}}"):
        pass
    for _ in range(2):
        with started(tmp_path) as broker:
            assert not broker.admits(*APP)


def test_an_emptied_definitions_directory_removes_nothing(tmp_path):
    (tmp_path / "more").mkdir()
    for text in (FILE, ""):  # A directory that was always empty prevents no change.
        with started(tmp_path, text + "definitions: more") as broker:
            assert "has no .json file" in broker.log
    file = tmp_path / "more/a.json"
    file.write_text(json.dumps({"policies": [{"vhost": "/", "name": "p", "pattern": "q",
                                              "definition": {"max-length": 9}}]}))
    with started(tmp_path, "definitions: more") as broker:
        file.unlink()
        broker.process.process.send_signal(signal.SIGHUP)
        broker.process.wait_line("would be removed")
    with running(tmp_path, "--port", "0", "--config", str(tmp_path / "settings")) as refused:
        assert refused.process.wait(60) == 1
