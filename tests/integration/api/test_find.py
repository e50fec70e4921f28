"""The search through all queues of a vhost."""
import http.server
import json
import signal
import subprocess
import threading

import pytest
from daemon import binary
from management import EVERYTHING, QUICK_HASHES, Api, eventually

CONFIG = QUICK_HASHES + """
limits: {paging_budget: 1MiB}
exchanges: [{name: later, type: x-delayed-message, arguments: {x-delayed-type: fanout}}]
queues:
  - {name: a/b %, arguments: {x-max-priority: 3}}
  - {name: jobs}
  - {name: log, arguments: {x-queue-type: stream}}
  - name: strict
    arguments: {x-queue-type: quorum, x-dead-letter-exchange: missing, x-dead-letter-strategy: at-least-once,
                x-overflow: reject-publish}
bindings: [{source: later, destination: jobs}]
"""
LEVERETCTL = binary().with_name("leveretctl")


@pytest.fixture
def api(start_daemon):
    return Api(start_daemon(CONFIG))


def order(number, padding=0):
    return json.dumps({"order": number, "note": "x" * padding}).encode()


def find(api, rule, **options):
    """Returns the matches as (queue, state, order number), and the reasons of the skipped queues."""
    matches, skipped, step = [], {}, {"cursor": ""}
    while "cursor" in step:
        step = api("POST", "find/%2F", {"rule": rule, "cursor": step["cursor"], **options})
        matches += [(it["queue"], it["state"], json.loads(it["payload"])["order"]) for it in step["messages"]]
        skipped |= {it["queue"]: it["reason"] for it in step["skipped"]}
    return matches, skipped


def test_messages_in_every_state_are_found_once_and_stay_unchanged(api, connect):
    channel = connect(api.daemon.address).channel()
    for number in range(4):
        channel.publish("later", "", order(number), headers={"x-delay": 3_600_000})
        for queue in ("jobs", "log", "strict"):
            channel.publish("", queue, order(number))
    for _ in range(3):
        channel.get_soon("jobs", no_ack=False)
        channel.reject(channel.get_soon("strict", no_ack=False).delivery_tag, requeue=False)
    expected = [*(("amq.delayed-later", "delayed", n) for n in (1, 2, 3)),
                ("jobs", "ready", 3), ("jobs", "unacked", 1), ("jobs", "unacked", 2),
                *(("log", "stream", n) for n in (1, 2, 3)),
                ("strict", "dead_letter", 1), ("strict", "dead_letter", 2), ("strict", "ready", 3)]
    eventually(lambda: sorted(find(api, "body.order > 0")[0]) == expected)
    assert sorted(find(api, "body.order > 0", count=1)[0]) == expected
    assert not channel.get("jobs").redelivered


def test_a_search_continues_inside_pages_and_priorities(api, connect):
    channel = connect(api.daemon.address).channel()
    for number in range(1500):
        channel.publish("", "a/b %", order(number, 8000), priority=number % 2)
    channel.await_ready("a/b %", 1500)
    eventually(lambda: api("GET", "queues/%2F/a%2Fb%20%25")["messages_paged_out"] > 0)
    matches, _ = find(api, "body.order >= 0", count=97)
    assert [it[2] for it in matches] == [*range(1, 1500, 2), *range(0, 1500, 2)]


def test_what_is_not_searched_is_named(api, connect):
    channel = connect(api.daemon.address).channel()
    api("POST", "definitions/%2F", {"queues": [{"name": f"empty{n}", "durable": True} for n in range(300)]})
    channel.publish("", "jobs", order(1, 5 << 20))
    for queue in (channel.queue("own", exclusive=True), "jobs", "strict"):
        channel.publish("", queue, order(1))
        channel.await_ready(queue, 2 if queue == "jobs" else 1)
    user = api.add_user("ann", "management", EVERYTHING | {"read": "^[^s]"})
    assert find(user, "body.order = 1") == ([("jobs", "ready", 1)], {
        "jobs": "some messages are too large for this rule", "own": "exclusive to a connection",
        "strict": "no read permission"})
    removed = api("POST", "queues/%2F/jobs/remove", {"filter": {"rule": "body.order IS NULL"}})
    assert (removed["done"], removed["undecided"]) == (0, 1)
    for bad in ({"rule": ""}, {"rule": "a ="}, {"count": 0}, {"cursor": "jobs/1"}, {"cursor": "%"}, {"queue": "q"}):
        assert api.send("POST", "find/%2F", {"rule": "size > 0"} | bad)[0] == 400, bad

    command = [LEVERETCTL, "--data-dir", api.daemon.data, "-s", "find", "body.order = 1"]
    done = subprocess.run(command, capture_output=True, text=True, timeout=120, check=True)
    assert [line.split()[:2] for line in done.stdout.splitlines()] == [["jobs", "ready"], ["strict", "ready"]]
    assert "Not searched (exclusive to a connection): own\n" in done.stderr
    done = subprocess.run([*command, "--count", "1"], capture_output=True, text=True, timeout=120, check=True)
    assert len(done.stdout.splitlines()) == 1 and "Stopped in queue 'jobs'" in done.stderr


def test_an_interrupted_search_prints_its_matches_and_fails():
    has_continued = threading.Event()

    class EndlessSearch(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            if json.loads(self.rfile.read(int(self.headers["Content-Length"])))["cursor"]:
                has_continued.set()
            body = json.dumps({"messages": [{"queue": "jobs", "state": "ready", "id": 7}], "searched": 1,
                               "queues_searched": 0, "cursor": "jobs"}).encode()
            self.send_response(200)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

    with http.server.HTTPServer(("127.0.0.1", 0), EndlessSearch) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        command = [LEVERETCTL, "--url", f"http://guest:guest@127.0.0.1:{server.server_port}", "-s", "find", "size > 0"]
        process = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
        try:
            assert has_continued.wait(60)
            process.send_signal(signal.SIGINT)
            output, errors = process.communicate(timeout=60)
        finally:
            process.kill()
            server.shutdown()
    assert (process.returncode, output.split()) == (1, ["jobs", "ready", "7"])
    assert "The search is not complete" in errors
