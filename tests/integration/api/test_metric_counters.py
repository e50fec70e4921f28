"""The counters of /metrics: those that alerts are written on, and that none ever falls."""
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
            assert [it for series, it in samples.items() if series.partition("{")[0] == prefix + name] == [value], name
    assert api.metrics()["rabbitmq_unreachable_cluster_peers_count"] == 0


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
