"""The log says when earlier releases can no longer open the data."""
RAISED = "the store format is raised"


def test_a_raised_format_is_logged_once(start_daemon, connect):
    daemon = start_daemon()
    channel = connect(daemon.address).channel()
    channel.queue("flags", durable=True)
    assert RAISED not in daemon.output()
    channel.bind("flags", "amq.topic", "#", arguments={"x-rule": "flags & 0x10 = 16"})
    daemon.wait_log(RAISED + " to 5; releases earlier than 0.5.0 can no longer open this data")
    daemon.stop()
    daemon.start().stop()
    assert daemon.output().count(RAISED) == 1
