#!/usr/bin/env python3
"""Instructions that the daemon takes for a message, counted by callgrind; fails if they are more than promised.

    tests/bench/instructions.py [--binary FILE] [CASE...]

Time says little on a busy machine; instructions in user space hardly move. Needs valgrind, and leveret-bench
beside the daemon. After a change that is worth its cost, raise the promise with it; after one that saves, lower it.
"""
import argparse
import os
import re
import shutil
import subprocess
import sys
import tempfile
import time
from pathlib import Path

# What it may take for a message, and what leveret-bench is told. The promises are a tenth above what was measured.
CASES = {
    "transient": (720, "throughput --size 16"),
    "transient-1k": (880, "throughput --size 1024"),
    "acked": (3790, "throughput --size 16 --ack each --prefetch 1000"),
    "acked-multiple": (2850, "throughput --size 16 --ack multiple --prefetch 1000"),
    "persistent": (4920, "throughput --size 16 --persistent --confirms 1000 --ack each --prefetch 1000"),
    "persistent-1k": (5810, "throughput --size 1024 --persistent --confirms 1000 --ack each --prefetch 1000"),
}
MESSAGES = 60000


def daemon(binary, directory):
    """The daemon under callgrind, and its port. The promises are for one event loop."""
    log = directory / "log"
    process = subprocess.Popen(
        ["valgrind", "--tool=callgrind", f"--callgrind-out-file={directory}/counts", str(binary), "--port", "0",
         "--loops", "1", "--data-dir", str(directory / "data")],
        stdin=subprocess.DEVNULL, stdout=log.open("wb"), stderr=subprocess.STDOUT)
    end = time.monotonic() + 120
    while time.monotonic() < end and process.poll() is None:
        text = log.read_text(errors="replace")
        if "Server startup complete" in text:
            return process, int(re.search(r"listening on .*:(\d+)", text)[1])
        time.sleep(0.05)
    process.kill()
    sys.exit(f"the daemon did not start:\n{log.read_text(errors='replace')}")


def dump(process, directory):
    """What was counted since the last dump."""
    before = set(directory.glob("counts.*"))
    subprocess.run(["callgrind_control", "--dump=count", str(process.pid)], check=True,
                   stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    end = time.monotonic() + 30
    while time.monotonic() < end:
        for path in set(directory.glob("counts.*")) - before:
            if found := re.search(r"^totals: (\d+)", path.read_text(), re.MULTILINE):
                return int(found[1])
        time.sleep(0.05)
    sys.exit("callgrind wrote no counts")


def count(binary, options):
    directory = Path(tempfile.mkdtemp(prefix="leveret-instructions."))
    process, port = daemon(binary, directory)
    try:
        def load(messages):
            subprocess.run([str(binary.parent / "leveret-bench"), *options.split(), "--port", str(port),
                            "--messages", str(messages)], check=True, stdout=subprocess.DEVNULL, timeout=120)
        load(MESSAGES // 4)
        dump(process, directory)
        load(MESSAGES)
        return dump(process, directory) / MESSAGES
    finally:
        process.terminate()
        try:
            process.wait(60)
        except subprocess.TimeoutExpired:
            process.kill()
            process.wait()
        shutil.rmtree(directory, ignore_errors=True)


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("cases", nargs="*", metavar="CASE", help=", ".join(CASES))
    parser.add_argument("--binary", default=os.environ.get("LEVERET_BINARY", "build/release/server/leveret"))
    options = parser.parse_args()
    if unknown := set(options.cases) - set(CASES):
        parser.error(f"unknown: {', '.join(sorted(unknown))}")
    passed = failed = 0
    for name in options.cases or CASES:
        promised, load = CASES[name]
        taken = count(Path(options.binary).resolve(), load)
        good = taken <= promised
        print(f"{name}: {taken:.0f} instructions a message, {promised} promised{'' if good else ': TOO MANY'}", flush=True)
        passed, failed = passed + good, failed + (not good)
    print(f"instructions: {passed} passed, {failed} failed")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
