"""The MQTT front end, packet by packet, and with stock clients."""
import json
import queue
import subprocess
from urllib.parse import quote

import amqp_wire
import paho.mqtt.client as paho
import pytest
from auth_mocks import serve
from daemon import Daemon
from management import QUICK_HASHES, Api, eventually
from mqtt_wire import (
    DISCONNECT,
    PUBACK,
    PUBLISH,
    PUBREC,
    SUBSCRIBE,
    Client,
    finish_qos2,
    interrupt_qos2,
    mqtt_address,
    packet,
    sized,
)

LISTENERS = "listeners: [{address: 127.0.0.1, port: 0}, {address: 127.0.0.1, port: 0, protocol: mqtt}]\n"
SMALL_LIMITS = "mqtt: {receive_max: 3, subscriptions_per_client: 3, session_max_messages: 400, packet_max: 64KiB}\n"


class Broker:
    def __init__(self, directory, config):
        self.daemon = Daemon(directory, LISTENERS + config).start()
        self.api, self.clients = Api(self.daemon), []

    @property
    def address(self):
        return mqtt_address(self.daemon.output())

    def client(self, *arguments, **options):
        self.clients.append(Client(self.address, *arguments, **options))
        return self.clients[-1]

    def queue(self, name):
        """Empty: there is no such queue."""
        status, content = self.api.send("GET", "queues/%2F/" + quote(name, safe=""))
        return content if status == 200 else {}

    def allow_topics(self, user, write, read):
        self.api("PUT", f"topic-permissions/%2F/{user}", {"exchange": "amq.topic", "write": write, "read": read})

    def user(self, name, write=".*", read=".*"):
        self.api.add_user(name)
        self.allow_topics(name, write, read)
        return name, "s3cret"

    def collect_dead_letters(self, name):
        """Sends the dead letters of the MQTT queues that have `name` in theirs to the queue `name`."""
        self.api("PUT", f"queues/%2F/{name}", {})
        definition = {"dead-letter-exchange": "", "dead-letter-routing-key": name}
        self.api("PUT", f"policies/%2F/{name}", {"pattern": f"^mqtt-.*{name}", "definition": definition})

    def close_clients(self):
        while self.clients:
            self.clients.pop().close()


@pytest.fixture(scope="module")
def shared(tmp_path_factory):
    running = Broker(tmp_path_factory.mktemp("mqtt"), SMALL_LIMITS + QUICK_HASHES)
    yield running
    running.daemon.stop()


@pytest.fixture
def mqtt(shared):
    yield shared
    shared.close_clients()
    shared.daemon.check_alive()


@pytest.fixture
def own(tmp_path):
    """A broker of the test's own, with the options that the shared one lacks."""
    running = Broker(tmp_path, """mqtt: {exchange: devices, anonymous: true, disconnect_on_unauthorized: false}
exchanges: [{name: devices, vhost: /, type: x-mqtt-topic, durable: true}]
""" + QUICK_HASHES)
    yield running
    running.close_clients()
    running.daemon.stop()


@pytest.mark.parametrize("version", [3, 4, 5])
def test_the_lower_qos_of_message_and_subscription_applies(mqtt, version):
    topic = f"qos/{version}"
    subscribers = [mqtt.client(f"qos{version}-{qos}", version).subscribe(topic, qos) for qos in range(3)]
    publisher = mqtt.client(f"qos{version}", version)
    for qos in range(3):
        publisher.publish(topic, bytes([qos]) * 20000, qos)
        received = [subscriber.receive() for subscriber in subscribers]
        expected = [(min(qos, own), bytes([qos]) * 20000) for own in range(3)]
        assert [(one.qos, one.payload) for one in received] == expected


def test_a_publish_without_subscribers_is_counted_but_not_reported_as_lost(mqtt):
    def stats():
        return mqtt.api("GET", "exchanges/%2F/amq.topic?explain=true")

    before = stats().get("message_stats", {}).get("unroutable", 0)
    mqtt.client("lonely").publish("nobody/listens", b"", 1)
    eventually(lambda: stats().get("message_stats", {}).get("unroutable", 0) > before)
    assert "nobody.listens" not in [it["routing_key"] for it in stats()["unroutable_keys"]]


def test_overlapping_subscriptions_give_one_copy_with_their_options(mqtt):
    client = mqtt.client().subscribe("options/+", 0, subscription_id=1).subscribe("options/#", 0x09, subscription_id=2)
    client.subscribe("+/own", 0x05)
    for topic in ("mine/own", "options/a"):
        client.publish(topic, retain=topic == "options/a")
    message = client.receive()
    assert (message.topic, message.qos, message.retain) == ("options/a", 1, True)
    assert message.properties == {"subscription_id": [1, 2]}
    for topic in ("$hidden/own", "theirs/own"):
        mqtt.client().publish(topic)
    assert client.receive().topic == "theirs/own"
    assert client.unsubscribe("+/own") + client.unsubscribe("+/own") == [0, 0x11]


def test_properties_reach_mqtt_unchanged_and_amqp_as_headers(mqtt):
    channel = amqp_wire.connect(mqtt.daemon.address).channel()
    channel.bind(channel.queue("properties", exclusive=True), "amq.topic", "properties.*")
    subscriber = mqtt.client().subscribe("properties/+")
    properties = {"format": 1, "content_type": b"t" * 300, "response_topic": b"v1.2/reply", "correlation": b"\xff\0",
                  "user": [(b"b", b"1"), (b"CC", b"2"), (b"b", b"3")]}
    mqtt.client().publish("properties/a", **properties)
    assert subscriber.receive().properties == properties
    message = channel.get_soon("properties")
    assert (message.routing_key, message.properties["delivery_mode"]) == ("properties.a", 2)
    assert "CC" not in message.properties["headers"] and "b" in message.properties["headers"]
    channel.publish("amq.topic", "properties.b", "back", delivery_mode=2, headers={"count": 7})
    message = subscriber.receive()
    assert (message.topic, message.qos, message.properties) == ("properties/b", 1, {"user": [(b"count", b"7")]})
    channel.connection.close()


def test_the_limits_that_a_client_states_are_kept(mqtt):
    subscriber = mqtt.client(receive_max=1, packet_max=100, alias_max=1).subscribe("stated")
    publisher = mqtt.client()
    for payload in (b"1", b"x" * 100, b"2"):
        publisher.publish("stated", payload)
    first = subscriber.receive(ack=False)
    subscriber.ping()
    assert (first.topic, first.properties, subscriber.early) == ("stated", {"alias": 1}, [])
    subscriber.finish(first)
    second = subscriber.receive()
    assert (second.topic, second.payload, second.properties) == ("", b"2", {"alias": 1})


@pytest.mark.parametrize("data, code", [
    (packet(PUBLISH, sized("t" * 256) + b"\0"), 0x90),
    (packet(PUBLISH, sized("") + b"\3\x23\0\1"), 0x82),
    (packet(PUBLISH, sized("t") + b"\3\x23\0\x11"), 0x94),
    (b"\x30\x80\x80\x10", 0x95),
    (packet(SUBSCRIBE, b"\0\1\0" + sized("a/#/b") + b"\0", 2), 0x81),
    (packet(DISCONNECT, b"\0\5\x11\0\0\0\1"), 0x82),
    (packet(15), 0x82),
    (b"".join(packet(PUBLISH, sized("t") + bytes([0, number, 0]), 4) for number in range(1, 5)), 0x93),
], ids=["long topic", "unset alias", "high alias", "size", "filter", "late expiry", "AUTH", "receive maximum"])
def test_a_fault_is_named_and_ends_the_connection(mqtt, data, code):
    client = mqtt.client()
    client.socket.sendall(data)
    while (found := client.read_packet())[0] == PUBREC:
        pass
    assert (found[0], found[2].integer(1)) == (DISCONNECT, code)
    client.expect_end()


def test_connect_and_subscribe_refuse_what_exceeds_a_limit(mqtt):
    mqtt.client(login=None, code=0x87)
    mqtt.client(version=4, login=("guest", "wrong"), code=4)
    mqtt.client("c" * 221, code=0x85)
    mqtt.client(method="SCRAM-SHA-1", code=0x8C)
    assert mqtt.client("c" * 220, session_expiry=10**6).offered["session_expiry"] == 86400
    client = mqtt.client().subscribe("f" * 256, code=0x8F).subscribe("1").subscribe("2").subscribe("3")
    client.subscribe("4", code=0x97).subscribe("3", 2)


def test_a_full_session_drops_its_oldest_messages(mqtt):
    mqtt.client("full", keep=True).subscribe("full").disconnect()
    publisher = mqtt.client(version=4)
    ids = [publisher.send_publish("full", b"%d" % number, qos=int(number > 390)) for number in range(405)]
    assert [publisher.expect_ack(PUBACK, one) for one in ids[391:]] == [0] * 14
    subscriber = mqtt.client("full", keep=True)
    assert [int(subscriber.receive().payload) for _ in range(400)] == list(range(5, 405))


def test_a_takeover_continues_the_exchanges_and_a_clean_start_forgets_them(mqtt):
    old = mqtt.client("taken-p", keep=True), mqtt.client("taken-s", keep=True)
    state = interrupt_qos2(*old, "taken")
    publisher, subscriber = mqtt.client("taken-p", keep=True), mqtt.client("taken-s", keep=True)
    for client in old:
        client.expect_end(0x8E)
    finish_qos2(publisher, subscriber, "taken", *state)
    publisher.expect_ack(PUBREC, publisher.send_publish("taken", b"before", 2, packet_id=9))
    publisher = mqtt.client("taken-p", session_expiry=60)
    publisher.publish("taken", b"after", 2, packet_id=9)
    assert not publisher.session_present
    assert [subscriber.receive().payload for _ in range(2)] == [b"before", b"after"]
    assert mqtt.queue("mqtt-subscription-taken-pqos1")["arguments"] == {"x-expires": 60000}


def test_sessions_and_qos2_survive_sigkill(own):
    state = interrupt_qos2(own.client("p", keep=True), own.client("s", keep=True), "v1.2/killed")
    member = own.client("member", keep=True).subscribe("$share/kept/jobs", 2)
    own.client().subscribe("$share/gone/jobs")
    own.client().publish("jobs", b"job", 2)
    job = member.receive(ack=False)
    own.daemon.process.kill()
    own.daemon.process.wait()
    own.daemon.start()
    finish_qos2(own.client("p", keep=True), own.client("s", keep=True), "v1.2/killed", *state)
    other = own.client(login=None).subscribe("$share/kept/jobs", 2)
    own.client().publish("jobs", b"next", 2)
    assert other.receive().payload == b"next"
    assert own.client("member", keep=True).receive() == job._replace(dup=True)
    eventually(lambda: not own.queue("mqtt-shared-gone/jobs"))

    own.api.add_user("reader", rights={"configure": ".*", "write": "^mqtt-", "read": ".*"})
    assert own.client(login=("reader", "s3cret")).publish("jobs") == 0x87


def test_a_will_waits_for_its_delay_unless_the_session_ends(mqtt):
    watcher = mqtt.client().subscribe("will/+")
    mqtt.client(will=("will/polite", {})).disconnect()
    for name in ("resumed", "ended"):
        mqtt.client(name, keep=True, will=("will/" + name, {"will_delay": 600})).close()
    mqtt.client("resumed", keep=True)
    mqtt.client("ended")
    assert watcher.receive().topic == "will/ended"
    mqtt.client(will=("will/lost", {"content_type": "a/b"})).close()
    message = watcher.receive()
    assert (message.topic, message.properties) == ("will/lost", {"content_type": b"a/b"})


def test_a_group_gets_the_messages_of_a_lost_member_and_ends_with_the_last(mqtt):
    lost = mqtt.client().subscribe("$share/g/work")
    mqtt.client().publish("work", b"1")
    lost.receive(ack=False)
    other = mqtt.client().subscribe("$share/g/work")
    lost.close()
    assert other.receive().payload == b"1"
    assert other.unsubscribe("$share/g/work") == [0]
    eventually(lambda: not mqtt.queue("mqtt-shared-g/work"))


def test_more_retained_messages_than_one_batch_arrive_under_a_small_quota(mqtt):
    publisher = mqtt.client()
    for number in range(600):
        publisher.publish(f"many/{number:03}", qos=int(number % 100 == 99), retain=True)
    subscriber = mqtt.client(receive_max=1).subscribe("many/#")
    assert [subscriber.receive()[::5] for _ in range(600)] == [(f"many/{number:03}", True) for number in range(600)]


def test_topic_permissions_apply_to_each_kind_of_message(mqtt):
    login = mqtt.user("device", write=r"^{client_id}\.", read=r"^open\.(#|public)$")
    mqtt.client("d1", login=login, will=("d2/state", {}), code=0x87)
    device = mqtt.client("d1", login=login).subscribe("#", code=0x87)
    assert device.publish("d1/state") == 0x10
    device.send_publish("d2/state")
    device.expect_end(0x87)

    publisher, member = mqtt.client(), mqtt.client(login=login).subscribe("$share/g/open/#")
    for topic in ("open/private", "open/public"):
        publisher.publish(topic, retain=True)
    assert member.receive().topic == "open/public"
    assert mqtt.client(login=login).subscribe("open/#").receive().topic == "open/public"


def test_a_session_gives_another_user_only_what_that_user_may_read(mqtt):
    mqtt.client("owned", keep=True).subscribe("owned/secret").subscribe("owned/public").disconnect()
    for topic in ("owned/secret", "owned/public"):
        mqtt.client().publish(topic)
    mqtt.api.add_user("stranger", rights={"configure": "^$", "write": ".*", "read": "^$"})
    for keep in (True, False):
        mqtt.client("owned", keep=keep, login=("stranger", "s3cret"), code=0x87)
    assert mqtt.client("other", login=("stranger", "s3cret")).publish("owned/nobody") == 0x10
    heir = mqtt.client("owned", keep=True, login=mqtt.user("heir", read="public"))
    assert heir.receive().topic == "owned/public"


def test_the_auth_service_is_asked_at_each_step(tmp_path):
    def answer(_, form):
        return "deny" if form.get("routing_key") == "asked.private" and form["permission"] == "read" else "allow"

    with serve(answer) as service:
        auth = service.as_auth_service(topic_path=service.url + "/topic")
        running = Broker(tmp_path, f"auth: {json.dumps(auth)}\n")
        try:
            client = running.client("outsider", keep=True, login=("outsider", "any"), will=("asked/will", {}))
            for topic in ("asked/private", "asked/public"):
                client.publish(topic, qos=2, retain=True)
            assert client.subscribe("asked/#", 2).receive().topic == "asked/public"
            client.subscribe("$share/g/jobs").publish("jobs")
            assert client.receive().topic == "jobs"
        finally:
            running.close_clients()
            running.daemon.stop()


def test_a_refused_message_is_not_acknowledged_as_accepted(mqtt):
    mqtt.api("PUT", "queues/%2F/closed", {"arguments": {"x-max-length": 0, "x-overflow": "reject-publish"}})
    mqtt.api("POST", "bindings/%2F/e/amq.topic/q/closed", {"routing_key": "closed"})
    publisher, subscriber = mqtt.client("refused", keep=True), mqtt.client().subscribe("accepted")
    assert publisher.publish("closed", qos=2, packet_id=1) == 0x83
    publisher.publish("accepted", qos=2, packet_id=1)
    assert subscriber.receive().topic == "accepted"
    old = mqtt.client(version=4)
    old.send_publish("closed")
    old.expect_end()


def test_the_api_lists_a_client_and_deleting_its_queue_disconnects_it(mqtt):
    client = mqtt.client("listed", keep=True).subscribe("listed/+")

    def protocols():
        rows = mqtt.api("GET", "connections")
        return [row["protocol"] for row in rows if row["client_properties"].get("client_id") == "listed"]
    eventually(lambda: protocols() == ["MQTT 5-0"])
    mqtt.api("DELETE", "queues/%2F/mqtt-subscription-listedqos1")
    client.expect_end(0x98)


@pytest.mark.parametrize("version", ["mqttv31", "mqttv311", "mqttv5"])
def test_mosquitto_clients(mqtt, version):
    host, port = mqtt.address
    common = ["-h", host, "-p", str(port), "-u", "guest", "-P", "guest", "-V", version, "-q", "2"]
    subprocess.run(["mosquitto_pub", *common, "-t", f"{version}/state", "-r", "-m", "on"], check=True, timeout=60)
    printed = subprocess.run(["mosquitto_sub", *common, "-t", f"{version}/#", "-v", "-C", "1"], check=True, timeout=60,
                             capture_output=True).stdout
    assert printed == f"{version}/state on\n".encode()


@pytest.mark.parametrize("protocol", [paho.MQTTv311, paho.MQTTv5])
def test_paho(mqtt, protocol):
    # Paho 2 wants to be told the version of its callbacks.
    callbacks = [paho.CallbackAPIVersion.VERSION2] if hasattr(paho, "CallbackAPIVersion") else []
    client, events = paho.Client(*callbacks, client_id=f"paho{int(protocol)}", protocol=protocol), queue.Queue()
    client.username_pw_set("guest", "guest")
    client.on_connect = lambda *_: client.subscribe("paho/#", 2)
    client.on_subscribe = lambda *_: events.put("subscribed")
    client.on_message = lambda _client, _data, message: events.put((message.qos, message.payload))
    client.connect(*mqtt.address)
    client.loop_start()
    try:
        assert events.get(timeout=60) == "subscribed"
        for qos in range(3):
            client.publish("paho/value", b"%d" % qos, qos)
            assert events.get(timeout=60) == (qos, b"%d" % qos)
    finally:
        client.disconnect()
        client.loop_stop()


def test_retained_messages_wait_for_room_in_the_session(mqtt):
    publisher = mqtt.client()
    for number in range(300):
        publisher.publish(f"room/{number:03}", qos=int(number % 100 == 99), retain=True)
    mqtt.api("PUT", "policies/%2F/small", {"pattern": "^mqtt-subscription-small", "definition": {"max-length": 20}})
    subscriber = mqtt.client("small", keep=True, receive_max=1).subscribe("room/#")
    assert [subscriber.receive().topic for _ in range(300)] == [f"room/{number:03}" for number in range(300)]


def test_a_silent_client_is_told_that_its_keep_alive_has_passed(mqtt):
    mqtt.client(keep_alive=1).expect_end(0x8D)


def test_a_client_id_is_no_wildcard_in_a_topic_permission(mqtt, own):
    for running, exchange in ((mqtt, "amq.topic"), (own, "devices")):
        login = running.user("wild")
        running.api("PUT", "topic-permissions/%2F/wild",
                    {"exchange": exchange, "write": "", "read": "^commands[./]{client_id}([./]|$)"})
        running.client("d1", login=login).subscribe("commands/d1/#")
        for client_id, levels in (("*", "+/#"), ("+", "+/#"), ("#", "#"), ("a.*", "a/+"), ("a/+", "a/+")):
            running.client(client_id, login=login).subscribe("commands/" + levels, code=0x87)


@pytest.mark.parametrize("qos", [1, 2])
@pytest.mark.parametrize("is_shared", [False, True])
def test_a_cc_key_becomes_the_topic_and_a_bcc_message_is_dead_lettered(mqtt, connect, is_shared, qos):
    name = f"copies{is_shared}{qos}"
    mqtt.collect_dead_letters(name)
    subscriber = mqtt.client(name, keep=True).subscribe(f"$share/g/{name}/#" if is_shared else f"{name}/#", qos)
    channel = connect(mqtt.daemon.address).channel()
    for header in ("BCC", "CC"):
        headers = {header: ["other", f"{name}.a", f"{name}.b"], "x-mqtt-publish-qos": 2}
        channel.publish("amq.topic", "elsewhere", header, delivery_mode=2, headers=headers)
    assert subscriber.receive()[:3] == (f"{name}/a", b"CC", qos)
    assert channel.get_soon(name).body == b"BCC"


@pytest.mark.parametrize("qos", [0, 1, 2])
def test_a_message_that_is_too_large_goes_to_another_member_or_is_dead_lettered(mqtt, connect, qos):
    name, payloads = f"large{qos}", {b"%d" % number * 90 for number in range(4)}
    mqtt.collect_dead_letters(name)
    mqtt.client(name, keep=True, packet_max=80).subscribe(f"$share/g/{name}", qos).subscribe(f"{name}/own", qos)
    publisher, roomy = mqtt.client(), mqtt.client().subscribe(f"$share/g/{name}", qos)
    for payload in payloads:
        publisher.publish(name, payload, qos)
    assert {roomy.receive().payload for _ in payloads} == payloads
    roomy.disconnect()
    mqtt.client(packet_max=80).subscribe(f"$share/g/{name}", qos)
    channel = connect(mqtt.daemon.address).channel()
    for topic in (name, f"{name}/own"):
        publisher.publish(topic, topic.encode() * 20, qos)
        assert channel.get_soon(name).body == topic.encode() * 20


@pytest.mark.parametrize(("name", "prefix"), [("circle", ""), ("ring", "$share/g/")])
def test_a_dead_letter_does_not_return_to_the_queue_that_could_not_send_it(mqtt, name, prefix):
    policy = {"pattern": f"^mqtt-.*{name}", "definition": {"dead-letter-exchange": "amq.topic"}}
    mqtt.api("PUT", f"policies/%2F/{name}", policy)
    mqtt.client(name, keep=True, packet_max=80).subscribe(prefix + name)
    mqtt.client().publish(name, b"x" * 100)
    eventually(lambda: any(name in queue["name"] and queue.get("discarded", {}).get("dead_letter_cycle") == 1
                           for queue in mqtt.api("GET", "queues")))


def test_connect_is_refused_if_the_exchange_has_no_topics(own):
    own.api("PUT", "vhosts/other")
    own.api("PUT", "permissions/other/guest", {"configure": ".*", "write": ".*", "read": ".*"})
    own.api("PUT", "exchanges/other/devices", {"type": "direct"})
    own.client(login=("other:guest", "guest"), code=0x88)
    own.daemon.wait_log("'devices' in vhost 'other' is of type direct")


def test_no_local_applies_to_the_will_of_a_persistent_session(mqtt):
    watcher = mqtt.client().subscribe("echo/will")
    mqtt.client("echo", keep=True, will=("echo/will", {})).subscribe("echo/+", 0x05).close()
    watcher.receive()
    watcher.publish("echo/later")
    assert mqtt.client("echo", keep=True).receive().topic == "echo/later"


def test_no_local_applies_to_retained_messages(mqtt):
    client = mqtt.client().subscribe("local/a", 0x05)
    client.publish("local/a", retain=True)
    mqtt.client().publish("local/b", retain=True)
    assert client.subscribe("local/+", 0x05).receive().topic == "local/b"
    assert client.subscribe("local/a").receive().topic == "local/a"


def test_an_empty_group_name_is_given_as_the_reason(mqtt):
    client = mqtt.client()
    client.send(SUBSCRIBE, b"\0\1\0" + sized("$share//a") + b"\0", 2)
    assert b"group name" in client.expect(DISCONNECT).rest
