"""leveretctl demo: what it creates, what it deletes, and what it leaves alone."""
import signal
import subprocess

import pytest
from daemon import binary
from management import QUICK_HASHES, Api, address_of, eventually

USERS = """
users:
  - {name: guest, password: guest, tags: [administrator]}
  - {name: viewer, password: secret, tags: [management]}
  - {name: other, password: secret, tags: [management]}
"""


class Demos:
    def __init__(self, daemon):
        self.api = Api(daemon)
        self.local = ["--data-dir", daemon.data]
        self.remote = ["--url", "http://guest:guest@{}:{}".format(*address_of(daemon))]
        self.processes = []

    def spawn(self, *words):
        self.processes.append(subprocess.Popen([binary().with_name("leveretctl"), "demo", *words], text=True,
                                               stdout=subprocess.PIPE, stderr=subprocess.STDOUT))
        return self.processes[-1]

    def start(self, *words):
        process, output = self.spawn(*words), ""
        while "Ctrl+C" not in output:
            line = process.stdout.readline()
            assert line, output
            output += line
        return process, output

    def run(self, *words, code=0):
        process = self.spawn(*self.local, *words)
        output = process.communicate(timeout=60)[0]
        assert process.returncode == code, output
        return output

    def definitions(self):
        return self.api("GET", "definitions")


@pytest.fixture
def demos(start_daemon):
    all_demos = Demos(start_daemon(QUICK_HASHES + USERS))
    yield all_demos
    for process in all_demos.processes:
        process.kill()
        process.wait()
        process.stdout.close()


def test_the_shop_shows_its_problems_and_ctrl_c_deletes_it(demos):
    api, before = demos.api, demos.definitions()
    process, output = demos.start(*demos.local, "--user", "viewer")
    assert f"http://127.0.0.1:{address_of(api.daemon)[1]}/#/map?in=demo" in output
    assert "refuses a control message" in output
    assert len(Api(api.daemon, "viewer", "secret")("GET", "queues/demo")) == 21
    assert {it["user"] for it in api("GET", "vhosts/demo/permissions")} == {"guest", "viewer", "demo-shop"}
    problems = {"sms.send", "inventory", "invoices.pdf", "payments.dead"}
    eventually(lambda: problems <= {it["name"] for it in api("GET", "attention/demo")})
    eventually(lambda: api("GET", "exchanges/demo/risk")["router"]["malformed"] > 0)

    drawn = api("GET", "map/demo")
    assert {box["members"] for box in drawn["boxes"]} == {1}
    names = [box["name"] for box in drawn["boxes"]]
    assert {("risk", "binding", "risk.vip", "'vip' IN body.tags"), ("risk.control", "control", "risk", ""),
            ("shipping.labels", "consumes", "courier", "body.express"), ("", "binding", "risk.control", "")} <= {
        (names[it["from"]], it["way"], names[it["to"]], it["rule"]) for it in drawn["lines"]}

    assert "Another demo is running" in demos.run(code=65)
    process.send_signal(signal.SIGINT)
    assert process.wait(60) == 0
    assert demos.definitions() == before


def test_a_demo_cleans_up_after_a_killed_one_and_ends_after_its_duration(demos):
    before = demos.definitions()
    process, _ = demos.start(*demos.remote, "-p", "a/{b}")
    process.kill()
    eventually(lambda: demos.api("GET", "connections") == [])
    output = demos.run("-p", "a/{b}", "--duration", "50ms")
    assert "an earlier demo" in output and "is running" in output
    assert demos.definitions() == before


def test_a_demo_changes_nothing_that_it_has_not_created(demos):
    demos.api("PUT", "vhosts/demo")
    demos.api("PUT", "users/mine-shop", {"password": "secret", "tags": ""})
    before = demos.definitions()
    assert "The vhost 'demo' exists" in demos.run(code=65)
    assert "The vhost '/' exists" in demos.run("-p", "/", "--duration", "0", code=65)
    assert "The user 'mine-shop' exists" in demos.run("-p", "mine", code=65)
    assert "nobody" in demos.run("-p", "new", "--user", "nobody", code=67)
    assert "--duration must be" in demos.run("-p", "new", "--duration", "soon", code=64)
    assert "--amqp-url must be" in demos.run("-p", "new", "--amqp-url", "localhost", code=64)
    # The management port does not speak AMQP, so this demo fails after it has created its vhost.
    wrong_port = "amqp://{}:{}".format(*address_of(demos.api.daemon))
    assert "cannot connect" in demos.run("-p", "new", "--amqp-url", wrong_port, "--timeout", "2", code=69)
    assert demos.definitions() == before
