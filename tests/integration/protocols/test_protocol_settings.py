"""Listeners and settings for MQTT and STOMP: in YAML, in a rabbitmq.conf, and through the list of plugins."""
import json
import random
import re
import subprocess

import pytest
from conf_broker import PLAIN_LISTENER, Certificate, ConfBroker, check_config, conf_broker
from daemon import binary
from management import QUICK_HASHES, Api
from process import running


def other_listeners(log):
    found = re.findall(r" ((?:https?/web-)?(?:mqtt|stomp|amqp)(?:/ssl)?) on ([\d.]+):(\d+)", log)
    return {name: (host, int(port)) for name, host, port in found}


def own_loopback_address():
    """The usual ports are free there."""
    return "127.{}.{}.{}".format(*random.SystemRandom().sample(range(1, 255), 3))


@pytest.mark.parametrize(("text", "code", "words"), [
    ("listeners: [{protocol: mqqt}]", 1, "expected amqp, mqtt or stomp"),
    ("listeners: [{protocol: mqtt}, 1883]", 1, "appears twice"),
    ("listeners: [{protocol: stomp, port: 5672}]", 1, "the default AMQP listener"),
    ("listeners: [{protocol: mqtt, tls: true}]", 1, "expected a section `tls`"),
    ("management: {listeners: [{websocket: true}]}", 1, "unknown key 'websocket'"),
    ("mqtt: {exchange: amq.direct}", 1, "'amq.direct' of type direct"),
    ("mqtt: {exchange: all}\nexchanges: [{name: all, type: fanout}]", 1, "of type topic or x-mqtt-topic"),
    ("mqtt: {prefetch: 0}", 1, "from 1 to 65535"),
    ("mqtt: {keep_alive_max: 1500ms}", 1, "whole seconds"),
    ("mqtt: {session_expiry_max: 1500ms}", 1, "whole seconds"),
    ("mqtt: {anonymous: {user: sensor}}", 1, "password"),
    ("mqtt: {certificate_login: true}", 1, "needs verified client certificates"),
    ("stomp: {implicit_connect: true}", 1, "needs a login without a password"),
    ("websocket: {mqtt_path: mqtt}", 1, "a path such as /ws"),
    ("websocket: {allowed_origins: [app.example]}", 1, "is not an origin"),
    ("websocket: {allowed_origins: ['https://*.example']}", 1, "is not an origin"),
    ("mqtt: {prefetch: 5}", 0, "no listener has `protocol: mqtt`"),
])
def test_mistakes_in_yaml_are_explained(tmp_path, text, code, words):
    result, output = check_config(tmp_path, text, name="leveret.yaml")
    assert (result, words in output) == (code, True), output


def test_each_kind_of_listener_has_its_usual_port_and_follows_bind(tmp_path):
    certificate, host = Certificate(tmp_path, "server"), own_loopback_address()
    listeners = [{"protocol": protocol, "websocket": websocket, "tls": tls} for protocol in ("amqp", "mqtt", "stomp")
                 for websocket in (False, True) for tls in (False, True) if websocket or protocol != "amqp"]
    (tmp_path / "leveret.yaml").write_text(json.dumps({
        "listeners": listeners, "tls": {"certificate": str(certificate.file), "key": str(certificate.key_file)}}))
    with running(tmp_path, "--config", str(tmp_path / "leveret.yaml"), "--bind", host) as process:
        assert process.wait_start() == [(host, 5672)]
    assert other_listeners("".join(process.lines)) == {name: (host, port) for name, port in {
        "mqtt": 1883, "mqtt/ssl": 8883, "stomp": 61613, "stomp/ssl": 61614,
        "http/web-amqp": 15678, "https/web-amqp": 15677, "http/web-mqtt": 15675, "https/web-mqtt": 15676,
        "http/web-stomp": 15674, "https/web-stomp": 15673}.items()}


def test_the_api_shows_reloaded_settings_without_passwords_and_only_for_served_protocols(start_daemon):
    listeners = QUICK_HASHES + "listeners: [{address: 127.0.0.1, port: 0, protocol: mqtt}]\n"
    daemon = start_daemon(listeners)
    api = Api(daemon)
    assert api("GET", "configuration")["mqtt"]["anonymous"] is False
    daemon.reload(listeners + "mqtt: {anonymous: {user: guest, password: hidden}, session_expiry_max: 2h, "
                  "packet_max: 1MiB, retained_max_bytes: unlimited}", "configuration reloaded")
    shown = api("GET", "configuration")
    assert [shown["mqtt"][key] for key in ("anonymous", "session_expiry_max", "packet_max", "retained_max_bytes")] == [
        {"user": "guest"}, "7200s", 1 << 20, 0]
    assert "stomp" not in shown and "websocket" not in shown
    assert {name for name in api.metrics() if name.startswith("rabbitmq_auth_attempts_total")} == {
        f'rabbitmq_auth_attempts_total{{protocol="{name}"}}' for name in ("amqp091", "amqp10", "http", "mqtt")}
    daemon.reload(listeners.replace("mqtt", "stomp"), "stomp on 127.0.0.1")


def test_the_keys_of_a_rabbitmq_conf_apply_with_its_defaults(tmp_path):
    certificate = Certificate(tmp_path, "server")
    text = f"""
mqtt.listeners.tcp.default = 127.0.0.1:0
mqtt.vhost = things
mqtt.sparkplug = true
mqtt.max_session_expiry_interval_seconds = infinity
mqtt.durable_queue_type = quorum
anonymous_login_user = visitor
stomp.listeners.tcp.1 = 127.0.0.1:0
stomp.default_user = none
stomp.max_frame_size = 1000
web_stomp.ssl.ip = 127.0.0.1
web_stomp.ssl.port = 0
{certificate.keys('web_stomp.ssl')}
web_stomp.ws_path = /stomp
web_stomp.ws_frame = binary
"""
    with conf_broker(tmp_path, text) as one:
        assert set(other_listeners(one.log)) == {"mqtt", "stomp", "https/web-stomp"}
        assert "[warning]" not in one.log
        shown = json.loads(one.request("configuration").text)
    assert shown["mqtt"]["sparkplug"] and shown["mqtt"]["literal_dots"]
    keys = ("vhost", "session_expiry_max", "quorum_queues", "anonymous", "prefetch")
    assert [shown["mqtt"][key] for key in keys] == ["things", "unlimited", True, {"user": "visitor"}, 10]
    assert [shown["stomp"][key] for key in ("anonymous", "frame_max")] == [False, 1000]
    assert [shown["websocket"][key] for key in ("stomp_path", "stomp_binary_frames", "allowed_origins")] == [
        "/stomp", True, ["*"]]


@pytest.mark.parametrize(("lines", "code", "words"), [
    ("mqtt.allow_anonymus = false", 1, "could allow more access"),
    ("mqqt.allow_anonymous = false", 1, "Did you mean mqtt.allow_anonymous?"),
    ("mqtt.listeners.ssl.1 = 8883", 1, "Set ssl_options.certfile"),
    ("mqtt.ssl_cert_client_id_from = distinguished_name", 1, "cannot be honoured"),
    ("web_stomp.use_http_auth = true", 1, "cannot be honoured"),
    ("web_mqtt.ssl.port = 15676", 1, "Set web_mqtt.ssl.certfile"),
    ("web_mqtt.tcp.backlog = 9", 0, "has no meaning here"),
    ("stomp.ssl_cert_login = true", 0, "has no effect without ssl_options.verify"),
    ("web_mqtt.allow_origins.1 = http://a\nweb_stomp.allow_origins.1 = http://b", 0, "must both allow"),
])
def test_a_key_that_cannot_be_honoured_is_refused_or_reported(tmp_path, lines, code, words):
    result, output = check_config(tmp_path, PLAIN_LISTENER + lines)
    assert (result, words in output) == (code, True), output


def test_a_web_listener_with_other_tls_settings_stays_closed(tmp_path):
    root = Certificate(tmp_path, "root")
    text = (f"{root.keys('ssl_options')}{root.keys('web_mqtt.ssl')}web_mqtt.ssl.cacertfile = {root.file}\n")
    assert "opens no port" not in check_config(tmp_path, text)[1]
    assert "opens no port" in check_config(tmp_path, text + "web_mqtt.ssl.verify = verify_peer")[1]


def test_erlang_settings_that_restrict_an_enabled_plugin_stop_the_start(tmp_path):
    (tmp_path / "advanced.config").write_text("[{rabbitmq_mqtt, [{allow_anonymous, false}]}].")
    assert check_config(tmp_path, "")[0] == 0
    code, output = check_config(tmp_path, "", RABBITMQ_ENABLED_PLUGINS="rabbitmq_mqtt")
    assert (code, "allow_anonymous of rabbitmq_mqtt" in output) == (1, True), output


def test_rabbitmq_plugins_decides_which_ports_open(tmp_path, monkeypatch):
    monkeypatch.setenv("RABBITMQ_CONFIG_FILE", str(tmp_path / "rabbitmq.conf"))
    monkeypatch.setenv("RABBITMQ_ENABLED_PLUGINS_FILE", str(tmp_path / "enabled_plugins"))

    def plugins(*words):
        done = subprocess.run(["rabbitmq-plugins", *words], executable=binary().with_name("leveretctl"),
                              capture_output=True, text=True, timeout=60, check=False)
        return done.returncode, done.stdout

    assert plugins("is_enabled", "rabbitmq_mqtt")[0] == 69
    assert plugins("enable", "--online", "rabbitmq_mqtt")[0] == 70
    assert plugins("enable", "--offline", "rabbitmq_management", "rabbitmq_web_mqtt", "rabbitmq_web_stomp")[0] == 0
    assert plugins("disable", "--offline", "rabbitmq_stomp")[0] == 0
    assert plugins("is_enabled", "rabbitmq_mqtt", "rabbitmq_web_mqtt")[0] == 0
    assert plugins("list", "-e", "-m", "web_")[1].split() == ["rabbitmq_web_dispatch", "rabbitmq_web_mqtt"]
    assert plugins("list", "rabbitmq_stomp")[1].startswith("[  ] rabbitmq_stomp")
    host = own_loopback_address()
    (tmp_path / "rabbitmq.conf").write_text(f"listeners.tcp.1 = {host}:0\nstomp.listeners.tcp.1 = {host}:0\n")
    with running(tmp_path, "--config", str(tmp_path / "rabbitmq.conf")) as process:
        process.wait_start()
    log = "".join(process.lines)
    assert other_listeners(log) == {"mqtt": (host, 1883), "http/web-mqtt": (host, 15675)}
    assert "does not list rabbitmq_stomp" in log


@pytest.mark.parametrize(("own_file", "anonymous"), [(False, {"user": "guest"}), (True, False)])
def test_a_plugin_in_a_container_has_rabbitmqs_defaults_only_without_a_yaml_file(tmp_path, monkeypatch, own_file,
                                                                                anonymous):
    monkeypatch.setenv("LEVERET_CONFIG_FILE", str(tmp_path / "leveret.yaml"))
    monkeypatch.setenv("RABBITMQ_CONFIG_FILE", str(tmp_path / "rabbitmq.conf"))
    (tmp_path / "enabled_plugins").write_text("[rabbitmq_stomp].")
    if own_file:
        (tmp_path / "leveret.yaml").write_text(QUICK_HASHES)
    host = own_loopback_address()
    with running(tmp_path, "--container", "--bind", host, "--port", "0") as process:
        one = ConfBroker(process)
        assert other_listeners(one.log) == {"stomp": (host, 61613)}
        assert json.loads(one.request("configuration").text)["stomp"]["anonymous"] == anonymous
