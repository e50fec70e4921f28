"""A missing answer of the auth service is not remembered as a denial, and loses no message."""
import contextlib
import time

import pytest
from all_protocols import configuration, start_node  # noqa: F401
from auth_mocks import serve, status_of, ui_session
from management import Api, eventually
from mqtt_wire import PUBACK
from shovel_tools import await_state, put_shovel

# ruff: noqa: F811

ALLOW = "allow policymaker"


@pytest.fixture
def service():
    with serve(lambda *_: ALLOW) as server:
        yield server


@pytest.fixture
def node(start_node, service):
    return start_node(auth=service.as_auth_service(topic_path=service.url + "/topic"))


@contextlib.contextmanager
def outage(service, only=""):
    """Fails the requests whose path begins with `only`, and yields the list of their forms."""
    failed = []
    service.answer = lambda path, form: failed.append(form) if path.startswith(only) else ALLOW
    yield failed
    service.answer = lambda *_: ALLOW


def expire_answers(node, service):
    """A changed setting has the same effect as the recheck after a minute."""
    auth = service.as_auth_service(topic_path=service.url + "/topic", timeout="30s")
    node.daemon.reload(configuration(auth=auth), "configuration reloaded")


@pytest.mark.parametrize("topic_filter", ["jobs/+", "$share/g/jobs/+"])
def test_the_backlog_of_an_mqtt_session_waits(node, service, topic_filter):
    node.mqtt("device", "app", keep=True).subscribe(topic_filter).disconnect()
    publisher = node.mqtt()
    topics = [f"jobs/{number}" for number in range(5)]
    for topic in topics:
        publisher.publish(topic)
    with outage(service, "/topic") as failed:
        began = time.monotonic()
        device = node.mqtt("device", "app", keep=True)
        eventually(lambda: len(failed) >= 2)
        assert time.monotonic() - began > 0.4, "the broker asks again without a pause"
    assert [device.receive().topic for _ in topics] == topics


def test_a_retained_message_waits(node, service):
    node.mqtt().publish("state/a", retain=True)
    failures = [None, None]
    service.answer = lambda _, form: failures.pop() if failures and form.get("routing_key") == "state.a" else ALLOW
    assert node.mqtt("device", "app").subscribe("state/#", 0).receive().topic == "state/a"
    assert not failures


def test_a_sys_value_waits(node, service):
    failures = [None]

    def answer(_, form):
        key = form.get("routing_key", "")
        if key.endswith("uptime"):
            return "deny"
        if key.endswith("version") and failures:
            return failures.pop()
        return "allow" if key else "allow monitoring"

    service.answer = answer
    assert node.mqtt("device", "app").subscribe("$SYS/broker/+").receive().topic == "$SYS/broker/version"
    assert not failures


def test_mqtt_subscriptions_and_wills_work_during_an_outage(node, service):
    device = node.mqtt("device", "app").subscribe("wills")
    leaving = node.mqtt("leaving", "app", will=("wills", {}))
    with outage(service):
        expire_answers(node, service)
        leaving.close()
        assert device.receive().topic == "wills"
        node.mqtt("late", "app", code=0x88)


def test_publishes_of_all_protocols_wait(node, service):
    reader = node.amqp()
    reader.bind(reader.queue("q"), "amq.topic", "#")
    amqp, mqtt, stomp = node.amqp("a"), node.mqtt(user="m"), node.stomp("s")
    with outage(service) as failed:
        amqp.publish("amq.topic", "t", b"amqp")
        packet_id = mqtt.send_publish("t", b"mqtt")
        stomp.send("SEND", b"stomp", destination="/topic/t").close()
        eventually(lambda: all(sum(form["username"] == user for form in failed) >= 4 for user in "ams"))
        assert reader.ready("q") == 0
    assert mqtt.expect_ack(PUBACK, packet_id) == 0
    assert {reader.get_soon("q", timeout=60).body for _ in range(3)} == {b"amqp", b"mqtt", b"stomp"}


def test_a_refusal_for_an_outage_is_not_remembered(node, service):
    declarer, publisher = node.amqp("app"), node.amqp("app")
    publisher.call("confirm.select")
    with outage(service, "/resource"):
        declarer.send("queue.declare", queue="q")
        publisher.publish("", "q", b"refused")
        assert Api(node.daemon, "app").send("PUT", "queues/%2F/q", {})[0] == 503
        for channel, method in ((declarer, "queue.declare"), (publisher, "basic.publish")):
            assert "does not answer" in channel.closed_with(403, method=method, timeout=60).reply_text
    channel = declarer.connection.channel()
    publisher.connection.channel().publish("", channel.queue("q"), b"allowed")
    assert channel.get_soon("q").body == b"allowed"


def test_a_ui_session_outlasts_an_outage(node, service):
    session = ui_session(node.daemon, "app", "guest")
    with outage(service, "/vhost"):
        assert status_of(node.daemon, session, "queues/%2F") == 503
    with outage(service):
        expire_answers(node, service)
        assert status_of(node.daemon, session) == 429
    assert status_of(node.daemon, session) == 200


def test_a_shovel_keeps_its_messages(node, service):
    channel = node.amqp()
    channel.queue("to", durable=True, exclusive=False)
    put_shovel(Api(node.daemon, "app"), src_exchange="amq.fanout", src_exchange_key="", dest_queue="to")
    await_state(node.api, "running")
    with outage(service) as failed:
        channel.publish("amq.fanout", "", b"kept")
        eventually(lambda: failed)
    assert channel.get_soon("to", timeout=60).body == b"kept"


def test_a_stomp_topic_subscription_asks_about_one_queue(node, service):
    assert node.stomp("app").subscribe("/topic/t").publish("/topic/t", "x").bodies(1) == ["x"]
    assert len({form["name"] for _, form in service.requests if form.get("resource") == "queue"}) == 1


def test_a_publish_that_ends_with_its_connection_is_a_loss(node, service):
    channel = node.amqp("app")
    with outage(service) as failed:
        channel.publish("amq.topic", "key")
        eventually(lambda: failed)
        node.daemon.process.terminate()
        node.daemon.wait_log("was waiting for the auth service")
        channel.connection.socket.close()
        node.daemon.process.wait(60)
    assert "exchange 'amq.topic' in vhost '/' has discarded 1 message" in node.daemon.output()
