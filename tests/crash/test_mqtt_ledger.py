"""The ledger of the MQTT crash loop notices each kind of broken guarantee."""
import pytest
from mqtt_ledger import Message, MqttLedger


def ledger_with(*messages, acknowledged):
    ledger = MqttLedger(["sub"])
    for message in messages:
        ledger.sending(message)
    for message in messages[:acknowledged]:
        ledger.acknowledged(message)
    return ledger


@pytest.mark.parametrize(("qos", "arrivals", "violations"), [
    (2, [0, 1], {}),
    (2, [0, 1, 2], {}),
    (1, [0, 1, 0], {}),
    (2, [0, 1, 0], {"duplicated": 1}),
    (1, [0, 2], {"lost": 1}),
    (1, [1, 0], {"reordered": 1}),
])
def test_deliveries(qos, arrivals, violations):
    messages = [Message("pub", number, qos, "t") for number in (1, 2, 3)]
    ledger = ledger_with(*messages, acknowledged=2)
    for index in arrivals:
        ledger.received("sub", 2, "t", qos, messages[index].payload)
    ledger.judge_deliveries()
    assert ledger.violations.counts == violations


@pytest.mark.parametrize(("found", "violations"), [(None, {"lost": 1}), (0, {"resurrected": 1}), (1, {}), (2, {})])
def test_retained_value_is_the_acknowledged_one_or_a_later_one(found, violations):
    messages = [Message("pub", number, 1, "t", retain=True) for number in (1, 2, 3)]
    ledger = ledger_with(*messages, acknowledged=2)
    ledger.judge_retained({} if found is None else {"t": messages[found].payload})
    assert ledger.violations.counts == violations
