"""When a duplicate is confirmed, its original is stored, whichever event loops the two have passed."""
import pytest

ROUNDS = 200


@pytest.mark.parametrize("loops", [1, 4])
def test_a_confirmed_duplicate_has_its_original_after_a_crash(start_daemon, connect, monkeypatch, loops):
    monkeypatch.setenv("LEVERET_LOOPS", str(loops))
    daemon = start_daemon("")
    first, second = (connect(daemon.address).channel() for _ in range(2))
    first.exchange("once", "x-message-deduplication", durable=True, arguments={"x-cache-size": ROUNDS})
    queues = [first.queue(name, durable=True) for name in "abc"]
    for queue in queues:
        first.bind(queue, "once")
    second.call("confirm.select")
    for number in range(ROUNDS):
        for channel in (first, second):
            channel.publish("once", "", str(number), delivery_mode=2, headers={"x-deduplication-header": str(number)})
    confirmed = set()
    while len(confirmed) < ROUNDS:
        ack = second.wait("basic.ack", timeout=60)
        confirmed |= set(range(1, ack.delivery_tag + 1)) if ack.multiple else {ack.delivery_tag}
    daemon.process.kill()
    daemon.process.wait(60)
    channel = connect(daemon.start().address).channel()
    assert [channel.ready(queue) for queue in queues] == [ROUNDS] * 3


def test_a_duplicate_is_not_confirmed_before_its_original(start_daemon, connect, monkeypatch):
    monkeypatch.setenv("LEVERET_LOOPS", "1")    # With more loops, two confirms can overtake each other.
    channel = connect(start_daemon("").address).channel()
    channel.exchange("once", "x-message-deduplication", arguments={"x-cache-size": ROUNDS})
    channel.bind(channel.queue("a", durable=True), "once")
    channel.call("confirm.select")
    for number in range(2 * ROUNDS):
        channel.publish("once", "", delivery_mode=2, headers={"x-deduplication-header": str(number // 2)})
    confirmed = 0
    while confirmed < 2 * ROUNDS:
        ack = channel.wait("basic.ack", timeout=60)
        assert ack.multiple or ack.delivery_tag == confirmed + 1
        confirmed = ack.delivery_tag
