"""Policies: which apply to what, how several merge, and what the log says about it."""
import time

import pytest
from daemon import CONFIG

RELOADED = "configuration reloaded"


def with_policies(policies, operators=(), top="logging: {level: debug}\n"):
    base = CONFIG[:CONFIG.index("policies:\n  - {name: ae")] + "exchanges:\n" + CONFIG.split("exchanges:\n", 1)[1]
    lines = "policies:\n" + "".join(f"  - {{{line}}}\n" for line in policies) if policies else ""
    if operators:
        lines += "operator_policies:\n" + "".join(f"  - {{{line}}}\n" for line in operators)
    return top + base + lines


@pytest.fixture
def daemon(start_daemon):
    return start_daemon(with_policies([]))


def lengths(channel, queue, count=6):
    for number in range(count):
        channel.publish("", queue, str(number).encode())
    channel.sync()
    return channel.bodies(queue)


def test_without_merge_the_strongest_policy_alone_applies(daemon, connect):
    channel = connect(daemon.address).channel()
    channel.queue("pol-q")
    daemon.reload(with_policies(['name: a, pattern: "^pol-", priority: 2, definition: {message-ttl: 60000}',
                                 'name: b, pattern: "^pol-", priority: 1, definition: {max-length: 2}']), RELOADED)
    assert len(lengths(channel, "pol-q")) == 6


def test_merging_policies_add_keys_to_the_strongest(daemon, connect):
    channel = connect(daemon.address).channel()
    channel.queue("pol-q")
    channel.queue("dead")
    daemon.reload(with_policies([
        'name: a, pattern: "^pol-", priority: 2, definition: {max-length: 4}',
        'name: b, pattern: "^pol-", priority: 1, merge: true, definition: {max-length: 1, dead-letter-exchange: ""}',
        'name: c, pattern: "^pol-q", priority: 9, merge: true, definition: {dead-letter-routing-key: dead}',
        'name: d, pattern: "^pol-", priority: 0, definition: {message-ttl: 0}']), RELOADED)
    assert lengths(channel, "pol-q") == ["2", "3", "4", "5"]
    channel.await_ready("dead", 2)
    assert channel.bodies("dead") == ["0", "1"]


def test_merging_operator_policies_add_limits(daemon, connect):
    channel = connect(daemon.address).channel()
    daemon.reload(with_policies([], [
        'name: a, pattern: "^pol-", priority: 2, definition: {message-ttl: 60000}',
        'name: b, pattern: "^pol-", priority: 1, merge: true, definition: {max-length: 3}']), RELOADED)
    channel.queue("pol-q")
    assert lengths(channel, "pol-q") == ["3", "4", "5"]


def test_an_exchange_gets_its_alternate_from_a_merging_policy(daemon, connect):
    channel = connect(daemon.address).channel()
    exchange, spare, queue = channel.exchange("pol-x"), channel.exchange("spare", "fanout"), channel.queue("q")
    channel.bind(queue, spare)
    daemon.reload(with_policies([
        'name: a, pattern: "^pol-", priority: 2, definition: {message-ttl: 60000}',
        'name: b, pattern: "^pol-", merge: true, definition: {alternate-exchange: spare}']), RELOADED)
    channel.publish(exchange, "k", b"x")
    assert channel.get_soon(queue).body == b"x"


@pytest.mark.timed
def test_the_log_says_which_policy_set_what(daemon, connect):
    channel = connect(daemon.address).channel()
    channel.queue("pol-q", arguments={"x-message-ttl": 5000})
    policies = ['name: p, pattern: "^pol-", definition: {max-length: 4, message-ttl: 9000}',
                'name: m, pattern: "^pol-", priority: 1, merge: true, definition: {expires: 60000}']
    operators = ['name: cap, pattern: "^pol-", definition: {max-length: 3}']
    log = daemon.reload(with_policies(policies, operators), RELOADED)
    said = "in force on queue 'pol-q' in vhost '/': expires 60000 (policy 'm'), max-length 3 (operator policy 'cap'), " \
           "message-ttl (argument)"
    assert f"[debug] {said}" in daemon.wait_log(said)
    assert log.count("in force on queue 'lim-r-q'") == 0
    before = len(daemon.output())
    channel.queue("pol-q2")
    assert "in force on queue 'pol-q2'" in daemon.wait_log("in force on", start=before)
    assert "in force on" not in daemon.reload(with_policies(policies, operators), RELOADED)
    daemon.reload(with_policies([]), RELOADED)
    daemon.wait_log("in force on queue 'pol-q' in vhost '/': message-ttl (argument)")


def test_policies_apply_to_queues_that_a_restart_brings_back(daemon, connect):
    channel = connect(daemon.address).channel()
    channel.queue("pol-q", durable=True)
    daemon.write_config(with_policies(['name: a, pattern: "^pol-", merge: true, definition: {max-length: 2}',
                                       'name: b, pattern: "^pol-", definition: {expires: 60000}']))
    daemon.terminate()
    daemon.wait_exit()
    daemon.start()
    daemon.wait_log("in force on queue 'pol-q' in vhost '/': expires 60000 (policy 'b'), max-length 2 (policy 'a')")
    channel = connect(daemon.address).channel()
    assert lengths(channel, "pol-q") == ["4", "5"]


def test_which_priority_an_overflow_drops_is_a_setting(daemon, connect):
    channel = connect(daemon.address).channel()
    queue = channel.queue("prio", arguments={"x-max-priority": 5, "x-max-length": 2})

    def kept():
        for body, priority in (("low", 1), ("high", 5), ("mid", 3)):
            channel.publish("", queue, body, priority=priority)
        channel.sync()
        return channel.bodies(queue)

    assert kept() == ["high", "mid"]
    switch = "compatibility: {overflow_drops: highest_priority}\nlogging: {level: debug}\n"
    daemon.reload(with_policies([], top=switch), RELOADED)
    assert kept() == ["mid", "low"]
    daemon.reload(with_policies([]), RELOADED)
    assert kept() == ["high", "mid"]


@pytest.mark.timed
def test_what_expires_while_the_broker_is_away_is_dead_lettered_under_a_policy(daemon, connect):
    daemon.reload(with_policies(['name: p, pattern: "^pol-", definition: {message-ttl: 1000}']), RELOADED)
    channel = connect(daemon.address).channel()
    channel.queue("dead", durable=True)
    channel.queue("pol-q", durable=True, arguments={"x-dead-letter-exchange": "", "x-dead-letter-routing-key": "dead"})
    channel.call("confirm.select")
    for _ in range(3):
        channel.publish("", "pol-q", b"x", delivery_mode=2)
        channel.wait("basic.ack")
    daemon.terminate()
    daemon.wait_exit()
    time.sleep(1.5)
    daemon.start()
    connect(daemon.address).channel().await_ready("dead", 3)


def test_a_reload_that_brings_a_limit_brings_the_dead_letter_exchange_before_it(daemon, connect):
    channel = connect(daemon.address).channel()
    channel.queue("pol-q", durable=True)
    for number in range(5):
        channel.publish("", "pol-q", str(number).encode(), delivery_mode=2)
    channel.await_ready("pol-q", 5)
    config = with_policies(['name: p, pattern: "^pol-", definition: {max-length: 2, dead-letter-exchange: dlx}'])
    for section, line in (("exchanges", "{name: dlx, vhost: /, type: fanout, durable: true}"),
                          ("queues", "{name: dead, vhost: /, durable: true}"),
                          ("bindings", "{source: dlx, vhost: /, destination: dead}")):
        config = config.replace(f"{section}:\n", f"{section}:\n  - {line}\n")
    daemon.reload(config, RELOADED)
    channel.await_ready("dead", 3)
    assert channel.bodies("dead") == ["0", "1", "2"]


def test_a_rejected_message_does_not_come_back_when_its_dead_letter_exchange_goes(daemon, connect):
    policy = ('name: p, pattern: "^pol-", definition: {dead-letter-exchange: missing, overflow: reject-publish, '
              "dead-letter-strategy: at-least-once}")
    daemon.reload(with_policies([policy]), RELOADED)
    channel = connect(daemon.address).channel()
    channel.queue("pol-q", durable=True, arguments={"x-queue-type": "quorum"})
    channel.publish("", "pol-q", b"x", delivery_mode=2)
    channel.reject(channel.get_soon("pol-q", no_ack=False).delivery_tag, requeue=False)
    channel.sync()
    daemon.reload(with_policies([]), RELOADED)
    time.sleep(1.5)
    assert channel.ready("pol-q") == 0
