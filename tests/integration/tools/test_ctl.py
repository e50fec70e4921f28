"""leveretctl over the local socket."""
import json
import os
import subprocess
from daemon import binary

import pytest
from management import QUICK_HASHES, Api


@pytest.fixture
def ctl(start_daemon):
    def run(*words, code=0):
        done = subprocess.run([run.program, "-q", "--data-dir", run.daemon.data, *words],
                              executable=binary().with_name("leveretctl"), capture_output=True, text=True,
                              check=False)
        assert done.returncode == code, done.stderr
        return done.stderr if code else done.stdout

    run.program = "leveretctl"
    run.daemon = start_daemon(QUICK_HASHES)
    return run


def test_a_set_up_script_works_and_its_export_undoes_a_reset(ctl, connect, tmp_path):
    ctl("add_vhost", "shop")
    ctl("add_user", "app", "pw")
    ctl("add_user", "app", "pw", code=70)
    ctl("set_user_tags", "app", "monitoring")
    ctl("set_permissions", "-p", "shop", "app", ".*", ".*", ".*")
    ctl("set_policy", "short", "^q", '{"max-length":1}', "--priority", "2")
    ctl("authenticate_user", "app", "wrong", code=65)
    ctl("export_definitions", tmp_path / "all.json")
    ctl("reset", code=69)
    for step in ("stop_app", "reset", "start_app"):
        ctl(step)
    assert ctl("list_users") == "user\ttags\nguest\t[administrator]\n"
    ctl("import_definitions", tmp_path / "all.json")
    assert json.loads(ctl("list_policies", "--formatter", "json"))[0]["priority"] == 2
    connect(ctl.daemon.address, user="app", password="pw", vhost="shop").channel().queue("q")


def test_csv_in_a_pipe_escapes_control_characters(ctl):
    Api(ctl.daemon)("PUT", "queues/%2F/a%1B%5B31m%09b%5C%C3%A9")
    assert ctl("list_queues", "name", "-s", "--formatter=csv") == '"a\\x1b[31m\tb\\é"\n'


def test_a_name_is_no_formula_and_checks_fail_without_a_broker(ctl):
    Api(ctl.daemon)("PUT", "queues/%2F/=1")
    assert ctl("list_queues", "-s", "--formatter=csv") == '"\'=1","0"\n'
    ctl("list_queues", "colour", code=64)
    assert ctl("ping") == "Ping succeeded\n"
    ctl("shutdown")
    ctl.daemon.wait_exit()
    ctl("check_running", code=69)


def test_checks_tell_a_running_broker_from_a_stopped_one_and_from_one_with_an_alarm(ctl):
    port = str(ctl.daemon.address[1])
    status = json.loads(ctl("status", "--formatter=json"))
    [node] = json.loads(ctl("cluster_status", "--formatter=json"))["running_nodes"]
    assert (status["pid"], status["totals"]["virtual_host_count"]) == (ctl.daemon.process.pid, 1)
    assert f"port: {port}, protocol: amqp" in ctl("status", "-n", node)
    assert port in ctl("check_port_connectivity") and port in ctl("check_port_listener", "9", code=69)
    assert ctl("alarms") == f"Node {node} reported no alarms, local or clusterwide\n"
    assert node in ctl("wait", "--pid", "1")
    ctl.daemon.reload("limits: {disk_free_limit: 900000GB}\n", "configuration reloaded")
    assert "disk space alarm" in ctl("check_local_alarms", code=69) and "disk space alarm" in ctl("alarms")
    ctl("stop_app")
    for command, code in (("ping", 0), ("check_running", 69), ("status", 64), ("wait --pid 1 -t 1", 75)):
        ctl(*command.split(), code=code)


def test_messages_are_explained_looked_at_and_moved(ctl, connect):
    channel = connect(ctl.daemon.address).channel()
    channel.bind(channel.queue("b", arguments={"x-max-length": 9}), "amq.topic", "k.*")
    for body in (b"one", b"\x1b[2Jtwo"):
        channel.publish("", channel.queue("a"), body)
    channel.await_ready("a", 2)
    for command in ("why a", "attention", "top"):
        assert "2 messages are ready, and the queue has no consumer" in ctl(*command.split())
    assert "two" in ctl("peek", "a") and "\x1b" not in ctl("peek", "a")
    assert ctl("-s", "route", "amq.topic", "k.1").startswith("b\t")
    assert ctl("-s", "move", "a", "b", "--dry-run") == "b\t2\t2\n"
    ctl("move", "a", "b", "--filter", '{"contains": "one"}')
    assert "│ b    │ 1        │" in ctl("list_queues", "--formatter=pretty_table")
    assert '[["x-max-length","long",9]]' in ctl("list_queues", "arguments", "--formatter=json")


def test_bash_completes_commands_and_names_without_running_them(ctl, tmp_path):
    Api(ctl.daemon)("PUT", "queues/%2F/a$(id)")
    (tmp_path / "leveret.yaml").write_text(f"data_dir: {ctl.daemon.data}\n")
    surroundings = os.environ | {"LEVERET_CONFIG_FILE": tmp_path / "leveret.yaml",
                                 "PATH": f"{binary().parent}:{os.environ['PATH']}"}
    script = ctl("completion", "bash") + 'COMP_WORDS=("$0" "$@") COMP_CWORD=$#; _leveretctl; echo "${COMPREPLY[@]}"'
    for typed, offered in (("-q pur", "purge_queue"), ("peek a", r"a\$\(id\)"), ("--form", "--formatter")):
        assert subprocess.check_output(["bash", "-c", script, "leveretctl", *typed.split()], env=surroundings,
                                       text=True) == offered + "\n"


@pytest.mark.parametrize(("plugin", "code"), [("rabbitmq_management", 0), ("rabbitmq_federation", 0),
                                              ("rabbitmq_auth_backend_amqp", 70)])
def test_only_built_in_plugins_can_be_enabled_and_that_needs_no_broker(plugin, code, tmp_path, monkeypatch):
    monkeypatch.setenv("RABBITMQ_ENABLED_PLUGINS_FILE", str(tmp_path / "enabled_plugins"))
    assert subprocess.call(["rabbitmq-plugins", "enable", "--offline", plugin],
                           executable=binary().with_name("leveretctl")) == code


def test_users_and_limits_are_listed_as_ansible_reads_them(ctl):
    ctl.program = "rabbitmqctl"
    ctl("add_user", "app", "pw")
    for exchange in "ab":
        ctl("set_topic_permissions", "app", exchange, "^w", "^r")
    for _ in range(2):
        ctl("clear_topic_permissions", "app", "a")
        ctl("clear_permissions", "app")
    assert json.loads(ctl("list_user_topic_permissions", "app", "--formatter", "json")) == [
        {"vhost": "/", "exchange": "b", "write": "^w", "read": "^r"}]
    ctl("list_user_topic_permissions", "nobody", code=67)
    ctl("clear_permissions", "nobody", code=69)
    ctl("set_user_limits", "app", '{"max-channels": 9, "max-connections": 2}')
    assert json.loads(ctl("list_user_limits", "--user", "app")) == {"max-channels": 9, "max-connections": 2}
    ctl("clear_user_limits", "app", "all")
    assert ctl("list_user_limits", "--user", "app") == "{}\n"
    assert ctl("list_vhost_limits") == "\n"
    ctl("set_vhost_limits", '{"max-queues": 50}')
    assert ctl("list_vhost_limits") == '{"max-queues":50}\n'
    assert ctl("list_vhost_limits", "--global") == 'vhost\tlimits\n/\t{"max-queues":50}\n'
    ctl("set_global_parameter", "site", '"north"')
    assert 'site\t"north"\n' in ctl("list_global_parameters")


def test_arguments_and_vhosts_are_listed_as_puppet_reads_them(ctl):
    ctl.program = "rabbitmqctl"
    Api(ctl.daemon)("PUT", "queues/%2F/q", {"arguments": {"a": 'x"y', "b": 7, "c": [True, {"d": ""}]}})
    assert ctl("-s", "list_queues", "arguments") == '[{"a","x\\"y"},{"b",7},{"c",[true,[{"d",[]}]]}]\n'
    assert "amq.topic\t[]\n" in ctl("list_exchanges", "name", "arguments")
    ctl("update_vhost_metadata", "shop", "--description", "d", code=69)
    ctl("add_vhost", "shop", "--description", "d")
    ctl("update_vhost_metadata", "shop", "--tags", "a,b", "--default-queue-type", "quorum")
    assert "shop\td\tquorum\t[a, b]\n" in ctl("list_vhosts", "name,description,default_queue_type,tags", "-s")


def test_leveretctl_keeps_its_own_formats(ctl):
    Api(ctl.daemon)("PUT", "queues/%2F/q", {"arguments": {"b": 7}})
    ctl("set_vhost_limits", '{"max-queues": 50}')
    ctl("set_global_parameter", "site", '"north"')
    assert ctl("-s", "list_queues", "arguments") == '{"b":7}\n'
    assert ctl("list_vhost_limits") == 'vhost\tlimits\n/\t{"max-queues":50}\n'
    assert "site\tnorth\n" in ctl("list_global_parameters")


def test_eval_checks_a_password_and_nothing_else(ctl):
    check = 'rabbit_access_control:check_user_pass_login(list_to_binary("{}"), list_to_binary("{}")).'.format
    ctl("add_user", "a/b", 'p"w')
    assert ctl("eval", check("a/b", r'p\"w')) == "{ok,user}\n"
    for user, password in (("a/b", "pw"), ("nobody", "pw")):
        assert ctl("eval", check(user, password)).startswith("{refused,")
    for other in ("node().", check("a/b", "s3cret")[:-4], check("a/b", "s3cret") + " halt()."):
        assert "s3cret" not in ctl("eval", other, code=64)


def test_a_dry_run_is_honoured_or_refused(ctl, tmp_path):
    (tmp_path / "one.json").write_text('{"queues": [{"name": "new", "vhost": "/"}]}')
    Api(ctl.daemon)("PUT", "queues/%2F/q")
    assert "dry run: 1 new" in ctl("import_definitions", "--dry-run", tmp_path / "one.json")
    assert "has no --dry-run" in ctl("delete_queue", "q", "--dry-run", code=64)
    assert ctl("-s", "list_queues", "name") == "q\n"


def test_wait_fails_if_the_process_does_not_exist(ctl):
    ctl("wait", "--pid", str(ctl.daemon.process.pid))
    # This is above the largest pid that Linux allows.
    assert "Process 5000000 is not running" in ctl("wait", "--pid", "5000000", code=69)
    for invalid in ("", "0", "abc"):
        ctl("wait", "--pid", invalid, code=64)


def test_diagnosis_is_limited_to_the_named_vhost(ctl):
    api = Api(ctl.daemon)
    for vhost in ("north", "south"):
        ctl("add_vhost", vhost)
        ctl("set_permissions", "-p", vhost, "guest", ".*", ".*", ".*")
        api("PUT", f"queues/{vhost}/{vhost}-jobs")
        api("PUT", f"queues/{vhost}/{vhost}-jobs/pause")
    for command in ("attention", "top"):
        assert "north-jobs" in ctl(command) and "south-jobs" in ctl(command)
        limited = ctl(command, "-p", "north")
        assert "north-jobs" in limited and "south-jobs" not in limited
        assert "No vhost 'nroth'" in ctl(command, "-p", "nroth", code=69)
    assert "It exists in vhost 'south'" in ctl("why", "south-jobs", code=69)
