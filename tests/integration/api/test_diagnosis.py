"""What the API has for the management page: reasons, previews, the map, and who may see them."""
from urllib.parse import urlencode

import pytest
from management import QUICK_HASHES, Api, eventually


@pytest.fixture
def api(start_daemon):
    return Api(start_daemon(QUICK_HASHES))


@pytest.fixture
def client(api, connect):
    """It has put thirty messages of ten bytes into q."""
    channel = connect(api.daemon.address, client_properties={"connection_name": "shop"}).channel()
    channel.exchange("dead")
    channel.exchange("x", arguments={"alternate-exchange": "dead"})
    channel.bind(channel.queue("q", arguments={"x-dead-letter-exchange": "dead"}), "x", "k")
    for _ in range(30):
        channel.publish("x", "k", b"0123456789")
    channel.await_ready("q", 30)
    return channel


@pytest.mark.parametrize("kind", ["policies", "operator-policies"])
@pytest.mark.parametrize(("definition", "lost"), [
    ({"max-length": 12}, 18), ({"max-length-bytes": 95}, 21), ({"message-ttl": 0}, 30), ({"message-ttl": 10**7}, 0),
    ({"max-length": 1, "overflow": "reject-publish"}, 0)])
def test_a_policy_costs_what_its_preview_has_said(api, client, kind, definition, lost):
    policy = {"pattern": "^q", "definition": definition}
    preview = api("POST", f"{kind}/%2F/p/preview", policy)
    assert (preview["lost"], client.ready("q")) == (lost, 30)
    assert preview["objects"][0]["after"] == definition | {"dead-letter-exchange": "dead"}
    api("PUT", f"{kind}/%2F/p", policy)
    client.await_ready("q", 30 - lost)


def test_the_map_has_every_way_and_the_queue_knows_who_holds_what(api, client):
    client.call("basic.qos", prefetch_count=2)
    client.consume("q", "worker")
    client.deliveries(2)
    drawn = api("GET", "map/%2F")
    names = [box["name"] for box in drawn["boxes"]]
    assert {f"{names[it['from']]} {it['way']} {names[it['to']]}" for it in drawn["lines"]} == {
        "shop publishes x", "x binding q", "x alternate dead", "q dead_letter dead", "q consumes shop"}
    assert [(it["delivery_tag"], it["consumer_tag"]) for it in api("GET", "queues/%2F/q/unacked")] == [
        (1, "worker"), (2, "worker")]
    assert api("GET", "queues/%2F/q?explain=true")["publishers"][0]["user_provided_name"] == "shop"


def test_dropped_messages_and_flapping_need_attention_and_history_is_kept(api, client, connect):
    client.publish("x", "astray")
    for _ in range(35):
        connect(api.daemon.address).close()
    eventually(lambda: [it["trouble"] for it in api("GET", "attention")] == ["unroutable", "no_consumer", "flapping"])
    eventually(lambda: 30 in api("GET", "queues/%2F/q?chart=86400")["messages_details"]["chart"]["values"])


def test_several_at_once_show_no_more_than_each_alone(api, client):
    stranger = api.add_user("stranger", "management")
    api("DELETE", "permissions/%2F/stranger")
    paths = ["attention", "search", "map/%2F", "queues/%2F/q/unacked", "log", "configuration", "several"]
    target = "several?" + urlencode(dict(enumerate(paths)))
    assert [part["status"] for part in api("GET", target).values()] == [200] * 6 + [404]
    answers = stranger("GET", target)
    assert [part["status"] for part in answers.values()] == [200, 200, 401, 401, 401, 401, 404]
    assert answers["0"]["body"] == answers["1"]["body"]["items"] == []
