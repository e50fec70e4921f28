#!/usr/bin/env python3
"""How the broker's cost grows with the number of rules, consumers, queues, policies, vhosts and event loops.

    tests/bench/scale.py [--only REGEX] [--rules N]

Each case starts a new broker for a small and for a large size, and prints both figures and their ratio. Times are CPU
time of the broker. LEVERET_BINARY names the daemon.
"""
import argparse
import json
import re
import time
from collections.abc import Callable
from functools import partial
from typing import NamedTuple

from scale_rig import Table, fresh_broker, publish_frames

# In a rule, # is its number. In a body, # is the number of the last rule, which is the only one that matches.
RULES = {
    "equality": ("body.account = #", '{"account": #}'),
    "range, shared range": ("body.bid <= # AND body.lots > 0", '{"bid": #, "lots": 5}'),
    "shared range, range": ("body.lots > 0 AND body.bid <= #", '{"bid": #, "lots": 5}'),
    "shared prefix, range": ("body.market LIKE 'eu.%' AND body.bid <= #", '{"bid": #, "market": "eu.gas"}'),
    "prefix": ("body.path LIKE '/#/%'", '{"path": "/#/inbox"}'),
    "suffix": ("body.mail LIKE '%@#.example'", '{"mail": "sales@#.example"}'),
    "LOWER": ("LOWER(body.city) = 'town #'", '{"city": "Town #"}'),
    "CAST": ("CAST(body.bid AS NUMBER) <= #", '{"bid": "#"}'),
    "array": ("body.offers[*].bid <= #", '{"offers": [{"bid": 1e9}, {"bid": #}]}'),
    "own field": ("body.sensors.s# > 20", '{"sensors": {"s#": 21}}'),
}
LARGE_BODY = bytes(32 * 1024)


class Case(NamedTuple):
    name: str
    unit: str
    sizes: tuple[int, int]
    measure: Callable[[int], float]


def routing_us(kind: str, settings: Table, bindings: list[Table], message: bytes) -> float:
    with fresh_broker() as rig:
        client = rig.client()
        client.call("exchange.declare", exchange="x", type=kind, arguments=settings)
        client.call("queue.declare", queue="q")
        ends = {"vhost": "/", "source": "x", "destination": "q", "destination_type": "queue", "routing_key": ""}
        rig.load("bindings", (ends | {"arguments": arguments} for arguments in bindings))
        result = rig.us_each(lambda count: client.publish([message] * count))
        assert client.count("q") == client.sent, "some messages matched no binding"
        return result


def rules(rule: str, body: str, size: int, conflict: str = "all") -> float:
    # If one rule wins, a third of them match.
    number = size - 1 if conflict == "all" else size * 2 // 3
    bindings = [{"x-rule": rule.replace("#", str(n))} for n in range(size)]
    message = publish_frames("x", body=body.replace("#", str(number)).encode())
    return routing_us("x-router", {"x-conflict": conflict}, bindings, message)


def header_bindings(size: int) -> float:
    """Each header is one digit of the binding's number."""
    bindings = [{f"digit{place}": digit for place, digit in enumerate(f"{n:05}")} for n in range(size)]
    return routing_us("headers", {}, bindings, publish_frames("x", headers=bindings[-1]))


def selective_consumers(size: int) -> float:
    with fresh_broker() as rig:
        clients = [rig.client() for _ in range(0, size, 1000)]
        clients[0].call("queue.declare", queue="q")
        for n in range(size):
            arguments = {"x-rule": f"body.worker = {n}"}
            clients[n // 1000].call("basic.consume", queue="q", no_ack=True, arguments=arguments)
        messages = [publish_frames("", "q", json.dumps({"worker": n}).encode()) for n in range(100)]
        return rig.us_each(lambda count: clients[0].round_trip([messages[n % 100] for n in range(count)]))


def redeclare(loops: int, vhosts: int) -> float:
    with fresh_broker(loops) as rig:
        rig.load("vhosts", ({"name": f"tenant-{n}"} for n in range(vhosts)))
        client = rig.client()
        return rig.us_each(lambda count: [client.call("queue.declare", queue="q", durable=True) for _ in range(count)])


def busiest_loop(loops: int) -> float:
    """One client declares all queues, and each queue then gets a client of its own."""
    with fresh_broker(loops) as rig:
        installer, traffic = rig.client(), []
        for queue in map(str, range(32)):
            installer.call("queue.declare", queue=queue, durable=True)
            client = rig.client()
            client.call("basic.consume", queue=queue, no_ack=True)
            traffic.append(partial(client.round_trip, [publish_frames("", queue)] * 2000))
        for warm_up in traffic:
            warm_up()
        times = rig.cpu_us(lambda: [run() for run in traffic * 2], "loop-")
        return max(times) * loops / sum(times)


def start_memory(bindings: int) -> float:
    with fresh_broker(memory_watermark="256MiB") as rig:
        # Many clients share each sync, and unlike an import they leave no large buffers behind.
        clients = {queue: rig.client() for queue in rig.add_queues(200)}
        for n in range(bindings // len(clients)):
            for queue, client in clients.items():
                client.method("queue.bind", queue=queue, exchange="amq.topic", routing_key=f"{queue}.{n}.#")
            for client in clients.values():
                client.answer("queue.bind-ok")
        running = rig.memory_mib()
        rig.api.kill_and_start()
        return rig.memory_mib("VmHWM") / running


def start_with_policies(policies: int) -> float:
    with fresh_broker() as rig:
        queues = rig.add_queues(10 * policies)
        rig.load("policies", ({"vhost": "/", "name": str(n), "pattern": f"^queue-{n}[0-9]?$", "apply-to": "queues",
                               "definition": {"message-ttl": 60_000}} for n in range(policies)))
        rig.api.kill_and_start()
        rig.client()
        return sum(rig.thread_us().values()) / len(queues)


def scrape_memory(queues: int) -> float:
    with fresh_broker() as rig:
        rig.add_queues(queues)
        rig.process_file("clear_refs").write_text("5")  # This resets VmHWM.
        idle = rig.memory_mib()
        rig.api.metrics()
        return max(0, rig.memory_mib("VmHWM") - idle)


def disk_after_backlog(messages: int) -> float:
    """Fifty messages remain, from all parts of the backlog."""
    with fresh_broker(paging_budget="16MiB") as rig:
        client, (queue,) = rig.client(), rig.add_queues(1)
        client.publish(publish_frames("", queue, LARGE_BODY, delivery_mode=2, headers={"n": n})
                       for n in range(messages))
        client.call("basic.consume", queue=queue, no_ack=True, arguments={"x-rule": f"n % {messages // 50} > 0"})
        client.wait_until(lambda: client.deliveries == messages - 50)
        time.sleep(10)  # Space is freed in the background.
        return rig.page_files_mib()


def disk_for_fanout(queues: int) -> float:
    """The bodies have 47 MiB."""
    with fresh_broker(paging_budget="16MiB") as rig:
        client = rig.client()
        for queue in rig.add_queues(queues):
            client.call("queue.bind", queue=queue, exchange="amq.fanout")
        client.publish([publish_frames("amq.fanout", "", LARGE_BODY, delivery_mode=2)] * 1500)
        time.sleep(2)  # Pages are written in the background.
        return rig.page_files_mib()


def all_cases(most_rules: int) -> list[Case]:
    routed = {f"rules: {name}": partial(rules, *forms) for name, forms in RULES.items()}
    routed["rules: x-conflict first"] = partial(rules, "body.bid <= #", '{"bid": #}', conflict="first")
    routed |= {"header bindings": header_bindings, "selective consumers": selective_consumers}
    return [
        *(Case(name, "us per message", (100, most_rules), measure) for name, measure in routed.items()),
        Case("declare: loops", "us per declare", (4, 48), partial(redeclare, vhosts=0)),
        Case("declare: vhosts", "us per declare", (500, 5000), partial(redeclare, 4)),
        Case("busiest loop: loops", "times its share", (2, 8), busiest_loop),
        Case("start: bindings", "times the running memory", (6000, 60_000), start_memory),
        Case("start: policies", "us per queue", (200, 2000), start_with_policies),
        Case("/metrics: queues", "MiB of extra memory", (3000, 30_000), scrape_memory),
        Case("disk: consumed messages", "MiB of page files", (1000, 10_000), disk_after_backlog),
        Case("disk: fan-out queues", "MiB of page files", (2, 20), disk_for_fanout),
    ]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", default="", metavar="REGEX", help="run the cases whose names match")
    parser.add_argument("--rules", type=int, default=100_000, help="the large size for routing, at least 100")
    options = parser.parse_args()
    cases = [case for case in all_cases(options.rules) if re.search(options.only, case.name)]
    if not cases or options.rules < 100:
        parser.error("--rules must be at least 100" if cases else "no case matches --only")
    print(f"{'case':<30}{'size':>7}{'figure':>10}{'size':>9}{'figure':>10}{'ratio':>8}  unit")
    for name, unit, (small, large), measure in cases:
        first, second = measure(small), measure(large)
        ratio = f"{second / first:.1f}" if first else "-"
        print(f"{name:<30}{small:>7}{first:>10.2f}{large:>9}{second:>10.2f}{ratio:>8}  {unit}", flush=True)


if __name__ == "__main__":
    main()
