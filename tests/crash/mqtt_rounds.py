"""Crashes while MQTT clients with persistent sessions publish and receive at QoS 1 and 2, some of it retained."""
import random
import shutil
import time
from concurrent.futures import ThreadPoolExecutor

from broker import NotStarted
from ledger import KINDS
from mqtt_clients import Publisher, Subscriber, read_retained, retain_last_topic, run_until
from mqtt_ledger import MqttLedger
from mqtt_packets import MqttBroker, MqttError

FRESH_EVERY = 10            # rounds with one data directory
SILENCE_LIMIT = 30          # seconds without a packet, after which a missing message counts as lost
LOAD_SECONDS = (0.1, 0.8)
MESSAGES_MAX = 20_000       # of one publisher in a round, which is far below a session's limit


class MqttLife:
    """One data directory, and the clients whose sessions it holds. `crash` takes the broker and ends it."""

    def __init__(self, broker, crash, rng):
        self.broker, self.crash, self.rng = broker, crash, rng
        # A retained message waits for another sync, which would hide a missing sync of the queues.
        self.publishers = [Publisher(f"pub-qos{qos}-v{level}", qos, level, rng, retained_share)
                           for qos, level, retained_share in ((1, 4, 0), (1, 5, 0.5), (2, 4, 0.5), (2, 5, 0))]
        self.online = [Subscriber(f"sub-qos{qos}-v{level}", qos, level) for qos, level in ((1, 4), (2, 4), (2, 5))]
        self.offline = Subscriber("sub-offline", 2, 5)
        self.clients = [*self.publishers, *self.online, self.offline]
        self.ledger = MqttLedger([client.name for client in (*self.online, self.offline)])

    def begin(self):
        self.broker.start()
        retain_last_topic(self.broker.mqtt_address)
        self.connect(self.clients)

    def connect(self, clients):
        for client in clients:
            client.connect(self.broker.mqtt_address, self.ledger)

    def allow(self, messages):
        for publisher in self.publishers:
            publisher.allowance = messages
            if publisher.link:
                publisher.work()

    def load_and_crash(self):
        self.offline.disconnect()
        self.allow(MESSAGES_MAX)
        until = time.monotonic() + self.rng.uniform(*LOAD_SECONDS)
        run_until(self.clients, lambda: time.monotonic() > until, SILENCE_LIMIT)
        self.broker.check_alive()
        self.require_connected([*self.publishers, *self.online])
        # The clients go on during the crash, so that it finds the broker at work.
        with ThreadPoolExecutor(1) as thread:
            crash = thread.submit(self.crash, self.broker)
            run_until(self.clients, lambda: crash.done() and crash.exception(), SILENCE_LIMIT)
            crash.result()
        self.allow(0)

    def require_connected(self, clients):
        if lost := [client.name for client in clients if not client.link]:
            raise MqttError(f"the broker has closed the connection of {', '.join(lost)}")

    def finish_publishing(self):
        if not run_until(self.clients, lambda: not any(it.in_flight for it in self.publishers), SILENCE_LIMIT):
            raise MqttError("publishes are not acknowledged")

    def restart_and_check(self):
        self.broker.start()
        self.ledger.judge_retained(read_retained(self.broker.mqtt_address))
        self.connect(self.clients)
        # A repeated QoS 2 publish is not routed again, but its retained value must be there now.
        self.finish_publishing()
        self.ledger.judge_retained(read_retained(self.broker.mqtt_address))
        # A duplicate would arrive before these messages.
        self.allow(1)
        self.finish_publishing()
        run_until(self.clients, self.ledger.is_drained, SILENCE_LIMIT)
        self.require_connected(self.clients)
        self.ledger.judge_deliveries()
        for line in self.broker.life().splitlines():
            if "[error]" in line or "[critical]" in line:
                self.ledger.violations.add("errors", f"the log says: {line[:300]}")

    def end(self):
        for client in self.clients:
            client.disconnect()
        self.broker.kill_if_running()


def report(number, ledger):
    counts = ", ".join(f"{ledger.violations.counts[kind]} {kind}" for kind in KINDS if ledger.violations.counts[kind])
    facts = ", ".join(f"{count} {name}" for name, count in sorted(ledger.facts.items()))
    print(f"round {number}: {facts}: {'VIOLATED: ' + counts if counts else 'ok'}", flush=True)
    for line in ledger.violations.details:
        print(f"    {line}")
    ledger.facts.clear()


def mqtt_rounds(options, disk, directory):
    """Stops at the first violation. Returns the number of failed rounds, and the directories that are kept."""
    rng, life, passed, kept = random.Random(options.seed), None, 0, []
    try:
        while passed < options.rounds and not kept:
            try:
                if passed % FRESH_EVERY == 0:
                    if life:
                        life.end()
                    disk.clear()
                    life = MqttLife(MqttBroker(directory, disk.data, options.loops), disk.crash, rng)
                    life.begin()
                life.load_and_crash()
                life.restart_and_check()
            except (MqttError, NotStarted, OSError) as error:
                life.ledger.violations.add("errors", f"{type(error).__name__}: {error}")
            report(passed + 1, life.ledger)
            if life.ledger.violations:
                life.end()
                kept.append(shutil.copytree(disk.data, directory / f"round-{passed + 1}"))
                print(f"    seed {options.seed}, log and data kept in {directory}")
            else:
                passed += 1
    finally:
        if life:
            life.end()
    print(f"crash: {passed} passed, {len(kept)} failed")
    return len(kept), kept
