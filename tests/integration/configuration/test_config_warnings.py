"""Warnings about a valid configuration: in --check-config, and in the log at the start and at a reload."""
from pathlib import Path

import pytest
from conf_broker import check_config

ROOT = Path(__file__).parents[3]
TRAPS = """listeners: [{address: 127.0.0.1, port: 0}]
users: [{name: app, password: secret, tags: [admin]}]
exchanges: [{name: events, type: topic, arguments: {alternate-exchange: lost}}]
queues: [jobs]
bindings: [{source: events, destination: jobs, arguments: {x-rile: "total > 1"}}]
"""
WARNINGS = ["leveret.yaml:2:8: users: none of these users can log in to the management UI",
            "leveret.yaml:2:46: users[0].tags[0]: the tag 'admin' is unknown",
            "leveret.yaml:2:9: users[0]: user 'app' has no permissions",
            "leveret.yaml:3:73: exchanges[0].arguments.alternate-exchange: exchange 'lost' is not declared",
            "leveret.yaml:5:68: bindings[0].arguments.x-rile: has no effect on an exchange of type topic"]


def test_the_check_the_start_and_a_reload_give_the_same_warnings(start_daemon, tmp_path):
    code, checked = check_config(tmp_path, TRAPS, name="leveret.yaml")
    assert (code, "configuration is valid" in checked) == (0, True), checked
    daemon = start_daemon(TRAPS)
    for output in (checked, daemon.output(), daemon.reload(TRAPS, "configuration reloaded")):
        assert [warning for warning in WARNINGS if warning not in output] == [], output


def test_a_warning_does_not_show_text_from_the_environment(tmp_path):
    code, output = check_config(tmp_path, TRAPS.replace("admin", "'${A}'").replace("lost", "'${A}'"),
                                name="leveret.yaml", A="hunter2")
    assert (code, output.count("(from the environment)"), "hunter2" in output) == (0, 2, False), output


@pytest.mark.parametrize("name", ["config/leveret.example.yaml", "server/packaging/leveret.yaml",
                                  "docker/config/leveret.yaml", "exchange/examples/closed_list.yaml"])
def test_the_example_files_get_no_warning(tmp_path, name):
    result = check_config(tmp_path, (ROOT / name).read_text(), name="leveret.yaml", APP_PASSWORD="secret")
    assert result == (0, "configuration is valid\n")


@pytest.mark.parametrize(("text", "warning"), [
    ("management: {basic_auth: false}\n", "nobody can log in"),
    ("auth: {mechanisms: [EXTERNAL]}\n", "no AMQP client can log in"),
    ("loopback_users: [gust]\n", "guest can log in from other hosts"),
    ("exchanges: [{name: events, type: topic}]\n"
     "topic_permissions: [{user: guest, exchange: evnts, write: '^eu', read: ''}]\n", "does not restrict"),
])
def test_a_lockout_or_an_unintended_opening_gets_a_warning(tmp_path, text, warning):
    code, output = check_config(tmp_path, text, name="leveret.yaml")
    assert (code, warning in output) == (0, True), output
