"""How leveretctl migrate makes definitions follow the old broker."""
import contextlib
import http.server
import json
import threading

import pytest
from management import EVERYTHING, address_of, eventually
from migration_tools import Brokers
from shovel_tools import STREAM, fill

READER = EVERYTHING | {"write": "^$"}
SESSION = "mqtt-subscription-aqos"


@pytest.fixture
def brokers(start_daemon, connect, tmp_path):
    pair = Brokers(start_daemon, connect, tmp_path)
    yield pair
    pair.kill_commands()


def has(api, path):
    return api.send("GET", path)[0] == 200


def bind(api, queue, key, source="amq.topic", **arguments):
    api("PUT", f"queues/%2F/{queue}", {"durable": True})
    api("POST", f"bindings/%2F/e/{source}/q/{queue}", {"routing_key": key, "arguments": arguments})


def keys(api, queue, source="amq.topic"):
    return sorted(it["routing_key"] for it in api("GET", f"bindings/%2F/e/{source}/q/{queue}"))


def put_policy(api, name, definition, kind="policies", priority=0):
    api("PUT", f"{kind}/%2F/{name}", {"pattern": "^jobs$", "definition": definition, "priority": priority})


def test_changes_and_removals_follow_while_the_command_runs(brokers):
    old, new = brokers.old, brokers.new
    for user in ("leaver", "app", "banned"):
        old.add_user(user)
    old("PUT", "user-limits/app/max-channels", {"value": 5})
    old("PUT", "vhost-limits/%2F/max-queues", {"value": 50})
    old("PUT", "topic-permissions/%2F/app", {"exchange": "amq.topic", "write": "a", "read": "a"})
    old("PUT", "global-parameters/site", {"value": 1})
    put_policy(old, "p", {"max-length": 9})
    put_policy(old, "p", {"max-length": 9}, "operator-policies")
    bind(old, "jobs", "a b.#", z=1, a="x")
    bind(old, "jobs", "a b.#")
    bind(old, SESSION + "0", "news")
    client = brokers.channel(old)
    client.bind("jobs", "amq.topic", "wire/%", {"z": "1", "a": "2"})
    brokers.start()
    brokers.await_output("definitions are imported")
    assert keys(new, SESSION + "1") == ["news"]

    removed = ["users/leaver", "permissions/%2F/banned", "topic-permissions/%2F/app", "policies/%2F/p",
               "operator-policies/%2F/p", "global-parameters/site", "parameters/vhost-limits/%2F/limits"]
    for path in removed:
        assert has(new, path), path
        old("DELETE", path)
    old("DELETE", "user-limits/app/max-channels")
    old("PUT", "users/app", {"password": "rotated", "tags": "monitoring"})
    old("PUT", "permissions/%2F/app", READER)
    client.unbind("jobs", "amq.topic", "a b.#")
    client.unbind("jobs", "amq.topic", "wire/%", {"z": "1", "a": "2"})
    client.unbind(SESSION + "0", "amq.topic", "news")
    client.bind("jobs", "amq.topic", "refund")
    eventually(lambda: keys(new, "jobs") == ["a b.#", "refund"])
    client.connection.close()
    assert "The user 'leaver' is gone from RabbitMQ, so it is removed" in brokers.end()
    assert [path for path in removed if has(new, path)] == []
    assert keys(new, SESSION + "1") == []
    assert {"z": 1, "a": "x"} in [it["arguments"] for it in new("GET", "queues/%2F/jobs/bindings")]
    for path in ("users/app", "permissions/%2F/app"):
        assert new("GET", path) == old("GET", path)


def test_a_second_run_follows_too_but_undoes_nothing_and_drops_nothing(brokers):
    old, new = brokers.old, brokers.new
    for user in ("leaver", "edited", "disputed", "revoked", "adopted"):
        old.add_user(user)
    old("PUT", "vhosts/shop")
    old("PUT", "permissions/shop/edited", EVERYTHING)
    old("PUT", "exchanges/%2F/events", {"type": "topic", "durable": True})
    old("PUT", "exchanges/%2F/transient", {"type": "topic", "durable": False})
    for queue, key, source in [("jobs", "unbound", "amq.topic"), ("jobs", "k", "events"), ("jobs", "k", "transient"),
                               ("gone", "k", "amq.topic"), ("unwanted", "k", "amq.topic")]:
        bind(old, queue, key, source)
    put_policy(old, "short", {"max-length": 1})
    put_policy(old, "exempt", {"max-length": 100}, priority=1)
    brokers.run()

    client = brokers.channel(new)
    fill(client, "jobs", range(3))
    client.connection.close()
    new.add_user("local")
    for user in ("edited", "disputed", "adopted"):
        new("PUT", f"users/{user}", {"password": "mine", "tags": "monitoring"})
    for path in ("users/revoked", "bindings/%2F/e/amq.topic/q/jobs/unbound", "queues/%2F/unwanted"):
        new("DELETE", path)
    new.daemon.stop()
    new.daemon.start()
    brokers.await_depth("jobs", 3)
    for user in ("disputed", "local"):
        old("PUT", f"users/{user}", {"password": "theirs", "tags": "policymaker"})
    for path in ("users/leaver", "users/adopted", "vhosts/shop", "queues/%2F/gone", "exchanges/%2F/events",
                 "policies/%2F/exempt"):
        old("DELETE", path)
    put_policy(old, "ttl", {"message-ttl": 3_600_000}, "operator-policies")
    assert "user 'leaver' is gone" in brokers.run("--dry-run") and has(new, "users/leaver")

    output = brokers.run()
    for text in ["user 'disputed' differs", "user 'revoked' was removed in Leveret", "vhost 'shop' is gone",
                 "queue 'gone' in vhost '/' is gone", "exchange 'events' in vhost '/' is gone",
                 "'ttl' in vhost '/' is not imported, because that would drop messages",
                 "not removed in Leveret, because that would drop messages"]:
        assert text in output
    assert {it["name"]: it["tags"] for it in new("GET", "users") if "administrator" not in it["tags"]} == {
        "edited": ["monitoring"], "disputed": ["monitoring"], "adopted": ["monitoring"], "local": []}
    assert has(new, "permissions/shop/edited") and has(new, "permissions/%2F/adopted")
    assert keys(new, "jobs") == [] and not has(new, "queues/%2F/unwanted")
    assert keys(new, "gone") == keys(new, "jobs", "events") == keys(new, "jobs", "transient") == ["k"]
    assert brokers.channel(new).bodies("jobs") == list("012")

    brokers.await_depth("jobs", 0)
    old("PUT", "queues/%2F/gone", {"durable": True})
    brokers.run("-p", "/")
    assert has(new, "operator-policies/%2F/ttl") and not has(new, "policies/%2F/exempt")
    assert keys(new, "gone") == ["k"]


def test_the_operator_is_not_locked_out(brokers):
    old = brokers.old
    old.add_user("boss", "administrator")
    brokers.run()
    old("DELETE", "permissions/%2F/boss")
    old("PUT", "users/boss", {"password": "other", "tags": ""})
    target = ["--url", "http://boss:s3cret@{}:{}".format(*address_of(brokers.new.daemon))]
    assert "this command logs in as that user" in brokers.run(target=target)
    assert has(brokers.new, "permissions/%2F/boss")

    brokers.new("DELETE", "users/mover")
    old("DELETE", "users/guest")
    assert "Leveret would have no administrator" in brokers.run()
    assert brokers.new("GET", "users/boss")["tags"] == []


class DegradedApi(http.server.BaseHTTPRequestHandler):
    """Answers as a RabbitMQ does that has no statistics, and whose node with the queues is down."""

    def do_GET(self):
        api, path = self.server.api, self.path.removeprefix("/api/")
        status, content = api.send("GET", path)
        if path == "overview":
            del content["listeners"]
            content["disable_stats"] = True
        elif path.startswith("nodes"):
            content.append({"name": "b", "running": self.server.node_is_back} if "running" in path else [])
        elif path.startswith("queues"):
            for queue in content:
                if queue["type"] == "quorum":
                    queue["members"] = queue["online"] = [*queue["members"], "b"]
        elif path.startswith("health/checks/port-listener"):
            status, content = 503, {"ports": [self.server.server_port, api.daemon.address[1]]}
        elif path == "definitions":
            content["bindings"] = []
        body = json.dumps(content).encode()
        self.send_response(status)
        self.send_header("content-type", "application/json")
        self.send_header("content-length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


@contextlib.contextmanager
def degraded_api(brokers):
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), DegradedApi) as server:
        server.api, server.node_is_back = brokers.old, False
        threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
        try:
            yield server, f"http://guest:guest@127.0.0.1:{server.server_port}"
        finally:
            brokers.kill_commands()
            server.shutdown()


def test_a_broker_without_statistics_and_with_a_node_down_is_read_and_nothing_is_removed(brokers):
    bind(brokers.old, "jobs", "k")
    brokers.run()
    brokers.old.add_user("late")
    with degraded_api(brokers) as (_, url):
        # Another connection of the same user does not prove that an address is right.
        brokers.channel(brokers.old)
        brokers.new("PUT", "cluster-name", {"name": "new"})
        wrong = "amqp://{}:{}".format(*brokers.new.daemon.address)
        assert "not the same broker" in brokers.run("--amqp-url", wrong, url=url, code=64)
        brokers.start(url=url)
        brokers.await_output("definitions are imported")
    assert "Leveret keeps it while a part of RabbitMQ is down" in brokers.output()
    assert keys(brokers.new, "jobs") == ["k"] and has(brokers.new, "users/late")


def test_queues_without_a_majority_are_not_read_until_their_node_is_back(brokers):
    old = brokers.channel(brokers.old)
    for queue, arguments in {"log": STREAM, "votes": {"x-queue-type": "quorum"}, "jobs": {}, "lost": {}}.items():
        old.queue(queue, durable=True, arguments=arguments)
        fill(old, queue, range(3))
    with degraded_api(brokers) as (server, url):
        brokers.start("--move", "jobs|votes", url=url)
        for text in ["node b is down", "To move: 6 messages in 3 queues, and about 0 messages in 1 stream",
                     "'log' in vhost '/' is down in RabbitMQ. Start b.", "'votes' in vhost '/' is down in RabbitMQ"]:
            brokers.await_output(text)
        brokers.old("DELETE", "queues/%2F/lost")
        brokers.await_output("disappeared from RabbitMQ. When it was last seen, it had 3 messages")
        brokers.await_depth("jobs", 3)
        assert old.ready("votes") == 3
        server.node_is_back = True
        old.connection.close()
        assert "Moved 9 messages in this run" in brokers.end()

        for queue in ("log", "votes"):
            brokers.old("DELETE", "queues/%2F/" + queue)
        server.node_is_back = False
        assert "node b could not be checked" in brokers.run(url=url)
