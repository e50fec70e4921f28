"""The reserve for a full disk takes its space on every file system."""
import os
import subprocess
import zlib
from pathlib import Path

import pytest


@pytest.mark.parametrize("preallocates", [True, False])
def test_a_missing_or_sparse_reserve_is_filled(start_daemon, tmp_path, monkeypatch, preallocates):
    if not preallocates:
        library = tmp_path / "sparse_fallocate.so"
        subprocess.run(["cc", "-shared", "-fPIC", "-o", library, Path(__file__).with_name("sparse_fallocate.c")],
                       check=True)
        monkeypatch.setenv("LD_PRELOAD", str(library))
    daemon = start_daemon()
    reserve = daemon.data / "full-disk.reserve"

    def stop_and_check():
        daemon.stop()
        content = reserve.read_bytes()
        assert reserve.stat().st_blocks * 512 >= len(content) > 0
        assert preallocates or len(zlib.compress(content[::16])) >= len(content) // 16
        return len(content)

    size = stop_and_check()
    for written in (0, size // 3):
        os.truncate(reserve, written)
        os.truncate(reserve, size)
        daemon.start()
        assert stop_and_check() == size
