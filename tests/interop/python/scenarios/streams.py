"""x-queue-type stream: where consumers begin, credit, retention, and what is refused."""

import datetime
import time

from checks import eventually, same

from .harness import dead_letters_to, scenario

STREAM = {"x-queue-type": "stream"}
SUBJECT = "x-queue-type stream"


def stream_of(broker, bodies=""):
    stream = broker.queue(arguments=STREAM, durable=True)
    for body in bodies:
        broker.confirmed(stream, body)
    return stream


def read(broker, stream, start, count, prefetch=100, channel=None):
    channel = channel or broker.connection.channel()
    channel.basic_qos(prefetch_count=prefetch)
    got, _ = broker.consume(stream, channel, arguments={} if start is None else {"x-stream-offset": start})
    broker.await_deliveries(got, count)
    return got


def first_offset(broker, stream):
    return read(broker, stream, "first", 1, prefetch=1)[0].headers["x-stream-offset"]


@scenario(SUBJECT)
def consumers_begin_where_they_ask_and_take_nothing_away(broker):
    stream = stream_of(broker, "ab")
    time.sleep(1.1)
    between = datetime.datetime.utcnow().replace(microsecond=0)
    broker.confirmed(stream, "c")
    starts = {"first": "abcd", "last": "cd", "next": "d", None: "d", 1: "bcd", -1: "abcd", 99: "d", "1h": "abcd",
              between: "cd", between + datetime.timedelta(days=1): "d"}
    readers = {start: read(broker, stream, start, len(wanted) - 1) for start, wanted in starts.items()}
    broker.confirmed(stream, "d")
    for start, got in readers.items():
        broker.await_deliveries(got, len(starts[start]))
        same(f"from {start}", [(it.body, it.headers["x-stream-offset"]) for it in got],
             [(body, "abcd".index(body)) for body in starts[start]])


@scenario(SUBJECT)
def an_acknowledgement_gives_credit(broker):
    got = read(broker, stream_of(broker, "abcd"), "first", 2, prefetch=2, channel=broker.channel)
    broker.settle()
    same("without one", len(got), 2)
    broker.channel.basic_ack(got[1].tag, multiple=True)
    broker.await_deliveries(got, 4)


@scenario(SUBJECT)
def a_message_keeps_its_properties_and_does_not_expire(broker):
    stream = stream_of(broker)
    sent = {"content_type": "text/plain", "content_encoding": "utf-8", "expiration": "0", "priority": 3, "app_id": "a"}
    broker.confirmed(stream, **sent)
    broker.confirmed(stream, headers={"x-stream-offset": 77, "own": "h"}, **sent)
    got = read(broker, stream, "first", 2)
    same("headers", [it.headers for it in got], [{"x-stream-offset": 0}, {"x-stream-offset": 1, "own": "h"}])
    same("properties", [{name: getattr(it.properties, name) for name in sent} for it in got], [sent, sent])


@scenario(SUBJECT)
def dead_letters_go_to_a_stream(broker):
    stream = stream_of(broker)
    queue = broker.queue(arguments=dead_letters_to(stream))
    broker.publish(queue, "dead")
    broker.reject(queue)
    same("reason", read(broker, stream, "first", 1)[0].headers["x-first-death-reason"], "rejected")


@scenario(SUBJECT)
def old_segments_go_by_size_and_by_age(broker):
    for limit in ({"x-max-length-bytes": 5000}, {"x-max-age": "1s"}):
        stream = broker.queue(arguments=STREAM | limit | {"x-stream-max-segment-size-bytes": 1000}, durable=True)
        eventually("retention", lambda it=stream: broker.confirmed(it, "x" * 2000) and first_offset(broker, it), 30)


@scenario(SUBJECT, policies=True)
def a_policy_limits_a_stream_that_exists(broker):
    stream = broker.queue(arguments=STREAM | {"x-stream-max-segment-size-bytes": 1000}, durable=True)
    broker.policy(f"^{stream}$", {"max-length-bytes": 5000})
    eventually("retention", lambda: broker.confirmed(stream, "x" * 2000) and first_offset(broker, stream), 30)


@scenario(SUBJECT)
def what_makes_a_queue_forget_is_refused(broker):
    for name, value in {"x-message-ttl": 1, "x-expires": 1, "x-max-length": 1, "x-max-priority": 1,
                        "x-overflow": "drop-head", "x-dead-letter-exchange": "", "x-delivery-limit": 1,
                        "x-single-active-consumer": True}.items():
        broker.refused_queue(STREAM | {name: value}, f"invalid arg '{name}' for queue 'Q' in vhost '/' of queue type "
                             "rabbit_stream_queue", durable=True)
    for age in ("5", "0s", "1x"):
        broker.refused_queue(STREAM | {"x-max-age": age},
                             "invalid arg 'x-max-age' for queue 'Q' in vhost '/': invalid_max_age", durable=True)
    for wrong, options in {"non-durable": {"durable": False}, "exclusive-owner": {"exclusive": True},
                           "auto-delete": {"auto_delete": True}}.items():
        broker.refused_queue(STREAM, f"invalid property '{wrong}' for queue 'Q' in vhost '/'", **options)


@scenario(SUBJECT)
def what_takes_messages_away_is_refused(broker):
    stream = stream_of(broker, "a")
    name = f"queue '{stream}' in vhost '/'"

    def consume(channel, prefetch=1, **options):
        channel.basic_qos(prefetch_count=prefetch)
        broker.consume(stream, channel, **options)

    broker.refused(lambda channel: consume(channel, 0), 406,
                   f"PRECONDITION_FAILED - consumer prefetch count is not set for '{name}'")
    for what, call in {"basic.get": lambda channel: channel.basic_get(stream),
                       "queue.purge": lambda channel: channel.queue_purge(stream),
                       "automatic acknowledgement": lambda channel: consume(channel, auto_ack=True)}.items():
        broker.refused(call, 540, f"NOT_IMPLEMENTED - {what} not supported by stream queues {name}")
