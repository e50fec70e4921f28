"""The real rabbitmqadmin, promtool and Flower, which run.sh puts on the PATH."""
import http.client
import json
import os
import re
import shutil
import socket
import subprocess
import sys
from pathlib import Path

import pytest
from daemon import binary
from management import eventually

# Each line with what its output holds. A ! in front: it fails.
ADMIN_SCRIPT = [
    ("declare exchange name=x type=topic", "exchange declared\n"),
    ('declare queue name=jobs arguments={"x-max-length":7} queue_type=quorum', "queue declared\n"),
    ("declare queue name=q durable=false", "queue declared\n"),
    ("!declare queue name=q", "*** inequivalent arg 'durable'"),
    ("!declare queue name=q colour=red", "colour"),
    ("declare binding source=x destination=q routing_key=a.*", "binding declared\n"),
    ("declare user name=$ password=pw tags=", "user declared\n"),
    ("declare permission vhost=$ user=$ configure= write=.* read=.*", "permission declared\n"),
    ('declare policy name=p pattern=^j definition={"expires":900000} priority=3 --vhost=$', "policy declared\n"),
    ("declare vhost_limit vhost=$ name=max-queues value=9", "vhost_limit declared\n"),
    ("publish exchange=x routing_key=a.b", "Message published\n"),
    ("publish routing_key=none payload=p", "NOT routed"),
    ("get queue=q", "| from a pipe |"),
    ("purge queue name=q", "queue purged\n"),
    ("get queue=q", "No items\n"),
    ("list queues name type durable", "| name |  type   | durable |\n+------+---------+---------+\n| jobs | quorum  |"),
    ("-f tsv -q list queues name arguments.x-max-length", "jobs\t7\nq\t\n"),
    ("-f kvp list policies name definition", 'name="p" definition="{"expires": 900000}"'),
    ("-f bash -S name -R list queues", "q jobs\n"),
    ("-f pretty_json list queues name", '[\n  {\n    "name": "jobs"\n  },'),
    ("-f long -d 2 list nodes", "running: True"),
    ("show overview", "object_totals.queues"),
    ("export all.json", "Exported definitions for"),
    ("delete queue name=q", "queue deleted\n"),
    ("!delete queue name=q", "*** Not found: /api/queues/$/q"),
    ("import all.json", "Uploaded definitions from"),
    ("delete binding source=x destination=q destination_type=queue properties_key=a.%2A", "binding deleted\n"),
    ("!-c other.conf -N app list users", "*** Access refused: /api/users"),
]


@pytest.mark.parametrize("whose", ["RabbitMQ's", "Leveret's"])
def test_both_programs_called_rabbitmqadmin_run_one_script(api, tmp_path, whose):
    (tmp_path / "rabbitmqadmin").symlink_to(binary().resolve().with_name("leveretctl"))
    (tmp_path / "other.conf").write_text(f"[app]\nusername = {api.vhost}\npassword = pw\n")
    program = [tmp_path / "rabbitmqadmin"] if whose == "Leveret's" else [sys.executable, shutil.which("rabbitmqadmin")]
    for line, wanted in ADMIN_SCRIPT:
        login = [] if "-N" in line else ["-u", api.url.username, "-p", api.url.password]
        words = f"-H {api.url.hostname} -P{api.url.port} -V $ {line.lstrip('!')}".replace("$", api.vhost).split()
        done = subprocess.run([*program, *login, *words], input="from a pipe", text=True, capture_output=True,
                              cwd=tmp_path, check=False)
        assert done.returncode == line.startswith("!"), (line, done.stderr)
        assert wanted.replace("$", api.vhost) in (done.stderr if done.returncode else done.stdout), line


def fetch(connection, path):
    connection.request("GET", path)
    text = connection.getresponse().read().decode()
    connection.close()
    return text


def scrape(api, path=""):
    return fetch(http.client.HTTPConnection(api.url.hostname, api.port("http/prometheus")), "/metrics" + path)


@pytest.mark.ours
@pytest.mark.parametrize("path", ["", "/per-object", "/detailed?family=queue_coarse_metrics&family=queue_metrics"])
def test_promtool_accepts_the_metrics_whatever_a_queue_is_called(api, path):
    channel = api.connect().channel()
    channel.publish("", channel.queue('a"b\\ é'), b"m")
    channel.sync()
    text = scrape(api, path)
    assert "rabbitmq_identity_info{" in text and ('queue="a\\"b\\\\ é"' in text) == bool(path)
    checked = subprocess.run(["promtool", "check", "metrics"], input=text, text=True, capture_output=True, check=False)
    # RabbitMQ's dashboards need this gauge under RabbitMQ's name, whose suffix promtool objects to.
    known = ("rabbitmq_unreachable_cluster_peers_count "
             'non-histogram and non-summary metrics should not have "_count" suffix')
    assert (checked.returncode, checked.stderr.strip()) in ((0, ""), (3, known))


@pytest.mark.ours
def test_the_dashboard_asks_well_for_metrics_that_exist(api, tmp_path):
    docker = Path(__file__).parents[2] / "docker"
    panels = json.loads((docker / "grafana/dashboards/leveret.json").read_text())["panels"]
    queries = [target["expr"].replace("$__rate_interval", "1m") for panel in panels for target in panel["targets"]]
    # A single, healthy broker lacks some of the metrics. tests/docs compares the manual with the program.
    known = re.findall(r"^\w+", scrape(api), re.M)
    known += re.findall(r"`(leveret_\w+)`", (docker.parent / "docs/monitoring.md").read_text())
    assert set(re.findall(r"(\w+)\{", str(queries).replace("_detailed", ""))) <= set(known)
    rules = [{"record": f"r{n}", "expr": query} for n, query in enumerate(queries)]
    (tmp_path / "rules").write_text(json.dumps({"groups": [{"name": "all", "rules": rules}]}))
    subprocess.run(["promtool", "check", "rules", tmp_path / "rules"], check=True)
    subprocess.run(["promtool", "check", "config", docker / "prometheus.yaml"], check=True)


def test_flower_shows_the_tasks_that_wait_and_that_a_worker_has_done(api, tmp_path):
    broker = f"amqp://{api.add_user()}:pw@{api.url.hostname}:{api.port()}/{api.vhost}"
    started = []

    def celery(*words):
        started.append(subprocess.Popen(["python", "-m", "celery", "-b", broker, *words], cwd=tmp_path,
                                        env=os.environ | {"FLOWER_UNAUTHENTICATED_API": "true"}))

    def flower(path):
        connection = http.client.HTTPConnection("localhost")
        with socket.socket(socket.AF_UNIX) as connection.sock:
            if connection.sock.connect_ex(str(tmp_path / "flower")):
                return ""
            return fetch(connection, "/api/" + path)

    try:
        celery("call", "celery.accumulate")
        celery("flower", "--unix-socket=flower", f"--broker-api={api.url.geturl()}/api/")
        eventually(lambda: '"messages_ready": 1,' in flower("queues/length"))
        api.settled("consumers/$", lambda consumers: "celeryev" in str(consumers))
        celery("worker", "--pool=solo", "--task-events", "--without-mingle")
        eventually(lambda: '"SUCCESS"' in flower("tasks"))
        assert api.settled("queues/$/celery", lambda queue: queue["messages"] == 0)["consumers"] == 1
    finally:
        for process in started:
            process.kill()
            process.wait()
