"""What the broker counts between a publish and its queues, and which drops it reports as lost messages."""
import pytest
from management import QUICK_HASHES, Api, eventually

DLX = "x-dead-letter-exchange"


@pytest.fixture
def api(start_daemon):
    return Api(start_daemon(QUICK_HASHES + "loops: 4\n"))


@pytest.fixture
def shop(api, connect):
    return connect(api.daemon.address, client_properties={"connection_name": "shop"}).channel()


def flow(api, exchange):
    stats = api("GET", f"exchanges/%2F/{exchange}").get("message_stats", {})
    names = ("publish_in", "from_exchanges", "dead_letters_in", "received", "routed", "unmatched")
    return {name: stats[name] for name in names if stats.get(name)}


def losses(api):
    return {(it["name"], it["trouble"]): it["lost"] for it in api("GET", "attention") if it["loss"]}


def reject(channel, queue, count=1):
    for _ in range(count):
        channel.publish("", queue, delivery_mode=2)
        channel.reject(channel.get_soon(queue, no_ack=False, timeout=60).delivery_tag, requeue=False)
    channel.sync()


def test_exchanges_count_what_other_exchanges_give_them_on_every_path(api, shop):
    shop.exchange("spare", "fanout")
    shop.exchange("front", "topic", arguments={"alternate-exchange": "spare"})
    shop.bind_exchange(shop.exchange("back", "fanout"), "front", "far.*")
    for exchange, key in (("front", "near"), ("back", ""), ("spare", "")):
        shop.bind(shop.queue("q"), exchange, key)
    # Equal publishes in a row take the fast path, and alternating ones take the route cache.
    for key in ["far.a"] * 10 + ["near"] * 10 + ["far.a", "near", "other", "far.b"] * 5 + ["other"] * 10:
        shop.publish("front", key, b"x")
    shop.await_ready("q", 50, timeout=60)
    assert flow(api, "front") == {"publish_in": 50, "received": 50, "routed": 50}
    assert flow(api, "back") == {"from_exchanges": 20, "received": 20, "routed": 20}
    assert flow(api, "spare") == {"from_exchanges": 15, "received": 15, "routed": 15}
    metrics = api.metrics("/metrics/per-object")
    assert metrics['leveret_exchange_messages_from_exchanges_total{vhost="/",exchange="back"}'] == 20


def test_a_transaction_that_routes_twice_counts_once(api, shop):
    shop.exchange("once", "x-message-deduplication", arguments={"x-cache-size": 9})
    shop.bind_exchange("once", "amq.direct", "k")
    shop.bind(shop.queue("q"), "once")
    shop.call("tx.select")
    shop.publish("amq.direct", "k", headers={"x-deduplication-header": "a"})
    shop.call("tx.commit")
    assert flow(api, "once")["from_exchanges"] == 1


@pytest.mark.parametrize("strategy", [
    {}, {"x-queue-type": "quorum", "x-dead-letter-strategy": "at-least-once", "x-overflow": "reject-publish"}])
def test_exchanges_count_dead_letters(api, shop, strategy):
    shop.bind_exchange(shop.exchange("archive", "fanout"), shop.exchange("dead", "fanout"))
    shop.bind(shop.queue("parked", durable=True), "archive")
    reject(shop, shop.queue("work", durable=True, arguments={DLX: "dead"} | strategy), 3)
    shop.await_ready("parked", 3, timeout=60)
    assert flow(api, "dead") == {"dead_letters_in": 3, "received": 3, "routed": 3}
    assert flow(api, "archive") == {"from_exchanges": 3, "received": 3, "routed": 3}
    assert losses(api) == {}


def test_every_kind_of_loss_ranks_before_a_growing_backlog(api, shop):
    shop.queue("backlog")
    shop.queue("short", arguments={"x-max-length": 2})
    shop.queue("stale", arguments={"x-message-ttl": 1})
    for queue, count in (("backlog", 50), ("short", 9), ("stale", 6)):
        for _ in range(count):
            shop.publish("", queue)
    reject(shop, shop.queue("picky"), 5)
    reject(shop, shop.queue("typo", arguments={DLX: "missing"}), 4)
    reject(shop, shop.queue("unbound", arguments={DLX: "amq.direct"}), 3)
    shop.queue("closed", durable=True, arguments={"x-max-length": 0, "x-overflow": "reject-publish"})
    for queue, durable in (("refused", False), ("refused.stored", True)):
        shop.queue(queue, durable=durable, arguments={DLX: "", "x-dead-letter-routing-key": "closed"})
        reject(shop, queue, 2)
    shop.queue("poison", durable=True, arguments={"x-queue-type": "quorum", "x-delivery-limit": 0})
    shop.publish("", "poison")
    shop.reject(shop.get_soon("poison", no_ack=False, timeout=60).delivery_tag)
    expected = {("short", "full"): 7, ("stale", "expired"): 6, ("picky", "rejected"): 5,
                ("typo", "dead_letters_lost"): 4, ("unbound", "dead_letters_lost"): 3,
                ("refused", "dead_letters_lost"): 2, ("refused.stored", "dead_letters_lost"): 2,
                ("poison", "delivery_limit"): 1}
    eventually(lambda: losses(api) == expected)
    findings = api("GET", "attention")
    assert [it["name"] for it in findings] == [name for name, _ in expected] + ["backlog"]
    assert "does not exist. The dead-letter exchange is 'missing'." in findings[3]["text"]
    assert (findings[4]["exchange"], findings[4]["routing_key"]) == ("amq.direct", "unbound")
    assert {it["name"] for it in api("GET", "queues?only=loss")} == {name for name, _ in expected}
    assert api.metrics()["leveret_queue_dead_letters_lost_total"] == 11
    assert api("GET", "overview")["drops"]["dead_letters_lost"] == 11


def test_filters_returns_and_temporary_queues_lose_nothing(api, shop):
    shop.exchange("filter", "x-router")
    shop.bind(shop.queue("big"), "filter", arguments={"x-rule": "headers.total > 100"})
    shop.bind_exchange("filter", "amq.topic", "#")
    shop.exchange("once", "x-message-deduplication", arguments={"x-cache-size": 9})
    shop.bind("big", "once")
    for exchange in ("filter", "amq.topic", "once") * 2:
        shop.publish(exchange, "k", headers={"total": 1, "x-deduplication-header": "a"})
    shop.publish("amq.direct", "k", mandatory=True)
    shop.wait("basic.return")
    reject(shop, shop.queue("sifted", arguments={DLX: "filter"}))
    reject(shop, shop.queue(exclusive=True))
    shop.publish("", shop.queue("perishable"), expiration="0")
    shop.sync()
    eventually(lambda: api("GET", "overview")["drops"]["discarded"] == 2)
    assert flow(api, "filter") == {"publish_in": 2, "from_exchanges": 2, "dead_letters_in": 1, "received": 5,
                                   "unmatched": 5}
    assert {it["trouble"] for it in api("GET", "attention")} == {"no_consumer"}


def test_the_latest_unroutable_keys_are_shown_to_those_who_may_read_them(api, shop):
    shop.bind(shop.queue("q"), "amq.topic", "known")
    for key in [f"k.{n}" for n in range(200)] + ["k.199"] * 2:
        shop.publish("amq.topic", key)
    shop.sync()

    def keys(user):
        finding, = user("GET", "attention")
        assert (finding["trouble"], finding["lost"]) == ("unroutable", 202)
        assert user("GET", "exchanges/%2F/amq.topic?explain=true")["unroutable_keys"] == finding["unroutable_keys"]
        return [(it["routing_key"], it["count"], it.get("client")) for it in finding["unroutable_keys"]]

    assert keys(api) == [("k.199", 3, "shop")] + [(f"k.{n}", 1, "shop") for n in (198, 197, 196, 195)]
    reader = api.add_user("reader", "management")
    api("PUT", "topic-permissions/%2F/reader", {"exchange": "amq.topic", "write": "", "read": "198"})
    assert keys(reader) == [("k.198", 1, None)]
    assert keys(api.add_user("writer", "monitoring", {"configure": "^$", "write": ".*", "read": "^$"})) == []


def test_a_delayed_message_without_a_route_is_lost(api, shop):
    shop.exchange("later", "x-delayed-message", arguments={"x-delayed-type": "direct"})
    shop.publish("later", "nowhere", headers={"x-delay": 1})
    eventually(lambda: losses(api) == {("later", "unroutable"): 1})
    key, = api("GET", "exchanges/%2F/later?explain=true")["unroutable_keys"]
    assert (key["routing_key"], key["delayed"]) == ("nowhere", True)


def test_totals_tell_streams_from_backlog_and_copies_from_publishes(api, shop):
    shop.queue("log", durable=True, arguments={"x-queue-type": "stream"})
    for queue in ("log", shop.queue("a"), shop.queue("b")):
        shop.bind(queue, "amq.fanout")
    for _ in range(4):
        shop.publish("amq.fanout", "")
    eventually(lambda: api("GET", "overview")["queue_totals"]["messages_ready"] == 12)
    user = api.add_user("u", "management")
    for totals in (api("GET", "overview"), api("GET", "vhosts/%2F"), user("GET", "overview")):
        assert [totals["flow"][name] for name in ("backlog", "in_streams", "enqueued")] == [8, 4, 12]
        assert totals["message_stats"]["publish"] == 4


def test_a_loss_in_the_first_moment_after_the_start_is_reported(api, shop):
    shop.queue("q", durable=True)
    shop.call("confirm.select")
    for _ in range(9):
        shop.publish("", "q", delivery_mode=2)
    shop.wait("basic.ack", condition=lambda ack: ack.delivery_tag == 9)
    shop.connection.close()
    api.daemon.stop()
    api.daemon.write_config(QUICK_HASHES + "policies: [{name: short, pattern: q, definition: {max-length: 2}}]\n")
    api.daemon.options.append("--allow-loss")
    api.daemon.start()
    eventually(lambda: losses(api) == {("q", "full"): 7})
