"""leveretctl publishes and consumes through pipes, and exchanges definitions as YAML."""
import json
import select
import signal
import subprocess
from urllib.parse import quote

import pytest
from daemon import binary
from management import QUICK_HASHES, Api

QUEUES = """queues:
  - {name: jobs, arguments: {x-queue-type: quorum, x-delivery-limit: 0}}
  - {name: small, arguments: {x-max-length: 2, x-overflow: reject-publish}}
exchanges: [{name: later, type: x-delayed-message, arguments: {x-delayed-type: fanout}}]
bindings: [{source: later, destination: jobs}]
"""
DELIVERIES = "queues/%2F/small/deliveries"
AWKWARD = ["${HOME}", "$${x}", "${${", "007", "100,000", "1.000", "1e3", "true", "No", "null", "~", "a: b #c", " x ",
           "'\"\\", "*a", "<<", "é😀\u00a0\u0085\u2028\ufeff", "a\tb\x1b\x7f", "[{"]


@pytest.fixture
def api(start_daemon):
    return Api(start_daemon(QUICK_HASHES + QUEUES))


def command(api, *words):
    return [binary().with_name("leveretctl"), "--data-dir", api.daemon.data, *words]


def ctl(api, *words, code=0, stdin=b"", stdout=subprocess.PIPE):
    done = subprocess.run(command(api, *words), input=stdin, stdout=stdout, stderr=subprocess.PIPE, timeout=120,
                          check=False)
    assert done.returncode == code, done.stderr
    return done.stderr if code else done.stdout


def test_bodies_and_properties_arrive_unchanged(api):
    body = bytes(range(256)) * 1000
    ctl(api, "publish", "", "jobs", stdin=body)
    assert ctl(api, "consume", "jobs", "--raw") == body
    ctl(api, "publish", "amq.default", "jobs", "--lines", stdin=b"a\n\nb")
    assert ctl(api, "consume", "jobs", "--count", "2") == b"a\n\n"
    assert ctl(api, "consume", "jobs") == b"b\n"
    ctl(api, "publish", "", "small", "hi", "--headers", '{"n":1}', "--properties", '{"type":"t"}')
    message = json.loads(ctl(api, "consume", "small", "--formatter", "json"))
    assert message["properties"] == {"headers": {"n": 1}, "type": "t", "delivery_mode": 2}
    ctl(api, "consume", "jobs", "--count", "1", "--timeout", "1", code=75)


def test_a_delayed_message_counts_as_routed_and_is_awaited(api):
    ctl(api, "publish", "later", "", "m", "--headers", '{"x-delay":200}')
    assert ctl(api, "consume", "jobs", "--count", "1") == b"m\n"


def test_a_publish_fails_unless_a_queue_has_taken_it(api):
    assert b"no queue" in ctl(api, "publish", "", "jbos", "m", code=69)
    assert b"Did you mean 'later'" in ctl(api, "publish", "latre", "", "m", code=69)
    assert b"line 3" in ctl(api, "publish", "", "small", "--lines", stdin=b"1\n2\n3\n4\n", code=69)
    ctl(api, "publish", "", "jobs", "m", "--properties", '{"contenttype":"t"}', code=64)
    ctl(api, "consume", "small", "--filter", '{"contains":"2"}', code=64)
    assert ctl(api, "consume", "small") == b"1\n2\n"


@pytest.mark.parametrize("size", [1, 300_000])
def test_a_message_that_was_not_written_or_not_read_stays(api, size):
    ctl(api, "publish", "", "jobs", stdin=b"m" * size)
    with open("/dev/full", "wb") as full:
        ctl(api, "consume", "jobs", stdout=full, code=74)
    for end, code in (lambda it: it.stdout.close(), 74), (lambda it: it.send_signal(signal.SIGTERM), 75):
        with subprocess.Popen(command(api, "consume", "jobs"), stdout=subprocess.PIPE) as consumer:
            assert select.select([consumer.stdout], [], [], 60)[0]
            end(consumer)
            assert consumer.wait(60) == code
    assert ctl(api, "consume", "jobs", "--raw") == b"m" * size


def test_a_delivery_belongs_to_one_user_and_survives_a_restart_unacked(api):
    ctl(api, "publish", "", "small", "m")
    other = api.add_user("other", "management", {"configure": "", "write": "", "read": ""})
    assert other.send("POST", DELIVERIES)[0] == 401
    path = f"{DELIVERIES}/{api('POST', DELIVERIES)['id']}"
    assert ctl(api, "consume", "small") == b""
    assert other.send("POST", path, {"action": "ack"})[0] == 410
    api("POST", path, {"action": "renew"})
    api.daemon.stop()
    api.daemon.start()
    assert api.send("POST", path, {"action": "ack"})[0] == 410
    assert ctl(api, "consume", "small") == b"m\n"


def definitions(api):
    # As text, because Python takes 1, 1.0 and true for equal.
    return {section: sorted(json.dumps(item, sort_keys=True) for item in items)
            for section, items in api("GET", "definitions").items()
            if isinstance(items, list) and section != "global_parameters"}


def test_a_yaml_export_loads_and_imports_to_the_same_state(api, start_daemon, tmp_path):
    values = {"texts": [*AWKWARD, "", "a\nb"], "numbers": [0, -1, 2**62, 1.0, 100.125, 1e300], "${K}": None, "n": 100,
              "000": {"on": True}, "f": 1.125}
    for text in AWKWARD:
        name = quote(text, safe="")
        api("PUT", f"queues/%2F/{name}", {"durable": True, "arguments": {"x-dead-letter-exchange": text}})
        api("POST", f"bindings/%2F/e/amq.headers/q/{name}", {"routing_key": text, "arguments": values})
    api.add_user("123", "monitoring")
    api("PUT", "users/certificate", {"password_hash": "", "tags": ""})
    api("PUT", "user-limits/123/max-channels", {"value": 5})
    api("PUT", "topic-permissions/%2F/123", {"exchange": "amq.topic", "read": "^{username}$", "write": ""})
    api("PUT", "vhosts/v", {"description": "${D}", "tags": "a,b", "default_queue_type": "quorum"})
    api("PUT", "vhost-limits/v/max-queues", {"value": 7})
    for kind in "policies", "operator-policies":
        api("PUT", f"{kind}/v/p", {"pattern": "^a\\.$", "apply-to": "queues", "definition": {"message-ttl": 30}})
    shovel = {"src-uri": "amqp://", "src-queue": "jobs", "dest-uri": "amqp://", "dest-queue": "small"}
    api("PUT", "parameters/shovel/%2F/s", {"value": shovel})
    file = tmp_path / "export.yaml"
    ctl(api, "export_definitions", file)
    assert file.read_bytes() == ctl(api, "export_definitions", "-", "--format", "yaml")
    assert definitions(Api(start_daemon(file.read_text(encoding="utf-8")))) == definitions(api)
    empty = Api(start_daemon(QUICK_HASHES))
    ctl(empty, "import_definitions", file)
    assert definitions(empty) == definitions(api)


def test_a_yaml_import_takes_short_forms_and_refuses_settings(api):
    ctl(api, "import_definitions", "--format", "yaml", stdin=b"queues: [a]\nloops: 2", code=65)
    ctl(api, "import_definitions", "--format", "yaml", stdin=b"queues: [a]")
    assert api("GET", "queues/%2F/a")["durable"]
