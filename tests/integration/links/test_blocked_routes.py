"""A full queue or an oversized message stops no other route of a link."""
import pytest
from federation_sites import Site
from management import EVERYTHING, QUICK_HASHES, Api, eventually
from shovel_tools import FULL_AT_THREE, definition, uri_of


def link(kind, up, down):
    """Forwards the exchange 'x' with a prefetch limit of 2. Returns the name of the source queue."""
    if kind == "federation":
        down.follow(up, prefetch_count=2).await_links()
        return up.link_queues()[0]["name"]
    uris = {"local": f"amqp:///{down.vhost}", "remote": down.uri(),
            "untagged": f"{uri_of(down.daemon.address, 'app:s3cret@')}/{down.vhost}"}
    down.api("PUT", "parameters/shovel/@/s", definition(
        src_uri=up.uri(), src_queue="q", src_prefetch_count=2, dest_uri=uris[kind], dest_exchange="x"))
    return "q"


def depth(site, queue):
    return next(it.get("messages") for it in site.api("GET", "queues/@") if it["name"] == queue)


@pytest.mark.parametrize("kind", ["federation", "local", "remote"])
def test_messages_wait_for_a_full_queue_and_the_other_queues_get_each_once(start_daemon, kind):
    daemon = start_daemon(QUICK_HASHES)
    up, down = Site(daemon, "#"), Site(daemon, "slow", arguments=FULL_AT_THREE)
    spills = FULL_AT_THREE | {"x-overflow": "reject-publish-dlx", "x-dead-letter-exchange": "amq.fanout"}
    down.channel.bind(down.channel.queue("spills", durable=True, arguments=spills), "x", "slow")
    down.channel.bind(down.channel.queue("dead", durable=True), "amq.fanout")
    down.channel.bind(down.channel.queue("all", durable=True), "x", "#")
    source = link(kind, up, down)
    up.publish(range(12), "slow")
    up.publish([12], "fast")
    assert down.take(13, "all") == list(range(13))
    eventually(lambda: depth(up, source) == 0)
    assert [down.channel.ready(name) for name in ("q", "all")] == [3, 0]
    Api(daemon).kill_and_start()
    down.channel = down.connect()
    assert down.take(12) == down.take(3, "spills") + down.take(9, "dead") == list(range(12))


def test_a_nack_of_another_broker_holds_up_only_its_route(start_daemon):
    daemon = start_daemon(QUICK_HASHES)
    up, down = Site(daemon, "#"), Site(daemon, "slow", arguments=FULL_AT_THREE)
    Api(daemon).add_user("app")
    down.api("PUT", "permissions/@/app", EVERYTHING)
    down.channel.bind(down.channel.queue("other"), "x", "fast")
    link("untagged", up, down)
    up.publish(range(4), "slow")
    up.publish(range(5), "fast")
    assert down.take(5, "other") == list(range(5))
    eventually(lambda: down.api("GET", "shovels/@")[0]["state"] == "blocked")
    assert down.take(4) == list(range(4))


@pytest.mark.parametrize("kind", ["federation", "local"])
def test_oversized_messages_are_passed_and_arrive_when_the_limit_is_raised(start_daemon, kind):
    up = Site(start_daemon(QUICK_HASHES), "k")
    down = Site(start_daemon(QUICK_HASHES + "limits: {max_message_size: 4096}\n"), "k")
    source = link(kind, up, down)
    # The first one also exceeds the memory that a link has for unconfirmed messages.
    sizes = [9 << 20, 5000, 5000]
    for number, size in enumerate(sizes):
        up.publish([number])
        up.channel.publish("x", "k", b"x" * size, delivery_mode=2)
        up.channel.wait("basic.ack", timeout=60)
    up.publish([3])
    assert down.take(4) == list(range(4))
    eventually(lambda: depth(up, source) == 3 and "max_message_size" in str(down.api("GET", "attention")))

    up.api("DELETE", "connections/username/guest")
    up.channel = up.connect()
    up.publish([4])
    assert down.take(1) == [4]
    eventually(lambda: depth(up, source) == 3)
    eventually(lambda: [it["pending"] for it in down.links() + down.api("GET", "shovels")] == [3])

    down.daemon.stop()
    down.daemon.write_config(QUICK_HASHES)
    down.daemon.start()
    channel = down.connect()
    while sizes:
        # The lost connection may have repeated the last small message.
        if (body := channel.get_soon("q", timeout=60).body) != b"4":
            sizes.remove(len(body))


def test_a_full_destination_queue_gives_a_cc_queue_no_duplicates(start_daemon):
    daemon = start_daemon(QUICK_HASHES)
    up, down = Site(daemon, "k"), Site(daemon, "k", arguments=FULL_AT_THREE)
    down.channel.queue("audit")
    up.publish(range(6), headers={"CC": ["audit"]})
    down.api("PUT", "parameters/shovel/@/s", definition(
        src_uri=up.uri(), src_queue="q", dest_uri=down.uri(), dest_queue="q"))
    assert down.take(6, "audit") == list(range(6))
    assert down.take(6) == list(range(6))
    assert down.channel.ready("audit") == 0
    # Keys that name no other queue leave the backlog at the source.
    up.publish(range(6), headers={"CC": ["q", "missing"]})
    eventually(lambda: "basic.nack" in down.api("GET", "shovels/@")[0].get("reason", ""))
