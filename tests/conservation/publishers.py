"""Publishers for each protocol. Each sends a batch on a new connection, and returns the confirmed messages."""
from amqp10_wire import ACCEPTED, exchange_address, section, symbol_keys
from mqtt_wire import PUBACK
from proton import ubyte, uint


def send(channel, exchange, message, extra_headers):
    channel.publish(exchange, message.key, message.body(), headers=message.headers() | extra_headers(message),
                    delivery_mode=2 if message.persistent else 1, priority=message.priority,
                    expiration=None if message.ttl_ms is None else str(message.ttl_ms))


def with_confirms(broker, exchange, messages, extra_headers=lambda message: {}, leave_pending=0):
    """Returns as soon as no more than `leave_pending` messages are without an answer."""
    channel = broker.amqp()
    channel.call("confirm.select")
    for message in messages:
        send(channel, exchange, message, extra_headers)
    pending, confirmed = dict(enumerate(messages, 1)), []
    while len(pending) > leave_pending:
        answer = channel.wait("basic.ack", "basic.nack")
        tags = [tag for tag in pending if tag <= answer.delivery_tag] if answer.multiple else [answer.delivery_tag]
        answered = [pending.pop(tag) for tag in tags]
        if answer.name == "basic.ack":
            confirmed += answered
    if not pending:
        channel.connection.close()
    return confirmed


def in_transaction(broker, exchange, messages, extra_headers):
    channel = broker.amqp()
    channel.call("tx.select")
    send(channel, exchange, messages[0], extra_headers)
    channel.call("tx.rollback")
    for message in messages:
        send(channel, exchange, message, extra_headers)
    channel.call("tx.commit")
    channel.connection.close()
    return messages


def with_amqp10(broker, exchange, messages, extra_headers):
    with broker.amqp10() as client:
        links = {key: client.sender(exchange_address(exchange, key)) for key in sorted({it.key for it in messages})}
        sent = {}
        for message in messages:
            header = [message.persistent, ubyte(message.priority)]
            header += [] if message.ttl_ms is None else [uint(message.ttl_ms)]
            head = section("header", header) + section("message_annotations", symbol_keys(extra_headers(message)))
            sent[message] = links[message.key].post(raw=head + message.bare_sections())
        return [message for message, delivery in sent.items() if delivery.outcome() == ACCEPTED]


def with_stomp(broker, exchange, messages, transaction):
    """`transaction` is a name or None."""
    client = broker.stomp()
    if transaction:
        client.send("BEGIN", transaction=transaction)
    for message in messages:
        client.send("SEND", message.body(), destination=f"/exchange/{exchange}/{message.key}", receipt=message.id,
                    persistent=str(message.persistent).lower(), priority=message.priority, expiration=message.ttl_ms,
                    transaction=transaction, **message.headers())
    for message in messages:
        assert client.expect("RECEIPT")["receipt-id"] == str(message.id), f"order: no receipt for {message}"
    if transaction:
        client.call("COMMIT", transaction=transaction)
    client.call("DISCONNECT").close()
    return messages


def with_mqtt(broker, messages):
    """Publishes to amq.topic with QoS 1."""
    client = broker.mqtt()
    packets = {client.send_publish(message.key, message.body(), user=message.headers().items()): message
               for message in messages}
    confirmed = [message for packet_id, message in packets.items() if client.expect_ack(PUBACK, packet_id) < 0x80]
    client.disconnect()
    return confirmed
