"""Each rule of the client layer, through every way into the broker. A new protocol adds one class to the table."""
import functools
import time
from concurrent.futures import ThreadPoolExecutor
from urllib.parse import quote

import pytest
from all_protocols import configuration, start_node  # noqa: F401
from amqp10_wire import ACCEPTED, REJECTED, RELEASED, Ended, RawClient, composite, exchange_address, queue_address
from amqp_wire import ClosedByBroker, settled
from auth_mocks import serve
from management import EVERYTHING, Api, eventually
from mqtt_wire import DISCONNECT, PUBACK

# ruff: noqa: F811


class Amqp:
    """publish() sends to amq.topic, and returns whether the message was accepted. subscribe() binds to the key 't'."""

    def __init__(self, node):
        self.channel = node.amqp("app")

    def publish(self, key, body="gone"):
        self.channel.call("confirm.select")
        self.channel.publish("amq.topic", key, body)
        return self.answer("basic.ack", "basic.nack") == "basic.ack"

    def answer(self, *names):
        try:
            return self.channel.wait(*names, timeout=60).name
        except ClosedByBroker:
            return None

    def subscribe(self):
        self.channel.bind(self.channel.queue("own"), "amq.topic", "t")
        self.channel.consume("own")

    def await_end(self):
        """Returns the reason for which the broker has ended the subscription."""
        try:
            return self.channel.wait("basic.cancel", timeout=60).name
        except ClosedByBroker as closed:
            return closed.method.reply_text

    def reject(self, queues, count):
        """Rejects `count` messages of each queue, and waits for an answer for which the broker asks no queue."""
        for queue in queues:
            self.channel.consume(queue)
        self.channel.nack(self.channel.deliveries(count * len(queues))[-1].delivery_tag, multiple=True, requeue=False)
        self.channel.call("confirm.select")


class AmqpTransaction(Amqp):
    def publish(self, key, body="gone"):
        self.channel.call("tx.select")
        self.channel.publish("amq.topic", key, body)
        self.channel.send("tx.commit")
        return self.answer("tx.commit-ok") is not None


class Amqp10:
    """It keeps its links, so that a check at the attach alone is not enough."""

    def __init__(self, node):
        self.client = node.amqp10("app")
        self.sender = functools.cache(self.client.sender)

    def send(self, address, body):
        return self.sender(address).send(body)

    def publish(self, key, body="gone"):
        try:
            # Only this protocol tells every publisher that a message had no route.
            return self.send(exchange_address("amq.topic", key), body.encode()) in (ACCEPTED, RELEASED)
        except Ended:
            return False

    def subscribe(self):
        self.link = self.client.receiver("/topic/t", credit=10)

    def await_end(self):
        return self.link.ended().description


class Amqp10WithoutTarget(Amqp10):
    def send(self, address, body):
        return self.sender(None).send(body, address=address)


class Amqp10Frames:
    """It rejects many messages with one frame."""

    def __init__(self, node):
        self.raw = node.cleanup.enter_context(RawClient(node.daemon.address)).connect("app")

    def reject(self, queues, count):
        for handle, queue in enumerate(queues):
            self.raw.attach_receiver(queue_address(queue), handle)
            self.raw.flow(handle=handle, delivery_count=0, link_credit=count)
        ids = [self.raw.expect("transfer").delivery_id for _ in range(count * len(queues))]
        self.reject_range(ids[0], ids[-1])

    def reject_range(self, first, last):
        self.raw.settle(first, last, REJECTED, error=composite("error", condition="app:invalid")).begin(1)


class Amqp10Echo(Amqp10Frames):
    def reject_range(self, first, last):
        self.raw.settle(first, last, REJECTED).flow(echo=True).expect("flow")


class Amqp10Unsettled(Amqp10Frames):
    def reject_range(self, first, last):
        self.raw.send("disposition", role=True, first=first, last=last, state=composite(REJECTED))
        assert self.raw.expect("disposition").settled


class Mqtt:
    FILTER = "t"

    def __init__(self, node):
        self.client = node.mqtt("device", "app")

    def publish(self, key, body="gone"):
        self.client.send_publish(key, body.encode())
        kind, _, fields = self.client.read_packet()
        return kind == PUBACK and fields.rest[2:3] < b"\x80"

    def subscribe(self):
        self.client.subscribe(self.FILTER)

    def await_end(self):
        return str(self.client.expect(DISCONNECT).rest)


class MqttGroup(Mqtt):
    FILTER = "$share/g/t"


class Stomp:
    def __init__(self, node):
        self.client = node.stomp("app")

    def publish(self, key, body="gone"):
        return self.client.send("SEND", body, destination="/topic/" + key, receipt="r").read().command == "RECEIPT"

    def subscribe(self):
        self.client.subscribe("/topic/t", ack="client")

    def await_end(self):
        return self.client.error().body.decode()

    def reject(self, queues, count):
        last_ids = []
        for queue in queues:
            self.client.subscribe("/amq/queue/" + queue, id=queue, ack="client", prefetch_count=count)
            last_ids.append([self.client.message() for _ in range(count)][-1]["ack"])
        for last in last_ids:
            self.client.send("NACK", id=last, requeue="false")
        self.client.call("BEGIN", transaction="x")


class StompTransaction(Stomp):
    def publish(self, key, body="gone"):
        self.client.send("BEGIN", transaction="x").send("SEND", body, destination="/topic/" + key, transaction="x")
        return self.client.send("COMMIT", transaction="x", receipt="r").read().command == "RECEIPT"


class Http:
    def __init__(self, node):
        self.api = Api(node.daemon, "app")

    def publish(self, key, body="gone"):
        request = {"routing_key": key, "properties": {}, "payload": body, "payload_encoding": "string"}
        # During an alarm, the API asks its client to try again.
        while (status := self.api.send("POST", "exchanges/%2F/amq.topic/publish", request)[0]) == 503:
            time.sleep(0.02)
        return status == 200

    def reject(self, queues, count):
        request = {"count": count, "ackmode": "reject_requeue_false", "encoding": "auto", "truncate": 1}
        for queue in queues:
            self.api("POST", f"queues/%2F/{queue}/get", request)


class Will:
    """It gets no answer."""

    def __init__(self, node):
        self.node = node

    def publish(self, key):
        self.node.mqtt("", "app", will=(key, {})).close()


ANSWERED = [Amqp, AmqpTransaction, Amqp10, Amqp10WithoutTarget, Mqtt, Stomp, StompTransaction, Http]
answered_publishers = pytest.mark.parametrize("way", ANSWERED)
publishers = pytest.mark.parametrize("way", [*ANSWERED, Will])
consumers = pytest.mark.parametrize("way", [Amqp, Amqp10, Mqtt, MqttGroup, Stomp])
FULL_DISK = {"disk_free_limit": "4000000TiB"}


def users(denied="", **limits):
    """`denied` names a permission that the user 'app' does not have."""
    rights = EVERYTHING | ({denied: "^$"} if denied else {})
    return {"users": [{"name": "guest", "password": "guest", "tags": ["administrator"]},
                      {"name": "app", "password": "guest", "tags": ["management"], "limits": limits}],
            "permissions": [{"user": "guest"} | EVERYTHING, {"user": "app"} | rights]}


def watch(node, exchange="amq.topic", key="#"):
    """Returns a channel whose queue 'q' is bound to the exchange."""
    channel = node.amqp()
    channel.bind(channel.queue("q"), exchange, key)
    return channel


@answered_publishers
def test_permissions_and_the_size_limit(start_node, way):
    node = start_node(**users(), limits={"max_message_size": 1000})
    reader = watch(node)
    node.api("PUT", "topic-permissions/%2F/app", {"exchange": "amq.topic", "write": "^t$", "read": ""})
    assert not way(node).publish("other")
    assert not way(node).publish("t", "x" * 1001)
    client = way(node)
    assert client.publish("t", "allowed")
    node.daemon.reload(configuration(**users(denied="write")), "configuration reloaded")
    assert not client.publish("t")
    assert reader.bodies("q") == ["allowed"]


@answered_publishers
def test_a_full_queue_and_the_work_limit_of_rules(start_node, way):
    node = start_node(**users())
    channel = node.amqp()
    channel.bind(channel.queue(arguments={"x-max-length": 0, "x-overflow": "reject-publish"}), "amq.topic", "full")
    channel.exchange("r", "x-router")
    channel.bind_exchange("r", "amq.topic", "t")
    for number in range(2):
        channel.bind(channel.queue(), "r", arguments={"x-rule": "body<body OR " * 600 + f"size + 1 < -{number}"})
    assert not way(node).publish("full")
    assert way(node).publish("t")
    assert not way(node).publish("t", "a" * 1_000_000)
    node.daemon.wait_log("exceed the work limit")


@publishers
def test_the_rate_limit_and_the_counts(start_node, way):
    node = start_node(**users(max_publish_rate=20))
    reader, client, began = watch(node), way(node), time.monotonic()
    for _ in range(8):
        client.publish("t")
    reader.await_ready("q", 8, timeout=60)
    assert time.monotonic() - began > 0.1
    eventually(lambda: node.api("GET", "exchanges/%2F/amq.topic").get("message_stats", {}).get("publish_in") == 8)


@pytest.mark.timed
def test_heartbeats_cost_no_message_of_a_throttled_client_that_has_left(start_node):
    node = start_node(**users(max_publish_rate=20))
    reader, amqp = watch(node), node.amqp("app", heartbeat=4)
    for _ in range(70):
        amqp.publish("amq.topic", "t", "")
    amqp.connection.socket.close()
    stomp = node.stomp("app", **{"heart-beat": "0,4000"})
    stomp.socket.sendall(b"SEND\ndestination:/topic/t\n\n\0" * 70)
    stomp.close()
    reader.await_ready("q", 140, timeout=30)


@publishers
def test_an_alarm(start_node, way):
    node = start_node(**users(), limits=FULL_DISK)
    reader = watch(node)
    with ThreadPoolExecutor(1) as pool:
        pool.submit(way(node).publish, "t")
        time.sleep(0.1)
        early = reader.ready("q")
        node.daemon.reload(configuration(**users()), "configuration reloaded")
    assert early == 0
    assert reader.get_soon("q", timeout=60).body == b"gone"


@publishers
def test_a_full_vhost(start_node, way):
    node = start_node(**users())
    reader = watch(node)
    node.api("PUT", "vhost-limits/%2F/max-bytes", {"value": 0})
    with ThreadPoolExecutor(1) as pool:
        pool.submit(way(node).publish, "t")
        time.sleep(0.1)
        early = reader.ready("q")
        node.api("PUT", "vhost-limits/%2F/max-bytes", {"value": 100})
    assert early == 0
    assert reader.get_soon("q", timeout=60).body == b"gone"


@consumers
def test_the_consumer_timeout_and_the_events(start_node, way):
    node = start_node(**users(), event_exchange=True)
    events, client = watch(node, "amq.rabbitmq.event", "consumer.*"), way(node)
    client.subscribe()
    node.api("PUT", "policies/%2F/p", {"pattern": "", "apply-to": "queues", "definition": {"consumer-timeout": 50}})
    node.amqp().publish("amq.topic", "t", delivery_mode=2)
    if isinstance(client, Amqp10):
        # The link stays attached.
        node.daemon.wait_log("timed out")
        client.client.close()
    else:
        assert "timed out" in client.await_end()
    # A member of a group also consumes the queue of its session.
    expected = sorted(["consumer.created", "consumer.deleted"] * (2 if way is MqttGroup else 1))
    assert [events.get_soon("q", timeout=60).routing_key for _ in expected] == expected


@consumers
def test_unacked_messages_are_listed_and_a_withdrawn_permission_ends_the_consumer(start_node, way):
    node = start_node(**users())
    client = way(node)
    client.subscribe()
    node.amqp().publish("amq.topic", "t", delivery_mode=2)
    paths = [f"queues/%2F/{quote(queue['name'], safe='')}/unacked" for queue in node.api("GET", "queues")]
    eventually(lambda: [held["user"] for path in paths for held in node.api("GET", path)] == ["app"])
    node.daemon.reload(configuration(**users(denied="read")), "configuration reloaded")
    assert client.await_end()


@pytest.mark.parametrize(("queues", "arguments"), [
    (["a"], {}), (["a", "b"], {}), (["a"], {"x-dead-letter-exchange": "", "x-dead-letter-routing-key": "full"})])
@pytest.mark.parametrize("way", [Amqp, Amqp10Frames, Amqp10Echo, Amqp10Unsettled, Stomp, Http])
def test_a_rejection_survives_sigkill_after_the_next_answer(start_node, way, queues, arguments):
    # Keeping this many bytes takes several syncs. At most one of two queues is on the client's event loop.
    node, count = start_node(**users(), loops=4, discarded=True), 100
    node.amqp().queue("full", durable=True, arguments={"x-max-length": 0, "x-overflow": "reject-publish"})
    for queue in queues:
        channel = node.amqp()
        channel.queue(queue, durable=True, exclusive=False, auto_delete=False, arguments=arguments)
        channel.call("confirm.select")
        for _ in range(count):
            channel.publish("", queue, bytes(60_000), delivery_mode=2)
        settled(channel, count)
    way(node).reject(queues, count)
    node.api.kill_and_start()
    channel = node.amqp()
    assert [channel.ready(queue) for queue in queues] == [0] * len(queues)
    assert channel.ready("leveret.discarded") == count * len(queues)


def test_a_waiting_will_is_published_before_its_client_returns(start_node):
    node = start_node(limits=FULL_DISK)
    reader = watch(node)
    node.mqtt("device", will=("t", {}))
    node.mqtt("device")
    assert reader.get_soon("q", timeout=60).body == b"gone"


def test_the_auth_service_is_told_the_client_id_and_is_asked_again_about_a_will(start_node):
    with serve(lambda *_: "allow") as service:
        node = start_node(auth=service.as_auth_service(topic_path=service.url + "/topic"))
        device = node.mqtt("device", "app", will=("t", {}))
        service.answer = lambda path, _: "deny" if path == "/topic" else "allow"
        device.close()
        node.daemon.wait_log("the will of MQTT client 'device' is dropped")
        assert {form.get("client_id") for _, form in service.requests} == {"device"}
        assert service.requests[-1][1]["variable_map.client_id"] == "device"


def test_a_stomp_commit_that_pauses_for_rule_work_publishes_all_or_nothing(start_node):
    node = start_node()
    reader = watch(node)
    reader.exchange("r", "x-router")
    reader.bind_exchange("r", "amq.topic", "t")
    for number in range(2):
        reader.bind("q", "r", arguments={"x-rule": "body<body OR " * 600 + f"size + 1 < -{number}"})
    for last, answer, ready in (("a" * 1_000_000, "ERROR", 0), ("a", "RECEIPT", 21)):
        client = node.stomp().send("BEGIN", transaction="x")
        for body in ["a" * 30_000] * 20 + [last]:
            client.send("SEND", body, destination="/topic/t", transaction="x")
        assert client.send("COMMIT", transaction="x", receipt="r").read().command == answer
        assert reader.ready("q") == ready


def test_an_amqp_commit_applies_no_ack_before_its_messages_are_stored(start_node):
    node = start_node(loops=4)
    # Queues of different clients are on different event loops.
    for queue in ("from", "to"):
        node.amqp().queue(queue, durable=True, exclusive=False, auto_delete=False)
    channel = node.amqp()
    channel.call("basic.qos", prefetch_count=1)
    channel.consume("from")
    for _ in range(2):
        channel.publish("", "from", delivery_mode=2)
    channel.call("tx.select")
    channel.ack(channel.delivery().delivery_tag)
    for _ in range(200):
        channel.publish("", "to", bytes(100_000), delivery_mode=2)
    channel.send("tx.commit")
    # The second delivery shows that the ack has been applied.
    channel.delivery(timeout=60)
    node.api.kill_and_start()
    assert node.amqp().ready("to") == 200
