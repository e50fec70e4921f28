"""The options of shovels."""
import pytest
from management import Api, eventually


@pytest.fixture
def api(start_daemon):
    return Api(start_daemon("queues: [a, b]\n"))


@pytest.fixture
def client(api, connect):
    channel = connect(api.daemon.address).channel()
    for n in range(5):
        channel.publish("", "a", b"%d" % n)
    channel.await_ready("a", 5)
    return channel


def shovel(api, **keys):
    value = {"src-uri": "amqp://", "dest-uri": "amqp://"} | {key.replace("_", "-"): it for key, it in keys.items()}
    api("PUT", "parameters/shovel/%2F/s", {"value": value})


@pytest.mark.parametrize("mode", ["on-confirm", "on-publish"])
@pytest.mark.parametrize(("until", "moved"), [("queue-length", 5), (2, 2), (0, 0)])
def test_a_shovel_ends_after_so_many_and_leaves_the_rest(api, client, mode, until, moved):
    shovel(api, src_queue="a", dest_queue="b", src_delete_after=until, ack_mode=mode)
    eventually(lambda: not api("GET", "parameters"))
    client.await_ready("a", 5 - moved)
    assert (client.bodies("b"), client.bodies("a")) == (list("01234"[:moved]), list("01234"[moved:]))


def test_from_exchange_to_exchange_with_headers_and_properties(api, client):
    client.bind("b", "amq.direct", "new")
    shovel(api, src_exchange="amq.topic", src_exchange_key="old.#", dest_exchange="amq.direct", dest_exchange_key="new",
           dest_add_forward_headers=True, dest_publish_properties={"app_id": "s"}, ack_mode="no-ack")
    eventually(lambda: api("GET", "consumers"))
    client.publish("amq.topic", "old.one", b"m", headers={"own": 1})
    properties = client.get_soon("b", timeout=60).properties
    assert properties["app_id"] == "s" and {"own", "x-shovelled"} <= set(properties["headers"])


def test_what_the_destination_refuses_is_not_lost(api, client):
    client.queue("small", durable=True, arguments={"x-max-length": 2, "x-overflow": "reject-publish"})
    shovel(api, src_queue="a", dest_queue="small")
    client.await_ready("small", 2, timeout=60)
    assert sorted(client.get_soon("small", timeout=60).body for _ in range(5)) == [b"%d" % n for n in range(5)]


def test_one_that_cannot_log_in_needs_attention_and_shows_no_password(api):
    shovel(api, src_queue="a", dest_queue="b", dest_uri=f"amqp://guest:s3cret@127.0.0.1:{api.daemon.address[1]}")
    eventually(lambda: "This shovel is not moving messages" in str(api("GET", "attention")))
    assert "s3cret" not in str([api("GET", path) for path in ("attention", "shovels", "log")])
