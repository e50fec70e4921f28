"""The ledger finds each kind of broken promise, and none where nothing is broken."""
from collections import Counter

import payload
import pytest
from ledger import Ledger, Queue

FAN = ("a", "b", "c")


@pytest.fixture
def ledger():
    return Ledger([Queue("q"), *(Queue(name) for name in FAN), Queue("dead"), Queue("rejecting", dead="dead"),
                   Queue("expired"), Queue("expiring", dead="expired", expires=True),
                   Queue("priority", priorities=3), Queue("bounded", drops=True)])


@pytest.fixture
def publish(ledger):
    """Publish messages of one publisher; returns their keys."""
    base, sent = ledger.new_publisher(), [0]

    def send(count, *route, confirm=True):
        keys = []
        for _ in range(count):
            sent[0] += 1
            keys.append(base + sent[0])
            ledger.sending(keys[-1], route or ("q",))
        if confirm:
            ledger.confirmed(keys)
        return keys
    return send


def deliver(ledger, queue, keys, redelivered=False, order=None, drain=False):
    order = {} if order is None else order
    for key in keys:
        ledger.delivered(queue, payload.make_body(key, 40), redelivered, order, drain)


def consume(ledger, queue, keys, when=0.0, answer=True):
    deliver(ledger, queue, keys)
    ledger.acking(queue, keys)
    if answer:
        ledger.answered(queue, keys, when)


def drain(ledger, contents, redelivered=(), cut=None):
    """Crash, and find these keys in these queues."""
    ledger.crashed(cut or 0.0, cut)
    for queue, keys in contents.items():
        order = {}
        for key in keys:
            ledger.delivered(queue, payload.make_body(key, 40), key in redelivered, order, drain=True)
            ledger.acking(queue, [key])
    ledger.judge(ledger.queues)


def found(ledger, **expected):
    assert ledger.violations.counts == Counter(expected), ledger.violations.details


@pytest.mark.parametrize("size", [16, 17, 255, 65536, 1 << 20])
def test_a_body_names_its_message_and_any_changed_bit_shows(size):
    body = payload.make_body(5 << 32 | 77, size)
    assert len(body) == size and payload.read_key(body) == 5 << 32 | 77
    for place in {0, size // 2, size - 1}:
        assert payload.read_key(body[:place] + bytes([body[place] ^ 4]) + body[place + 1:]) is None
    assert payload.read_key(body[:-1]) is None


def test_all_confirmed_messages_came_back(ledger, publish):
    keys = publish(10)
    drain(ledger, {"q": keys})
    found(ledger)


def test_a_confirmed_message_is_lost(ledger, publish):
    keys = publish(10)
    drain(ledger, {"q": keys[:4] + keys[5:]})
    found(ledger, lost=1)


def test_an_unconfirmed_message_may_be_there_or_not(ledger, publish):
    keys = publish(10, confirm=False)
    drain(ledger, {"q": keys[:5]})
    found(ledger)


def test_a_message_comes_twice_in_one_drain(ledger, publish):
    keys = publish(3)
    drain(ledger, {"q": [*keys, keys[1]]})
    found(ledger, duplicated=1)


def test_a_message_comes_twice_without_a_crash(ledger, publish):
    keys = publish(1)
    deliver(ledger, "q", keys)
    deliver(ledger, "q", keys, redelivered=True)
    found(ledger, duplicated=1)


def test_a_requeued_message_may_come_again_in_any_place(ledger, publish):
    keys = publish(3)
    deliver(ledger, "q", keys)
    ledger.requeueing("q", keys[:1])
    deliver(ledger, "q", keys[:1], redelivered=True)
    drain(ledger, {"q": [keys[1], keys[2], keys[0]]}, redelivered=keys)
    found(ledger)


def test_messages_come_out_of_order(ledger, publish):
    keys = publish(3)
    drain(ledger, {"q": [keys[0], keys[2], keys[1]]})
    found(ledger, reordered=1)


def test_messages_come_out_of_order_without_a_crash(ledger, publish):
    keys = publish(3)
    deliver(ledger, "q", [keys[1], keys[0]])
    found(ledger, reordered=1)


def test_priorities_are_lanes_of_their_own(ledger, publish):
    keys = publish(7, "priority")
    drain(ledger, {"priority": [keys[1], keys[4], keys[0], keys[3], keys[6], keys[5], keys[2]]})
    found(ledger, reordered=1)


def test_a_body_is_corrupt(ledger, publish):
    key, = publish(1, confirm=False)
    body = bytearray(payload.make_body(key, 40))
    body[20] ^= 1
    ledger.delivered("q", bytes(body), False, {})
    found(ledger, corrupt=1)


def test_a_message_was_never_sent(ledger, publish):
    key, = publish(1)
    drain(ledger, {"q": [key, key + 1]})
    found(ledger, ghost=1)


def test_a_message_is_in_a_queue_it_was_not_sent_to(ledger, publish):
    key, = publish(1)
    drain(ledger, {"q": [key], "a": [key]})
    found(ledger, ghost=1)


@pytest.mark.parametrize("rolled_back", [False, True])
def test_a_message_without_a_commit_appears(ledger, rolled_back):
    key = ledger.new_publisher() + 1
    ledger.opening(key, ("q",))
    if rolled_back:
        ledger.undone([key])
    drain(ledger, {"q": [key]})
    found(ledger, ghost=1)


def test_a_settled_message_comes_back(ledger, publish):
    keys = publish(3)
    consume(ledger, "q", keys[:2])
    drain(ledger, {"q": keys[1:]}, redelivered=keys)
    found(ledger, resurrected=1)


def test_an_ack_without_an_answer_may_be_undone(ledger, publish):
    keys = publish(3)
    consume(ledger, "q", keys[:2], answer=False)
    drain(ledger, {"q": keys[1:]}, redelivered=keys)
    found(ledger)


@pytest.mark.parametrize("answered, certain, resurrected", [(9.97, False, 0), (9.94, False, 1), (9.99, True, 1)])
def test_a_power_cut_may_undo_only_young_plain_acks(ledger, publish, answered, certain, resurrected):
    keys = publish(1)
    deliver(ledger, "q", keys)
    ledger.acking("q", keys)
    ledger.answered("q", keys, answered, certain)
    drain(ledger, {"q": keys}, redelivered=keys, cut=10.0)
    found(ledger, **({"resurrected": 1} if resurrected else {}))


def test_what_a_drain_settled_does_not_come_back_after_the_next_crash(ledger, publish):
    keys = publish(2)
    drain(ledger, {"q": keys})
    ledger.answered("q", keys, 1.0)
    drain(ledger, {"q": keys[:1]}, redelivered=keys)
    found(ledger, resurrected=1)


def test_a_redelivered_flag_is_lost(ledger, publish):
    keys = publish(3)
    deliver(ledger, "q", keys[:2])
    drain(ledger, {"q": keys}, redelivered=keys[:1])
    found(ledger, unflagged=1)


def test_a_redelivered_flag_too_many_is_allowed(ledger, publish):
    keys = publish(3)
    drain(ledger, {"q": keys}, redelivered=keys)
    found(ledger)


def test_a_fan_out_is_in_some_queues_only(ledger, publish):
    key, other = publish(2, *FAN, confirm=False)
    drain(ledger, {"a": [key, other], "b": [key, other], "c": [other]})
    found(ledger, **{"half fan-outs": 1})


def test_a_consumed_copy_does_not_make_a_fan_out_half(ledger, publish):
    key, = publish(1, *FAN, confirm=False)
    consume(ledger, "a", [key])
    drain(ledger, {"b": [key], "c": [key]})
    found(ledger)


def test_a_confirmed_fan_out_lost_a_copy(ledger, publish):
    key, = publish(1, *FAN)
    drain(ledger, {"a": [key], "b": [key]})
    found(ledger, lost=1)


@pytest.mark.parametrize("place, lost", [("dead", 0), ("rejecting", 0), (None, 1)])
def test_a_rejected_message_is_in_source_or_target(ledger, publish, place, lost):
    keys = publish(1, "rejecting")
    deliver(ledger, "rejecting", keys)
    ledger.rejecting("rejecting", keys)
    drain(ledger, {place: keys} if place else {}, redelivered=keys)
    found(ledger, **({"lost": 1} if lost else {}))


def test_a_settled_reject_is_undone(ledger, publish):
    keys = publish(1, "rejecting")
    deliver(ledger, "rejecting", keys)
    ledger.rejecting("rejecting", keys)
    ledger.answered("rejecting", keys, 0.0)
    drain(ledger, {"rejecting": keys}, redelivered=keys)
    found(ledger, resurrected=1)


def test_a_message_is_dead_without_a_reject(ledger, publish):
    key, = publish(1, "rejecting")
    drain(ledger, {"dead": [key]})
    found(ledger, ghost=1)


@pytest.mark.parametrize("place, lost", [("expired", 0), ("expiring", 0), (None, 1)])
def test_an_expired_message_is_in_source_or_target(ledger, publish, place, lost):
    keys = publish(1, "expiring")
    drain(ledger, {place: keys} if place else {})
    found(ledger, **({"lost": 1} if lost else {}))


def test_a_dead_letter_that_is_in_both_is_counted_but_allowed(ledger, publish):
    keys = publish(1, "expiring")
    drain(ledger, {"expiring": keys, "expired": [*keys, *keys]})
    found(ledger)
    assert ledger.facts["dead twice"] == 1


def test_a_bounded_queue_may_drop(ledger, publish):
    keys = publish(3, "bounded")
    drain(ledger, {"bounded": keys[2:]})
    found(ledger)


@pytest.mark.parametrize("answered", [False, True])
def test_purged_messages_come_back_only_without_an_answer(ledger, publish, answered):
    keys = publish(2)
    purged = ledger.emptying("q")
    assert sorted(purged) == keys
    if answered:
        ledger.answered("q", purged, 0.0, certain=True)
    drain(ledger, {"q": keys[:1]})
    found(ledger, **({"resurrected": 1} if answered else {}))


def test_a_backlog_that_was_left_is_looked_for_in_the_next_drain(ledger, publish):
    keys = publish(3)
    ledger.crashed(0.0)
    deliver(ledger, "q", keys[:2], drain=True)
    ledger.acking("q", keys[:1])
    ledger.answered("q", keys[:1], 0.0)
    ledger.requeueing("q", keys[1:2])
    drain(ledger, {"q": keys[1:2]}, redelivered=keys)
    found(ledger, lost=1)


@pytest.mark.parametrize(("drops", "shared", "duplicated"), [(True, True, 0), (True, False, 2), (False, True, 2)])
def test_what_is_held_passes_to_another_consumer_only_if_clients_drop(ledger, publish, drops, shared, duplicated):
    ledger.drops_clients, ledger.queues["q"].shared = drops, shared
    keys = publish(2)
    deliver(ledger, "q", keys)
    ledger.acking("q", keys[:1])
    deliver(ledger, "q", keys, redelivered=True)
    assert ledger.violations.counts["duplicated"] == duplicated


def test_a_settled_message_must_not_return_to_a_shared_queue_either(ledger, publish):
    ledger.drops_clients = ledger.queues["q"].shared = True
    keys = publish(1)
    consume(ledger, "q", keys)
    ledger.crashed(1.0)
    deliver(ledger, "q", keys, redelivered=True)
    found(ledger, resurrected=1)


def test_a_first_delivery_that_a_dropped_consumer_reads_late_undoes_no_acknowledgement(ledger, publish):
    keys = publish(1)
    ledger.ending = True
    deliver(ledger, "q", keys, redelivered=True)
    ledger.acking("q", keys)
    deliver(ledger, "q", keys)
    drain(ledger, {})
    found(ledger)


@pytest.mark.parametrize(("returned", "published", "expected"), [
    (2, 0, []), (0, 2, []), (2, 2, ["split commits"]), (1, 0, ["split commits"]), (0, 1, ["lost"]), (0, 0, ["lost"])])
def test_an_unanswered_commit_holds_completely_or_not_at_all(ledger, publish, returned, published, expected):
    jobs, results = publish(2), publish(2, "a", confirm=False)
    deliver(ledger, "q", jobs)
    ledger.committing("q", jobs, dict.fromkeys(results, ("a",)))
    ledger.crashed(1.0)
    deliver(ledger, "q", jobs[:returned], redelivered=True, drain=True)
    deliver(ledger, "a", results[:published], drain=True)
    ledger.judge(["q", "a"])
    assert list(ledger.violations.counts) == expected
