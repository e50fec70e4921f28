"""Scenarios: one promise each, run by a pika client against RabbitMQ or Leveret.

A scenario is a function with a `Broker`, marked by @scenario. What it expects is what RabbitMQ
3.10.8 does. Where Leveret is meant to do something else, the scenario has differs="..." and names
both expectations with `broker.pick`; a scenario that does only one of the two fails.
"""

import contextlib

import pika
from checks import HOST, PORT, eventually, same, unique
from pika.exceptions import ChannelClosedByBroker, ConnectionClosedByBroker

SCENARIOS = []


class Scenario:
    def __init__(self, check, name, subject, differs, policies, plugin):
        self.check, self.name, self.subject = check, name, subject
        self.differs, self.policies, self.plugin = differs, policies, plugin


def scenario(subject, differs=None, policies=False, plugin=None):
    """`subject` is the argument or feature.

    `policies` says that the scenario sets policies, vhosts or users; `plugin` is the exchange type
    whose plug-in RabbitMQ needs for it.
    """

    def add(check):
        add_scenario(check, check.__name__.replace("_", "-"), subject, differs, policies, plugin)
        return check

    return add


def add_scenario(check, name, subject, differs=None, policies=False, plugin=None):
    assert name not in {known.name for known in SCENARIOS}, name
    SCENARIOS.append(Scenario(check, name, subject, differs, policies, plugin))


class Message:
    def __init__(self, method, properties, body):
        self.tag, self.redelivered = method.delivery_tag, method.redelivered
        self.exchange, self.routing_key = method.exchange, method.routing_key
        self.properties, self.body = properties, body.decode()

    @property
    def headers(self):
        return self.properties.headers or {}

    @property
    def deaths(self):
        return self.headers["x-death"]


class Broker:
    """The broker under test as one scenario sees it: a connection, and what it declared."""

    def __init__(self, target):
        self.target, self.picked = target, False
        self._cleanup = contextlib.ExitStack()
        self.connect()

    def connect(self):
        self.connection = pika.BlockingConnection(
            pika.ConnectionParameters(HOST, PORT, heartbeat=60, socket_timeout=30))
        self.channel = self.connection.channel()

    def close(self):
        try:
            self._cleanup.close()
        finally:
            if self.connection.is_open:
                self.connection.close()

    def pick(self, *, rabbitmq, leveret):
        """What is expected of the broker under test, where the two differ."""
        assert rabbitmq != leveret, "no difference"
        self.picked = True
        return leveret if self.target.is_leveret else rabbitmq

    # What exists

    def name(self, kind="q"):
        return unique(kind)

    def queue(self, name=None, arguments=None, **options):
        """Declares a queue that goes with the scenario; durable for quorum, else exclusive."""
        name = name or self.name()
        options = options or ({"durable": True} if is_quorum(arguments) else {"exclusive": True})
        self.channel.queue_declare(name, arguments=arguments, **options)
        if not options.get("exclusive"):
            self._cleanup.callback(self._quietly, "queue_delete", name)
        return name

    def quorum(self, **arguments):
        return self.queue(arguments={"x-queue-type": "quorum"} | dashed(arguments))

    def exchange(self, kind="fanout", name=None, **options):
        name = name or self.name("x")
        self.channel.exchange_declare(name, kind, **options)
        self._cleanup.callback(self._quietly, "exchange_delete", name)
        return name

    def bind(self, queue, exchange, key="", arguments=None):
        self.channel.queue_bind(queue, exchange, key, arguments)

    def dead_end(self, **arguments):
        """A queue for dead letters and one that sends them there."""
        dead = self.queue()
        return dead, self.queue(arguments=dead_letters_to(dead) | dashed(arguments))

    def exists(self, queue):
        with self.connection.channel() as channel:
            try:
                channel.queue_declare(queue, passive=True)
                return True
            except ChannelClosedByBroker as closed:
                same("code", closed.reply_code, 404)
                return False

    def ready(self, queue):
        return self.channel.queue_declare(queue, passive=True).method.message_count

    def _quietly(self, method, name):
        if self.connection.is_closed:
            self.connect()
        with contextlib.suppress(ChannelClosedByBroker), self.connection.channel() as channel:
            getattr(channel, method)(name)

    # Messages

    def publish(self, queue, body="x", exchange="", channel=None, **properties):
        (channel or self.channel).basic_publish(
            exchange, queue, body, pika.BasicProperties(**properties) if properties else None)

    def confirmed(self, queue, body="x", exchange="", **properties):
        """Publishes with a confirm; True for basic.ack, False for basic.nack."""
        if not hasattr(self, "_confirms"):
            self._confirms = self.connection.channel()
            self._confirms.confirm_delivery()
        try:
            self.publish(queue, body, exchange, channel=self._confirms, **properties)
            return True
        except pika.exceptions.NackError:
            return False

    def get(self, queue, auto_ack=False):
        found = self.channel.basic_get(queue, auto_ack)
        return Message(*found) if found[0] else None

    def take(self, queue, auto_ack=False, seconds=10):
        """The next message, waiting for it."""
        return eventually(f"message in {queue}", lambda: self.get(queue, auto_ack), seconds)

    def bodies(self, queue):
        return [message.body for message in iter(lambda: self.get(queue, True), None)]

    def await_ready(self, queue, count, seconds=10):
        eventually(f"{count} messages", lambda: self.ready(queue) == count, seconds)

    def settle(self, seconds=0.3):
        """Lets time pass in which something must not happen."""
        self.connection.sleep(seconds)

    def reject(self, queue):
        self.channel.basic_reject(self.take(queue).tag, requeue=False)

    def consume(self, queue, channel=None, auto_ack=False, **options):
        """Starts a consumer: a list that grows as messages come, and the tag."""
        got = []
        tag = (channel or self.channel).basic_consume(
            queue, lambda _, *delivery: got.append(Message(*delivery)), auto_ack=auto_ack,
            **options)
        return got, tag

    def await_deliveries(self, got, count, seconds=10):
        def look():
            self.connection.process_data_events(0.02)
            return len(got) >= count

        eventually(f"{count} deliveries", look, seconds)

    # Errors

    def refused(self, call, code, text):
        """The call ends its channel (or the connection) with that code and text."""
        channel = self.connection.channel()
        try:
            call(channel)
        except ChannelClosedByBroker as closed:
            same("refusal", (closed.reply_code, closed.reply_text), (code, text))
            return
        except ConnectionClosedByBroker as closed:
            self.connect()
            same("refusal", (closed.reply_code, closed.reply_text), (code, text))
            return
        channel.close()
        raise AssertionError(f"not refused: {code} {text}")

    def refused_queue(self, arguments, text, name=None, **options):
        """queue.declare is refused with 406 and the text, in which Q is the queue's name."""
        name = self.name() if name is None else name
        options = options or {"exclusive": True}
        self.refused(lambda channel: channel.queue_declare(name, arguments=arguments, **options),
                     406, "PRECONDITION_FAILED - " + text.replace("'Q'", f"'{name}'"))

    def refused_exchange(self, kind, arguments):
        """exchange.declare is refused with 406, whatever the words."""
        try:
            self.connection.channel().exchange_declare(self.name("x"), kind, arguments=arguments)
        except ChannelClosedByBroker as closed:
            same("code", closed.reply_code, 406)
            return
        raise AssertionError(f"accepted: {arguments}")

    # Policies

    def policy(self, pattern, definition, *, apply_to="queues", priority=0, operator=False,
               vhost="/"):
        """Sets a policy that goes with the scenario, and returns its name."""
        name = self.name("policy")
        self._cleanup.callback(self.target.clear_policy, name, operator, vhost)
        self.target.set_policy(name, operator, {
            "pattern": pattern, "apply-to": apply_to, "priority": priority,
            "definition": definition}, vhost)
        return name

    def operator_policy(self, pattern, definition, **options):
        return self.policy(pattern, definition, operator=True, **options)

    def clear_policy(self, name, operator=False):
        self.target.clear_policy(name, operator)

    def refused_policy(self, definition, text, *, operator=False, apply_to="queues",
                       pattern="^none$", key=None):
        """The policy is refused, and the reason holds the text; Leveret's also names the key."""
        reason = self.target.refused_policy(self.name("policy"), operator, {
            "pattern": pattern, "apply-to": apply_to, "priority": 0, "definition": definition})
        if self.target.is_leveret:
            # Leveret gets these policies from a YAML file, and its errors about a file have no Erlang terms.
            text = text.replace('<<"', "'").replace('">>', "'")
            if "not recognised" in text:
                text = "is not a key of this kind of policy"
        same("reason has the text", text in reason or reason, True)
        if key and self.target.is_leveret:
            same("reason has the key", f".{key}: " in reason or reason, True)


    # Vhosts and users with limits

    def vhost(self, **limits):
        """A vhost that guest may use; it goes with the scenario."""
        name = self.name("vhost")
        self._cleanup.callback(self.target.remove_vhost, name)
        self.target.add_vhost(name, limits_of(limits))
        return name

    def user(self, **limits):
        """A user whose password is its name; it goes with the scenario."""
        name = self.name("user")
        self._cleanup.callback(self.target.remove_user, name)
        self.target.add_user(name, limits_of(limits))
        return name

    def log_in(self, vhost="/", user="guest"):
        """Another connection; it ends with the scenario."""
        connection = pika.BlockingConnection(pika.ConnectionParameters(
            HOST, PORT, vhost, pika.PlainCredentials(user, user), socket_timeout=30))
        self._cleanup.callback(lambda: connection.is_open and connection.close())
        return connection

    def refused_login(self, text, **whom):
        try:
            self.log_in(**whom)
        except pika.exceptions.AMQPConnectionError as error:
            shown = repr(error).replace("\\", "")  # pika quotes an error in another
            same("refusal has the text", text in shown or shown, True)
            return
        raise AssertionError("not refused")


def limits_of(options):
    return {key.replace("_", "-"): value for key, value in options.items()}


def dashed(arguments):
    return {"x-" + key.replace("_", "-"): value for key, value in arguments.items()}


def is_quorum(arguments):
    return (arguments or {}).get("x-queue-type") == "quorum"


def dead_letters_to(queue):
    return {"x-dead-letter-exchange": "", "x-dead-letter-routing-key": queue}


def history(message):
    """x-death in short, newest first."""
    return [(death["queue"], death["reason"], death["count"]) for death in message.deaths]
