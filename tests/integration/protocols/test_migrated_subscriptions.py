"""Imported MQTT sessions and STOMP subscriptions. The names and arguments are those of RabbitMQ 3.10 and 4.2."""
import base64
import hashlib

from all_protocols import start_node  # noqa: F401

# ruff: noqa: F811

DURABLE = {"durable": "true", "auto_delete": "false"}


def queue(name, arguments, **flags):
    return {"name": name, "durable": True, "auto_delete": False, "arguments": arguments} | flags


def binding(name, key, source="amq.topic", arguments=None):
    return {"source": source, "destination": name, "routing_key": key, "arguments": arguments or {}}


def queue_names(node):
    return {it["name"] for it in node.api("GET", "queues")}


def test_a_durable_stomp_subscription_continues_in_the_queue_from_rabbitmq(start_node):
    node = start_node()
    client = node.stomp()
    for name, destination, source, key, digest in [
            ("billing", "/topic/orders.#", "amq.topic", "orders.#", "EbLD-aXTpDOxFxrgNvYYZg"),
            ("é", "/topic/ü%2Fx", "amq.topic", "ü/x", "WluDs8C6sgjyp1PNLAksTw"),
            ("x", "/exchange/amq.direct/k", "amq.direct", "k", "7EYivlmWmZc7VKqAcG1_Ug"),
            ("y", "/exchange/amq.fanout", "amq.fanout", "", "aGz9i_8pKgMDpv7sGRNcVw")]:
        stored = "stomp-subscription-" + digest
        node.api("POST", "definitions/%2F", {"queues": [queue(stored, {"x-queue-type": "classic"})],
                                             "bindings": [binding(stored, key, source)]})
        client.publish(destination, "old").subscribe(destination, id=name, **DURABLE).publish(destination, "new")
        assert client.bodies(2) == ["old", "new"]
        client.call("UNSUBSCRIBE", id=name, durable="true")
    assert not queue_names(node)


def test_a_stomp_subscription_that_was_made_here_keeps_its_queue(start_node):
    node = start_node()
    client = node.stomp().subscribe("/topic/orders.#", id="billing", **DURABLE).call("UNSUBSCRIBE", id="billing")
    digest = base64.urlsafe_b64encode(hashlib.sha256(b"billing\0/topic/orders.#").digest()).decode()
    assert queue_names(node) == {"stomp-subscription-" + digest[:22]}
    node.api("PUT", "queues/%2F/stomp-subscription-EbLD-aXTpDOxFxrgNvYYZg", {"durable": True})
    client.publish("/topic/orders.new", "kept").subscribe("/topic/orders.#", id="billing", **DURABLE)
    assert client.bodies(1) == ["kept"]
    node.daemon.wait_log("from RabbitMQ; move the messages")


def test_an_import_joins_the_two_queues_of_an_mqtt_session(start_node):
    node = start_node()
    low, high, alone, passing = ("mqtt-subscription-" + end for end in ("aqos0", "aqos1", "bqos0", "cqos0"))
    expires = {"x-expires": 86_400_000}
    options = {"x-binding-key": "prices.#", "x-mqtt-subscription-opts": {"id": 7, "no-local": False, "qos": 0}}
    export = {"queues": [queue(low, expires), queue(high, expires | {"x-queue-type": "quorum"}), queue(alone, expires),
                         queue(passing, {}, durable=False, auto_delete=True)],
              "bindings": [binding(low, "prices.*"), binding(high, "commands.#"), binding(passing, "other"),
                           binding(alone, "prices.#", arguments=options)]}
    node.api("POST", "definitions/%2F", export)
    assert queue_names(node) == {high, "mqtt-subscription-bqos1", passing}
    assert node.api("GET", "queues/%2F/" + high)["type"] == "quorum"
    publisher = node.mqtt()
    publisher.publish("prices/gas")
    publisher.publish("commands/stop")
    first, second = node.mqtt("a", keep=True, version=4), node.mqtt("b", keep=True)
    assert first.session_present and second.session_present
    assert [first.receive()[:3] for _ in range(2)] == [("prices/gas", b"x", 0), ("commands/stop", b"x", 1)]
    assert second.receive().properties["subscription_id"] == [7]
    assert node.api("POST", "definitions/%2F?dry_run=true", export)["same"] == 8
    first.unsubscribe("prices/+")
    assert {it["routing_key"] for it in node.api("GET", f"queues/%2F/{high}/bindings")} == {high, "commands.#"}
