"""Interop checks with RabbitMQ's AMQP 1.0 client for Python. RabbitMQ 4.2 passes them too.

The client's asyncio classes are left out. They make the same calls from several threads, and Proton is not thread-safe.
"""
import contextlib
import functools
import signal
from datetime import datetime, timedelta

import rabbitmq_amqp_python_client as rmq
from checks import BIG_BODY, HOST, PORT, eventually, run, same, unique

PATIENCE_S = 30
HOUR = timedelta(hours=1)
CHECKS = []
address_of = rmq.AddressHelper.queue_address


class Enough(Exception):
    """Leaves Consumer.run() without closing the connection."""


class Handler(rmq.AMQPMessagingHandler):
    """Takes one message for each action: the name of a method of the delivery context, and its arguments."""

    def __init__(self, actions):
        super().__init__()
        self.actions, self.messages = list(actions), []

    def on_amqp_message(self, event):
        # The client dispatches an event again after an exception.
        if not self.actions:
            return
        self.messages.append(event.message)
        if action := self.actions.pop(0):
            getattr(self.delivery_context, action[0])(event, *action[1:])
        if not self.actions:
            raise Enough


class Client:
    def __init__(self, cleanup):
        self.cleanup = cleanup
        self.environment = cleanup.enter_context(rmq.Environment(amqp_uri=rmq.AmqpUri(host=HOST, port=PORT)))
        self.connection = self.connect()
        self.management = self.connection.management()

    def connect(self):
        connection = self.environment.connection()
        connection.dial()
        return connection

    def queue(self, kind=rmq.ClassicQueueSpecification, **options):
        name = self.management.declare_queue(kind(unique("a queue/+"), **options)).name
        self.cleanup.callback(self.management.delete_queue, name)
        return name

    def exchange(self, kind=rmq.ExchangeSpecification, **options):
        name = self.management.declare_exchange(kind(unique("exchange"), **options)).name
        self.cleanup.callback(self.management.delete_exchange, name)
        return name

    def send(self, target, body=b"a", **fields):
        with contextlib.closing(self.connection.publisher(target)) as publisher:
            same("outcome", publisher.publish(rmq.Message(body=body, **fields)).remote_state, rmq.OutcomeState.ACCEPTED)

    def consume(self, queue, actions=(["accept"],), options=None, attached=lambda consumer: None):
        handler = Handler(actions)
        with contextlib.closing(self.connect()) as connection, contextlib.suppress(Enough):
            consumer = connection.consumer(queue and address_of(queue), handler, options)
            attached(consumer)
            consumer.run()
        return handler.messages

    def expect(self, queue, bodies, options=None, **more):
        messages = self.consume(queue, [["accept"]] * len(bodies), options, **more)
        same("bodies", [bytes(message.body) for message in messages], bodies)
        return messages[-1]

    def await_ready(self, queue, count):
        eventually("ready messages", lambda: self.management.queue_info(queue).message_count == count, PATIENCE_S)


def check(function):
    @functools.wraps(function)
    def with_client():
        signal.setitimer(signal.ITIMER_REAL, PATIENCE_S, PATIENCE_S)
        with contextlib.ExitStack() as cleanup:
            function(Client(cleanup))
    CHECKS.append(with_client)


def give_up(*_):
    raise AssertionError(f"not done within {PATIENCE_S} s")


def fails(text, action, *arguments):
    try:
        action(*arguments)
    except BaseException as error:  # Some of the client's errors are no Exception.
        assert text in repr(error), f"got {error!r}, wanted {text}"
    else:
        raise AssertionError(f"no error, wanted {text}")


@check
def queue_types(client):
    common = {"auto_expires": HOUR, "message_ttl": HOUR, "overflow_behaviour": "reject-publish", "max_len": 9,
              "single_active_consumer": True, "dead_letter_exchange": "x", "dead_letter_routing_key": "k"}
    for name, kind, options in (
        ("classic", rmq.ClassicQueueSpecification, common | {"max_priority": 100}),
        ("quorum", rmq.QuorumQueueSpecification, common | {
            "deliver_limit": 3, "dead_letter_strategy": "at-least-once", "quorum_initial_group_size": 5,
            "cluster_target_group_size": 5}),
        ("stream", rmq.StreamSpecification, {"max_age": HOUR, "stream_max_segment_size_bytes": 200,
                                             "stream_filter_size_bytes": 32, "initial_group_size": 3}),
    ):
        queue = client.queue(kind, max_len_bytes=1000, leader_locator="balanced", **options)
        info = client.management.queue_info(queue)
        same("queue", (info.queue_type.value, info.is_durable, info.message_count, info.consumer_count),
             (name, True, 0, 0))
        same("arguments", (info.arguments["x-max-length-bytes"], info.arguments["x-queue-type"]), (1000, name))
        same("members", list(info.members), [info.leader])


@check
def exclusive_queue_and_purge(client):
    queue = client.queue(is_exclusive=True, is_auto_delete=True, is_durable=False)
    info = client.management.queue_info(queue)
    same("flags", (info.is_exclusive, info.is_auto_delete, info.is_durable), (True, True, False))
    client.send(address_of(queue))
    fails("amqp:resource-locked", client.consume, queue)
    same("purged", client.management.purge_queue(queue), 1)


@check
def refusals(client):
    management = client.management
    fails("PreconditionFailed", management.declare_queue, rmq.QuorumQueueSpecification(client.queue()))
    fails("PreconditionFailed", management.declare_queue, rmq.QuorumQueueSpecification(unique("q"), max_len_bytes=-5))
    fails("404", management.queue_info, unique("q"))
    fails("403", management.declare_exchange, rmq.ExchangeSpecification("amq.own"))
    fails("400", management.declare_exchange, rmq.ExchangeCustomSpecification(unique("x"), "unknown"))
    fails("amqp:not-found", client.send, address_of(unique("q")))
    full = client.queue(max_len=0, overflow_behaviour="reject-publish")
    fails("AmqpMessageRejectedException", client.send, address_of(full))


@check
def bindings(client):
    queue = client.queue()
    inner = client.exchange(rmq.ExchangeCustomSpecification, exchange_type="fanout", is_internal=True)
    path = client.management.bind(rmq.ExchangeToQueueBindingSpecification(inner, queue))
    for kind in rmq.ExchangeType:
        binding = rmq.ExchangeToExchangeBindingSpecification(client.exchange(exchange_type=kind), inner, "a key")
        target = rmq.AddressHelper.exchange_address(binding.source_exchange, "a key")
        # The client writes the path of a binding to a queue here too.
        location = client.management.bind(binding).replace(";dstq=", ";dste=")
        client.send(target)
        client.management.unbind(location)
        fails("RELEASED", client.send, target)
    client.management.unbind(path)
    same("key", client.expect(queue, [b"a"] * 4).annotations["x-routing-key"], "a key")


@check
def properties_and_bodies(client):
    queue = client.queue()
    fields = {"address": address_of(queue), "id": "m", "correlation_id": 7, "subject": "s", "group_id": "g",
              "content_type": "a/b", "priority": 2, "durable": False,
              "application_properties": {"a": 1.5, "b": None, "c": "é"}}
    for body in (BIG_BODY, b"a"):
        client.send("", body, **fields)
    message = client.expect(queue, [BIG_BODY, b"a"])
    same("fields", {name: getattr(message, name) for name in fields}, fields)


@check
def outcomes(client):
    dead = client.queue()
    queue = client.queue(rmq.QuorumQueueSpecification, dead_letter_exchange="", dead_letter_routing_key=dead)
    step = rmq.symbol("x-opt-step")
    client.send(address_of(queue))
    seen = client.consume(queue, [["requeue"], ["requeue_with_annotations", {step: 1}],
                                  ["discard_with_annotations", {step: 2}]])
    same("deliveries", [(it.first_acquirer, it.annotations.get(step)) for it in seen],
         [(True, None), (False, None), (False, 1)])
    same("annotation", client.expect(dead, [b"a"]).annotations[step], 2)
    client.send(address_of(queue), b"b")
    client.consume(queue, [["discard"]], rmq.QuorumConsumerOptions())
    same("reason", client.expect(dead, [b"b"]).annotations["x-first-death-reason"], "rejected")


@check
def only_unsettled_messages_return(client):
    queue = client.queue()
    client.send(address_of(queue))
    client.consume(queue, [None])
    client.await_ready(queue, 1)
    client.consume(queue, [None], rmq.ConsumerOptions(rmq.ConsumerSettleStrategy.PreSettled))
    eventually("detach", lambda: client.management.queue_info(queue).consumer_count == 0, PATIENCE_S)
    client.await_ready(queue, 0)


@check
def direct_reply_to(client):
    handler = Handler([None])
    with contextlib.closing(client.connect()) as connection, contextlib.suppress(Enough):
        consumer = connection.consumer(None, handler, rmq.ConsumerOptions(rmq.ConsumerSettleStrategy.DirectReplyTo))
        # This round trip follows the credit, without which a reply is dropped.
        connection.management().queue_info(client.queue())
        client.send("", address=consumer.address, correlation_id="c")
        consumer.run()
    same("reply", handler.messages[0].correlation_id, "c")


@check
def streams(client):
    queue, colours = client.queue(rmq.StreamSpecification), [b"red", b"green", b"grey"]
    for size, colour in enumerate(colours):
        client.send(address_of(queue), colour, subject=colour.decode(), application_properties={"size": size},
                    annotations={rmq.symbol("x-stream-filter-value"): colour.decode()})
    offsets = rmq.OffsetSpecification
    for offset, first in ((offsets.first, 0), (1, 1), (offsets.last, 2), (datetime.now() - HOUR, 0)):
        last = client.expect(queue, colours[first:], rmq.StreamConsumerOptions(offset))
        same("offset", last.annotations["x-stream-offset"], 2)
    for wanted in ({"values": ["grey"], "match_unfiltered": True}, {"application_properties": {"size": 2}},
                   {"message_properties": rmq.MessageProperties(subject="grey")},
                   {"sql": "size > 0 AND p.subject IN ('red', 'grey')"}):
        client.expect(queue, [b"grey"], rmq.StreamConsumerOptions(offsets.first, rmq.StreamFilterOptions(**wanted)))
    client.expect(queue, [b"new"], rmq.StreamConsumerOptions(offsets.next),
                  attached=lambda _: client.send(address_of(queue), b"new"))


@check
def renewed_login(client):
    client.management.refresh_token("guest")
    client.send(address_of(client.queue()))


if __name__ == "__main__":
    signal.signal(signal.SIGALRM, give_up)
    run(rmq.__version__, CHECKS, [])
