"""Totals, policies, lists and starts with more objects than the broker handles in one step."""
from pathlib import Path

import pytest
from management import QUICK_HASHES, Api


@pytest.fixture
def api(start_daemon):
    return Api(start_daemon(QUICK_HASHES))


def binding(source, queue, key="", arguments=None):
    return {"source": source, "destination": queue, "routing_key": key, "arguments": arguments or {}}


def add_queues(api, count):
    """Returns the names of new queues that are bound to amq.fanout."""
    names = [f"q{i:05}" for i in range(count)]
    api("POST", "definitions/%2F", {"queues": [{"name": name, "durable": False} for name in names],
                                    "bindings": [binding("amq.fanout", name) for name in names]})
    return names


def megabytes(api, key):
    return int(Path(f"/proc/{api.daemon.process.pid}/status").read_text().split(key + ":")[1].split()[0]) / 1024


@pytest.mark.parametrize("loops", [1, 4])   # A single loop needs several batches to visit all queues.
def test_totals_are_the_sums_of_all_objects(start_daemon, connect, loops):
    api = Api(start_daemon(QUICK_HASHES + f"loops: {loops}\n"))
    names = add_queues(api, 1100)
    channel = connect(api.daemon.address).channel()
    channel.publish("amq.fanout", "", b"body")
    channel.call("basic.qos", prefetch_count=7)
    channel.consume(names[-1])
    channel.delivery()
    totals, objects = api.metrics(), api.metrics("/metrics/per-object")
    for name, value in {"queues": 1100, "queue_messages_ready": 1099, "queue_messages_bytes": 4400,
                        "queue_messages_unacked": 1, "queue_consumers": 1, "channel_messages_unacked": 1,
                        "channel_consumers": 1, "connection_channels": 1, "consumer_prefetch": 7}.items():
        parts = [it for series, it in objects.items() if series.partition("{")[0] == "rabbitmq_" + name]
        assert totals["rabbitmq_" + name] == sum(parts) == value, name
    assert api("GET", "overview")["queue_totals"]["messages"] == api("GET", "vhosts/%2F")["messages"] == 1100
    assert all(totals[f'leveret_loop_cpu_seconds_total{{loop="{loop}"}}'] > 0 for loop in ("0", "control"))


def test_the_pages_of_attention_add_up_to_the_whole_list(api, connect):
    names = add_queues(api, 20)
    channel = connect(api.daemon.address).channel()
    for _ in range(3):
        channel.publish("", channel.queue("lossy", arguments={"x-max-length": 2}))
    channel.await_ready("lossy", 2)
    for i, name in enumerate(names):
        for _ in range(i % 4):
            channel.publish("", name)
        channel.await_ready(name, i % 4)
    whole = [it["name"] for it in api("GET", "attention")]
    pages = [api("GET", f"attention?page={page}&page_size=6") for page in (1, 2, 3)]
    assert whole[0] == "lossy" and {page["total_count"] for page in pages} == {len(whole)} == {16}
    assert [it["name"] for page in pages for it in page["items"]] == whole


def test_a_policy_has_reached_every_queue_when_its_change_is_answered(api, connect):
    names = add_queues(api, 1100)
    channel = connect(api.daemon.address).channel()
    channel.call("confirm.select")
    for _ in range(3):
        channel.publish("amq.fanout", "")
        channel.wait("basic.ack")
    api("PUT", "policies/%2F/two", {"pattern": "q", "definition": {"max-length": 2}})
    assert api.metrics()["rabbitmq_queue_messages"] == 2 * len(names)
    policy = "policies: [{name: one, pattern: ^q, priority: 1, definition: {max-length: 1}}]\n"
    api.daemon.reload(QUICK_HASHES + policy, "configuration reloaded")
    assert api.metrics()["rabbitmq_queue_messages"] == len(names)
    api.daemon.reload(QUICK_HASHES, "configuration reloaded")
    assert api("GET", f"queues/%2F/{names[-1]}")["policy"] == "two"


def test_long_lists_of_bindings_are_complete_and_can_be_imported_again(api, connect):
    queue = add_queues(api, 300)[0]
    rules = [binding("r", queue, "", {"x-rule": f"k = {i}"}) for i in range(600)]
    api("POST", "definitions/%2F", {"exchanges": [{"name": "r", "type": "x-router"}], "bindings": rules})
    # The import will have this number with another width.
    connect(api.daemon.address).channel().bind(queue, "amq.headers", "", {"n": 1})
    assert [it["arguments"] for it in api("GET", "routers/%2F/r/rules")] == [it["arguments"] for it in rules]
    assert len(api("GET", f"queues/%2F/{queue}/bindings")) == 603
    assert api("POST", "definitions/%2F?report=true", api("GET", "definitions/%2F"))["new"] == 0
    assert len(api("GET", "bindings")) == 1201


@pytest.mark.memory
def test_a_start_takes_little_more_memory_than_the_running_broker(api):
    api("PUT", "queues/%2F/q", {"durable": True})
    for part in range(20):
        api("POST", "definitions/%2F", {"bindings": [binding("amq.topic", "q", f"{part}.{i}") for i in range(500)]})
    running = megabytes(api, "VmRSS")
    api.kill_and_start()
    assert "10000 bindings" in api.daemon.output()
    assert megabytes(api, "VmHWM") < 1.3 * running
