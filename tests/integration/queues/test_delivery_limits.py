"""Delivery limits on classic queues, priorities on quorum queues, and RabbitMQ 4's quorum queues."""
import pytest
from management import QUICK_HASHES, Api

QUORUM = {"x-queue-type": "quorum"}
VERSION_4 = "compatibility: {quorum_queues: rabbitmq_4}\n"
RELOADED = "configuration reloaded"


def count_of(message):
    return message.properties.get("headers", {}).get("x-delivery-count")


def counts_until_gone(channel, queue, how="reject", most=25):
    """Publishes a message, returns it again and again, and gives the count of each delivery."""
    channel.publish("", queue, b"m")
    counts = []
    while len(counts) < most and (message := channel.get(queue, no_ack=False)):
        counts.append(count_of(message))
        getattr(channel, how)(message.delivery_tag)
    channel.call("queue.purge", queue=queue)
    return counts


def publish_priorities(channel, queue):
    for priority in (0, 3, None, 5, 4, 31, 200):
        channel.publish("", queue, str(priority), **({} if priority is None else {"priority": priority}))


def test_a_classic_queue_counts_deliveries_only_if_it_has_a_limit(channel, name):
    dead = channel.queue(name("dead"))
    limited = channel.queue(name("limited"), arguments={
        "x-delivery-limit": 2, "x-dead-letter-exchange": "", "x-dead-letter-routing-key": dead})
    assert counts_until_gone(channel, limited, "nack") == [0, 1, 2]
    assert channel.get_soon(dead).properties["headers"]["x-first-death-reason"] == "delivery_limit"
    assert counts_until_gone(channel, channel.queue(name("plain")), most=3) == [None] * 3


def test_a_quorum_queue_has_the_priorities_of_its_argument(channel, name):
    queue = channel.queue(name("q"), durable=True, arguments=QUORUM | {"x-max-priority": 5})
    publish_priorities(channel, queue)
    assert channel.bodies(queue) == ["5", "31", "200", "4", "3", "0", "None"]


@pytest.mark.parametrize("argument", [{"x-group-by": "tenant"}, {"x-delayed-retry-min": 5}, {"x-delivery-limit": 1}])
def test_a_second_declaration_must_have_the_same_arguments(channel, name, argument):
    channel.refused("queue.declare", 406, queue=channel.queue(name("q")), arguments=argument)


def test_counts_survive_a_crash_with_a_limit_or_a_retry_type(start_daemon, connect):
    api = Api(start_daemon(QUICK_HASHES))
    channel = connect(api.daemon.address).channel()
    queues = {"limited": {"x-delivery-limit": 5}, "retried": {"x-delayed-retry-type": "all", "x-delayed-retry-min": 0}}
    for queue, arguments in queues.items():
        channel.publish("", channel.queue(queue, durable=True, arguments=arguments), b"m", delivery_mode=2)
        for _ in range(2):
            channel.reject(channel.get_soon(queue, no_ack=False).delivery_tag)
        channel.await_ready(queue, 1)
    api.kill_and_start()
    channel = connect(api.daemon.address).channel()
    assert [count_of(channel.get_soon(queue)) for queue in queues] == [2, 2]
    channel.refused("queue.declare", 406, queue="retried", durable=True)


def test_a_policy_limits_classic_queues_only_if_it_names_them(start_daemon, connect):
    api = Api(start_daemon(QUICK_HASHES))
    channel = connect(api.daemon.address, frame_max=4096).channel()
    channel.queue("q")
    policy = {"pattern": "^q", "apply-to": "queues", "definition": {"delivery-limit": 1}}
    assert "apply-to classic_queues" in api("POST", "policies/%2F/p/preview", policy)["warning"]
    api("PUT", "policies/%2F/p", policy)
    assert counts_until_gone(channel, "q", most=3) == [None] * 3

    # This consumer starts before the limit, and the header leaves no space for the count.
    channel.consume(channel.queue("q2"))
    policy["apply-to"] = "classic_queues"
    assert "warning" not in api("POST", "policies/%2F/p/preview", policy)
    api("PUT", "policies/%2F/p", policy)
    assert counts_until_gone(channel, "q") == [0, 1]
    assert api("GET", "queues/%2F/q")["delivery_limit"] == 1
    for size, count in ((10, 1), (4050, None)):
        channel.publish("", "q2", b"m", headers={"h": "x" * size})
        channel.nack(channel.delivery().delivery_tag)
        assert count_of(channel.delivery()) == count


def test_quorum_queues_as_in_rabbitmq_4(start_daemon, connect):
    daemon = start_daemon(QUICK_HASHES + VERSION_4)
    connection = connect(daemon.address)
    channel = connection.channel()
    queue = channel.queue("q", durable=True, arguments=QUORUM)
    assert counts_until_gone(channel, queue) == list(range(21))
    assert counts_until_gone(channel, queue, "nack") == [0] * 25
    unlimited = channel.queue("unlimited", durable=True, arguments=QUORUM | {"x-delivery-limit": -1})
    assert counts_until_gone(channel, unlimited) == list(range(25))
    assert counts_until_gone(channel, channel.queue("classic")) == [None] * 25

    channel.publish("", queue, b"m")
    other = connection.channel()
    other.get_soon(queue, no_ack=False)
    other.call("basic.recover", requeue=True)
    other.call("tx.select")
    for give_back, count in ((other.nack, 0), (other.reject, 0), (lambda tag: None, 1)):
        message = other.get_soon(queue, no_ack=False)
        assert count_of(message) == count
        give_back(message.delivery_tag)
        other.call("tx.commit")
    other.close()
    assert count_of(channel.get_soon(queue)) == 2

    publish_priorities(channel, queue)
    assert channel.bodies(queue) == ["31", "200", "5", "None", "4", "3", "0"]
    daemon.reload(QUICK_HASHES, RELOADED)
    assert counts_until_gone(channel, queue, "nack") == list(range(25))
    publish_priorities(channel, queue)
    assert channel.bodies(queue) == ["0", "3", "None", "5", "4", "31", "200"]
