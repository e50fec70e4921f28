"""A small container: what queues hold goes to the disk, what clients hold is bounded, nobody is blocked for good."""
import pytest
from limit_tools import keep, limited, peak_mib, publish_many, resident_mib

pytestmark = pytest.mark.memory
WATERMARK_MIB = 80
# Resident memory is looked at four times a second.
SLACK_MIB = 25


@pytest.fixture
def small(start_daemon):
    return start_daemon(limited(f"memory_watermark: {WATERMARK_MIB}MiB"))


def test_a_backlog_larger_than_the_watermark_goes_to_the_disk(small, connect):
    channel = connect(small.address).channel()
    queue = keep(channel, "backlog")
    publish_many(channel, "", queue, b"x" * 1000, 150000)
    assert channel.ready(queue) == 150000
    assert peak_mib(small) < WATERMARK_MIB + SLACK_MIB
    assert channel.get(queue).body == b"x" * 1000


def test_a_fan_out_to_idle_queues_takes_no_memory_for_ever(small, connect):
    """Two million entries of queues for twenty thousand messages, which are small themselves."""
    channel = connect(small.address).channel()
    queues = [keep(channel, f"idle-{number}") for number in range(100)]
    for queue in queues:
        channel.call("queue.bind", queue=queue, exchange="amq.fanout")
    publish_many(channel, "amq.fanout", "", b"state=on;lamp=12", 20000)
    assert peak_mib(small) < WATERMARK_MIB + SLACK_MIB
    assert [channel.ready(queue) for queue in (queues[0], queues[-1])] == [20000, 20000]


def test_a_consumer_without_prefetch_gets_a_whole_backlog_within_bounds(small, connect):
    channel = connect(small.address).channel()
    queue = keep(channel, "large")
    publish_many(channel, "", queue, b"x" * 100000, 2000)
    greedy = connect(small.address).channel()
    greedy.consume(queue)
    for _ in range(2000):
        greedy.delivery(timeout=60)
    assert peak_mib(small) < WATERMARK_MIB + SLACK_MIB
    greedy.ack(1999, multiple=True)
    greedy.connection.close()
    channel.await_ready(queue, 1)
    assert channel.get(queue).redelivered


def test_workers_that_publish_their_results_bring_a_backlog_down(small, connect):
    channel = connect(small.address).channel()
    jobs, results = keep(channel, "jobs"), keep(channel, "results")
    publish_many(channel, "", jobs, b"x" * 1000, 100000)
    worker = connect(small.address).channel()
    worker.call("basic.qos", prefetch_count=10)
    worker.consume(jobs)
    for _ in range(2000):
        delivery = worker.delivery(timeout=60)
        worker.publish("", results, b"ok", delivery_mode=2)
        worker.ack(delivery.delivery_tag)
    worker.await_ready(results, 2000)


def test_memory_of_a_drained_backlog_is_there_again(small, connect):
    channel = connect(small.address).channel()
    queue = keep(channel, "purged")
    publish_many(channel, "", queue, b"x" * 1000, 50000)
    channel.call("queue.purge", queue=queue)
    publish_many(channel, "", queue, b"x" * 1000, 50000)
    assert resident_mib(small) < WATERMARK_MIB
