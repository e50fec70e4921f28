"""x-require-all: every recipient that the sender names gets the message, or none does."""
import pytest
from router_tools import recipients

pytestmark = pytest.mark.better


@pytest.mark.parametrize("kind", ["direct", "topic", "x-mqtt-topic", "x-router"])
def test_one_missing_recipient_makes_the_message_unroutable(channel, name, kind):
    alternate = channel.exchange(name(), "fanout")
    exchange = channel.exchange(name(), kind, arguments={"alternate-exchange": alternate})
    queues = one, two, lost = [channel.queue(name()) for _ in range(3)]
    channel.bind(one, exchange, "one")
    channel.bind(two, exchange, "two")
    channel.bind(lost, alternate)
    for key, lists, wanted in (("one", {"BCC": ["two"]}, [one, two]), ("", {"CC": ["one"], "BCC": ["two"]}, [one, two]),
                               ("one", {"CC": ["two", "three"]}, [lost]), ("three", {"CC": ["one"]}, [lost]),
                               ("one", {"BCC": ["three"], "x-require-all": False}, [one])):
        assert recipients(channel, exchange, queues, key=key, headers={"x-require-all": True} | lists) == wanted
    assert recipients(channel, exchange, queues, key="one", mandatory=True,
                      headers={"x-require-all": True, "BCC": ["three"]}) == []
    assert channel.wait("basic.return").reply_code == 312


def test_without_an_alternate_exchange_it_is_dropped_and_confirmed(channel, name):
    queue = channel.queue(name())
    channel.call("confirm.select")
    assert recipients(channel, "", [queue], key=queue, headers={"x-require-all": True, "CC": [name()]}) == []
    assert channel.wait("basic.ack").delivery_tag == 1


def test_a_rule_does_not_stand_in_for_a_named_recipient(channel, name):
    router, queue = channel.exchange(name(), "x-router"), channel.queue(name())
    channel.bind(queue, router, "one", {"x-rule": "TRUE"})
    assert recipients(channel, router, [queue], headers={"x-require-all": True, "CC": ["one"]}) == []
    assert recipients(channel, router, [queue], headers={"CC": ["one"]}) == [queue]
