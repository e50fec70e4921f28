"""x-mqtt-topic: MQTT's filters over AMQP's routing keys."""
import pytest
from daemon import CONFIG

pytestmark = pytest.mark.better
TOPICS = ["a", "a/", "a/b", "a/b/c", "/b", "a.b", "a/*", "a/$b", "$SYS/b"]


@pytest.mark.parametrize(("topic_filter", "wanted"), [
    ("#", TOPICS[:-1]), ("+", ["a", "a.b"]), ("+/b", ["a/b", "/b"]), ("a/+", ["a/", "a/b", "a/*", "a/$b"]),
    ("a/b/#", ["a/b", "a/b/c"]), ("a/*", ["a/*"]), ("$SYS/#", ["$SYS/b"]), ("+/+/+/#", ["a/b/c"])])
def test_a_filter_gets_its_topics(channel, name, topic_filter, wanted):
    exchange, queue = channel.exchange(name(), "x-mqtt-topic"), channel.queue(name())
    for change, expected in ((channel.bind, wanted), (channel.unbind, [])):
        change(queue, exchange, topic_filter)
        for topic in TOPICS:
            channel.publish(exchange, topic, topic)
        assert channel.bodies(queue) == expected


@pytest.mark.parametrize("topic_filter", ["a/#/b", "a#", "a+", "+a/b"])
def test_a_wildcard_in_another_place_is_refused(channel, name, topic_filter):
    channel.refused("queue.bind", 406, exchange=channel.exchange(name(), "x-mqtt-topic"), queue=channel.queue(name()),
                    routing_key=topic_filter)


def test_topic_permissions_hold(start_daemon, connect):
    daemon = start_daemon(CONFIG.replace("type: topic", "type: x-mqtt-topic").replace("a.#", "#"))
    channel = connect(daemon.address, user="limited", password="secret").channel()
    channel.publish("lim-w-topic", "forbidden")
    channel.closed_with(403, method="basic.publish")
