"""Publisher links of AMQP 1.0: outcomes, transfers in several frames, credit, alarms and rate limits."""
import time

import pytest
from all_protocols import configuration, start_node  # noqa: F401
from amqp10_wire import (ACCEPTED, REJECTED, RELEASED, composite, encode, exchange_address, frame, message,
                         queue_address, refused, section)
from auth_mocks import serve
from limit_tools import keep
from management import EVERYTHING, eventually

# ruff: noqa: F811

FULL_DISK = {"disk_free_limit": "4000000TiB"}


def publisher(raw, queue, **fields):
    raw.attach_sender(queue_address(queue), **fields)
    raw.expect("flow")
    return raw


def transfers(ids, payload, **fields):
    return b"".join(frame(encode(composite("transfer", handle=0, delivery_id=number, delivery_tag=b"", **fields)) +
                          payload) for number in ids)


def outcomes(raw, count):
    found = {}
    while len(found) < count:
        got = raw.expect("disposition")
        ids = range(got.first, (got.first if got.last is None else got.last) + 1)
        assert got.settled and ids and not found.keys() & ids
        found |= dict.fromkeys(ids, got.state.kind)
    return found


def test_ids_and_counts_wrap_around(connect10, channel, name):
    start = 2**32 - 3
    raw = connect10.raw().login()
    raw.open(), raw.begin(next_outgoing_id=start)
    publisher(raw, keep(channel, name()), initial_delivery_count=start)
    ids = [(start + number) % 2**32 for number in range(8)]
    assert outcomes(raw.write(transfers(ids, message(durable=True))), 8) == dict.fromkeys(ids, ACCEPTED)
    state = raw.flow(handle=0, delivery_count=7, echo=True).expect("flow")
    assert (state.next_incoming_id, state.delivery_count, state.link_credit) == (5, 7, 246)


def test_each_message_of_an_anonymous_link_gets_its_own_outcome(connect10, channel, name):
    queue, full, exchange = keep(channel, name()), name(), name()
    channel.call("queue.declare", queue=full, arguments={"x-max-length": 0, "x-overflow": "reject-publish"})
    channel.exchange(exchange, "fanout"), channel.bind(full, exchange)
    cases = [(queue_address(queue), ACCEPTED), ("/queues/none", RELEASED), (None, REJECTED),
             ("/exchanges/none", REJECTED), (queue_address(queue), ACCEPTED), (exchange_address(exchange), REJECTED)]
    link = connect10().sender()
    sent = [link.post(address=address, durable=True) for address, _ in cases * 50]
    assert [one.outcome() for one in sent] == [outcome for _, outcome in cases * 50]
    assert sent[-1].error.info == {"queue": full, "reason": "maxlen"}


@pytest.mark.parametrize(("kind", "fields"), [("detach", {"handle": 0}), ("end", {}), ("close", {})])
def test_outcomes_come_before_the_answer_to_a_farewell(connect10, channel, name, kind, fields):
    raw = publisher(connect10.raw().connect(), keep(channel, name()))
    raw.write(transfers(range(20), message(durable=True)) + frame(encode(composite(kind, **fields))))
    assert outcomes(raw, 20) == dict.fromkeys(range(20), ACCEPTED)
    assert raw.expect(kind).error is None


def test_frames_of_two_links_interleave_and_an_aborted_message_is_dropped(connect10, channel, name):
    queue, one, two = keep(channel, name()), message(b"one"), message(b"two")
    raw = publisher(publisher(connect10.raw().connect(), queue), queue, handle=1)
    raw.transfer(message(b"aborted"), more=True)
    raw.send("transfer", handle=0, aborted=True, more=True)
    ids = raw.transfer(one[:5], more=True), raw.transfer(two[:1], handle=1, more=True)
    raw.send("transfer", 0, one[5:], handle=0, more=True).send("transfer", 0, two[1:], handle=1)
    assert outcomes(raw.send("transfer", handle=0), 2) == dict.fromkeys(ids, ACCEPTED)
    assert [got.body for got in channel.empty(queue)] == [b"two", b"one"]


@pytest.mark.parametrize(("fields", "condition"), [
    ({"message_format": 1}, "amqp:not-implemented"),
    ({"resume": True}, "amqp:not-implemented"),
    ({"rcv_settle_mode": 1}, "amqp:not-implemented"),
    ({"state": composite("transactional_state", txn_id=b"t")}, "amqp:transaction:unknown-id"),
    ({"delivery_id": None}, "amqp:invalid-field"),
    ({"more": True}, "amqp:invalid-field"),
    ({"payload": section("header", [])}, "amqp:decode-error"),
    ({"payload": message(user_id=b"other")}, "amqp:unauthorized-access"),
])
def test_a_bad_transfer_detaches_its_link_and_no_later_message_passes(connect10, channel, name, fields, condition):
    queue = keep(channel, name())
    raw = publisher(connect10.raw().connect(), queue)
    raw.transfer(**{"payload": message()} | fields), raw.transfer(message())
    assert raw.ended().why == ("link", condition)
    assert raw.send("end").expect("end").error is None
    assert channel.ready(queue) == 0


def test_a_deleted_queue_or_exchange_detaches_the_link(connect10, channel, name):
    client, queue, exchange = connect10(), keep(channel, name()), name()
    channel.exchange(exchange)
    busy, idle, unused = (client.sender(queue_address(queue)) for _ in range(3))
    routed = client.sender(exchange_address(exchange))
    assert [busy.send(), idle.send()] == [ACCEPTED] * 2
    channel.call("queue.delete", queue=queue), channel.call("exchange.delete", exchange=exchange)
    assert refused(busy.send).why == idle.ended().why == ("link", "amqp:resource-deleted")
    assert [unused.send(), routed.send()] == [RELEASED] * 2
    assert routed.ended().why == ("link", "amqp:not-found")


def test_incomplete_messages_are_bounded_and_settled_losses_are_counted(start_node, connect10):
    node = start_node(limits={"max_message_size": 100_000})
    queue = keep(node.amqp(), "q")
    with publisher(connect10.raw(node.daemon.address).connect(), queue) as raw:
        raw.transfer(bytes(100_000), more=True, settled=True)
        raw.send("transfer", 0, b"x", handle=0, more=True)
        assert raw.ended().why == ("session", "amqp:link:message-size-exceeded")
        raw.send("transfer", handle=0).transfer(message(), settled=True)
        eventually(lambda: sum(value for key, value in node.api.metrics().items() if "leveret_discards" in key) == 2)
        raw.send("end").begin()
        for handle in range(2**24 // 100_000 + 1):
            raw.attach_sender(queue_address(queue), handle)
            raw.transfer(bytes(100_000), handle, more=True)
        assert raw.ended().why == ("link", "amqp:resource-limit-exceeded")


def test_an_alarm_takes_credit_back_while_consumers_and_management_go_on(start_node, connect10):
    node = start_node()
    channel, client = node.amqp(), node.amqp10()
    link = client.sender(queue_address(keep(channel, "q")))
    assert link.send(b"before") == ACCEPTED
    with publisher(connect10.raw(node.daemon.address).connect(), keep(channel, "late")) as raw:
        node.daemon.reload(configuration(limits=FULL_DISK), "configuration reloaded")
        link.wait(lambda: link.credit == 0)
        assert client.receiver("/queues/q", 1).bodies(1) == [b"before"]
        assert client.manage("DELETE", "/queues/q/messages")[0] == 200
        eventually(lambda: sum(row["state"] == "blocked" for row in node.api("GET", "connections")) == 2)

        # These were on their way, so they must not hold up the frames behind them.
        assert raw.expect("flow").link_credit == 0
        outcomes(raw.write(transfers(range(20), message(bytes(100_000)))), 20)
        raw.attach_sender("/queues/late", handle=1)
        raw.transfer(message(), handle=1)
        assert raw.ended().why == ("link", "amqp:link:transfer-limit-exceeded")

        # A client that ignores the flow gets one more grant, and is then no longer read.
        outcomes(raw.write(transfers(range(20, 520), message())), 492)
        assert channel.ready("late") == 512
        node.daemon.reload(configuration(), "configuration reloaded")
        assert outcomes(raw, 8) == dict.fromkeys(range(512, 520), ACCEPTED)
    assert link.send(b"after") == ACCEPTED


def test_a_rate_limit_withholds_credit_while_consumers_go_on(start_node):
    limits = {"bytes": {"max_publish_bytes_rate": 100}, "messages": {"max_publish_rate": 200}}
    node = start_node(users=[{"name": user, "password": "guest", "limits": limits[user]} for user in limits],
                      permissions=[{"user": user, "vhost": "/"} | EVERYTHING for user in limits])
    client = node.amqp10("bytes")
    link = client.sender("q")
    assert link.send(bytes(100_000)) == ACCEPTED
    assert client.receiver("q", 1).bodies(1) == [bytes(100_000)]
    assert link.credit == 0

    links, began = [node.amqp10("messages").sender("q") for _ in range(2)], time.monotonic()
    for link in links * 40:
        assert link.send() == ACCEPTED
    assert time.monotonic() - began > 0.15


def test_while_the_auth_service_fails_an_unsettled_message_is_rejected_and_a_settled_one_waits(start_node):
    with serve(lambda path, _: None if path.startswith("/resource") else "allow") as service:
        node = start_node(auth=service.as_auth_service())
        channel, link = node.amqp(), node.amqp10("outsider").sender(settled=None)
        address, body = queue_address(keep(channel, "q")), bytes(range(256)) * 1000
        assert link.send(address=address) == REJECTED
        asked = len(service.requests)
        link.post(body, address=address, settled=True)
        eventually(lambda: len(service.requests) > asked)
        service.answer = lambda *_: "allow"
        assert channel.get_soon("q", timeout=60).body == body


def test_a_blocked_publisher_that_has_left_frees_its_client_id(start_node, connect10):
    node, sole = start_node(), ["sole-connection-for-container"]
    channel = node.amqp()
    raw = connect10.raw(node.daemon.address).connect(container_id="app", desired_capabilities=sole)
    publisher(raw, keep(channel, "q"), snd_settle_mode=1)
    node.daemon.reload(configuration(limits=FULL_DISK), "configuration reloaded")
    assert raw.expect("flow").link_credit == 0
    raw.write(transfers(range(520), message(), settled=True))
    channel.await_ready("q", 512)
    assert refused(node.amqp10, container="app", capabilities=sole).condition == "amqp:invalid-field"
    raw.close()
    # Any other blocked connection would stay for 60 seconds.
    node.daemon.wait_log("the client has gone", timeout=30)
    assert node.amqp10(container="app", capabilities=sole).receiver("/queues/q", 1).bodies(1) == [b""]
