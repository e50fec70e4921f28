"""The rabbitmqadmin link with the syntax of rabbitmqadmin v2."""
import json
import os
import shlex
import subprocess

import pytest
from daemon import binary
from management import QUICK_HASHES, Api, address_of


@pytest.fixture
def admin(start_daemon, tmp_path):
    def run(line, code=0, **variables):
        done = subprocess.run(["rabbitmqadmin", *shlex.split(line)], executable=binary().with_name("leveretctl"),
                              env=os.environ | {"HOME": str(tmp_path)} | variables, cwd=tmp_path, capture_output=True,
                              text=True, check=False)
        assert done.returncode == code, (line, done.stderr)
        return done.stderr if code else done.stdout

    daemon = start_daemon(QUICK_HASHES)
    (tmp_path / ".rabbitmqadmin.conf").write_text(
        f'[default]\nhostname = "127.0.0.1"\nport = {address_of(daemon)[1]}  # TOML\npath_prefix = "/api"\n')
    run.api = Api(daemon)
    run.daemon = daemon
    return run


def test_a_set_up_script_in_both_spellings(admin):
    binding = "--source x --destination-type queue --destination jobs --routing-key 'a.*'"
    for line in [
        "vhosts declare --name shop --description 'the shop'",
        "--password guest users declare --name app --password s3cret --tags management",
        "--vhost shop declare permissions --user app --configure '.*' --read '.*' --write '.*'",
        "-V shop -u app -p s3cret queues declare --name jobs --type quorum --arguments '{\"x-max-length\": 7}'",
        "-V shop declare stream --name log --expiration 7D --max-length-bytes=1000000",
        "-V shop declare exchange --name x --type topic --auto-delete false",
        f"-V shop bindings declare {binding}",
        f"-V shop exchanges bind {binding} --arguments '{{\"a\": 1, \"b\": 2}}'",
        f"-V shop exchanges unbind {binding} --arguments '{{\"b\": 2, \"a\": 1}}'",
        "-V shop policies declare --name p --pattern ^j --apply-to queues --definition '{\"expires\": 900000}'",
        "-V shop vhost_limits declare --name max-queues --value 9",
        "user_limits declare --username app --name max-channels --value 5",
        "-V shop shovels declare_amqp091 --name s --source-uri amqp:///shop --destination-uri amqp:///shop "
        "--source-queue from --destination-queue to --reconnect-delay 3",
        "definitions export --file all.json",
        "-V shop queues delete --name log",
        "-V shop queues delete --name log --idempotently",
        "definitions import --file all.json",
    ]:
        assert admin(line) == "", line
    saved = json.loads(admin("definitions export --stdout"))
    queues = {queue["name"]: queue["arguments"] for queue in saved["queues"]}
    assert queues["jobs"] == {"x-max-length": 7, "x-queue-type": "quorum"}
    assert queues["log"] == {"x-queue-type": "stream", "x-max-age": "7D", "x-max-length-bytes": 1000000}
    assert [(it["routing_key"], it["arguments"]) for it in saved["bindings"]] == [("a.*", {})]
    assert saved["policies"][0]["apply-to"] == "queues"
    assert admin.api("GET", "parameters/shovel/shop/s")["value"]["reconnect-delay"] == 3
    app = "-V shop -u app -p s3cret"
    assert "and routed" in admin(f"{app} publish message --exchange x --routing-key a.b --payload help")
    assert "│ help    │" in admin(f"{app} get messages --queue jobs")
    assert admin(f"{app} --non-interactive streams list").split()[:3] == ["log", "shop", "stream"]
    assert "│ jobs " in admin("queues list", RABBITMQADMIN_TARGET_VHOST="shop")
    assert admin(f"health_check port_listener --port {admin.daemon.address[1]}") == "health check passed\n"


def test_every_listing_without_required_options_works(admin):
    commands = [line.split() for line in admin("queues list --help").splitlines() if line.startswith("  ")]
    assert commands == [["queues", "list"]]
    listed = admin("help").partition("v2:")[2].splitlines()
    listings = [line for line in listed if "--" not in line and ("list" in line or "overview" in line)]
    assert len(listings) > 15
    for line in listings:
        admin(f"--non-interactive {line}")


def test_mistakes_are_explained_and_change_nothing(admin):
    admin("queues declare --name jobs")
    for line, wanted in [
        ("queue delete --name jobs", "Did you mean 'queues delete'?"),
        ("queues delete --nme jobs", "Did you mean '--name'?"),
        ("queues delete", "needs the option --name"),
        ("queues delete --name ''", "required"),
        ("queues delete --name jobs extra", "takes only options"),
        ("queues delete --name josb", "Did you mean 'jobs'?"),
        ("queues declare --name q --arguments {a}", "line 1, column 2"),
        ("users declare --name u", "--password"),
    ]:
        assert wanted in admin(line, code=1), line
    assert [queue["name"] for queue in admin.api("GET", "queues")] == ["jobs"]
