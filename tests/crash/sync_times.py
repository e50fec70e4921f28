"""How long the disk took for the syncs of the journal, seen from outside of the daemon."""
import struct
import subprocess
from pathlib import Path

PROMISE = 0.05      # seconds after which a plain ack is durable, on a disk that syncs within USUAL
USUAL = 0.015
LATE = 0.02         # a cut may always be so late
SLOT = struct.Struct("dd")


class SyncTimes:
    """Compiles what the daemon must preload; `directory` is not on the disk whose power is cut."""

    def __init__(self, directory):
        self.file = Path(directory) / "sync-times"
        self.library = Path(directory) / "sync_times.so"
        subprocess.run(["cc", "-shared", "-fPIC", "-O2", "-Wall", "-Wextra", "-Werror", "-o", str(self.library),
                        str(Path(__file__).with_suffix(".c")), "-ldl"], check=True)

    def environment(self):
        return {"LD_PRELOAD": str(self.library), "SYNC_TIMES": str(self.file)}

    def grace(self, cut, due):
        """How long before `cut`, which was meant for `due`, a plain ack may have been answered and still be undone."""
        return grace(self.slots(), cut, due)

    def slots(self):
        """The newest syncs, (begin, end) in no order; an end of 0: not ended or failed; a begin of 0: none."""
        return list(SLOT.iter_unpack(self.file.read_bytes()))


def grace(syncs, cut, due):
    """Each slow sync that reaches into the window widens it. There can be more than two, because the journal syncs
    several files when it begins a new one. Where the cut came late, the machine stood still, and the journal with it,
    maybe before it began a sync."""
    window = PROMISE + (cut - due if cut - due > LATE else 0.0)
    for end, begin in sorted(((min(end or cut, cut), begin) for begin, end in syncs if 0 < begin < cut), reverse=True):
        if end > cut - window:
            window += max(0.0, end - begin - USUAL)
    return window
