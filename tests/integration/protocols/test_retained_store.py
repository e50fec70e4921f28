"""The store of MQTT's retained messages as an operator sees it: API, commands, metrics, backups and --verify."""
import os
import subprocess
from pathlib import Path
from urllib.parse import quote

import pytest
from daemon import Daemon, binary
from management import EVERYTHING, QUICK_HASHES, Api, address_of

CONFIG = QUICK_HASHES + """listeners: [{address: 127.0.0.1, port: 0}, {address: 127.0.0.1, port: 0, protocol: mqtt}]
mqtt: {retained_max_messages: 5}
"""


@pytest.fixture(scope="module")
def shared_api(tmp_path_factory):
    daemon = Daemon(tmp_path_factory.mktemp("retained"), CONFIG).start()
    yield Api(daemon)
    daemon.stop()


@pytest.fixture
def api(shared_api):
    yield shared_api
    shared_api("DELETE", "retained/%2F/%23")


def retain(daemon, topic, payload, *options, vhost="/"):
    """Returns what mosquitto_pub has reported as an error."""
    host, port = address_of(daemon, "mqtt on ")
    return subprocess.run(["mosquitto_pub", "-h", host, "-p", str(port), "-u", f"{vhost}:guest", "-P", "guest",
                           "-V", "5", "-q", "1", "-r", "-t", topic, "-m", payload, *options],
                          check=True, capture_output=True, text=True, timeout=60).stderr


def payloads(api, topic_filter="#", vhost="%2F"):
    found = api("GET", f"retained/{vhost}/{quote(topic_filter, safe='')}")["messages"]
    return {message["topic"]: message["payload"] for message in found}


def run(program, directory, *words, code=0):
    done = subprocess.run([binary().with_name(program), "--data-dir", directory, *words], check=False,
                          capture_output=True, text=True, stdin=subprocess.DEVNULL)
    assert done.returncode == code, done.stdout + done.stderr
    return done.stdout + done.stderr


def test_the_api_lists_in_pages_and_deletes_by_filter(api):
    retain(api.daemon, "s/2/t", "two", "-D", "publish", "message-expiry-interval", "3600")
    retain(api.daemon, "s/1/t", "one")
    retain(api.daemon, "s/1/h", "humid")
    first = api("GET", "retained/%2F?count=2&truncate=3")
    assert [(it["topic"], it["payload"], it["payload_bytes"], it["qos"], it["expires_in_ms"])
            for it in first["messages"]] == [("s/1/h", "hum", 5, 1, None), ("s/1/t", "one", 3, 1, None)]
    second = api("GET", f"retained/%2F?after={quote(first['next'], safe='')}")
    assert second["next"] is None
    assert [0 < it["expires_in_ms"] <= 3_600_000 for it in second["messages"]] == [True]
    assert api("DELETE", "retained/%2F/s%2F%2B%2Ft?dry_run=true") == {"deleted": 2, "forbidden": 0, "dry_run": True}
    assert payloads(api, "s/+/t") == {"s/1/t": "one", "s/2/t": "two"}
    assert api("DELETE", "retained/%2F/s%2F%2B%2Ft")["deleted"] == 2
    assert payloads(api) == {"s/1/h": "humid"}


@pytest.mark.parametrize(("method", "path", "status"), [
    ("GET", "retained/%2F/a%2F%23%2Fb", 400), ("GET", "retained/%2F?count=0", 400),
    ("GET", "retained/%2F?count=x", 400), ("DELETE", "retained/%2F/%23?dry_run=ture", 400),
    ("DELETE", "retained/%2F", 405), ("GET", "retained/nowhere", 404)])
def test_the_api_refuses_bad_requests(api, method, path, status):
    assert api.send(method, path)[0] == status


def test_permissions_and_topic_permissions_apply(api):
    for topic in ("own/a", "public/a", "secret/a"):
        retain(api.daemon, topic, "x")
    stranger = api.add_user("stranger", "management", EVERYTHING | {"read": "^$", "write": "^$"})
    assert [stranger.send(method, "retained/%2F/%23")[0] for method in ("GET", "DELETE")] == [401, 401]
    tenant = api.add_user("tenant", "management")
    api("PUT", "topic-permissions/%2F/tenant", {"exchange": "amq.topic", "read": "^(own|public)", "write": "^own"})
    assert list(payloads(tenant)) == ["own/a", "public/a"]
    assert tenant("GET", "retained/%2F?count=2")["next"] is None
    assert tenant("DELETE", "retained/%2F/%23") == {"deleted": 1, "forbidden": 2, "dry_run": False}
    assert list(payloads(api)) == ["public/a", "secret/a"]


def test_the_commands_list_and_delete(api):
    retain(api.daemon, "a/1", "one")
    retain(api.daemon, "b/2", "two")
    data = api.daemon.data
    assert run("leveretctl", data, "-s", "list_retained", "b/+") == "b/2\t1\t\t3\tstring\ttwo\n"
    assert len(run("leveretctl", data, "-s", "list_retained", "--count", "1").splitlines()) == 1
    assert run("leveretctl", data, "delete_retained", "#", "--dry-run") == "Would delete 2 retained messages.\n"
    assert run("leveretctl", data, "delete_retained", "a/#") == "Deleted 1 retained message.\n"
    assert payloads(api) == {"b/2": "two"}
    assert "No vhost 'nowhere'" in run("leveretctl", data, "list_retained", "-p", "nowhere", code=os.EX_UNAVAILABLE)


def test_the_limit_refuses_new_topics_and_the_metrics_show_it(api):
    for number in range(5):
        assert retain(api.daemon, f"t/{number}", "x" * 1000) == ""
    assert "Quota exceeded" in retain(api.daemon, "t/5", "x")
    metrics = api.metrics()
    assert metrics['leveret_mqtt_retained_messages{vhost="/"}'] == 5
    assert 5000 < metrics['leveret_mqtt_retained_bytes{vhost="/"}'] < 6000
    assert metrics["leveret_mqtt_retained_refused_total"] == 1


def test_messages_survive_a_crash_but_not_their_vhost(api):
    api("PUT", "vhosts/short-lived")
    retain(api.daemon, "t", "gone", vhost="short-lived")
    retain(api.daemon, "t", "kept")
    api("DELETE", "vhosts/short-lived")
    api("PUT", "vhosts/short-lived")
    api.kill_and_start()
    assert (payloads(api), payloads(api, vhost="short-lived")) == ({"t": "kept"}, {})


def test_a_backup_has_the_messages_and_verify_checks_them(api, tmp_path):
    retain(api.daemon, "intact", "first payload")
    retain(api.daemon, "damaged", "second payload")
    run("leveretctl", api.daemon.data, "backup", tmp_path / "archive")
    restored = Daemon(tmp_path, CONFIG)
    run("leveret", restored.data, "--restore", tmp_path / "archive")
    assert 'retained vhost="/" messages=2 ' in run("leveret", restored.data, "--verify")
    # This moves the write-ahead log into the file.
    restored.start().stop()
    file = restored.data / "retained.db"
    file.write_bytes(file.read_bytes().replace(b"second payload", b"second PAYLOAD"))
    assert 'damage file="retained.db"' in run("leveret", restored.data, "--verify", code=1)
    assert 'set-aside file="damaged/retained.db.damaged-' in run("leveret", restored.data, "--repair")
    restored.start()
    try:
        assert payloads(Api(restored)) == {"intact": "first payload"}
    finally:
        restored.stop()


def test_a_broker_without_mqtt_has_no_file_and_no_thread(start_daemon):
    api = Api(start_daemon(QUICK_HASHES))
    api("PUT", "vhosts/other")
    api("DELETE", "vhosts/other")
    assert payloads(api) == {}
    assert not list(api.daemon.data.glob("retained*"))
    threads = [path.read_text() for path in Path(f"/proc/{api.daemon.process.pid}/task").glob("*/comm")]
    assert "definitions\n" in threads
    assert "retained\n" not in threads
