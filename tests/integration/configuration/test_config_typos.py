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
