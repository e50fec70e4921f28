"""Confirms that share a sync, and backlogs that go to the disk early."""
import signal
import time

import pytest
from limit_tools import keep, peak_mib, publish_many


def test_publishers_that_pause_are_confirmed_without_further_traffic(start_daemon, connect):
    daemon = start_daemon()
    channels = [connect(daemon.address).channel() for _ in range(10)]
    queue = keep(channels[0], "services")
    for channel in channels:
        channel.call("confirm.select")
    for tag in range(1, 11):
        time.sleep(0.02)
        for channel in channels:
            channel.publish("", queue, b"m", delivery_mode=2)
        assert [channel.wait("basic.ack").delivery_tag for channel in channels] == [tag] * 10
    daemon.process.send_signal(signal.SIGKILL)
    daemon.process.wait()
    assert connect(daemon.start().address).channel().ready(queue) == 100


@pytest.mark.memory
def test_a_backlog_without_consumers_takes_little_memory_by_default(start_daemon, connect):
    daemon = start_daemon()
    channel = connect(daemon.address).channel()
    queue = keep(channel, "backlog")
    before = peak_mib(daemon)
    publish_many(channel, "", queue, b"x" * 1000, 100000)
    assert channel.ready(queue) == 100000
    assert peak_mib(daemon) - before < 45
    assert channel.get(queue).body == b"x" * 1000
