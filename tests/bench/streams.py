#!/usr/bin/env python3
"""tests/bench/streams.py [MESSAGES]: a stream of so many messages of 16 B (10 million), and one of 1 KiB messages."""
import json
import os
import random
import re
import subprocess
import sys
import tempfile
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "integration"))

import amqp_wire  # noqa: E402
from daemon import Daemon, binary  # noqa: E402


def figure(daemon, file, name):
    return int(re.search(rf"^{name}:\s*(\d+)", Path(f"/proc/{daemon.process.pid}/{file}").read_text(), re.M)[1])


def bench(daemon, words):
    command = f"{words} --json --port {daemon.address[1]} --pid {daemon.process.pid}".split()
    return subprocess.Popen([binary().with_name("leveret-bench"), *command], stdout=subprocess.PIPE)


def show(daemon, words):
    result = json.loads(bench(daemon, words).communicate()[0])
    rates = {key: value for key, value in result.items() if "per_" in key or key == "error"}
    print(f"{words}: {rates}, {figure(daemon, 'status', 'VmHWM') >> 10} MiB at most", flush=True)


def restart_cold(daemon):
    """Kills the daemon, and has the kernel forget the streams' files."""
    daemon.process.kill()
    daemon.process.wait()
    for path in daemon.data.glob("stream-*"):
        with path.open() as file:
            os.fsync(file)
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
    begin = time.monotonic()
    daemon.start()
    return time.monotonic() - begin


def start_time(connection, offset):
    channel = connection.channel()
    channel.call("basic.qos", prefetch_count=1)
    begin = time.monotonic()
    channel.consume("small", arguments={"x-stream-offset": offset})
    assert channel.delivery().properties["headers"]["x-stream-offset"] == offset
    return (time.monotonic() - begin) * 1000


def measure(daemon, count):
    for part in (count // 10, count - count // 10):
        show(daemon, f"fill --queue small --size 16 --messages {part}")
    print(f"restart after SIGKILL: {restart_cold(daemon):.2f} s")
    connection = amqp_wire.connect(daemon.address)
    times = sorted(start_time(connection, random.randrange(count)) for _ in range(100))
    connection.close()
    print(f"first delivery at 100 offsets, cold: median {times[50]:.1f} ms, worst {times[-1]:.1f} ms")
    show(daemon, f"drain --queue small --offset 0 --messages {count // 10}")
    show(daemon, "fill --queue large --size 1024 --messages 2000000")
    show(daemon, "drain --queue large --offset 0")
    for size in (16, 1024):
        show(daemon, f"--size {size} --persistent --confirms 20000 --prefetch 5000 --ack multiple")
    for readers in (1, 50):
        restart_cold(daemon)
        before = [figure(daemon, "io", name) for name in ("read_bytes", "rchar")]
        for one in [bench(daemon, "drain --queue large --offset 0 --messages 200000") for _ in range(readers)]:
            one.communicate()
        disk, files = figure(daemon, "io", "read_bytes") - before[0], figure(daemon, "io", "rchar") - before[1]
        print(f"{readers} replaying: {disk >> 20} MiB from the disk, {files >> 20} MiB from files")


def main():
    os.environ.update(LEVERET_MANAGEMENT_PORT="0", LEVERET_METRICS_PORT="0")
    with tempfile.TemporaryDirectory(prefix="leveret-streams.") as folder:
        daemon = Daemon(folder, "vhosts: [{name: /, default_queue_type: stream}]\n").start()
        try:
            measure(daemon, int(sys.argv[1]) if sys.argv[1:] else 10_000_000)
        finally:
            daemon.stop()


if __name__ == "__main__":
    main()
