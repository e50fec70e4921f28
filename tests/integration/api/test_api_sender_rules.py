"""Move, copy and redrive follow the rules for their user's own publishes."""
import http.client
import json
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
from management import EVERYTHING, QUICK_HASHES, Api, address_of, eventually

CONFIG = QUICK_HASHES + """
exchanges: [{name: events, type: topic}, {name: inner, type: direct, internal: true}]
queues: [from, to]
bindings: [{source: events, destination: from, routing_key: '#'}]
"""
LIMITED = CONFIG + """
users:
  - {name: guest, password: guest, tags: [administrator]}
  - {name: counted, password: pw, tags: [management], limits: {max_publish_rate: 20}}
  - {name: crawling, password: pw, tags: [management], limits: {max_publish_rate: 1}}
permissions:
  - {user: guest, vhost: /, configure: '.*', write: '.*', read: '.*'}
  - {user: counted, vhost: /, configure: '.*', write: '.*', read: '.*'}
"""


def arrived(api):
    return [(it["exchange"], it["routing_key"], it["properties"].get("user_id"))
            for it in api("POST", "queues/%2F/to/peek", {})["messages"]]


def limited(start_daemon, connect, count):
    api = Api(start_daemon(LIMITED))
    api("PUT", "permissions/%2F/crawling", EVERYTHING)
    channel = connect(api.daemon.address).channel()
    for _ in range(count):
        channel.publish("", "from", b"x")
    channel.await_ready("from", count)
    return api, channel


@pytest.mark.parametrize("verb", ["move", "copy"])
def test_a_message_keeps_only_what_its_sender_could_publish(start_daemon, connect, verb):
    api = Api(start_daemon(CONFIG))
    user = api.add_user("ann", "management")
    api("PUT", "topic-permissions/%2F/ann", {"exchange": "events", "write": "^shop", "read": ""})
    channel = connect(api.daemon.address).channel()
    for key in ("shop.a", "billing.a"):
        channel.publish("events", key, user_id="guest")
    channel.await_ready("from", 2)
    api("POST", "queues/%2F/from/copy", {"destination": "to"})
    user("POST", f"queues/%2F/from/{verb}", {"destination": "to"})
    assert arrived(api) == [("events", "shop.a", "guest"), ("events", "billing.a", "guest"),
                            ("events", "shop.a", None), ("", "to", None)]


def test_redrive_does_not_trust_a_forged_death(start_daemon):
    api = Api(start_daemon(CONFIG))
    user = api.add_user("ann", "management", EVERYTHING | {"write": r"^(amq\.default|amq\.direct|amq\.mqtt.*|inner)$"})
    for exchange in ("events", "inner", "amq.mqtt.addressed:2r7", "amq.direct"):
        death = {"queue": "to", "exchange": exchange, "routing-keys": ["billing.a"]}
        user("POST", "exchanges/%2F/amq.default/publish", {
            "routing_key": "from", "payload": "", "payload_encoding": "string",
            "properties": {"headers": {"x-death": [death]}}})
    assert user("POST", "queues/%2F/from/redrive", {})["done"] == 4
    assert arrived(api) == [("", "to", None)] * 3 + [("amq.direct", "billing.a", None)]


def test_copies_count_against_the_rate_limit(start_daemon, connect):
    api, _ = limited(start_daemon, connect, 14)
    begin = time.monotonic()
    assert Api(api.daemon, "counted", "pw")("POST", "queues/%2F/from/copy", {"destination": "to"})["done"] == 14
    assert time.monotonic() - begin > 0.5


@pytest.mark.parametrize("withdrawn", ["permission", "tag"])
def test_a_move_stops_when_its_permission_is_withdrawn(start_daemon, connect, withdrawn):
    api, channel = limited(start_daemon, connect, 200)
    with ThreadPoolExecutor(1) as pool:
        user = Api(api.daemon, "crawling", "pw")
        move = pool.submit(user.send, "POST", "queues/%2F/from/move", {"destination": "to"})
        eventually(lambda: channel.ready("to") > 0)
        if withdrawn == "tag":
            api.daemon.reload(LIMITED.replace("[management]", "[]"), "configuration reloaded")
        else:
            api("DELETE", "permissions/%2F/crawling")
        assert move.result()[0] == 401
    assert channel.ready("from") == 200 - channel.ready("to") > 0


def test_a_move_stops_when_its_client_has_gone(start_daemon, connect):
    api, channel = limited(start_daemon, connect, 200)
    link = http.client.HTTPConnection(*address_of(api.daemon))
    link.request("POST", "/api/queues/%2F/from/move", json.dumps({"destination": "to"}),
                 Api(api.daemon, "crawling", "pw").headers)
    eventually(lambda: channel.ready("to") > 0)
    link.close()
    api.daemon.wait_log('/move {"destination":"to"}: 503')
    assert channel.ready("from") == 200 - channel.ready("to") > 0
