"""In a full MQTT session, QoS 0 messages give way to those of QoS 1 and 2."""
import pytest
from management import QUICK_HASHES, Api, eventually
from mqtt_wire import Client, mqtt_address

pytestmark = pytest.mark.better

SESSION = "queues/%2F/mqtt-subscription-deviceqos1"
REFUSED = 0x83
both_overflows = pytest.mark.parametrize("overflow", ["drop-head", "reject-publish"])


@pytest.fixture
def start(start_daemon):
    """Returns a function that starts a broker. Its result is the API, and a function that connects a client."""
    clients = []

    def start_broker(overflow, mqtt="session_max_messages: 5", more=""):
        daemon = start_daemon(QUICK_HASHES + f"""
listeners: [{{address: 127.0.0.1, port: 0}}, {{address: 127.0.0.1, port: 0, protocol: mqtt}}]
policies: [{{name: full, vhost: /, pattern: ^mqtt-, definition: {{overflow: {overflow}}}}}]
mqtt: {{{mqtt}}}
{more}""")

        def client(client_id="", **options):
            clients.append(Client(mqtt_address(daemon.output()), client_id, keep=bool(client_id), **options))
            return clients[-1]
        return Api(daemon), client

    yield start_broker
    for one in clients:
        one.close()


def send(client, topic, numbers, qos=1, size=0):
    for number in numbers:
        assert client.publish(topic, str(number).encode().ljust(size), qos) == 0


def received(client, count):
    return [int(client.receive().payload) for _ in range(count)]


@both_overflows
@pytest.mark.parametrize(("topic_filter", "topic", "qos"), [
    ("a/alarm", "a/alarm", 0), ("a/alarm", "a/reading", 1), ("+/alarm", "a/reading", 2), ("$share/g/b/+", "b/c", 0)])
def test_qos_0_gives_way_while_the_client_is_away(start, overflow, topic_filter, topic, qos):
    _, client = start(overflow)
    client("device").subscribe(topic_filter, 2).subscribe("a/+", 0).disconnect()
    sender, alarm = client(), "a/alarm" if qos else topic
    for number in range(5):
        send(sender, alarm, [number])
        send(sender, topic, range(100, 110), qos)
    refuses = overflow == "reject-publish"
    assert sender.publish(alarm, b"5") == (REFUSED if refuses else 0)
    assert received(client("device"), 5) == ([0, 1, 2, 3, 4] if refuses else [1, 2, 3, 4, 5])


@both_overflows
def test_a_slow_client_keeps_its_qos_1_messages_and_the_newest_others(start, connect, overflow):
    api, client = start(overflow)
    device = client("device", receive_max=1).subscribe("alarm").subscribe("reading", 0)
    send(client(), "alarm", [0, 1])
    assert device.receive(ack=False).payload == b"0"
    channel = connect(api.daemon.address).channel()
    channel.call("confirm.select")
    for number in range(2, 20):
        channel.publish("amq.topic", "reading" if number > 2 else "other", str(number), delivery_mode=2,
                        headers={"CC": ["alarm"] if number == 2 else []})
        assert channel.next().name == "basic.ack"
    device.disconnect()
    assert received(client("device"), 5) == [0, 1, 2, 18, 19]
    assert not api("GET", SESSION + "?explain=true")["loss"]


def test_a_changed_subscription_applies_to_waiting_messages(start):
    api, client = start("drop-head")
    device, sender = client("device").subscribe("alarm").subscribe("a").subscribe("b"), client()
    api("PUT", "policies/%2F/pause", {"pattern": "^mqtt-", "priority": 1, "definition": {"paused": True}})
    for number, topic in enumerate(("alarm", "alarm", "a", "b", "a", "b")):
        send(sender, topic, [number])
    device.subscribe("a", 0).unsubscribe("b")
    send(sender, "alarm", range(6, 10))
    api("DELETE", "policies/%2F/pause")
    assert received(device, 5) == [1, 6, 7, 8, 9]


@both_overflows
@pytest.mark.memory
def test_qos_0_gives_way_on_the_disk_and_after_a_crash(start, overflow):
    api, client = start(overflow, "session_max_bytes: 30000000", "limits: {memory_watermark: 64MiB}")
    client("device").subscribe("alarm").subscribe("reading", 0).disconnect()
    for numbers in (range(100), range(100, 150)):
        sender = client()
        for number in numbers:
            send(sender, "alarm", [number], size=200_000)
            send(sender, "reading", [-1], size=200_000)
        eventually(lambda: api("GET", SESSION)["messages"] == 150)
        eventually(lambda: api("GET", SESSION)["messages_paged_out"] > 0)
        api.kill_and_start()
    assert received(client("device"), 150) == list(range(150))


@both_overflows
def test_the_diagnosis_says_that_qos_0_gives_way(start, overflow):
    api, client = start(overflow)
    client("device").subscribe("alarm").disconnect()
    send(client(), "alarm", range(5))
    eventually(lambda: "QoS 0 messages first" in str(api("GET", SESSION + "?explain=true")))
