"""MQTT and STOMP clients as an operator sees them: the API, leveretctl and the $SYS topics."""
import json
import random
import re
import sqlite3
import struct
import subprocess
from urllib.parse import quote, urlencode

import amqp_wire
import mqtt_wire
import pytest
import stomp_wire
from daemon import Daemon, binary
from management import EVERYTHING, QUICK_HASHES, Api, eventually

LISTENERS = [{"address": "127.0.0.1", "port": 0, "protocol": name} for name in ("amqp", "mqtt", "stomp")]
VERSION = "$SYS/broker/version"


class Site:
    def __init__(self, directory):
        self.daemon = Daemon(directory, f"{QUICK_HASHES}listeners: {json.dumps(LISTENERS)}\n").start()
        self.api, self.clients = Api(self.daemon), []

    def mqtt(self, client_id="", user=None, **options):
        login = (user, "s3cret") if user else ("guest", "guest")
        address = mqtt_wire.mqtt_address(self.daemon.output())
        self.clients.append(mqtt_wire.Client(address, client_id, login=login, **options))
        return self.clients[-1]

    def stomp(self):
        self.clients.append(stomp_wire.Client(self.daemon))
        self.clients[-1].connect()
        return self.clients[-1]

    def user(self, name, tags, read=".*", write=".*"):
        api = self.api.add_user(name, tags)
        self.api("PUT", f"topic-permissions/%2F/{name}", {"exchange": "amq.topic", "read": read, "write": write})
        return api

    def ctl(self, *words, code=0):
        command = [binary().with_name("leveretctl"), "-q", "--data-dir", self.daemon.data, *words]
        done = subprocess.run(command, check=False, capture_output=True, text=True, stdin=subprocess.DEVNULL)
        assert done.returncode == code, done.stderr
        return [line.split("\t") for line in done.stdout.splitlines()]


@pytest.fixture
def site(tmp_path):
    running = Site(tmp_path)
    yield running
    # The clients are still connected, so the broker stops with subscribers of $SYS.
    running.daemon.stop()
    for client in running.clients:
        client.close()


def test_sessions_show_their_filters_wills_and_backlog(site):
    away = site.mqtt("away/1", keep=True).subscribe("a.b/+", 0x2E, subscription_id=7).subscribe("$share/g/#", 0)
    away.subscribe("jobs").disconnect()
    site.mqtt("sensor", will=("state/sensor", {"will_delay": 9}), keep_alive=600).publish("jobs")
    offline, online = site.api("GET", "mqtt/sessions")
    assert offline == {"client_id": "away/1", "vhost": "/", "connected": False, "persistent": True, "subscriptions": 3,
                       "messages_ready": 1, "messages_unacknowledged": 0, "expiry_ms": 3_600_000,
                       "queue": "mqtt-subscription-away/1qos1"}
    details = online["connection"]["mqtt"]
    assert (online["connected"], online["persistent"], details["keep_alive_s"]) == (True, False, 600)
    assert details["will"] == {"topic": "state/sensor", "qos": 1, "retain": False, "delay_s": 9, "payload_bytes": 4}
    assert site.api("GET", "mqtt/sessions/%2F/sensor") == online
    assert site.ctl("list_mqtt_sessions", "--offline")[1:] == [["away/1", "false", "3", "1"]]
    assert site.ctl("list_mqtt_subscriptions", "away/1")[1:] == [
        ["$share/g/#", "0", "false", "false", "0", ""], ["a.b/+", "2", "true", "true", "2", "7"],
        ["jobs", "1", "false", "false", "0", ""]]
    site.ctl("list_mqtt_subscriptions", "nobody", code=69)
    eventually(lambda: any("away/1 is offline" in it["text"] for it in site.api("GET", "attention")))


def test_sessions_and_filters_come_in_pages(site):
    for number in range(5):
        client = site.mqtt(f"c{number}")
    client.request(mqtt_wire.SUBSCRIBE, b"".join(mqtt_wire.sized(f"f/{n:03}") + b"\0" for n in range(600)), {})
    for query, ids in [("page=2", "c2 c3"), ("page=3&sort_reverse=true", "c0"), ("page=1&name=C3", "c3"),
                       ("page=9&paged=true", ""), ("page=1&sort=subscriptions&sort_reverse=true", "c4 c0")]:
        page = site.api("GET", f"mqtt/sessions/%2F?page_size=2&{query}")
        assert ([it["client_id"] for it in page["items"]], page["total_count"]) == (ids.split(), 5)
    page = site.api("GET", "mqtt/sessions/%2F/c4/subscriptions?page=300&page_size=2")
    assert [it["filter"] for it in page["items"]] == ["f/598", "f/599"]
    for path in ("mqtt/sessions?connected=maybe", "connections?protocol=mqt", "retained-tree/%2F?count=0"):
        assert site.api.send("GET", path)[0] == 400


def test_a_user_sees_only_its_vhosts_and_its_own_connections(site):
    tenant, outsider = site.user("tenant", "management"), site.user("outsider", "monitoring")
    site.api("DELETE", "permissions/%2F/outsider")
    site.mqtt("other", will=("secret", {})).subscribe("a")
    site.mqtt("own", "tenant")
    site.mqtt("publisher")
    seen = {it["client_id"]: "connection" in it for it in tenant("GET", "mqtt/sessions")}
    assert seen == {"other": False, "own": True}
    assert [it["mqtt"]["client_id"] for it in tenant("GET", "connections?protocol=mqtt")] == ["own"]
    assert tenant.send("GET", "mqtt/sessions/%2F/publisher/subscriptions")[0] == 404
    assert outsider("GET", "mqtt/sessions") == []
    for path in ("mqtt/sessions/%2F", "mqtt/sessions/%2F/other/subscriptions", "retained-tree/%2F"):
        assert outsider.send("GET", path)[0] == 401


def test_the_lists_of_connections_have_rabbitmqs_columns(site):
    site.mqtt("lamp")
    stomp = site.stomp()
    stomp.call("SUBSCRIBE", destination="/topic/a.*", id="one", ack="client", selector="n > 1")
    stomp.call("SEND", destination="/queue/q", **{"reply-to": "/temp-queue/r"})
    headers, (client_id, _) = site.ctl("list_mqtt_connections")
    assert (headers, client_id) == (["client_id", "conn_name"], "lamp")
    everything = dict(zip(*site.ctl("list_mqtt_connections", "--verbose"), strict=True))
    assert len(everything) == 30 and int(everything["recv_oct"]) > 0
    assert [everything[key] for key in ("clean_sess", "exchange", "user")] == ["true", "amq.topic", "guest"]
    headers, (session, name) = site.ctl("list_stomp_connections")
    assert headers == ["session_id", "conn_name"] and session.startswith("session")
    assert site.ctl("list_stomp_connections", "version,auth_login,implicit_connect")[1] == ["1.2", "guest", "false"]
    assert [row[:3] + row[-1:] for row in site.ctl("list_stomp_subscriptions", name)[1:]] == [
        ["one", "/topic/a.*", "client", "n > 1"], ["/temp-queue/r", "/temp-queue/r", "auto", ""]]
    assert site.ctl("list_stomp_subscriptions", session) == site.ctl("list_stomp_subscriptions", name)
    assert site.user("tenant", "management").send("GET", f"connections/{quote(name)}/stomp-subscriptions")[0] == 401


def walk_tree(api, prefix=""):
    topics, after = [], ""
    while after is not None:
        level = api("GET", "retained-tree/%2F?" + urlencode({"prefix": prefix, "after": after, "count": 3}))
        for entry in level["entries"]:
            below = walk_tree(api, entry["branch"]) if "branch" in entry else [entry["topic"]]
            assert below, entry
            topics += below
        after = level["next"]
    return topics


def test_the_tree_has_each_readable_retained_topic_once(site):
    assert walk_tree(site.api) == []
    draw = random.Random(1)
    levels = ["", "$d", "a", "a-b", "a0", "é"]
    topics = sorted({"/".join(draw.choices(levels, k=draw.randint(1, 3))) for _ in range(200)} - {""})
    client = site.mqtt()
    for topic in topics:
        client.publish(topic, qos=int(topic == topics[-1]), retain=True)
    assert walk_tree(site.api) == topics
    assert walk_tree(site.api, "a/a") == [it for it in topics if it.startswith("a/a")]
    assert walk_tree(site.user("tenant", "management", read="a0$")) == [it for it in topics if it.endswith("a0")]
    assert [row[:2] for row in site.ctl("list_retained_tree", "a0")[1:]] == [["", "a0"], ["a0/", ""]]
    blind = site.api.add_user("blind", "management", EVERYTHING | {"read": "^$"})
    assert blind.send("GET", "retained-tree/%2F")[0] == 401


def current_values(client):
    """The version is the last of the topics."""
    values = {}
    while "version" not in values:
        message = client.receive()
        assert (message.retain, message.qos) == (True, 0)
        values[message.topic.removeprefix("$SYS/broker/")] = message.payload.decode()
    return values


def expect_only_marker(client, publisher):
    client.subscribe("marker")
    publisher.publish("marker")
    assert client.receive().topic == "marker"


def test_a_monitor_gets_the_current_sys_values_and_then_changes(site):
    site.mqtt("away", keep=True).subscribe("a").disconnect()
    monitor = site.mqtt("monitor", keep=True)
    monitor.publish("a", b"abc", retain=True)
    eventually(lambda: site.api.metrics().get('leveret_mqtt_retained_messages{vhost="/"}') == 1)
    values = current_values(monitor.subscribe("$SYS/#", subscription_id=3))
    expected = {"clients/connected": "1", "clients/disconnected": "1", "clients/total": "2", "messages/stored": "2",
                "subscriptions/count": "2", "retained messages/count": "1", "publish/messages/received": "1",
                "publish/bytes/received": "3"}
    assert {name: values[name] for name in expected} == expected
    assert re.fullmatch(r"\d+ seconds", values["uptime"]) and int(values["bytes/sent"]) > 0
    assert re.fullmatch(r"\d+\.\d\d", values["load/bytes/received/1min"])

    monitor = site.mqtt("monitor", keep=True)
    assert current_values(monitor).keys() == values.keys()
    site.mqtt()
    while (update := monitor.receive())[:2] != ("$SYS/broker/clients/connected", b"2"):
        assert update.topic != VERSION
    assert (update.retain, update.properties) == (False, {"subscription_id": [3]})

    monitor.unsubscribe("$SYS/#")
    monitor.early.clear()
    assert list(current_values(monitor.subscribe(VERSION))) == ["version"]
    assert walk_tree(site.api) == ["a"]


def test_sys_values_reach_only_those_who_may_monitor_and_read_them(site):
    site.api("PUT", "queues/%2F/all", {})
    site.api("POST", "bindings/%2F/e/amq.topic/q/all", {"routing_key": "#"})
    site.user("plain", "management")
    site.user("limited", "monitoring", read="(#|version|marker)$")
    others = [site.mqtt(user="plain").subscribe("$SYS/#"), site.mqtt().subscribe("#"),
              site.mqtt().subscribe(VERSION, 0x20)]
    limited = site.mqtt(user="limited")
    assert list(current_values(limited.subscribe("$SYS/#"))) == ["version"]
    site.api("PUT", "users/limited", {"tags": ""})
    others.append(limited.subscribe(VERSION))
    current_values(site.mqtt().subscribe(VERSION))
    assert site.api("GET", "queues/%2F/all")["messages"] == 0
    publisher = site.mqtt()
    for client in others:
        expect_only_marker(client, publisher)


def test_no_client_can_write_to_sys(site):
    monitor = site.mqtt("monitor").subscribe(VERSION).subscribe(f"$share/g/{VERSION}")
    current_values(monitor)
    writer = site.mqtt("writer", will=(VERSION, {}))
    assert [writer.publish(VERSION, qos=qos, retain=True) for qos in range(3)] == [0, 0x87, 0x87]
    writer = site.mqtt("writer", version=4)
    writer.publish(VERSION, qos=2, retain=True)
    site.daemon.wait_log("the will is dropped: only the broker may publish")

    site.stomp().publish("/topic/$SYS.broker.version", "x")
    connection = amqp_wire.connect(site.daemon.address)
    channel = connection.channel()
    channel.bind("mqtt-shared-g/" + VERSION, "amq.fanout")
    for key in (VERSION, "$SYS.broker.version"):
        channel.publish("amq.topic", key)
        channel.publish("amq.topic", "other", headers={"CC": [key]})
        channel.publish("amq.topic", key, headers={"x-mqtt-topic": VERSION})
        channel.publish("amq.fanout", key)
        channel.publish("", key, headers={"CC": ["mqtt-subscription-monitorqos1"]})
    connection.close()
    eventually(lambda: not any(queue["messages"] for queue in site.api("GET", "queues")))
    expect_only_marker(monitor, writer)
    assert walk_tree(site.api) == []


def crc32c(data):
    crc = 0xFFFFFFFF
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ 0x82F63B78 * (crc & 1)
    return crc ^ 0xFFFFFFFF


def test_a_sys_message_that_an_earlier_release_has_retained_is_not_served(site):
    site.mqtt().publish("$OLD/broker/version", b"forged", retain=True)
    site.daemon.stop()
    database = sqlite3.connect(site.daemon.data / "retained.db", isolation_level=None)
    [(*numbers, image)] = database.execute(
        "SELECT vhost, expires_at, size, qos, persistent, priority, expiration, image FROM messages")
    topic, image = VERSION.encode(), image.replace(b"$OLD", b"$SYS")
    checksum = crc32c(struct.pack("<7q", *numbers) + topic + image)
    database.execute("UPDATE messages SET topic = ?, image = ?, checksum = ?", (topic, image, checksum))
    database.close()
    site.daemon.start()
    assert walk_tree(site.api) == [VERSION]
    monitor = site.mqtt().subscribe(VERSION)
    assert current_values(monitor)["version"].startswith("leveret version ")
    expect_only_marker(monitor, site.mqtt())


@pytest.mark.parametrize("version", [4, 5])
def test_a_bridge_may_report_its_state_without_a_topic_permission(site, version):
    state = "$SYS/broker/connection/host.site/state"
    site.user("bridge", "", write="^room")
    bridge = site.mqtt("host.site", "bridge", version=version, will=(state, {}))
    assert bridge.publish(state, b"1", retain=True) < 0x80
    bridge.ping()
    assert walk_tree(site.api) == []
