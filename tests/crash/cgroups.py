"""Memory cgroups of version 1 for a test, beneath the one that the test itself runs in."""
import os
from contextlib import contextmanager
from pathlib import Path

from disks import NotPossible


@contextmanager
def memory_group(limit):
    """Yields a command prefix that runs a program in a group whose parent has that limit, in bytes."""
    own = [line.split(":", 2)[2] for line in Path("/proc/self/cgroup").read_text().splitlines() if ":memory:" in line]
    if not own:
        raise NotPossible("there is no memory controller of cgroup version 1")
    outer = Path("/sys/fs/cgroup/memory" + own[0]) / f"leveret-test-{os.getpid()}"
    inner = outer / "inner"
    try:
        outer.mkdir()
    except OSError as error:
        raise NotPossible(f"no cgroup can be made: {error}") from None
    try:
        (outer / "memory.limit_in_bytes").write_text(str(limit))
        inner.mkdir()
        yield ["sh", "-c", 'echo $$ >"$0" && exec "$@"', str(inner / "cgroup.procs")]
    finally:
        if inner.exists():
            inner.rmdir()
        outer.rmdir()
