"""A subscriber gets retained messages before later ones, and ends with each topic's current value."""
import contextlib
import sqlite3
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest
from daemon import Daemon
from management import QUICK_HASHES, Api, eventually
from mqtt_wire import PUBCOMP, PUBREC, PUBREL, SUBSCRIBE, Client, mqtt_address, sized

CONFIG = QUICK_HASHES + """
listeners: [{address: 127.0.0.1, port: 0}, {address: 127.0.0.1, port: 0, protocol: mqtt}]
mqtt: {subscriptions_per_client: 5000}
policies:
  - {name: short, vhost: /, pattern: "^mqtt-subscription-short", definition: {max-length: 5}}
  - {name: ttl, vhost: /, pattern: "^mqtt-subscription-ttl", definition: {message-ttl: 3600000}}
"""
# More than one batch of the store.
TOPICS = [f"state/{number:03}" for number in range(300)]


class Broker:
    def __init__(self, directory):
        self.daemon, self.clients = Daemon(directory, CONFIG).start(), []

    def client(self, *arguments, **options):
        self.clients.append(Client(mqtt_address(self.daemon.output()), *arguments, **options))
        return self.clients[-1]

    def publish(self, topics, payload, qos=1, retain=True):
        client = self.client()
        for topic in topics:
            client.send_publish(topic, payload, qos, retain)
        for _ in topics if qos else []:
            client.read_packet()
        client.publish("unused", b"", retain=True)

    def crash(self):
        self.daemon.process.kill()
        self.daemon.process.wait()
        self.daemon.start()


@pytest.fixture
def mqtt(tmp_path):
    broker = Broker(tmp_path)
    yield broker
    for client in broker.clients:
        client.close()
    broker.daemon.stop()


def history(mqtt, client):
    """The payloads of each topic, up to a message that is published now."""
    mqtt.client().publish("state/end")
    found = {}
    while (message := client.receive()).topic != "state/end":
        found.setdefault(message.topic, []).append(message.payload)
    return found


@pytest.mark.parametrize("keep", [False, True])
def test_changes_follow_the_retained_values_of_a_subscriber_with_a_full_window(mqtt, keep):
    mqtt.publish(TOPICS, b"old")
    panel = mqtt.client("panel", keep=keep, receive_max=2).subscribe("busy")
    mqtt.publish(["busy"] * 10, b"x", retain=False)
    panel.subscribe("state/#").subscribe("state/+")
    plain, updated, deleted = TOPICS[0::3], TOPICS[1::3], TOPICS[2::3]
    mqtt.publish(plain, b"plain", retain=False)
    mqtt.publish(updated + deleted, b"first")
    mqtt.publish(updated, b"second")
    mqtt.publish(deleted, b"")
    assert [panel.receive().topic for _ in range(10)] == ["busy"] * 10
    found = history(mqtt, panel)
    assert all(found[topic] == [b"old", b"old", b"plain"] for topic in plain)
    for topics, last in ((updated, b"second"), (deleted, b"")):
        assert all(found[topic][found[topic].count(b"old"):] == [b"first", last] for topic in topics)


def test_a_value_that_a_full_session_has_dropped_comes_from_the_store(mqtt):
    mqtt.publish(TOPICS, b"old")
    panel = mqtt.client("short", receive_max=1).subscribe("state/#")
    mqtt.publish(TOPICS[-30:], b"new")
    found = history(mqtt, panel)
    assert [found[topic][-1] for topic in TOPICS] == [b"old"] * 270 + [b"new"] * 30


def read_until(client, topic, payload):
    """The payloads of each topic, up to and including this message."""
    found = {}
    while payload not in found.get(topic, []):
        message = client.receive()
        found.setdefault(message.topic, []).append(message.payload)
    return found


@pytest.mark.parametrize("loss", ["crash", "crash with pages", "overflow"])
@pytest.mark.parametrize("read_before", [0, 290])
def test_a_value_follows_the_updates_that_its_session_still_has(mqtt, loss, read_before):
    if loss == "crash with pages":
        mqtt.daemon.write_config(CONFIG + "limits: {paging_budget: 1MiB}\n")
        mqtt.crash()
    name, (kept, lost) = "short" if loss == "overflow" else "panel", TOPICS[280:282]
    mqtt.publish(TOPICS, b"old")
    panel = mqtt.client(name, keep=True, receive_max=1).subscribe("state/#")
    panel.receive(ack=False)
    panel.disconnect()
    if loss == "crash with pages":
        mqtt.publish(["state/large"] * 40, bytes(100_000), retain=False)
    mqtt.publish([kept, lost], b"1")
    mqtt.publish([kept], b"2")
    mqtt.publish([lost], b"2", qos=0)
    panel = mqtt.client(name, keep=True, receive_max=1)
    assert {panel.receive().payload for _ in range(read_before)} <= {b"old"}
    panel.receive(ack=False)
    panel.disconnect()
    if loss == "overflow":
        mqtt.publish(["state/noise"] * 2, b"x", retain=False)
    else:
        mqtt.crash()
        mqtt.publish(TOPICS[-1:], b"plain", retain=False)
    panel = mqtt.client(name, keep=True)
    found = read_until(panel, lost, b"2")
    assert (found[kept], found[lost], found[TOPICS[-1]][0]) == ([b"1", b"2"], [b"1", b"2"], b"old")
    assert not {kept, lost} & set(history(mqtt, panel))


@pytest.mark.parametrize("crashes", [False, True])
@pytest.mark.parametrize("qos", [1, 2])
def test_a_resumed_session_continues_its_retained_messages(mqtt, qos, crashes):
    topics = TOPICS[:12]
    mqtt.publish(topics, b"old", qos)
    panel = mqtt.client("panel", keep=True, receive_max=1).subscribe("transient")
    mqtt.publish(["transient"] * 5, b"x", qos=0, retain=False)
    panel.subscribe("state/#", qos, subscription_id=7)
    assert [panel.receive().topic for _ in range(8)] == ["transient"] * 5 + topics[:3]
    unfinished = panel.receive(ack=False)
    mqtt.crash() if crashes else panel.close()
    mqtt.publish(topics[-1:], b"new", retain=False)
    panel = mqtt.client("panel", keep=True, receive_max=1)
    assert panel.receive() == unfinished._replace(dup=True)
    following = panel.receive()
    assert (following.topic, following.retain, following.properties) == (topics[4], True, {"subscription_id": [7]})
    assert history(mqtt, panel) == dict.fromkeys(topics[5:], [b"old"]) | {topics[-1]: [b"old", b"new"]}
    panel.disconnect()
    assert history(mqtt, mqtt.client("panel", keep=True)) == {}


def test_unsubscribe_ends_the_retained_messages_of_its_filter(mqtt):
    mqtt.publish(TOPICS[:5], b"old")
    panel = mqtt.client("panel", keep=True, receive_max=1).subscribe("state/#")
    panel.receive(ack=False)
    panel.subscribe("state/end").unsubscribe("state/#")
    assert history(mqtt, mqtt.client("panel", keep=True)) == {TOPICS[0]: [b"old"]}


def test_many_filters_get_their_messages_after_a_reconnect(mqtt):
    mqtt.publish(TOPICS, b"old")
    filters = [f"state/{number:03}" for number in range(1200)] + ["state/end"]
    mqtt.client("panel", keep=True).request(SUBSCRIBE, b"".join(sized(one) + b"\1" for one in filters), {})
    assert history(mqtt, mqtt.client("panel", keep=True)) == dict.fromkeys(TOPICS, [b"old"])


@pytest.mark.parametrize("qos", [0, 1])
def test_more_retained_bytes_than_the_buffers_hold_arrive(mqtt, qos):
    payload = bytes(300_000)
    mqtt.publish(TOPICS[:30], payload)
    panel = mqtt.client("panel", keep=True).subscribe("state/#", qos)
    assert history(mqtt, panel) == dict.fromkeys(TOPICS[:30], [payload])


def test_concurrent_writers_have_one_order(mqtt):
    writers = [mqtt.client(f"writer{number}") for number in range(6)]
    panels = [mqtt.client(f"panel{number}").subscribe("state/#", 0) for number in range(4)]
    last = {}
    for topic in TOPICS[:60]:
        for number, writer in enumerate(writers):
            writer.send_publish(topic, b"x" * number, qos=number % 2, retain=True)
        orders = {tuple(panel.receive().payload for _ in writers) for panel in panels}
        assert len(orders) == 1
        last[topic] = [orders.pop()[-1]]
    stored = history(mqtt, mqtt.client().subscribe("state/#"))
    assert stored == {topic: payloads for topic, payloads in last.items() if payloads != [b""]}


@pytest.mark.parametrize("retain", [False, True])
def test_a_subscriber_that_joins_a_stream_never_goes_back(mqtt, retain):
    writer, done = mqtt.client(), threading.Event()
    writer.publish("counter", b"0", retain=True)

    def count():
        while not done.is_set():
            for _ in range(20):
                writer.send_publish("counter", b"%d" % writer.last_id, qos=0, retain=retain)
            writer.ping()

    with ThreadPoolExecutor() as pool:
        counting = pool.submit(count)
        try:
            for number in range(16):
                panel = mqtt.client(f"panel{number}").subscribe("counter", 0)
                values = [int(panel.receive().payload) for _ in range(50)]
                panel.close()
                assert values == sorted(set(values)) and (retain or values[0] == 0)
        finally:
            done.set()
        counting.result()


def test_a_repeated_qos2_message_does_not_replace_a_newer_value(mqtt):
    writer = mqtt.client("writer", keep=True)
    writer.expect_ack(PUBREC, writer.send_publish(TOPICS[0], b"old", 2, retain=True, packet_id=1))
    mqtt.publish(TOPICS[:1], b"new")
    mqtt.client("writer", keep=True).publish(TOPICS[0], b"old", 2, retain=True, packet_id=1, dup=True)
    assert history(mqtt, mqtt.client().subscribe("state/#")) == {TOPICS[0]: [b"new"]}


def test_a_store_without_change_numbers_is_read(mqtt, tmp_path):
    mqtt.publish(TOPICS[:2], b"old")
    mqtt.daemon.stop()
    with contextlib.closing(sqlite3.connect(next(tmp_path.rglob("retained.db")))) as database:
        database.execute("ALTER TABLE messages DROP COLUMN change_number")
    mqtt.daemon.start()
    mqtt.publish(TOPICS[:1], b"new")
    assert history(mqtt, mqtt.client().subscribe("state/#")) == {TOPICS[0]: [b"new"], TOPICS[1]: [b"old"]}


@pytest.mark.parametrize("name, expires", [("reader", False), ("reader", True), ("ttl", True)])
def test_a_sent_qos2_message_does_not_expire(mqtt, name, expires):
    reader = mqtt.client(name, keep=True).subscribe("state/#", 2)
    for topic in TOPICS[:2]:
        mqtt.client().publish(topic, qos=2, **({} if name == "ttl" else {"expiry": 3600}))
    released, sent = reader.receive(ack=False), reader.receive(ack=False)
    reader.ack(PUBREC, released.id)
    reader.expect_ack(PUBREL, released.id)
    mqtt.crash()
    if expires:
        # A short interval could end before the first delivery, so a policy shortens it afterwards.
        api, path = Api(mqtt.daemon), f"queues/%2F/mqtt-subscription-{name}qos1"
        eventually(lambda: api("GET", path).get("messages") == 1)
        api("PUT", "policies/%2F/now", {"pattern": "^mqtt-", "priority": 9, "definition": {"message-ttl": 1}})
        eventually(lambda: api("GET", path).get("messages") == 0)
        api("DELETE", "policies/%2F/now")
        eventually(lambda: api("GET", path).get("policy") != "now")
    reader = mqtt.client(name, keep=True)
    reader.expect_ack(PUBREL, released.id)
    reader.ack(PUBCOMP, released.id)
    assert reader.receive()[:5] == sent._replace(dup=True)[:5]
    assert history(mqtt, reader) == {}
