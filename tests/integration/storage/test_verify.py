"""`leveret --verify` and `--repair`: what they say of a stopped broker's data, and what a repair keeps."""
import json
import os
import re
import shutil
import signal
import subprocess

import pytest
from daemon import binary

COUNT = 40
NOBODY = 65534
PROGRESS = re.compile(r"[a-z ]+: \d+ % of \d+ MiB")


def tool(data, *options, program=None, **settings):
    """Runs the daemon as a tool: exit code, standard output, standard error.

    Without lines of progress: they come after a second, so how many there are is a matter of the machine.
    """
    done = subprocess.run([str(program or binary()), "--data-dir", str(data), *options], capture_output=True,
                          text=True, timeout=60, stdin=subprocess.DEVNULL, **settings)
    said = "".join(line for line in done.stderr.splitlines(True) if not PROGRESS.fullmatch(line.strip()))
    return done.returncode, done.stdout, said


def report(data, option="--verify", **settings):
    code, output, said = tool(data, option, "--json", **settings)
    assert code in (0, 1), said
    return code, json.loads(output)


def files(data):
    return {str(path.relative_to(data)): path.read_bytes() for path in data.rglob("*")
            if path.is_file() and path.name != "leveret.lock"}


def flip(path, offset):
    content = bytearray(path.read_bytes())
    content[offset] ^= 1
    path.write_bytes(content)


def body(number):
    return f"message {number} ".encode() * 8


def fill(daemon, connect, queue="kept", count=COUNT):
    channel = connect(daemon.address).channel()
    channel.queue(queue, durable=True)
    channel.call("confirm.select")
    for number in range(count):
        channel.publish("", queue, body(number), delivery_mode=2)
        channel.wait("basic.ack")
    channel.connection.close()


def end(daemon, number=signal.SIGKILL):
    daemon.process.send_signal(number)
    daemon.process.wait()


@pytest.fixture
def filled(start_daemon, connect):
    """A data directory with a queue of known messages, and its daemon, which was killed."""
    daemon = start_daemon()
    fill(daemon, connect)
    end(daemon)
    yield daemon
    if daemon.process.poll() is not None:
        daemon.start()


def journal(daemon):
    return next(path for path in sorted(daemon.data.glob("journal-*")) if body(1) in path.read_bytes())


def taken(daemon, connect, queue="kept"):
    channel = connect(daemon.address).channel()
    numbers, flags = [], set()
    while (message := channel.get(queue)) is not None:
        numbers.append(int(message.body.split()[1]))
        assert message.body == body(numbers[-1])
        flags.add(message.redelivered)
    channel.connection.close()
    return numbers, flags


def test_a_sound_store_is_counted_by_queue_and_left_alone(filled):
    before = files(filled.data)
    code, output, said = tool(filled.data, "--verify")
    size = sum(len(body(number)) for number in range(COUNT))
    assert (code, said) == (0, "")
    assert f'queue vhost="/" name="kept" messages={COUNT} bytes={size}\n' in output
    assert 'queue vhost="/" name="lim-r-q" messages=0 bytes=0\n' in output
    assert output.endswith(f"total messages={COUNT} bytes={size} missing=0 damages=0\nresult sound\n")
    assert files(filled.data) == before


def test_json_says_the_same(filled):
    code, found = report(filled.data)
    assert (code, found["result"], found["messages"], found["damages"]) == (0, "sound", COUNT, [])
    assert {queue["name"]: queue["messages"] for queue in found["queues"]} == {"kept": COUNT, "lim-r-q": 0}


@pytest.mark.parametrize("option", ["--verify", "--repair"])
def test_data_that_a_broker_uses_is_refused(start_daemon, option):
    daemon = start_daemon()
    code, output, said = tool(daemon.data, option)
    assert (code, output) == (2, "")
    assert said.startswith(f"data directory {daemon.data}: is used by another Leveret, process {daemon.process.pid} (")
    daemon.check_alive()


@pytest.mark.parametrize("option", ["--verify", "--repair"])
def test_data_of_another_format_is_refused_and_left_alone(filled, option):
    sound = (filled.data / "FORMAT").read_text()
    # CRC-32C of the two lines before it.
    (filled.data / "FORMAT").write_text("Leveret data directory\nformat 7\ncrc32c 7c27691d\n")
    before = files(filled.data)
    code, output, said = tool(filled.data, option)
    assert (code, output) == (2, "")
    assert said == f"data directory {filled.data}: was written by a newer Leveret: format 7, this one reads 2\n"
    assert files(filled.data) == before
    (filled.data / "FORMAT").write_text(sound)


def test_a_directory_that_is_not_there_is_not_created(tmp_path):
    code, _, said = tool(tmp_path / "none", "--verify")
    assert code == 2 and "No such file or directory" in said
    assert not (tmp_path / "none").exists()


def test_a_file_is_no_data_directory(tmp_path):
    (tmp_path / "file").write_text("x")
    code, _, said = tool(tmp_path / "file", "--verify")
    assert code == 2 and ": is not a directory (" in said


@pytest.mark.skipif(os.geteuid() != 0, reason="takes another user")
def test_data_that_can_only_be_read_is_checked_but_not_repaired(filled, tmp_path):
    # A copy, because other users may be unable to reach the checkout.
    program = shutil.copy(binary(), tmp_path)
    os.chmod(program, 0o755)
    as_user = {"user": NOBODY, "group": NOBODY, "extra_groups": [], "program": program}
    for parent in filled.data.parents:
        if parent != parent.parent and parent.stat().st_uid == os.geteuid():
            parent.chmod(parent.stat().st_mode | 0o011)
    for path in [*filled.data.iterdir(), filled.data]:
        os.chown(path, NOBODY, NOBODY)
        path.chmod(0o500 if path.is_dir() else 0o400)
    code, found = report(filled.data, **as_user)
    assert (code, found["messages"]) == (0, COUNT)
    (filled.data / "leveret.lock").unlink()
    assert report(filled.data, **as_user)[0] == 0
    code, output, said = tool(filled.data, "--repair", **as_user)
    assert (code, output) == (2, "") and ": is not writable for " in said
    # What root would write the broker could not use.
    code, output, said = tool(filled.data, "--repair")
    assert (code, output) == (2, "") and ": only that user can repair it" in said
    assert not (filled.data / "leveret.lock").exists()
    for path in [*filled.data.iterdir(), filled.data]:
        os.chown(path, 0, 0)
        path.chmod(0o700)


@pytest.mark.parametrize("folder", ["/proc", "/missing"])
def test_the_check_needs_no_writable_tmpdir(filled, folder):
    before = files(filled.data)
    code, found = report(filled.data, env=os.environ | {"TMPDIR": folder})
    assert (code, found["messages"], files(filled.data)) == (0, COUNT, before)


@pytest.mark.skipif(os.geteuid() != 0, reason="takes another user")
def test_the_user_who_wrote_the_data_repairs_it_in_the_directory_of_another(filled, tmp_path):
    program = shutil.copy(binary(), tmp_path)
    for parent in filled.data.parents:
        if parent != parent.parent and parent.stat().st_uid == os.geteuid():
            parent.chmod(parent.stat().st_mode | 0o011)
    path = journal(filled)
    flip(path, path.read_bytes().index(body(17)) + 3)
    for path in filled.data.iterdir():
        os.chown(path, NOBODY, 0)
    os.chown(filled.data, 999, 999)
    filled.data.chmod(0o1777)
    # A check by root must leave the lock to the user of the data.
    assert report(filled.data)[0] == 1
    code, _, said = tool(filled.data, "--repair", program=program, user=NOBODY - 1, group=0)
    assert code == 2 and f"user {NOBODY}" in said and "only that user can repair it" in said
    code, _, said = tool(filled.data, "--repair", program=program, user=NOBODY, group=0)
    assert code == 0, said
    assert report(filled.data)[0] == 0


def test_a_configuration_that_cannot_be_read_is_not_taken_for_damage(filled, tmp_path):
    (tmp_path / "bad.yaml").write_text("listeners: {")
    assert tool(filled.data, "--config", str(tmp_path / "bad.yaml"), "--verify")[0] == 2


def test_a_flipped_bit_is_found_repaired_and_the_rest_is_delivered(filled, connect):
    path = journal(filled)
    at = path.read_bytes().index(body(17)) + 3
    flip(path, at)
    damaged = path.read_bytes()
    before = files(filled.data)
    code, found = report(filled.data)
    assert (code, found["result"], found["messages"]) == (1, "damaged", COUNT - 1)
    [damage] = found["damages"]
    assert damage["file"] == path.name and damage["what"] == "checksum does not match"
    assert damage["offset"] <= at < damage["offset"] + damage["bytes"] < damage["offset"] + 500
    assert files(filled.data) == before

    code, mended = report(filled.data, "--repair")
    assert (code, mended["result"]) == (0, "repaired")
    assert mended["repair"]["changed"] and mended["repair"]["messages_after"] == COUNT - 1
    assert sorted(mended["repair"]["set_aside"]) == sorted(
        [f"damaged/{path.name}.damaged", f"damaged/{path.name}-{damage['offset']}.bin"])
    assert (filled.data / "damaged" / f"{path.name}.damaged").read_bytes() == damaged
    stretch = (filled.data / "damaged" / f"{path.name}-{damage['offset']}.bin").read_bytes()
    assert stretch == damaged[damage["offset"]:damage["offset"] + damage["bytes"]]
    assert report(filled.data)[0] == 0
    assert report(filled.data, "--repair")[1]["repair"]["changed"] is False

    before = len(filled.output())
    filled.start()
    assert "damage" not in filled.output()[before:]
    numbers, flags = taken(filled, connect)
    assert numbers == [number for number in range(COUNT) if number != 17]
    # What was damaged may have been a mark of delivery.
    assert flags == {True}


def test_what_was_settled_stays_away(filled, connect):
    filled.start()
    channel = connect(filled.address).channel()
    for number in range(10):
        assert channel.get("kept").body == body(number)
    channel.connection.close()
    end(filled)
    path = journal(filled)
    flip(path, path.read_bytes().index(body(17)))
    code, mended = report(filled.data, "--repair")
    assert (code, mended["repair"]["messages_after"]) == (0, COUNT - 11)
    filled.start()
    assert taken(filled, connect)[0] == [number for number in range(10, COUNT) if number != 17]


def test_nothing_is_flagged_as_redelivered_that_certainly_was_not(filled, connect):
    (filled.data / "FORMAT").write_bytes(b"?")
    assert report(filled.data, "--repair")[0] == 0
    filled.start()
    assert taken(filled, connect) == (list(range(COUNT)), {False})


def test_a_damaged_copy_of_the_state_costs_nothing(filled, connect):
    filled.start()
    filled.stop()
    path = sorted(filled.data.glob("state-*.a"))[-1]
    flip(path, 50)
    damaged = path.read_bytes()
    code, found = report(filled.data)
    assert code == 1 and [damage["file"] for damage in found["damages"]] == [path.name]
    assert report(filled.data, "--repair")[0] == 0
    assert (filled.data / "damaged" / f"{path.name}.damaged").read_bytes() == damaged
    filled.start()
    assert taken(filled, connect)[0] == list(range(COUNT))


def test_damaged_definitions_are_found_and_mended(filled, connect):
    filled.start()
    filled.stop()
    path = filled.data / "definitions.mirror.db"
    damaged = path.read_bytes().replace(b"kept", b"lost")
    path.write_bytes(damaged)
    before = files(filled.data)
    code, found = report(filled.data)
    assert code == 1 and [damage["file"] for damage in found["damages"]] == [path.name]
    assert files(filled.data) == before
    code, mended = report(filled.data, "--repair")
    assert code == 0 and mended["repair"]["set_aside"] == [f"damaged/{path.name}.damaged-1"]
    assert (filled.data / "damaged" / f"{path.name}.damaged-1").read_bytes() == damaged
    assert report(filled.data)[0] == 0
    filled.start()
    assert taken(filled, connect)[0] == list(range(COUNT))


def test_what_was_set_aside_before_is_never_replaced(filled):
    filled.start()
    filled.stop()
    path = filled.data / "definitions.mirror.db"
    contents = []
    for other in (b"lost", b"gone"):
        contents.append(path.read_bytes().replace(b"kept", other))
        path.write_bytes(contents[-1])
        assert report(filled.data, "--repair")[0] == 0
    aside = filled.data / "damaged"
    assert (aside / f"{path.name}.damaged-1").read_bytes() == contents[0]
    assert (aside / f"{path.name}.damaged-1-2").read_bytes() == contents[1]


def test_a_damaged_format_file_is_found_and_mended(filled):
    (filled.data / "FORMAT").write_bytes(b"?")
    assert [damage["file"] for damage in report(filled.data)[1]["damages"]] == ["FORMAT"]
    code, mended = report(filled.data, "--repair")
    assert code == 0 and mended["repair"]["set_aside"] == ["damaged/FORMAT.damaged"]
    assert (filled.data / "FORMAT").read_text().startswith("Leveret data directory\nformat 1\n")


def test_text_names_file_and_offset(filled):
    path = journal(filled)
    flip(path, 3)
    code, output, _ = tool(filled.data, "--verify")
    assert code == 1
    assert re.search(rf'^damage file="{path.name}" offset=0 bytes=\d+ what="', output, re.MULTILINE), output
    assert output.endswith("result damaged\n")
    code, output, _ = tool(filled.data, "--repair")
    assert code == 0
    assert f'set-aside file="damaged/{path.name}.damaged"\n' in output and output.endswith("result repaired\n")


def test_json_is_for_the_tools_only(tmp_path):
    code, _, said = tool(tmp_path, "--json")
    assert code == 2 and "--json needs --verify or --repair" in said
