"""A new leader knows the stored keys of a deduplicating exchange."""
from nodes import PATIENCE, await_service, body_of, connect, read

COUNT = 200


def send_all(channel, numbers, confirms):
    """Returns when at least `confirms` of the messages are confirmed."""
    channel.call("confirm.select")
    for number in numbers:
        channel.publish("once", "", body_of(number, 100), delivery_mode=2, headers={"x-deduplication-header": number})
    confirmed = set()
    while len(confirmed) < confirms:
        answer = channel.wait("basic.ack", "basic.nack", timeout=PATIENCE)
        assert answer.name == "basic.ack"
        confirmed |= set(range(1, answer.delivery_tag + 1)) if answer.multiple else {answer.delivery_tag}


def test_a_publisher_resends_everything_to_the_next_leader(cluster):
    leader, survivors = cluster.leader(), cluster.followers()
    connection = connect(leader.address)
    channel = connection.channel()
    channel.exchange("once", "x-message-deduplication", durable=True,
                     arguments={"x-cache-size": COUNT, "x-cache-persistence": "disk"})
    channel.bind(channel.queue("q", durable=True), "once")
    send_all(channel, range(10), 10)
    assert channel.call("queue.purge", queue="q").message_count == 10
    send_all(connection.channel(), range(10, COUNT - 10), 1)
    leader.kill()
    await_service(survivors)
    send_all(connect(survivors[0].address).channel(), range(COUNT), COUNT)
    assert sorted(read(survivors[0], "q")) == list(range(10, COUNT))
