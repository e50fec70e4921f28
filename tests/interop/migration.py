#!/usr/bin/env python3
"""Migrates a running RabbitMQ to a new Leveret while a publisher keeps sending, and checks every message.

    LEVERET_BINARY=build/release/server/leveret tests/interop/migration.py http://guest:guest@127.0.0.1:15672

The RabbitMQ must have no queues and no clients, because the migration takes the messages of all queues. The script
removes the vhosts and the user that it creates there. It needs pika.
"""
import argparse
import atexit
import base64
import collections
import json
import os
import signal
import subprocess
import sys
import tempfile
import threading
import time
import urllib.parse
import urllib.request
from pathlib import Path

import pika

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "integration"))
from daemon import Daemon, binary  # noqa: E402
from management import Api  # noqa: E402

VHOSTS = ["migration-a", "migration/b", "migration ü"]
USER, PASSWORD = "migration-app", "s3cret/?#%@ word"
QUEUES = {
    "classic": {},
    "quorum": {"x-queue-type": "quorum", "x-delivery-limit": 5},
    "priority": {"x-max-priority": 5},
    "single": {"x-single-active-consumer": True},
    "stream": {"x-queue-type": "stream"},
}
EVERYTHING = {"configure": ".*", "write": ".*", "read": ".*"}


def quote(text):
    return urllib.parse.quote(text, safe="")


def wait_until(what, condition, seconds=180):
    limit = time.monotonic() + seconds
    while not condition():
        assert time.monotonic() < limit, f"timed out waiting until {what}"
        time.sleep(0.05)


def open_channel(address, vhost):
    login = pika.PlainCredentials(USER, PASSWORD)
    return pika.BlockingConnection(pika.ConnectionParameters(*address, vhost, login, heartbeat=0)).channel()


class Rabbit:
    def __init__(self, url):
        parts = urllib.parse.urlsplit(url)
        self.user, self.password = urllib.parse.unquote(parts.username), urllib.parse.unquote(parts.password)
        self.base = f"{parts.scheme}://{parts.netloc.rpartition('@')[2]}"
        overview = self.api("GET", "overview")
        self.version = overview["rabbitmq_version"]
        self.address = parts.hostname, next(it["port"] for it in overview["listeners"] if it["protocol"] == "amqp")

    def api(self, method, path, body=None):
        login = base64.b64encode(f"{self.user}:{self.password}".encode()).decode()
        request = urllib.request.Request(f"{self.base}/api/{path}", body and json.dumps(body).encode(), method=method,
                                         headers={"authorization": "Basic " + login,
                                                  "content-type": "application/json"})
        with urllib.request.urlopen(request, timeout=60) as answer:
            return json.loads(answer.read() or "null")


class Publisher:
    """Sends numbered messages to a fanout exchange in each vhost, and counts those that RabbitMQ has confirmed."""

    def __init__(self, address):
        self.channels = {vhost: open_channel(address, vhost) for vhost in VHOSTS}
        self.sent = 0
        self.stopping = threading.Event()
        self.error = None
        self.thread = threading.Thread(target=self.run, daemon=True)

    def send(self):
        properties = pika.BasicProperties(delivery_mode=2, priority=self.sent % 6, user_id=USER,
                                          headers={"number": self.sent})
        for channel in self.channels.values():
            channel.basic_publish("all", f"key.{self.sent}", b"%d" % self.sent, properties, mandatory=True)
        self.sent += 1

    def send_backlog(self, count):
        """A transaction is a quicker confirm for many messages than pika's own."""
        for channel in self.channels.values():
            channel.tx_select()
        while self.sent < count:
            self.send()
            if self.sent % 500 == 0 or self.sent == count:
                for channel in self.channels.values():
                    channel.tx_commit()
        self.channels = {vhost: channel.connection.channel() for vhost, channel in self.channels.items()}
        for channel in self.channels.values():
            channel.confirm_delivery()

    def run(self):
        try:
            while not self.stopping.is_set():
                self.send()
        except pika.exceptions.AMQPError as error:
            self.error = error

    def stop(self):
        self.stopping.set()
        self.thread.join()
        assert self.error is None, self.error
        for channel in self.channels.values():
            channel.connection.close()


class Command:
    """One run of leveretctl migrate."""

    def __init__(self, rabbit, leveret, *options):
        self.leveret = leveret
        secret = leveret.directory / "password"
        secret.write_text(PASSWORD + "\n")
        self.log = leveret.directory / "migrate.txt"
        url = rabbit.base.replace("://", f"://{USER}@")
        with self.log.open("w") as log:
            self.process = subprocess.Popen([binary().with_name("leveretctl"), "--data-dir", leveret.data, "migrate",
                                             url, "--password-file", secret, "--move", ".*", *options],
                                            stdin=subprocess.DEVNULL, stdout=log, stderr=subprocess.STDOUT)
        atexit.register(self.process.kill)

    def await_stream_copy(self):
        wait_until("the shovels start", lambda: "Moved" in self.log.read_text())
        wait_until("a stream is being copied",
                   lambda: any(it["src_queue"] == "stream" and it["forwarded"] > 0 for it in shovels(self.leveret)))

    def end(self, title, code, sign=None):
        if sign:
            self.process.send_signal(sign)
        try:
            self.process.wait(300)
        finally:
            self.process.kill()
            output = self.log.read_text()
            print(f"--- {title}: exit code {self.process.returncode}\n{output}", flush=True)
        assert self.process.returncode == code
        assert "s3cret" not in output
        return output


def shovels(leveret):
    return Api(leveret, USER, PASSWORD)("GET", "shovels")


def stored(leveret, queue):
    """The fewest messages that this queue has in any vhost of Leveret."""
    counts = []
    for vhost in VHOSTS:
        try:
            channel = open_channel(leveret.address, vhost)
        except pika.exceptions.AMQPError:
            return 0
        try:
            counts.append(channel.queue_declare(queue, passive=True).method.message_count)
        except pika.exceptions.ChannelClosedByBroker:
            counts.append(0)
        channel.connection.close()
    return min(counts)


def set_up(rabbit, small_queues):
    rabbit.api("PUT", f"users/{USER}", {"password": PASSWORD, "tags": "administrator"})
    for vhost in VHOSTS:
        rabbit.api("PUT", f"vhosts/{quote(vhost)}", {"description": "migration test"})
        rabbit.api("PUT", f"permissions/{quote(vhost)}/{USER}", EVERYTHING)
        channel = open_channel(rabbit.address, vhost)
        channel.exchange_declare("all", "fanout", durable=True)
        for name, arguments in QUEUES.items():
            channel.queue_declare(name, durable=True, arguments=arguments)
            channel.queue_bind(name, "all")
        channel.queue_declare("empty stream", durable=True, arguments=QUEUES["stream"])
        channel.connection.close()
    channel = open_channel(rabbit.address, VHOSTS[0])
    channel.confirm_delivery()
    for number in range(small_queues):
        channel.queue_declare(f"small.{number}", durable=True)
        channel.basic_publish("", f"small.{number}", b"%d" % number, pika.BasicProperties(delivery_mode=2))
    channel.connection.close()


def read_all(channel, queue):
    """The numbers in the queue, after a check that each message is as it was published."""
    count = channel.queue_declare(queue, durable=True, arguments=QUEUES[queue]).method.message_count
    channel.basic_qos(prefetch_count=2000)
    numbers = []
    arguments = {"x-stream-offset": "first"} if queue == "stream" else {}
    for method, properties, body in channel.consume(queue, inactivity_timeout=60, arguments=arguments):
        assert method, f"{queue} delivered {len(numbers)} of its {count} messages"
        number = int(body)
        assert (method.exchange, method.routing_key) == ("all", f"key.{number}"), method
        assert (properties.priority, properties.headers["number"]) == (number % 6, number), properties
        assert properties.user_id == USER
        numbers.append(number)
        if len(numbers) % 500 == 0 or len(numbers) == count:
            channel.basic_ack(method.delivery_tag, multiple=True)
        if len(numbers) == count:
            break
    channel.cancel()
    return numbers


def verify(leveret, sent, small_queues):
    totals = collections.Counter()
    for vhost in VHOSTS:
        channel = open_channel(leveret.address, vhost)
        for queue in QUEUES:
            numbers = read_all(channel, queue)
            missing = set(range(sent)) - set(numbers)
            print(f"{vhost:12} {queue:9} confirmed {sent}, missing {len(missing)}, "
                  f"duplicates {len(numbers) - len(set(numbers))}")
            assert not missing
            assert queue != "stream" or numbers == list(range(sent)), "the stream is not an exact copy"
            if queue == "priority":
                assert [it % 6 for it in numbers] == sorted((it % 6 for it in numbers), reverse=True)
            totals.update(confirmed=sent, duplicates=len(numbers) - sent)
        channel.connection.close()
    channel = open_channel(leveret.address, VHOSTS[0])
    for name, body in [("late", b"late")] + [(f"small.{number}", b"%d" % number) for number in range(small_queues)]:
        assert channel.basic_get(name, auto_ack=True)[2] == body, name
        totals.update(confirmed=1)
    channel.connection.close()
    return totals


def migrate(rabbit, leveret, backlog, small_queues):
    publisher = Publisher(rabbit.address)
    publisher.send_backlog(backlog)
    publisher.thread.start()
    Command(rabbit, leveret, "--dry-run").end("dry run", 0)
    assert stored(leveret, "classic") == 0

    command = Command(rabbit, leveret)
    command.await_stream_copy()
    command.end("Ctrl-C", 75, signal.SIGINT)
    assert shovels(leveret) == []

    command = Command(rabbit, leveret)
    command.await_stream_copy()
    command.end("kill -9", -signal.SIGKILL, signal.SIGKILL)
    assert shovels(leveret) != []
    leveret.stop()
    leveret.start()

    command = Command(rabbit, leveret)
    command.await_stream_copy()
    leveret.stop()
    leveret.start()
    channel = open_channel(rabbit.address, VHOSTS[0])
    channel.confirm_delivery()
    channel.queue_declare("late", durable=True)
    channel.basic_publish("", "late", b"late", pika.BasicProperties(delivery_mode=2))
    channel.connection.close()
    target = publisher.sent + 200
    wait_until("Leveret has caught up", lambda: all(stored(leveret, queue) >= target for queue in QUEUES))
    assert command.process.poll() is None, "the command ended although a publisher is connected"
    publisher.stop()
    assert "safe to switch it off" in command.end("with a restart of Leveret", 0)
    assert "Moved 0 messages in this run" in Command(rabbit, leveret).end("after the end", 0)
    assert shovels(leveret) == [] and "s3cret" not in leveret.output()
    return verify(leveret, publisher.sent, small_queues)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("url", help="RabbitMQ's management URL, with an administrator and the password")
    parser.add_argument("--backlog", type=int, default=10_000, help="messages in each queue at the start")
    parser.add_argument("--small-queues", type=int, default=100, help="further queues with one message each")
    options = parser.parse_args()
    os.environ.update(LEVERET_MANAGEMENT_PORT="0", LEVERET_METRICS_PORT="0")
    rabbit = Rabbit(options.url)
    if rabbit.api("GET", "queues") or {it["name"] for it in rabbit.api("GET", "vhosts")} & set(VHOSTS):
        sys.exit("This RabbitMQ is in use. The test needs one without queues.")
    with tempfile.TemporaryDirectory() as directory:
        leveret = Daemon(directory, "listeners: [{address: 127.0.0.1, port: 0}]\n").start()
        try:
            set_up(rabbit, options.small_queues)
            totals = migrate(rabbit, leveret, options.backlog, options.small_queues)
        finally:
            leveret.stop()
            for vhost in {it["name"] for it in rabbit.api("GET", "vhosts")} & set(VHOSTS):
                rabbit.api("DELETE", f"vhosts/{quote(vhost)}")
            rabbit.api("DELETE", f"users/{USER}")
    print(f"RabbitMQ {rabbit.version}: all {totals['confirmed']} confirmed messages arrived, "
          f"{totals['duplicates']} of them twice, and no stream message twice.")


if __name__ == "__main__":
    main()
