"""With the section `discarded`, the broker keeps discarded messages in a queue that only administrators can use."""
import contextlib
import subprocess

import pytest
import stomp_wire
from amqp_wire import settled
from daemon import binary
from management import Api, eventually
from shovel_tools import put_shovel

KEPT = "leveret.discarded"
PATH = "queues/%2F/" + KEPT
PAGING = {"paging_budget": "1MiB"}


def configuration(discarded=True, **sections):
    return stomp_wire.configuration(discarded=discarded, **sections)


@pytest.fixture
def api(start_daemon):
    return Api(start_daemon(configuration(limits=PAGING)))


@pytest.fixture
def open_channel(api, connect):
    return lambda **login: connect(api.daemon.address, **login).channel()


@pytest.fixture
def channel(open_channel):
    return open_channel()


def reload(api, discarded=True, **limits):
    api.daemon.reload(configuration(discarded, limits=PAGING | limits), "configuration reloaded")


def reload_with_loss(api, discarded):
    api.daemon.write_config(configuration(discarded, limits=PAGING))
    api("POST", "configuration/reload", {"allow_loss": True})


def send(channel, exchange, key, *bodies, **properties):
    sender = channel.connection.channel()
    sender.call("confirm.select")
    for body in bodies:
        sender.publish(exchange, key, body.encode(), **{"delivery_mode": 2} | properties)
    settled(sender, len(bodies))
    sender.close()


def numbered(count, size=10000):
    return [f"{number:05}".ljust(size) for number in range(count)]


def numbers_in(api, path=PATH):
    return [int(it["payload"]) for it in api("POST", path + "/peek", {"count": 1000, "truncate": 5})["messages"]]


def take_kept(channel, count):
    """By body: the reason, the queue and the user."""
    channel.await_ready(KEPT, count)
    names = "x-discard-reason", "x-discard-queue", "x-discard-user"
    return {it.body.decode(): tuple(map(it.properties["headers"].get, names)) for it in channel.empty(KEPT)}


def counted(api, what):
    return api.metrics()[f"leveret_discarded_{what}_total"]


def test_each_kind_of_discard_is_kept_with_its_cause(api, channel):
    channel.queue("q", durable=True, arguments={"x-max-length": 1, "x-delivery-limit": 0})
    send(channel, "", "q", "expired", expiration="0", delivery_mode=1)
    send(channel, "", "q", "overflow", "rejected")
    channel.reject(channel.get_soon("q", no_ack=False).delivery_tag, requeue=False)
    send(channel, "", "q", "limit")
    channel.reject(channel.get_soon("q", no_ack=False).delivery_tag)
    send(channel, "", "q", "purged")
    assert channel.call("queue.purge", queue="q").message_count == 1
    send(channel, "", "q", "removed")
    api("POST", "queues/%2F/q/remove", {})
    send(channel, "", "q", "unacked")
    channel.get_soon("q", no_ack=False)
    send(channel, "", "q", "deleted")
    assert channel.call("queue.delete", queue="q").message_count == 1
    channel.queue("full", arguments={"x-max-length": 0, "x-overflow": "reject-publish"})
    channel.publish("", "full", b"refused")
    send(channel, "amq.fanout", "", "unbound")
    assert take_kept(channel, 10) == {
        "expired": ("expired", "q", None), "overflow": ("overflow", "q", None), "rejected": ("rejected", "q", None),
        "limit": ("delivery_limit", "q", None), "purged": ("purged", "q", "guest"), "removed": ("purged", "q", "guest"),
        "unacked": ("queue_deleted", "q", "guest"), "deleted": ("queue_deleted", "q", "guest"),
        "refused": ("overflow", "full", None), "unbound": ("unroutable", None, None)}
    assert sum(api("GET", "overview")["discarded"].values()) == counted(api, "kept") == 10


@pytest.mark.parametrize("exchange", ["amq.direct", "once"])
def test_a_confirmed_unroutable_message_survives_a_kill_unchanged(api, channel, open_channel, exchange):
    channel.exchange("once", "x-message-deduplication", arguments={"x-cache-size": 9})
    channel.bind_exchange("amq.direct", "once")
    own = {"x-deduplication-header": 1}
    send(channel, exchange, "key", "body", expiration="0", headers=own | {"x-discard-queue": "forged"})
    api.kill_and_start()
    assert api("GET", "overview")["queue_totals"]["messages"] == 0
    message = open_channel().get(KEPT)
    assert (message.body, message.properties["expiration"]) == (b"body", "0")
    assert message.properties["headers"].pop("x-discard-time")
    assert message.properties["headers"] == own | {"x-discard-reason": "unroutable",
                                                   "x-discard-exchange": exchange, "x-discard-routing-key": "key"}


def test_lost_dead_letters_and_delayed_messages_are_kept_once(api, channel, open_channel):
    full = channel.queue("full", durable=True, arguments={"x-max-length": 0, "x-overflow": "reject-publish"})
    channel.bind(full, "amq.direct", "refused")
    for name, exchange in {"missing": "none", "unbound": "amq.fanout", "refused": "amq.direct", "cycle": ""}.items():
        channel.queue(name, durable=True, arguments={"x-dead-letter-exchange": exchange, "x-message-ttl": 1})
        send(channel, "", name, name)
    channel.exchange("later", "x-delayed-message", durable=True, arguments={"x-delayed-type": "direct"})
    send(channel, "later", "", "due", headers={"x-delay": 1})
    channel.await_ready(KEPT, 5)
    send(channel, "later", "", "early", headers={"x-delay": 3600000})
    channel.call("exchange.delete", exchange="later")
    for _ in range(6):
        channel.get_soon(KEPT, no_ack=False)
    api.kill_and_start()
    assert {body: cause[:2] for body, cause in take_kept(open_channel(), 6).items()} == {
        "missing": ("unroutable", "missing"), "unbound": ("unroutable", "unbound"), "refused": ("overflow", "refused"),
        "cycle": ("dead_letter_cycle", "cycle"), "due": ("unroutable", None), "early": ("queue_deleted", None)}
    assert counted(api, "kept") == 0


def test_intended_drops_are_not_kept(api, channel):
    api("PUT", "policies/%2F/p", {"pattern": "^(quiet|amq.d)", "definition": {"expected-discards": "all"}})
    for queue in (channel.queue("quiet", durable=True), channel.queue(exclusive=True)):
        send(channel, "", queue, "expired", expiration="0")
        send(channel, "", queue, "deleted")
        channel.call("queue.delete", queue=queue)
    for exchange in ("", "amq.direct", channel.exchange("filter", "x-router")):
        send(channel, exchange, "nowhere", "unroutable")
    channel.publish("amq.match", "", b"returned", mandatory=True)
    channel.wait("basic.return")
    channel.queue("q", durable=True, arguments={"x-message-deduplication": True})
    send(channel, "", "q", "purged", "duplicate", headers={"x-deduplication-header": "a"})
    assert api.send("DELETE", "queues/%2F/q/contents?keep=flase")[0] == 400
    subprocess.run([binary().with_name("leveretctl"), "--data-dir", api.daemon.data, "purge_queue", "q", "--no-keep"],
                   capture_output=True, check=True)
    api("DELETE", "policies/%2F/p")
    send(channel, "", "nowhere", "kept")
    assert list(take_kept(channel, 1)) == ["kept"]
    assert (counted(api, "kept"), counted(api, "not_kept")) == (1, 0)


@pytest.mark.parametrize("how, arguments", [("purge", {"x-group-by": "routing_key"}), ("delete", {}), ("expire", {})])
def test_a_paged_backlog_is_kept_in_order_and_a_kill_loses_nothing(api, channel, open_channel, how, arguments):
    send(channel, "", channel.queue("q", durable=True, arguments=arguments), *numbered(900))
    eventually(lambda: api("GET", "queues/%2F/q")["messages_paged_out"] > 0)
    if how == "expire":
        api("PUT", "policies/%2F/p", {"pattern": ".", "definition": {"message-ttl": 1}})
    else:
        channel.send("queue." + how, queue="q")
    open_channel().get_soon(KEPT, no_ack=False)
    api.kill_and_start()
    channel = open_channel()
    if how != "expire":
        left = 900 - channel.ready(KEPT)
        assert channel.call("queue." + how, queue="q").message_count == left
    channel.await_ready(KEPT, 900)
    eventually(lambda: sorted(numbers_in(api)) == list(range(900)))
    assert how == "expire" or numbers_in(api) == list(range(900))


def test_the_bounds_hold_for_all_vhosts_and_the_oldest_of_the_largest_go_first(api, channel, open_channel):
    api("PUT", "vhosts/v", {})
    send(open_channel(vhost="v"), "", "nowhere", *numbered(100))
    api.kill_and_start()
    channel = open_channel()
    reload(api, {"max_bytes": 3_000_000})
    send(channel, "", "nowhere", *numbered(300))
    eventually(lambda: numbers_in(api) in [list(range(first, 300)) for first in range(103, 115)])
    assert numbers_in(api, "queues/v/" + KEPT) == list(range(100))
    api("DELETE", f"queues/v/{KEPT}/contents")

    reload_with_loss(api, {"max_bytes": 100_000})
    send(channel, "", "nowhere", "x" * 100_000)
    assert counted(api, "not_kept") == 1
    send(channel, "", channel.queue("q", durable=True), *numbered(300))
    assert channel.call("queue.purge", queue="q").message_count == 300
    eventually(lambda: numbers_in(api) == list(range(291, 300)))
    assert counted(api, "evicted") + counted(api, "not_kept") == 601 - 9
    send(channel, "", "nowhere", *[""] * 50, headers={"large": "x" * 30000})
    channel.await_ready(KEPT, 3)

    reload_with_loss(api, {"max_age": "1ms"})
    channel.await_ready(KEPT, 0)
    api("DELETE", "vhosts/v")


def test_unacked_messages_count_towards_the_bound(api, channel, open_channel):
    def next_is_kept():
        before = counted(api, "kept")
        send(channel, "", "nowhere", "next")
        return counted(api, "kept") > before

    reader = open_channel()
    reader.consume(KEPT)
    send(channel, "", "nowhere", *numbered(3))
    last = reader.deliveries(3)[-1]
    reload_with_loss(api, {"max_bytes": 25_000})
    eventually(lambda: not next_is_kept())
    api("PUT", "vhosts/v", {})
    other = open_channel(vhost="v")
    send(other, "", "nowhere", *numbered(5))
    eventually(lambda: numbers_in(api, "queues/v/" + KEPT) == [4])
    reader.send("basic.ack", delivery_tag=last.delivery_tag, multiple=True)
    eventually(next_is_kept)


def test_of_concurrent_purges_the_first_counts_all_messages(api, channel, open_channel):
    reload(api, paging_budget="128MiB")
    send(channel, "", channel.queue("q", durable=True), *numbered(900))
    purgers = [open_channel() for _ in range(3)]
    for purger in purgers:
        purger.send("queue.purge", queue="q")
    assert sorted(it.wait("queue.purge-ok").message_count for it in purgers) == [0, 0, 900]
    send(channel, "", "q", "next")
    assert channel.get_soon("q").body == b"next"


def test_during_an_alarm_a_purge_keeps_nothing_and_that_is_counted(api, channel):
    send(channel, "", "nowhere", "earlier")
    send(channel, "", channel.queue("q", durable=True), "a", "b")
    reload(api, disk_free_limit="900TB")
    api("DELETE", "queues/%2F/q/contents")
    assert counted(api, "not_kept") == 2
    assert channel.bodies(KEPT) == ["earlier"]


def test_only_an_administrator_can_read_purge_or_delete_the_queue(api, channel, open_channel):
    send(channel, "", "nowhere", "secret")
    user = api.add_user("user", "policymaker,monitoring")
    channel.queue("q")
    for method in ("basic.get", "basic.consume", "queue.purge", "queue.delete"):
        open_channel(user="user", password="s3cret").refused(method, 403, queue=KEPT)
    with contextlib.closing(stomp_wire.Client(api.daemon)) as stomp:
        stomp.connect(login="user", passcode="s3cret").refused("SUBSCRIBE", destination="/amq/queue/" + KEPT, id="s")
    requests = {"get": {"count": 1, "ackmode": "ack_requeue_true", "encoding": "auto"}, "peek": {}, "deliveries": {},
                "copy": {"destination": "q"}, "move": {"destination": "q"}, "redrive": {}, "remove": {}}
    for verb, body in requests.items():
        assert user.send("POST", f"{PATH}/{verb}", body)[0] == 401, verb
    assert user.send("DELETE", PATH)[0] == user.send("DELETE", PATH + "/contents")[0] == 401

    api.add_user("user", "administrator")
    reader = open_channel(user="user", password="s3cret")
    reader.consume(KEPT)
    assert reader.delivery().body == b"secret"
    api("PUT", "users/user", {"password": "s3cret", "tags": ""})
    reader.wait("basic.cancel")
    channel.call("queue.delete", queue=KEPT)
    send(channel, "", "nowhere", "next")
    assert channel.bodies(KEPT) == ["next"]


def test_nothing_else_applies_to_the_queue(api, channel, open_channel):
    api("PUT", "vhost-limits/%2F/max-queues", {"value": 1})
    channel.bind(channel.queue("q", durable=True), "amq.rabbitmq.trace", "deliver.#")
    api("PUT", "vhosts/%2F", {"tracing": True})
    api("PUT", "policies/%2F/p", {"pattern": "^lev", "definition": {"max-length": 0}})
    open_channel().refused("queue.declare", 403, queue=KEPT, durable=True)
    open_channel().refused("queue.bind", 403, queue=KEPT, exchange="amq.fanout")
    open_channel().refused("exchange.declare", 403, exchange="r", type="x-router", arguments={"x-control-queue": KEPT})
    channel.publish("", KEPT, b"direct", mandatory=True)
    channel.wait("basic.return")
    assert api.send("POST", "queues/%2F/q/copy", {"destination": KEPT})[0] == 400
    assert [it["name"] for it in api("GET", "definitions")["queues"]] == ["q"]
    assert api.send("POST", "definitions/%2F", {"queues": [{"name": KEPT, "durable": True}]})[0] == 400
    send(channel, "", "nowhere", "secret")
    put_shovel(api, src_queue=KEPT, dest_queue="q")
    eventually(lambda: "holds discarded messages" in str(api("GET", "shovels")))
    assert channel.bodies(KEPT) == ["secret"]
    assert channel.ready("q") == 0


def test_a_users_queue_is_not_adopted_and_turning_off_opens_nothing(api, channel, open_channel):
    api.add_user("user")
    reload(api, False)
    eventually(lambda: api("GET", "queues") == [])
    send(channel, "", channel.queue(KEPT, durable=True), "own")
    reload(api)
    api.kill_and_start()
    channel = open_channel(user="user", password="s3cret")
    send(channel, "", "nowhere", "lost")
    assert channel.bodies(KEPT) == ["own"] and counted(api, "not_kept") == 1
    channel.call("queue.delete", queue=KEPT)
    send(channel, "", "nowhere", "secret")
    reload(api, False)
    api.kill_and_start()
    open_channel(user="user", password="s3cret").refused("basic.get", 403, queue=KEPT)
    channel = open_channel()
    send(channel, "", "nowhere", "lost")
    assert channel.bodies(KEPT) == ["secret"]


def test_an_empty_queue_does_not_keep_a_vhost_that_has_left_the_file(api, open_channel):
    names = ["/", "empty", "kept", "used"]
    api.daemon.reload(configuration(vhosts=[{"name": it} for it in names]), "configuration reloaded")
    api.add_user("root", "administrator")
    for name in ("kept", "used"):
        api("PUT", f"permissions/{name}/root", {"configure": ".*", "read": ".*", "write": ".*"})
    login = {"user": "root", "password": "s3cret"}
    send(open_channel(vhost="kept", **login), "", "nowhere", "kept")
    open_channel(vhost="used", **login).queue("q", durable=True)
    api.daemon.write_config(configuration(vhosts=[{"name": "/"}]))
    api.kill_and_start()
    assert sorted(it["name"] for it in api("GET", "vhosts")) == ["/", "kept", "used"]
    send(open_channel(vhost="used", **login), "", "nowhere", "used")
    api.kill_and_start()
    for name in ("kept", "used"):
        assert open_channel(vhost=name, **login).bodies(KEPT) == [name]
