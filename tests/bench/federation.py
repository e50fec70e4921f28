#!/usr/bin/env python3
"""What idle federation links cost, and the rate of one link on loopback and over a round trip of 50 ms."""
import argparse
import contextlib
import os
import queue
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "integration"))

from amqp_codec import frame, header_payload, method_payload  # noqa: E402
from daemon import Daemon, binary  # noqa: E402
from federation_sites import Site  # noqa: E402
from management import eventually  # noqa: E402
from operations import cpu_of  # noqa: E402
from shovel_tools import Relay  # noqa: E402

WINDOW = 1000  # the default prefetch-count
ROUND_TRIP = 0.05


class SlowRelay(Relay):
    @staticmethod
    def _copy(source, sink):
        under_way = queue.SimpleQueue()

        def deliver():
            with contextlib.suppress(OSError):
                for due, data in iter(under_way.get, None):
                    time.sleep(max(0, due - time.monotonic()))
                    sink.sendall(data)

        sink.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        threading.Thread(target=deliver, daemon=True).start()
        with contextlib.suppress(OSError):
            while data := source.recv(1 << 20):
                under_way.put((time.monotonic() + ROUND_TRIP / 2, data))
        under_way.put(None)


def megabytes_of(daemon):
    return int(Path(f"/proc/{daemon.process.pid}/statm").read_text().split()[1]) * os.sysconf("SC_PAGE_SIZE") / 1e6


def idle_links(up, down, count):
    for number in range(count):
        down.channel.exchange(f"x{number}")
        down.channel.bind("q", f"x{number}")
    before = megabytes_of(down.daemon)
    down.follow(up, "x.+")
    eventually(lambda: time.sleep(1) or sum(it["status"] == "running" for it in down.links()) == count)
    cpu = cpu_of(down.daemon)
    time.sleep(10)
    print(f"{count} idle links: {megabytes_of(down.daemon) - before:.1f} MB, "
          f"{(cpu_of(down.daemon) - cpu) * 10:.2f} % of a core")


def publish(site, count, mode):
    """Returns the rate of a publisher of prepared frames that has the same window as a link."""
    channel, step = site.connect(), WINDOW // 4
    batch = step * (frame(1, channel.number, method_payload("basic.publish", exchange="x", routing_key="k"))
                    + frame(2, channel.number, header_payload(100, {"delivery_mode": mode}))
                    + frame(3, channel.number, bytes(100)))
    sent, confirmed, began = 0, 0, time.monotonic()
    while confirmed < count:
        while sent < min(count, confirmed + WINDOW):
            channel.connection.send(batch)
            sent += step
        confirmed = max(confirmed, channel.wait("basic.ack", timeout=60).delivery_tag)
    return count / (time.monotonic() - began)


def backlog_rate(up, down, count, mode, address=None):
    down.follow(up, uri=up.uri(address) + "?heartbeat=0").await_links()
    down.daemon.process.send_signal(signal.SIGSTOP)
    try:
        publish(up, count, mode)
    finally:
        down.daemon.process.send_signal(signal.SIGCONT)
    began = time.monotonic()
    eventually(lambda: down.channel.ready("q") >= count)
    return count / (time.monotonic() - began)


def exchange_rate(up, down, count, mode):
    direct = publish(down, count, mode)
    down.channel.call("queue.purge", queue="q")
    link = backlog_rate(up, down, count, mode)
    print(f"exchange link, delivery_mode {mode}: {link:,.0f}/s, {link / direct:.0%} of a publisher's {direct:,.0f}/s")


def delayed_rate(up, down, count):
    with SlowRelay(up.daemon.address) as relay:
        link = backlog_rate(up, down, count, 1, relay.address)
    print(f"exchange link over 50 ms: {link:,.0f}/s, {link * ROUND_TRIP / WINDOW:.0%} of what its window allows")


def queue_rate(up, down, count):
    def run(mode, site):
        began = time.monotonic()
        subprocess.run([binary().with_name("leveret-bench"), mode, "--port", str(site.daemon.address[1]),
                        "--vhost", site.vhost, "--queue", "q", "--messages", str(count),
                        *(["--confirms", str(WINDOW)] if mode == "fill" else [])], check=True, stdout=subprocess.PIPE)
        return count / (time.monotonic() - began)

    direct = run("fill", up)
    down.follow(up, "q").await_links()
    link = run("drain", down)
    print(f"queue link to a consumer, persistent: {link:,.0f}/s, {link / direct:.0%} of a publisher's {direct:,.0f}/s")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--links", type=int, default=1000)
    parser.add_argument("--messages", type=int, default=500_000)
    options = parser.parse_args()
    os.environ.update(LEVERET_MANAGEMENT_PORT="0", LEVERET_METRICS_PORT="0")
    count = options.messages
    for measure, *arguments in ((idle_links, options.links), (exchange_rate, count, 1), (exchange_rate, count, 2),
                                (delayed_rate, min(count, 100_000)), (queue_rate, count)):
        with contextlib.ExitStack() as stack:
            sites = []
            for keys in ((), ("k",)):
                daemon = Daemon(stack.enter_context(tempfile.TemporaryDirectory(prefix="leveret-federation.")), "")
                stack.callback(daemon.start().stop)
                sites.append(Site(daemon, *keys))
            measure(*sites, *arguments)


if __name__ == "__main__":
    main()
