"""The vhost flag `tracing` and the exchange amq.rabbitmq.trace."""
import subprocess
from contextlib import closing

import mqtt_wire
import pytest
import stomp_wire
from daemon import binary
from management import Api

TRACE = "amq.rabbitmq.trace"
LISTENERS = [*stomp_wire.LISTENERS, {"address": "127.0.0.1", "port": 0, "protocol": "mqtt"}]


class Traced:
    """A broker whose queue q is bound to amq.topic, with a consumer of all trace messages."""

    def __init__(self, daemon, connect):
        self.daemon, self.api = daemon, Api(daemon)
        self.channel = connect(daemon.address).channel(5)
        self.channel.bind(self.channel.queue("q"), "amq.topic", "k")
        self.reader = connect(daemon.address).channel()
        self.reader.bind(self.reader.queue("trace"), TRACE, "#")
        self.reader.consume("trace", no_ack=True)

    def switch(self, on):
        self.api("PUT", "vhosts/%2F", {"tracing": on})

    def take(self, count, body):
        """Returns the headers by routing key."""
        traces = self.reader.deliveries(count)
        assert [it.body for it in traces] == [body] * count
        return {it.routing_key: it.properties["headers"] for it in traces}

    def expect_no_more(self):
        self.channel.publish("", "nowhere", b"last")
        assert self.take(1, b"last")["publish."]["routed_queues"] == []


@pytest.fixture
def traced(start_daemon, connect):
    return Traced(start_daemon(stomp_wire.configuration(listeners=LISTENERS)), connect)


def test_the_flag_reaches_cached_routes_and_running_consumers(traced):
    traced.channel.consume("q", no_ack=True)
    for on in (False, True, False, True):
        traced.switch(on)
        for _ in range(3):
            traced.channel.publish("amq.topic", "k", b"%d" % on, message_id="m")
            traced.channel.delivery()
            if on:
                seen = traced.take(2, b"1")
    common = {"exchange_name": "amq.topic", "routing_keys": ["k"], "properties": {"message_id": "m"}, "vhost": "/",
              "user": "guest", "channel": 5, "node": traced.api("GET", "overview")["node"]}
    assert seen["publish.amq.topic"].items() >= (common | {"routed_queues": ["q"]}).items()
    assert seen["deliver.q"].items() >= (common | {"redelivered": 0}).items()
    traced.expect_no_more()


def test_gets_streams_and_extreme_messages_are_traced(traced):
    traced.switch(True)
    channel, long_name, body = traced.channel, "n" * 255, bytes(300_000)
    channel.queue(long_name)
    channel.publish("", long_name, body, headers={"large": "h" * 131_000})
    assert traced.take(1, body)["publish."]["truncated"]
    for redelivered in (0, 1):
        channel.reject(channel.get_soon(long_name, no_ack=False).delivery_tag)
        assert traced.take(1, body)[f"deliver.{long_name}"[:255]]["redelivered"] == redelivered
    channel.queue("log", durable=True, arguments={"x-queue-type": "stream"})
    channel.call("basic.qos", prefetch_count=1)
    channel.consume("log", arguments={"x-stream-offset": "first"})
    channel.publish("", "q", b"both", headers={"BCC": ["log"]})
    seen = traced.take(2, b"both")
    assert seen["publish."]["routing_keys"] == ["q", "log"] and "deliver.log" in seen


def test_mqtt_stomp_and_http_are_traced(traced):
    traced.switch(True)
    address = mqtt_wire.mqtt_address(traced.daemon.output())
    with closing(mqtt_wire.Client(address, "lamp")) as mqtt, closing(stomp_wire.Client(traced.daemon)) as stomp:
        mqtt.subscribe("k")
        stomp.connect()
        stomp.subscribe("/amq/queue/q")
        message = {"routing_key": "k", "properties": {}, "payload": "gone", "payload_encoding": "string"}
        for channel, publish in (
                (1, lambda: mqtt.publish("k", b"gone")),
                (0, lambda: mqtt_wire.Client(address, "dying", will=("k", {})).close()),
                (1, lambda: stomp.publish("/topic/k", "gone")),
                (0, lambda: traced.api("POST", "exchanges/%2F/amq.topic/publish", message))):
            publish()
            assert {key: it["channel"] for key, it in traced.take(3, b"gone").items()} == {
                "publish.amq.topic": channel, "deliver.q": 1, "deliver.mqtt-subscription-lampqos1": 1}


def test_a_dead_lettered_trace_message_starts_no_loop(traced):
    channel = traced.channel
    channel.queue("short", arguments={"x-max-length": 0, "x-dead-letter-exchange": "amq.fanout"})
    channel.bind("short", TRACE, "#")
    channel.bind("q", "amq.fanout")
    channel.consume("q", no_ack=True)
    traced.switch(True)
    for _ in range(3):
        traced.expect_no_more()
        channel.delivery()


def test_deliveries_during_an_alarm_are_not_copied(traced):
    traced.channel.publish("", "q")
    traced.channel.await_ready("q", 1)
    traced.switch(True)
    traced.daemon.reload(stomp_wire.configuration(listeners=LISTENERS, limits={"disk_free_limit": "1000000GB"}),
                         "configuration reloaded")
    traced.channel.get_soon("q")
    traced.daemon.wait_log("trace messages of vhost '/' are dropped")


def test_the_flag_is_stored_except_for_a_vhost_of_the_file(start_daemon):
    api = Api(start_daemon(stomp_wire.configuration(vhosts=[{"name": "on", "tracing": True}, {"name": "off"}])))

    def ctl(*words):
        return subprocess.call([binary().with_name("leveretctl"), "--data-dir", api.daemon.data, *words], timeout=60)

    def with_tracing():
        return {it["name"] for it in api("GET", "vhosts") if it["tracing"]}

    api("POST", "definitions", {"vhosts": [{"name": "made", "tracing": True}]})
    assert (ctl("trace_off", "-p", "on"), ctl("trace_on", "-p", "off"), ctl("trace_on", "-p", "typo")) == (0, 0, 69)
    api("PUT", "vhosts/made", {"description": "keeps the flag"})
    assert api.send("PUT", "vhosts/on", {"tracing": True, "description": "refused"})[0] == 400
    assert with_tracing() == {"off", "made"}
    api.kill_and_start()
    assert with_tracing() == {it["name"] for it in api("GET", "definitions")["vhosts"] if it.get("tracing")}
    assert with_tracing() == {"on", "made"}
