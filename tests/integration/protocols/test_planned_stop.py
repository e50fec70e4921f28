"""A planned stop lets clients finish their work."""
import socket

import pytest
from all_protocols import start_node  # noqa: F401
from amqp_wire import ClosedByBroker, SocketClosed
from management import Api, eventually
from shovel_tools import Relay, await_state, definition, fill, put_shovel, take, uri_of

# ruff: noqa: F811

pytestmark = pytest.mark.better


@pytest.fixture
def node(start_node):
    """Its drain is longer than any test waits."""
    node = start_node(shutdown={"drain": "300s"})
    channel = node.amqp()
    fill(channel, channel.queue("jobs", durable=True), range(5))
    return node


def begin_stop(node):
    """Returns when the consumers are paused."""
    def refuses():
        with socket.socket() as probe:
            return probe.connect_ex(node.daemon.address) != 0

    witness = node.amqp()
    node.daemon.terminate()
    eventually(refuses)
    # Each declaration passes through all event loops.
    for _ in range(3):
        witness.queue(exclusive=True)


def start_worker(node):
    worker = node.amqp()
    worker.call("basic.qos", prefetch_count=2)
    worker.consume("jobs")
    worker.deliveries(2, timeout=60)
    return worker


def jobs_after_restart(node):
    node.daemon.wait_exit()
    node.daemon.start()
    return "".join(node.amqp().bodies("jobs"))


def test_a_worker_finishes_its_jobs_and_nobody_gets_new_ones(node):
    worker, late, getter = start_worker(node), node.amqp(), node.amqp()
    begin_stop(node)
    late.consume("jobs", no_ack=True)
    getter.send("basic.get", queue="jobs", no_ack=True)
    fill(worker, "jobs", [9])
    worker.ack(2, multiple=True)
    worker.connection.closed_with(320, timeout=60)
    assert jobs_after_restart(node) == "2349"


def test_the_other_protocols_finish_too(node):
    stomp, mqtt = node.stomp(), node.mqtt("device", keep=True)
    stomp.subscribe("/amq/queue/jobs", ack="client", **{"prefetch-count": 1})
    first = stomp.message()
    link = node.amqp10().receiver("/queues/jobs", 1)
    second = link.receive()
    mqtt.subscribe("t")
    node.mqtt().publish("t")
    third = mqtt.receive(ack=False)
    begin_stop(node)
    stomp.call("ACK", id=first["ack"])
    second.accept()
    mqtt.ping()
    mqtt.finish(third)
    mqtt.expect_end(0x8B)
    assert link.ended().condition == "amqp:connection:forced"
    assert stomp.expect("ERROR")["message"] == "connection_forced"
    assert jobs_after_restart(node) == "234"


@pytest.mark.parametrize("kind", [{"exclusive": True}, {"durable": True}])
def test_a_worker_still_gets_the_reply_to_a_new_request(node, kind):
    worker, service = start_worker(node), node.amqp()
    service.consume(service.queue("service", durable=True))
    worker.consume(worker.queue("replies", **kind))
    begin_stop(node)
    worker.publish("", "service", reply_to="replies")
    service.ack(service.delivery(timeout=60).delivery_tag)
    service.publish("", "replies")
    worker.ack(worker.delivery(timeout=60).delivery_tag, multiple=True)
    assert jobs_after_restart(node) == "234"


@pytest.mark.parametrize("no_ack", [True, False])
def test_messages_that_cannot_wait_are_delivered(node, no_ack):
    stored = {"delivery_mode": 2}
    cases = [(False, {}, [stored]), (True, {}, [{}]), (True, {}, [stored, {}]), (True, {"x-max-length": 0}, [stored]),
             (True, {"x-max-length": 3, "x-overflow": "reject-publish"}, [stored]),
             (True, {"x-max-length-bytes": 3}, [stored]), (True, {"x-message-ttl": 0}, [stored]),
             (True, {"x-expires": 200_000}, [stored]), (True, {}, [stored, stored | {"expiration": "200000"}])]
    worker, publisher = start_worker(node), node.amqp()
    consumers = [node.amqp() for _ in cases]
    for number, (durable, arguments, _) in enumerate(cases):
        consumers[number].consume(publisher.queue(f"q{number}", durable=durable, arguments=arguments), no_ack=no_ack)
    begin_stop(node)
    for number, (_, _, kinds) in enumerate(cases):
        for body in range(10):
            publisher.publish("", f"q{number}", b"%d" % body, **kinds[body % len(kinds)])
        assert [int(it.body) for it in consumers[number].deliveries(10, timeout=60)] == list(range(10))
        consumers[number].connection.close()
    worker.ack(2, multiple=True)
    assert jobs_after_restart(node) == "234"


@pytest.mark.parametrize("limits", [{"max-length": 3}, {"max-length": 1000, "message-ttl": 200_000},
                                    {"expires": 200_000}])
def test_a_limit_that_threatens_no_job_starts_none(node, limits):
    worker = start_worker(node)
    Api(node.daemon)("PUT", "policies/%2F/p", {"pattern": "jobs", "definition": limits})
    begin_stop(node)
    worker.ack(2, multiple=True)
    worker.connection.closed_with(320, timeout=60)
    assert jobs_after_restart(node) == "234"


def test_a_stored_job_does_not_hold_back_the_transient_message_behind_it(node):
    worker, other = start_worker(node), node.amqp()
    fill(other, other.queue("mixed", durable=True), range(2))
    other.publish("", "mixed", b"2")
    other.call("basic.qos", prefetch_count=1)
    other.consume("mixed")
    begin_stop(node)
    for body in (b"0", b"1", b"2"):
        job = other.delivery(timeout=60)
        assert job.body == body
        other.ack(job.delivery_tag)
    worker.ack(2, multiple=True)
    assert jobs_after_restart(node) == "234"


def test_a_get_that_waits_is_answered_when_its_queue_fills_up(node):
    worker, getter = start_worker(node), node.amqp()
    getter.queue("short", durable=True, arguments={"x-max-length": 8})
    begin_stop(node)
    assert getter.get("short") is None
    fill(worker, "short", [0])
    getter.send("basic.get", queue="short", no_ack=True)
    fill(worker, "short", range(1, 8))
    assert getter.wait("basic.get-ok", timeout=60).body == b"0"
    worker.ack(2, multiple=True)
    assert jobs_after_restart(node) == "234"


def test_a_persistent_mqtt_session_still_gets_qos_0(node):
    worker, device, sensor = start_worker(node), node.mqtt("device", keep=True), node.mqtt()
    device.subscribe("t")
    begin_stop(node)
    sensor.publish("t", qos=0)
    assert device.receive()
    worker.ack(2, multiple=True)
    assert jobs_after_restart(node) == "234"


def test_a_worker_that_always_has_a_transient_job_does_not_prolong_the_stop(node):
    worker = node.amqp()
    worker.consume(worker.queue("endless"))
    worker.publish("", "endless")
    node.daemon.terminate()
    with pytest.raises(ClosedByBroker):
        while True:
            job = worker.delivery(timeout=60)
            worker.publish("", "endless")
            worker.ack(job.delivery_tag)
    node.daemon.wait_exit()
    assert "have not finished in time" not in node.daemon.output()


@pytest.mark.parametrize("hung_end", ["src_uri", "dest_uri"])
def test_nothing_is_confirmed_for_a_stopped_shovel_while_another_one_hangs(node, start_node, hung_end):
    far, publisher = start_node(event_exchange=True), node.amqp()
    watcher = far.amqp()
    watcher.queue("out", durable=True)
    fill(publisher, publisher.queue("out", durable=True), [0])
    node.api("PUT", "parameters/shovel/%2F/healthy",
             definition(src_queue="out", dest_uri=uri_of(far.daemon.address), dest_queue="out"))
    assert take(watcher, "out", 1) == [0]
    with Relay(far.daemon.address) as relay:
        put_shovel(node.api, src_queue="a", dest_queue="b", **{hung_end: uri_of(relay.address)})
        await_state(node.api, "running")
        watcher.bind(watcher.queue("closes"), "amq.rabbitmq.event", "connection.closed")
        with relay.upstream:
            node.daemon.terminate()
            assert "Shovel healthy" in str(watcher.get_soon("closes", timeout=60).properties)
            with pytest.raises((ClosedByBroker, SocketClosed, ConnectionError)):
                publisher.publish("", "out", b"transient")
                publisher.wait("basic.ack", timeout=60)
            node.daemon.wait_exit()


def test_a_second_signal_skips_the_wait(node):
    worker = start_worker(node)
    begin_stop(node)
    node.daemon.terminate()
    worker.connection.closed_with(320, timeout=60)
    assert jobs_after_restart(node) == "01234"


def test_the_wait_is_bounded(start_node):
    node = start_node(shutdown={"drain": "100ms"})
    channel = node.amqp()
    fill(channel, channel.queue("jobs", durable=True), range(2))
    start_worker(node)
    node.daemon.terminate()
    node.daemon.wait_log("see shutdown.drain")
    assert jobs_after_restart(node) == "01"
