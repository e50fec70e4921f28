"""Each check fails when something happens that the ledger does not know about."""
from contextlib import closing

import pytest
from broker import Broker
from plan import Plan, Step, make_plan
from scenario import Scenario


def take(broker):
    broker.channel.get("q0")


def hold(broker):
    broker.channel.get("q0", no_ack=False)


def copy(broker):
    broker.api("POST", "queues/%2F/q0/copy", {"destination": "sink.q0", "count": 1})


def reject(broker):
    broker.channel.reject(broker.channel.get("q0", no_ack=False).delivery_tag, requeue=False)


def pause(broker):
    broker.api("PUT", "queues/%2F/q0/pause")


def move_to_back(broker, edit=lambda body: body):
    message = broker.channel.get("q0")
    broker.channel.publish("", "q0", edit(message.body), **message.properties)


def change(broker):
    move_to_back(broker, lambda body: body.replace(b"padding", b"changed"))


class Disturbed(Scenario):
    def disturb(self, _ledger, _rng, how):
        how(self.broker)
        self.broker.channel.ready("q0")


@pytest.mark.parametrize("problem, how, arguments", [
    ("lost", take, {}),
    ("uncounted", take, {"x-delivery-limit": 5}),
    ("count", hold, {}),
    ("twice", copy, {}),
    ("dropped", reject, {"x-dead-letter-exchange": "dead.q0"}),
    ("stuck", pause, {}),
    ("order", move_to_back, {"x-group-by": "customer"}),
    ("corrupt", change, {}),
])
def test_a_disturbance_is_found(tmp_path, monkeypatch, problem, how, arguments):
    monkeypatch.setenv("LEVERET_MANAGEMENT_PORT", "0")
    monkeypatch.setenv("LEVERET_METRICS_PORT", "0")
    steps = [Step("publish", seed=1, options={"count": 30, "size": 100, "through": "amqp"}),
             Step("disturb", options={"how": how}), Step("audit")]
    with closing(Broker(tmp_path, {"loops": 4}, patience_s=1)) as broker:
        with pytest.raises(AssertionError, match=f"^{problem}:"):
            Disturbed(broker, Plan(["balance"], {"q0": arguments}, steps=steps)).run()


def test_a_purge_that_keeps_nothing_is_found(tmp_path, monkeypatch):
    monkeypatch.setenv("LEVERET_MANAGEMENT_PORT", "0")
    monkeypatch.setenv("LEVERET_METRICS_PORT", "0")
    steps = [Step("publish", seed=1, options={"count": 30, "size": 100, "through": "amqp"}),
             Step("policy", options={"definition": {"expected-discards": "purged"}}), Step("purge")]
    with closing(Broker(tmp_path, {"loops": 4, "discarded": True}, patience_s=1)) as broker:
        with pytest.raises(AssertionError, match="^lost:"):
            Scenario(broker, Plan(["discarded"], {"q0": {}}, steps=steps)).run()


def test_leaving_a_feature_out_keeps_the_other_steps():
    for seed in range(20):
        assert make_plan(seed, ["kill"]).steps == [step for step in make_plan(seed).steps if step.action != "kill"]
