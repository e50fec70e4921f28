"""Keys and commands that a RabbitMQ deployment relies on take effect, and leave existing data as it is."""
import http.client
import json
import random
import socket
import subprocess
from contextlib import closing

import pytest
from conf_broker import PLAIN_LISTENER, Certificate, ConfBroker, check_config, conf_broker
from daemon import binary
from management import eventually
from process import running


def get(one, path):
    return json.loads(one.request(path).text)


def put(one, path, **body):
    answer = one.request(path, method="PUT", body=json.dumps(body))
    assert answer.status < 300, answer.text


def fetch(one, service, path):
    with closing(http.client.HTTPConnection(*one.addresses(service + " on http://")[0], timeout=60)) as link:
        link.request("GET", path)
        answer = link.getresponse()
        return answer.status, answer.getheader("location") or answer.read().decode()


def tool(folder, name, *words):
    return subprocess.run([name, "--data-dir", folder / "data", *words], executable=binary().with_name("leveretctl"),
                          capture_output=True, text=True, timeout=60, check=False)


def test_the_default_queue_type_applies_to_new_queues_only(tmp_path):
    with conf_broker(tmp_path, "") as one:
        put(one, "queues/%2F/old", durable=True)
    with conf_broker(tmp_path, "default_queue_type = quorum") as one:
        put(one, "vhosts/later")
        put(one, "vhosts/own", default_queue_type="classic")
        types = {"%2F/old": "classic", "%2F/new": "quorum", "later/new": "quorum", "own/new": "classic"}
        for queue, expected in types.items():
            put(one, "queues/" + queue, durable=True)
            assert get(one, "queues/" + queue)["type"] == expected
        exported = {it["name"]: it["arguments"] for it in get(one, "definitions")["queues"]}
        assert exported["old"] == {"x-queue-type": "classic"}


@pytest.mark.parametrize("is_new", [True, False])
def test_only_new_vhosts_get_default_users_and_policies(tmp_path, is_new):
    text = ("default_users.app.password = secret\ndefault_users.app.vhost_pattern = ^(/|shop)$\n"
            "default_policies.operator.cap.message_ttl = 1w\ndefault_policies.operator.cap.max_length_bytes = 1MB\n"
            "default_policies.operator.cap.expires = 1h\n"
            "default_limits.vhosts.1.pattern = ^s\ndefault_limits.vhosts.1.max_queues = 3\n")
    with conf_broker(tmp_path, text if is_new else ""):
        pass
    with conf_broker(tmp_path, text) as one:
        put(one, "vhosts/shop")
        put(one, "vhosts/other")
        assert [one.admits("app", "secret", vhost=it) for it in ("/", "shop", "other")] == [is_new, True, False]
        policies = {it["vhost"]: it["definition"] for it in get(one, "operator-policies")}
        assert ("/" in policies) == is_new
        assert policies["shop"] == {"message-ttl": 604800000, "max-length-bytes": 1000000, "expires": 3600000}
        assert get(one, "vhost-limits") == [{"vhost": "shop", "value": {"max-queues": 3}}]


def test_the_cluster_name_does_not_change_under_federation_links(tmp_path):
    with conf_broker(tmp_path, "cluster_name = first") as one:
        assert get(one, "cluster-name") == {"name": "first"}
    with conf_broker(tmp_path, "cluster_name = second") as one:
        put(one, "parameters/federation-upstream/%2F/up", value={"uri": "amqp://"})
    with conf_broker(tmp_path, "cluster_name = third\ncluster_formation.peer_discovery_backend = k8s") as one:
        assert get(one, "cluster-name") == {"name": "second"}
        findings = tool(tmp_path, "leveretctl", "attention").stdout
        assert "cluster_name is not applied" in findings and "cluster_formation" in findings


def test_paths_work_with_and_without_their_prefix(tmp_path):
    text = "management.path_prefix = /a/mq\nprometheus.path = /stats\nprometheus.return_per_object_metrics = true"
    with conf_broker(tmp_path, text) as one:
        put(one, "queues/%2F/jobs")
        assert fetch(one, "API", "/a/mq") == (302, "mq/")
        assert fetch(one, "API", "/a/mq/") == fetch(one, "API", "/")
        assert [fetch(one, "API", it + "/api/overview")[0] for it in ("", "/a/mq", "/a")] == [401, 401, 404]
        for path, per_object in (("/stats", True), ("/metrics", True), ("/stats/aggregated", False)):
            status, metrics = fetch(one, "metrics", path)
            assert (status, 'queue="jobs"' in metrics) == (200, per_object)


def test_the_console_and_the_file_have_their_own_log_formats(tmp_path):
    text = (f"log.console = true\nlog.console.formatter = json\nlog.dir = {tmp_path}\nlog.file = mq.log\n"
            "listeners.ssl.1 = 127.0.0.1:0\n" + Certificate(tmp_path, "server").keys("ssl_options"))
    with conf_broker(tmp_path, text) as one:
        assert json.loads(one.process.lines[-1])["msg"] == "Server startup complete"
        eventually(lambda: "[info] started TLS (SSL) listener on " in (tmp_path / "mq.log").read_text())


def test_limits_under_their_other_names(tmp_path):
    text = "max_connections = 7\nmax_channels = 9\ntotal_memory_available_override_value = 2GB\n"
    with conf_broker(tmp_path, text + "vm_memory_high_watermark.relative = 0.5") as one:
        limits = get(one, "configuration")["limits"]
        assert (limits["connection_max"], limits["channel_max"], limits["memory_watermark"]) == (7, 9, 10**9)


@pytest.mark.parametrize("overwrite", ["true", "false"])
def test_published_messages_are_stamped(tmp_path, overwrite):
    text = "".join(f"message_interceptors.incoming.set_header_{it}.overwrite = {overwrite}\n"
                   for it in ("timestamp", "routing_node"))
    with conf_broker(tmp_path, text) as one, closing(one.open().handshake()) as connection:
        channel = connection.channel()
        channel.queue("jobs")
        for _ in range(3):
            channel.publish("", "jobs")
            properties = channel.get_soon("jobs").properties
            assert properties["timestamp"] == properties["headers"]["timestamp_in_ms"] // 1000 > 10**9
            assert "x-routed-by" in properties["headers"]
        channel.publish("", "jobs", timestamp=5, headers={"timestamp_in_ms": 5, "own": 1})
        properties = channel.get_soon("jobs").properties
        for stamp in (properties["timestamp"], properties["headers"]["timestamp_in_ms"]):
            assert (stamp == 5) == (overwrite == "false")
        assert properties["headers"]["own"] == 1


def test_only_trusted_proxies_may_connect(tmp_path):
    for wrong in ("[]", "[10.0.0.0/33]", "[10.0.0.0/]", "[cafe]"):
        assert check_config(tmp_path, "trusted_proxies: " + wrong, name="leveret.yaml")[0] == 1
    text = "listeners: [{address: 127.0.0.1, port: 0, proxy_protocol: true}]\ntrusted_proxies: ['::1', 127.0.0.2/31]"
    with conf_broker(tmp_path, text, "leveret.yaml") as one:
        address = one.addresses("listening on ")[0]
        with socket.create_connection(address, 60, ("127.0.0.3", 0)) as trusted:
            trusted.sendall(b"PROXY UNKNOWN\r\nAMQP\0\0\x09\x01")
            assert trusted.recv(1) == b"\x01"
        with socket.create_connection(address, 60, ("127.0.0.4", 0)) as other:
            assert other.recv(1) == b""
        one.process.wait_line("127.0.0.4 is not in trusted_proxies")


def test_a_shovel_has_its_consumer_name_and_ends_after_its_duration(tmp_path):
    ends = {"src-uri": "amqp://", "src-queue": "from", "dest-uri": "amqp://", "dest-queue": "to"}
    with conf_broker(tmp_path, "") as one:
        put(one, "parameters/shovel/%2F/long", value=ends | {"src-consumer-name": "mover"})
        put(one, "parameters/shovel/%2F/short", value=ends | {"src-delete-after-duration": 1})
        eventually(lambda: [it["name"] for it in get(one, "parameters/shovel")] == ["long"])
        eventually(lambda: [it["consumer_tag"] for it in get(one, "consumers")] == ["mover"])


@pytest.mark.parametrize("has_file", [True, False])
def test_plugins_open_and_close_the_ports_of_a_running_broker(tmp_path, monkeypatch, has_file):
    file = tmp_path / "rabbitmq.conf"
    monkeypatch.setenv("RABBITMQ_CONFIG_FILE", str(file))
    if has_file:
        file.write_text("stomp.listeners.tcp.1 = 0\n")
    host = "127.{}.{}.{}".format(*random.SystemRandom().sample(range(1, 255), 3))

    def plugins(*words):
        return tool(tmp_path, "rabbitmq-plugins", *words).returncode

    with running(tmp_path, "--container", "--bind", host, "--port", "0") as process:
        process.wait_start()
        assert plugins("enable", "--offline", "rabbitmq_mqtt") == 0
        assert plugins("is_enabled", "rabbitmq_mqtt") == 69
        assert plugins("enable", "rabbitmq_mqtt") == 0
        socket.create_connection((host, 1883)).close()
        assert plugins("is_enabled", "rabbitmq_stomp") == (0 if has_file else 69)
        assert plugins("disable", "rabbitmq_mqtt") == 0
        with pytest.raises(ConnectionRefusedError):
            socket.create_connection((host, 1883))
        assert plugins("enable", "rabbitmq_event_exchange") == 70
        if has_file:
            file.write_text("heartbeat = 5\n")
            assert "other changes" in tool(tmp_path, "rabbitmq-plugins", "enable", "rabbitmq_mqtt").stderr


@pytest.mark.parametrize("has_conf", [True, False])
@pytest.mark.parametrize("source", ["RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS", "rabbitmq.config"])
def test_erlang_settings_load_definitions(tmp_path, monkeypatch, source, has_conf):
    path = tmp_path / "definitions.json"
    path.write_text(json.dumps({"users": [{"name": "app", "password": "own", "tags": "management"}]}))
    monkeypatch.setenv("RABBITMQ_CONFIG_FILE", str(tmp_path / "rabbitmq"))
    if has_conf:
        (tmp_path / "rabbitmq.conf").write_text(PLAIN_LISTENER)
    if source.isupper():
        monkeypatch.setenv(source, f'-rabbitmq_management load_definitions "{path}"')
    else:
        (tmp_path / source).write_text(f'[{{rabbit, [{{load_definitions, "{path}"}}]}}].')
    with running(tmp_path, "--container", "--bind", "127.0.0.1", "--port", "0") as process:
        one = ConfBroker(process)
        assert (one.request(login="app:own").status, one.request().status) == (200, 401)
        assert "no effect" not in one.log


@pytest.mark.parametrize("is_new", [True, False])
def test_a_named_erlang_file_makes_guest_remote_only_for_new_data(tmp_path, monkeypatch, is_new):
    if not is_new:
        with running(tmp_path, "--port", "0") as process:
            process.wait_start()
    (tmp_path / "own.config").write_text("[{rabbit, [{loopback_users, []}]}].")
    monkeypatch.setenv("RABBITMQ_CONFIG_FILE", str(tmp_path / "own.config"))
    with running(tmp_path, "--container", "--bind", "127.0.0.1", "--port", "0") as process:
        assert get(ConfBroker(process), "configuration")["loopback_users"] == ([] if is_new else ["guest"])


def test_commands_of_setup_scripts(tmp_path):
    with conf_broker(tmp_path, "") as one:
        put(one, "vhosts/a%7Bb")
        assert tool(tmp_path, "rabbitmqctl", "set_permissions_globally", "guest", "c", "w", "r").returncode == 0
        assert [(it["vhost"], it["write"]) for it in get(one, "permissions")] == [("/", "w"), ("a{b", "w")]
        assert "fully booted" in tool(tmp_path, "rabbitmq-diagnostics", "is_running").stdout
    assert tool(tmp_path, "rabbitmq-diagnostics", "is_running").returncode == 69


def test_an_import_names_an_exchange_of_an_unknown_type_once(tmp_path):
    with conf_broker(tmp_path, "") as one:
        answer = one.request("definitions/%2F", method="POST", body='{"exchanges": [{"name": "odd", "type": "nope"}]}')
        reason = json.loads(answer.text)["reason"]
        assert (answer.status, reason.count("'odd'"), "unknown exchange type 'nope'" in reason) == (400, 1, True)
