"""What a loop needs to read a large body does not stay in memory."""
import gzip
import json

import pytest
from all_protocols import start_node  # noqa: F401
from limit_tools import resident_mib
from management import eventually

# ruff: noqa: F811

pytestmark = [pytest.mark.better, pytest.mark.memory]
LOOPS = 8


def test_large_bodies_leave_no_buffers_behind(start_node, monkeypatch):
    # Otherwise malloc keeps freed blocks until the broker is short of memory.
    monkeypatch.setenv("MALLOC_MMAP_THRESHOLD_", "131072")
    node = start_node(loops=LOOPS, limits={"memory_watermark": "400MiB"})
    body = gzip.compress(json.dumps({"total": 1, "items": [0] * 340_000}).encode())
    channels = [node.amqp() for _ in range(LOOPS)]
    for number, channel in enumerate(channels):
        channel.bind(channel.queue(f"q{number}"), "amq.topic", str(number), {"x-rule": "body.total = 1"})
        channel.consume(f"q{number}", no_ack=True)
    before = resident_mib(node.daemon)
    for number, channel in enumerate(channels):
        channel.publish("amq.topic", str(number), body, content_encoding="gzip")
        channel.delivery()
    # Each loop has needed more than 5 MiB.
    eventually(lambda: resident_mib(node.daemon) < before + 3 * LOOPS)
