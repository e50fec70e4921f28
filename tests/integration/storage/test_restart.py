"""What messages tell of the time before an orderly restart."""


def test_only_what_was_delivered_before_counts_as_redelivered(start_daemon, connect):
    daemon = start_daemon()
    connection = connect(daemon.address)
    channel = connection.channel()
    channel.queue("q", durable=True)
    for body in "abc":
        channel.publish("", "q", body, delivery_mode=2)
    assert channel.get_soon("q", no_ack=False).body == b"a"
    connection.close()
    daemon.process.terminate()
    assert daemon.process.wait(20) == 0
    daemon.start()
    messages = connect(daemon.address).channel().empty("q")
    assert [(m.body, m.redelivered) for m in messages] == [(b"a", True), (b"b", False), (b"c", False)]
