"""What a process uses during a measurement. Unlike the times, the counts change little on a busy machine."""
import os
import re
import subprocess
import sys
import threading
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

system_calls: dict[int, int] = {}  # by process id, while counting_system_calls() runs


def read_field(file: Path, name: str) -> int:
    return int(file.read_text().partition(f"\n{name}:")[2].split()[0])


def read_cpu_seconds(folder: Path) -> tuple[str, float]:
    """Returns the name of the process or thread too."""
    name, user, system = re.findall(r"^\d+ \((.*)\)(?: \S+){11} (\d+) (\d+)", (folder / "stat").read_text())[0]
    return name, (int(user) + int(system)) / os.sysconf("SC_CLK_TCK")


def peak_memory_mib(pid: int) -> float:
    return read_field(Path(f"/proc/{pid}/status"), "VmHWM") / 1024


@contextmanager
def counting_system_calls(pid: int) -> Iterator[None]:
    """Needs perf and root. The count is up to 20 ms old."""
    command = f"perf stat --interval-print 20 --field-separator , --event raw_syscalls:sys_enter --pid {pid}"
    with subprocess.Popen(command.split(), stderr=subprocess.PIPE, text=True) as perf:
        lines = perf.stderr
        assert lines
        if ",raw_syscalls:sys_enter," not in (first := lines.readline()):
            perf.kill()
            sys.exit(f"perf cannot count system calls:\n{first}{lines.read()}")

        def add_up() -> None:
            for line in lines:
                system_calls[pid] += sum(map(int, re.findall(r"^[^,]*,(\d+),", line)))

        system_calls[pid] = 0
        reader = threading.Thread(target=add_up)
        reader.start()
        try:
            yield
        finally:
            perf.kill()
            reader.join()


class Usage:
    """The totals of a process so far."""

    def __init__(self, pid: int) -> None:
        process = Path(f"/proc/{pid}")
        self.cpu_seconds = read_cpu_seconds(process)[1]
        self.system_calls = system_calls.get(pid)
        self.written_bytes = read_field(process / "io", "wchar") if os.access(process / "io", os.R_OK) else None
        self.thread_ms: Counter[str] = Counter()  # by thread name
        self.sleeps: Counter[str] = Counter()  # by thread id
        for task in (process / "task").iterdir():
            try:
                name, seconds = read_cpu_seconds(task)
                self.sleeps[task.name] = read_field(task / "status", "voluntary_ctxt_switches")
            except OSError:  # The thread has just ended.
                continue
            self.thread_ms[name] += round(seconds * 1000)


def describe(messages: float, seconds: float, before: Usage, after: Usage) -> str:
    threads = after.thread_ms - before.thread_ms
    shares = [(name, used / threads.total()) for name, used in threads.most_common()]
    counts = [f"{(after.sleeps - before.sleeps).total() / messages:.3g} sleeps"]
    if after.system_calls is not None and before.system_calls is not None:
        counts.append(f"{(after.system_calls - before.system_calls) / messages:.3g} system calls")
    if after.written_bytes is not None and before.written_bytes is not None:
        counts.append(f"{(after.written_bytes - before.written_bytes) / messages:,.0f} bytes written")
    cpu_us = (after.cpu_seconds - before.cpu_seconds) * 1e6 / messages
    return (f"{messages / seconds:9,.0f}/s {cpu_us:8.2f} CPU s/million  "
            + ", ".join(f"{name} {share:.0%}" for name, share in shares if share >= 0.01)
            + f"; each {', '.join(counts)}")
