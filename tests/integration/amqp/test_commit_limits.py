"""Length limits apply to the result of a commit."""
import signal

import pytest
from all_protocols import start_node  # noqa: F401
from shovel_tools import fill

# ruff: noqa: F811

pytestmark = pytest.mark.better
# Each body is one digit, so the two limits are equal.
ANY_LIMIT = pytest.mark.parametrize("limit", ["x-max-length", "x-max-length-bytes"])
ANY_OVERFLOW = pytest.mark.parametrize("overflow", ["drop-head", "reject-publish", "reject-publish-dlx"])
REFUSES = {"x-overflow": "reject-publish"}


@pytest.fixture
def take_jobs(connect, channel, name):
    """Makes a queue with the ready jobs 1, 2 and 3, and a transacted worker that holds `count` more."""
    def take(arguments, count=1, consumes=False):
        queue, worker = channel.queue(name("jobs"), durable=True, arguments=arguments), connect().channel()
        fill(channel, queue, count * [0])
        worker.call("tx.select")
        if consumes:
            worker.call("basic.qos", prefetch_count=count)
            worker.consume(queue)
        jobs = worker.deliveries(count) if consumes else [worker.get_soon(queue, no_ack=False) for _ in range(count)]
        fill(channel, queue, [1, 2, 3])
        return queue, worker, jobs
    return take


def replace(worker, queue, jobs, bodies):
    for job in jobs:
        worker.ack(job.delivery_tag)
    for body in bodies:
        worker.publish("", queue, body, delivery_mode=2)
    worker.send("tx.commit")
    return worker.commit_result()


@ANY_LIMIT
@ANY_OVERFLOW
@pytest.mark.parametrize("consumes", [False, True], ids=["get", "consume"])
@pytest.mark.parametrize("kind", [{}, {"x-queue-type": "quorum"}, {"x-max-priority": 2}])
def test_retries_fit_into_their_own_full_queue(take_jobs, channel, limit, overflow, consumes, kind):
    queue, worker, jobs = take_jobs({limit: 3, "x-overflow": overflow} | kind, 2, consumes)
    assert replace(worker, queue, jobs, "45") == 200
    delivered = [job.body.decode() for job in worker.deliveries(2 if consumes else 0)]
    assert delivered + channel.bodies(queue) == list("12345")


@ANY_LIMIT
@pytest.mark.parametrize("consumes, room, code", [(True, 0, 406), (True, 1, 200), (False, 1, 406), (False, 2, 200)])
def test_a_commit_that_adds_more_than_it_removes_must_fit(take_jobs, limit, consumes, room, code):
    queue, worker, jobs = take_jobs({limit: 3 + room} | REFUSES, consumes=consumes)
    assert replace(worker, queue, jobs, "45") == code


@pytest.mark.parametrize("limit, code", [("x-max-length", 200), ("x-max-length-bytes", 406)])
def test_a_larger_retry_matters_only_to_the_byte_limit(take_jobs, limit, code):
    queue, worker, jobs = take_jobs({limit: 3} | REFUSES)
    assert replace(worker, queue, jobs, ["44"]) == code


@pytest.mark.parametrize("requeue, code", [(False, 200), (True, 406)])
def test_a_rejection_makes_room_and_a_requeue_does_not(take_jobs, requeue, code):
    queue, worker, (job,) = take_jobs({"x-max-length": 3} | REFUSES)
    worker.reject(job.delivery_tag, requeue=requeue)
    assert replace(worker, queue, [], "4") == code


def test_dead_letters_that_cannot_leave_do_not_pile_up(take_jobs, name):
    queue, worker, (job,) = take_jobs(REFUSES | {
        "x-max-length": 3, "x-queue-type": "quorum", "x-dead-letter-strategy": "at-least-once",
        "x-dead-letter-exchange": name("missing")})
    for code in (200, 200, 200, 200, 406):
        worker.reject((job or worker.get_soon(queue, no_ack=False)).delivery_tag, requeue=False)
        assert replace(worker, queue, [], "4") == code
        job = None


@ANY_LIMIT
def test_retries_do_not_raise_the_limit_of_drop_head(take_jobs, channel, limit):
    queue, worker, (job,) = take_jobs({limit: 3})
    for _ in range(5):
        assert replace(worker, queue, [job], "4") == 200
        fill(channel, queue, [5])
        assert channel.ready(queue) == 4
        job = worker.get_soon(queue, no_ack=False)
        fill(channel, queue, [6])
        assert channel.ready(queue) == 3
    assert replace(worker, queue, [job], "789") == 200
    assert channel.bodies(queue) == list("789")


def test_a_stomp_worker_retries_into_a_queue_that_is_above_the_limit_of_its_policy(start_node):
    node = start_node()
    channel, client = node.amqp(), node.stomp()
    fill(channel, channel.queue("jobs", durable=True), range(5))
    node.api("PUT", "policies/%2F/p", {"pattern": "jobs",
                                       "definition": {"max-length": 1, "overflow": "reject-publish"}})
    client.subscribe("/amq/queue/jobs", ack="client-individual", **{"prefetch-count": 1})
    client.send("BEGIN", transaction="t")
    client.send("ACK", id=client.message()["ack"], transaction="t")
    for queue in ("jobs", channel.queue("audit", durable=True)):
        client.send("SEND", destination="/amq/queue/" + queue, persistent="true", transaction="t")
    client.call("COMMIT", transaction="t")
    client.message()
    assert (channel.ready("jobs"), channel.ready("audit")) == (4, 1)


@pytest.mark.parametrize("rival", ["dcba", "abcdd"], ids=["could fit", "cannot fit"])
def test_one_of_two_commits_gets_the_last_room(start_node, rival):
    node = start_node(loops=4)
    owners = [node.amqp() for _ in "abcd"]
    for owner, queue in zip(owners, "abcd", strict=True):
        owner.queue(queue, arguments={"x-max-length": 1} | REFUSES)
    for _ in range(20):
        channels = [owner.connection.channel() for owner in owners[:2]]
        for channel, queues in zip(channels, (rival, "abcd"), strict=True):
            channel.call("tx.select")
            for queue in queues:
                channel.publish("", queue)
            channel.call("basic.qos")
        node.daemon.process.send_signal(signal.SIGSTOP)
        for channel in channels:
            channel.send("tx.commit")
        node.daemon.process.send_signal(signal.SIGCONT)
        assert sorted(channel.commit_result() for channel in channels) == [200, 406]
        assert [owners[2].call("queue.purge", queue=queue).message_count for queue in "abcd"] == 4 * [1]
