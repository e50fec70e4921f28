#!/usr/bin/env python3
"""Compares the cost of logins of one LDAP user with those of one internal user.

    tests/bench/ldap_logins.py [--logins N] [--rounds N] [--loops N]

It starts Leveret (LEVERET_BINARY, or the release build) and OpenLDAP's server, which `tests/run.sh slapd` unpacks.
Each round begins with a new broker, so its cache is empty. The internal password has the quickest hash, SHA-256. The
cases take turns, and the best round counts. The exit code is 1 if the directory is asked more than once in a round,
or if LDAP costs more than twice as much.
"""
import argparse
import json
import sys
import tempfile
import time
from contextlib import ExitStack
from pathlib import Path

from gather import processor_seconds

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "integration"))

from daemon import Daemon  # noqa: E402
from ldap_directory import Directory, admits  # noqa: E402


def measure(daemon, user, count):
    """Returns the broker's processor seconds and the elapsed seconds."""
    daemon.start()
    try:
        before, began = processor_seconds(daemon.process.pid), time.monotonic()
        if not all(admits(daemon, user) for _ in range(count)):
            sys.exit(f"The login of {user} was refused.")
        return processor_seconds(daemon.process.pid) - before, time.monotonic() - began
    finally:
        daemon.stop()


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--logins", type=int, default=1000)
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--loops", type=int, default=4)
    options = parser.parse_args()
    with ExitStack() as cleanup:
        folder = Path(cleanup.enter_context(tempfile.TemporaryDirectory(prefix="leveret-bench.")))
        directory = Directory(folder / "directory")
        cleanup.callback(directory.stop)
        daemon = Daemon(folder)
        daemon.options = ["--loops", str(options.loops)]
        daemon.write_config(json.dumps({"auth": {"password_hashing": "sha256", "ldap": directory.by_search()}}))
        rounds = [[measure(daemon, user, options.logins) for user in ("guest", "ann")] for _ in range(options.rounds)]
        binds = directory.binds_of("ann") / options.rounds
    internal, ldap = map(min, zip(*rounds, strict=True))
    for name, (processor, elapsed) in (("internal", internal), ("LDAP", ldap)):
        print(f"{options.logins:,} logins, {name}: {processor:.3f} s of processor time, {elapsed:.3f} s elapsed")
    print(f"ratio {ldap[0] / internal[0]:.2f}; the directory checked the password {binds:g} times in each round")
    sys.exit(int(binds > 1 or ldap[0] > 2 * internal[0]))


if __name__ == "__main__":
    main()
