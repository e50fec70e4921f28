"""A shovel loses nothing when one of its ends is full, missing or cut off."""
import os
import socket
import subprocess

import pytest
from auth_mocks import make_certificates
from management import Api, address_of, eventually
from shovel_tools import FULL_AT_THREE, STREAM, Relay, await_state, definition, fill, put_shovel, status, take, uri_of

# A single return drops a message.
FRAGILE = {"x-queue-type": "quorum", "x-delivery-limit": 0}


@pytest.fixture
def api(start_daemon):
    return Api(start_daemon("queues: [b]\n"))


@pytest.fixture
def client(api, connect):
    return connect(api.daemon.address).channel()


@pytest.fixture
def over_tcp(api, client):
    """The URI of a source that counts returns like another broker. Its queue 'a' has six messages."""
    client.queue("a", durable=True, arguments=FRAGILE)
    fill(client, "a", range(6))
    return uri_of(api.daemon.address)


@pytest.mark.parametrize("mode", ["on-confirm", "on-publish", "no-ack"])
def test_a_full_destination_costs_the_source_nothing(api, client, over_tcp, mode):
    client.queue("small", durable=True, arguments=FULL_AT_THREE)
    put_shovel(api, src_uri=over_tcp, src_queue="a", dest_queue="small", ack_mode=mode)
    await_state(api, "blocked", "refuses messages")
    assert sorted(take(client, "small", 6)) == list(range(6))
    await_state(api, "running")
    eventually(lambda: api("GET", "queues/%2F/a")["messages"] == 0)
    assert client.bodies("small") == []


def test_duplicates_do_not_block_a_shovel_into_a_deduplicating_exchange(api, client):
    client.bind("b", client.exchange("once", "x-message-deduplication", arguments={"x-cache-size": 99}))
    client.queue("a", durable=True)
    for number in [*range(5), *range(20)]:
        client.publish("", "a", b"x", headers={"x-deduplication-header": number})
    put_shovel(api, src_queue="a", dest_exchange="once", src_prefetch_count=5)
    client.await_ready("b", 20, timeout=60)
    assert api("GET", "exchanges/%2F/once")["discarded"] == {"duplicate": 5}


def test_stopping_a_shovel_does_not_count_as_a_delivery_of_this_broker(api, client, over_tcp):
    client.queue("small", durable=True, arguments=FULL_AT_THREE)
    put_shovel(api, src_queue="a", dest_queue="small")
    await_state(api, "blocked")
    api("DELETE", "parameters/shovel/%2F/s")
    client.await_ready("a", 3, timeout=60)
    assert client.bodies("small") + client.bodies("a") == list("012345")


def test_a_missing_exchange_and_a_missing_binding_are_waited_for_and_logged_once(api, client, over_tcp):
    put_shovel(api, src_uri=over_tcp, src_queue="a", dest_exchange="later")
    await_state(api, "terminated", "no exchange 'later'")
    eventually(lambda: api.daemon.output().count("client 'Shovel s'") >= 4)
    assert client.ready("a") == 6
    client.exchange("later", "fanout")
    await_state(api, "blocked", "routes key 'a' to no queue")
    client.bind("b", "later")
    assert take(client, "b", 6) == list(range(6))
    await_state(api, "running")
    lines = [line for line in api.daemon.output().splitlines() if "shovel 's' in vhost" in line]
    assert sum("no exchange" in line for line in lines) == 1


@pytest.mark.parametrize(("unroutable", "kept"), [("retry", 1), ("drop", 0)])
def test_an_unroutable_message_does_not_hold_up_other_keys(api, client, unroutable, kept):
    client.queue("a", durable=True)
    for key in ("known", "unknown"):
        client.bind("a", "amq.topic", key)
    client.bind("b", "amq.direct", "known")
    for key in ("unknown", "known", "known"):
        client.publish("amq.topic", key, b"1")
    put_shovel(api, src_queue="a", dest_exchange="amq.direct", dest_unroutable=unroutable)
    assert take(client, "b", 2) == [1, 1]
    eventually(lambda: api("GET", "queues/%2F/a")["messages"] == kept)
    assert (status(api)["forwarded"], client.bodies("b")) == (3 - kept, [])


def test_a_destination_queue_that_is_deleted_is_declared_again(api, client, over_tcp):
    put_shovel(api, src_uri=over_tcp, src_queue="a", dest_queue="new")
    eventually(lambda: status(api)["forwarded"] == 6)
    client.call("queue.delete", queue="new")
    fill(client, "a", range(6, 10))
    eventually(lambda: status(api)["forwarded"] == 10)
    assert client.bodies("new") == list("6789")


def test_a_lost_destination_leaves_the_source_connected(api, client, over_tcp):
    with Relay(api.daemon.address) as relay:
        put_shovel(api, src_uri=over_tcp, src_queue="a", dest_uri=uri_of(relay.address), dest_queue="b")
        eventually(lambda: status(api)["forwarded"] == 6)
        relay.cut()
        fill(client, "a", range(6, 10))
        await_state(api, "terminated", "destination amqp://")
        eventually(lambda: status(api)["pending"] == 4)
        relay.target = api.daemon.address
        assert take(client, "b", 10) == list(range(10))


def test_a_destination_with_an_alarm_is_waited_for(api, over_tcp, start_daemon, connect):
    far = start_daemon("limits: {disk_free_limit: 4000000TiB}\n")
    put_shovel(api, src_uri=over_tcp, src_queue="a", dest_uri=uri_of(far.address), dest_queue="b")
    await_state(api, "blocked", "alarms")
    far.reload("limits: {disk_free_limit: 1MiB}\n", "configuration reloaded")
    assert take(connect(far.address).channel(), "b", 6) == list(range(6))
    await_state(api, "running")


@pytest.mark.parametrize("limit", [0, 5])
def test_held_messages_arrive_once_after_the_source_connection_is_lost(api, client, limit):
    client.queue("a", durable=True, arguments=FRAGILE | {"x-delivery-limit": limit})
    fill(client, "a", range(6))
    with Relay(api.daemon.address) as relay:
        put_shovel(api, src_uri=uri_of(relay.address), src_queue="a", dest_exchange="amq.fanout")
        eventually(lambda: status(api)["pending"] == 6)
        relay.cut()
        await_state(api, "terminated", "source amqp://")
        relay.target = api.daemon.address
        client.bind("b", "amq.fanout")
        fill(client, "a", [6])
        assert take(client, "b", 7) == list(range(7))
        eventually(lambda: api("GET", "queues/%2F/a")["messages"] == 0)


def test_the_consumer_timeout_of_the_source_does_not_apply(api, client):
    client.queue("a", durable=True, arguments=FRAGILE | {"x-consumer-timeout": 100})
    put_shovel(api, src_uri=uri_of(api.daemon.address), src_queue="a", dest_queue="b")
    await_state(api, "running")
    assert [it["consumer_timeout"] for it in api("GET", "consumers")] == [0]


def test_a_stream_waits_for_a_full_destination(api, client):
    client.queue("a", durable=True, arguments=STREAM)
    client.queue("small", durable=True, arguments=FULL_AT_THREE)
    put_shovel(api, src_queue="a", dest_queue="small")
    await_state(api, "running")
    fill(client, "a", range(6))
    await_state(api, "blocked")
    assert sorted(take(client, "small", 6)) == list(range(6))


@pytest.mark.parametrize("before_the_cut", [0, 2])
@pytest.mark.parametrize("start", ["next", "resume"])
def test_a_stream_is_resumed_after_a_lost_connection(api, client, start, before_the_cut):
    client.queue("a", durable=True, arguments=STREAM)
    if start == "next":
        fill(client, "a", [99])
    with Relay(api.daemon.address) as relay:
        put_shovel(api, src_uri=uri_of(relay.address), src_queue="a", dest_queue="b",
                   src_consumer_args={"x-stream-offset": start})
        await_state(api, "running")
        fill(client, "a", range(before_the_cut))
        eventually(lambda: status(api)["forwarded"] == before_the_cut)
        eventually(lambda: api("GET", "channels") and not any(it["messages_unacknowledged"]
                                                             for it in api("GET", "channels")))
        relay.cut()
        await_state(api, "terminated")
        fill(client, "a", range(before_the_cut, 5))
        relay.target = api.daemon.address
        assert take(client, "b", 5) == list(range(5))


def test_a_stream_is_read_from_where_the_shovel_began_to_wait_for_its_destination(api, client):
    client.queue("a", durable=True, arguments=STREAM)
    fill(client, "a", [99])
    put_shovel(api, src_queue="a", dest_queue="later", dest_predeclared=True)
    await_state(api, "terminated", "no queue 'later'")
    eventually(lambda: api.daemon.output().count("client 'Shovel s'") >= 4)
    fill(client, "a", range(3))
    client.queue("later", durable=True)
    assert take(client, "later", 3) == [0, 1, 2]


@pytest.mark.parametrize("clean", [True, False])
def test_a_stream_is_resumed_after_a_restart_of_the_broker(api, client, connect, start_daemon, clean):
    far = start_daemon("")
    source = connect(far.address).channel()
    source.queue("a", durable=True, arguments=STREAM)
    put_shovel(api, src_uri=uri_of(far.address), src_queue="a", dest_queue="b")
    await_state(api, "running")
    fill(source, "a", range(3))
    eventually(lambda: status(api)["forwarded"] == 3)
    client.connection.close()
    api.daemon.process.terminate() if clean else api.daemon.process.kill()
    api.daemon.process.wait()
    fill(source, "a", range(3, 6))
    api.daemon.start()
    client = connect(api.daemon.address).channel()
    numbers = []
    while 5 not in numbers:
        numbers += take(client, "b", 1)
    assert (numbers if clean else sorted(set(numbers))) == list(range(6))
    assert [it["name"] for it in api("GET", "definitions")["parameters"]] == ["s"]


def test_a_changed_shovel_keeps_its_position_and_a_new_one_does_not(api, client):
    client.queue("a", durable=True, arguments=STREAM)
    fill(client, "a", range(2))
    keys = {"src_queue": "a", "dest_queue": "b", "src_consumer_args": {"x-stream-offset": "first"}}
    put_shovel(api, **keys)
    assert take(client, "b", 2) == [0, 1]
    put_shovel(api, src_prefetch_count=5, **keys)
    fill(client, "a", [2])
    assert take(client, "b", 1) == [2]
    api("DELETE", "parameters/shovel/%2F/s")
    put_shovel(api, **keys)
    assert take(client, "b", 3) == [0, 1, 2]


def test_an_offset_header_does_not_make_a_queue_a_stream(api, client):
    client.queue("a", durable=True)
    fill(client, "a", [0], headers={"x-stream-offset": 7})
    put_shovel(api, src_uri=uri_of(api.daemon.address), src_queue="a", dest_queue="b")
    assert take(client, "b", 1) == [0]
    api("DELETE", "shovels/vhost/%2F/s/restart")
    fill(client, "a", [1], headers={"x-stream-offset": 2})
    assert take(client, "b", 1) == [1]


def test_publish_properties_add_to_the_headers_of_a_message(api, client):
    client.queue("a", durable=True)
    fill(client, "a", [0], headers={"trace": "t", "tenant": "south"})
    put_shovel(api, src_queue="a", dest_queue="b", dest_publish_properties={"headers": {"tenant": "north"}})
    assert client.get_soon("b", timeout=60).properties["headers"] == {"trace": "t", "tenant": "north"}


def test_a_silent_broker_is_passed_over(api, client, over_tcp):
    with socket.create_server(("127.0.0.1", 0)) as silent:
        put_shovel(api, src_uri=[uri_of(silent.getsockname()) + "?connection_timeout=200", over_tcp], src_queue="a",
                   dest_queue="b")
        assert take(client, "b", 6) == list(range(6))
    await_state(api, "running")
    assert status(api)["src_uri"] == uri_of(api.daemon.address, login="")


def test_definitions_are_accepted_and_refused_as_by_rabbitmq(api):
    for expected, keys in [
            (201, {"src_protocol": "local", "dest_protocol": "local"}), (204, {"reconnect_delay": 0.5}),
            (204, {"reconnect_delay": 86400}), (204, {"src_uri": "AMQP://"}), (400, {"reconnect_delay": -1}),
            (400, {"src_uri": "amqp://:5673"}), (400, {"dest_uri": "amqps://"}), (400, {"dest_unroutable": "keep"})]:
        body = definition(src_queue="a", dest_queue="b", **keys)
        assert api.send("PUT", "parameters/shovel/%2F/s", body)[0] == expected


def test_tls_options_name_the_server_and_regular_files(start_daemon, tmp_path):
    make_certificates(tmp_path, "mq.test")
    api = Api(start_daemon("listeners: [0, {address: 127.0.0.1, port: 0, tls: true}]\n"
                           f"tls: {{certificate: {tmp_path}/server.pem, key: {tmp_path}/server.key}}\n"))
    os.mkfifo(tmp_path / "pipe")
    uri = f"amqps://guest:guest@127.0.0.1:{address_of(api.daemon, 'with TLS on ')[1]}?cacertfile={tmp_path}/"
    for options, state, reason in [("ca.pem&server_name_indication=other.test", "terminated", "mismatch"),
                                   ("ca.pem&server_name_indication=mq.test", "running", ""),
                                   ("pipe", "terminated", "not a regular file")]:
        put_shovel(api, src_uri=uri + options, src_queue="a", dest_queue="b")
        await_state(api, state, reason)
    subprocess.run(["openssl", "pkey", "-in", "server.key", "-aes128", "-passout", "pass:a+b/c", "-out", "locked.key"],
                   cwd=tmp_path, check=True)
    options = f"ca.pem&verify=verify_none&certfile={tmp_path}/server.pem&keyfile={tmp_path}/locked.key&password=a+b%2Fc"
    put_shovel(api, src_uri=uri + options, src_queue="a", dest_queue="b")
    await_state(api, "running")


def test_a_stopped_shovel_stays_stopped_until_it_is_restarted_or_changed(api):
    put_shovel(api, src_queue="a", dest_queue="b")
    await_state(api, "running")
    for start in (lambda: api("DELETE", "shovels/vhost/%2F/s/restart"),
                  lambda: put_shovel(api, src_queue="a", dest_queue="c")):
        api("POST", "shovels/vhost/%2F/s/stop")
        api.kill_and_start()
        await_state(api, "stopped")
        start()
        api.kill_and_start()
        await_state(api, "running")


def test_a_restarted_shovel_moves_only_the_rest_of_its_number(api, client):
    fill(client, client.queue("a", durable=True), range(3))
    put_shovel(api, src_queue="a", dest_queue="b", src_delete_after=5)
    await_state(api, "running")
    eventually(lambda: status(api)["forwarded"] == 3)
    api("POST", "shovels/vhost/%2F/s/stop")
    await_state(api, "stopped")
    fill(client, "a", range(3, 9))
    api("DELETE", "shovels/vhost/%2F/s/restart")
    eventually(lambda: api("GET", "shovels") == [])
    assert client.ready("b") == 5


def test_a_blocked_shovel_from_a_remote_exchange_refuses_to_stop(api, client):
    client.queue("small", durable=True, arguments=FULL_AT_THREE)
    put_shovel(api, src_uri=uri_of(api.daemon.address), src_exchange="amq.fanout", dest_queue="small")
    await_state(api, "running")
    for number in range(6):
        client.publish("amq.fanout", "", str(number).encode())
    await_state(api, "blocked", "refuses messages")
    code, answer = api.send("POST", "shovels/vhost/%2F/s/stop")
    assert code == 400 and "temporary queue" in answer["reason"]
    assert sorted(take(client, "small", 6)) == list(range(6))
