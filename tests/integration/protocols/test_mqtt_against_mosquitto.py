"""Sends the same random steps to Leveret and to Mosquitto, and compares what the subscribers get.

LEVERET_MQTT_SEEDS sets the number of runs. Section numbers refer to MQTT 5.0.
"""
import contextlib
import itertools
import os
import random
import shutil
import socket
import subprocess
from collections import namedtuple
from dataclasses import dataclass, field

import pytest
from daemon import Daemon
from management import QUICK_HASHES
from mqtt_wire import PUBACK, PUBCOMP, PUBLISH, PUBREC, PUBREL, Client, mqtt_address

STEPS = 120
LEVELS = ["a", "a", "b", "b", "a.b", "", ".", "*", "$x"]
BARRIER = "$barrier"
NO_LOCAL, RETAIN_AS_PUBLISHED = 4, 8
LEVERET_CONFIG = "listeners: [{address: 127.0.0.1, port: 0}, {address: 127.0.0.1, port: 0, protocol: mqtt}]\n"
# A server may keep QoS 0 messages for an absent client (4.1), and Leveret does. Without duplicates, Mosquitto would
# use the QoS of any one of a client's matching subscriptions, and not the highest (MQTT-3.3.4-2).
MOSQUITTO_CONFIG = """
allow_anonymous true
allow_duplicate_messages true
queue_qos0_messages true
max_inflight_messages 1000
connection_messages false
set_tcp_nodelay true
"""
Received = namedtuple("Received", "topic payload qos retain ids properties")


@contextlib.contextmanager
def mosquitto(directory):
    program = shutil.which("mosquitto", path=os.environ["PATH"] + ":/usr/sbin")
    assert program, "mosquitto is not in PATH; tests/run.sh unpacks it into build/programs/bin"
    config, log = directory / "mosquitto.conf", []
    # Another process may take the port before Mosquitto does.
    for _ in range(5):
        with socket.create_server(("127.0.0.1", 0)) as probe:
            host, port = probe.getsockname()
        config.write_text(f"listener {port} {host}" + MOSQUITTO_CONFIG)
        with subprocess.Popen([program, "-c", config], stderr=subprocess.PIPE, text=True) as process:
            try:
                for line in process.stderr:
                    log.append(line)
                    if line.endswith(" running\n"):
                        yield host, port
                        return
            finally:
                process.kill()
    raise AssertionError("".join(log))


def receive_until(client, payload):
    """Returns the messages up to the one with this payload, and completes their exchanges."""
    messages, unreleased = [], 0
    while unreleased or all(message.payload != payload for message in messages):
        kind, flags, fields = client.early.pop(0) if client.early else client.read_packet()
        if kind == PUBREL:
            client.ack(PUBCOMP, fields.integer(2))
            unreleased -= 1
            continue
        assert kind == PUBLISH, (kind, fields.rest)
        client.early.insert(0, (kind, flags, fields))
        message = client.receive(ack=False)
        if message.qos:
            client.ack(PUBACK if message.qos == 1 else PUBREC, message.id)
        unreleased += message.qos == 2
        ids = sorted(message.properties.pop("subscription_id", []))
        messages.append(Received(*message[:3], message.retain, ids, message.properties))
    return messages


class Side:
    """The clients of one broker. Each step returns what the broker has answered."""

    def __init__(self, address):
        self.address, self.clients = address, {}
        self.watcher = Client(address, "watcher", keep_alive=3600)

    def connect(self, name, options):
        client = Client(self.address, name, keep_alive=3600, **options)
        self.clients[name] = client
        if not client.session_present:
            # QoS 0 leaves a clean session free to consume without acknowledgements.
            client.subscribe(BARRIER, int(options["keep"]))
        return client.session_present

    def subscribe(self, name, topic_filter, options, properties):
        self.clients[name].subscribe(topic_filter, options, **properties)

    def unsubscribe(self, name, topic_filter):
        return self.clients[name].unsubscribe(topic_filter)

    def publish(self, name, topic, payload, options):
        # A server need not report that there are no subscribers (3.4.2.1).
        assert self.clients[name].publish(topic, payload, **options) in (0, 0x10)

    def disconnect(self, name):
        self.clients.pop(name).disconnect()

    def drop(self, name, will_topic, will_payload):
        self.watcher.subscribe(will_topic, 0x20)
        self.clients[name].ping()
        self.clients.pop(name).close()
        receive_until(self.watcher, will_payload)
        # A change of the bindings passes through all of Leveret's loops, and follows the will there.
        self.watcher.unsubscribe(will_topic)
        self.watcher.subscribe("$unused", 0).unsubscribe("$unused")

    def collect(self, name, number):
        """Sends a message to all sessions behind the step of this client, and returns what each client has got."""
        payload = b"barrier %d" % number
        self.clients.get(name, self.watcher).publish(BARRIER, payload)
        return {one: receive_until(client, payload) for one, client in self.clients.items()}

    def close(self):
        for client in [self.watcher, *self.clients.values()]:
            client.close()


@dataclass
class Device:
    name: str
    version: int
    connection: dict = None
    flags: dict = field(default_factory=dict)  # by filter


def random_topic(rng, wildcards=False):
    levels = rng.choices(LEVELS + ["+"] * 7 * wildcards, k=rng.choice([1, 1, 2, 2, 3]))
    if wildcards and rng.random() < 0.4:
        levels[-1] = "#"
    return "/".join(levels) or "/"


def random_properties(rng):
    offered = {"content_type": b"text", "response_topic": b"v1.2/reply", "correlation": b"\0\xff",
               "user": [("k", "1"), ("j", ""), ("k", "2")]}
    return {name: value for name, value in offered.items() if rng.random() < 0.2}


def random_subscription(rng, device, topics):
    topic_filter = rng.choice([*device.flags, *topics]) if rng.random() < 0.4 else random_topic(rng, wildcards=True)
    # Mosquitto keeps these two flags when a subscription is replaced, contrary to MQTT-3.8.4-3.
    flags = device.flags.setdefault(topic_filter, rng.choice([0, 0, NO_LOCAL]) | rng.choice([0, RETAIN_AS_PUBLISHED]))
    options = rng.randrange(3)
    if device.version == 5:
        options |= flags | rng.choice([0, 0, 1, 2]) << 4
    return topic_filter, options, rng.choice([{}, {"subscription_id": rng.randint(1, 300)}])


def random_step(rng, device, topics, payload):
    """Returns the name of a method of Side, and its arguments after the client's name."""
    if not device.connection:
        device.connection = {"version": device.version, "keep": rng.random() < 0.7}
        if rng.random() < 0.6:
            device.connection |= {"will": (rng.choice(topics), random_properties(rng)), "will_payload": payload,
                                  "will_qos": rng.randrange(3), "will_retain": rng.random() < 0.5}
        return "connect", device.connection
    kind = rng.choices(["publish", "subscribe", "unsubscribe", "leave"], [9, 6, 1, 2])[0]
    if kind == "publish":
        options = {"qos": rng.randrange(3), "retain": rng.random() < 0.5} | random_properties(rng)
        return kind, rng.choice(topics), b"" if rng.random() < 0.15 else payload, options
    if kind == "subscribe":
        return kind, *random_subscription(rng, device, topics)
    if kind == "unsubscribe":
        return kind, rng.choice([*device.flags, "#"])
    ended, device.connection = device.connection, None
    if "will" in ended and rng.random() < 0.7:
        return "drop", ended["will"][0], ended["will_payload"]
    return ("disconnect",)


def merge_copies(messages):
    """A server may send one message for overlapping subscriptions, or one for each (3.3.4). Leveret sends one."""
    merged = []
    for _, group in itertools.groupby(messages, lambda one: (one.topic, one.payload, one.properties)):
        copies = list(group)
        merged.append(copies[0]._replace(qos=max(one.qos for one in copies), retain=any(one.retain for one in copies),
                                         ids=sorted(number for one in copies for number in one.ids)))
    return merged


def comparable_retained(messages, name, topic_filter, options):
    # Mosquitto may miss the parent level (4.7.1.2) if that is a first level with $.
    if topic_filter == "$x/#":
        messages = [one for one in messages if one.topic != "$x"]
    # Mosquitto sends a client its own retained messages in spite of No Local (MQTT-3.8.3-3). So does Leveret if the
    # client had no such subscription when it published them.
    if options & NO_LOCAL:
        messages = [one for one in messages if not one.payload.startswith(name.encode())]
    # The order of different topics is free (4.6).
    return sorted(messages)


def comparable_backlog(messages, name):
    """QoS 0 may lose messages (4.3.1). Newer versions of Mosquitto lose such copies of a session's own will."""
    return [one[:3] if one.payload.startswith(name.encode()) else one
            for one in messages if one.qos > 0 or not one.payload.startswith(name.encode())]


def compare(seed, ours, theirs):
    rng = random.Random(seed)
    devices = [Device(f"device{number}", version) for number, version in enumerate([4, 4, 5, 5, 5])]
    topics = ["a/b", "a.b"] + [random_topic(rng) for _ in range(8)]
    for number in range(STEPS):
        device = rng.choice(devices)
        name = device.name
        kind, *arguments = random_step(rng, device, topics, f"{name} {number}".encode())
        print(number, name, kind, *arguments)
        assert getattr(ours, kind)(name, *arguments) == getattr(theirs, kind)(name, *arguments)
        got = ours.collect(name, number)
        expected = {one: merge_copies(messages) for one, messages in theirs.collect(name, number).items()}
        for received in (got, expected):
            if kind == "subscribe":
                received[name] = comparable_retained(received[name], name, *arguments[:2])
            elif kind == "connect":
                received[name] = comparable_backlog(received[name], name)
        for one in got:
            assert got[one] == expected[one], f"{one} after step {number}"


@pytest.mark.parametrize("seed", range(int(os.environ.get("LEVERET_MQTT_SEEDS", "4"))))
def test_subscribers_get_the_same_as_from_mosquitto(tmp_path, seed):
    with contextlib.ExitStack() as stack:
        daemon = Daemon(tmp_path, LEVERET_CONFIG + QUICK_HASHES).start()
        stack.callback(daemon.stop)
        addresses = mqtt_address(daemon.output()), stack.enter_context(mosquitto(tmp_path))
        compare(seed, *(stack.enter_context(contextlib.closing(Side(address))) for address in addresses))
