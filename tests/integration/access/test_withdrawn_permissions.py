"""What happens to consumers, publishers and sessions of the management UI when a permission is withdrawn."""
import json

import pytest
from auth_mocks import Key, renew, serve, status_of, ui_session
from daemon import CONFIG
from management import EVERYTHING, QUICK_HASHES, Api, eventually

KEY = Key("one")
RELOADED = "configuration reloaded"


def consume_two_queues(admin, connection):
    """A channel with consumers of `open` and `secret`, and one unacknowledged message of the second."""
    channel = connection.channel()
    for queue in ("open", "secret"):
        admin.queue(queue)
        channel.consume(queue, queue)
    admin.publish("", "secret", b"before")
    assert channel.delivery().body == b"before"
    return channel


def check_that_only_secret_is_cancelled(admin, channel):
    assert channel.wait("basic.cancel").consumer_tag == "secret"
    admin.publish("", "secret", b"after")
    admin.publish("", "open", b"still")
    assert channel.delivery().body == b"still"
    channel.close()
    admin.await_ready("secret", 2)
    assert admin.bodies("secret") == ["before", "after"]


@pytest.mark.parametrize("loops", ["1", "4"])
def test_a_narrower_permission_cancels_consumers_and_stops_publishers(start_daemon, connect, monkeypatch, loops):
    monkeypatch.setenv("LEVERET_LOOPS", loops)
    api = Api(start_daemon(QUICK_HASHES))
    api.add_user("app")
    admin = connect(api.daemon.address).channel()
    connection = connect(api.daemon.address, user="app", password="s3cret")
    channel = consume_two_queues(admin, connection)
    publisher = connection.channel()
    admin.queue("sink")
    publisher.publish("", "sink", b"x")
    publisher.sync()
    api("PUT", "permissions/%2F/app", EVERYTHING | {"read": "^open$", "write": ""})
    check_that_only_secret_is_cancelled(admin, channel)
    publisher.publish("", "sink", b"x")
    publisher.closed_with(403, method="basic.publish")
    api.daemon.wait_log("user 'app' may no longer read queue 'secret' in vhost '/'")


def test_cleared_permissions_cancel_the_consumers_of_every_queue_type(start_daemon, connect):
    api = Api(start_daemon(QUICK_HASHES))
    api.add_user("app")
    channel = connect(api.daemon.address, user="app", password="s3cret").channel()
    channel.call("basic.qos", prefetch_count=10)
    kinds = {"classic", "quorum", "stream"}
    for kind in kinds:
        channel.consume(channel.queue(kind, durable=True, arguments={"x-queue-type": kind}), kind)
    connect(api.daemon.address).channel().publish("", "quorum", b"x")
    delivery = channel.delivery()
    api("DELETE", "permissions/%2F/app")
    assert {channel.wait("basic.cancel").consumer_tag for _ in kinds} == kinds
    channel.ack(delivery.delivery_tag)
    channel.close()
    assert connect(api.daemon.address).channel().ready("quorum") == 0
    assert api("GET", "consumers") == []


def test_a_reload_cancels_consumers_and_closes_the_connections_of_a_removed_user(start_daemon, connect):
    daemon = start_daemon(CONFIG.replace('read: "^lim-r"', 'read: ".*"'))
    admin = connect(daemon.address).channel()
    connection = connect(daemon.address, user="limited", password="secret")
    channel = consume_two_queues(admin, connection)
    daemon.reload(CONFIG.replace('read: "^lim-r"', 'read: "^open"'), RELOADED)
    check_that_only_secret_is_cancelled(admin, channel)
    daemon.reload("{}", RELOADED)
    connection.closed_with(320, "CONNECTION_FORCED - user 'limited' is deleted")


def test_tags_and_passwords_count_for_open_connections_and_ui_sessions(start_daemon, connect):
    api = Api(start_daemon(QUICK_HASHES))
    api.add_user("app", "administrator,impersonator")
    session = ui_session(api.daemon, "app", "s3cret")
    channel = connect(api.daemon.address, user="app", password="s3cret").channel()
    channel.publish("", "nowhere", user_id="other")
    channel.sync()
    assert status_of(api.daemon, session, "users") == 200
    api("PUT", "users/app", {"password": "s3cret", "tags": "management"})
    assert [status_of(api.daemon, session, path) for path in ("whoami", "users")] == [200, 401]
    channel.publish("", "nowhere", user_id="other")
    channel.closed_with(406, method="basic.publish")
    api("PUT", "users/app", {"password": "changed", "tags": "management"})
    assert status_of(api.daemon, session) == 401


def test_a_renewed_token_with_fewer_scopes_cancels_consumers(start_daemon, connect, tmp_path):
    daemon = start_daemon(json.dumps({"auth": KEY.settings(tmp_path)}))
    admin = connect(daemon.address).channel()
    connection = connect(daemon.address, user="", password=KEY.token())
    channel = consume_two_queues(admin, connection)
    renew(connection, KEY.token(scope="mq.read:*/open"))
    check_that_only_secret_is_cancelled(admin, channel)


def test_tokens_are_checked_against_a_reloaded_configuration(start_daemon, connect, tmp_path):
    def with_role(*scopes, key=KEY):
        return json.dumps({"auth": key.settings(tmp_path, scope_aliases={"role": scopes})})

    daemon = start_daemon(with_role("mq.read:*/*", "mq.tag:administrator"))
    token = KEY.token(scope="role")
    admin = connect(daemon.address).channel()
    connection = connect(daemon.address, user="", password=token)
    channel = consume_two_queues(admin, connection)
    session = ui_session(daemon, "", token)
    assert status_of(daemon, session, "users") == 200
    daemon.reload(with_role("mq.read:*/open", "mq.tag:management"), RELOADED)
    check_that_only_secret_is_cancelled(admin, channel)
    assert [status_of(daemon, session, path) for path in ("whoami", "users")] == [200, 401]

    other = Key("two")
    daemon.reload(with_role("mq.read:*/open", "mq.tag:management", key=other), RELOADED)
    connection.closed_with(320, "CONNECTION_FORCED - the token is no longer accepted")
    assert status_of(daemon, session) == 401

    connection = connect(daemon.address, user="", password=other.token())
    session = ui_session(daemon, "", other.token())
    daemon.reload("{}", RELOADED)
    connection.closed_with(320, "CONNECTION_FORCED - tokens are no longer accepted")
    assert status_of(daemon, session) == 401


def test_the_answers_of_the_auth_service_survive_unrelated_changes(start_daemon, connect):
    with serve(lambda *_: "allow management") as service:
        config = json.dumps({"auth": service.as_auth_service() | {"password_hashing": "sha256"}})
        api = Api(start_daemon(config))
        channel = connect(api.daemon.address, user="app", password="x").channel()
        session = ui_session(api.daemon, "app", "x")
        channel.consume(channel.queue("q"))
        asked = len(service.requests)
        api.add_user("other")
        api("PUT", "user-limits/other/max-channels", {"value": 10})
        api.daemon.reload(config, RELOADED)
        channel.queue("q")
        assert status_of(api.daemon, session) == 200
        assert len(service.requests) == asked


def test_new_answers_of_the_auth_service_reach_consumers_publishers_and_ui_sessions(start_daemon, connect):
    """A changed setting starts the same check that otherwise runs once a minute."""
    with serve(lambda *_: "allow administrator") as service:
        def change_to(answer):
            service.answer = answer
            timeout = f"{30_000 + len(service.requests)}ms"
            daemon.reload(json.dumps({"auth": service.as_auth_service(timeout=timeout)}), RELOADED)

        daemon = start_daemon(json.dumps({"auth": service.as_auth_service()}))
        admin = connect(daemon.address).channel()
        connection = connect(daemon.address, user="app", password="pass word")
        channel = consume_two_queues(admin, connection)
        session = ui_session(daemon, "app", "pass word")

        change_to(lambda *_: None)
        daemon.wait_log("status 503")
        admin.publish("", "open", b"during the outage")
        assert channel.delivery().body == b"during the outage"

        change_to(lambda _, form: "deny" if form.get("name") == "secret" else "allow management")
        check_that_only_secret_is_cancelled(admin, channel)
        assert [status_of(daemon, session, path) for path in ("whoami", "users")] == [200, 401]
        assert [form["password"] for path, form in service.requests if path == "/user"] == ["pass word"] * 3

        channel = connection.channel()
        channel.consume("open", "again")
        change_to(lambda path, _: "allow" if path == "/resource" else "deny")
        assert channel.wait("basic.cancel").consumer_tag == "again"
        channel.publish("", "open")
        channel.closed_with(403, method="basic.publish")
        assert status_of(daemon, session) == 401

        service.answer = lambda *_: "allow management"
        assert status_of(daemon, session) == 401
        session = ui_session(daemon, "app", "x")
        daemon.reload("{}", RELOADED)
        connection.closed_with(320, "CONNECTION_FORCED - the auth service is no longer configured")
        assert status_of(daemon, session) == 401
        eventually(lambda: len(Api(daemon)("GET", "connections")) == 1)
