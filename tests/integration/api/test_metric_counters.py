"""The counters of /metrics: those that alerts are written on, and that none ever falls."""
import math
import re

import pytest
from management import QUICK_HASHES, Api, eventually


@pytest.fixture
def api(start_daemon):
    return Api(start_daemon(QUICK_HASHES))


def work(connection):
    channel = connection.channel()
    channel.bind(channel.queue("q"), channel.exchange("x"), "k")
    channel.exchange("router", "x-router")
    for exchange, key in (("x", "k"), ("x", "k"), ("x", "k"), ("x", "nobody"), ("router", "")):
        channel.publish(exchange, key, b"m")
    channel.await_ready("q", 3)
    channel.ack(channel.get("q", no_ack=False).delivery_tag)
    assert len(channel.bodies("q")) == 2
    return channel


def test_channel_counters_are_in_every_view(api, connect):
    work(connect(api.daemon.address))
    wanted = {"channel_messages_published_total": 5, "channel_messages_unroutable_dropped_total": 2,
              "channel_messages_unroutable_returned_total": 0, "channel_messages_acked_total": 1,
              "channel_get_ack_total": 1, "channel_get_total": 2, "channel_get_empty_total": 1,
              "queue_messages_published_total": 3}
    families = "&".join(f"family=channel_{it}_metrics" for it in ("exchange", "queue", "queue_exchange"))
    for path, prefix in (("", "rabbitmq_"), ("/per-object", "rabbitmq_"),
                         ("/detailed?" + families, "rabbitmq_detailed_")):
        samples = api.metrics("/metrics" + path)
        for name, value in wanted.items():
            found = [it for series, it in samples.items() if series.partition("{")[0] == prefix + name]
            assert found and sum(found) == value, name
    assert api.metrics()["rabbitmq_unreachable_cluster_peers_count"] == 0


def by_label(api, metric, label):
    return {re.search(f'{label}="(.*?)"', series)[1]: value
            for series, value in api.metrics("/metrics/per-object").items()
            if series.startswith(f"rabbitmq_{metric}{{")}


def test_channel_counters_name_a_bounded_number_of_exchanges_and_queues(api, connect):
    channel = work(connect(api.daemon.address))
    assert by_label(api, "channel_messages_published_total", "exchange") == {"x": 4, "router": 1}
    channel.call("queue.delete", queue="q")
    channel.consume(channel.queue("q"))
    channel.consume(channel.queue("auto"), no_ack=True)
    for name in ("q", "auto", "q", "auto", "auto", "auto"):
        channel.publish("", name, b"m")
    channel.deliveries(6)
    channel.ack(0, multiple=True)
    channel.queue("q")
    assert by_label(api, "channel_messages_delivered_total", "queue") == {"q": 0, "auto": 4}
    assert by_label(api, "channel_messages_acked_total", "queue") == {"q": 3, "auto": 0}

    for number in range(70):
        channel.publish(channel.exchange(f"x{number}"), "", b"m")
        channel.get(channel.queue(f"q{number}"))
    published = by_label(api, "channel_messages_published_total", "exchange")
    assert (len(published), published["(other)"], sum(published.values())) == (65, 9, 81)
    assert by_label(api, "channel_get_empty_total", "queue")["(other)"] == 9

    tag = channel.consume("q69")
    channel.publish("", "q69", b"m")
    delivery = channel.delivery()
    assert by_label(api, "channel_messages_delivered_ack_total", "queue")["q69"] == 1
    channel.cancel(tag)
    channel.ack(delivery.delivery_tag)
    channel.queue("q")
    acked = by_label(api, "channel_messages_acked_total", "queue")
    assert "q69" not in acked and acked["(other)"] == 1


def test_consumer_capacity_falls_only_while_messages_wait_for_a_consumer(api, connect):
    def capacity(name):
        return api("GET", f"queues/%2F/{name}")["consumer_utilisation"]

    channel = connect(api.daemon.address).channel()
    channel.call("basic.qos", prefetch_count=1)
    channel.queue("unused")
    channel.consume(channel.queue("picky"), arguments={"x-rule": "size > 1"})
    for name in ("busy", "slow"):
        channel.consume(channel.queue(name))
    for name in ("picky", "busy", "slow", "slow"):
        channel.publish("", name, b"m")
    channel.deliveries(2)
    eventually(lambda: capacity("slow") < 0.4)
    scraped = by_label(api, "queue_consumer_capacity", "queue")
    assert scraped.pop("slow") < 0.4 and scraped == {"unused": 0, "busy": 1, "picky": 1}
    channel.ack(0, multiple=True)
    eventually(lambda: capacity("slow") > 0.6)
    assert math.isnan(by_label(api, "queue_head_message_timestamp", "queue")["unused"])


def test_no_counter_falls_when_objects_go(api, connect):
    api("PUT", "vhosts/v")
    connections = [connect(api.daemon.address, vhost=vhost) for vhost in ("/", "v")]
    channels = [work(it) for it in connections]

    def disconnect():
        connections[0].close()
        eventually(lambda: len(api("GET", "connections")) == 1)

    before = api.metrics()
    assert before["leveret_router_without_recipient_total"] == 2
    assert before["rabbitmq_connection_incoming_bytes_total"] > 0 < before["rabbitmq_connection_outgoing_packets_total"]
    for change in (lambda: api("DELETE", "queues/%2F/q"), lambda: api("DELETE", "exchanges/%2F/x"),
                   lambda: api("DELETE", "exchanges/%2F/router"), channels[0].close, disconnect,
                   lambda: api("DELETE", "vhosts/v"),
                   *[lambda n=n: api("PUT", f"exchanges/%2F/r{n}", {"type": "x-router"}) for n in range(4)]):
        change()
        after = api.metrics()
        counters = [it for it in before if it.partition("{")[0].endswith(("_total", "_count", "_sum", "_bucket"))]
        assert [it for it in counters if after[it] < before[it]] == []
        before = after
    assert before["leveret_router_without_recipient_total"] == 2
