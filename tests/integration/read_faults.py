"""Read errors in intact files, for the brokers that a test starts afterwards. It also works as root."""
import errno
import os
import subprocess
from pathlib import Path


class ReadFaults:
    def __init__(self, directory, monkeypatch):
        self.faults = directory / "read-faults"
        self.faults.mkdir()
        library = directory / "read_faults.so"
        subprocess.run(["cc", "-shared", "-fPIC", "-Wall", "-Werror", f'-DFAULTS="{self.faults}"', "-o", library,
                        Path(__file__).with_suffix(".c")], check=True)
        monkeypatch.setenv("LD_PRELOAD", str(library))

    def fail(self, paths, code=errno.EIO, begin=0, end=2**40):
        """EACCES fails opens for reading. Other codes fail the reads of that range."""
        for path in paths:
            # The link keeps the inode's number from being used again.
            kept = self.faults / path.name
            try:
                os.link(path, kept)
            except FileNotFoundError:
                continue
            (self.faults / str(kept.stat().st_ino)).symlink_to(f"{code} {-1 if code == errno.EACCES else begin} {end}")

    def end(self):
        for path in self.faults.iterdir():
            path.unlink()
