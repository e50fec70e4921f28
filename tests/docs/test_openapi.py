"""/api/openapi.json describes exactly the broker's routes, and real requests and responses match it."""
import http.client
import json
import re
from pathlib import Path
from urllib.parse import parse_qs, quote, urlencode

import amqp10_wire
import amqp_wire
import mqtt_wire
import pytest
from daemon import Daemon
from jsonschema import Draft202012Validator
from management import QUICK_HASHES, Api, address_of, eventually

ROUTES = Path(__file__).resolve().parents[2] / "server/management/api/openapi/routes.yaml"
CONFIG = QUICK_HASHES + """
listeners: [{address: 127.0.0.1, port: 0}, {address: 127.0.0.1, port: 0, protocol: mqtt}]
exchanges:
  - {name: in, type: topic}
  - {name: once, type: x-message-deduplication, arguments: {x-cache-size: 10}}
  - {name: router, type: x-router, arguments: {x-control-queue: control}}
queues:
  - {name: spare}
  - {name: short, arguments: {x-max-length: 1, x-queue-type: quorum}}
  - {name: log, arguments: {x-queue-type: stream}}
"""
POLICY = {"pattern": "^(jobs|out)$", "definition": {"max-length": 100}}
RULE = {"rule": "body.total > 1", "destination": "jobs"}
MESSAGE = {"routing_key": "k", "properties": {"headers": {"a": 1}}, "payload": '{"total": 2}',
           "payload_encoding": "string"}
SHOVEL = {"src-uri": "amqp://", "src-queue": "from", "dest-uri": "amqp://", "dest-queue": "to"}

# The requests that populate the broker, in order. The test finds the operations without a body by itself.
CHANGES = [
    ("PUT vhosts/{vhost}", {"description": "d", "tags": "a"}, {"vhost": "other"}),
    ("PUT users/{user}", {"password": "p", "tags": ["management"]}),
    ("PUT permissions/{vhost}/{user}", {"configure": "", "write": ".*", "read": ".*"}),
    ("PUT topic-permissions/{vhost}/{user}", {"exchange": "out", "write": "^a", "read": "^a"}),
    ("PUT user-limits/{user}/{user_limit}", {"value": 5}),
    ("PUT vhost-limits/{vhost}/{vhost_limit}", {"value": 100}),
    ("POST users/{user}/may", {"access": "write", "name": "out", "routing_key": "k"}),
    ("POST users/{user}/authenticate", {"password": "p"}),
    ("POST users/{user}/explain-login", {"password": "p"}),
    ("POST users/generate-passwords", {"users": ["device"], "like": "guest", "replace": True}),
    ("POST users/bulk-delete", {"users": ["nobody", "device"]}),
    ("POST login", {"username": "guest", "password": "guest"}),
    ("PUT queues/{vhost}/{queue}", {"arguments": {"x-dead-letter-exchange": "amq.direct", "x-group-by": "a"}}),
    ("PUT exchanges/{vhost}/{exchange}", {"type": "topic", "arguments": {"alternate-exchange": "router"}}),
    ("POST bindings/{vhost}/e/{source}/q/{queue}", {"routing_key": "k"}),
    ("POST bindings/{vhost}/e/{source}/e/{exchange}", {"routing_key": "k"}),
    ("POST routers/{vhost}/{router}/rules", RULE),
    ("POST routers/{vhost}/{router}/check", RULE | {"message": MESSAGE}),
    ("POST routers/{vhost}/{router}/check", {"rule": "body >"}),
    ("POST route", {"exchange": "in", "routing_key": "k", "body": "{}"}),
    ("POST configuration/reload", {"dry_run": True}),
    ("POST policies/{vhost}/{name}/preview", POLICY),
    ("POST operator-policies/{vhost}/{name}/preview", POLICY),
    ("PUT policies/{vhost}/{name}", POLICY),
    ("PUT operator-policies/{vhost}/{name}", POLICY),
    ("PUT parameters/{component}/{vhost}/{name}", {"value": SHOVEL}, {"component": "shovel"}),
    ("PUT parameters/{component}/{vhost}/{name}", {"value": {"uri": "amqp:///other"}}),
    ("PUT policies/{vhost}/{name}", {"pattern": "^amq.fanout$", "definition": {"federation-upstream": "x"}},
     {"name": "f"}),
    ("PUT global-parameters/{name}", {"value": [1]}),
    ("PUT cluster-name", {"name": "test"}),
    ("PUT cluster/nodes/{node}", {"address": "127.0.0.1"}),
    ("POST definitions?report=true", {"queues": [{"vhost": "/", "name": "imported"}]}),
    ("POST definitions/{vhost}", {"exchanges": [{"name": "imported"}]}),
    *[("POST exchanges/{vhost}/{exchange}/publish", MESSAGE)] * 6,
    ("POST queues/{vhost}/{queue}/peek", {"count": 2, "filter": {"headers": {"a": 1}}}),
    ("POST find/{vhost}", {"rule": "size > 0", "count": 1}),
    ("POST discarded/{vhost}/summary", {"filter": {"discard_reason": "purged"}}),
    ("POST queues/{vhost}/{queue}/get", {"count": 1, "ackmode": "reject_requeue_false", "encoding": "auto"}),
    ("POST queues/{vhost}/{queue}/copy", {"destination": "short"}),
    ("POST queues/{vhost}/{queue}/move", {"destination": "spare", "count": 1}),
    ("POST queues/{vhost}/{queue}/redrive", {"dry_run": True}),
    ("POST queues/{vhost}/{queue}/remove", {"count": 1}),
]
# A single broker refuses these over TCP.
REFUSED = ("cluster/", "process/")
DETAILS = "explain=true&memory=true&chart=60&msg_rates_age=10&msg_rates_incr=5"


def operations_of(document):
    return {f"{method.upper()} {path}": operation
            for path, methods in document["paths"].items() for method, operation in methods.items()}


def strict(node, document):
    """Resolves the references, and forbids the fields that a schema does not name."""
    if isinstance(node, list):
        return [strict(item, document) for item in node]
    if not isinstance(node, dict):
        return node
    if "$ref" in node:
        *_, kind, name = node["$ref"].split("/")
        return strict(document["components"][kind][name], document)
    closed = {"additionalProperties": False} if node.get("type") == "object" and "properties" in node else {}
    return {key: strict(value, document) for key, value in node.items()} | closed


class CheckedClient:
    """Sends requests such as "GET queues/{vhost}", and records where they differ from the description."""

    def __init__(self, api):
        self.api = api
        document = api("GET", "openapi.json")
        self.operations = {re.sub("/api/?", "", route, count=1): strict(operation, document)
                           for route, operation in operations_of(document).items()}
        self.unused = set(self.operations)
        self.problems = set()
        # The latest id below each first path segment.
        self.ids = {}
        self.names = {
            "vhost": "/", "queue": "jobs", "exchange": "out", "source": "in", "router": "router", "key": "k",
            "name": "x", "user": "app", "component": "federation-upstream", "user_limit": "max-channels",
            "vhost_limit": "max-queues", "filter": "#", "flag": "all", "part": 0, "port": api.daemon.address[1],
            "protocols": "amqp", "count": 1, "unit": "days", "variant": "used", "action": "start_app",
            "node": api("GET", "process")["node"]}

    def validate(self, route, value, schema):
        for error in Draft202012Validator(schema).iter_errors(value):
            cause = max(error.context or [error], key=lambda one: len(one.absolute_path))
            place = ".".join(part for part in cause.absolute_path if isinstance(part, str))
            self.problems.add(f"{route}: {place}: {cause.message[-200:]}")

    def send(self, request, body=None, names=None, fails=False):
        route = request.partition("?")[0]
        method, path = request.split(" ")
        subject = path.partition("/")[0]
        operation = self.operations[route]
        self.unused.discard(route)
        values = self.names | {"id": self.ids.get(subject)} | (names or {})
        assert (body is not None) == ("requestBody" in operation), f"{route} needs an entry in CHANGES"
        if body is not None:
            [(media_type, content)] = operation["requestBody"]["content"].items()
            self.validate(route, body, content["schema"])
            body = json.dumps(body) if media_type == "application/json" else urlencode(body)

        connection = http.client.HTTPConnection(*address_of(self.api.daemon), timeout=120)
        target = path.format_map({key: quote(str(value), safe="") for key, value in values.items()})
        connection.request(method, "/api/" + target, body, self.api.headers)
        response = connection.getresponse()
        data = response.read()
        connection.close()

        assert (response.status >= 400) == (fails or path.startswith(REFUSED)), (request, response.status, data)
        responses = operation["responses"]
        described = responses.get(str(response.status), responses["default"] if fails else None)
        if not described or bool(data) != ("content" in described):
            self.problems.add(f"{route}: status {response.status} with {len(data)} bytes is not described")
        elif "application/json" in described.get("content", {}):
            value = json.loads(data)
            self.validate(route, value, described["content"]["application/json"]["schema"])
            if isinstance(value, dict) and "id" in value:
                self.ids[subject] = value["id"]

    def send_unused(self, *methods):
        """Longer paths go first, so that an object is deleted after its parts."""
        for route in sorted(self.unused, key=lambda route: (-route.count("/"), route)):
            if route.startswith(methods):
                self.send(route)
                known = {parameter["name"] for parameter in self.operations[route]["parameters"]}
                if "page" in known:
                    self.send(f"{route}?page=1&paged=true")
                if known & set(parse_qs(DETAILS)):
                    self.send(f"{route}?{DETAILS}")


@pytest.fixture(scope="module")
def api(tmp_path_factory):
    daemon = Daemon(tmp_path_factory.mktemp("openapi"), CONFIG).start()
    yield Api(daemon)
    daemon.stop()


def test_every_route_has_a_description_and_every_description_has_a_route(api):
    served = operations_of(api("GET", "openapi.json"))
    assert sorted(re.findall(r"^  ([A-Z]+ /\S+):", ROUTES.read_text(), re.MULTILINE)) == sorted(served)
    assert [route for route, it in served.items() if "summary" not in it or len(it["responses"]) < 2] == []
    assert len({operation["operationId"] for operation in served.values()}) == len(served)


def test_the_required_tags_are_those_of_the_route_tables(api):
    tags = {re.sub(r"{\w+}", "*", route): operation["x-required-tag"]
            for route, operation in operations_of(api("GET", "openapi.json")).items()}
    for route in api("GET", "")["endpoints"]:
        shape = re.sub(r":\w+\??", "*", f"{route['method']} /api/{route['path']}").rstrip("/")
        assert tags[shape] == route["tag"]


def test_every_operation_answers_as_described(api):
    client = CheckedClient(api)
    for change in CHANGES:
        client.send(*change)
    client.ids["routers"] = api("GET", "routers/%2F/router/rules")[0]["id"]
    client.send("PUT routers/{vhost}/{router}/rules/{id}", RULE | {"priority": 1})

    channel = amqp_wire.connect(api.daemon.address).channel()
    channel.call("basic.qos", prefetch_count=1)
    for queue in ("jobs", "log", channel.queue(exclusive=True)):
        channel.consume(queue)
    channel.publish("in", "unroutable")
    channel.publish("", "control", b"invalid")
    channel.sync()
    [listed] = [one for one in api("GET", "channels") if one["consumer_count"] == 3]
    client.names.update(channel=listed["name"], connection=listed["connection_details"]["name"])
    device = mqtt_wire.Client(mqtt_wire.mqtt_address(api.daemon.output()), "device", will=("gone", {})).subscribe("c")
    client.names["client_id"] = "device"
    device.publish("a/b", retain=True)
    eventually(lambda: api("GET", "federation-links") and api("GET", "shovels") and api("GET", "attention"))
    client.ids["federation-links"] = api("GET", "federation-links")[0]["id"]

    # An idle tail expires, so it is used at once.
    client.send("POST exchanges/{vhost}/{exchange}/tails", {"rule": RULE["rule"]})
    client.send("POST exchanges/{vhost}/{exchange}/publish", MESSAGE)
    client.send_unused("GET exchanges/{vhost}/{exchange}/tails")
    client.send_unused("DELETE exchanges/{vhost}/{exchange}/tails")
    api("PUT", "queues/%2F/held", {})
    api("POST", "exchanges/%2F/amq.default/publish", MESSAGE | {"routing_key": "held"})
    client.send("POST queues/{vhost}/{queue}/deliveries", names={"queue": "held"})
    client.send("POST queues/{vhost}/{queue}/deliveries/{id}", {"action": "ack"}, names={"queue": "held"})
    client.send("POST backups", {"idle_timeout": 3600})

    client.send("GET several?me=whoami&missing=nothing")
    client.send("GET search?q=o")
    client.send("GET connections?protocol=mqtt")
    client.send("GET retained-tree/{vhost}?prefix=a/")
    with amqp10_wire.Client(api.daemon.address) as newer:
        newer.sender("/queues/held").send_all(["text"], subject="s")
        newer.receiver("/queues/log", filters={"rabbitmq:stream-offset-spec": "first"})
        names = {"connection": api("GET", "connections?protocol=amqp10")[0]["name"], "queue": "held"}
        for route in ("connections/{connection}/sessions", "vhosts/{vhost}/connections", "consumers/{vhost}"):
            client.send("GET " + route, names=names)
            client.unused.add("GET " + route)
        client.send("POST queues/{vhost}/{queue}/peek", {"count": 1}, names)
    client.send_unused("GET")
    client.send("GET queues/{vhost}/{queue}?" + DETAILS, names={"queue": "log"})
    client.send("GET exchanges/{vhost}/{exchange}?" + DETAILS, names={"exchange": "in"})
    client.send("GET queues/{vhost}/{queue}", names={"queue": "missing"}, fails=True)
    client.send("GET health/checks/port-listener/{port}", names={"port": 1}, fails=True)
    client.send("POST queues/{vhost}/{queue}/skip-unreadable", fails=True)
    client.send_unused("PUT", "POST")

    client.send("DELETE connections/{connection}")
    client.send("DELETE vhosts/{vhost}", names={"vhost": "other"})
    client.send("DELETE topic-permissions/{vhost}/{user}")
    client.send("PUT topic-permissions/{vhost}/{user}", {"exchange": "out", "write": "", "read": ""})
    client.send_unused("DELETE")
    assert not client.unused
    assert not client.problems, "\n".join(sorted(client.problems))
