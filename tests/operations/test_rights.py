"""Each tag against the API, and each set of permissions against AMQP's methods and the requests that stand for them."""
import itertools

import amqp_wire
import pytest
from management import EVERYTHING
from tenant import TAKE, message

TAGS = ["", "impersonator", "management", "policymaker", "monitoring", "administrator"]
GRANTS = ["".join(some) for n in range(4) for some in itertools.combinations("cwr", n)]
POLICY = {"pattern": "", "definition": {"max-length": 1}}
READS = {
    "management": "overview whoami vhosts queues queues/$ exchanges/$ bindings/$ consumers/$ connections channels "
                  "policies/$ cluster-name extensions health/checks/alarms aliveness-test/$",
    "policymaker": "parameters global-parameters",
    "monitoring": "nodes",
    "administrator": "users users/$ users/$/permissions permissions topic-permissions definitions vhosts/$/permissions",
}
CHANGES = [
    ("policymaker", "policies/$/p", POLICY), ("administrator", "operator-policies/$/p", POLICY),
    ("administrator", "vhosts/$-2", {}), ("administrator", "users/$-2", {"tags": "", "password": "pw"}),
    ("administrator", "user-limits/$/max-channels", {"value": 9}),
    ("administrator", "topic-permissions/$/$", {"exchange": "x", "read": "", "write": ""}),
    ("administrator", "permissions/$/$", EVERYTHING),
]
# The permissions that each needs, in an order in which all of them can succeed.
METHODS = [
    ("", "queue.declare", {"queue": "q", "passive": True}), ("", "basic.qos", {}), ("", "tx.select", {}),
    ("", "exchange.declare", {"exchange": "x", "passive": True}), ("", "confirm.select", {}),
    ("", "basic.recover", {"requeue": True}), ("", "basic.cancel", {"consumer_tag": "t"}),
    ("c", "queue.declare", {"queue": "n"}), ("c", "exchange.declare", {"exchange": "n", "type": "topic"}),
    ("cwr", "queue.declare", {"queue": "d", "arguments": {"x-dead-letter-exchange": "x"}}),
    ("cwr", "exchange.declare", {"exchange": "a", "type": "topic", "arguments": {"alternate-exchange": "x"}}),
    *(("wr", f"queue.{verb}", {"queue": "q", "exchange": "x"}) for verb in ("bind", "unbind")),
    *(("wr", f"exchange.{verb}", {"source": "amq.topic", "destination": "x"}) for verb in ("bind", "unbind")),
    *(("r", name, {"queue": "q"}) for name in ("basic.get", "queue.purge", "basic.consume")),
    ("w", "basic.publish", {}), ("c", "queue.delete", {"queue": "q"}), ("c", "exchange.delete", {"exchange": "x"}),
]
REQUESTS = [
    ("", "GET queues/$/q", None), ("c", "PUT queues/$/n", {}), ("c", "PUT exchanges/$/n", {}),
    ("wr", "POST bindings/$/e/x/q/q", {}), ("wr", "POST bindings/$/e/x/e/amq.topic", {}),
    ("wr", "DELETE bindings/$/e/x/q/q/k", None), ("w", "POST exchanges/$/x/publish", message("k")),
    ("r", "POST queues/$/q/get", TAKE), ("r", "DELETE queues/$/q/contents", None),
    ("c", "DELETE queues/$/q", None), ("c", "DELETE exchanges/$/x", None),
]
OUR_REQUESTS = [
    *(("r", f"POST queues/$/q/{verb}", {}) for verb in ("peek", "remove")),
    *(("wr", f"POST queues/$/q/{verb}", {"destination": "to"}) for verb in ("move", "copy", "redrive")),
]


def has(tag, needed):
    return tag in (needed, "administrator") or (needed == "management" and tag in TAGS[2:])


def user_with(api, tag, grant):
    channel = api.connect().channel()
    channel.bind(channel.queue("q"), channel.exchange("x"), "k")
    channel.queue("to")
    return api.add_user(tag, {access: ".*" if access[0] in grant else "" for access in EVERYTHING})


@pytest.mark.parametrize("tag", TAGS)
def test_a_tag_opens_its_endpoints_and_no_others(api, tag):
    user = api.add_user(tag)
    lines = [(needed, f"GET {path}", None) for needed, paths in READS.items() for path in paths.split()]
    lines += [(needed, f"{method} {path}", body) for needed, path, body in CHANGES for method in ("PUT", "DELETE")]
    assert {line: max(api.status(line, body, user), 204) for _, line, body in lines} == {
        line: 204 if has(tag, needed) else 401 for needed, line, _ in lines}


@pytest.mark.parametrize("tag", TAGS[2:])
def test_only_who_watches_sees_the_vhosts_and_clients_of_others(api, tag):
    user = api.add_user(tag, rights=None)
    api.connect().channel().queue("q")
    for kind in ("vhosts", "connections", "channels", "queues", "exchanges"):
        api.settled(kind, lambda rows: api.vhost in str(rows))
        seen = api.vhost in str(api(f"GET {kind}", user=user))
        assert seen == has(tag, "administrator" if kind in ("queues", "exchanges") else "monitoring"), kind
    assert api.status("PUT queues/$/n", {}, user) == 401


@pytest.mark.parametrize("grant", GRANTS)
@pytest.mark.parametrize("tag", TAGS)
def test_a_method_needs_its_permissions_whatever_the_tag(api, tag, grant):
    connection = api.connect(user_with(api, tag, grant))
    for needed, method, arguments in METHODS:
        channel, code = connection.channel(), 200
        try:
            channel.publish("x", "none") if method == "basic.publish" else channel.send(method, **arguments)
            channel.sync()
        except amqp_wire.ClosedByBroker as closed:
            code = closed.method.reply_code
        assert code == (200 if set(needed) <= set(grant) else 403), (method, arguments)


@pytest.mark.parametrize("requests", [REQUESTS, pytest.param(OUR_REQUESTS, marks=pytest.mark.ours)])
@pytest.mark.parametrize("grant", GRANTS)
@pytest.mark.parametrize("tag", TAGS)
def test_a_request_needs_a_tag_and_the_permissions_of_its_method(api, tag, grant, requests):
    user = user_with(api, tag, grant)
    assert {line: api.status(line, body, user) < 300 for _, line, body in requests} == {
        line: has(tag, "management") and set(needed) <= set(grant) for needed, line, _ in requests}
