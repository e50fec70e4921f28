"""Turns a seed into a plan: the broker's settings, a topology and a list of steps."""
import random
from dataclasses import dataclass, field

from messages import SELECTORS

# The share of plans that have each feature.
FEATURES = {
    "paging": 0.85, "restart": 0.7, "kill": 0.7, "policy": 0.6, "pause": 0.2, "move": 0.4, "purge": 0.2,
    "expiration": 0.3, "transient": 0.4, "alternate": 0.6, "resend": 0.8, "tx": 0.4, "stomp": 0.4, "mqtt": 0.4,
    "shovel": 0.2, "devices": 0.25, "auth-failures": 0.6, "qos0": 0.5, "topics": 0.15, "gathers": 0.2, "slips": 0.2,
    "retries": 0.2, "balance": 1, "discarded": 0.5, "amqp10": 0.6,
}
ENTRY_TYPES = ("direct", "direct", "x-router", "x-routing-slip", "x-message-deduplication", "x-delayed-message")
# How often a step occurs. A step that is named like a feature occurs only with that feature.
STEP_WEIGHTS = {
    "publish": 5, "consume": 4, "work": 7, "get": 1.5, "disconnect": 1.5, "audit": 1, "drain": 0.3, "sleep": 0.5,
    "restart": 1.5, "kill": 1.5, "policy": 2, "pause": 1, "move": 1, "purge": 0.7, "resend": 3,
    "devices": 3, "topics": 2, "gathers": 3, "slips": 3, "retries": 3,
}
OUTCOME_MIXES = (["ack"], ["ack"] * 4 + ["requeue"], ["ack", "ack", "nack", "requeue", "reject"], ["requeue"],
                 ["nack"], ["ack"] * 4 + ["reject"])
# The number of messages, and their largest size. Most batches exceed the smallest paging budget.
BATCHES = ((20, 100), (250, 300), (150, 16000), (100, 40000), (60, 100000), (10, 400000))


@dataclass
class Step:
    """`action` is a method of Scenario, or a workload. `seed` decides the details."""
    action: str
    queue: str = "q0"
    seed: int = 0
    options: dict = field(default_factory=dict)


@dataclass
class Plan:
    """`queues` has the arguments of each queue. `entry_type` is the type of the exchange that publishers use."""
    features: list
    queues: dict
    entry_type: str = "direct"
    settings: dict = field(default_factory=dict)
    steps: list = field(default_factory=list)

    def may_refuse(self):
        return any("x-overflow" in arguments for arguments in self.queues.values())


def policy_keys(rng, chance):
    choices = {"group-by": ["customer", "body.customer"], "message-ttl": [0, 50, 300, 3600000],
               "max-length": [5, 100, 400], "max-length-bytes": [2000000, 6000000, 10 ** 9],
               "delivery-limit": [0, 2, 50], "delayed-retry-type": ["all", "failed", "returned"],
               "group-concurrency": [0, 1, 3], "delivery-rate": [2500.5, 20000]}
    keys = {key: rng.choice(values) for key, values in choices.items() if rng.random() < chance}
    if "delayed-retry-type" in keys:
        keys |= {"delayed-retry-min": rng.choice([1, 20, 100]), "delayed-retry-max": 150,
                 "delayed-retry-backoff": rng.choice(["linear", "exponential"])}
    return keys


def queue_arguments(rng, name):
    keys = policy_keys(rng, 0.25)
    if "group-concurrency" in keys:
        keys.setdefault("group-by", "customer")
    for key, value, chance in (("queue-type", "quorum", 0.4), ("max-priority", rng.choice([1, 4]), 0.3),
                               ("single-active-consumer", True, 0.1), ("message-deduplication", True, 0.2),
                               ("dead-letter-exchange", "dead." + name, 0.75), ("overflow", "reject-publish", 0.2)):
        if rng.random() < chance:
            keys[key] = value
    if "overflow" in keys:
        keys["max-length"] = rng.choice([50, 200])
        if "queue-type" in keys and "dead-letter-exchange" in keys:
            keys["dead-letter-strategy"] = "at-least-once"
    return {"x-" + key: value for key, value in keys.items()}


def step_options(rng, plan, action):
    def client(*kinds):
        kind = rng.choice(["amqp", *kinds])
        return kind if kind in plan.features else "amqp"

    match action:
        case "publish":
            count, size = rng.choice(BATCHES)
            # A refusal would close a STOMP connection, or the channel of a transaction.
            through = client("amqp10", "mqtt", "shovel", *([] if plan.may_refuse() else ["stomp", "tx"]))
            return {"count": count, "size": size, "through": through}
        case "consume":
            return {"through": client("amqp10", "stomp", "tx"), "selector": rng.choice([None, None, *SELECTORS]),
                    "prefetch": rng.choice([1, 5, 30, 100])}
        case "work" | "get":
            return {"count": rng.choice([5, 30, 100]), "outcomes": rng.choice(OUTCOME_MIXES)}
        case "policy":
            return {"definition": policy_keys(rng, 0.2)}
        case "restart" | "kill":
            return {"busy": rng.random() < 0.4}
    return {}


def make_plan(seed, without=()):
    """Leaving features out does not change the rest of the plan."""
    rng = random.Random(seed)
    drawn = [name for name, share in FEATURES.items() if rng.random() < share]
    queues = {name: queue_arguments(rng, name) for name in rng.choice([["q0"], ["q0"], ["q0", "q1"]])}
    for name, arguments in queues.items():
        if "discarded" in drawn and "x-dead-letter-strategy" not in arguments and rng.random() < 0.6:
            arguments.pop("x-dead-letter-exchange", None)
            if rng.random() < 0.3:
                arguments["x-dead-letter-exchange"] = "missing." + name
    plan = Plan([name for name in drawn if name not in without], queues, rng.choice(ENTRY_TYPES))
    # A low watermark makes the journal short.
    limits = {"paging_budget": rng.choice(["1MiB", "1MiB", "3MiB"]), "memory_watermark": rng.choice(["96MiB", "1GiB"])}
    plan.settings = {"durability": rng.choice(["fsync", "os"]), "limits": limits if "paging" in plan.features else {}}
    if "discarded" in plan.features:
        plan.settings["discarded"] = True

    weights = {action: weight for action, weight in STEP_WEIGHTS.items() if action in drawn or action not in FEATURES}
    actions = ["publish", "consume"]
    for action in rng.choices(list(weights), list(weights.values()), k=rng.randint(15, 35)):
        actions += [action, "consume"] if action in ("restart", "kill") and rng.random() < 0.7 else [action]
    steps = [Step(action, rng.choice(list(queues)), rng.randrange(10000), step_options(rng, plan, action))
             for action in actions]
    plan.steps = [step for step in steps if step.action not in without]
    return plan
