"""A broker for scale.py, with what it takes to fill and to measure it."""
import json
import re
import sys
import tempfile
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager, suppress
from itertools import islice
from pathlib import Path
from typing import Any

sys.path[:0] = [str(Path(__file__).resolve().parents[1] / folder) for folder in ("crash", "integration")]

from amqp_codec import frame, header_payload  # noqa: E402
from bulk import CHANNEL, BulkConnection, Publish  # noqa: E402
from daemon import Daemon  # noqa: E402
from management import Api  # noqa: E402

Table = dict[str, Any]


def publish_frames(exchange: str, key: str = "", body: bytes = b".", **properties: Any) -> bytes:
    header = frame(2, CHANNEL, header_payload(len(body), properties))
    return Publish(exchange, key).method + header + frame(3, CHANNEL, body)


class Client(BulkConnection):
    def __init__(self, address: tuple[str, int]) -> None:
        super().__init__(address, timeout=300)
        self.call("confirm.select")
        self.sent = self.last_confirm = self.deliveries = 0

    def wait_until(self, condition: Callable[[], bool]) -> None:
        while not condition():
            for event in self.events(self.timeout) or sys.exit("The broker has stopped answering."):
                if event[0] == "nack":
                    sys.exit("The broker has refused a message.")
                if event[0] == "ack":
                    self.last_confirm = max(self.last_confirm, event[1])
                self.deliveries += event[0] == "deliver"

    def publish(self, messages: Iterable[bytes]) -> None:
        rest = iter(messages)
        while batch := list(islice(rest, 250)):
            self.send(b"".join(batch))
            self.sent += len(batch)
            self.wait_until(lambda: self.last_confirm == self.sent)

    def round_trip(self, messages: list[bytes]) -> None:
        """Publishes, and waits until this client's consumers have got everything."""
        self.publish(messages)
        self.wait_until(lambda: self.deliveries == self.sent)


class Rig:
    def __init__(self, daemon: Daemon) -> None:
        self.daemon, self.api = daemon, Api(daemon)

    def client(self) -> Client:
        return Client(self.daemon.address)

    def load(self, section: str, items: Iterable[Table]) -> None:
        """Imports one section of a definitions file, in parts that fit into a request."""
        rest = iter(items)
        while part := list(islice(rest, 10_000)):
            self.api("POST", "definitions", {section: part})

    def add_queues(self, count: int) -> list[str]:
        names = [f"queue-{n}" for n in range(count)]
        self.load("queues", ({"vhost": "/", "name": name, "durable": True} for name in names))
        return names

    def process_file(self, name: str) -> Path:
        return Path("/proc", str(self.daemon.process.pid), name)

    def thread_us(self, prefix: str = "") -> dict[str, float]:
        """The CPU time of each thread whose name has the prefix, by thread id."""
        times = {}
        for thread in self.process_file("task").iterdir():
            with suppress(OSError):  # A worker may have ended.
                if (thread / "comm").read_text().startswith(prefix):
                    times[thread.name] = int((thread / "schedstat").read_text().split()[0]) / 1000
        return times

    def cpu_us(self, action: Callable[[], object], prefix: str = "") -> list[float]:
        """What each thread spends during the action."""
        start = self.thread_us(prefix)
        action()
        return [end - start.get(thread, 0) for thread, end in self.thread_us(prefix).items()]

    def us_each(self, repeat: Callable[[int], object]) -> float:
        """The lowest CPU time per operation of several calls of repeat(count). Costly operations get small counts."""
        count = 5
        while sum(self.cpu_us(lambda count=count: repeat(count))) < 10_000 and count < 5000:
            count *= 4
        return min(sum(self.cpu_us(lambda: repeat(count))) for _ in range(5)) / count

    def memory_mib(self, line: str = "VmRSS") -> float:
        return int(re.findall(line + r":\s*(\d+)", self.process_file("status").read_text())[0]) / 1024

    def page_files_mib(self) -> float:
        total = 0
        for path in self.daemon.data.rglob("segment*"):
            with suppress(FileNotFoundError):
                total += path.stat().st_blocks
        return total / 2048


@contextmanager
def fresh_broker(loops: int = 4, **limits: str) -> Iterator[Rig]:
    config = {"loops": loops, "limits": limits, "management": {"port": 0, "timeout": "2m"}}
    with tempfile.TemporaryDirectory(prefix="leveret-growth.") as directory:
        daemon = Daemon(directory, json.dumps(config)).start()
        try:
            yield Rig(daemon)
        finally:
            daemon.process.kill()
            daemon.process.wait()
