"""The API hides the passwords of the file's links, and never stores what it shows instead."""
import json
import subprocess

import pytest
from daemon import binary
from management import Api

SECRET = "from-the-vault"
UPSTREAM = {"name": "hub", "value": {"uri": ["amqp://a:${LINK_PASSWORD}@127.0.0.1:1",
                                             "amqps://b@127.0.0.1:1?password=${LINK_PASSWORD}"]}}
SHOVEL = {"src-uri": "amqp://app:typed@127.0.0.1:1", "src-queue": "a", "dest-uri": "amqp://", "dest-queue": "b"}


@pytest.fixture
def api(start_daemon, monkeypatch):
    monkeypatch.setenv("LINK_PASSWORD", SECRET)
    api = Api(start_daemon(json.dumps({"auth": {"password_hashing": "sha256"}, "federation_upstreams": [UPSTREAM]})))
    api("PUT", "parameters/shovel/%2F/s", {"value": SHOVEL})
    return api


def stored_parameters(api):
    return subprocess.check_output([binary().with_name("leveretctl"), "--data-dir", api.daemon.data, "list_parameters"],
                                   text=True)


def test_only_the_local_socket_shows_a_password_of_the_file(api):
    for path in ("parameters", "parameters/federation-upstream/%2F/hub", "definitions", "definitions/%2F",
                 "configuration/export", "federation-upstreams", "attention", "several?a=parameters"):
        assert SECRET not in json.dumps(api("GET", path)), path
    assert api("GET", "parameters/federation-upstream/%2F/hub")["value"]["uri"] == [
        "amqp://a:REDACTED@127.0.0.1:1", "amqps://b@127.0.0.1:1?password=REDACTED"]
    assert stored_parameters(api).count(SECRET) == 2


def test_an_export_without_hashes_has_no_password_at_all(api):
    assert "typed" in json.dumps(api("GET", "definitions"))
    for path in ("definitions", "definitions/%2F", "configuration/export"):
        assert "typed" not in json.dumps(api("GET", path + "?password_hashes=false"))


def test_a_masked_password_means_the_stored_one_and_is_never_stored(api, start_daemon):
    exported, before = api("GET", "definitions?password_hashes=false"), stored_parameters(api)
    api("POST", "definitions", exported)
    api("PUT", "parameters/federation-upstream/%2F/hub", api("GET", "parameters/federation-upstream/%2F/hub"))
    assert stored_parameters(api) == before

    masked = SHOVEL | {"src-uri": "amqp://app:REDACTED@127.0.0.1:1"}
    api("PUT", "parameters/shovel/%2F/s", {"value": masked | {"src-queue": "c"}})
    assert api("GET", "parameters/shovel/%2F/s")["value"] == SHOVEL | {"src-queue": "c"}
    # Another host or another link must not get the password.
    for name, value in [("s", masked | {"src-uri": "amqp://app:REDACTED@127.0.0.1:2"}), ("copy", masked)]:
        code, answer = api.send("PUT", f"parameters/shovel/%2F/{name}", {"value": value})
        assert code == 400 and "REDACTED" in answer["reason"]

    other = Api(start_daemon())
    code, answer = other.send("POST", "definitions", {"parameters": exported["parameters"]})
    assert code == 400 and answer["reason"].count("put the real password in") == 2
    assert other("GET", "parameters") == []


@pytest.mark.parametrize("is_export", [False, True])
def test_a_masked_password_in_a_file_does_not_replace_the_real_one(start_daemon, tmp_path, is_export):
    def file_with(password):
        upstream = {"name": "hub", "value": {"uri": f"amqp://a:{password}@127.0.0.1:1"}}
        if not is_export:
            return json.dumps({"federation_upstreams": [upstream]})
        parameters = [upstream | {"vhost": "/", "component": "federation-upstream"}]
        (tmp_path / "export.json").write_text(json.dumps({"parameters": parameters}))
        return json.dumps({"definitions": str(tmp_path / "export.json")})

    daemon = start_daemon(file_with(SECRET))
    daemon.reload(file_with("REDACTED"), "configuration reloaded")
    assert "put the real password in" in daemon.output()
    assert SECRET in stored_parameters(Api(daemon))
    assert "entry_skipped" in json.dumps(Api(daemon)("GET", "attention"))
