import os
import time

import pytest

from sync_times import SyncTimes, grace


@pytest.mark.parametrize("syncs, expected", [
    ([], 50),
    ([(9.980, 9.981), (9.990, 9.999)], 50),                         # a quick disk
    ([(9.000, 9.900), (9.980, 9.981), (9.990, 9.999)], 50),         # slow, but long ago
    ([(9.900, 9.940), (9.940, 0)], 50 + 25 + 45),                   # one slow, the next not ended
    ([(9.940, 10.010), (9.900, 9.940), (0, 0)], 50 + 25 + 45),      # it ended after the power was cut
    ([(9.990, 9.999), (10.001, 0)], 50),                            # begun after it
    ([(9.900, 9.980), (9.980, 9.981), (9.990, 0)], 50 + 65),        # three files at a change of file
])
def test_grace_is_what_the_recent_syncs_took_longer(syncs, expected):
    assert grace(syncs, cut=10.0, due=9.99) * 1000 == pytest.approx(expected)


def test_a_late_cut_adds_to_the_grace_what_the_machine_stood_still():
    assert grace([], cut=10.0, due=8.0) == pytest.approx(2.05)


def test_syncs_of_the_journal_are_seen_and_no_others(tmp_path):
    times = SyncTimes(tmp_path)
    code = "import os\nfor name in ('journal-1.log', 'other'):\n    os.fdatasync(os.open(name, os.O_WRONLY | os.O_CREAT))"
    begin = time.monotonic()
    os.spawnvpe(os.P_WAIT, "/usr/bin/python3", ["python3", "-c", f"import os\nos.chdir({str(tmp_path)!r})\n{code}"],
                {**os.environ, **times.environment()})
    seen = [slot for slot in times.slots() if slot[0]]
    assert len(seen) == 1 and begin < seen[0][0] <= seen[0][1] < time.monotonic()
