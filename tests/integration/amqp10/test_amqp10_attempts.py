"""Which deliveries count as attempts, and what consumers learn about them."""
import pytest
from all_protocols import start_node  # noqa: F401

# ruff: noqa: F811

pytestmark = pytest.mark.better


@pytest.fixture
def node(start_node):
    return start_node()


def client_of_queue(node, bodies, **arguments):
    node.amqp().queue("q", durable=True, arguments={"x-" + key.replace("_", "-"): it for key, it in arguments.items()})
    client = node.amqp10()
    client.sender("/queues/q").send_all(bodies, durable=True)
    return client


def test_a_timeout_requeues_and_the_link_goes_on(node):
    client = client_of_queue(node, ["a"], queue_type="quorum", consumer_timeout=50)
    slow = client.receiver("/queues/q", 1)
    late = slow.receive()
    node.amqp().await_ready("q", 1, timeout=60)
    late.accept()
    slow.flow(1)
    assert slow.receive().message.delivery_count == 1


@pytest.mark.parametrize("ending", ["link", "connection"])
def test_a_worker_that_is_done_delays_no_prefetched_message(node, ending):
    client = client_of_queue(node, list("abc"), delayed_retry_type="all", delayed_retry_min=600_000)
    link = client.receiver("/queues/q", 9)
    link.take(3)[0].accept()
    (link if ending == "link" else client).close()
    assert node.amqp10().receiver("/queues/q", 9).bodies(2) == ["b", "c"]


def test_deliveries_and_dead_letters_show_the_earlier_attempts(node):
    node.amqp().queue("dead")
    client = client_of_queue(node, ["a"], queue_type="quorum", dead_letter_exchange="", dead_letter_routing_key="dead")
    link = client.receiver("/queues/q", 9)
    attempts = [link.receive().release(), link.receive().modify(failed=True), link.receive().reject()]
    assert [it.annotations.get("x-acquired-count") for it in attempts] == [None, 1, 2]
    assert client.receiver("/queues/dead", 1).receive().message.delivery_count == 2


def test_a_message_without_a_priority_sorts_as_4(node):
    sender = client_of_queue(node, ["usual"], max_priority=9).sender("/queues/q")
    sender.send("low", priority=3)
    sender.send("high", priority=5)
    assert node.amqp10().receiver("/queues/q", 3).bodies(3) == ["high", "usual", "low"]


def test_a_durable_message_in_a_transient_queue_is_logged(node):
    node.amqp10().sender("orders").send(durable=True)
    node.daemon.wait_log("queue 'orders' in vhost '/' gets durable messages")
