"""Arguments of queue.declare: what is taken, and the texts of what is not."""

import datetime
import decimal

import pika
from checks import same

from .harness import add_scenario, scenario

LONG = pika.compat.long
# One value of each type, by RabbitMQ's names of the types.
VALUES = {
    "bool": True, "signedint": 1, "long": LONG(1), "longstr": "text", "array": [1],
    "table": {"a": 1}, "void": None, "binary": b"x", "decimal": decimal.Decimal("1.5"),
    "timestamp": datetime.datetime(2020, 1, 1),
}
NUMBERS = ("signedint", "long")

INTEGERS = ["x-message-ttl", "x-expires", "x-max-length", "x-max-length-bytes", "x-max-priority",
            "x-queue-version"]
STRINGS = ["x-overflow", "x-dead-letter-routing-key", "x-queue-mode", "x-queue-type"]
QUORUM_INTEGERS = ["x-message-ttl", "x-expires", "x-max-length", "x-max-length-bytes",
                   "x-max-in-memory-length", "x-max-in-memory-bytes",
                   "x-quorum-initial-group-size"]
QUORUM_STRINGS = ["x-overflow", "x-dead-letter-routing-key", "x-dead-letter-strategy",
                  "x-queue-leader-locator"]


def wrong_types(key, right, reason, quorum=False):
    def check(broker):
        for name, value in VALUES.items():
            if name in right:
                continue
            arguments = {key: value} | ({"x-queue-type": "quorum"} if quorum else {})
            if key == "x-dead-letter-routing-key":
                arguments["x-dead-letter-exchange"] = ""
            broker.refused_queue(arguments, f"invalid arg '{key}' for queue 'Q' in vhost '/': "
                                 + reason.replace("TYPE", name),
                                 **({"durable": True} if quorum else {}))

    add_scenario(check, f"{key}-{'on-quorum-' if quorum else ''}refuses-every-other-type", key)


INTEGER_REASON, STRING_REASON = '"expected integer, got TYPE"', "{unacceptable_type,TYPE}"
for argument in INTEGERS:
    wrong_types(argument, NUMBERS, INTEGER_REASON)
for argument in STRINGS:
    wrong_types(argument, ("longstr",), STRING_REASON)
wrong_types("x-single-active-consumer", ("bool",), STRING_REASON)
for argument in QUORUM_INTEGERS:
    wrong_types(argument, NUMBERS, INTEGER_REASON, quorum=True)
for argument in QUORUM_STRINGS:
    wrong_types(argument, ("longstr",), STRING_REASON, quorum=True)
wrong_types("x-single-active-consumer", ("bool",), STRING_REASON, quorum=True)


@scenario("x-dead-letter-exchange")
def x_dead_letter_exchange_refuses_every_other_type(broker):
    for name, value in VALUES.items():
        if name != "longstr":
            broker.refused_queue({"x-dead-letter-exchange": value},
                                 f"invalid type '{name}' for arg 'x-dead-letter-exchange' in "
                                 "queue 'Q' in vhost '/'")


def wrong_value(key, value, reason, quorum=False):
    def check(broker):
        arguments = {key: value} | ({"x-queue-type": "quorum"} if quorum else {})
        broker.refused_queue(arguments, f"invalid arg '{key}' for queue 'Q' in vhost '/': {reason}",
                             **({"durable": True} if quorum else {}))

    add_scenario(check, f"{key}-{'on-quorum-' if quorum else ''}refuses-{value}", key)


for argument, bad, why in [
    ("x-message-ttl", -1, "{value_negative,-1}"),
    ("x-message-ttl", 315360000001, "{value_too_large,315360000001}"),
    ("x-expires", 0, "{value_zero,0}"),
    ("x-expires", -1, "{value_negative,-1}"),
    ("x-expires", 315360000001, "{value_too_large,315360000001}"),
    ("x-max-length", -1, "{value_negative,-1}"),
    ("x-max-length-bytes", -1, "{value_negative,-1}"),
    ("x-overflow", "drop-tail", "invalid_overflow"),
    ("x-dead-letter-routing-key", "key", "routing_key_but_no_dlx_defined"),
    ("x-max-priority", -1, "{value_negative,-1}"),
    ("x-max-priority", 256, "{max_value_exceeded,256}"),
    ("x-queue-mode", "foo", "\"unsupported queue mode 'foo'\""),
    ("x-queue-version", 0, "\"unsupported queue version '0'\""),
    ("x-queue-version", 3, "\"unsupported queue version '3'\""),
    ("x-queue-type", "foo", "\"unsupported queue type 'foo'\""),
]:
    wrong_value(argument, bad, why)
for argument, bad, why in [
    ("x-dead-letter-strategy", "twice", "invalid_dlx_strategy"),
    ("x-queue-leader-locator", "near", "invalid_queue_locator_arg"),
    ("x-quorum-initial-group-size", 0, "{value_zero,0}"),
    ("x-max-in-memory-length", -1, "{value_negative,-1}"),
    ("x-message-ttl", -1, "{value_negative,-1}"),
]:
    wrong_value(argument, bad, why, quorum=True)


@scenario("all arguments")
def arguments_within_their_bounds_are_accepted_again_and_again(broker):
    for arguments in [
        {"x-message-ttl": 0}, {"x-message-ttl": 315360000000}, {"x-expires": 1000},
        {"x-expires": 315360000000}, {"x-max-length": 0}, {"x-max-length-bytes": 2**40},
        {"x-overflow": "drop-head"}, {"x-overflow": "reject-publish"},
        {"x-overflow": "reject-publish-dlx"}, {"x-dead-letter-exchange": "not-there"},
        {"x-dead-letter-exchange": "", "x-dead-letter-routing-key": "key"}, {"x-max-priority": 0},
        {"x-max-priority": 255}, {"x-single-active-consumer": True},
        {"x-single-active-consumer": False}, {"x-queue-mode": "default"}, {"x-queue-mode": "lazy"},
        {"x-queue-version": 1}, {"x-queue-version": 2}, {"x-queue-type": "classic"},
        {"x-queue-master-locator": "client-local"}, {"x-consumer-timeout": 60000},
    ]:
        queue = broker.queue(arguments=arguments)
        broker.queue(queue, arguments=arguments)
        broker.channel.queue_delete(queue)


@scenario("all arguments")
def integers_of_any_width_are_equal(broker):
    queue = broker.queue(arguments={"x-message-ttl": 60000})
    broker.queue(queue, arguments={"x-message-ttl": LONG(60000)})


@scenario("x-queue-type")
def a_classic_queue_is_the_same_as_one_without_a_type(broker):
    queue = broker.queue(arguments={"x-queue-type": "classic"})
    broker.queue(queue)
    queue = broker.queue()
    broker.queue(queue, arguments={"x-queue-type": "classic"})


@scenario("unknown arguments")
def unknown_arguments_are_ignored_also_at_redeclare(broker):
    queue = broker.queue(arguments={"x-unknown": 1, "mine": "text"})
    broker.queue(queue, arguments={"x-unknown": [2], "x-other": None})
    broker.queue(queue)


@scenario("x-message-deduplication")
def arguments_of_the_deduplication_plugin_do_not_refuse_a_queue(broker):
    broker.queue(arguments={"x-message-deduplication": True, "x-cache-size": 10,
                            "x-cache-ttl": 1000})


@scenario("redeclare")
def a_redeclare_with_another_value_says_both(broker):
    for key, old, new in [
        ("x-message-ttl", 1000, 1001), ("x-expires", 60000, 60001), ("x-max-length", 5, 6),
        ("x-max-length-bytes", 5, 6), ("x-overflow", "drop-head", "reject-publish"),
        ("x-dead-letter-exchange", "a", "b"), ("x-max-priority", 5, 6),
        ("x-queue-mode", "lazy", "default"), ("x-queue-version", 1, 2),
        ("x-single-active-consumer", True, False),
    ]:
        queue = broker.queue(arguments={key: old})
        shown_old, shown_new = (str(v).lower() if isinstance(v, bool) else v for v in (old, new))
        broker.refused_queue({key: new}, f"inequivalent arg '{key}' for queue 'Q' in vhost '/': "
                             f"received '{shown_new}' but current is '{shown_old}'", name=queue)


@scenario("redeclare")
def a_redeclare_with_and_without_an_argument_names_the_type(broker):
    for key, value, type_name in [
        ("x-message-ttl", 1000, "signedint"), ("x-max-length", 2**33, "long"),
        ("x-overflow", "reject-publish", "longstr"), ("x-single-active-consumer", True, "bool"),
    ]:
        start = f"inequivalent arg '{key}' for queue 'Q' in vhost '/': received "
        shown = f"the value '{str(value).lower()}' of type '{type_name}'"
        queue = broker.queue(arguments={key: value})
        broker.refused_queue({}, f"{start}none but current is {shown}", name=queue)
        queue = broker.queue()
        broker.refused_queue({key: value}, f"{start}{shown} but current is none", name=queue)


@scenario("redeclare")
def a_redeclare_of_another_type_or_durability_says_both(broker):
    queue = broker.queue(durable=True)
    broker.refused_queue({"x-queue-type": "quorum"}, "inequivalent arg 'x-queue-type' for queue "
                         "'Q' in vhost '/': received the value 'quorum' of type 'longstr' but "
                         "current is none", name=queue, durable=True)
    broker.refused_queue({}, "inequivalent arg 'durable' for queue 'Q' in vhost '/': "
                         "received 'false' but current is 'true'", name=queue, durable=False)
    broker.refused_queue({}, "inequivalent arg 'auto_delete' for queue 'Q' in vhost '/': "
                         "received 'true' but current is 'false'", name=queue, durable=True,
                         auto_delete=True)


@scenario("x-queue-type")
def arguments_of_another_queue_type_are_refused(broker):
    tail = " for queue 'Q' in vhost '/' of queue type rabbit_"
    for key, value in [("x-dead-letter-strategy", "at-least-once"),
                       ("x-quorum-initial-group-size", 1), ("x-max-in-memory-length", 1),
                       ("x-max-in-memory-bytes", 1), ("x-max-age", "1D"),
                       ("x-stream-max-segment-size-bytes", 1), ("x-initial-cluster-size", 1)]:
        broker.refused_queue({key: value}, f"invalid arg '{key}'{tail}classic_queue")
    for key, value in [("x-queue-mode", "lazy"), ("x-queue-version", 2),
                       ("x-max-age", "1D"), ("x-stream-max-segment-size-bytes", 1),
                       ("x-initial-cluster-size", 1)]:
        broker.refused_queue({key: value, "x-queue-type": "quorum"},
                             f"invalid arg '{key}'{tail}quorum_queue", durable=True)


@scenario("x-queue-leader-locator", differs="a classic queue takes it, as in RabbitMQ 4")
def x_queue_leader_locator_on_a_classic_queue(broker):
    arguments = {"x-queue-leader-locator": "client-local"}
    if broker.pick(rabbitmq="refused", leveret="taken") == "taken":
        broker.queue(arguments=arguments)
    else:
        broker.refused_queue(arguments, "invalid arg 'x-queue-leader-locator' for queue 'Q' in "
                             "vhost '/' of queue type rabbit_classic_queue")


@scenario("x-queue-master-locator", differs="an unknown one is ignored; RabbitMQ fails with 541")
def x_queue_master_locator_is_ignored(broker):
    def declare(channel):
        channel.queue_declare(broker.name(), auto_delete=True,
                              arguments={"x-queue-master-locator": "no-such-locator"})

    # An exclusive queue is where its connection is, whatever this says.
    if broker.pick(rabbitmq="fails", leveret="ignored") == "ignored":
        declare(broker.channel)
    else:
        broker.refused(declare, 541, "INTERNAL_ERROR")


@scenario("x-consumer-timeout", differs="it must be an integer; RabbitMQ takes anything")
def x_consumer_timeout_must_be_an_integer(broker):
    if broker.pick(rabbitmq="taken", leveret="refused") == "taken":
        broker.queue(arguments={"x-consumer-timeout": "soon"})
    else:
        broker.refused_queue({"x-consumer-timeout": "soon"}, "invalid arg 'x-consumer-timeout' for "
                             "queue 'Q' in vhost '/': \"expected integer, got longstr\"")


@scenario("x-delivery-limit, x-max-priority", differs="classic and quorum queues both take them")
def a_classic_queue_with_a_limit_and_a_quorum_queue_with_priorities(broker):
    for key, kind in [("x-delivery-limit", "classic"), ("x-max-priority", "quorum")]:
        arguments = {"x-queue-type": kind, key: 5}
        if broker.pick(rabbitmq="refused", leveret="taken") == "taken":
            broker.queue(arguments=arguments)
        else:
            broker.refused_queue(arguments, f"invalid arg '{key}' for queue 'Q' in vhost '/' of "
                                 f"queue type rabbit_{kind}_queue", durable=True)


@scenario("x-delivery-limit", differs="it must be an integer; RabbitMQ takes anything")
def x_delivery_limit_must_be_an_integer(broker):
    arguments = {"x-queue-type": "quorum", "x-delivery-limit": "five"}
    if broker.pick(rabbitmq="taken", leveret="refused") == "taken":
        broker.queue(arguments=arguments)
    else:
        broker.refused_queue(arguments, "invalid arg 'x-delivery-limit' for queue 'Q' in vhost "
                             "'/': \"expected integer, got longstr\"", durable=True)


@scenario("x-stream-filter-size-bytes", differs="refused as in RabbitMQ 4; 3.10 does not know it")
def x_stream_filter_size_bytes_on_a_classic_queue(broker):
    arguments = {"x-stream-filter-size-bytes": 16}
    if broker.pick(rabbitmq="unknown", leveret="refused") == "unknown":
        broker.queue(arguments=arguments)
    else:
        broker.refused_queue(arguments, "invalid arg 'x-stream-filter-size-bytes' for queue 'Q' in "
                             "vhost '/' of queue type rabbit_classic_queue")


FRAMEWORKS = {
    "celery": [{"x-max-priority": 10}, {"x-expires": 60000, "x-message-ttl": 5000},
               {"x-queue-type": "quorum"}],
    "nservicebus": [{"x-queue-type": "quorum", "x-dead-letter-strategy": "at-least-once",
                     "x-overflow": "reject-publish", "x-dead-letter-exchange": "amq.topic",
                     "x-message-ttl": LONG(2**27 * 1000)}],
    "masstransit": [{"x-queue-type": "quorum", "x-quorum-initial-group-size": 1},
                    {"x-expires": LONG(60000), "x-single-active-consumer": True,
                     "x-queue-mode": "lazy"},
                    {"x-max-priority": 4, "x-dead-letter-exchange": "amq.fanout",
                     "x-message-ttl": LONG(1000), "x-consumer-timeout": LONG(60000)}],
    "spring-amqp": [{"x-queue-type": "quorum", "x-delivery-limit": 3,
                     "x-queue-leader-locator": "balanced"},
                    {"x-max-length": 10, "x-overflow": "reject-publish"},
                    {"x-queue-master-locator": "client-local"}],
    "dapr": [{"x-queue-mode": "lazy", "x-max-priority": 5, "x-single-active-consumer": True,
              "x-dead-letter-exchange": "dlx"}],
}


def framework(sets):
    def check(broker):
        for arguments in sets:
            queue = broker.queue(arguments=arguments, durable=True)
            broker.queue(queue, arguments=arguments, durable=True)
            same("confirmed", broker.confirmed(queue), True)

    return check


for framework_name, argument_sets in FRAMEWORKS.items():
    add_scenario(framework(argument_sets), f"arguments-of-{framework_name}-are-accepted",
                 "frameworks")
