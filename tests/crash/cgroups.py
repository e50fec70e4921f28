"""Memory cgroups of version 1 or 2 for a test, as close as possible to the one that the test itself runs in."""
import os
from contextlib import contextmanager
from pathlib import Path

from disks import NotPossible


def find_parent(memberships, mount):
    """Returns the group whose children can have a memory limit, and the name of the file that sets it.

    `memberships` is the text of /proc/self/cgroup.
    """
    own = {controller: Path(path.lstrip("/"))
           for _, controllers, path in (line.split(":", 2) for line in memberships.splitlines())
           for controller in controllers.split(",")}
    if "memory" in own:
        return mount / "memory" / own["memory"], "memory.limit_in_bytes"
    # In version 2, a group that has processes cannot pass a controller on to its children, unless it is the root.
    for group in [own[""], *own[""].parents] if "" in own else []:
        controllers = mount / group / "cgroup.subtree_control"
        if controllers.exists() and "memory" in controllers.read_text().split():
            return mount / group, "memory.max"
    raise NotPossible("no cgroup offers the memory controller to its children")


@contextmanager
def memory_group(limit):
    """Yields a command prefix that runs a program in a group whose parent has that limit, in bytes."""
    parent, limit_file = find_parent(Path("/proc/self/cgroup").read_text(), Path("/sys/fs/cgroup"))
    outer = parent / f"leveret-test-{os.getpid()}"
    inner = outer / "inner"
    try:
        outer.mkdir()
    except OSError as error:
        raise NotPossible(f"no cgroup can be made: {error}") from None
    try:
        (outer / limit_file).write_text(str(limit))
        inner.mkdir()
        yield ["sh", "-c", 'echo $$ >"$0" && exec "$@"', str(inner / "cgroup.procs")]
    finally:
        if inner.exists():
            inner.rmdir()
        outer.rmdir()
