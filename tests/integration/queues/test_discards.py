"""Every message that leaves unconsumed is counted by its reason, and a loss is reported until it is dismissed."""
import pytest
from management import QUICK_HASHES, Api, eventually


@pytest.fixture
def api(start_daemon):
    return Api(start_daemon(QUICK_HASHES))


@pytest.fixture
def channel(api, connect):
    channel = connect(api.daemon.address).channel()
    channel.call("confirm.select")
    return channel


def send(channel, exchange, key, count, **properties):
    for _ in range(count):
        channel.publish(exchange, key, b"body", delivery_mode=2, **properties)
        channel.wait("basic.ack")


def losses(api):
    return {(it["name"], it["reason"]): it["lost"] for it in api("GET", "attention") if it["loss"]}


def test_a_queue_accounts_for_every_message(api, channel):
    channel.queue("other")
    channel.queue("q", durable=True, arguments={"x-max-length": 9, "x-message-deduplication": True})
    send(channel, "", "q", 3, expiration="0")
    send(channel, "", "q", 5, headers={"x-deduplication-header": "a"})
    send(channel, "", "q", 10)
    channel.reject(channel.get_soon("q", no_ack=False).delivery_tag, requeue=False)
    channel.get_soon("q", no_ack=False)
    api("POST", "queues/%2F/q/move", {"destination": "other", "count": 2})
    channel.call("queue.purge", queue="q")
    expected = {"expired": 3, "duplicate": 4, "overflow": 2, "rejected": 1, "purged": 5}
    queue = api("GET", "queues/%2F/q?explain=true")
    assert queue["discarded"] == expected
    assert queue["balance"] == {"entered": 18, "acknowledged": 2, "dead_lettered": 0, "discarded": 15}
    assert "expired 3, duplicate 4, purged 5" in queue["reason"]
    assert api.metrics("/metrics/per-object")['leveret_queue_discards_total{vhost="/",queue="q",reason="purged"}'] == 5
    assert api("GET", "health/checks/balance") == {"status": "ok"}
    api("DELETE", "queues/%2F/q")
    assert api("GET", "overview")["discarded"] == expected | {"queue_deleted": 1}
    assert api.metrics()["leveret_messages_lost_total"] == 3
    assert losses(api) == {("q", "overflow"): 2, ("q", "rejected"): 1}


def test_filters_count_what_they_drop_and_lose_nothing(api, channel):
    channel.exchange("once", "x-message-deduplication", arguments={"x-cache-size": 9})
    channel.bind(channel.queue("q"), "once")
    send(channel, "once", "", 4, headers={"x-deduplication-header": "a"})
    send(channel, channel.exchange("filter", "x-router"), "", 2)
    assert api("GET", "exchanges/%2F/once")["discarded"] == {"duplicate": 3}
    assert api("GET", "exchanges/%2F/filter")["discarded"] == {"unroutable": 2}
    assert losses(api) == {}


def test_a_queue_that_expires_with_messages_is_reported_after_it_is_gone(api, channel):
    send(channel, "", channel.queue("q", durable=True), 3)
    api("PUT", "policies/%2F/p", {"pattern": "q", "definition": {"expires": 1}})
    api.daemon.wait_log("queue 'q' in vhost '/' has discarded 3 messages so far, because the queue was unused")
    eventually(lambda: [(it.get("lost"), it.get("deleted")) for it in api("GET", "attention")] == [(3, True)])


def test_a_dismissed_loss_returns_only_with_new_messages(api, channel):
    send(channel, "", "nowhere", 2)
    send(channel, "amq.direct", "", 3)
    reader = api.add_user("reader", "monitoring", {"configure": "^$", "write": ".*", "read": ".*"})
    assert reader.send("DELETE", "losses")[0] == 401
    assert api("DELETE", "losses/%2F/amq.default") == {"dismissed": 1}
    assert losses(api) == {("amq.direct", "unroutable"): 3}
    api("DELETE", "losses")
    send(channel, "amq.direct", "", 1)
    assert losses(api) == {("amq.direct", "unroutable"): 1}
    assert api("GET", "exchanges/%2F/amq.direct")["discarded"] == {"unroutable": 4}


def test_a_policy_silences_only_the_reasons_that_it_names(api, channel):
    send(channel, "", channel.queue("ring", arguments={"x-max-length": 2}), 5)
    send(channel, "amq.direct", "", 1)
    assert len(losses(api)) == 2
    policy = "policies: [{name: p, pattern: ., definition: {expected-discards: [overflow, unroutable]}}]\n"
    api.daemon.reload(QUICK_HASHES + policy, "configuration reloaded")
    send(channel, "", "ring", 4)
    send(channel, "", "nowhere", 1)
    send(channel, "amq.direct", "", 1)
    channel.reject(channel.get_soon("ring", no_ack=False).delivery_tag, requeue=False)
    eventually(lambda: losses(api) == {("ring", "rejected"): 1})
    assert api("GET", "queues/%2F/ring")["discarded"] == {"overflow": 7, "rejected": 1}
    assert api.metrics()["leveret_messages_lost_total"] == 5
    typo = {"pattern": ".", "definition": {"expected-discards": "overflows"}}
    assert api.send("PUT", "policies/%2F/typo", typo)[0] == 400


def test_a_new_vhost_does_not_inherit_the_losses_of_its_namesake(api, connect):
    api("PUT", "vhosts/v", {})
    channel = connect(api.daemon.address, vhost="v").channel()
    channel.publish("", "nowhere")
    eventually(lambda: losses(api))
    channel.connection.close()
    api("DELETE", "vhosts/v")
    api("PUT", "vhosts/v", {})
    assert losses(api) == {}


def test_a_transaction_discards_only_at_its_commit(api, connect):
    channel = connect(api.daemon.address).channel()
    channel.exchange("once", "x-message-deduplication", arguments={"x-cache-size": 9})
    channel.bind(channel.queue("q"), "once")
    channel.call("tx.select")
    for end in ("tx.rollback", "tx.commit"):
        for exchange in ("", "once") * 3:
            channel.publish(exchange, "nowhere", headers={"x-deduplication-header": "a"})
        channel.call(end)
    assert api("GET", "overview")["discarded"] == {"unroutable": 3, "duplicate": 2}


def test_a_refusal_is_a_loss_only_if_the_publisher_gets_no_nack(api, channel, connect):
    for name in "ab":
        arguments = {"x-max-length": 2, "x-overflow": "reject-publish"}
        channel.bind(connect(api.daemon.address).channel().queue(name, durable=True, arguments=arguments), "amq.fanout")
    send(channel, "amq.fanout", "", 2)
    channel.publish("amq.fanout", "")
    channel.wait("basic.nack")
    plain = channel.connection.channel()
    for mode in (1, 2):
        plain.publish("amq.fanout", "", delivery_mode=mode)
    eventually(lambda: losses(api) == {("a", "overflow"): 2, ("b", "overflow"): 2})


def test_a_dismissal_and_a_stop_log_the_totals(api, channel):
    channel.queue("q", arguments={"x-max-length": 2})
    for count in (3, 4):
        send(channel, "", "q", count)
        assert losses(api)
    api("DELETE", "losses")
    api.daemon.wait_log("discarded 5 messages in total")
    send(channel, "amq.direct", "nowhere", 1)
    assert losses(api)
    send(channel, "amq.direct", "nowhere", 6)
    api.daemon.stop()
    api.daemon.wait_log("discarded 7 messages in total")
