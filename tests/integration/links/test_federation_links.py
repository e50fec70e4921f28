"""Which bindings and messages cross federation links."""
import itertools
import socket
from pathlib import Path
from urllib.parse import quote

import pytest
from daemon import Daemon
from federation_sites import Site
from management import EVERYTHING, QUICK_HASHES, Api, eventually
from shovel_tools import FULL_AT_THREE, Relay, definition, uri_of


@pytest.fixture(scope="module")
def host(tmp_path_factory):
    daemon = Daemon(tmp_path_factory.mktemp("sites"), QUICK_HASHES).start()
    yield daemon
    daemon.stop()


@pytest.fixture
def site(configured, host):
    made = []

    def make(*keys, **options):
        made.append(Site(host, *keys, **options))
        return made[-1]

    yield make
    for it in reversed(made):
        it.channel.connection.close()
        it.api("DELETE", "vhosts/@")


def restart(down):
    link, = down.links()
    down.api("DELETE", f"federation-links/vhost/@/{link['id']}/{link['node'].replace('@', '%40')}/restart")


@pytest.mark.parametrize("trusts", [False, True])
def test_a_message_records_its_origin_without_the_password(site, trusts):
    up, down = site(), site("k")
    down.follow(up, trust_user_id=trusts).await_links()
    up.publish([1], user_id="guest", headers={"own": 1})
    properties = down.channel.get_soon("q", timeout=60).properties
    assert properties["headers"] == {"own": 1, "x-received-from": [{
        "uri": up.uri().replace("guest:guest@", ""), "exchange": "x", "redelivered": False, "vhost": up.vhost,
        "cluster-name": up.api("GET", "cluster-name")["name"]}]}
    assert ("user_id" in properties) == trusts
    assert "guest:guest" not in str(down.links()) + down.daemon.output()


def test_a_binding_is_withdrawn_with_its_last_equal(site):
    up, down = site(), site("k")
    up.channel.call("exchange.delete", exchange="x")
    up.channel.exchange("x", "topic")  # Its bindings need no syncs.
    down.follow(up).await_links()
    down.channel.queue("other")
    many = [f"key{number}" for number in range(300)]
    for key in ["k", *many]:
        down.channel.bind("other", "x", key)
    up.await_keys("k", *many)
    down.channel.call("queue.delete", queue="other")
    up.await_keys("k")


@pytest.mark.parametrize(("mode", "left"), [("default", 0), ("never", 1)])
def test_a_removed_link_cleans_up(site, mode, left):
    up, down = site(), site("k")
    down.follow(up, resource_cleanup_mode=mode).await_links()
    down.api("DELETE", "policies/@/p")
    eventually(lambda: len(up.api("GET", "vhosts/@/connections")) == 1)
    assert (len(up.link_queues()), len(up.link_bindings()), down.links()) == (left, left, [])


def test_a_typo_in_the_policy_keeps_the_backlog(site):
    up, down = site(), site("k", arguments=FULL_AT_THREE)
    down.follow(up).await_links()
    up.publish(range(6))
    down.api("PUT", "policies/@/p", {"pattern": "^x$", "definition": {"federation-upstream": "typo"}})
    eventually(lambda: f"{down.vhost}:x' stays on the upstream and has messages" in down.daemon.output())
    assert up.link_bindings() == []
    down.follow(up)
    assert sorted(down.take(6)) == list(range(6))


def test_renaming_the_upstream_leaves_no_gap(site):
    up, down = site(), site("k")
    down.follow(up).await_links()
    down.api("PUT", "policies/@/p", {"pattern": "^x$", "definition": {"federation-upstream": up.vhost}})
    down.api("PUT", "parameters/federation-upstream/@/renamed", {"value": {"uri": up.uri()}})
    down.api("PUT", "policies/@/p", {"pattern": "^x$", "definition": {"federation-upstream": "renamed"}})
    up.publish(range(200))
    received = set()
    while len(received) < 200:
        received.update(down.take(1))
    eventually(lambda: [link["upstream"] for link in down.links()] == ["renamed"])


@pytest.mark.parametrize("rules", [["region = 'us'"], ["region = 'us'", "weight > 5"]], ids=["one", "two"])
def test_a_queue_link_pauses_while_many_messages_match_no_consumer(site, rules):
    up, down = site(), site()
    for _ in range(1000):
        up.channel.publish("", "q", b"job", headers={"region": "eu"})
    eventually(lambda: up.channel.ready("q") == 1000)
    for rule in rules:
        down.channel.consume("q", arguments={"x-rule": rule})
    down.follow(up, "q", prefetch_count=50)
    eventually(lambda: down.channel.ready("q") >= 500)
    eventually(lambda: up.channel.call("queue.declare", queue="q", passive=True).consumer_count == 0)
    assert up.channel.ready("q") > 0
    down.channel.consume("q", no_ack=True)
    for _ in range(1000):
        down.channel.delivery()


def test_a_server_named_queue_gets_no_link(site):
    up, down = site(), site()
    down.channel.call("queue.declare", queue="")
    down.follow(up, "(q|amq.gen.*)").await_links()
    assert [link["name"] for link in down.links()] == ["q"]


@pytest.mark.parametrize(("count", "edges", "hops"), [
    (2, [(0, 1), (1, 0)], 5), (3, [(0, 1), (1, 2), (2, 0)], 5), (3, list(itertools.permutations(range(3), 2)), 1),
], ids=["pair", "ring", "mesh"])
def test_every_site_gets_one_copy(site, count, edges, hops):
    sites = [site("k") for _ in range(count)]
    for down, up in edges:
        sites[down].follow(sites[up], max_hops=hops)
    for it in sites:
        it.await_keys(*"k" * (count - 1))
    for number, it in enumerate(sites):
        it.publish([number])
    assert [sorted(it.take(count)) for it in sites] == [list(range(count))] * count
    eventually(lambda: not any(queue["messages"] for it in sites for queue in it.link_queues()))
    for it in sites:
        assert it.channel.bodies("q") == []
        it.channel.unbind("q", "x", "k")
    for it in sites:
        it.await_keys()


def test_a_chain_ends_at_max_hops(site):
    first, second, third = site(), site("k"), site("k", "far")
    third.follow(second).await_links()
    second.follow(first).await_links()
    first.await_keys("k")
    first.publish([1])
    assert second.take(1) == [1]
    second.publish([2])
    assert third.take(1) == [2]


@pytest.mark.parametrize("kind", ["x-router", "topic"])
def test_a_rule_is_applied_on_the_upstream(site, kind):
    up, down = site(kind=kind), site(kind="x-router")
    down.channel.bind("q", "x", "", {"x-rule": "amount > 1"})
    down.follow(up).await_links()
    for amount in range(3):
        up.publish([amount], headers={"amount": amount})
    assert down.take(1) == [2]
    eventually(lambda: up.link_queues()[0]["messages"] == 0)
    assert down.links()[0]["forwarded"] == 1


def test_a_refused_binding_does_not_stop_the_others(site):
    up, down = site(), site("a", "k")
    up.api("PUT", "topic-permissions/@/guest", {"exchange": "x", "write": ".*", "read": "^k"})
    down.follow(up).await_links("error", "refuses the binding")
    up.publish([1])
    assert down.take(1) == [1]
    up.api("DELETE", "topic-permissions/@/guest")
    up.await_keys("a", "k")
    down.await_links()


def test_a_link_catches_up_after_an_interrupted_switch_of_its_exchanges(site, host):
    up, down = site(), site("k", "old")
    with Relay(host.address) as relay:
        down.follow(up, uri=up.uri(relay.address)).await_links()
        relay.cut()
        down.await_links("error")
        unfinished = up.link_queues()[0]["name"] + " B"
        up.channel.exchange(unfinished, "fanout", durable=True)
        up.channel.bind_exchange(unfinished, "x", "stale")
        up.publish(range(3))
        down.channel.unbind("q", "x", "old")
        down.channel.bind("q", "x", "new")
        relay.target = host.address
        assert down.take(3) == [0, 1, 2]
        up.await_keys("k", "new")


def test_a_full_queue_a_restart_and_a_change_cost_neither_backlog_nor_deliveries(site):
    up, down = site(), site("k", arguments=FULL_AT_THREE)
    up.api("PUT", "policies/@/fragile", {"pattern": "^federation", "definition": {"delivery-limit": 0}})
    down.follow(up, queue_type="quorum", prefetch_count=2).await_links()
    up.publish(range(8))
    down.await_links(text="refuses messages")
    # A nack can overtake the confirm of the third message, which would then come twice.
    eventually(lambda: down.links()[0]["forwarded"] == 3)
    restart(down)
    eventually(lambda: [it["destination"][-1] for it in up.link_bindings()] == ["B"])
    down.follow(up, queue_type="quorum", expires=600_000)
    down.daemon.wait_log("keeps its old arguments")
    assert sorted(down.take(8)) == list(range(8))


def test_a_link_stops_while_its_maker_lacks_the_permission(site, host):
    up, down = site(), site("k")
    maker = Api(host).add_user("maker", "policymaker")
    down.api("PUT", "permissions/@/maker", EVERYTHING)
    down.follow(up, user=maker).await_links()
    down.api("PUT", "permissions/@/maker", EVERYTHING | {"write": "^$"})
    up.publish([1])
    down.await_links("error", "may not write to exchange")
    assert down.channel.ready("q") == 0
    down.api("PUT", "permissions/@/maker", EVERYTHING)
    assert down.take(1) == [1]


def test_a_set_cannot_borrow_the_rights_of_an_upstream(site, host):
    up, down = site(), site("k")
    maker = Api(host).add_user("setter", "policymaker")
    down.api("PUT", "permissions/@/setter", EVERYTHING)
    down.follow(up, uri=f"amqp:///{up.vhost}").await_links()
    members = [{"upstream": up.vhost, "exchange": "amq.topic"}]
    down.api("PUT", "parameters/federation-upstream-set/@/s", {"value": members}, maker)
    down.api("PUT", "policies/@/p", {"pattern": "^x$", "definition": {"federation-upstream-set": "s"}})
    down.await_links("error", "may not access")


def test_trusting_user_ids_needs_the_tag(site, host):
    down = site()
    maker = Api(host).add_user("truster", "policymaker")
    down.api("PUT", "permissions/@/truster", EVERYTHING)
    value = {"uri": down.uri(), "trust-user-id": True}
    status, answer = maker.send("PUT", f"parameters/federation-upstream/{down.vhost}/u", {"value": value})
    assert status == 400 and "impersonator" in answer["reason"]


def test_a_link_to_itself_is_an_error(site):
    only = site("k")
    only.follow(only).await_links("error", "set_cluster_name")


def test_a_queue_link_pulls_only_for_idle_consumers(site):
    up, down = site("k"), site()
    down.follow(up, "q", prefetch_count=2).await_links()
    up.follow(down, "q").await_links()
    up.publish(range(20))
    assert up.channel.ready("q") == 20
    down.channel.call("basic.qos", prefetch_count=1)
    down.channel.consume("q")
    for number in range(20):
        message = down.channel.delivery(timeout=60)
        headers = message.properties["headers"]
        assert (int(message.body), headers["x-original-exchange"], len(headers["x-received-from"])) == (number, "x", 1)
        if number == 0:
            eventually(lambda: up.channel.call("queue.declare", queue="q", passive=True).consumer_count == 0)
            assert up.channel.ready("q") >= 16
        down.channel.ack(message.delivery_tag)


def test_peers_that_hang_get_no_threads_and_delay_no_other_link(site, host):
    up, down, stuck = site(), site("k"), site()
    with socket.create_server(("127.0.0.1", 0)) as silent:
        uri = uri_of(silent.getsockname()) + "?connection_timeout=600000"
        for number in range(10):
            stuck.channel.exchange(f"x{number}")
            stuck.api("PUT", f"parameters/shovel/@/s{number}", definition(src_uri=uri, src_queue="q"))
        stuck.follow(up, "x.", uri=uri.replace("amqp:", "amqps:")).await_links("starting", count=10)
        down.follow(up, uri=up.uri().replace("127.0.0.1", "localhost")).await_links()
        up.publish([1])
        assert down.take(1) == [1]
        names = [it.read_text() for it in Path(f"/proc/{host.process.pid}/task").glob("*/comm")]
        assert sum(name.startswith(("link", "shovel")) for name in names) < 10


def test_upstream_objects_get_the_flags_of_the_local_ones(site):
    up, down = site(), site()
    down.channel.exchange("new", "fanout", auto_delete=True)
    down.channel.queue("new", auto_delete=True)
    down.follow(up, "new").await_links(count=2)
    up.channel.exchange("new", "fanout", auto_delete=True)
    up.channel.queue("new", auto_delete=True)


def test_links_repair_what_is_deleted_on_their_upstreams(site):
    ups, down = [site() for _ in range(4)], site("k")
    for up in ups:
        down.follow(up)
    down.await_links(count=4)
    bindings = [up.link_bindings()[0] for up in ups]
    names = [it["destination"] for it in bindings]
    ups[0].channel.call("exchange.delete", exchange=names[0])
    ups[1].channel.call("queue.unbind", queue=names[1][:-2], exchange=names[1])
    ups[2].channel.call("exchange.delete", exchange="x")
    ups[2].channel.exchange("x", "topic", durable=True)
    ups[3].api("DELETE", f"bindings/@/e/x/e/{quote(names[3])}/{quote(bindings[3]['properties_key'])}")
    for number, up in enumerate(ups):
        up.await_keys("k")
        up.publish([number])
        assert down.take(1) == [number]


def test_a_link_leaves_a_queue_alone_that_another_broker_consumes(site):
    up, down = site(), site("k")
    name = f"federation: x -> {down.api('GET', 'cluster-name')['name']}:{down.vhost}:x"
    other = up.connect()
    other.consume(other.queue(name, durable=True))
    down.follow(up).await_links("error", "set_cluster_name")
    assert up.link_bindings() == []
    other.connection.close()
    down.await_links()
    # A second way from this broker to the same queue is no clash.
    down.api("PUT", "parameters/federation-upstream/@/local", {"value": {"uri": f"amqp:///{up.vhost}"}})
    down.await_links(count=2)


def test_a_message_from_a_queue_link_is_retried_by_its_own_key_and_not_by_its_cc_keys(site):
    up, down = site("k"), site("k", arguments={"x-dead-letter-exchange": "x"})
    down.channel.bind(down.channel.queue("audit"), "x", "audit")
    down.follow(up, "q").await_links()
    up.publish([1], headers={"CC": ["audit"]})
    down.channel.consume("q")
    down.channel.send("basic.reject", delivery_tag=down.channel.delivery(timeout=60).delivery_tag, requeue=False)
    headers = down.channel.delivery(timeout=60).properties["headers"]
    assert (headers["x-original-cc"], "CC" in headers, headers["x-first-death-exchange"]) == (["audit"], False, "x")
    assert down.channel.ready("audit") == 0
