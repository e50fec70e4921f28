"""What the management API shows: to which tag, on which page, and about the node."""
import itertools
from urllib.parse import quote

import pytest
from management import QUICK_HASHES, Api, address_of


@pytest.fixture
def api(start_daemon):
    api = Api(start_daemon(QUICK_HASHES))
    api("PUT", "vhosts/shut")
    return api


def names(rows):
    return [(row.get("vhost"), row["name"]) for row in rows]


def test_monitoring_sees_all_clients_but_objects_only_where_it_has_permissions(api, connect):
    api("PUT", "policies/shut/private-policy", {"pattern": "none", "definition": {"max-length": 1}})
    api("PUT", "vhost-limits/shut/max-queues", {"value": 9})
    hidden = connect(api.daemon.address, vhost="shut").channel()
    hidden.bind(hidden.queue("private-queue"), hidden.exchange("private-exchange"))
    hidden.publish("", "private-queue")
    hidden.consume(hidden.queue("consumed"))
    shared = connect(api.daemon.address).channel()
    shared.consume(shared.queue("shared"))
    watcher, plain = api.add_user("watcher", "monitoring"), api.add_user("plain", "management")
    for path in ("queues", "queues?page=1", "exchanges", "exchanges?page=1&name=p", "bindings", "policies",
                 "search?q=private", "attention"):
        assert ["private" in str(user("GET", path)) for user in (api, watcher, plain)] == [True, False, False], path
    for path in ("queues/shut", "queues/shut/consumed", "exchanges/shut", "bindings/shut", "policies/shut", "map/shut",
                 "vhosts/shut/connections"):
        assert [user.send("GET", path)[0] for user in (api, watcher, plain)] == [200, 401, 401], path
    assert watcher.send("POST", "route", {"vhost": "shut", "exchange": "amq.topic"})[0] == 401
    for path, count in (("consumers", 2), ("consumers/shut", 1), ("connections", 2), ("vhost-limits", 1)):
        assert [len(user("GET", path)) for user in (watcher, plain)] == [count, 0], path
    for path in ("vhost-limits/shut", "connections/username/guest"):
        assert [user.send("GET", path)[0] for user in (watcher, plain)] == [200, 401], path
    assert [user("GET", "overview")["object_totals"]["queues"] for user in (watcher, plain)] == [3, 1]


@pytest.mark.parametrize("kind", ["queues", "exchanges", "queues/shut", "exchanges/%2F", "connections"])
def test_pages_are_slices_of_the_whole_list(api, connect, kind):
    # More than the broker lists in one step.
    for vhost, count in (("/", 270), ("shut", 30)):
        channel = connect(api.daemon.address, vhost=vhost).channel()
        for n in range(count):
            channel.send("queue.declare", queue=f"n{n * 7 % count}", nowait=True)
            channel.send("exchange.declare", exchange=f"n{n * 7 % count}", type="direct", nowait=True)
        channel.sync()
    for _ in range(4):
        connect(api.daemon.address)
    for order, reverse, part in itertools.product(("", "name"), ("false", "true"), ("", "1")):
        query = f"{kind}?sort={order}&sort_reverse={reverse}&columns=name,vhost"
        whole = names(api("GET", query))
        assert len(set(whole)) == len(whole) > 0
        wanted = [it for it in whole if part in it[1]]
        size = len(wanted) // 3 + 1
        pages = [api("GET", f"{query}&name={part}&page={n}&page_size={size}&paged=true") for n in (1, 2, 3, 4)]
        assert [it for page in pages for it in names(page["items"])] == wanted, query
        assert {(page["total_count"], page["filtered_count"]) for page in pages} == {(len(whole), len(wanted))}
    assert api.send("GET", f"{kind}?page=9")[1]["error"] == "page_out_of_range"
    assert len(api("GET", "queues?columns=name")) == len(api("GET", "bindings?columns=source")) == 300


def test_one_object_is_found_with_its_present_state(api, connect):
    reader, writer = (connect(api.daemon.address).channel() for _ in range(2))
    reader.consume(reader.queue("q", exclusive=True), "mine")
    for key in ("", "a b+~", "~"):
        reader.bind("q", "amq.direct", key)
    for count in (1, 2):
        writer.publish("amq.direct", "")
        writer.sync()
        assert api("GET", "exchanges/%2F/amq.direct")["message_stats"]["publish_in"] == count
    reader.deliveries(2)
    queue = api("GET", "queues/%2F/q")
    details = queue["consumer_details"][0]["channel_details"]
    assert queue["owner_pid_details"]["name"] == details["connection_name"]
    assert api("GET", "connections/" + quote(details["connection_name"]))["channels"] == 1
    assert api("GET", "channels/" + quote(details["name"]))["consumer_details"][0]["consumer_tag"] == "mine"
    assert [it["consumer_tag"] for it in api("GET", "queues/%2F/q/unacked")] == ["mine", "mine"]
    for binding in api("GET", "bindings/%2F/e/amq.direct/q/q"):
        found = api("GET", "bindings/%2F/e/amq.direct/q/q/" + quote(binding["properties_key"]))
        assert found["properties_key"] == binding["properties_key"]
    assert api.send("GET", "bindings/%2F/e/amq.direct/q/q/other")[0] == 404


def test_the_newest_sample_is_the_present_figure(api, connect):
    channel = connect(api.daemon.address).channel()
    channel.publish("", channel.queue("q"))
    channel.await_ready("q", 1)
    details = api("GET", "queues/%2F/q?lengths_age=600&lengths_incr=60")["messages_details"]
    assert details["samples"][0]["sample"] == 1 and details["avg"] > 0 and details["avg_rate"] > 0


def test_the_node_describes_itself_as_tools_expect(api):
    port = str(address_of(api.daemon)[1])
    for contexts in (api("GET", "overview")["contexts"], api("GET", "nodes")[0]["contexts"]):
        assert {(it["description"], it["path"]) for it in contexts if it["port"] == port} == {
            ("RabbitMQ Management", "/")}
    assert api("GET", "extensions") == [{"javascript": "main.js"}]
    for kind, rest in itertools.product(("connections", "publishers", "consumers"), ("", "/", "/%2F")):
        assert api("GET", f"stream/{kind}{rest}") == []
    enabled = {it["name"] for it in api("GET", "feature-flags") if it["state"] == "enabled"}
    assert {"maintenance_mode_status", "drop_unroutable_metric", "empty_basic_get_metric"} <= enabled
