"""Every reason to end a login closes the user's connections, and no others."""
import json
import time

import amqp_wire
import pytest
from auth_mocks import Key, serve, status_of, ui_session
from ldap_directory import directory, start_directory  # noqa: F401
from management import EVERYTHING, Api

# ruff: noqa: F811

KEY = Key("one")
RELOADED = "configuration reloaded"
FROM_ELSEWHERE = b"PROXY TCP4 192.0.2.7 192.0.2.1 40000 5672\r\n"


def text(**sections):
    auth = {"password_hashing": "sha256"} | sections.pop("auth", {})
    return json.dumps({"auth": auth} | sections)


def check_end(connection, reason):
    connection.closed_with(320, "CONNECTION_FORCED - " + reason)


def test_a_deleted_user(start_daemon, connect):
    guest = {"name": "guest", "password": "guest"}
    permissions = [{"user": it, "vhost": "/"} | EVERYTHING for it in ("guest", "app")]
    daemon = start_daemon(text(users=[guest, {"name": "app", "password": "guest"}], permissions=permissions))
    app, bystander = connect(daemon.address, user="app"), connect(daemon.address).channel()
    daemon.reload(text(users=[guest], permissions=permissions[:1]), RELOADED)
    check_end(app, "user 'app' is deleted")
    bystander.sync()


def test_a_user_that_becomes_local(start_daemon):
    listeners = [{"address": "127.0.0.1", "port": 0, "proxy_protocol": True}]
    daemon = start_daemon(text(listeners=listeners, loopback_users=[]))
    remote, local = amqp_wire.Connection(daemon.address), amqp_wire.Connection(daemon.address)
    remote.send(FROM_ELSEWHERE)
    local.send(b"PROXY TCP4 127.0.0.1 127.0.0.1 40000 5672\r\n")
    remote.handshake()
    bystander = local.handshake().channel()
    daemon.reload(text(listeners=listeners, loopback_users=["guest"]), RELOADED)
    check_end(remote, "user 'guest' can only connect via localhost")
    bystander.sync()
    remote.drop()
    local.drop()


def test_a_back_end_that_is_no_longer_listed(start_daemon, connect, tmp_path):
    daemon = start_daemon(text(auth=KEY.settings(tmp_path)))
    guest, session = connect(daemon.address), ui_session(daemon, "guest", "guest")
    bystander = connect(daemon.address, password=KEY.token()).channel()
    daemon.reload(text(auth=KEY.settings(tmp_path) | {"backends": ["oauth2"]}), RELOADED)
    check_end(guest, "auth.backends no longer lists the user's back end")
    assert status_of(daemon, session) == 401
    bystander.sync()


@pytest.mark.parametrize(("change", "reason"), [(None, "tokens are no longer accepted"),
                                                ({"resource_server_id": "other"}, "the token is no longer accepted")])
def test_a_token_after_a_reload(start_daemon, connect, tmp_path, change, reason):
    daemon = start_daemon(text(auth=KEY.settings(tmp_path)))
    holder, bystander = connect(daemon.address, password=KEY.token()), connect(daemon.address).channel()
    daemon.reload(text(auth=KEY.settings(tmp_path, **change) if change else {}), RELOADED)
    check_end(holder, reason)
    bystander.sync()


@pytest.mark.timed
def test_a_token_that_expires(start_daemon, connect, tmp_path):
    daemon = start_daemon(text(auth=KEY.settings(tmp_path)))
    bystander = connect(daemon.address, password=KEY.token()).channel()
    check_end(connect(daemon.address, password=KEY.token(exp=int(time.time()) + 3)), "credential expired")
    bystander.sync()


def test_an_auth_service_that_is_removed(start_daemon, connect):
    with serve(lambda *_: "allow") as service:
        daemon = start_daemon(text(auth=service.as_auth_service()))
        app, bystander = connect(daemon.address, user="app"), connect(daemon.address).channel()
        daemon.reload(text(), RELOADED)
        check_end(app, "the auth service is no longer configured")
        bystander.sync()


def test_a_directory_that_is_removed(start_daemon, connect, directory):
    daemon = start_daemon(text(auth={"ldap": directory.by_search()}))
    ann, session = connect(daemon.address, user="ann"), ui_session(daemon, "ann", "guest")
    bystander = connect(daemon.address).channel()
    daemon.reload(text(), RELOADED)
    check_end(ann, "LDAP is no longer configured")
    assert status_of(daemon, session) == 401
    bystander.sync()


@pytest.mark.parametrize("way", ["by_pattern", "by_search"])
def test_a_user_who_leaves_the_directory(start_daemon, connect, directory, way):
    daemon = start_daemon(text(auth={"ldap": getattr(directory, way)(cache="200ms")}))
    ann, session = connect(daemon.address, user="ann"), ui_session(daemon, "ann", "guest")
    bystander = connect(daemon.address, user="Bob").channel()
    directory.delete("ann")
    check_end(ann, "the directory no longer accepts user 'ann'")
    assert status_of(daemon, session) == Api(daemon, "ann").send("GET", "whoami")[0] == 401
    bystander.sync()
