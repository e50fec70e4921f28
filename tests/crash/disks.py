"""Where a broker's data lies, and ways for it to crash there."""
import ctypes
import fcntl
import os
import shutil
import struct
import subprocess
import time
from pathlib import Path

SHUTDOWN = 0x8004587D       # _IOR('X', 125, u32), of ext4 and XFS
NO_LOG_FLUSH = 2
LIBC = ctypes.CDLL(None, use_errno=True)
MAKE = {"ext4": ["mkfs.ext4", "-q", "-F", "-E", "lazy_itable_init=0"], "xfs": ["mkfs.xfs", "-q", "-f"],
        "btrfs": ["mkfs.btrfs", "-q", "-f"]}


class NotPossible(Exception):
    """This machine, or this user, cannot do it."""


def run(*command):
    done = subprocess.run(command, capture_output=True, text=True)
    if done.returncode != 0:
        raise NotPossible(f"{' '.join(command)}: {done.stderr.strip() or done.stdout.strip()}")


def need(*programs):
    if os.geteuid() != 0:
        raise NotPossible("needs root")
    for program in programs:
        if not shutil.which(program):
            raise NotPossible(f"needs {program}")


class PlainDisk:
    """A folder. A crash is a SIGKILL."""

    def __init__(self, directory):
        self.folder = Path(directory) / "disk"
        self.folder.mkdir(parents=True, exist_ok=True)
        self.data = self.folder / "data"

    def settle(self):
        """Before a load: nothing to do, a killed process loses nothing it wrote."""

    def crash(self, broker):
        """Returns when the power was cut; None when only the process died."""
        broker.kill()

    def clear(self):
        shutil.rmtree(self.data, ignore_errors=True)

    def close(self):
        self.clear()


class Mount:
    """A file system that is made for a test and unmounted at its end."""

    def __init__(self, folder):
        self.folder = Path(folder)
        self.folder.mkdir(parents=True, exist_ok=True)
        self.data = self.folder / "data"
        self.mounted = False

    def mount(self, *options):
        run("mount", *options, str(self.folder))
        self.mounted = True

    def unmount(self):
        if not self.mounted:
            return
        for _ in range(100):
            if subprocess.run(["umount", str(self.folder)], capture_output=True).returncode == 0:
                break
            time.sleep(0.05)
        else:
            run("umount", "-l", str(self.folder))
        self.mounted = False

    def clear(self):
        shutil.rmtree(self.data, ignore_errors=True)

    def settle(self):
        """All that is written until now is on the disk."""
        handle = os.open(self.folder, os.O_RDONLY | os.O_DIRECTORY)
        try:
            if LIBC.syncfs(handle) != 0:
                raise OSError(ctypes.get_errno(), "syncfs")
        finally:
            os.close(handle)

    def free(self):
        status = os.statvfs(self.folder)
        return status.f_bavail * status.f_frsize

    def close(self):
        self.unmount()


class Tmpfs(Mount):
    def __init__(self, directory, *options):
        need("mount", "umount")
        super().__init__(Path(directory) / "tmpfs")
        self.mount("-t", "tmpfs", "-o", ",".join(options), "tmpfs")

    def crash(self, broker):
        broker.kill()


class LoopDisk(Mount):
    """A file system in a file. A crash is a power cut: what was not synced is gone."""

    def __init__(self, directory, kind="ext4", size=2 << 30, image=None, extra=()):
        need("mount", "umount", "losetup", MAKE[kind][0])
        if not os.path.exists("/dev/loop-control"):
            raise NotPossible("no loop devices")
        super().__init__(Path(directory) / kind)
        self.image = Path(image or Path(directory) / f"{kind}.image")
        with self.image.open("wb") as file:
            file.truncate(size)
        run(*MAKE[kind], *extra, str(self.image))
        self.mount("-o", "loop", str(self.image))

    def send_single_pages(self):
        """Until it is unmounted. A loop device takes a write that its own full disk cut short for a whole one (Linux 6.18)
        and so loses what it says it has; a page is either written or not."""
        device = os.stat(self.folder).st_dev
        queue = Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/queue/max_sectors_kb")
        queue.write_text("4")

    def cut(self):
        """Cut the power."""
        handle = os.open(self.folder, os.O_RDONLY | os.O_DIRECTORY)
        try:
            fcntl.ioctl(handle, SHUTDOWN, struct.pack("I", NO_LOG_FLUSH))
        except OSError as error:
            raise NotPossible(f"the file system cannot be shut down: {error}") from None
        finally:
            os.close(handle)

    def crash(self, broker):
        # While a file system shuts down, fdatasync may say that it made something durable which then is gone (ext4, Linux
        # 6.18: one cut in eight). Nobody lives to hear that when the power fails.
        when = time.monotonic()
        broker.freeze()
        self.cut()
        broker.kill()
        self.unmount()
        self.mount("-o", "loop", str(self.image))
        return when

    def close(self):
        super().close()
        self.image.unlink(missing_ok=True)
