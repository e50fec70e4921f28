#!/usr/bin/env python3
"""What TLS costs the daemon, and what lists, scrapes and idle HTTP clients do to messages beside 10,000 queues."""
import http.client
import json
import os
import resource
import socket
import ssl
import struct
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from statistics import median

ROOT = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests/integration"))

import amqp_wire  # noqa: E402
from daemon import Daemon, binary  # noqa: E402
from management import Api, address_of  # noqa: E402

CONFIG = """listeners: [0, {address: 127.0.0.1, port: 0, tls: true}]
tls: {certificate: server.pem, key: server.key, cipher_suites: TLS_AES_256_GCM_SHA384}"""


def cpu_of(daemon):
    return time.clock_gettime(~daemon.process.pid << 3 | 2)


def transfer_cost(daemon, secure, size=100_000):
    """Processor seconds for a gigabyte that comes in and goes out."""
    connection = amqp_wire.Connection(address_of(daemon, "with TLS on ") if secure else daemon.address)
    if secure:
        context = ssl.create_default_context(cafile=daemon.directory / "ca.pem")
        connection.socket = context.wrap_socket(connection.socket, server_hostname="localhost")
    channel = connection.handshake().channel()
    channel.consume(channel.queue("q"), no_ack=True)
    frames = ((1, b"\0\x3c\0\x28\0\0\0\x01q\0"), (2, struct.pack(">HHQH", 60, 0, size, 0)), (3, bytes(size)))
    batch = b"".join(struct.pack(">BHI", kind, 1, len(it)) + it + b"\xce" for kind, it in frames) * 10
    room, owed, before = bytearray(1 << 20), 0, cpu_of(daemon)
    for _ in range(10**8 // size):
        connection.socket.sendall(batch)
        owed += len(batch)
        while owed > 0:
            owed -= connection.socket.recv_into(room)
    connection.drop()
    return cpu_of(daemon) - before


def cipher_cost():
    speed = subprocess.check_output("openssl speed -mr -seconds 1 -bytes 16384 -evp aes-256-gcm".split(), text=True,
                                    stderr=subprocess.DEVNULL)
    return 2e9 / float(speed.split(":")[-1])


def beside_messages(api, title, address=None):
    """Asks for the path `title` twice a second while 1,000 messages a second flow."""
    command = [binary().with_name("leveret-bench"), "latency", "--port", str(api.daemon.address[1]), "--json"]
    times = []
    with subprocess.Popen(command, stdout=subprocess.PIPE) as bench:
        while address and bench.poll() is None:
            connection, begin = http.client.HTTPConnection(*address), time.monotonic()
            connection.request("GET", title, headers=api.headers)
            connection.getresponse().read()
            times.append(time.monotonic() - begin)
            time.sleep(0.5)
        latency = {key: value for key, value in json.load(bench.stdout).items() if key.startswith("latency")}
    print(title, f"{median(times) * 1000:.0f} ms" if times else "", latency, flush=True)


def measure(daemon):
    runs = [(transfer_cost(daemon, False), transfer_cost(daemon, True), cipher_cost()) for _ in range(5)]
    plain, secure, cipher = map(median, zip(*runs, strict=True))
    print(f"s a GB: plain {plain:.2f}, TLS {secure:.2f}, cipher {cipher:.2f}: {(secure - plain) / cipher:.2f} times")
    api = Api(daemon)
    api("POST", "definitions/%2F", {"queues": [{"name": f"queue.{n}"} for n in range(10_000)]})
    before = cpu_of(daemon)
    time.sleep(10)
    print(f"idle with 10,000 queues: {(cpu_of(daemon) - before) * 10:.2f} % of a core")
    beside_messages(api, "nothing")
    for path in ("queues", "queues?page=1&explain=true&sort=attention", "attention", "map/%2F"):
        beside_messages(api, "/api/" + path, address_of(daemon))
    for path in ("/metrics", "/metrics/per-object"):
        beside_messages(api, path, address_of(daemon, "metrics on http://"))
    idle = [socket.create_connection(address_of(daemon)) for _ in range(10_000)]
    idle[-1].sendall(b"GET /dygraph.js HTTP/1.1\r\nHost: x\r\n\r\n" * 200)
    beside_messages(api, "10,000 idle HTTP clients, and one that does not read")


def main():
    os.environ.update(LEVERET_MANAGEMENT_PORT="0", LEVERET_METRICS_PORT="0")
    resource.setrlimit(resource.RLIMIT_NOFILE, resource.getrlimit(resource.RLIMIT_NOFILE)[1:] * 2)
    with tempfile.TemporaryDirectory(prefix="leveret-operations.") as folder:
        subprocess.run([ROOT / "server/tools/test-certificates.sh", folder], check=True)
        daemon = Daemon(folder, CONFIG).start()
        try:
            measure(daemon)
        finally:
            daemon.stop()


if __name__ == "__main__":
    main()
