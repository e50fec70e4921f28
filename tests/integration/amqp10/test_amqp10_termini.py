"""What addresses mean, what the broker declares and deletes for a link, and browsing."""
import pytest
from proton import byte

import auth_mocks
from all_protocols import start_node  # noqa: F401
from amqp10_wire import ACCEPTED, RELEASED, composite, exchange_address, queue_address, refused, selector
from management import eventually

pytestmark = pytest.mark.better
TOPIC = {"capabilities": ["topic"]}
DURABLE = TOPIC | {"name": "sub", "durable": 2, "expiry": "never", "copy": True}
DENIED = "amqp:unauthorized-access"


def numbers(link, credit=1000):
    return [int(one.accept().body) for one in link.drain(credit)]


def publish(client, topic, *wanted):
    sender = client.sender(topic, **TOPIC)
    for n in wanted:
        assert sender.send(b"%d" % n, properties={"n": n}, durable=True) == ACCEPTED


def exists(client, address):
    return client.manage("GET", address)[0] == 200


def declared(node):
    return [one["name"] for kind in ("queues", "exchanges") for one in node.api("GET", kind)
            if one["name"].startswith(("amqp10-", "amq.gen-"))]


def test_addresses_of_version_1_declare_subscribe_and_use_the_subject(connect10, name):
    client, queue = connect10(), name()
    for n, target in enumerate((queue, "/queue/" + queue, "/amq/queue/" + queue, "/queue")):
        assert client.sender(target).send(b"%d" % n, subject=queue) == ACCEPTED
    assert numbers(client.receiver(queue, durable=1)) == [0, 1, 2, 3]
    links = client.receiver(f"/topic/{queue}.*"), client.receiver(f"/exchange/amq.topic/{queue}.#")
    for n, target in enumerate((f"/topic/{queue}.a", f"/exchange/amq.topic/{queue}.b", "/exchange/amq.topic")):
        assert client.sender(target).send(b"%d" % n, subject=queue + ".c") == ACCEPTED
    for link in links:
        assert numbers(link) == [0, 1, 2]
        link.detach()
    assert client.sender(f"/topic/{queue}.a").send() == RELEASED


def test_a_declared_queue_is_durable_for_a_durable_terminus_and_for_jms(connect10, name):
    client = connect10()
    for options in ({}, {"durable": 1}, {"capabilities": ["queue"]}):
        for attach in (client.sender, client.receiver):
            attach(queue := name(), **options).close()
            assert client.manage("GET", queue_address(queue))[1]["durable"] == bool(options)


def test_an_anonymous_link_declares_only_the_queues_of_jms(connect10, name):
    client, queue, jms = connect10(), name(), {"x-opt-jms-dest": byte(0)}
    sender = client.sender()
    assert sender.send(address=queue) == sender.send(address=queue_address(queue), annotations=jms) == RELEASED
    assert sender.send(address=name() + "\n", annotations=jms) == RELEASED
    sender.send_all([b"0", b"1", b"2"], address=queue, annotations=jms)
    assert numbers(client.receiver(queue_address(queue))) == [0, 1, 2]
    assert refused(sender.send, address="amq.reserved", annotations=jms).condition == DENIED


def test_a_bad_address_refuses_only_the_link(connect10, name):
    client = connect10()
    for attach in (client.sender, client.receiver):
        for address in ("/queues/", "/queues/%2", "/exchanges/amq.default/q", "/exchanges/a/b/c", "/other", "q" * 256):
            assert refused(attach, address).why == ("link", "amqp:invalid-field"), address
        for address in ("/queues/" + name(), "/amq/queue/" + name(), f"/exchange/{name()}/k"):
            assert refused(attach, address).why == ("link", "amqp:not-found"), address
    for address in ("/exchanges/amq.topic/k", "/queue"):
        assert refused(client.receiver, address).why == ("link", "amqp:invalid-field")


@pytest.mark.parametrize("role", ["sender", "receiver"])
@pytest.mark.parametrize("capabilities", [[], ["temporary-queue"]])
def test_a_dynamic_queue_is_exclusive_and_ends_with_its_link(connect10, role, capabilities):
    other = connect10()
    for end in (lambda it: it.close(), lambda it: it.detach(), lambda it: it.parent.close(),
                lambda it: it.client.drop()):
        link = getattr(connect10(), role)(dynamic=True, capabilities=capabilities)
        assert other.sender().send(address=link.address) == ACCEPTED
        for copy in (False, True):
            assert refused(other.receiver, link.address, copy=copy).condition == "amqp:resource-locked"
        end(link)
        sender = other.sender()
        eventually(lambda sender=sender, to=link.address: sender.send(address=to) == RELEASED)


def test_each_subscriber_of_a_topic_gets_its_messages_and_none_is_needed(connect10, name):
    client, topic = connect10(), name()
    publish(client, topic, 0)
    links = [client.receiver(address, **TOPIC) for address in (topic, exchange_address("amq.topic", topic))]
    publish(client, topic, 1)
    for to in (topic, name()):
        assert client.sender().send(b"2", address=to, annotations={"x-opt-jms-dest": byte(1)}) == ACCEPTED
    assert [numbers(link) for link in links] == [[1, 2]] * 2
    assert not exists(client, queue_address(topic))


def test_a_durable_subscription_stores_only_what_matches_and_survives_a_kill(start_node):  # noqa: F811
    node, odd = start_node(), {"filters": selector("n % 2 = 1")}
    client = node.amqp10(container="app")
    client.receiver("news", **DURABLE, **odd).detach()
    client.receiver("news", **TOPIC, **odd)
    publish(client, "news", 0, 1)
    node.api.kill_and_start()
    client, queue = node.amqp10(container="app"), "amqp10-subscription-app:sub"
    publish(client, "news", 2, 3)
    assert client.manage("GET", queue_address(queue))[1]["message_count"] == 2
    link = client.receiver("news", **DURABLE, **odd)
    assert numbers(link, 1) == [1]
    for topic in ("news", "other"):
        assert refused(node.amqp10(container="app").receiver, topic, **DURABLE, **odd).why == (
            "link", "amqp:resource-locked")
    # Another selector or topic starts an empty subscription.
    for topic, options, wanted in (("news", {"filters": selector("n = 4")}, [4]), ("news", {}, [4, 5]),
                                   ("other", odd, [7])):
        link.detach()
        link = client.receiver(topic, **DURABLE, **options)
        publish(client, "news", 4, 5)
        publish(client, "other", 6, 7)
        assert [int(one.body) for one in link.drain(10)] == wanted
    assert link.close().condition is None
    eventually(lambda: declared(node) == [])


def test_a_link_without_a_source_finds_a_subscription_and_closing_it_unsubscribes(connect10, name):
    container, topic = name() + "/" * 200, name()
    connect10(container=container).receiver(topic, **DURABLE, filters=selector("n = 1")).detach()
    raw = connect10.raw().connect(container_id=container)
    source = raw.attach_receiver(None, name="sub", source=None).source
    assert (source.address, source.filter["jms-selector"].value) == (exchange_address("amq.topic", topic), "n = 1")
    assert raw.send("detach", handle=0, closed=True).ended().why == ("link", None)
    assert raw.attach_receiver(None, name="sub", source=None).source is None
    assert raw.ended().why == ("link", "amqp:not-found")


@pytest.mark.parametrize("options", [TOPIC, DURABLE])
def test_consumers_share_a_subscription_until_the_last_one_closes(connect10, name, options):
    topic, shared = name(), options | {"capabilities": ["topic", "shared", "global"]}
    first, second = (connect10().receiver(topic, **shared | {"name": f"{topic}|global{n}"}) for n in range(2))
    publish(first.client, topic, 1, 2, 3)
    assert numbers(first, 1) == [1]
    assert refused(first.client.receiver, name(), **shared | {"name": topic}).condition == "amqp:resource-locked"
    assert first.close().condition == ("amqp:resource-locked" if options is DURABLE else None)
    assert numbers(second, 1) == [2]
    assert second.close().condition is None
    assert first.client.sender("/topic/" + topic).send() == RELEASED


def test_no_user_gets_more_from_a_subscription_than_its_permissions_allow(start_node, connect10):  # noqa: F811
    node, filtered = start_node(), DURABLE | {"filters": selector("n > 0")}
    owner = node.amqp10(container="app")
    owner.receiver("secret", **filtered).detach()
    publish(owner, "secret", 1)
    node.api.add_user("no-queue", rights={"configure": ".*", "write": ".*", "read": r"^amq\.topic$"})
    node.api.add_user("no-topic", rights={"configure": "", "write": ".*", "read": ".*"})
    node.api("PUT", "topic-permissions/%2F/no-topic", {"exchange": "amq.topic", "write": "", "read": "^open$"})
    for user in ("no-queue", "no-topic"):
        client = node.amqp10(user, password="s3cret", container="app")
        for topic in ("secret", "open"):
            assert refused(client.receiver, topic, **filtered).condition == DENIED
        assert refused(client.receiver, "secret", **TOPIC, filters=selector("TRUE")).condition == DENIED
        assert refused(client.receiver, dynamic=True).condition == DENIED
        raw = connect10.raw(node.daemon.address).connect(user, "s3cret", container_id="app")
        assert raw.send("attach", name="sub", handle=0, role=True).ended().condition == DENIED
    link = owner.receiver("secret", **filtered)
    assert numbers(link) == [1]
    eventually(lambda: declared(node) == ["amqp10-subscription-app:sub"])
    node.api("PUT", "topic-permissions/%2F/guest", {"exchange": "amq.topic", "write": "", "read": "^open$"})
    assert link.ended().condition == DENIED


def test_every_step_waits_for_the_auth_service(start_node):  # noqa: F811
    with auth_mocks.serve(lambda *_: "allow") as service:
        node = start_node(auth=service.as_auth_service())
        client, one = node.amqp10("outsider"), {"filters": selector("n = 1")}
        assert client.sender().send(address="new", annotations={"x-opt-jms-dest": byte(0)}) == ACCEPTED
        links = [client.receiver("news", **options, **one) for options in (TOPIC, DURABLE, {})]
        links.append(client.receiver(dynamic=True))
        publish(client, "news", 1, 2)
        client.sender("news").send(b"1", properties={"n": 1})
        client.sender(links[-1].address).send(b"1")
        for link in [client.receiver("news", copy=True), *links]:
            assert numbers(link) == [1]
            assert link.close().condition is None
        eventually(lambda: declared(node) == [])


def test_a_browser_shows_a_paged_queue_in_order_and_changes_nothing(start_node):  # noqa: F811
    node = start_node(limits={"paging_budget": "1MiB"})
    client = node.amqp10()
    client.manage("PUT", "/queues/q", {"arguments": {"x-max-priority": 2}})
    sender = client.sender("/queues/q")
    sent = [sender.post(b"%d" % n + b" " * 4000, priority=n % 3, properties={"n": n}) for n in range(900)]
    assert {one.outcome() for one in sent} == {ACCEPTED}
    eventually(lambda: node.api("GET", "queues/%2F/q")["messages_paged_out"] > 0)
    order = sorted(range(900), key=lambda n: -(n % 3))
    link = client.receiver("q", copy=True)
    assert numbers(link, 1) + numbers(link, 350) + numbers(link) == order
    assert numbers(link) == []
    narrow = node.amqp10(max_frame_size=2048).session(capacity=32768)
    link = narrow.receiver("q", copy=True, settled=True, filters=selector("n % 50 = 49"))
    assert numbers(link) == [n for n in order if n % 50 == 49]
    assert client.manage("GET", "/queues/q")[1]["consumer_count"] == 0
    got = client.receiver("q").drain(1000)
    assert [(int(one.body), one.message.first_acquirer) for one in got] == [(n, True) for n in order]

    node.api.add_user("reader")
    reader = node.amqp10("reader", password="s3cret")
    link = reader.receiver("q", copy=True)
    node.api("PUT", "permissions/%2F/reader", {"configure": "", "write": "", "read": ""})
    assert refused(eventually, lambda: link.drain(1)).condition == DENIED
    link = client.receiver("q", copy=True)
    node.api("DELETE", "queues/%2F/q")
    assert refused(link.drain, 1).condition == "amqp:resource-deleted"


def test_an_outcome_for_a_browsed_message_settles_nothing_else(connect10, name):
    client, queue = connect10(), name()
    client.sender(queue).send_all([b"0", b"1", b"2"])
    consumer, browser = client.receiver(queue, 1), client.receiver(queue, copy=True)
    consumer.receive()
    shown = browser.drain(5)
    consumer.flow(1).receive()
    assert [one.reject().body for one in shown] == [b"1", b"2"]
    consumer.close()
    assert numbers(client.receiver(queue)) == [0, 1, 2]
    unknown = composite("source", address=queue, distribution_mode="sideways")
    assert connect10.raw().connect().attach_receiver(None, source=unknown).source is None
