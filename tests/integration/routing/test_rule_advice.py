"""Warnings about rules in --check-config, the log and the route tester, and rules on compressed bodies."""
import gzip
import json
import subprocess
import zlib

import pytest
from conf_broker import check_config
from daemon import binary
from management import QUICK_HASHES, Api, eventually
from router_tools import crash, recipients

pytestmark = pytest.mark.better

MISTAKES = QUICK_HASHES + """
exchanges: [{name: r, type: x-router, arguments: {x-control-queue: control}}]
queues: [a, b, c]
bindings: [{source: r, destination: a, arguments: {x-rule: "x-tenant = 'a'"}}]
"""
HYPHEN = 'x-tenant is read as a subtraction; write "x-tenant"'
QUOTES = """"eu" in double quotes is the name of a header; write 'eu'"""


def test_the_check_warns_without_showing_secrets(tmp_path):
    code, output = check_config(tmp_path, MISTAKES, name="leveret.yaml")
    assert (code, f"bindings[0].arguments.x-rule: {HYPHEN}" in output) == (0, True), output
    code, output = check_config(tmp_path, MISTAKES.replace("x-tenant", "${A}"), name="leveret.yaml", A="hunter-two")
    assert (code, "wrong quotes" in output, "hunter" in output) == (0, True, False), output


def test_the_log_and_the_route_tester_give_corrections(start_daemon, connect):
    daemon = start_daemon(MISTAKES)
    api, channel = Api(daemon), connect(daemon.address).channel()
    channel.bind("b", "r", "", {"x-rule": 'region = "eu"'})
    assert recipients(channel, "r", "ab", headers={"region": "us", "eu": "us"}) == ["b"]
    for rule in ("retry-count > 1", "retry-count > 1", "amount > 5"):
        channel.publish("", "control", json.dumps({"op": "subscribe", "queue": "c", "rule": rule}))

    request = {"exchange": "r", "headers": {"amount": "12"}}
    eventually(lambda: api("POST", "route", request)["steps"][0]["binding_count"] == 4)
    [step] = api("POST", "route", request)["steps"]
    warnings = [f"{one['destination']}: {one['warning']}" for one in step["warnings"]]
    for part in (f"a: {HYPHEN}", f"b: {QUOTES}", "c: retry-count is read", "write CAST(amount AS NUMBER)"):
        assert sum(part in warning for warning in warnings) == 1, warnings
    piped = subprocess.run([binary().with_name("leveretctl"), "-q", "--data-dir", daemon.data, "route", "r", ""],
                           capture_output=True, text=True, check=True)
    assert (QUOTES in piped.stderr, QUOTES in piped.stdout) == (True, False)

    logged = f"check the rule that binds queue 'b' to router 'r' in vhost '/': {QUOTES}"
    daemon.wait_log("retry-count is read")
    assert [daemon.output().count(part) for part in (HYPHEN, logged, "retry-count is read")] == [1, 1, 1]
    crash(daemon)
    assert daemon.output().count(logged) == 2


COMPRESSING = """
exchanges: [{name: r, type: x-router, arguments: {x-max-examined-body: 1KiB}}]
queues: [vip, unreadable]
bindings:
  - {source: r, destination: vip, arguments: {x-rule: "'vip' IN body.tags"}}
  - {source: r, destination: unreadable, arguments: {x-rule: body IS NULL}}
policies: [{name: p, pattern: ^r$, definition: {x-decompress: %s}}]
"""


def test_a_policy_lets_rules_read_compressed_bodies(start_daemon, connect):
    daemon = start_daemon(COMPRESSING % "false")
    channel = connect(daemon.address).channel()
    text = b'{"tags": ["vip"]}'.ljust(1024)

    def route(body, encoding):
        return recipients(channel, "r", ["vip", "unreadable"], body, content_encoding=encoding)

    assert route(gzip.compress(text), "gzip") == ["unreadable"]
    daemon.reload(COMPRESSING % "true", "configuration reloaded")
    assert route(zlib.compress(text), "deflate") == route(text, "utf-8") == ["vip"]
    assert route(gzip.compress(text + b" "), "gzip") == route(gzip.compress(text)[:-1], "gzip") == ["unreadable"]
    body = gzip.compress(text)
    channel.publish("r", "", body, content_encoding="gzip")
    assert channel.get_soon("vip").body == body
