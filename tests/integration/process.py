"""Daemons that are started otherwise than daemon.Daemon does: the test reads their standard output."""
import re
import subprocess
from contextlib import contextmanager

from daemon import binary, check_balance, environment, loops

TIMEOUT = 60


def addresses(log):
    """Where the broker listens, in the order of its log: [(host, port)]."""
    return [(host, int(port)) for host, port in re.findall(r"listening on \[?([^\]\n]+?)\]?:(\d+)\n", log)]


class Process:
    """A broker with a data directory of its own; `before` is a command that becomes it."""

    def __init__(self, directory, *options, before=()):
        command = [*before, str(binary()), "--loops", loops(), "--data-dir", str(directory / "data"), *options]
        self.process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                                        stderr=subprocess.STDOUT, env=environment())
        self.lines = []

    def wait_line(self, text):
        """Read standard output up to a line with that text, and return it."""
        for line in iter(self.process.stdout.readline, b""):
            self.lines.append(line.decode())
            if text in self.lines[-1]:
                return self.lines[-1]
        raise AssertionError(f"no {text!r} in the log:\n{''.join(self.lines)}")

    def wait_start(self):
        """Read up to the end of the start; returns the addresses."""
        self.wait_line("Server startup complete")
        return addresses("".join(self.lines))

    def end(self):
        """SIGTERM ends it in order."""
        self.process.terminate()
        assert self.process.wait(TIMEOUT) == 0
        if not self.process.stdout.closed:
            check_balance(self.process.stdout.read().decode(errors="replace"))


@contextmanager
def running(directory, *options, before=()):
    """A Process that is gone afterwards, whatever has happened."""
    one = Process(directory, *options, before=before)
    try:
        yield one
    finally:
        one.process.kill()
        one.process.wait()
        one.process.stdout.close()
