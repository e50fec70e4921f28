"""A start skips the journal space that was never written, and still finds what stands behind a hole."""
import subprocess

import pytest

COUNT = 100


@pytest.fixture
def killed(start_daemon, connect):
    """A killed broker with confirmed messages of 1 kB, and the journal file that has them."""
    daemon = start_daemon()
    channel = connect(daemon.address).channel()
    channel.queue("kept", durable=True)
    channel.call("tx.select")
    for numbers in (range(COUNT - 1), [COUNT - 1]):     # The second write records that the first is synced.
        for number in numbers:
            channel.publish("", "kept", f"{number}:".ljust(1000, "."), delivery_mode=2)
        channel.call("tx.commit")
    daemon.process.kill()
    daemon.process.wait(60)
    return daemon, min(daemon.data.glob("journal-*"))


def numbers_after_start(daemon, connect):
    return [int(body.partition(":")[0]) for body in connect(daemon.start().address).channel().bodies("kept")]


def test_bytes_far_behind_the_last_record_are_reported(killed, connect):
    daemon, journal = killed
    with journal.open("r+b") as file:
        file.seek(journal.stat().st_size - 8192)
        file.write(b"stray bytes")
    assert numbers_after_start(daemon, connect) == list(range(COUNT))
    assert any(journal.name in line and "not written completely" in line for line in daemon.output().splitlines())


def test_records_behind_a_hole_are_kept_and_the_hole_is_reported(killed, connect):
    daemon, journal = killed
    subprocess.run(["fallocate", "--punch-hole", "--offset", "16384", "--length", "16384", journal], check=True)
    numbers = numbers_after_start(daemon, connect)
    assert numbers[0] == 0 and numbers[-50:] == list(range(COUNT - 50, COUNT)) and len(numbers) < COUNT
    assert f"damage in {journal.name}" in daemon.output()
