"""Local transactions."""
import pytest
from all_protocols import start_node  # noqa: F401
from amqp10_wire import ACCEPTED, REJECTED, RawClient, composite, message, section
from shovel_tools import FULL_AT_THREE, fill

# ruff: noqa: F811

pytestmark = pytest.mark.better
COORDINATOR, JOBS, RESULTS = range(3)


class Worker:
    """Its coordinator is in the session 0, and its other links are in the session `channel`."""

    def __init__(self, node, channel=0, credit=100, **receiver):
        self.raw, self.channel = node.cleanup.enter_context(RawClient(node.daemon.address)).connect(), channel
        if channel:
            self.raw.begin(channel)
        self.raw.attach_sender(None, COORDINATOR, target=composite("coordinator"))
        self.raw.attach_sender(None, RESULTS, channel)
        self.raw.attach_receiver("/queues/jobs", JOBS, channel, **receiver)
        self.raw.flow(channel, handle=JOBS, delivery_count=0, link_credit=credit)

    def outcome(self):
        while not (answer := self.raw.expect("disposition")).role:
            pass
        return answer.state

    def control(self, kind, **fields):
        self.raw.transfer(section("value", composite(kind, **fields)), COORDINATOR)
        return self.outcome()

    def declare(self):
        return self.control("declare").txn_id

    def discharge(self, txn, fail=False):
        outcome = self.control("discharge", txn_id=txn, fail=fail)
        return outcome.error.condition if outcome.kind == REJECTED else outcome.kind

    def settle(self, txn, job=None, outcome=ACCEPTED, settled=True):
        job = job or self.raw.expect("transfer")
        state = composite("transactional_state", txn_id=txn, outcome=composite(outcome))
        self.raw.send("disposition", self.channel, role=True, first=job.delivery_id, settled=settled, state=state)
        return job

    def send(self, txn, body=b"", to="/queues/results"):
        self.raw.transfer(message(body, durable=True, address=to), RESULTS, self.channel,
                          state=composite("transactional_state", txn_id=txn))
        state = self.outcome()
        assert state.txn_id == txn
        return state.outcome.kind


@pytest.fixture
def node(start_node):
    node = start_node()
    node.other = node.amqp()
    node.other.queue("jobs", durable=True, arguments={
        "x-queue-type": "quorum", "x-delivery-limit": 2, "x-dead-letter-exchange": "",
        "x-dead-letter-routing-key": "dead"})
    node.other.queue("results", durable=True, arguments=FULL_AT_THREE)
    node.other.queue("dead", durable=True)
    fill(node.other, "jobs", [1])
    return node


@pytest.mark.parametrize("channel", [0, 1], ids=["one session", "two sessions"])
def test_only_the_committed_attempt_holds_through_a_crash(node, channel):
    worker = Worker(node, channel)
    for body, fail in ((b"undone", True), (b"done", False)):
        txn = worker.declare()
        worker.settle(txn)
        assert worker.send(txn, body) == ACCEPTED
        assert node.other.ready("results") == 0
        assert worker.discharge(txn, fail) == ACCEPTED
    assert worker.discharge(txn) == "amqp:transaction:unknown-id"
    node.daemon.process.kill()
    node.daemon.process.wait()
    node.daemon.start()
    assert [node.amqp().bodies(queue) for queue in ("jobs", "results")] == [[], ["done"]]


@pytest.mark.parametrize("overflow", ["drop-head", "reject-publish"])
def test_a_retry_fits_into_its_own_full_queue(node, overflow):
    node.api("PUT", "policies/%2F/p", {"pattern": "jobs", "definition": {"max-length": 2, "overflow": overflow}})
    worker = Worker(node, credit=1)
    txn = worker.declare()
    worker.settle(txn)
    fill(node.other, "jobs", [2, 3])
    worker.send(txn, b"4", "/queues/jobs")
    assert worker.discharge(txn) == ACCEPTED
    assert node.other.bodies("jobs") == ["2", "3", "4"]


def test_rollbacks_count_toward_the_delivery_limit(node):
    worker = Worker(node)
    for _ in range(3):
        txn = worker.declare()
        worker.settle(txn)
        worker.discharge(txn, fail=True)
    assert node.other.get_soon("dead", timeout=60).body == b"1"


def test_an_unsettled_delivery_stays_with_the_client_after_a_rollback(node):
    worker = Worker(node)
    first, second = worker.declare(), worker.declare()
    job = worker.settle(first, settled=False)
    worker.discharge(first, fail=True)
    worker.settle(second, job, REJECTED, settled=False)
    assert worker.discharge(second) == ACCEPTED
    assert node.other.ready("dead") == 1


@pytest.mark.parametrize("last", ["/queues/results", "/queues/missing", "/exchanges/missing"])
def test_a_commit_that_would_lack_a_message_is_rolled_back(node, last):
    worker = Worker(node)
    txn = worker.declare()
    worker.settle(txn)
    for to in [*3 * ["/queues/results"], last]:
        worker.send(txn, to=to)
    assert worker.discharge(txn) == "amqp:transaction:rollback"
    assert worker.raw.expect("transfer").payload.endswith(b"1")
    assert node.other.ready("results") == 0


@pytest.mark.parametrize("frame", ["detach", "end"])
def test_the_end_of_the_coordinator_rolls_back(node, frame):
    worker = Worker(node, channel=1)
    txn = worker.declare()
    worker.settle(txn)
    worker.send(txn)
    worker.raw.send(frame, **{"handle": COORDINATOR} if frame == "detach" else {}).expect(frame)
    worker.settle(txn)
    assert worker.raw.ended().condition == "amqp:transaction:unknown-id"
    assert node.other.ready("results") == 0


def test_a_transaction_cannot_outlast_one_of_its_sessions(node):
    worker = Worker(node, channel=1)
    txn = worker.declare()
    worker.settle(txn)
    worker.raw.send("end", 1).expect("end")
    assert worker.discharge(txn) == "amqp:transaction:rollback"
    node.other.await_ready("jobs", 1)


def test_a_job_that_has_timed_out_cannot_be_committed(node):
    worker = Worker(node, properties={"rabbitmq:consumer-timeout": 20})
    txn = worker.declare()
    node.daemon.wait_log("timed out")
    worker.settle(txn)
    assert worker.discharge(txn) == "amqp:transaction:rollback"


def test_a_distributed_transaction_is_refused(node):
    assert Worker(node).control("declare", global_id=b"xid").error.condition == "amqp:not-implemented"


@pytest.mark.parametrize("settled", [True, False])
def test_the_consumer_timeout_runs_until_the_commit(node, settled):
    node.other.call("queue.delete", queue="jobs")
    fill(node.other, node.other.queue("jobs", durable=True, arguments={"x-consumer-timeout": 500}), [1])
    worker = Worker(node)
    job, txn = worker.raw.expect("transfer"), worker.declare()
    worker.settle(txn, job, settled=settled)
    worker.send(txn)
    assert node.other.get_soon("jobs", no_ack=True).redelivered
    assert worker.discharge(txn) == "amqp:transaction:rollback"
    assert node.other.ready("results") == 0


@pytest.mark.memory
def test_a_large_idle_transaction_makes_room_for_a_smaller_one(start_node):
    node = start_node(limits={"memory_watermark": "128MiB"})
    channel = node.amqp()
    for name in ("jobs", "results"):
        channel.queue(name, durable=True)
    worker = Worker(node)
    large = worker.declare()
    for _ in range(600):
        assert worker.send(large, b"x" * 100_000) == ACCEPTED
    channel.call("tx.select")
    for _ in range(20):
        channel.publish("amq.topic", "t", b"x" * 2**20)
    channel.call("tx.commit")
    node.daemon.wait_log("is rolled back")
    assert worker.discharge(large) == "amqp:transaction:rollback"
    assert channel.ready("results") == 0
