"""Checks before a deployment: --check-config with its options, included files, and --test-routes."""
import re
import subprocess

import pytest
from conf_broker import check_config
from daemon import binary

VALID = (0, "configuration is valid\n")
QUEUE = "queues: [{name: q, arguments: {%s}}]\n"
POLICY = "policies: [{name: p, pattern: q, definition: {%s}}]\n"


@pytest.fixture
def check(tmp_path):
    return lambda text, *options, **variables: check_config(tmp_path, text, *options, name="leveret.yaml", **variables)


@pytest.fixture
def teams(tmp_path):
    (tmp_path / "teams").mkdir()
    return tmp_path / "teams"


@pytest.mark.parametrize(("text", "spelling"), [
    (QUEUE % "x-max-length: 100,000", "100000"), (QUEUE % "x-max-length: 1,000,000, x-paused: no", "1000000"),
    (QUEUE % "x-max-length: 100, 000", "100000"), (QUEUE % "x-message-ttl: 1,5s", "1.5s"),
    (QUEUE % "x-message-ttl: 60.000", "60000"), (QUEUE % "x-own: 2,500", "2500"),
    (POLICY % "max-length: 100.000", "100000"), (POLICY % "max-length: 100 000", "100000"),
    (POLICY % "max-length-bytes: 1.000.000", "1000000"), (POLICY % "expires: 30.000ms", "30000ms"),
    ("limits: {connection_max: 10.000}", "10000"), ("limits: {heartbeat: 1.000}", "1000"),
])
def test_an_ambiguous_number_is_one_error_with_the_right_spelling(check, text, spelling):
    code, output = check(text)
    assert (code, output.count("\n")) == (1, 1) and f"did you mean {spelling}?" in output, output


def test_clear_numbers_stay_valid(check):
    assert check(QUEUE % 'x-max-length: 60000.0, x-message-ttl: 0, x-expires: 1.125s, a: 1,"2": ', "--strict") == VALID


AT_LEAST_ONCE = QUEUE % "x-queue-type: quorum, x-dead-letter-exchange: '', x-dead-letter-strategy: at-least-once%s"
BOUND = "queues: [q]\nexchanges: [{name: e, type: %s}]\nbindings: [{source: e, destination: q, %s}]\n"
RIVALS = ("queues: [q]\npolicies: [{name: a, pattern: q, definition: {max-length: 5}},\n"
          "  {name: b, pattern: q, definition: {overflow: reject-publish}%s}]")


@pytest.mark.parametrize(("wrong", "right", "warning"), [
    (POLICY % "message-ttl: 30", POLICY % "message-ttl: 30ms", "write 30s for seconds"),
    ("limits: {consumer_timeout: 60}", "limits: {heartbeat: 60}", "write 60s for seconds"),
    (POLICY % "max-length-bytes: 1.000MB", POLICY % "max-length-bytes: 1.5MB", "did you mean 1000MB?"),
    (BOUND % ("direct", "routing_key: job.#"), BOUND % ("topic", "routing_key: job.#"), "has a wildcard"),
    (BOUND % ("headers", "arguments: {x-match: one}"), BOUND % ("headers", "arguments: {x-match: any}"), "leave out"),
    ("exchanges: [e]\n" + POLICY % "dead-letter-exchange: e",
     BOUND % ("fanout", "vhost: /") + POLICY % "dead-letter-exchange: e", "has no binding"),
    (AT_LEAST_ONCE % "", AT_LEAST_ONCE % "" + POLICY % "overflow: reject-publish", "is not in force"),
    (POLICY % "dead-letter-strategy: at-least-once",
     AT_LEAST_ONCE % ", x-overflow: reject-publish" + POLICY % "dead-letter-strategy: at-least-once", "not in force"),
    (RIVALS % "", RIVALS % ", merge: true", "policy 'b' is ignored here, because policy 'a'"),
])
def test_a_likely_mistake_gets_a_warning_that_fails_a_strict_check(check, wrong, right, warning):
    code, output = check(wrong)
    assert code == 0 and warning in output, output
    code, output = check(wrong, "--strict")
    assert code == 1 and "is valid" not in output, output
    assert check(right, "--strict") == VALID


def test_each_error_is_reported_once_and_without_erlang_terms(check):
    text = """limits:
  heartbeet: 1  # wrong
  frame_max: big  # wrong
  channel_max: ${UNSET_VARIABLE}  # wrong
tls: {certificate: a}  # wrong
listeners: [{tls: true}]
users: [{name: u}]  # wrong
permissions: [{user: u, configure: '', write: '', read: ''}]
queues:
- {name: a, arguments: {x-max-length: -1}}  # wrong
- {name: b, arguments: {x-overflow: 1}}  # wrong
- {name: c, arguments: {x-message-ttl: soon}}  # wrong
policies:
- {name: o, patern: a, definition: {max-length: 1}}  # wrong
- name: p
  pattern: a
  definition:
    colour: red  # wrong
    overflow: never  # wrong
    max-lenght: 1  # wrong
bindings:
- {source: amq.topic, destination: a}
- {source: amq.topic, destination: d}  # wrong
"""
    code, output = check(text)
    wrong = [number for number, line in enumerate(text.splitlines(), 1) if line.endswith("# wrong")]
    assert (code, sorted(map(int, re.findall(r"yaml:(\d+):", output)))) == (1, wrong), output
    assert not re.search(r"<<|\{\w+,", output), output


SECRETS = """users:
- {name: a, password: '${UNSET_A}'}
- {name: b, password_env: UNSET_B}
- {name: c, password_file: missing}
- {name: d, password_hash: '${UNSET_D}'}
tls: {certificate: missing.pem, key: missing.key}
replication: {secret_file: missing}
shovels: {s: {value: {src-uri: '${UNSET_E}', src-queue: a, dest-uri: 'amqp://u:${UNSET_F}@localhost', dest-queue: b}}}
"""


def test_a_check_without_secrets_names_them_and_checks_the_rest(check):
    assert check(SECRETS)[0] == 1
    code, output = check(SECRETS, "--without-secrets")
    assert code == 0 and "not checked: UNSET_A, UNSET_B, UNSET_D, UNSET_E, UNSET_F, missing\n" in output, output
    code, output = check(SECRETS + "loops: ${UNSET_G}", "--without-secrets")
    assert code == 1 and "'UNSET_G' is not set" in output, output


def test_a_config_map_is_included_once_and_again_at_a_reload(start_daemon, teams):
    (teams / "..2026").mkdir()
    (teams / "..data").symlink_to("..2026")
    (teams / ".#a.yaml").symlink_to("an editor's lock")
    for name, text in {"a.yaml": "bindings: {source: amq.topic, destination: jobs}",
                       "b.yml": "x-name: &name '${UNSET_NAME:-jobs}'\nqueues: [*name]"}.items():
        (teams / "..data" / name).write_text(text)
        (teams / name).symlink_to(f"..data/{name}")
    text = f"include: {teams}\n"
    daemon = start_daemon(text)
    assert "skips" not in daemon.output()
    (teams / "b.yml").write_text("queues: [mail]")
    assert "no queue 'jobs'" in daemon.reload(text, "not reloaded")


@pytest.mark.parametrize(("text", "error"), [
    ("queues: [jobs]", r"queues\[0\]: queue 'jobs' in vhost '/' appears twice, first at \S+/a.yaml:1;"),
    ("queues: [main]", r"first at \S+/leveret.yaml:2;"),
    ("queues: [{name: b, durabel: true}]", "did you mean durable"),
    ("polices: []", "did you mean policies"),
    ("loopback_users: none", "not allowed in an included file"),
    ("include: .", "not allowed in an included file"),
    ("bindings: jobs", "expected a list"),
    ("# nothing\n", "got nothing"),
])
def test_an_included_file_is_checked_strictly(check, teams, text, error):
    (teams / "a.yaml").write_text("queues: [jobs]")
    (teams / "b.yaml").write_text(text)
    code, output = check("include: teams\nqueues: [main]")
    assert code == 1 and re.match(r"\S+/b.yaml:1:.*" + error, output), output


def test_an_include_without_files_is_an_error(check, teams):
    assert [check(f"include: {path}")[0] for path in (teams, "missing", "''", "")] == [1, 1, 1, 1]


def test_definitions_stays_lenient_and_names_the_files_that_it_skips(check, teams):
    (teams / "a.yaml").write_text("queues: [{name: a, durabel: true}, {name: b, durable: maybe}]")
    for path, warning in (("teams", "name it under `include`"), ("teams/a.yaml", "it is left out")):
        code, output = check(f"definitions: {path}")
        assert code == 0 and warning in output, output
    assert "entries are skipped" in output and "is valid" not in output


TOPOLOGY = """vhosts: [/, v]
users: [{name: u, password_env: UNSET_PASSWORD, tags: [monitoring]}]
exchanges:
  in: {type: x-delayed-message, arguments: {x-delayed-type: topic}}
  rules: {type: x-router}
  rest: {type: x-message-deduplication, arguments: {x-cache-size: 9}}
queues: [big, urgent, eu, lost, {name: other, vhost: v}]
policies: [{name: p, pattern: ^rules$, definition: {alternate-exchange: rest, x-conflict: first}}]
bindings:
- {source: in, destination: rules, destination_type: exchange, routing_key: order.*}
- {source: rules, destination: big, arguments: {x-rule: body.total > 100}}
- {source: rules, destination: urgent, arguments: {x-rule: properties.priority > 4}}
- {source: rest, destination: lost}
- {source: amq.headers, destination: eu, arguments: {region: eu}}
"""


@pytest.mark.parametrize(("tests", "code", "parts"), [
    ("""- {exchange: in, routing_key: order.new, body: {total: 120}, properties: {priority: 5}, queues: [big]}
- {exchange: in, routing_key: order.new, body: '{"total": 120}', headers: {x-delay: 5000}, queues: big}
- {exchange: rules, properties: {priority: 5}, queues: [urgent]}
- &twice {exchange: rules, headers: {x-deduplication-header: a}, queues: [lost]}
- *twice
- {exchange: in, routing_key: other, queues: []}
- {exchange: amq.headers, headers: {region: eu}, queues: [eu]}
- {exchange: '', routing_key: eu, headers: {CC: [big]}, queues: [eu, big]}
- {vhost: v, exchange: '', routing_key: other, queues: [other]}""", 0, ["9 passed, 0 failed"]),
    ("- {exchange: in, routing_key: order.new, body: {total: 1}, queues: [big]}", 1,
     ["tests.yaml:1:3:", "[lost]; expected [big]", "near miss:", "exchange 'rest' from policy 'p' is used"]),
    ("[{exchange: inn, queues: []}, {vhost: w, exchange: in, queues: []}, {exchange: '', queues: [eu]}]", 1,
     ["no exchange 'inn'", "no vhost 'w'", "0 passed, 3 failed"]),
    ("- {exchange: in, routing_kye: a, queues: []}", 1, ["did you mean routing_key?"]),
    ("- {exchange: in}", 1, ["has no 'queues'"]),
    ("", 1, ["found no test"]),
])
def test_route_tests(check, tmp_path, tests, code, parts):
    (tmp_path / "tests.yaml").write_text(tests)
    result, output = check(TOPOLOGY, "--test-routes", tmp_path / "tests.yaml")
    assert result == code and all(part in output for part in parts), output


def test_a_check_without_a_file_says_what_it_has_checked():
    for options, expected in (([], (0, "the built-in configuration is valid\n")), (["--strict"], (1, ""))):
        result = subprocess.run([binary(), "--check-config", *options], capture_output=True, text=True, timeout=60,
                                check=False)
        assert (result.returncode, result.stdout) == expected and "no file was checked" in result.stderr
