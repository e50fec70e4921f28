#!/usr/bin/env python3
"""Compares MQTT brokers in one run: processor time per delivered message, and memory per idle connection.

    tests/bench/mqtt.py [--against NAME:PORT:PID] [--scale FACTOR] [--batch N] [CASE...]

qos0      one publisher and one subscriber at QoS 0
fanout    one publisher and 1,000 subscribers at QoS 0
qos1      one publisher and one subscriber with a persistent session at QoS 1
idle      10,000 connections with one subscription each

It starts Leveret (LEVERET_BINARY, or the release build) and Mosquitto for each measurement. --against adds a broker
that is running on 127.0.0.1. All brokers get the same MQTT 3.1.1 packets, in writes of --batch messages. With --batch
1, every message has its own write, as from a simple client. A measurement fails unless every message arrives
unchanged and in order.

The brokers take turns, and the best round counts. Mosquitto keeps QoS 1 messages in memory, whereas Leveret syncs
them to disk. A running broker may reuse memory from earlier cases, so restart it and run `idle` alone for its true
figure.
"""
import argparse
import re
import resource
import shutil
import socket
import subprocess
import sys
import tempfile
import time
from contextlib import contextmanager, nullcontext
from pathlib import Path

from gather import processor_seconds
from mqtt_load import TOPIC, Clients, Stream, mqtt, transfer

# QoS, subscribers, messages, and how many of them may be on their way.
TRAFFIC = {"qos0": (0, 1, 1_000_000, 4096), "fanout": (0, 1000, 2000, 128), "qos1": (1, 1, 100_000, 512)}
IDLE_CONNECTIONS = 10_000
SETTLE_SECONDS = 2
# Its defaults would drop messages during a burst, and allow fewer unacknowledged deliveries than Leveret's.
MOSQUITTO_CONFIG = """listener {port} 127.0.0.1
allow_anonymous true
max_queued_messages 0
max_inflight_messages 128
log_dest none
"""


@contextmanager
def leveret(loops):
    """This and the next function yield the address and the process id."""
    with tempfile.TemporaryDirectory(prefix="leveret-bench.") as directory:
        broker = mqtt.MqttBroker(directory, Path(directory) / "data", loops)
        try:
            broker.start()
            yield broker.mqtt_address, broker.pid()
        finally:
            broker.kill_if_running()


@contextmanager
def mosquitto(program):
    with socket.create_server(("127.0.0.1", 0)) as probe:
        address = probe.getsockname()
    with tempfile.NamedTemporaryFile("w", suffix=".conf") as config:
        config.write(MOSQUITTO_CONFIG.format(port=address[1]))
        config.flush()
        process = subprocess.Popen([program, "-c", config.name])
        try:
            await_listener(address, process)
            yield address, process.pid
        finally:
            process.kill()
            process.wait()


def await_listener(address, process):
    limit = time.monotonic() + mqtt.ANSWER_LIMIT
    while True:
        try:
            return socket.create_connection(address).close()
        except ConnectionRefusedError:
            if process.poll() is not None or time.monotonic() > limit:
                raise
            time.sleep(0.02)


def resident_bytes(pid):
    return int(re.search(r"VmRSS:\s+(\d+)", Path(f"/proc/{pid}/status").read_text())[1]) * 1024


def measure_traffic(case, clients, pid, options):
    """Returns the broker's microseconds per delivery, and the remaining columns."""
    qos, subscriber_count, messages, window = TRAFFIC[case]
    stream = Stream(qos, options.size, options.batch)
    writes = max(1, round(messages * options.scale / options.batch))
    names = [f"bench-sub-{number}" for number in range(subscriber_count)]
    if qos:
        clients.delete_session(names[0])
    subscribers = clients.open(names, lambda _: TOPIC, qos, clean=not qos)
    publisher = clients.open(["bench-pub"])[0]

    def send(count):
        if transfer(publisher, subscribers, stream, count, max(window, options.batch)) != {stream.checksum(count)}:
            raise mqtt.MqttError("the subscribers did not get the messages that were sent")

    send(1 + writes // 10)
    before = processor_seconds(pid), time.process_time(), time.monotonic()
    send(writes)
    after = processor_seconds(pid), time.process_time(), time.monotonic()
    if qos:
        clients.delete_session(names[0])
    deliveries = writes * options.batch * subscriber_count
    broker, generator, wall = ((end - begin) * 1e6 / deliveries for begin, end in zip(before, after, strict=True))
    return broker, f"us per delivery   generator {generator:.3f} us   {1e6 / wall:,.0f} deliveries/s"


def measure_idle(_, clients, pid, options):
    """Returns the broker's KiB per connection, and the remaining columns."""
    count = max(1, round(options.connections * options.scale))
    # What a broker allocates for its first client is not a cost of each connection.
    clients.open(["bench-first"], "bench/{}".format)
    before = resident_bytes(pid)
    clients.open([f"bench-idle-{number}" for number in range(count)], "bench/{}".format)
    time.sleep(SETTLE_SECONDS)
    return (resident_bytes(pid) - before) / count / 1024, f"KiB per connection, of {count:,}"


def brokers_of(options):
    """By name: a function that provides the broker, and the user and password for it."""
    brokers = {"Leveret": (lambda: leveret(options.loops), "guest:guest")}
    if program := shutil.which("mosquitto") or shutil.which("/usr/sbin/mosquitto"):
        brokers["Mosquitto"] = (lambda: mosquitto(program), "guest:guest")
    else:
        print("Mosquitto is not measured: install the package mosquitto")
    if options.against:
        name, port, pid = options.against.split(":")
        brokers[name] = (lambda: nullcontext((("127.0.0.1", int(port)), int(pid))), options.login)
    return brokers


def run_case(case, brokers, options):
    measure = measure_idle if case == "idle" else measure_traffic
    results = {name: [] for name in brokers}
    for _ in range(1 if case == "idle" else options.rounds):
        for name, (provide, login) in brokers.items():
            with provide() as (address, pid), Clients(address, *login.split(":", 1)) as clients:
                results[name].append(measure(case, clients, pid, options))
    own = min(results["Leveret"])[0]
    for name, rounds in results.items():
        figure, rest = min(rounds)
        share = f"   Leveret needs {own / figure:.2f} of this" if name != "Leveret" and figure > 0 else ""
        print(f"{case:7} {name:10} {figure:9.3f} {rest}{share}", flush=True)


def parse():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    add = parser.add_argument
    add("cases", nargs="*", metavar="CASE")
    add("--against", metavar="NAME:PORT:PID", help="a running broker, such as RabbitMQ:1883:4711")
    add("--login", default="guest:guest", metavar="USER:PASSWORD", help="for that broker")
    add("--scale", type=float, default=1, help="multiplies the numbers of messages and idle connections")
    add("--connections", type=int, default=IDLE_CONNECTIONS)
    add("--size", type=int, default=64, help="bytes of a payload, from 4 to 1024")
    add("--batch", type=int, default=16, help="messages in one write, from 1 to 128")
    add("--rounds", type=int, default=3)
    add("--loops", type=int, default=1)
    options = parser.parse_args()
    if unknown := set(options.cases) - {*TRAFFIC, "idle"}:
        parser.error(f"unknown case: {', '.join(sorted(unknown))}")
    if not (4 <= options.size <= 1024 and 1 <= options.batch <= 128 and options.rounds >= 1):
        parser.error("--size, --batch or --rounds is out of range")
    return options


def main():
    options = parse()
    # The brokers inherit the limit.
    files_max = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, files_max))
    brokers = brokers_of(options)
    try:
        for case in options.cases or [*TRAFFIC, "idle"]:
            run_case(case, brokers, options)
    except (mqtt.MqttError, OSError) as error:
        sys.exit(f"the case {case} has failed: {error}")


if __name__ == "__main__":
    main()
