"""Deliveries that stay unacknowledged: off by default; with a timeout the channel is closed, naming the delivery."""
import time

import pytest
from amqp_wire import NoReply
from daemon import CONFIG

pytestmark = [pytest.mark.better, pytest.mark.slow]
TIMEOUT_MS = 300
RELOADED = "configuration reloaded"


def policy(definition, pattern="^slow"):
    return CONFIG.replace("policies:\n", "policies:\n  - {name: ct, vhost: /, pattern: \"%s\", apply-to: queues, "
                          "definition: {%s}}\n" % (pattern, definition))


def text(channel, tag, who, queue, timeout=TIMEOUT_MS):
    return (f"PRECONDITION_FAILED - delivery acknowledgement on channel {channel.number} timed out. Timeout value "
            f"used: {timeout} ms. This timeout value can be configured, see consumers doc guide to learn more. "
            f"Delivery tag {tag}, {who}, queue '{queue}'")[:252]


def closed(channel, *expected, **options):
    """The channel is closed with this text, which may have been cut to 255 octets."""
    close = channel.closed_with(406, **options)
    assert close.reply_text.removesuffix("...") == text(channel, *expected), close
    return close


def timed_queue(channel, name="", ms=TIMEOUT_MS):
    return channel.queue(name, exclusive=False, auto_delete=False, arguments={"x-consumer-timeout": ms})


def plain_queue(channel, name=""):
    return channel.queue(name, exclusive=False, auto_delete=False)


def test_a_delivery_that_is_not_acknowledged_in_time_closes_its_channel(start_daemon, connect):
    daemon = start_daemon()
    connection = connect(daemon.address)
    channel, other = connection.channel(), connection.channel()
    queue = timed_queue(channel, ms=1000)
    for body in "abc":
        channel.publish("", queue, body)
    begin = time.monotonic()
    channel.consume(queue, tag="ct")
    channel.deliveries(3)
    channel.ack(1)
    closed(channel, 2, "consumer 'ct'", queue, 1000, timeout=60)
    assert time.monotonic() - begin >= 1
    # The rest of the connection lives, and everything comes back.
    assert [(m.body, m.redelivered) for m in other.empty(queue)] == [(b"b", True), (b"c", True)]
    daemon.wait_log("channel 1: " + text(channel, 2, "consumer 'ct'", queue, 1000))


def test_a_client_with_cancel_notify_gets_no_cancel_but_the_close(channel, name):
    queue = timed_queue(channel, name("q"))
    channel.publish("", queue, b"x")
    channel.consume(queue, tag="ct")
    channel.delivery()
    assert channel.next().name == "channel.close"


def test_timely_acknowledgements_keep_the_channel_open(channel, name):
    queue = timed_queue(channel, name("q"), 4500)
    channel.consume(queue)
    end = time.monotonic() + 6
    while time.monotonic() < end:
        channel.publish("", queue, b"x")
        tag = channel.delivery().delivery_tag
        time.sleep(0.1)
        channel.ack(tag)
    channel.sync()


def test_without_a_timeout_and_without_acknowledgement_mode_nothing_happens(connection, name):
    timed, plain = connection.channel(), connection.channel()
    queue, other = timed_queue(timed, name("q")), plain_queue(timed, name("q"))
    timed.consume(queue, no_ack=True)
    plain.consume(other)
    timed.publish("", queue, b"x")
    timed.publish("", other, b"x")
    timed.delivery()
    plain.delivery()
    connection.collect(1)
    timed.sync()
    plain.sync()


def test_messages_of_basic_get_count_too(channel, name):
    queue = timed_queue(channel, name("q"))
    channel.publish("", queue, b"x")
    assert channel.get_soon(queue, no_ack=False)
    closed(channel, 1, "basic.get", queue)


def test_a_consumers_own_timeout_counts_before_the_queues(connection, name):
    eager, patient = connection.channel(), connection.channel()
    plain, timed = plain_queue(eager, name("q")), timed_queue(eager, name("q"))
    eager.publish("", plain, b"x")
    eager.publish("", timed, b"x")
    eager.consume(plain, tag="own", arguments={"x-consumer-timeout": TIMEOUT_MS})
    patient.consume(timed, arguments={"x-consumer-timeout": 60000})
    patient.delivery()
    eager.delivery()
    closed(eager, 1, "consumer 'own'", plain)
    connection.collect(0.7)
    patient.sync()


@pytest.mark.parametrize("value", [-1, "10s"])
def test_a_wrong_timeout_is_refused(channel, name, value):
    queue = plain_queue(channel, name("q"))
    channel.send("basic.consume", queue=queue, arguments={"x-consumer-timeout": value})
    assert channel.wait("channel.close").reply_code == 406


def test_a_cancelled_consumers_delivery_still_has_to_be_acknowledged(channel, name):
    queue = timed_queue(channel, name("q"))
    channel.publish("", queue, b"x")
    channel.consume(queue, tag="gone")
    channel.delivery()
    channel.cancel("gone")
    closed(channel, 1, "consumer 'gone'", queue)


def test_deliveries_that_a_rollback_brings_back_are_still_timed(channel, name):
    queue = timed_queue(channel, name("q"))
    channel.call("tx.select")
    channel.publish("", queue, b"x")
    channel.call("tx.commit")
    channel.consume(queue, tag="gone")
    channel.ack(channel.delivery().delivery_tag)
    # Nothing is unacknowledged for so long that it must have been looked at.
    channel.connection.collect(2 * TIMEOUT_MS / 1000)
    channel.cancel("gone")
    channel.call("tx.rollback")
    closed(channel, 1, "consumer 'gone'", queue)


def test_a_timeout_by_policy_applies_to_consumers_that_are_there(start_daemon, connect):
    daemon = start_daemon()
    channel = connect(daemon.address).channel()
    queue = plain_queue(channel, "slow-q")
    channel.publish("", queue, b"x")
    channel.consume(queue, tag="ct")
    channel.delivery()
    with pytest.raises(NoReply):
        channel.wait("channel.close", timeout=0.6)
    daemon.reload(policy(f"consumer-timeout: {TIMEOUT_MS}"), RELOADED)
    closed(channel, 1, "consumer 'ct'", queue)


@pytest.mark.timed
def test_a_policy_that_goes_takes_its_timeout_with_it(start_daemon, connect):
    daemon = start_daemon(policy("consumer-timeout: 3000"))
    channel = connect(daemon.address).channel()
    queue = plain_queue(channel, "slow-q")
    channel.publish("", queue, b"x")
    channel.consume(queue)
    channel.delivery()
    daemon.reload(CONFIG, RELOADED)
    channel.connection.collect(4)
    channel.sync()


def test_consumers_on_other_loops_are_watched_too(start_daemon, connect):
    """With several loops some of these consumers do not live where their queues do."""
    daemon = start_daemon(policy(f"consumer-timeout: {TIMEOUT_MS}", "^late"))
    makers = [connect(daemon.address).channel() for _ in range(4)]
    queues = [timed_queue(maker, f"q{i}") for i, maker in enumerate(makers)]
    late = [plain_queue(maker, f"late{i}") for i, maker in enumerate(makers)]
    for maker, *names in zip(makers, queues, late):
        for queue in names:
            maker.publish("", queue, b"x")
    connection = connect(daemon.address)
    channels = []
    for queue in queues + late:
        channel = connection.channel()
        channel.consume(queue, tag="c-" + queue)
        channels.append((channel, queue))
    for channel, queue in channels:
        closed(channel, 1, "consumer 'c-" + queue + "'", queue)
    for queue in queues + late:
        assert makers[0].get_soon(queue).redelivered


def test_a_delivery_limit_counts_what_timed_out(start_daemon, connect):
    connection = connect(start_daemon().address)
    queue = connection.channel().queue("q", durable=True, exclusive=False, auto_delete=False, arguments={
        "x-queue-type": "quorum", "x-delivery-limit": 1, "x-consumer-timeout": TIMEOUT_MS})
    feeder = connection.channel()
    feeder.publish("", queue, b"x")
    for _ in range(2):
        channel = connection.channel()
        channel.consume(queue, tag="ct")
        channel.delivery()
        closed(channel, 1, "consumer 'ct'", queue)
    assert feeder.empty(queue) == []
