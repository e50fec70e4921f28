"""Compares a queue with its ledger.

Deliveries, expiry and retries go on meanwhile. So the find_ functions return a problem as text, and it counts only if
it lasts: see Broker.wait_until_resolved().
"""
from collections import Counter

from messages import id_of


def browse(broker, ledger):
    """The ready messages."""
    found = []
    while True:
        request = {"count": 1000, "position": len(found), "truncate": 20}
        page = broker.api("POST", f"queues/%2F/{ledger.name}/peek", request)
        found += [ledger.sent[id_of(entry["payload"].encode())] for entry in page["messages"]]
        if not page["more"] or not page["messages"]:
            return found


def total_bytes(messages):
    return sum(len(message.body()) for message in messages)


def check_recovered_bytes(broker, ledger):
    """For a queue that nothing enters. There is no second try, because reading the pages could correct the count."""
    figures, ready = broker.queue(ledger.name), browse(broker, ledger)
    if figures["messages_ready"] == len(ready):
        assert figures["message_bytes_ready"] == total_bytes(ready), \
            f"count: {ledger.name} starts with {total_bytes(ready)} bytes, and reports {figures['message_bytes_ready']}"


def find_problem(broker, ledger, consumers):
    for consumer in consumers:
        consumer.sync()
    figures, ready = broker.queue(ledger.name), browse(broker, ledger)
    reported = figures["messages_ready"], figures["message_bytes_ready"], figures["messages_unacknowledged"]
    actual = len(ready), total_bytes(ready), len(ledger.unacked)
    if reported != actual:
        return f"count: {ledger.name} has (ready, bytes, unacked) = {actual}, and reports {reported}"
    return find_copy(ledger, ready) or find_stuck(ledger, ready, consumers)


def find_copy(ledger, ready):
    for message, copies in Counter(ready + ledger.unacked).items():
        if message.id not in ledger.repeatable:
            if copies > 1 or message.id in ledger.arrived or message.id in ledger.rejected:
                return f"twice: {ledger.name} has another copy of {message}"
        elif copies > 1 and message.persistent and ledger.has("message-deduplication"):
            return f"twice: {ledger.name} has accepted a duplicate of {message}"
    return None


def find_stuck(ledger, ready, consumers):
    if ledger.paused or (ledger.has("single-active-consumer") and len(consumers) > 1):
        return None
    groups = {}
    for message in ready:
        groups.setdefault(message.customer if ledger.has("group-by") else message.id, []).append(message)
    if ledger.has("group-by"):
        for message in ledger.unacked:
            groups.pop(message.customer, None)
    for group in groups.values():
        is_order_known = not any(it.id in ledger.unordered or it.id in ledger.repeatable for it in group)
        heads = [min(group, key=lambda message: message.id)] if is_order_known else group
        if all(any(consumer.wants(message) for consumer in consumers) for message in heads):
            return f"stuck: {ledger.name} does not deliver {heads[0]} to an idle consumer"
    return None


def find_loss(broker, ledger, check_counts):
    """For a queue that has been drained, together with its sink."""
    if lost := (ledger.not_kept() if broker.has_kept_discards() else ledger.lost()):
        return f"lost: {len(lost)} confirmed messages of {ledger.name}, first {ledger.sent[lost[0]]}"
    missing = len(ledger.missing() & ledger.recent)
    if check_counts and missing and (counted := ledger.discard_count(broker)) < missing:
        return f"uncounted: {missing} messages of {ledger.name} were discarded, and the broker counts {counted}"
    return None
