"""Streams beyond what RabbitMQ 3.10 has. What both have is in tests/interop/python/scenarios/streams.py."""
import json
import subprocess

import pytest
from daemon import binary
from management import Api, eventually

SMALL = {"x-stream-max-segment-size-bytes": 5000}


@pytest.fixture
def api(start_daemon):
    return Api(start_daemon(""))


@pytest.fixture
def client(api, connect):
    return lambda: connect(api.daemon.address).channel()


def declare(channel, arguments=SMALL, name="s"):
    channel.queue(name, durable=True, arguments={"x-queue-type": "stream"} | arguments)
    return channel


def fill(channel, count, headers=lambda n: {}, exchange="", key=lambda n: "s"):
    channel.call("tx.select")
    for n in range(count):
        channel.publish(exchange, key(n), json.dumps({"n": n}).encode(), headers=headers(n))
    channel.call("tx.commit")


def consume(channel, start="first", prefetch=10_000, more=None, stream="s"):
    channel.call("basic.qos", prefetch_count=prefetch)
    channel.consume(stream, "app", arguments={"x-stream-offset": start} | (more or {}))
    return channel


def offsets(channel, count):
    return [it.properties["headers"]["x-stream-offset"] for it in channel.deliveries(count, timeout=60)]


def state(api):
    return api("GET", "queues/%2F/s?explain=true")


@pytest.mark.parametrize(("arguments", "wanted"), [
    ({"x-stream-filter": "7"}, [7, 507]), ({"x-stream-filter": ["7", "499"]}, [7, 499, 507, 999]),
    ({"x-stream-filter": "7", "x-stream-match-unfiltered": True}, [0, 7, 500, 507]),
    ({"x-rule": "body.n BETWEEN 600 AND 602"}, [600, 601, 602])])
def test_a_filter_gives_exactly_what_matches_from_memory_and_from_the_disk(api, client, arguments, wanted):
    live = consume(declare(client()), more=arguments)
    fill(client(), 1000, lambda n: {"x-stream-filter-value": str(n % 500)} if n % 500 else {})
    assert offsets(live, len(wanted)) == wanted
    api.kill_and_start()
    assert offsets(consume(client(), more=arguments), len(wanted)) == wanted


@pytest.mark.parametrize("arguments", [
    {"x-stream-offset": "soon"}, {"x-stream-offset": "resume"}, {"x-stream-filter": 1}, {"x-rule": "n >"}])
def test_what_a_consumer_cannot_mean_is_refused(client, arguments):
    channel = declare(client())
    channel.call("basic.qos", prefetch_count=1)
    channel.refused("basic.consume", 406, queue="s", arguments=arguments)


def test_a_tag_resumes_at_the_first_message_that_it_has_not_acknowledged(api, client):
    fill(declare(client()), 10)
    first = consume(client(), "resume")
    assert offsets(first, 10) == list(range(10))
    for tag in (1, 2, 4):
        first.ack(tag)
    first.close()
    second = consume(client(), "resume")
    assert offsets(second, 8) == list(range(2, 10))
    second.ack(5, multiple=True)
    second.connection.close()
    api.daemon.stop()
    api.daemon.start()
    assert state(api)["positions"] == [{"consumer_tag": "app", "offset": 7, "offset_lag": 3}]
    assert offsets(consume(client(), "resume"), 1) == [7]


def test_two_workers_share_a_super_stream_by_key_and_one_takes_over(client):
    shop = client()
    shop.exchange("x", "x-consistent-hash")
    for part in "ab":
        declare(shop, name=part).bind(part, "x", "1")
    workers = [[consume(client(), "resume", stream=part) for part in "ab"] for _ in range(2)]
    fill(shop, 200, exchange="x", key=lambda n: f"customer {n % 20}")
    got = {channel: [] for worker in workers for channel in worker}

    def total():
        for channel, numbers in got.items():
            numbers += [json.loads(it.body)["n"] for it in channel.drain("basic.deliver", 0.01)]
        return sum(map(len, got.values()))

    eventually(lambda: total() == 200)
    keys = [{n % 20 for channel in worker for n in got[channel]} for worker in workers]
    assert all(keys) and not keys[0] & keys[1]
    for channel in workers[0]:
        channel.close()
        del got[channel]
    eventually(lambda: total() == 200)
    assert all(numbers == sorted(set(numbers)) for numbers in got.values())


def test_compaction_keeps_the_last_of_each_key_at_its_offset(api, client):
    fill(declare(client(), SMALL | {"x-stream-key-ttl": "1s", "x-stream-key-header": "id"}), 500,
         lambda n: {"id": n % 3} if n else {})
    eventually(lambda: (state(api)["messages"], state(api)["segments"]) == (4, 2))
    api.kill_and_start()
    fill(client(), 1)
    assert offsets(consume(client()), 5) == [0, 497, 498, 499, 500]


def test_a_first_limit_splits_a_large_file_and_keeps_what_it_allows(api, client):
    channel = declare(client(), {})
    for _ in range(120):
        channel.publish("", "s", bytes(100_000))
    eventually(lambda: state(api)["messages"] == 120 and state(api)["messages_ram"] == 0)
    policy = {"pattern": "s", "definition": {"max-length-bytes": 5_000_000}}
    assert api("POST", "policies/%2F/p/preview", policy)["lost"] == 70
    api("PUT", "policies/%2F/p", policy)
    eventually(lambda: state(api)["first_offset"] == 70)
    eventually(lambda: not list(api.daemon.data.glob(f"stream-*-{0:020}-*")))
    api.kill_and_start()
    assert offsets(consume(client()), 50) == list(range(70, 120))


def test_a_policy_drops_what_its_preview_says_under_a_slow_consumer(api, client):
    fill(declare(client(), SMALL | {"x-max-age": "1Y"}), 1000)
    slow = consume(client(), prefetch=1)
    eventually(lambda: state(api)["messages_ram"] == 0)
    assert "offset lag of 999" in state(api)["reason"] and api("GET", "attention") == []
    assert api.metrics()["leveret_stream_offset_lag"] == 999
    policy = {"pattern": "s", "apply-to": "streams", "definition": {"max-length-bytes": 12_000}}
    lost = api("POST", "policies/%2F/p/preview", policy)["lost"]
    api("PUT", "policies/%2F/p", policy)
    assert state(api)["first_offset"] == lost > 800
    seen = []
    while 999 not in seen:
        seen += offsets(slow, 1)
        slow.ack(len(seen))
    assert seen == sorted(set(seen)) and seen[lost - 1000:] == list(range(lost, 1000))
    assert api.send("POST", "queues/%2F/s/remove", {})[0] == 400
    look = api("POST", "queues/%2F/s/peek", {"backwards": True, "count": 2, "filter": {"contains": "7}"}})
    assert [it["position"] for it in look["messages"]] == [997, 987]


def test_a_deleted_stream_cancels_its_consumers_and_leaves_no_file(api, client):
    reader = consume(declare(client()), "resume", prefetch=1)
    fill(client(), 1000)
    eventually(lambda: list(api.daemon.data.glob("stream-*.positions")))
    assert client().call("queue.delete", queue="s").message_count == 1000
    reader.wait("basic.cancel")
    eventually(lambda: not list(api.daemon.data.glob("stream-*")))
    declare(client()).publish("", "s", bytes(3_000_000))
    assert consume(client()).delivery(timeout=60).body == bytes(3_000_000)


def test_damage_costs_its_chunk_is_named_and_can_be_repaired(api, client):
    fill(declare(client()), 300)
    eventually(lambda: state(api)["messages_ram"] == 0)
    api.daemon.stop()
    hurt, gone = sorted(api.daemon.data.glob("stream-*.log"))[1:4:2]
    hurt.write_bytes(hurt.read_bytes().replace(b'"n"', b'"m"', 1))
    gone.unlink()
    api.daemon.start()
    reader, seen = consume(client()), []
    while 299 not in seen:
        seen += offsets(reader, 1)
    api.daemon.wait_log(f"damage in {hurt.name}")
    api.daemon.stop()
    assert [subprocess.call([binary(), action, "--data-dir", api.daemon.data])
            for action in ("--verify", "--repair", "--verify")] == [1, 0, 0]
    api.daemon.start()
    assert 150 < state(api)["messages"] == len(seen) < 300 and offsets(consume(client()), len(seen)) == seen
