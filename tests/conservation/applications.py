"""Ordinary applications, written with pika. Each has a publisher and a consumer that reconnect by themselves."""
import collections
import contextlib
import threading
import time

import pika
from pika.exceptions import AMQPConnectionError, ChannelWrongStateError, ConnectionWrongStateError

DISCONNECTED = (AMQPConnectionError, ChannelWrongStateError, ConnectionWrongStateError, OSError)
POLL_S = 0.02
PROSE = b"The parcel has left the depot. " * 2000


class Application:
    """The publisher stays at most `window` messages ahead of the consumer. So a slow machine overflows no queue, and
    the messages that can be in flight at a close are known."""
    name = ""
    window = 10
    prefetch = 10
    arguments = {}
    delivery_mode = 2
    waits_for_stop = True  # A stop withholds its messages, because all of them will still be there.
    may_repeat = False

    def __init__(self, address, queue_type):
        self.address, self.queue_type = address, queue_type
        self.lock = threading.Lock()
        self.pending, self.received = set(), collections.Counter()
        self.sent = self.disconnects = 0
        self.runs = True
        self.winds_down = False
        self.problem = None
        self.threads = [threading.Thread(target=self._keep_running, args=(work,), daemon=True)
                        for work in (self.produce, self.consume)]

    def declare(self, channel):
        channel.queue_declare(self.name, durable=True, arguments={"x-queue-type": self.queue_type} | self.arguments)
        channel.queue_bind(self.name, "amq.topic", self.name)

    def _keep_running(self, work):
        while self.runs:
            try:
                with connect(self.address) as channel:
                    work(channel)
            except DISCONNECTED:
                self.disconnects += 1
                time.sleep(5 * POLL_S)
            except Exception as error:
                self.problem = f"refused: {self.name} got {error!r}"[:300]
                return

    def produce(self, channel, **properties):
        channel.confirm_delivery()
        while self.runs:
            if len(self.pending) >= self.window:
                channel.connection.sleep(POLL_S)
                continue
            self.sent += 1
            body = b"%d " % self.sent + (PROSE if self.sent % 20 == 0 else b"")
            channel.basic_publish("amq.topic", self.name, body,
                                  pika.BasicProperties(delivery_mode=self.delivery_mode, **properties))
            with self.lock:
                if self.sent not in self.received:
                    self.pending.add(self.sent)
            channel.connection.sleep(0.1 / self.window)

    def note(self, body):
        number = int(body.partition(b" ")[0])
        with self.lock:
            self.received[number] += 1
            self.pending.discard(number)

    def excuse_unstored(self):
        """For a broker that has closed its connections."""
        if self.delivery_mode != 2:
            with self.lock:
                self.pending.clear()

    def consume(self, channel, **options):
        if self.prefetch:
            channel.basic_qos(prefetch_count=self.prefetch)
        channel.basic_consume(self.name, self.on_message, **options)
        while self.runs:
            channel.connection.process_data_events(5 * POLL_S)
            self.after_events(channel)

    def on_message(self, channel, method, _properties, body):
        self.note(body)
        channel.basic_ack(method.delivery_tag)

    def after_events(self, channel):
        pass


@contextlib.contextmanager
def connect(address):
    connection = pika.BlockingConnection(pika.ConnectionParameters(*address, socket_timeout=60, stack_timeout=60))
    try:
        yield connection.channel()
    finally:
        with contextlib.suppress(*DISCONNECTED):
            connection.close()


class Defaults(Application):
    name, prefetch, delivery_mode, waits_for_stop = "defaults", 0, None, False
    arguments = {"x-queue-type": "classic"}

    def consume(self, channel):
        super().consume(channel, auto_ack=True)

    def on_message(self, _channel, _method, _properties, body):
        self.note(body)


class OneAtATime(Application):
    """Its limits are far away, so they are no reason to repeat a job."""
    name, prefetch = "one-at-a-time", 1
    arguments = {"x-message-ttl": 86_400_000, "x-max-length": 100_000}


class Batch(Application):
    name, window, prefetch = "batch", 100, 100

    def consume(self, channel):
        self.acked = self.last = 0
        super().consume(channel)

    def on_message(self, channel, method, _properties, body):
        self.note(body)
        self.last = method.delivery_tag
        self.after_events(channel)

    def after_events(self, channel):
        if self.last - self.acked >= (1 if self.winds_down else 100):
            channel.basic_ack(self.last, multiple=True)
            self.acked = self.last


class GetLoop(Application):
    name = "get"

    def consume(self, channel):
        while self.runs:
            method, properties, body = channel.basic_get(self.name)
            if method:
                self.on_message(channel, method, properties, body)
            else:
                channel.connection.sleep(POLL_S)


class TransientGetLoop(GetLoop):
    name, delivery_mode, waits_for_stop = "transient-get", None, False
    arguments = Defaults.arguments


class Rpc(Application):
    """A request counts as received when its reply is back."""
    name, window, delivery_mode, waits_for_stop, may_repeat = "rpc", 5, None, False, True
    arguments = Defaults.arguments

    def produce(self, channel):
        self.excuse_unstored()
        replies = channel.queue_declare("", exclusive=True).method.queue
        channel.basic_consume(replies, lambda _channel, _method, _properties, body: self.note(body), auto_ack=True)
        super().produce(channel, reply_to=replies)

    def on_message(self, channel, method, properties, body):
        channel.basic_publish("", properties.reply_to, body)
        channel.basic_ack(method.delivery_tag)


class ShortLimit(Application):
    name, waits_for_stop = "short", False
    arguments = {"x-max-length": 20}


class RetryLoop(Application):
    """Each message fails once, and waits in another queue."""
    name = "retry"
    arguments = {"x-dead-letter-exchange": "", "x-dead-letter-routing-key": "retry.wait"}

    def declare(self, channel):
        super().declare(channel)
        channel.queue_declare("retry.wait", durable=True, arguments={
            "x-message-ttl": 50, "x-dead-letter-exchange": "", "x-dead-letter-routing-key": self.name})

    def on_message(self, channel, method, properties, body):
        if "x-death" in (properties.headers or {}):
            super().on_message(channel, method, properties, body)
        else:
            channel.basic_reject(method.delivery_tag, requeue=False)


class TransactedWorker(Application):
    """It retries each job once, through its own queue. The publisher keeps that queue full."""
    name, prefetch, may_repeat = "transacted", 1, True
    arguments = {"x-max-length": 3, "x-overflow": "reject-publish"}

    def produce(self, channel):
        while self.runs:
            with contextlib.suppress(pika.exceptions.NackError):
                super().produce(channel)
            channel.connection.sleep(POLL_S)

    def consume(self, channel):
        channel.tx_select()
        super().consume(channel)

    def on_message(self, channel, method, properties, body):
        time.sleep(POLL_S / 2)
        if properties.type:
            self.note(body)
        else:
            channel.basic_publish("", self.name, body, pika.BasicProperties(delivery_mode=2, type="again"))
        channel.basic_ack(method.delivery_tag)
        channel.tx_commit()


class FileShovel(Application):
    """An exchange shovel of the configuration file fills its queue."""
    name, may_repeat = "file-shovel", True

    def declare(self, channel):
        channel.queue_declare(self.name, durable=True)

    @classmethod
    def definition(cls, destination="amqp://"):
        return {"src-uri": "amqp://", "src-exchange": "amq.topic", "src-exchange-key": cls.name,
                "dest-uri": destination, "dest-queue": cls.name, "reconnect-delay": 1}


class UserShovel(FileShovel):
    """A user has saved its shovel."""
    name = "user-shovel"


class StreamReader(Application):
    name = "stream"
    arguments = {"x-queue-type": "stream"}
    next_offset = 0

    def consume(self, channel):
        super().consume(channel, arguments={"x-stream-offset": self.next_offset})

    def on_message(self, channel, method, properties, body):
        self.next_offset = int(properties.headers["x-stream-offset"]) + 1
        super().on_message(channel, method, properties, body)


APPLICATIONS = [Defaults, OneAtATime, Batch, GetLoop, TransientGetLoop, Rpc, ShortLimit, RetryLoop, TransactedWorker,
                FileShovel, UserShovel, StreamReader]
