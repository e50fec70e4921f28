"""Sessions of AMQP 1.0: windows, delivery IDs, errors, and frames in any order."""
import random

import pytest
from amqp10_wire import ACCEPTED, OUTCOMES, bare, composite, encode, frame, message, queue_address, sections
from limit_tools import keep


def filled(connect10, channel, name, bodies):
    queue = keep(channel, name())
    connect10().sender(queue_address(queue)).send_all(bodies)
    return queue


def consume(raw, queue, handle=0, credit=100, window=0):
    raw.attach_receiver(queue_address(queue), handle)
    raw.flow(handle=handle, delivery_count=0, link_credit=credit, incoming_window=window)


@pytest.mark.parametrize(("frame_size", "body_size"), [(512, 1500), (20_000, 50_000)])
def test_a_message_passes_a_window_of_one_frame(connect10, channel, name, frame_size, body_size):
    bodies = [random.Random(seed).randbytes(body_size) for seed in range(3)]
    raw = connect10.raw().connect(max_frame_size=frame_size)
    consume(raw, filled(connect10, channel, name, bodies))
    for number, body in enumerate(bodies):
        parts = []
        while not parts or parts[-1].more:
            assert raw.flow(incoming_window=0, echo=True).read().kind == "flow"
            parts.append(raw.flow(incoming_window=1).expect("transfer"))
        assert parts[0].delivery_id == number and max(part.size for part in parts) <= frame_size
        assert bare(b"".join(part.payload for part in parts)) == bare(message(body))


def test_a_closed_window_leaves_the_backlog_in_its_queue(connect10, channel, name):
    queue = filled(connect10, channel, name, [b"x"] * 20)
    raw = connect10.raw().connect()
    consume(raw, queue, window=2)
    raw.expect("transfer"), raw.expect("transfer")
    assert channel.ready(queue) >= 17
    raw.flow(handle=0, delivery_count=2, link_credit=100, drain=True, incoming_window=0).flow()
    assert [raw.read().kind for _ in range(19)] == ["transfer"] * 18 + ["flow"]


def test_ids_have_no_gap_after_a_link_has_left_with_a_waiting_message(connect10, channel, name):
    staying, leaving = (filled(connect10, channel, name, bodies) for bodies in ([b"0", b"1", b"2", b"3"], [b"x"]))
    raw = connect10.raw().connect()
    consume(raw, staying, credit=2, window=2)
    first_ids = [raw.expect("transfer").delivery_id for _ in range(2)]
    consume(raw, leaving, handle=1)
    channel.await_ready(leaving, 0, timeout=60)
    raw.send("detach", handle=1, closed=True).expect("detach")
    assert not channel.get(leaving).redelivered
    raw.flow(handle=0, delivery_count=2, link_credit=2)
    assert first_ids + [raw.expect("transfer").delivery_id for _ in range(2)] == [0, 1, 2, 3]
    raw.settle(1, 2).settle(4, 1 << 30).settle(2**32 - 9, 2**32 - 1).send("end").expect("end")
    assert [got.body for got in channel.empty(staying)] == [b"0", b"3"]


def test_an_outcome_that_the_client_has_not_settled_is_settled_by_the_broker(connect10, channel, name):
    queue = filled(connect10, channel, name, [b"x"])
    raw = connect10.raw().connect()
    consume(raw, queue, window=9)
    assert sections(raw.expect("transfer").payload)[-1][0] == "data"
    raw.send("disposition", role=True, first=0, state=composite("received", section_number=0, section_offset=0))
    answer = raw.send("disposition", role=True, first=2**32 - 1, last=0, state=composite(ACCEPTED)).read()
    assert (answer.role, answer.settled, answer.state.kind) == (False, True, ACCEPTED)
    raw.send("close").expect("close")
    assert channel.ready(queue) == 0


@pytest.mark.parametrize(("mistake", "condition"), [
    (lambda raw: raw.send("attach", name="l", handle=0, role=False), "amqp:session:handle-in-use"),
    (lambda raw: raw.send("attach", name="l" * 4097, handle=1, role=False), "amqp:invalid-field"),
    (lambda raw: raw.flow(handle=9), "amqp:session:unattached-handle"),
    (lambda raw: raw.transfer(message(), handle=9), "amqp:session:unattached-handle"),
    (lambda raw: raw.transfer(message()), "amqp:illegal-state"),
    (lambda raw: raw.flow(next_incoming_id=5), "amqp:session:window-violation"),
    (lambda raw: raw.settle(5, 4), "amqp:invalid-field"),
])
def test_a_mistake_ends_only_the_session_and_requeues_first(connect10, channel, name, mistake, condition):
    queue = filled(connect10, channel, name, [b"x"])
    raw = connect10.raw().connect()
    consume(raw, queue, window=9)
    raw.expect("transfer")
    mistake(raw)
    assert raw.ended().why == ("session", condition)
    assert channel.ready(queue) == 1
    raw.settle(0).send("detach", handle=0).send("end").begin()
    consume(raw, queue, window=9)
    assert raw.expect("transfer").delivery_id == 0


@pytest.mark.parametrize("fields", [
    {"rcv_settle_mode": 1}, {"unsettled": {b"tag": None}},
], ids=["settle mode second", "link recovery"])
def test_a_missing_feature_refuses_the_link(connect10, fields):
    raw = connect10.raw().connect()
    assert raw.attach_sender("/exchanges/amq.fanout", **fields).target is None
    assert raw.ended().why == ("link", "amqp:not-implemented")
    # Go's client sends a flow before it has seen the refusal.
    raw.flow(handle=0, link_credit=1).send("detach", handle=0, closed=True)
    assert raw.attach_sender("/exchanges/amq.fanout").target is not None


class RandomPeer:
    """Writes frames without reading. They are well-formed, and mostly fit the state that it believes to have."""

    def __init__(self, seed, addresses):
        self.random, self.addresses, self.sessions, self.begun = random.Random(seed), addresses, {}, 0

    def sometimes(self, chance=0.2):
        return self.random.random() < chance

    def next_frame(self):
        channel = self.random.randrange(2)
        value, payload = self.step(channel)
        return frame(encode(value) + payload, channel)

    def step(self, channel):
        pick = self.random.choice
        window = {"next_outgoing_id": 0, "outgoing_window": 9, "incoming_window": pick([0, 1, 5, 20, 1000])}
        if channel not in self.sessions:
            self.sessions[channel] = {}
            self.begun += 1
            return composite("begin", **window), b""
        links, handle = self.sessions[channel], self.random.randrange(4)
        if self.sometimes(0.03):
            del self.sessions[channel]
            return composite("end"), b""
        if (handle not in links) != self.sometimes(0.02):
            links[handle] = self.sometimes(0.5)
            node = {"dynamic": True} if self.sometimes(0.1) else {"address": pick(self.addresses)}
            source = composite("source", distribution_mode="copy" if self.sometimes(0.1) else None, **node)
            return composite("attach", name="l", handle=handle, role=links[handle], snd_settle_mode=pick([0, 0, 1]),
                             source=source, target=composite("target", **node)), b""
        if self.sometimes(0.1):
            links.pop(handle, None)
            return composite("detach", handle=handle, closed=self.sometimes(0.5)), b""
        if self.sometimes():
            first = self.random.randrange(6)
            return composite("disposition", role=True, first=first, last=first + pick([0, 2, 1 << 30]),
                             settled=self.sometimes(0.8), state=composite(pick(list(OUTCOMES)))), b""
        if links.get(handle) or self.sometimes(0.1):
            return composite("flow", handle=handle, link_credit=pick([0, 3, 50, 2**32 - 1]), drain=self.sometimes(),
                             echo=self.sometimes(), **window), b""
        payload = message(bytes(pick([1, 700])), durable=self.sometimes(), address=pick(self.addresses),
                          id="i", subject="GET", reply_to="$me")
        return composite("transfer", handle=handle, delivery_id=pick([0, 1, 2**32 - 1]), delivery_tag=b"",
                         settled=self.sometimes(), more=self.sometimes(0.05), aborted=self.sometimes(0.05)), payload


def check_answers(raw):
    """Reads up to the close. Each frame must be legal in the state that the earlier ones have made."""
    links, next_ids, unfinished, begun = {}, {}, set(), 0
    while (got := raw.read()).kind != "close":
        if got.kind == "empty":
            continue
        assert got.size <= 512 and (got.channel in links) != (got.kind == "begin"), got
        if (handle := getattr(got, "handle", None)) is not None:
            assert (handle in links[got.channel]) != (got.kind == "attach"), got
        link = got.channel, handle
        if got.kind == "begin":
            links[got.channel], next_ids[got.channel], begun = set(), 0, begun + 1
        elif got.kind == "end":
            del links[got.channel]
        elif got.kind == "attach":
            links[got.channel].add(handle), unfinished.discard(link)
        elif got.kind == "detach":
            links[got.channel].remove(handle)
        elif got.kind == "transfer":
            next_ids[got.channel] += link not in unfinished
            assert got.delivery_id == next_ids[got.channel] - 1
            (unfinished.add if got.more else unfinished.discard)(link)
    assert got.error is None
    return begun


@pytest.mark.parametrize("seed", range(4))
def test_random_frames_get_legal_answers_and_leave_no_consumer_behind(connect10, channel, name, seed):
    queues = [filled(connect10, channel, name, [bytes(700)] * 5) for _ in range(3)]
    peer = RandomPeer(seed, [*map(queue_address, queues * 2), "/management", "/queues/none", None])
    raw = connect10.raw().login()
    raw.open(max_frame_size=512)
    for step in range(25):
        raw.write(b"".join(peer.next_frame() for _ in range(12)))
        if step == 12:
            channel.call("queue.delete", queue=queues.pop())
    assert check_answers(raw.send("close")) == peer.begun
    assert [channel.call("queue.declare", queue=queue, passive=True).consumer_count for queue in queues] == [0, 0]
