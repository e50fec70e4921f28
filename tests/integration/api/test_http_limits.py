"""The HTTP server: protocol rules, proxies, and the limits that keep one client from stalling it."""
import http.client
import json
import re
import socket
import time
from concurrent.futures import ThreadPoolExecutor
from email.utils import parsedate_to_datetime
from pathlib import Path

import pytest
from management import QUICK_HASHES, Api, address_of, eventually

THROTTLED = QUICK_HASHES + """
vhosts: [/, {name: slow, limits: {max_publish_rate: 3}}]
queues: [{name: q, vhost: slow}]
"""
MESSAGE = {"properties": {}, "routing_key": "q", "payload": "x", "payload_encoding": "string"}


@pytest.fixture
def api(start_daemon):
    return Api(start_daemon(QUICK_HASHES))


def head_of(api, line, **headers):
    fields = {"Host": "localhost", **api.headers, **{key.replace("_", "-"): it for key, it in headers.items()}}
    lines = [f"{line} HTTP/1.1", *(f"{key}: {it}" for key, it in fields.items()), "", ""]
    return "\r\n".join(lines).encode()


def sent(api, data):
    link = socket.create_connection(address_of(api.daemon), 60)
    link.sendall(data)
    return link


def posted(api, path, body):
    text = json.dumps(body).encode()
    return sent(api, head_of(api, f"POST /api/{path}", Content_Length=len(text)) + text)


def answer_on(link):
    with link:
        answer = http.client.HTTPResponse(link)
        answer.begin()
        answer.text = answer.read().decode()
        return answer


def send_text(api, method, path, text, **headers):
    return answer_on(sent(api, head_of(api, f"{method} /api/{path}", Content_Length=len(text), **headers) + text))


def peak_bytes(api):
    return int(re.search(r"VmHWM:\s*(\d+)", Path(f"/proc/{api.daemon.process.pid}/status").read_text())[1]) << 10


def test_requests_in_rare_but_legal_forms_are_answered_with_a_date(api):
    for request in (head_of(api, "GET http://broker:1/api/whoami?columns=name"),
                    b"\r\n" + head_of(api, "GET /api/whoami")):
        answer = answer_on(sent(api, request))
        assert json.loads(answer.text)["name"] == "guest"
        assert parsedate_to_datetime(answer.getheader("date")).year >= 2024


def test_a_client_that_shuts_down_its_sending_side_gets_its_answer(api):
    for line, status in (("GET /api/overview", 200), ("PUT /api/queues/%2F/q", 201)):
        link = sent(api, head_of(api, line))
        link.shutdown(socket.SHUT_WR)
        assert answer_on(link).status == status


@pytest.mark.timed
def test_the_pause_before_a_request_does_not_count_against_it(start_daemon):
    api = Api(start_daemon("management: {timeout: 1500ms}\n"))
    link = sent(api, b"")
    time.sleep(1)
    link.sendall(head_of(api, "PUT /api/queues/%2F/q", Content_Length=2) + b"{")
    time.sleep(1.1)
    link.sendall(b"}")
    assert answer_on(link).status == 201


def test_the_body_is_invited_only_after_the_login(api):
    asks = {"Content_Length": 2, "Expect": "100-continue"}
    with sent(api, head_of(api, "PUT /api/queues/%2F/q", Authorization="", **asks)) as link:
        assert link.makefile("rb").readline().startswith(b"HTTP/1.1 401")
    link = sent(api, head_of(api, "PUT /api/queues/%2F/q", **asks))
    assert link.recv(25, socket.MSG_WAITALL) == b"HTTP/1.1 100 Continue\r\n\r\n"
    link.sendall(b"{}")
    assert answer_on(link).status == 201


def test_a_user_who_is_deleted_while_the_body_is_under_way_is_refused(api):
    doomed = api.add_user("doomed", "administrator")
    link = sent(api, head_of(doomed, "PUT /api/vhosts/late", Content_Length=2, Expect="100-continue"))
    assert link.recv(25, socket.MSG_WAITALL).startswith(b"HTTP/1.1 100")
    api("DELETE", "users/doomed")
    link.sendall(b"{}")
    assert answer_on(link).status == 401


def test_headers_take_the_largest_token_and_no_more(api):
    assert api.send("GET", "whoami", Authorization="Bearer " + "t" * (64 << 10))[0] == 401
    assert api.send("GET", "whoami", Authorization="Bearer " + "t" * (100 << 10))[0] == 431
    assert api.send("GET", "whoami?" + "a" * (33 << 10))[0] == 431


def test_only_import_and_publish_take_large_bodies(api):
    padding = {"padding": "." * (3 << 20)}
    assert api.send("PUT", "queues/%2F/q", padding)[0] == 413
    assert api.send("POST", "route", padding)[0] == 413
    api("POST", "definitions", {"queues": [{"name": "q", "vhost": "/", "durable": True}], **padding})
    assert api("POST", "exchanges/%2F/amq.default/publish", MESSAGE | {"payload": "\0" * (1 << 19)})["routed"]
    assert api("POST", "queues/%2F/q/peek", {})["messages"][0]["payload_encoding"] == "base64"
    chunk = b"80000\r\n" + b" " * 0x80000 + b"\r\n"
    for chunks, status in ((1, 201), (3, 413)):
        request = head_of(api, "PUT /api/queues/%2F/c", Transfer_Encoding="chunked")
        assert answer_on(sent(api, request + chunk * chunks + b"2\r\n{}\r\n0\r\n\r\n")).status == status


def test_json_keeps_its_values_and_the_last_of_a_repeated_key(api):
    text = r'{"value":1,"value":{"k":0,"a\t":[-1,1.5,true,null,"\u00e9\n",{}],"k":{"k":1,"k":2},"z":""}}'
    assert send_text(api, "PUT", "global-parameters/p", text.encode()).status == 201
    assert api("GET", "global-parameters/p")["value"] == json.loads(text)["value"]
    for wrong in (b"[]", b"1", b'"a"', b"{} x", b'{"value":', b'{"value":' + b"[" * 40 + b"]" * 40 + b"}"):
        assert "not_json" in send_text(api, "PUT", "global-parameters/p", wrong).text


def test_filters_and_json_of_tiny_values_are_refused(api):
    api("PUT", "queues/%2F/q")
    for count, status in ((100, 200), (101, 400)):
        headers = {f"h{n}": None for n in range(count)}
        assert api.send("POST", "queues/%2F/q/peek", {"filter": {"headers": headers}})[0] == status
    for item in (0, {}):
        status, answer = api.send("POST", "definitions", {"queues": [item] * 500_000})
        assert status == 400 and "too many small values" in answer["reason"]


def test_an_import_of_too_many_objects_is_refused(api):
    status, answer = api.send("POST", "definitions", {"queues": ["x" * 5] * 500_001})
    assert status == 400 and "import it in parts" in answer["reason"]


@pytest.mark.memory
def test_a_hundred_large_requests_at_once_take_little_memory(api):
    text = b'{"unknown":"' + b"." * (4 << 20) + b'"}'
    before = peak_bytes(api)
    with ThreadPoolExecutor(100) as pool:
        statuses = set(pool.map(lambda _: send_text(api, "POST", "definitions", text).status < 500, range(100)))
    assert statuses == {True}
    assert peak_bytes(api) - before < 80 << 20


def test_slow_requests_of_one_user_delay_nobody_else_and_are_dropped_with_their_client(start_daemon):
    api = Api(start_daemon(THROTTLED))
    slow = api.add_user("slow", "management")
    api("PUT", "permissions/slow/slow", {"configure": ".*", "write": ".*", "read": ".*"})
    links = [posted(slow, "exchanges/slow/amq.default/publish", MESSAGE) for _ in range(200)]
    eventually(lambda: api("GET", "queues/slow/q")["messages"] > 0)
    for user in (api, slow):
        assert user("GET", "health/checks/alarms") == {"status": "ok"}
    assert answer_on(sent(api, head_of(api, "GET /"))).status == 200
    assert api("POST", "exchanges/%2F/amq.default/publish", MESSAGE) == {"routed": False}
    # In the order of arrival, these answers would have come after all but the last few messages.
    assert api("GET", "queues/slow/q")["messages"] < 100
    for link in links:
        link.close()
    assert slow("POST", "exchanges/%2F/amq.default/publish", MESSAGE) == {"routed": False}
    assert api("GET", "queues/slow/q")["messages"] < 100


def test_four_health_checks_need_no_login(api):
    for check in ("is-in-service", "ready-to-serve-clients", "below-node-connection-limit",
                  "reached-target-cluster-size"):
        assert api.send("GET", f"health/checks/{check}", Authorization="") == (200, {"status": "ok"})
    assert api.send("GET", "health/checks/alarms", Authorization="")[0] == 401


def test_the_login_form_works_behind_a_proxy_and_guest_does_not(api):
    api.add_user("ann", "administrator")
    form, proxied = b"username=ann&password=s3cret", {"Origin": "http://mq.test:8080", "X_Forwarded_For": "192.0.2.7"}
    assert send_text(api, "POST", "login", form, X_Requested_With="page", **proxied).status == 200
    assert send_text(api, "POST", "login", form, **proxied).status == 403
    assert api.send("GET", "whoami", **{"X-Forwarded-For": "127.0.0.1, 192.0.2.7"})[0] == 401
    assert api.send("PUT", "queues/%2F/q", **{"X-Forwarded-For": "127.0.0.1"})[0] == 201
    api.daemon.wait_log("from 127.0.0.1 (forwarded for 127.0.0.1): PUT")


def test_a_star_allows_every_origin_but_no_post_without_a_preflight(start_daemon):
    api = Api(start_daemon("management: {allowed_origins: ['*']}\n"))
    answer = send_text(api, "PUT", "queues/%2F/q", b"{}", Origin="http://tool.test")
    assert (answer.status, answer.getheader("access-control-allow-origin")) == (201, "http://tool.test")
    for kind, status in (("application/json", 200), ("text/plain", 403)):
        assert send_text(api, "POST", "queues/%2F/q/peek", b"{}", Origin="http://tool.test",
                         Content_Type=kind).status == status


@pytest.mark.memory
def test_messages_are_not_taken_for_answers_that_would_be_cut_off(api, connect):
    channel, count = connect(api.daemon.address).channel(), 14
    channel.queue("q")
    for _ in range(count):
        channel.publish("", "q", b"m" * 12_000_000)
    channel.await_ready("q", count, timeout=60)
    links = []
    for _ in range(count):
        links.append(posted(api, "queues/%2F/q/get", {"count": 1, "ackmode": "ack_requeue_false", "encoding": "auto"}))
        links[-1].recv(1, socket.MSG_PEEK)
    statuses = [answer_on(link).status for link in links]
    assert set(statuses) == {200, 503} and channel.ready("q") == statuses.count(503)
