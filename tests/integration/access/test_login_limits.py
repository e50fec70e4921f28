"""Wrong passwords and an auth service that hangs do not hold up other logins."""
import json

import amqp_wire
import pytest
from auth_mocks import Key, bearer, begin_request, response_to, serve, status_of
from management import Api, eventually

HASHES = "leveret_password_checks_total"
PATIENT = {"limits": {"handshake_timeout": "120s"}}


def outcome_of(connection):
    try:
        return connection.wait(0, "connection.tune", "connection.close", timeout=120).name
    except amqp_wire.SocketClosed:
        return "closed"
    finally:
        connection.drop()


@pytest.mark.timed
def test_guesses_beyond_the_share_of_a_host_are_refused_and_valid_logins_pass(start_daemon, connect):
    api = Api(start_daemon(json.dumps(PATIENT)))
    daemon = api.daemon
    app = api.add_user("app", "management")
    over_amqp = [amqp_wire.connect(daemon.address, user=f"a{n}", password="x", until="start-ok") for n in range(40)]
    over_http = [begin_request(daemon, Api(daemon, f"h{n}", "x").headers) for n in range(100)]
    assert status_of(daemon, app.headers) == 200
    connect(daemon.address, user="app", password="s3cret")
    responses = [response_to(request) for request in over_http]
    assert {(one.status, one.getheader("retry-after")) for one in responses} == {(401, None), (429, "1")}
    outcomes = [outcome_of(connection) for connection in over_amqp]
    assert "closed" in outcomes and "connection.tune" not in outcomes
    checked = outcomes.count("connection.close") + sum(one.status == 401 for one in responses)
    assert api.metrics()[HASHES] == checked + 1 < 70


def test_a_client_that_has_logged_in_is_not_locked_out_by_guesses_from_its_host(start_daemon):
    api = Api(start_daemon(json.dumps(PATIENT)))
    app = api.add_user("app", "management")
    assert status_of(api.daemon, app.headers) == 200
    guesses = [begin_request(api.daemon, Api(api.daemon, "app", f"guess {n}").headers) for n in range(40)]
    assert status_of(api.daemon, app.headers) == 200
    for request in guesses:
        request.close()


def test_more_clients_than_may_wait_share_one_hash_and_all_log_in(start_daemon):
    api = Api(start_daemon(json.dumps(PATIENT)))
    api.add_user("app")
    clients = [amqp_wire.connect(api.daemon.address, until="start") for _ in range(250)]
    for client in clients:
        client.method(0, "connection.start-ok", client_properties={}, mechanism="PLAIN", response=b"\0app\0s3cret",
                      locale="en_US")
    assert {outcome_of(client) for client in clients} == {"connection.tune"}
    assert api.metrics()[HASHES] == 1


def test_an_auth_service_that_hangs_holds_up_only_its_own_users(start_daemon, connect, tmp_path):
    key = Key("one")
    with serve(lambda *_: "allow management") as service:
        auth = service.as_auth_service(timeout="60s") | key.settings(tmp_path)
        api = Api(start_daemon(json.dumps(PATIENT | {"auth": auth})))
        daemon = api.daemon
        api.add_user("app")
        service.responding.clear()
        over_http = [begin_request(daemon, Api(daemon, f"h{n}", "x").headers) for n in range(64)]
        over_amqp = [amqp_wire.connect(daemon.address, user=f"a{n}", password="x", until="start-ok") for n in range(40)]
        eventually(lambda: len(service.requests) == 64 + 32)
        gone = amqp_wire.connect(daemon.address, user="gone", password="x", until="start-ok")
        gone.drop()
        daemon.wait_log("closed by the client during its login")

        assert status_of(daemon, Api(daemon, "one-more", "x").headers) == 429
        assert status_of(daemon, api.headers, "health/checks/alarms") == 200
        assert status_of(daemon, bearer(key.token())) == 200
        connect(daemon.address, user="", password=key.token())
        connect(daemon.address, user="app", password="s3cret")

        service.responding.set()
        assert {response_to(request).status for request in over_http} == {200}
        assert {outcome_of(connection) for connection in over_amqp} == {"connection.tune"}
        assert len(service.requests) == 64 + 40


def test_interim_responses_of_the_auth_service_are_skipped(start_daemon):
    with serve(lambda _, form: "allow management" if form["password"] == "right" else "deny") as service:
        service.interim = b"HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 103 Early Hints\r\nLink: </a>\r\n\r\n"
        daemon = start_daemon(json.dumps({"auth": service.as_auth_service()}))
        assert [status_of(daemon, Api(daemon, "app", word).headers) for word in ("right", "wrong")] == [200, 401]
