"""The daemon as the crash tests use it: data where they want it, started again and again, killed."""
import os
import re
import signal
import subprocess
import sys
import time
from pathlib import Path

from frozen import freeze
from wire import LOOPS, Daemon, connect

CONFIG = """listeners:
  - {address: 127.0.0.1, port: 0}
limits:
  disk_free_limit: %(disk_free_limit)s%(paging)s
vhosts: [{name: /}]
users: [{name: guest, password: guest, tags: [administrator]}]
permissions: [{user: guest, vhost: /, configure: ".*", write: ".*", read: ".*"}]
"""
START_LIMIT = 60
STARTED = "Server startup complete"


def end_in_order(number, _):
    """Brokers are in sessions of their own, and disks are mounted: whoever ends a test must not leave them behind."""
    signal.signal(number, signal.SIG_IGN)
    sys.exit(128 + number)


signal.signal(signal.SIGTERM, end_in_order)


class NotStarted(Exception):
    """The broker did not come up."""


class Broker(Daemon):
    """`prefix`: a command that runs the daemon, such as strace; it must end when the daemon does."""

    def __init__(self, directory, data, loops=LOOPS, prefix=(), disk_free_limit="50MB", extra="", environment=None,
                 paging_budget=None):
        directory = Path(directory)
        directory.mkdir(parents=True, exist_ok=True)
        paging = f"\n  paging_budget: {paging_budget}" if paging_budget else ""
        super().__init__(directory, CONFIG % {"disk_free_limit": disk_free_limit, "paging": paging} + extra)
        self.data = Path(data)
        self.loops = loops
        self.prefix = list(prefix)
        self.environment = {**os.environ, **(environment or {})}
        self.log_begin = 0

    def command(self):
        binary = os.environ.get("LEVERET_BINARY") or \
            str(Path(__file__).resolve().parents[2] / "build/release/server/leveret")
        return [*self.prefix, binary, "--config", str(self.config), "--port", "0", "--data-dir", str(self.data),
                "--loops", str(self.loops)]

    def launch(self):
        """Start the process without waiting for it."""
        self.log_begin = self.log.stat().st_size if self.log.exists() else 0
        with self.log.open("ab") as log:
            self.process = subprocess.Popen(self.command(), stdin=subprocess.DEVNULL, stdout=log,
                                            stderr=subprocess.STDOUT, start_new_session=True, env=self.environment)

    def start(self, timeout=START_LIMIT):
        """Start and wait until a client can log in; returns the seconds it took from exec on."""
        begin = time.monotonic()
        self.launch()
        while STARTED not in (text := self.life()):
            if self.process.poll() is not None:
                raise NotStarted(f"it ended with code {self.process.returncode}:\n{text[-3000:]}")
            if time.monotonic() - begin > timeout:
                self.kill()
                raise NotStarted(f"nothing after {timeout} s:\n{text[-3000:]}")
            time.sleep(0.002)
        port = re.search(r"listening on 127\.0\.0\.1:(\d+)", text)
        assert port, f"the log names no port:\n{text}"
        self.address = ("127.0.0.1", int(port[1]))
        connect(self.address).close()
        return time.monotonic() - begin

    def life(self):
        """The log since the last start."""
        with self.log.open("rb") as log:
            log.seek(self.log_begin)
            return log.read().decode(errors="replace")

    def pid(self):
        """The daemon's own process, also when it runs under a prefix."""
        if not self.prefix:
            return self.process.pid
        children = Path(f"/proc/{self.process.pid}/task/{self.process.pid}/children").read_text().split()
        return int(children[0]) if children else self.process.pid

    def freeze(self):
        """Let it do nothing more until it is killed."""
        if self.process.poll() is None:
            freeze(self.pid())

    def kill(self):
        """SIGKILL it with all it has started, and wait."""
        self._signal(signal.SIGKILL)
        self.process.wait()

    def kill_if_running(self):
        if self.process and self.process.poll() is None:
            self.kill()

    def end(self, timeout=30):
        """SIGTERM; returns the exit code."""
        self._signal(signal.SIGTERM)
        try:
            return self.process.wait(timeout)
        except subprocess.TimeoutExpired:
            self.kill()
            return -signal.SIGKILL

    def _signal(self, number):
        if self.process and self.process.poll() is None:
            os.killpg(self.process.pid, number)

    def memory(self):
        """Resident memory in bytes."""
        text = Path(f"/proc/{self.pid()}/status").read_text()
        return int(re.search(r"VmRSS:\s+(\d+)", text)[1]) * 1024

    def cpu(self):
        """Seconds of user and system time so far."""
        fields = Path(f"/proc/{self.pid()}/stat").read_text().rpartition(")")[2].split()
        return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")
