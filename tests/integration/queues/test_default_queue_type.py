"""A vhost's default_queue_type: what a queue is that is declared without x-queue-type."""
import pytest
from daemon import CONFIG

RELOADED = "configuration reloaded"
QUORUM, CLASSIC = {"x-queue-type": "quorum"}, {"x-queue-type": "classic"}


def of_type(kind, queue="configured"):
    config = CONFIG.replace("  - name: other\n", f"  - {{name: other, default_queue_type: {kind}}}\n")
    return config.replace("queues:\n", f"queues:\n  - {{vhost: other, name: {queue}}}\n")


@pytest.fixture
def daemon(start_daemon):
    return start_daemon(of_type("quorum"))


@pytest.fixture
def login(daemon, connect):
    # In this order: the connections go before the daemon, which would wait for them.
    return lambda: connect(daemon.address, vhost="other").channel()


def is_of(login, queue, **options):
    """The type, by which declaration of the queue is not refused."""
    login().refused("queue.declare", 406, queue=queue, arguments={"x-queue-type": "stream"}, **options)
    kinds = []
    for kind in "classic", "quorum":
        channel = login()
        channel.send("queue.declare", queue=queue, arguments={"x-queue-type": kind}, **options)
        if channel.wait("queue.declare-ok", "channel.close").name == "queue.declare-ok":
            kinds.append(kind)
    return kinds


def test_it_is_for_queues_that_name_no_type(login):
    channel = login()
    channel.queue("default", durable=True)
    channel.queue("default", durable=True)
    channel.queue("named", durable=True, arguments=CLASSIC)
    assert is_of(login, "default", durable=True) == ["quorum"]
    assert is_of(login, "named", durable=True) == ["classic"]
    assert is_of(login, "configured", durable=True) == ["quorum"]


def test_queues_count_deliveries_if_the_default_is_quorum(login):
    channel = login()
    channel.queue("q", durable=True)
    channel.publish("", "q", b"m", delivery_mode=2)
    channel.nack(channel.get_soon("q", no_ack=False).delivery_tag)
    assert channel.get_soon("q").properties["headers"] == {"x-delivery-count": 1}


@pytest.mark.parametrize("properties", [{}, {"durable": True, "exclusive": True},
                                        {"durable": True, "auto_delete": True}])
def test_it_is_not_for_queues_that_cannot_be_of_that_type(login, properties):
    channel = login()
    channel.queue("q", **properties)
    channel.queue("q", **properties, arguments=CLASSIC)


def test_nor_for_those_that_the_broker_names(login):
    channel = login()
    name = channel.queue("", durable=True)
    channel.publish("", name, b"m", delivery_mode=2)
    channel.nack(channel.get_soon(name, no_ack=False).delivery_tag)
    assert "headers" not in channel.get_soon(name).properties


def test_arguments_of_another_type_are_refused(login):
    login().refused("queue.declare", 406,
                    "PRECONDITION_FAILED - invalid arg 'x-queue-version' for queue 'q' in vhost 'other' of queue type "
                    "rabbit_quorum_queue", queue="q", durable=True, arguments={"x-queue-version": 2})


def test_other_vhosts_have_their_own(daemon, connect):
    channel = connect(daemon.address).channel()
    channel.queue("q", durable=True)
    channel.queue("q", durable=True, arguments=CLASSIC)
    channel.refused("queue.declare", 406, queue="q", durable=True, arguments=QUORUM)


def test_queues_keep_their_type_when_it_changes(daemon, login):
    channel = login()
    channel.queue("first", durable=True)
    daemon.reload(of_type("classic"), RELOADED)
    channel.queue("second", durable=True)
    # Who names none is content with what is there.
    channel.queue("first", durable=True)
    daemon.reload(of_type("quorum"), RELOADED)
    channel.queue("second", durable=True)
    assert is_of(login, "first", durable=True) == ["quorum"]
    assert is_of(login, "second", durable=True) == ["classic"]
    daemon.reload(CONFIG, RELOADED)
    login().refused("queue.declare", 406, queue="first", durable=True)


def test_the_type_outlives_the_broker(daemon, login):
    channel = login()
    channel.queue("q", durable=True)
    channel.connection.close()
    daemon.stop()
    daemon.start()
    assert is_of(login, "q", durable=True) == ["quorum"]


def test_queues_of_the_configuration_are_checked_with_it(start_daemon):
    daemon = start_daemon(of_type("quorum"))
    wrong = of_type("quorum", "q, arguments: {x-queue-version: 2}")
    daemon.reload(wrong, "invalid arg 'x-queue-version' for queue 'q' in vhost 'other' of queue type quorum")
