"""Daemons that are nodes of a cluster, warm copies, or the brokers that those follow."""
import hashlib
import http.client
import json
import random
import re
import signal
import socket
import subprocess
import sys
import time
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1] / "crash"))

from frozen import freeze  # noqa: E402
from wire import ClosedByBroker, NoReply, SocketClosed, connect  # noqa: E402
from daemon import SANITIZER_REPORT, binary, loops  # noqa: E402

SECRET = "only the nodes of this test know it"
BROKEN = (SocketClosed, NoReply, ClosedByBroker, OSError)
REPLICATED = ("journal-", "segment-", "state-", "stream-", "definitions.", "retained.")
PATIENCE = 90


def eventually(condition, what="it", limit=PATIENCE):
    """The first result of condition() that is true."""
    until = time.monotonic() + limit
    while not (result := condition()):
        assert time.monotonic() < until, f"{what} has not come about in {limit} s"
        time.sleep(0.02)
    return result


class Node:
    """One daemon that keeps its ports over restarts. `host`: see hosts.py; else it has a loopback address of its own,
    where no connection of another program takes these ports meanwhile."""

    def __init__(self, directory, name, host=None):
        self.name, self.prefix = name, host.prefix if host else []
        self.directory = Path(directory) / name
        self.directory.mkdir(parents=True, exist_ok=True)
        self.config, self.log, self.data = (self.directory / part for part in ("leveret.yaml", "log.txt", "data"))
        self.host = host.address if host else "127.{}.{}.{}".format(*random.SystemRandom().sample(range(1, 255), 3))
        self.chosen_ports = set()
        self.ports = {use: self.new_port() for use in ("amqp", "management", "metrics", "peers")}
        self.address = (self.host, self.ports["amqp"])
        self.peer_address = f"{self.host}:{self.ports['peers']}"
        self.process = None
        self.binary = binary()
        self.log.touch()

    def new_port(self):
        """A free port. The kernel may offer an earlier one again while the node does not listen on it."""
        while True:
            with socket.create_server(("" if self.prefix else self.host, 0)) as probe:
                port = probe.getsockname()[1]
            if port not in self.chosen_ports:
                self.chosen_ports.add(port)
                return port

    def configure(self, text, listener=""):
        self.config.write_text(
            f"data_dir: {self.data}\nloops: {loops()}\nloopback_users: none\n"
            f"listeners: [{{address: {self.host}, port: {self.ports['amqp']}{listener}}}]\n"
            f"management: {{port: {self.ports['management']}}}\nmetrics: {{port: {self.ports['metrics']}}}\n{text}\n")
        return self

    def start(self, *options):
        self.log_begin = self.log.stat().st_size
        with self.log.open("ab") as log:
            self.process = subprocess.Popen([*self.prefix, self.binary, "--config", self.config, *options],
                                            stdin=subprocess.DEVNULL, stdout=log, stderr=subprocess.STDOUT)
        return self

    def output(self):
        """The log since start()."""
        return self.log.read_bytes()[self.log_begin:].decode(errors="replace")

    def wait_log(self, text):
        def found():
            runs = self.runs()
            said = text in self.output()
            assert said or runs, f"{self.name} has ended:\n{self.output()[-3000:]}"
            return said
        eventually(found, f"{text!r} in the log of {self.name}")
        return self

    def runs(self):
        return self.process is not None and self.process.poll() is None

    def freeze(self):
        freeze(self.process.pid)

    def thaw(self):
        self.process.send_signal(signal.SIGCONT)

    def kill(self):
        if self.process:
            self.process.kill()
            self.process.wait()

    def stop(self):
        self.process.terminate()
        assert self.process.wait(PATIENCE) == 0, self.output()[-3000:]

    def close(self):
        self.kill()
        text = self.log.read_text(errors="replace")
        assert not SANITIZER_REPORT.search(text), text[-20000:]

    def run(self, *words, code=0):
        """`leveret WORDS` with this node's configuration; returns what it has printed."""
        done = subprocess.run([*self.prefix, self.binary, *words, "--config", self.config], capture_output=True,
                              text=True, timeout=2 * PATIENCE, check=False)
        assert code is None or done.returncode == code, done
        return done.stdout + done.stderr

    def ctl(self, *words, code=0):
        program = self.binary.with_name("leveretctl")
        done = subprocess.run([*self.prefix, program, "-q", "--data-dir", self.data, *words],
                              capture_output=True, text=True, timeout=2 * PATIENCE, check=False)
        assert code is None or done.returncode == code, done
        return done.stdout + done.stderr

    def status(self):
        """Empty while the process does not answer."""
        text = self.run("cluster", "status", "--formatter", "json", code=None)
        return json.loads(text) if text.startswith("{") else {}

    def http(self, port, path, method="GET", login="Z3Vlc3Q6Z3Vlc3Q=", timeout=PATIENCE):
        connection = http.client.HTTPConnection(self.host, self.ports[port], timeout=timeout)
        try:
            connection.request(method, path, headers={"Authorization": f"Basic {login}"})
            answer = connection.getresponse()
            return answer.status, answer.read().decode()
        finally:
            connection.close()

    def api(self, path):
        status, text = self.http("management", "/api/" + path)
        assert status == 200, (status, text)
        return json.loads(text)

    def metrics(self):
        samples = re.findall(r"^([^#].*) (\S+)$", self.http("metrics", "/metrics")[1], re.M)
        return {name: float(value) for name, value in samples}

    def is_healthy(self, check):
        try:
            return self.runs() and self.http("metrics", f"/health/{check}", timeout=0.5)[0] == 200
        except (OSError, http.client.HTTPException):
            return False

    def files(self):
        """Digests of the replicated files; None while one goes."""
        try:
            return {path.name: hashlib.sha256(path.read_bytes()).hexdigest() for path in self.data.iterdir()
                    if path.name.startswith(REPLICATED)}
        except FileNotFoundError:
            return None

    def flip_bit(self, pattern):
        """Rot in the largest such file, within its records."""
        path = max(self.data.glob(pattern), key=lambda it: len(it.read_bytes().rstrip(b"\0")))
        content = path.read_bytes().rstrip(b"\0")
        at = content.index(b"." * 64, len(content) // 2)
        with path.open("r+b") as file:
            file.seek(at)
            file.write(b"/")


class Cluster:
    """`election_timeout`: None for the nodes' default."""

    def __init__(self, directory, names="abc", hosts=None, election_timeout="1s"):
        self.directory, self.election_timeout = directory, election_timeout
        self.nodes = [Node(directory, name, hosts[i] if hosts else None) for i, name in enumerate(names)]
        self.configure()

    def configure(self, more="", section="", listener="", nodes=None):
        addresses = ", ".join(f"{node.name}: '{node.peer_address}'" for node in self.nodes)
        timeout = f", election_timeout: {self.election_timeout}" if self.election_timeout else ""
        for node in nodes or self.nodes:
            node.configure(f"cluster: {{name: shop, node: {node.name}, nodes: {{{addresses}}}, secret: {SECRET}"
                           f"{timeout}{section}}}\n{more}", listener)
        return self

    def new_node(self, name):
        """One that is no member yet."""
        self.nodes.append(Node(self.directory, name))
        self.configure(nodes=self.nodes[-1:])
        return self.nodes[-1]

    def start(self):
        for node in self.nodes:
            node.start()
        return self.settle()

    def settle(self):
        """Until all that run serve, and any of them could take over."""
        running = [node for node in self.nodes if node.runs()]

        def settled():
            rows = {row["name"]: row for row in self.leader().status().get("nodes", [])}
            return all(node.is_healthy("serving") and (row := rows.get(node.name)) and row["reachable"] and
                       not row["fetches_files"] and row["bytes_behind"] == 0 for node in running)
        eventually(settled, "a settled cluster")
        return self

    def leader(self, without=None):
        others = [node for node in self.nodes if node is not without]
        try:
            return eventually(lambda: next((node for node in others if node.is_healthy("leader")), None), "a leader")
        except AssertionError as error:
            ends = [f"{node.name} {'runs' if node.runs() else 'does not run'}:\n"
                    + "\n".join(node.log.read_text(errors="replace").splitlines()[-8:]) for node in self.nodes]
            raise AssertionError("\n".join([str(error), *ends])) from None

    def followers(self):
        leader = self.leader()
        return [node for node in self.nodes if node is not leader and node.runs()]

    def close(self):
        for node in self.nodes:
            node.kill()
        for node in self.nodes:
            node.close()


def await_same_files(*nodes):
    def same():
        first, *others = [node.files() for node in nodes]
        return first and all(other == first for other in others)
    eventually(same, "equal files")


def body_of(number, size):
    return f"{number}:".ljust(size, ".")


def publish(node, queue, numbers, size=100, **options):
    """Declares the queue, and returns when all are confirmed."""
    connection = connect(node.address)
    channel = connection.channel()
    channel.queue(queue, durable=True, **options)
    channel.call("confirm.select")
    for number in numbers:
        channel.publish("", queue, body_of(number, size), delivery_mode=2)
    confirmed = 0
    while confirmed < len(numbers):
        answer = channel.wait("basic.ack", "basic.nack", timeout=PATIENCE)
        assert answer.name == "basic.ack"
        confirmed = answer.delivery_tag
    connection.close()


def read(node, queue, count=None, **options):
    """The numbers of the messages in the queue, which keeps them."""
    connection = connect(node.address)
    channel = connection.channel()
    count = channel.ready(queue) if count is None else count
    channel.call("basic.qos", prefetch_count=60000)
    channel.consume(queue, **options)
    numbers = [int(message.body.partition(b":")[0]) for message in channel.deliveries(count, timeout=PATIENCE)]
    connection.close()
    return numbers


def await_service(nodes, limit=PATIENCE):
    """Until a client of one of these nodes has a persistent message confirmed."""
    rng = random.Random(1)

    def serves():
        try:
            connection = connect(rng.choice(nodes).address)
        except BROKEN:
            return False
        try:
            channel = connection.channel()
            channel.queue("probe", durable=True, arguments={"x-max-length": 1})
            channel.call("confirm.select")
            channel.publish("", "probe", "?", delivery_mode=2)
            return channel.wait("basic.ack")
        except BROKEN:
            return False
        finally:
            connection.drop()
    eventually(serves, "service", limit)
