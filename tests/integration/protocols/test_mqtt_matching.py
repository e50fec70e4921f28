"""Which MQTT subscriber gets a message, and under which topic: dots, bridges, many filters and unsafe characters."""
import contextlib
import sqlite3
import struct
import zlib

import pytest
from management import QUICK_HASHES, Api
from mqtt_wire import SUBSCRIBE, UNSUBSCRIBE, Client, mqtt_address, packet, sized

pytestmark = pytest.mark.better

LISTENERS = "listeners: [{address: 127.0.0.1, port: 0}, {address: 127.0.0.1, port: 0, protocol: mqtt}]\n"
NO_MQTT = "listeners: [{address: 127.0.0.1, port: 0}]\n" + QUICK_HASHES
UNROUTED = 0x10


def config(mqtt=""):
    return LISTENERS + QUICK_HASHES + f"mqtt: {{{mqtt}}}\n"


@pytest.fixture
def start(start_daemon):
    """Returns a function that starts a broker. Its result is the daemon, and a function that connects a client."""
    clients = []

    def start_broker(mqtt=""):
        daemon = start_daemon(config(mqtt))

        def client(*arguments, **options):
            clients.append(Client(mqtt_address(daemon.output()), *arguments, **options))
            return clients[-1]
        return daemon, client

    yield start_broker
    for one in clients:
        one.close()


def restart(daemon, text):
    daemon.stop()
    daemon.write_config(text)
    daemon.start()


def topics(client, count):
    return [client.receive().topic for _ in range(count)]


def pipeline(client, kind, filters):
    """Sends one packet for each filter in a single write, and returns the reason codes."""
    options = b"\1" if kind == SUBSCRIBE else b""
    client.socket.sendall(b"".join(packet(kind, struct.pack(">HB", number, 0) + sized(text) + options, 2)
                                   for number, text in enumerate(filters, 1)))
    answers = [client.expect(kind + 1) for _ in filters]
    assert [answer.integer(2) for answer in answers] == list(range(1, len(filters) + 1))
    return [answer.rest[-1] for answer in answers]


def open_definitions(daemon, name="definitions.db"):
    return contextlib.closing(sqlite3.connect(daemon.data / name, isolation_level=None))


def make_data_older(daemon):
    """Removes the row that earlier releases did not write."""
    daemon.stop()
    for name in ("definitions.db", "definitions.mirror.db"):
        with open_definitions(daemon, name) as database:
            [checksum] = database.execute("DELETE FROM parameters WHERE name = 'mqtt-literal-dots' RETURNING checksum")
            database.execute('UPDATE meta SET "rows" = "rows" - 1, checksums = checksums - ?', checksum)
            row = database.execute("SELECT * FROM meta").fetchone()[:-1]
            octets = struct.pack("<Q4sQ", 4, b"meta", len(row)) + b"".join(struct.pack("<QQ", 0, it) for it in row)
            database.execute("UPDATE meta SET checksum = ?", (zlib.crc32(octets),))


@pytest.mark.parametrize("others", [0, 20])
def test_a_dot_is_ordinary_between_mqtt_clients_and_separates_words_for_amqp(start, connect, others):
    daemon, client = start()
    channel, reader = connect(daemon.address).channel(), client()
    channel.bind(channel.queue("amqp"), "amq.topic", "s.*.*")
    pipeline(reader, SUBSCRIBE, [f"other/{number}/+" for number in range(others)])
    for number, text in enumerate(["s/a.b", "s/a/b", "s/+", "s/+/+", "s/a/#", "s.a/#"], 1):
        reader.subscribe(text, subscription_id=number)
    sender = client()
    expected = {"s/a/b": [2, 4, 5], "s/a.b": [1, 3], "s.a/b": [6], "s/c/d": [4], "s/c.d": [3]}
    for topic, ids in 2 * list(expected.items()):
        sender.publish(topic, response_topic="r/x.y")
        message = reader.receive()
        assert (message.topic, message.properties) == (topic, {"subscription_id": ids, "response_topic": b"r/x.y"})
        assert channel.get_soon("amqp").routing_key == topic.replace("/", ".")
    for headers in ({}, {"x-mqtt-topic": "s/forged"}):
        channel.publish("amq.topic", "s.a.b", headers=headers)
        message = reader.receive()
        assert (message.topic, message.properties["subscription_id"]) == ("s/a/b", [1, 2, 4, 5, 6])


def test_topics_with_the_same_key_do_not_share_a_cached_route(start):
    _, client = start()
    reader, sender = client().subscribe("s/+"), client()
    for topic in ("s/a.b", "s/a.b", "s/a/b", "s/a/b", "s/a.b", "s.a/b", "s.a/b", "s/a.b"):
        assert sender.publish(topic) == (0 if topic == "s/a.b" else UNROUTED)
    assert topics(reader, 4) == ["s/a.b"] * 4
    pipeline(reader, UNSUBSCRIBE, ["s/+"])
    assert sender.publish("s/a.b") == UNROUTED


def test_amqp_clients_see_the_topic_header_and_the_delivery_mode(start, connect):
    daemon, client = start()
    channel, sender = connect(daemon.address).channel(), client()
    channel.bind(channel.queue("amqp"), "amq.topic", "#")
    for qos, topic in ((0, "a." + "b" * 253), (1, "a.b")):
        sender.publish(topic, qos=qos)
        assert channel.get_soon("amqp").properties == {"headers": {"x-mqtt-topic": topic}, "delivery_mode": qos + 1}


def test_retained_messages_and_wills_keep_their_dots(start):
    _, client = start()
    for topic in ("s/a.b", "s/a/b"):
        client().publish(topic, retain=True)
    readers = {"s/a.b": client().subscribe("s/+"), "s/a/b": client().subscribe("s/+/+")}
    for topic, reader in readers.items():
        assert topics(reader, 1) == [topic]
    for topic, reader in readers.items():
        client(will=(topic, {})).close()
        assert reader.receive()[:2] == (topic, b"gone")


def test_a_retained_value_can_be_replaced_and_cleared_after_literal_dots_is_turned_off(start):
    daemon, client = start()
    for topic in ("s/a.b", "s/c.d", "s/e.f", "s.a/b"):
        client().publish(topic, b"old", retain=True)
    restart(daemon, config("literal_dots: false, retained_max_messages: 4, retained_max_bytes: 1000"))
    assert client().publish("s/a.b", b"new", retain=True) < 0x80
    assert client().publish("s/e.f", bytes(1000), retain=True) == 0x97
    client().publish("s/c.d", b"", retain=True)
    reader = client().subscribe("#")
    assert [reader.receive()[:2] for _ in range(3)] == [("s.a/b", b"old"), ("s/a/b", b"new"), ("s/e.f", b"old")]


@pytest.mark.parametrize("prefix", ["", "$share/g.h/"])
def test_a_stored_subscription_holds_only_what_it_matches(start, prefix):
    daemon, client = start("session_max_messages: 2")
    client("device", keep=True).subscribe(prefix + "a.b/+", 2).disconnect()
    client().publish("a.b/c.d", qos=2)
    Api(daemon).kill_and_start()
    sender = client()
    assert [sender.publish(topic) for topic in ("a/b/c", "a.b.c", "a/b.c", "a.b/c/d")] == [UNROUTED] * 4
    sender.publish("a.b/e.f", qos=2)
    device = client("device", keep=True)
    assert [device.receive(ack=False).topic for _ in range(2)] == ["a.b/c.d", "a.b/e.f"]


def test_hidden_topics_and_dotted_qos_0_topics_give_way(start):
    _, client = start("session_max_messages: 3")
    client("device", keep=True).subscribe("+/alarm").subscribe("star/*").subscribe("low/+", 0).disconnect()
    sender = client()
    for topic in ["a.b/alarm", *3 * ["$x/alarm", "star/a", "low/a.b"]]:
        sender.publish(topic)
    assert topics(client("device", keep=True), 1) == ["a.b/alarm"]


def test_topic_permissions_do_not_become_wider(start, connect):
    daemon, client = start()
    api = Api(daemon)
    api.add_user("narrow")
    api("PUT", "topic-permissions/%2F/narrow", {"exchange": "amq.topic", "write": "^spBv1_", "read": r"^s\.[^.]+$"})
    channel, sender = connect(daemon.address, user="narrow", password="s3cret").channel(), client()
    channel.bind(channel.queue("mqtt-subscription-forgedqos1"), "amq.topic", "s.x", {"x-mqtt-filter": "#"})
    assert sender.publish("secret/a.b") == UNROUTED
    sender.publish("s/old.secret", retain=True)
    reader = client(login=("narrow", "s3cret")).subscribe("s/+")
    for topic in ("s/new.secret", "s/open"):
        sender.publish(topic)
    assert topics(reader, 1) == ["s/open"]
    channel.publish("amq.topic", "spBv1___0.a", headers={"x-mqtt-topic": "spBv1.0/a"})
    channel.closed_with(403, method="basic.publish")


def test_a_session_queue_is_no_way_around_topic_permissions(start, connect):
    daemon, client = start()
    api, queue = Api(daemon), "mqtt-subscription-ownqos1"
    narrow = api.add_user("narrow", "management")
    api("PUT", "topic-permissions/%2F/narrow", {"exchange": "amq.topic", "write": "", "read": r"^s\.[^.]+$"})
    connection = connect(daemon.address, user="narrow", password="s3cret")
    channel = connection.channel()
    channel.bind(channel.queue(queue), "amq.topic", "s.*")
    client().publish("s/new.secret")
    for method, fields in [("basic.get", {"queue": queue}), ("basic.consume", {"queue": queue}), (
            "queue.declare", {"queue": "mqtt-subscription-newqos1", "arguments": {"x-dead-letter-exchange": ""}})]:
        channel = connection.channel()
        channel.send(method, **fields)
        channel.closed_with(403, method=method)
    assert narrow.send("POST", f"queues/%2F/{queue}/peek", {})[0] == 401
    assert len(connect(daemon.address).channel().bodies(queue)) == 1


@pytest.mark.parametrize(("suffix", "arguments"), [
    ("qos0", {}), ("qos1", {}), ("qos1", {"x-binding-key": "b.c.#", "x-mqtt-subscription-opts": {"qos": 1}})])
def test_a_subscription_from_rabbitmq_matches_dots_and_slashes(start, suffix, arguments):
    daemon, client = start()
    queue = "mqtt-subscription-device" + suffix
    Api(daemon)("POST", "definitions/%2F", {
        "queues": [{"name": queue, "durable": True, "auto_delete": False, "arguments": {}}],
        "bindings": [{"source": "amq.topic", "destination": queue, "destination_type": "queue",
                      "routing_key": "b.c.#", "arguments": arguments}]})
    device, sent = client("device", keep=True), ["b.c/d", "b/c/d", "b/c/d.e"]
    for others in (0, 20):
        pipeline(device, SUBSCRIBE, [f"other/{number}" for number in range(others)])
        for topic in sent:
            assert client().publish(topic) == 0
            assert topics(device, 1) == [topic]


@pytest.mark.parametrize("trace", ["listener", "session", "retained", None])
def test_older_data_that_has_served_mqtt_keeps_its_matching_until_the_setting_changes(start, trace):
    daemon, client = start()

    def delivered():
        reader = client().subscribe("s/#")
        client().publish("s/a.b")
        return reader.receive().topic

    client("device", keep=trace == "session").publish("t", retain=trace == "retained")
    make_data_older(daemon)
    restart(daemon, config() if trace == "listener" else NO_MQTT)
    restart(daemon, config())
    assert delivered() == ("s/a/b" if trace else "s/a.b")
    restart(daemon, config(f"literal_dots: {'true' if trace else 'false'}"))
    assert delivered() == ("s/a.b" if trace else "s/a/b")


@pytest.mark.parametrize("literal_dots", ["true", "false"])
def test_sparkplug_has_the_routing_keys_of_rabbitmq(start, connect, literal_dots):
    daemon, client = start(f"sparkplug: true, literal_dots: {literal_dots}")
    channel = connect(daemon.address).channel()
    channel.bind(channel.queue("amqp"), "amq.topic", "*.plant.*")
    client().publish("spBv1.0/plant/NBIRTH", retain=True)
    assert channel.get_soon("amqp").routing_key == "spBv1___0.plant.NBIRTH"
    host = client().subscribe("spBv1.0/#")
    assert topics(host, 1) == ["spBv1.0/plant/NBIRTH"]
    channel.publish("amq.topic", "spBv1___0.plant.NCMD")
    assert topics(host, 1) == ["spBv1.0/plant/NCMD"]
    assert client().publish("spBv1.0/".ljust(255, "x")) < 0x80


@pytest.mark.parametrize("literal_dots", ["true", "false"])
def test_stored_subscriptions_and_their_backlogs_follow_the_sparkplug_setting(start, connect, literal_dots):
    daemon, client = start(f"literal_dots: {literal_dots}")
    filters = {"own": "spBv1.0/#", "member": "$share/g/spBv1.0/+"}
    for name, text in filters.items():
        client(name, keep=True).subscribe(text).disconnect()
    for sparkplug, key, old_key in (("true", "spBv1___0.a", "spBv1.0.a"), ("false", "spBv1.0.a", "spBv1___0.a")):
        text = config(f"literal_dots: {literal_dots}, sparkplug: {sparkplug}")
        daemon.reload(text, "mqtt.sparkplug")
        client().publish("spBv1.0/a", b"before")
        restart(daemon, text)
        Api(daemon).kill_and_start()
        client().publish("spBv1.0/a", b"after")
        channel = connect(daemon.address).channel()
        channel.publish("amq.topic", old_key, b"unrelated")
        channel.publish("amq.topic", key, b"amqp")
        for name in filters:
            device = client(name, keep=True)
            assert [device.receive().payload for _ in range(3)] == [b"before", b"after", b"amqp"]
            device.disconnect()
    client("own", keep=True).unsubscribe(filters["own"])
    assert client().publish("spBv1.0/a/b") == UNROUTED


def test_a_full_session_keeps_its_backlog_from_before_the_sparkplug_setting(start):
    daemon, client = start("literal_dots: false")
    client("device", keep=True).subscribe("spBv1.0/#").subscribe("low", 0).disconnect()
    client().publish("spBv1.0/a", b"kept")
    restart(daemon, config("literal_dots: false, sparkplug: true, session_max_messages: 2"))
    for _ in range(3):
        client().publish("low")
    assert client("device", keep=True).receive().payload == b"kept"


def test_topic_permissions_see_the_present_sparkplug_key_of_stored_messages(start):
    daemon, client = start()
    api = Api(daemon)
    api.add_user("narrow")
    api("PUT", "topic-permissions/%2F/narrow", {"exchange": "amq.topic", "write": "", "read": r"^(?!spBv1___0\.a)"})
    options = {"keep": True, "login": ("narrow", "s3cret")}
    client("device", **options).subscribe("spBv1.0/a").subscribe("spBv1.0/b").disconnect()
    for topic in ("spBv1.0/a", "spBv1.0/b"):
        client().publish(topic, retain=True)
    restart(daemon, config("sparkplug: true"))
    device = client("device", **options)
    assert topics(device, 1) == ["spBv1.0/b"]
    assert topics(device.subscribe("#"), 1) == ["spBv1.0/b"]


@pytest.mark.parametrize("level", [0x83, 0x84])
def test_a_bridge_gets_retain_flags_and_no_echo(start, level):
    _, client = start()
    bridge = client("edge", version=level, keep=True, will=("$SYS/broker/connection/host.edge/state", {}))
    bridge.publish("room/early", retain=True)
    bridge.subscribe("room/#").publish("room/own")
    for retain in (True, False):
        client().publish("room/other", retain=retain)
        message = bridge.receive()
        assert (message.topic, message.retain) == ("room/other", retain)


def test_pipelined_requests_share_commits_and_are_answered_in_order(start):
    daemon, client = start("subscriptions_per_client: 1200")
    device, filters = client("device", keep=True), [f"z/{number}/+" for number in range(1200)]
    assert pipeline(device, SUBSCRIBE, [*filters, filters[-1], "more", "x" * 256]) == [1] * 1201 + [0x97, 0x8F]
    daemon.wait_log("mqtt.subscriptions_per_client")
    daemon.wait_log("a filter may have 255 bytes")
    assert pipeline(device, UNSUBSCRIBE, [*filters[:600], filters[599]]) == [0] * 600 + [0x11]
    Api(daemon).kill_and_start()
    assert [client().publish(f"z/{number}/a") for number in (599, 600)] == [UNROUTED, 0]
    assert topics(client("device", keep=True), 1) == ["z/600/a"]
    daemon.stop()
    with open_definitions(daemon) as database:
        assert database.execute("SELECT generation FROM meta").fetchone()[0] < 100


def test_a_failed_subscribe_does_not_fail_its_neighbours(start):
    daemon, client = start()
    Api(daemon)("PUT", "vhost-limits/%2F/max-queues", {"value": 1})
    assert [code < 0x80 for code in pipeline(client(), SUBSCRIBE, ["a", "$share/g/b", "c"])] == [True, False, True]


def test_no_subscriber_is_sent_a_character_that_it_may_refuse(start, connect):
    daemon, client = start()
    channel, reader = connect(daemon.address).channel(), client().subscribe("#")
    for bad in ("a\n", "a\x7f", "a\x85", "a\ufdd0", "a\U0001ffff"):
        sender = client()
        sender.publish("mqtt", content_type=bad, response_topic=bad,
                       user=[(bad, "v"), ("k", bad), ("k", "v")])
        assert reader.receive().properties == {"user": [(b"k", b"v")]}
        sender.send_publish(bad)
        sender.expect_end(0x90)
        client(will=(bad, {}), code=0x90)
        for key in (bad, "a.+", "a.#", "amqp"):
            channel.publish("amq.topic", key, content_type=bad, headers={bad: "v", "k": bad, "x-reply-to-topic": bad})
        message = reader.receive()
        assert (message.topic, message.properties) == ("amqp", {})
