"""Helpers for tests of memory limits, disk limits and alarms."""
import os
import re
from pathlib import Path

from amqp_codec import FRAME_BODY, FRAME_HEADER, FRAME_METHOD, frame, header_payload, method_payload
from daemon import CONFIG


def limited(*limits):
    return CONFIG.replace("limits:\n", "limits:\n" + "".join(f"  {limit}\n" for limit in limits))


FULL = limited("disk_free_limit: 4000000TiB")


def expect_blocked(channel, reason="low on disk"):
    assert channel.connection.wait(0, "connection.blocked").reason == reason


def queue_of(channel, durable=False):
    return channel.queue(durable=durable, exclusive=False, auto_delete=False)


def resident_mib(daemon):
    with open(f"/proc/{daemon.process.pid}/statm", encoding="ascii") as statm:
        return int(statm.read().split()[1]) * os.sysconf("SC_PAGESIZE") / 2**20


def peak_mib(daemon):
    status = Path(f"/proc/{daemon.process.pid}/status").read_text(encoding="ascii")
    return int(re.search(r"VmHWM:\s+(\d+) kB", status)[1]) / 1024


def publish_many(channel, exchange, key, body, count):
    """Publish persistent messages with confirms, a thousand under way."""
    one = (frame(FRAME_METHOD, channel.number, method_payload("basic.publish", exchange=exchange, routing_key=key))
           + frame(FRAME_HEADER, channel.number, header_payload(len(body), {"delivery_mode": 2}))
           + frame(FRAME_BODY, channel.number, body))
    at_once = max(1, min(1000, 2**20 // len(one)))
    channel.call("confirm.select")
    confirmed = 0
    for sent in range(0, count, at_once):
        channel.connection.send(one * min(at_once, count - sent), timeout=60)
        while confirmed < sent:
            confirmed = channel.wait("basic.ack", timeout=60).delivery_tag
    while confirmed < count:
        confirmed = channel.wait("basic.ack", timeout=60).delivery_tag


def keep(channel, name):
    return channel.queue(name, durable=True, exclusive=False, auto_delete=False)
