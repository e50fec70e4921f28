"""What clients keep in the broker's memory has bounds for all of them together."""
import socket
from concurrent.futures import ThreadPoolExecutor

import pytest
from all_protocols import configuration, start_node  # noqa: F401
from amqp_codec import FRAME_BODY, FRAME_HEADER, frame, header_payload
from management import eventually
from mqtt_wire import PUBREC
from stomp_wire import encode

# ruff: noqa: F811

MEBIBYTE = b"x" * 2**20
REPLY_TO = "amq.rabbitmq.reply-to"


@pytest.fixture
def node(start_node):
    """Transactions may take 80 MiB, and unread replies 20 MiB."""
    return start_node(limits={"memory_watermark": "160MiB"})


def fill_transaction(client, mebibytes):
    client.call("BEGIN", transaction="t")
    for _ in range(mebibytes):
        client.publish("/topic/t", MEBIBYTE, transaction="t")
    return client


@pytest.mark.memory
def test_the_transactions_of_all_protocols_share_one_budget(node):
    first = fill_transaction(node.stomp(), 30)
    channel = node.amqp()
    channel.call("tx.select")
    for _ in range(50):
        channel.publish("amq.topic", "t", MEBIBYTE)
    assert "all clients" in channel.closed_with(406, method="basic.publish").reply_text

    for _ in range(49):
        first.publish("/topic/t", MEBIBYTE, transaction="t")
    small = [node.stomp().call("BEGIN", transaction="t").publish("/topic/t", b"x" * 200_000, transaction="t")
             for _ in range(10)]
    for client in [first, *small]:
        client.call("COMMIT", transaction="t")
    fill_transaction(first, 79).call("DISCONNECT")
    fill_transaction(node.stomp(), 2).call("COMMIT", transaction="t")


@pytest.mark.memory
def test_a_stomp_commit_is_charged_for_its_fan_out_before_it_has_an_effect(node):
    channel = node.amqp()
    for number in range(200):
        channel.bind(channel.queue(f"q{number}"), "amq.topic", "#")
    client = node.stomp().call("BEGIN", transaction="t")
    client.socket.sendall(encode("SEND", b"x", destination="/topic/t", transaction="t") * 4000)
    assert client.refused("COMMIT", transaction="t") == "precondition_failed"
    assert channel.ready("q0") == 0


@pytest.mark.memory
def test_an_open_transaction_is_rolled_back_to_end_an_alarm(node):
    client = fill_transaction(node.stomp(), 70)
    node.daemon.reload(configuration(limits={"memory_watermark": "70MiB"}), "memory alarm")
    assert b"rolled back" in client.error().body
    node.daemon.wait_log("memory alarm cleared")


@pytest.mark.memory
def test_clients_that_stop_in_the_middle_of_a_message_are_closed_to_end_an_alarm(node):
    for channel in [node.amqp() for _ in range(8)]:
        channel.send("basic.publish", exchange="", routing_key="q")
        channel.connection.send(frame(FRAME_HEADER, 1, header_payload(12 * 2**20)))
        channel.connection.send(frame(FRAME_BODY, 1, MEBIBYTE[:2**16]) * 160)
    node.daemon.reload(configuration(limits={"memory_watermark": "70MiB"}), "memory alarm")
    node.daemon.wait_log("memory alarm cleared")
    node.daemon.wait_log("stopped in the middle of a message")


def request_replies(node):
    """Returns a requester, and a function that sends it so many MiB in replies of 64 KiB."""
    requester, server = node.amqp(), node.amqp()
    requester.connection.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 256 * 1024)
    requester.consume(REPLY_TO, no_ack=True)
    requester.publish("", server.queue("rpc"), reply_to=REPLY_TO)
    address = server.get_soon("rpc").properties["reply_to"]
    server.call("confirm.select")

    def reply(count):
        for _ in range(count * 16):
            server.publish("", address, MEBIBYTE[:2**16])
            server.wait("basic.ack", timeout=60)

    return requester, reply


@pytest.mark.memory
def test_unread_replies_close_their_client_but_no_slow_consumer(node):
    slow = node.stomp().subscribe("/queue/work")
    publisher = node.amqp()
    for _ in range(20):
        publisher.publish("", "work", MEBIBYTE)
    requester, reply = request_replies(node)
    reply(170)
    assert node.daemon.wait_log("had stopped reading").count("closed to free memory") == 1
    assert "memory alarm" not in node.daemon.output()
    requester.connection.wait_end(timeout=60)
    assert len(slow.bodies(20)) == 20


@pytest.mark.memory
def test_a_requester_that_reads_late_gets_all_replies(node):
    requester, reply = request_replies(node)
    with ThreadPoolExecutor() as pool:
        replying = pool.submit(reply, 40)
        eventually(lambda: any(one["send_pend"] >= 20 * 2**20 for one in node.api("GET", "connections")))
        requester.deliveries(40 * 16, timeout=60)
        replying.result()


@pytest.mark.memory
def test_unreleased_qos2_messages_take_no_memory_and_resume_beside_a_large_holder(node):
    device = node.mqtt("camera", keep=True, version=4)
    for _ in range(170):
        device.expect_ack(PUBREC, device.send_publish("pictures", MEBIBYTE, qos=2))
    for packet_id in [device.send_publish("notes", b"x" * 800, qos=2) for _ in range(400)]:
        device.expect_ack(PUBREC, packet_id)
    device.close()
    hoarder = node.stomp().subscribe("/queue/hoard", ack="client")
    for _ in range(170):
        hoarder.publish("/queue/hoard", MEBIBYTE)
    device = node.mqtt("camera", keep=True)
    assert [device.release(packet_id) for packet_id in (1, 170, 570, 571)] == [0, 0, 0, 0x92]


def test_a_large_qos2_message_is_published_once_across_a_kill(start_node):
    node = start_node()
    node.mqtt("reader", keep=True).subscribe("t").disconnect()
    device = node.mqtt("camera", keep=True)
    device.expect_ack(PUBREC, device.send_publish("t", b"x" * 5000, qos=2, packet_id=7))
    node.api.kill_and_start()
    device = node.mqtt("camera", keep=True)
    device.publish("t", b"x" * 5000, qos=2, packet_id=7, dup=True)
    device.publish("t", b"y" * 6000, qos=2, packet_id=7)
    reader = node.mqtt("reader", keep=True)
    assert [len(reader.receive().payload) for _ in range(2)] == [5000, 6000]
    assert node.mqtt("camera", keep=True).release(7) == 0x92
