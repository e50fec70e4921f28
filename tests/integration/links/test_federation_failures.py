"""A federation link loses nothing when a broker is killed or has an alarm."""
import os

import pytest
from federation_sites import Site
from management import Api, eventually
from shovel_tools import Relay

KILLS = int(os.environ.get("LEVERET_FEDERATION_KILLS", "4"))


def test_an_alarm_downstream_leaves_the_backlog_upstream(start_daemon):
    up, down = Site(start_daemon("")), Site(start_daemon("limits: {disk_free_limit: 4000000TiB}\n"), "k")
    down.follow(up)
    up.await_keys("k")
    up.publish(range(5))
    down.await_links(text="alarms")
    assert up.link_queues()[0]["messages"] == 5
    down.daemon.reload("limits: {disk_free_limit: 1MiB}\n", "configuration reloaded")
    assert down.take(5) == list(range(5))


@pytest.mark.parametrize("target", ["x", "q"])
def test_every_confirmed_message_survives_kills_of_both_ends(start_daemon, target):
    up, down = Site(start_daemon(""), "k"), Site(start_daemon(""), "k")
    confirmed = set()
    with Relay(up.daemon.address) as relay:
        down.follow(up, target, uri=up.uri(relay.address), prefetch_count=5).await_links()
        # It acknowledges nothing, so the queue has to keep every message.
        down.channel.consume("q")
        for kill in range(KILLS):
            down.await_links()
            numbers = range(kill * 200, kill * 200 + 200)
            publisher = up.connect()
            for number in numbers:
                publisher.publish("x", "k", b"%d" % number, delivery_mode=2)
            while not confirmed.issuperset(numbers):
                ack = publisher.wait("basic.ack", timeout=60)
                confirmed.update(numbers[0 if ack.multiple else ack.delivery_tag - 1:ack.delivery_tag])
            victim = (up, down)[kill % 2]
            Api(victim.daemon).kill_and_start()
            relay.target = up.daemon.address
            publisher.connection.drop()
            victim.channel.connection.drop()
            victim.channel = victim.connect()
            if victim is down:
                down.channel.consume("q")
        while confirmed:
            confirmed.discard(int(down.channel.delivery(timeout=60).body))
        eventually(lambda: [link["pending"] for link in down.links()] == [0])
