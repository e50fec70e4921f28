"""Renders the Helm chart, and runs brokers with the files, variables, arguments and probes of its pods."""
import json
import os
import re
import shutil
import socket
import ssl
import subprocess
import sys
import urllib.request
from pathlib import Path

import pika
import pytest
import yaml

ROOT = Path(__file__).resolve().parents[2]
sys.path.append(str(ROOT / "tests/integration"))

from daemon import binary  # noqa: E402
from management import eventually  # noqa: E402

SECRET = {"password": "s3cret", "cluster": "0123456789abcdef" * 4}
CONFIG = "---\nqueues: [jobs]\n"


def helm(values, *words):
    return subprocess.run(["helm", *words, ROOT / "docker/chart", "--set", "image=leveret", "-n", "shop", "-f", "-"],
                          input=json.dumps(values), capture_output=True, text=True, check=False)


def render(**values):
    for words in ("lint", "--strict"), ("template", "mq"):
        done = helm(values, *words)
        assert done.returncode == 0, done.stdout + done.stderr
    return {f"{it['kind']}/{it['metadata']['name']}": it for it in yaml.safe_load_all(done.stdout)}


def address_of_pod(index):
    """Each pod has a loopback address of its own, so the chart's ports stay as they are."""
    return f"127.{1 + os.getpid() // 256 % 250}.{os.getpid() % 256}.{index + 1}"


class Pod:
    def __init__(self, objects, index, directory, kind="StatefulSet/mq"):
        self.address = address_of_pod(index)
        [self.container] = objects[kind]["spec"]["template"]["spec"]["containers"]
        self.mounts = {it["name"]: directory / it["mountPath"][1:] for it in self.container["volumeMounts"]}
        for path in self.mounts.values():
            path.mkdir(parents=True, exist_ok=True)
        if tls := self.mounts.get("tls"):
            subprocess.run([ROOT / "server/tools/test-certificates.sh", tls], check=True)
            (tls / "server.pem").rename(tls / "tls.crt")
            (tls / "server.key").rename(tls / "tls.key")
        self.config = self.mounts["configuration"] / "leveret.yaml"
        self.configure(objects)
        self.env = {"PATH": str(binary().resolve().parent), "LEVERET_DATA_DIR": str(self.mounts["data"]),
                    "LEVERET_CONFIG_FILE": str(self.config)}
        for it in self.container["env"]:
            secret = it.get("valueFrom", {}).get("secretKeyRef")
            self.env[it["name"]] = SECRET[secret["key"]] if secret else it.get("value", f"mq-{index}")
        self.process = subprocess.Popen(["leveret", "--container", "--loops=4", *self.container["args"]],
                                        env=self.env)

    def configure(self, objects):
        text = objects["ConfigMap/mq"]["data"]["leveret.yaml"].replace("'*", "'" + self.address)
        for name, other in objects["ConfigMap/mq"]["data"].items():
            self.config.with_name(name).write_text(other)
        self.config.write_text(re.sub(r"mq-(\d)\.mq-nodes", lambda it: address_of_pod(int(it[1])), text))

    def succeeds(self, *command):
        assert self.process.poll() is None
        return subprocess.run(command, env=self.env, capture_output=True, check=False).returncode == 0

    def answers(self, port, path):
        [number] = [it["containerPort"] for it in self.container["ports"] if it["name"] == port]
        try:
            opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
            opener.open(f"http://{self.address}:{number}{path}", timeout=60).close()
        except OSError:
            return False
        return True

    def passes_probes(self):
        probes = [self.container[kind + "Probe"] for kind in ("startup", "readiness", "liveness")]
        return all(self.succeeds(*it["exec"]["command"]) if "exec" in it else self.answers(**it["httpGet"])
                   for it in probes)

    def connect(self, user="app", password=SECRET["password"]):
        tls = self.mounts.get("tls")
        options = tls and pika.SSLOptions(ssl.create_default_context(cafile=tls / "ca.pem"), "localhost")
        return pika.BlockingConnection(pika.ConnectionParameters(
            self.address, credentials=pika.PlainCredentials(user, password), ssl_options=options))


@pytest.fixture
def install(tmp_path):
    pods = []

    def start(**values):
        objects = render(**values)
        for index in range(objects["StatefulSet/mq"]["spec"]["replicas"]):
            pods.append(Pod(objects, index, tmp_path / str(index)))
        for pod in pods:
            eventually(pod.passes_probes)
            assert pod.answers("metrics", "/metrics")
            for port in objects["Service/mq"]["spec"]["ports"]:
                socket.create_connection((pod.address, port["port"])).close()
        return pods

    yield start
    for pod in pods:
        pod.process.kill()
        pod.process.wait()


def pass_message(first, second):
    with first.connect() as publisher, second.connect() as consumer:
        channel = publisher.channel()
        channel.confirm_delivery()
        channel.basic_publish("", "jobs", b"m", mandatory=True)
        assert consumer.channel().basic_get("jobs", auto_ack=True)[2] == b"m"


def test_one_broker_refuses_guest_and_follows_its_config_map(install):
    [pod] = install()
    with pytest.raises(pika.exceptions.ProbableAuthenticationError):
        pod.connect("guest", "guest")
    changed = render(config=CONFIG)
    assert changed["StatefulSet/mq"] == render()["StatefulSet/mq"]
    pod.configure(changed)
    eventually(lambda: pod.succeeds("leveretctl", "peek", "jobs"))
    pass_message(pod, pod)
    pod.config.write_text("qeueus: [")
    assert pod.passes_probes()


@pytest.mark.parametrize("tags", ["", "administrator"])
def test_only_an_administrator_of_the_config_replaces_the_default_user(install, tags):
    [pod] = install(config=f"users: [{{name: own, password_env: LEVERET_DEFAULT_PASS, tags: [{tags}]}}]\n"
                           "permissions: [{user: own, configure: a, write: a, read: a}]")
    pod.connect("own").close()
    assert pod.succeeds("leveretctl", "authenticate_user", "app", SECRET["password"]) == (not tags)


@pytest.mark.parametrize("config, code", [
    ("polices: []", 1), ("users: [{name: a, password_env: UNSET}]", 1),
    ("vhosts: [/, shop]\npermissions: [{user: app, vhost: shop, configure: a, write: a, read: a}]", 0),
    *((path.read_text(), 0) for path in (ROOT / "docker/config/leveret.yaml", *ROOT.glob("*/leveret.example.yaml"))),
], ids=lambda it: str(it)[:12])
def test_an_upgrade_checks_the_new_file(tmp_path, config, code):
    objects = render(config=config, replicas=3, env=[{"name": "APP_PASSWORD", "value": "x"}])
    assert objects["ConfigMap/mq-check"]["data"] == objects["ConfigMap/mq"]["data"]
    assert Pod(objects, 0, tmp_path, "Job/mq-check").process.wait(60) == code


def test_one_broker_grows_into_a_cluster_in_the_order_of_a_rolling_update(install, tmp_path):
    pods = install(config=CONFIG)
    with pods[0].connect() as connection:
        connection.channel().basic_publish("", "jobs", b"kept", pika.BasicProperties(delivery_mode=2))
    grown = render(config=CONFIG, replicas=3)
    pods[0].configure(grown)
    for index in 2, 1, 0:
        if index == 0:
            pods[0].process.terminate()
            pods[0].process.wait()
        pods.append(Pod(grown, index, tmp_path / str(index)))
        eventually(pods[-1].passes_probes)
    eventually(lambda: pods[1].answers("metrics", "/health/serving"))
    with pods[1].connect() as connection:
        assert connection.channel().basic_get("jobs")[2] == b"kept"


def test_a_subchart_shares_no_name_with_its_parent(tmp_path):
    subprocess.run(["helm", "create", tmp_path / "shop"], check=True)
    shutil.copytree(ROOT / "docker/chart", tmp_path / "shop/charts/leveret")
    text = subprocess.check_output(["helm", "template", "shop", tmp_path / "shop", "--set",
                                    "leveret.image=leveret,leveret.serviceAccount.create=true"])
    names = [(it["kind"], it["metadata"]["name"]) for it in yaml.safe_load_all(text)]
    assert len(names) == len(set(names)) and ("StatefulSet", "shop") in names


def test_the_usual_values_reach_their_objects():
    objects = render(fullnameOverride="bus", replicas=0, podLabels={"a": "b"}, priorityClassName="high",
                     extraArgs=["--allow-loss"], serviceAccount={"create": True},
                     service={"type": "LoadBalancer", "management": False}, ingress={"enabled": True, "host": "h"})
    pod = objects["StatefulSet/bus"]["spec"]["template"]
    assert pod["metadata"]["labels"]["a"] == "b" and pod["spec"]["containers"][0]["args"][-1] == "--allow-loss"
    assert (pod["spec"]["priorityClassName"], pod["spec"]["serviceAccountName"]) == ("high", "bus")
    assert [it["port"] for it in objects["Service/bus"]["spec"]["ports"]] == [5672]
    assert "bus-management" in str(objects["Ingress/bus"]) and "Service/bus-management" in objects


def test_a_certificate_leaves_only_the_plain_ports_that_are_asked_for(install):
    listeners = [{}, {"protocol": "mqtt", "tls": False}, {"protocol": "stomp", "websocket": True}]
    [pod] = install(config=CONFIG, tlsSecretName="certificate", listeners=listeners, tls={"min_version": "1.3"})
    pass_message(pod, pod)
    for port, is_open in (5672, False), (15672, False), (15671, True), (1883, True), (15673, True):
        with socket.socket() as client:
            assert (client.connect_ex((pod.address, port)) == 0) == is_open


def test_three_replicas_form_a_cluster(install):
    pods = install(config=CONFIG, replicas=3, tlsSecretName="certificate", cluster={"election_timeout": "2s"})
    pass_message(pods[0], pods[2])


def test_the_alerts_of_a_release_select_only_its_pods():
    objects = render(replicas=3, monitoring={"operator": True, "labels": {"release": "prometheus"}})
    endpoint = objects["PodMonitor/mq"]["spec"]["podMetricsEndpoints"][0]
    jobs = set(re.findall(r'job="(.*?)"', str(objects["PrometheusRule/mq"]["spec"]["groups"])))
    assert jobs == {endpoint["relabelings"][0]["replacement"]} == {"shop/mq"}


@pytest.mark.parametrize("values, error", [
    ({"replicas": 2}, "replicas"),
    ({"tlsSecret": "typo"}, "tlsSecret"),
    ({"tls": {"enabled": True}}, "needs tlsSecretName"),
    ({"listeners": [{"tls": True}]}, "needs tlsSecretName"),
    ({"listeners": [{"protocol": "mqtt"}]}, "AMQP port"),
    ({"cluster": {"name": "a"}}, "3 replicas"),
    ({"config": "data_dir: /tmp"}, "Remove the key data_dir"),
    ({"config": "queues: ["}, "one YAML document"),
    ({"config": "{queues: [a]}"}, "one YAML document"),
])
def test_a_mistake_in_the_values_stops_the_installation(values, error):
    done = helm(values, "template", "mq")
    assert done.returncode != 0 and error in done.stderr


@pytest.mark.parametrize(("drain", "given", "seconds"), [
    (None, None, 30), (0, None, 30), ("2m", None, 145), ("1 min 30.5 s", None, 116), ("90000ms", None, 115),
    ("${DRAIN}", None, 325), ("2m", 40, 40)])
def test_the_grace_period_follows_the_drain_unless_it_is_set(drain, given, seconds):
    config = "" if drain is None else f"shutdown:\n  drain: {drain}\n"
    pod = render(config=config, terminationGracePeriodSeconds=given)["StatefulSet/mq"]["spec"]["template"]["spec"]
    assert pod["terminationGracePeriodSeconds"] == seconds
