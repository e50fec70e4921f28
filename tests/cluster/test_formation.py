"""Clusters that form from RabbitMQ's settings."""
import shutil
import socket

import pytest
from nodes import PATIENCE, Node, eventually, loops, publish, read

COOKIE = "Zq3vK8mW1xTn5bYc7RdH"
PODS = "cluster_formation.peer_discovery_backend = rabbit_peer_discovery_k8s\n"
HINT = "cluster_formation.target_cluster_size_hint = "


def listing(*hosts):
    return "".join(f"cluster_formation.classic_config.nodes.{i} = rabbit@{host}\n" for i, host in enumerate(hosts))


class Replica(Node):
    def __init__(self, directory, name):
        super().__init__(directory, name)
        self.config = self.directory / "rabbitmq.conf"

    def set_up(self, text, **variables):
        self.config.write_text(
            f"listeners.tcp.1 = {self.host}:{self.ports['amqp']}\nloopback_users = none\n"
            f"cluster_name = My shop\n{text}")
        variables = {"NODENAME": f"rabbit@{self.host}", "ERLANG_COOKIE": COOKIE, **variables}
        self.prefix = ["env", f"HOME={self.directory}", f"LEVERET_DATA_DIR={self.data}",
                       *(f"RABBITMQ_{name}={value}" for name, value in variables.items())]
        return self

    def start(self):
        return super().start(f"--data-dir={self.data}", f"--loops={loops()}",
                             *(f"--{use}-port={self.ports[use]}" for use in ("management", "metrics")))

    def ready(self):
        return self.wait_log("Server startup complete")

    def check(self, *options, code=0):
        return self.run("--check-config", "--data-dir", self.data, *options, code=code)

    def has_client_ports(self):
        def is_open(use):
            with socket.socket() as probe:
                return probe.connect_ex((self.host, self.ports[use])) == 0
        return is_open("amqp") or is_open("management")

    def voters(self):
        return {row["name"] for row in self.status().get("nodes", []) if row["votes"] and row["is_current"]}

    def lose_volume(self):
        self.kill()
        shutil.rmtree(self.data)
        return self


@pytest.fixture
def replicas(tmp_path):
    nodes = [Replica(tmp_path, name) for name in "abcd"]
    yield nodes
    for node in nodes:
        node.kill()
    for node in nodes:
        node.close()


def form(nodes):
    for node in nodes:
        node.set_up(listing(*(it.host for it in nodes))).start()
    return [node.ready() for node in nodes]


def test_listed_nodes_form_a_cluster_that_grows_and_replaces_a_lost_volume(replicas):
    a, b, c, d = replicas
    three = listing(a.host, b.host, c.host)
    (a.directory / ".erlang.cookie").write_text(COOKIE + "\n")
    a.set_up(three, ERLANG_COOKIE="").start()
    b.set_up(three, ERLANG_COOKIE="", SERVER_ADDITIONAL_ERL_ARGS=f"+S 2 -setcookie '{COOKIE}'").start()
    c.set_up(three).start()
    for number, node in enumerate([a.ready(), b.ready(), c.ready()]):
        publish(node, "jobs", [number])
    assert {it["name"] for it in a.api("nodes")} == {f"rabbit@{it.host}" for it in (a, b, c)}
    assert a.api("cluster-name") == {"name": "My shop"}
    assert "restart" not in a.ctl("reload")
    c.lose_volume().start().ready()
    d.set_up(three).start().ready()
    b.stop()
    assert "belongs to the cluster node" in b.set_up(three, NODENAME="rabbit@other").check(code=1)
    b.set_up(HINT + "1", ERLANG_COOKIE="weak").start().ready()
    assert "keeps the cluster's previous secret" in b.output()
    eventually(lambda: b.voters() == {it.host for it in replicas})
    assert read(d, "jobs") == [0, 1, 2]


def test_a_broker_with_data_stays_alone_until_it_is_chosen_as_the_founder(replicas):
    a, b, c, _ = replicas
    three = listing(a.host, b.host, c.host)
    a.set_up(three).start().wait_log("listens for other nodes").stop()
    for node in b, c:
        node.set_up(three).start()
    publish(a.set_up(PODS + HINT + "1", NODENAME="rabbit@mq-0").start().ready(), "jobs", [1])
    a.stop()
    a.set_up(three, ERLANG_COOKIE="").start().ready()
    a.ctl("reload")
    assert "separate_broker" in str(a.api("attention"))
    b.wait_log("a new cluster needs all of its nodes")
    assert not b.has_client_ports()
    a.stop()
    (a.data / "found-cluster").touch()
    assert "The cluster cannot form: there is no Erlang cookie" in a.check()
    a.set_up(three).start().ready()
    assert read(b.ready(), "jobs") == [1]
    assert "cluster recover" not in b.output()


@pytest.mark.long
def test_empty_nodes_wait_beside_a_survivor_until_it_is_recovered(replicas):
    a, b, c = form(replicas[:3])
    publish(a, "jobs", [1])
    eventually(lambda: all(row["bytes_behind"] == 0 for row in a.status()["nodes"]) and a.files() == b.files())
    for node in b.lose_volume(), c.lose_volume():
        node.start()
    assert not b.wait_log("cluster recover").has_client_ports()
    a.stop()
    assert "the only member" in a.run("cluster", "recover", "--from-this-node", "--data-dir", a.data)
    a.start()
    assert read(b.ready(), "jobs") == read(c.ready(), "jobs") == [1]


@pytest.mark.long
def test_the_old_volume_of_a_replaced_node_is_not_ready(replicas):
    node = form(replicas[:3])[2]
    node.stop()
    old = node.data.rename(node.directory / "old")
    node.start().ready().lose_volume()
    old.rename(node.data)
    assert not node.start().wait_log("removed or replaced").has_client_ports()


@pytest.mark.long
def test_a_former_leader_restarts_with_its_secret_although_the_cookie_has_changed(replicas):
    nodes = replicas[:3]
    for node in nodes:
        (node.directory / ".erlang.cookie").write_text(COOKIE)
        node.set_up(listing(*(it.host for it in nodes)), ERLANG_COOKIE="").start()
    leader = eventually(lambda: next((it for it in nodes if it.ready().is_healthy("leader")), None))
    eventually(lambda: len(leader.voters()) == 3)
    (leader.directory / ".erlang.cookie").write_text(COOKIE[::-1])
    leader.ctl("reload")
    leader.ctl("cluster", "handover")
    eventually(lambda: leader.output().count("Server startup complete") > 1)
    publish(leader, "jobs", [1])


@pytest.mark.parametrize(("text", "host", "said"), [
    (PODS + HINT + "3", "mq-1.nodes.ns", "cluster mq.nodes.ns with mq-0.nodes.ns:5680, mq-2.nodes.ns:5680\n"),
    (PODS + HINT + "3", "mq-4", "with mq-0:5680, mq-1:5680, mq-2:5680\n"),
    (PODS + HINT + "3\ncluster_formation.k8s.hostname_suffix = .x\ncluster_formation.k8s.ordinal_start = 1", "mq-1",
     "rabbit@mq-1 forms or joins the cluster mq.x with mq-2.x:5680, mq-3.x:5680\n"),
    (listing("a.x", "b.x", "c.x"), "b", "rabbit@b.x forms or joins the cluster rabbit with a.x:5680, c.x:5680\n"),
    (PODS, "mq-0", "this is a single broker"), (listing("a"), "a", "this is a single broker")])
def test_the_check_names_the_peers(replicas, text, host, said):
    assert said in replicas[0].set_up(text, NODENAME="rabbit@" + host).check()


def test_the_list_may_be_in_advanced_config(replicas):
    node = replicas[0].set_up("", NODENAME="rabbit@a")
    (node.directory / "advanced.config").write_text(
        "[{rabbit, [{cluster_nodes, {[rabbit@a, 'rabbit@b.x', 'rabbit@c-1'], disc}}]}].")
    assert "with b.x:5680, c-1:5680\n" in node.check("--strict")


@pytest.mark.parametrize(("text", "variables", "said"), [
    (PODS, {}, "target_cluster_size_hint to the number of replicas"),
    (PODS + HINT + "1", {}, "size is not known"), (PODS + HINT + "three", {}, "size is not known"),
    (PODS + HINT + "2", {}, "would stop both"), (PODS + HINT + "10", {}, "3 to 9"),
    (PODS + HINT + "3", {"NODENAME": "rabbit@127.0.0.2"}, "no pod number"),
    (PODS + HINT + "3", {"ERLANG_COOKIE": ""}, "no Erlang cookie"),
    (PODS + HINT + "3", {"ERLANG_COOKIE": "secret"}, "fewer than 16"),
    (PODS + HINT + "3", {"ERLANG_COOKIE": "ab" * 16}, "easy to guess"),
    (listing("seed"), {}, "not all listed"), (listing("a", "b:1", "c"), {}, "not a host name"),
    ("cluster_formation.peer_discovery_backend = consul", {}, "no peer discovery with consul")])
def test_a_node_that_cannot_form_its_cluster_is_refused(replicas, text, variables, said):
    assert said in replicas[0].set_up(text, **{"NODENAME": "rabbit@mq-1", **variables}).check(code=1)


@pytest.mark.parametrize("old", ["rabbit@a/msg_stores", "mnesia/rabbit@a/coordination"])
def test_the_data_of_rabbitmq_stops_the_formation(replicas, old):
    node = replicas[0].set_up(listing(*(it.host for it in replicas[:3])))
    (node.directory / old).mkdir(parents=True)
    assert node.start().process.wait(PATIENCE) == 1
    assert "leveretctl migrate" in node.output() and not node.data.exists()
    assert "is valid" in node.check("--without-secrets")
