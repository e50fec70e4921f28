"""OAuth 2 tokens: scopes, claims, sizes, and where the keys come from."""
import itertools
import json

import pytest
from amqp_wire import ClosedByBroker
from auth_mocks import ALL_SCOPES, Key, bearer, begin_request, renew, response_to, serve, status_of, ui_session
from management import Api, eventually

KEY = Key("one")
RELOADED = "configuration reloaded"


def test_only_a_scope_with_a_routing_key_counts_for_a_topic_exchange(start_daemon, connect, tmp_path):
    daemon = start_daemon(json.dumps({"auth": KEY.settings(tmp_path)}))
    token = KEY.token(scope=ALL_SCOPES + " mq.write:*/amq.topic/eu.* mq.read:*/amq.topic/eu.*")
    connection = connect(daemon.address, user="", password=token)
    channel = connection.channel()
    channel.queue("q")
    channel.bind("q", "amq.topic", "eu.#")
    channel.bind("q", "amq.direct", "us.1")
    channel.publish("amq.topic", "eu.1", b"topic")
    channel.publish("amq.direct", "us.1", b"direct")
    assert [channel.get_soon("q").body for _ in range(2)] == [b"topic", b"direct"]
    channel.publish("amq.topic", "us.1")
    channel.closed_with(403, method="basic.publish")
    connection.channel().refused("queue.bind", 403, queue="q", exchange="amq.topic", routing_key="#")


def test_the_channel_limit_of_a_user_applies_to_its_token_logins(start_daemon, connect, tmp_path):
    daemon = start_daemon(json.dumps({"auth": KEY.settings(tmp_path)}))
    connection = connect(daemon.address, user="", password=KEY.token())
    connection.channel()
    Api(daemon)("PUT", "users/app", {"password_hash": "", "tags": ""})
    Api(daemon)("PUT", "user-limits/app/max-channels", {"value": 2})
    connection.channel()
    for limited in (connect(daemon.address, user="", password=KEY.token()), connection):
        limited.method(9, "channel.open")
        limited.closed_with(530)


def test_claims_of_an_unexpected_type_are_skipped(start_daemon, tmp_path):
    settings = KEY.settings(tmp_path, preferred_username_claims=["email"], additional_scopes_key="realm.roles")
    api = Api(start_daemon(json.dumps({"auth": settings})))
    for claims in ({"email": 7}, {"email": ["a"]}, {"client_id": 7}, {"authorization": ["a"]}, {"aud": [7, "mq"]},
                   {"authorization": {"permissions": [7, {"scopes": True}]}}, {"realm": {"roles": {"mq": 7}}},
                   {"scope": [None, "mq.tag:management"]}, {"sub": 7, "client_id": "app"}):
        status, user = api.send("GET", "whoami", **bearer(KEY.token(**claims)))
        assert (status, user.get("name")) == (200, "app"), claims
    for claims in ({"aud": 7}, {"exp": "never"}, {"scope": 7}):
        assert status_of(api.daemon, bearer(KEY.token(**claims))) == 401, claims


def test_a_token_needs_an_expiry_only_with_require_exp(start_daemon, tmp_path):
    daemon = start_daemon(json.dumps({"auth": KEY.settings(tmp_path)}))
    assert status_of(daemon, bearer(KEY.token(exp=None))) == 200
    daemon.wait_log("the token of user 'app' never expires")
    daemon.reload(json.dumps({"auth": KEY.settings(tmp_path, require_exp=True)}), RELOADED)
    assert [status_of(daemon, bearer(token)) for token in (KEY.token(exp=None), KEY.token())] == [401, 200]
    daemon.wait_log("auth.oauth2.require_exp demands")


def test_a_token_of_64_kib_logs_in_everywhere_and_a_larger_one_nowhere(start_daemon, connect, tmp_path):
    daemon = start_daemon(json.dumps({"auth": KEY.settings(tmp_path)}))
    largest, too_large = (KEY.token(groups="g" * size) for size in (48_900, 49_200))
    assert 65_400 < len(largest) <= 65_536 < len(too_large)
    for frame_max in (4096, None):
        connection = connect(daemon.address, user="", password=largest, frame_max=frame_max)
        renew(connection, largest)
        connection.check()
    for headers in (bearer(largest), Api(daemon, "", largest).headers, ui_session(daemon, "", largest)):
        assert status_of(daemon, headers) == 200
    assert status_of(daemon, bearer(too_large)) == 401
    assert status_of(daemon, bearer("e" * 100_000)) == 431
    with pytest.raises(ClosedByBroker):
        connect(daemon.address, user="", password=too_large)
    small = connect(daemon.address, user="", password=largest, frame_max=4096)
    small.method(0, "connection.update-secret", new_secret="e" * 80_000, reason="")
    small.closed_with(501)


def test_keys_are_discovered_from_the_issuer_and_survive_an_outage_and_a_reload(start_daemon, tmp_path):
    documents = {}
    with serve(lambda path, _: documents.get(path), tmp_path) as server:
        issuer = server.url + "/realm/"
        documents["/realm/.well-known/openid-configuration"] = json.dumps({"jwks_uri": server.url + "/certs"})
        documents["/certs"] = json.dumps({"keys": [7, {"kty": "RSA", "kid": 7}, {"kty": "RSA"}, KEY.jwk]})
        settings = {"resource_server_id": "mq", "issuer": issuer, "ca": str(tmp_path / "ca.pem")}
        daemon = start_daemon(json.dumps({"auth": {"oauth2": settings}}))
        token = bearer(KEY.token(iss=issuer))
        assert status_of(daemon, token) == 200
        assert status_of(daemon, bearer(KEY.token(iss="https://other.test"))) == 401
        documents.clear()
        for more in ({}, {"require_exp": True}):
            daemon.reload(json.dumps({"auth": {"oauth2": settings | more}}), RELOADED)
            assert status_of(daemon, token) == 200
        assert len(server.requests) == 2
        daemon.reload(json.dumps({"auth": {"oauth2": settings | {"jwks_url": server.url + "/other"}}}), RELOADED)
        assert status_of(daemon, token) == 401


@pytest.mark.timed
def test_a_known_key_does_not_wait_for_a_fetch_and_an_empty_set_withdraws_it(start_daemon, connect, tmp_path):
    keys = [KEY.jwk]
    with serve(lambda *_: json.dumps({"keys": keys}), tmp_path) as server:
        daemon = start_daemon(json.dumps({"auth": {"oauth2": {
            "resource_server_id": "mq", "jwks_url": server.url, "ca": str(tmp_path / "ca.pem")}}}))
        assert status_of(daemon, bearer(KEY.token())) == 200
        server.responding.clear()
        keys.clear()
        unknown = Key("two").token()
        # Repeated failures under one name would be answered late.
        strangers = (Api(daemon, f"user{n}", unknown).headers for n in itertools.count())

        def has_caused_a_fetch():
            begin_request(daemon, next(strangers)).close()
            return len(server.requests) == 2

        eventually(has_caused_a_fetch)
        waiting = [begin_request(daemon, next(strangers)) for _ in range(24)]
        assert status_of(daemon, bearer(KEY.token())) == 200
        connect(daemon.address, user="", password=KEY.token())
        server.responding.set()
        assert {response_to(request).status for request in waiting} == {401}
        # The fetch has not run into its timeout, so the two logins did not wait for that.
        assert "no keys from" not in daemon.wait_log("lists no usable signing key")
        assert status_of(daemon, bearer(KEY.token())) == 401
