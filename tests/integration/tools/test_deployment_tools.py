"""What RabbitMQ's operators, Helm charts, Ansible and Puppet send to a single broker."""
import subprocess

import pytest
from daemon import binary
from management import QUICK_HASHES, Api, address_of


def run(line, code=0):
    done = subprocess.run(line.split(), executable=binary().with_name("leveretctl"), capture_output=True, text=True,
                          timeout=60, check=False)
    assert done.returncode == code, done.stderr
    return done.stderr if code else done.stdout


@pytest.fixture
def api(start_daemon, monkeypatch):
    daemon = start_daemon(QUICK_HASHES)
    monkeypatch.setenv("LEVERET_DATA_DIR", str(daemon.data))
    monkeypatch.setenv("RABBITMQADMIN_BASE_URI", "http://{}:{}".format(*address_of(daemon)))
    return Api(daemon)


@pytest.fixture
def plugin_file(tmp_path, monkeypatch):
    monkeypatch.setenv("RABBITMQ_CONFIG_FILE", str(tmp_path / "rabbitmq.conf"))
    monkeypatch.setenv("LEVERET_DATA_DIR", str(tmp_path / "data"))
    return tmp_path / "enabled_plugins"


def test_probes_and_hooks_pass(api):
    version = api("GET", "overview")["rabbitmq_version"]
    assert run("rabbitmqctl --version") + run("rabbitmqadmin --version") == f"{version}\nrabbitmqadmin {version}\n"
    assert run("/opt/rabbitmq-old/leveretctl --version").startswith("leveretctl ")
    assert "quorum_queue\tenabled\trequired\n" in run("rabbitmqctl -s list_feature_flags name state stability")
    assert run("rabbitmqctl eval application:get_env(rabbit,plugins_dir).") == "undefined\n"
    for action in "await_online_quorum_plus_one", "await_online_synchronized_mirror", "drain", "revive", "post_upgrade":
        run(f"rabbitmq-upgrade {action} -n rabbit -t 604800")
    for check in "node_is_mirror_sync_critical", "node_is_quorum_critical", "metadata_store_is_initialized_with_data":
        run(f"rabbitmq-diagnostics -q check_if_{check}")
    run("rabbitmq-queues rebalance all")
    run("rabbitmqctl enable_feature_flag all")
    run("rabbitmqctl await_online_nodes 1")
    run("rabbitmqctl await_online_nodes 2 -t 1", code=75)
    assert run("rabbitmqctl eval rabbit_nodes:reached_target_cluster_size().") == "true\n"
    run("rabbitmqctl stop_app")
    assert run("rabbitmqctl eval rabbit_nodes:reached_target_cluster_size().") == "false\n"
    run("rabbitmqctl await_startup", code=69)


def test_rabbitmqadmin_v1_takes_a_unique_prefix_of_an_option(api):
    run("rabbitmqadmin declare queue --vhost=/ --user=guest --pass guest name=jobs")
    assert api("GET", "queues/%2F/jobs")["durable"]
    assert "Access refused" in run("rabbitmqadmin list queues --user=nobody", code=1)
    assert "Unknown option" in run("rabbitmqadmin list queues --p=1", code=1)


def test_a_listed_properties_key_removes_only_its_binding(api):
    api("PUT", "queues/%2F/jobs")
    path = "bindings/%2F/e/amq.headers/q/jobs"
    for key in "#", "", "a b#", "a~b", "50%", "é/+":
        for arguments in {}, {"a": 1}, {"a": 2}:
            api("POST", path, {"routing_key": key, "arguments": arguments})
    keys = {it["properties_key"] for it in api("GET", path)}
    assert len(keys) == 18
    while keys:
        api("DELETE", f"{path}/{keys.pop()}")
        assert {it["properties_key"] for it in api("GET", path)} == keys
    assert api("GET", "bindings/gone/e/orders/q/jobs") == api("GET", "bindings/gone/e/orders/e/other") == []
    assert api.send("GET", "bindings/gone/e/orders/q/jobs/key")[0] == 404


def test_the_list_of_plugins_is_kept_as_given(plugin_file, monkeypatch):
    plugin_file.write_text("[rabbitmq_management,rabbitmq_stream].")
    run("rabbitmq-plugins set rabbitmq_top rabbitmq_shovel rabbitmq_stream rabbitmq_web_mqtt")
    run("rabbitmq-plugins disable rabbitmq_shovel rabbitmq_stream")
    for name in "rabbitmq_stream", "rabbitmq_trust_store", "rabbitmq_mqqt":
        run(f"rabbitmq-plugins enable {name}", code=70)
    assert run("rabbitmq-plugins list -E -m").split() == ["rabbitmq_top", "rabbitmq_web_mqtt"]
    assert run("rabbitmq-plugins list -e ^rabbitmq_mqtt$").startswith("[e*] rabbitmq_mqtt ")
    monkeypatch.setenv("RABBITMQ_ENABLED_PLUGINS", "rabbitmq_management")
    run("rabbitmq-plugins enable rabbitmq_shovel")
    run("rabbitmq-plugins enable rabbitmq_mqtt", code=70)


def test_a_first_list_of_built_in_plugins_closes_no_listener(plugin_file):
    conf = plugin_file.with_name("rabbitmq.conf")
    conf.write_text("stomp.listeners.tcp.1 = 127.0.0.1:0\n")
    for name, closes in ("rabbitmq_shovel", False), ("rabbitmq_top", False), ("rabbitmq_mqtt", True):
        run(f"rabbitmq-plugins enable --offline {name}")
        assert {name, "rabbitmq_shovel"} <= set(run("rabbitmq-plugins list -E -m").split())
        notices = subprocess.check_output([binary(), "--check-config", "--config", conf], stderr=subprocess.STDOUT)
        assert (b"does not list rabbitmq_stomp" in notices) == closes
