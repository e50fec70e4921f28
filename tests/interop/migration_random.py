#!/usr/bin/env python3
"""Migrates a vhost while random applications use it, interrupts the migration, and accounts for every message.

    LEVERET_BINARY=build/release/server/leveret tests/interop/migration_random.py \\
        http://guest:guest@127.0.0.1:15672 --amqp-port 5672 --seed 7

The old broker is a RabbitMQ or a Leveret. The script uses only a vhost that it creates and removes, so several seeds
can run side by side. A seed fixes the applications and the schedule, but not the timing of the brokers. A run fails if

- a message is in Leveret while its reader is still on the old broker,
- a confirmed message was neither processed nor is in Leveret at the end,
- the bindings of the two brokers differ at the end, or
- the command does not end with "safe to switch it off".
"""
import argparse
import base64
import collections
import json
import math
import os
import random
import shutil
import signal
import subprocess
import sys
import tempfile
import time
import urllib.parse
import urllib.request
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "integration"))
from amqp_wire import connect  # noqa: E402
from daemon import Daemon, binary  # noqa: E402
from management import EVERYTHING, Api  # noqa: E402

STEP_S = 0.25
LENGTH = 200
KINDS = {
    "classic": {},
    "quorum": {"x-queue-type": "quorum"},
    "stream": {"x-queue-type": "stream"},
    "retry": {},
    "delay": {},
    "ttl": {"x-message-ttl": 3_600_000},
    "short-ttl": {"x-message-ttl": 20_000},
    "drop-head": {"x-max-length": LENGTH},
    "reject": {"x-max-length": LENGTH, "x-overflow": "reject-publish"},
    "expires": {"x-expires": 30_000},
    "delivery-limit": {"x-queue-type": "quorum", "x-delivery-limit": 1},
}


def dead_letters_to(queue):
    return {"x-dead-letter-exchange": "", "x-dead-letter-routing-key": queue}


class Side:
    """The test's vhost in one broker. `address` returns where that listens now."""

    def __init__(self, address, login):
        self.address, self.login, self.shared = address, login, None

    def open(self):
        return connect(self.address(), **self.login).channel()

    def channel(self):
        """The channel of all publishers. On the old broker it is also the client that leaves last."""
        if self.shared is None:
            self.shared, self.published = self.open(), 0
            self.shared.call("confirm.select")
        return self.shared

    def publish(self, exchange, key, numbers, **properties):
        """Returns the numbers that the broker has confirmed."""
        channel, pending, confirmed = self.channel(), {}, []
        for number in numbers:
            channel.publish(exchange, key, b"%-500d" % number, delivery_mode=2, **properties)
            self.published += 1
            pending[self.published] = number
        while pending:
            answer = channel.wait("basic.ack", "basic.nack")
            tags = [it for it in pending if it <= answer.delivery_tag] if answer.multiple else [answer.delivery_tag]
            settled = [pending.pop(tag) for tag in tags]
            confirmed += settled if answer.name == "basic.ack" else []
        return confirmed


class Application:
    """A publisher and a reader of one queue, with their ledger. By themselves they lose no message."""

    def __init__(self, kind, number, dice, steps, old, new):
        self.kind, self.name, self.dice, self.old, self.new = kind, f"{kind}.{number}", dice, old, new
        self.style = dice.choice(["consumes", "restarts", "polls", "offline"])
        if kind == "stream":
            self.style = "offline"
        self.reader_moves_at = dice.choice([0, dice.randrange(steps), dice.randrange(steps), math.inf])
        self.publisher_moves_at = self.reader_moves_at + dice.choice([dice.randrange(steps), math.inf])
        if self.style == "offline":
            self.reader_moves_at = self.publisher_moves_at = math.inf
        if kind == "drop-head":
            # In Leveret, this publisher could not tell how much room the duplicates leave.
            self.publisher_moves_at = math.inf
        self.reader_side, self.reader, self.pause_until, self.rate = old, None, 0, dice.choice([1, 3, 20])
        self.sent, self.confirmed, self.processed = 0, set(), collections.Counter()
        self.helper = self.name + ".helper"
        self.queues = {self.name: KINDS[kind]}
        if kind in ("retry", "short-ttl"):
            self.queues = {self.name: KINDS[kind] | dead_letters_to(self.helper), self.helper: {}}
        if kind == "retry":
            self.queues[self.helper] = dead_letters_to(self.name) | {"x-message-ttl": dice.choice([500, 8000])}
        if kind == "delay":
            self.queues[self.helper] = dead_letters_to(self.name)
        for queue, arguments in self.queues.items():
            old.channel().queue(queue, durable=True, arguments=arguments)
        old.channel().bind(self.helper if kind == "delay" else self.name, "work", self.name)
        self.publish(old, dice.choice([0, LENGTH, LENGTH, 5 * LENGTH]))

    def missing(self):
        return sorted(self.confirmed - self.processed.keys())

    def publish(self, side, count):
        if self.kind == "drop-head":
            count = min(count, LENGTH - len(self.missing()))
        numbers = range(self.sent, self.sent + count)
        self.sent += count
        properties = {"expiration": "6000"} if self.kind == "delay" else {}
        self.confirmed.update(side.publish("work", self.name, numbers, **properties))

    def process(self, channel, message):
        number = int(message.body)
        if self.kind == "retry" and number % 3 == 0 and "x-death" not in message.properties.get("headers", {}):
            channel.reject(message.delivery_tag, requeue=False)
        else:
            channel.ack(message.delivery_tag)
            self.processed[number] += 1

    def stop_reader(self, returns_messages=True):
        if self.reader is None:
            return
        if not returns_messages:
            self.reader.cancel("reader")
            for message in self.reader.drain("basic.deliver", 0.2):
                self.process(self.reader, message)
        self.reader.close()
        self.reader.connection.close()
        self.reader = None

    def read(self):
        if self.style == "polls":
            channel = self.reader_side.channel()
            for _ in range(self.rate):
                if (message := channel.get(self.name, no_ack=False)) is None:
                    break
                self.process(channel, message)
        elif self.style != "offline":
            if self.reader is None:
                self.reader = self.reader_side.open()
                self.reader.call("basic.qos", prefetch_count=self.rate)
                self.reader.consume(self.name, "reader")
            for message in self.reader.drain("basic.deliver", 0.002):
                self.process(self.reader, message)

    def step(self, now):
        if now == self.reader_moves_at:
            # With a delivery limit, the prefetched messages have no attempt to spare afterwards.
            self.stop_reader()
            self.reader_side = self.new
        publisher_side = self.new if now >= self.publisher_moves_at else self.old
        if self.kind == "expires":
            for side in {publisher_side, self.reader_side}:
                side.channel().queue(self.name, durable=True, arguments=KINDS[self.kind])
        self.publish(publisher_side, self.dice.choice([0, 0, 0, 1, 8]))
        if self.style in ("restarts", "polls") and self.dice.random() < 0.04:
            self.stop_reader(returns_messages=self.kind != "delivery-limit")
            self.pause_until = now + self.dice.randrange(30)
        if now >= self.pause_until:
            self.read()

    def take_the_rest(self):
        channel = self.new.open()
        channel.call("basic.qos", prefetch_count=500)
        channel.consume(self.name, arguments={"x-stream-offset": "first"} if self.kind == "stream" else {})
        if self.kind == "short-ttl":
            channel.consume(self.helper)
        limit = time.monotonic() + 30
        while (messages := channel.drain("basic.deliver")) or (self.missing() and time.monotonic() < limit):
            for message in messages:
                channel.ack(message.delivery_tag)
                self.processed[int(message.body)] += 1
        channel.connection.close()


class Scenario:
    def __init__(self, options, leveret):
        self.options, self.leveret, self.dice = options, leveret, random.Random(options.seed)
        self.url, self.vhost = urllib.parse.urlsplit(options.url), f"migration-random-{options.seed}"
        self.user, self.password = urllib.parse.unquote(self.url.username), urllib.parse.unquote(self.url.password)
        login = {"user": self.user, "password": self.password, "vhost": self.vhost}
        self.old = Side(lambda: (self.url.hostname, options.amqp_port), login)
        self.new = Side(lambda: leveret.address, login)
        self.new_api = Api(leveret, self.user, self.password)
        self.log = leveret.directory / "migrate.txt"
        self.command, self.applications, self.interruptions = None, [], collections.Counter()

    def old_api(self, method, path, body=None):
        login = base64.b64encode(f"{self.user}:{self.password}".encode()).decode()
        request = urllib.request.Request(
            f"{self.url.scheme}://{self.url.netloc.rpartition('@')[2]}/api/{path}", body and json.dumps(body).encode(),
            {"authorization": "Basic " + login, "content-type": "application/json"}, method=method)
        with urllib.request.urlopen(request, timeout=60) as answer:
            return json.loads(answer.read() or "null")

    def start_command(self):
        with self.log.open("a") as log:
            self.output_from = log.tell()
            self.command = subprocess.Popen(
                [binary().with_name("leveretctl"), "--data-dir", self.leveret.data, "migrate", self.options.url,
                 "-p", self.vhost, "--quiet-period", "3"], stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def has_said(self, text):
        return text.encode() in self.log.read_bytes()[self.output_from:]

    def interrupt(self, how):
        self.interruptions[how] += 1
        with self.log.open("a") as log:
            print("---", how, file=log)
        if how == "Ctrl-C":
            self.command.send_signal(signal.SIGINT)
            assert self.command.wait(180) in (0, 75), f"exit code {self.command.returncode} after Ctrl-C"
        if how in ("kill the command", "kill both"):
            self.command.kill()
            self.command.wait()
        if how in ("kill Leveret", "kill both"):
            moved = [it for it in self.applications if it.reader_side is self.new]
            for application in moved:
                if application.kind == "delivery-limit":
                    application.stop_reader(returns_messages=False)
            self.new_api.kill_and_start()
            self.new.shared = None
            for application in moved:
                application.reader = None
        if how != "kill Leveret":
            self.start_command()

    def choose_interruption(self):
        return self.dice.choice(["Ctrl-C", "kill the command", "kill Leveret", "kill both"])

    def is_moving(self):
        return any(it["pending"] > 0 for it in self.new_api("GET", "shovels"))

    def check_that_nothing_moved_early(self):
        depths = {it["name"]: it["messages"] for it in self.new_api("GET", f"queues/{self.vhost}")}
        for application in self.applications:
            if application.reader_side is self.old and application.kind != "stream":
                for queue in application.queues:
                    assert not depths.get(queue), f"{queue} has moved before its reader, which {application.style}"

    def run_applications(self):
        schedule = sorted((self.dice.randrange(self.options.steps), self.choose_interruption()) for _ in range(4))
        for now in range(self.options.steps):
            until = time.monotonic() + STEP_S
            assert self.command.poll() is None, f"the command ended early with code {self.command.returncode}"
            for application in self.applications:
                application.step(now)
            if now % 4 == 0:
                change = self.dice.choice([self.old.channel().bind, self.old.channel().unbind])
                change("unused", "work", f"key.{self.dice.randrange(4)}")
                self.check_that_nothing_moved_early()
            # An interruption waits a few steps for a moment at which messages are under way.
            if schedule and now >= schedule[0][0] and self.has_said("are imported"):
                if self.is_moving() or now >= schedule[0][0] + 12:
                    self.interrupt(schedule.pop(0)[1])
            time.sleep(max(until - time.monotonic(), 0))

    def leave_old_broker(self):
        for application in self.applications:
            if application.reader_side is self.old:
                application.stop_reader()
        self.old.shared.connection.close()
        self.old.shared = None
        schedule = [self.choose_interruption() for _ in range(2)]
        limit = time.monotonic() + 240
        while self.command.poll() is None:
            assert time.monotonic() < limit, "the command does not end"
            if schedule and self.has_said("are imported") and self.is_moving():
                self.interrupt(schedule.pop())
            for application in self.applications:
                if application.reader_side is self.new:
                    application.read()
            time.sleep(0.02 if schedule else STEP_S)

    def verify(self):
        for application in sorted(self.applications, key=lambda it: it.kind != "expires"):
            application.stop_reader(returns_messages=False)
            application.take_the_rest()
        lost = {f"{it.name} ({it.style})": it.missing() for it in self.applications if it.missing()}
        assert not lost, f"lost: {lost}"
        code = self.command.returncode
        assert code == 0 and self.has_said("safe to switch it off"), f"nothing is lost, but the exit code is {code}"
        in_old, in_new = ({it["routing_key"] for it in api("GET", f"queues/{self.vhost}/unused/bindings")}
                          for api in (self.old_api, self.new_api))
        assert in_old == in_new, f"the bindings differ: {in_old} and {in_new}"
        confirmed = sum(len(it.confirmed) for it in self.applications)
        repeats = sum(it.processed.total() - len(it.processed) for it in self.applications)
        print(f"Seed {self.options.seed}: all {confirmed} confirmed messages arrived, with {repeats} duplicates. "
              f"Interruptions: {dict(self.interruptions)}")

    def run(self):
        if self.vhost in [it["name"] for it in self.old_api("GET", "vhosts")]:
            sys.exit(f"The old broker already has a vhost {self.vhost}. Choose another seed.")
        self.old_api("PUT", f"vhosts/{self.vhost}", {"description": "migration test"})
        try:
            self.old_api("PUT", f"permissions/{self.vhost}/{self.url.username}", EVERYTHING)
            self.old.channel().exchange("work", durable=True)
            self.old.channel().queue("unused", durable=True)
            for number, kind in enumerate([*KINDS, *self.dice.choices(list(KINDS), k=3)]):
                dice = random.Random(self.dice.random())
                self.applications.append(Application(kind, number, dice, self.options.steps, self.old, self.new))
            self.start_command()
            while not self.has_said("are imported"):
                assert self.command.poll() is None, "the command has failed"
                time.sleep(0.05)
            self.run_applications()
            self.leave_old_broker()
            self.verify()
        finally:
            if self.command:
                self.command.kill()
            self.old_api("DELETE", f"vhosts/{self.vhost}")


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("url", help="the old broker's management URL, with an administrator and the password")
    parser.add_argument("--amqp-port", type=int, default=5672, help="the old broker's port for the applications")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--steps", type=int, default=160, help=f"how long the applications run, in {STEP_S} s each")
    options = parser.parse_args()
    os.environ.update(LEVERET_MANAGEMENT_PORT="0", LEVERET_METRICS_PORT="0")
    directory = tempfile.mkdtemp(prefix=f"migration-{options.seed}-")
    print(f"Seed {options.seed}: after a failure, the logs stay in {directory}.", flush=True)
    leveret = Daemon(directory, "listeners: [{address: 127.0.0.1, port: 0}]\n").start()
    try:
        Scenario(options, leveret).run()
    finally:
        leveret.stop()
    shutil.rmtree(directory)


if __name__ == "__main__":
    main()
