#!/usr/bin/env python3
"""Measures the broker's processor time while MQTT devices connect after a restart.

    tests/bench/logins.py [--devices N] [--rounds N] [--loops N]

It compares one user for all devices with one user for each device. All passwords are generated, so neither case has a
slow hash. It starts Leveret (LEVERET_BINARY, or the release build). The cases take turns, and the best round counts.
The exit code is 1 if separate users cost more than twice as much.
"""
import argparse
import json
import resource
import subprocess
import sys
import tempfile
import time
from contextlib import ExitStack
from pathlib import Path

from gather import processor_seconds
from mqtt_load import CONNECT_GROUP, mqtt


def generate_users(broker, count):
    """Returns a login for each new user."""
    program = Path(broker.command()[0]).with_name("leveretctl")
    names = "".join(f"device-{number}\n" for number in range(count))
    began = time.monotonic()
    output = subprocess.check_output([program, "--data-dir", broker.data, "generate_passwords", "--like", "guest",
                                      "--formatter", "json"], input=names, text=True)
    print(f"generate_passwords: {count:,} users in {time.monotonic() - began:.2f} s")
    return json.loads(output)


def connect_all(broker, logins):
    """Returns the broker's processor seconds."""
    broker.kill()
    broker.start()
    address, before = broker.mqtt_address, processor_seconds(broker.pid())
    packets = [mqtt.connect(f"device-{number}", True, **login) for number, login in enumerate(logins)]
    with ExitStack() as cleanup:
        for first in range(0, len(packets), CONNECT_GROUP):
            for link in [mqtt.Link(address, packet) for packet in packets[first:first + CONNECT_GROUP]]:
                cleanup.callback(link.close)
                link.accept()
        return processor_seconds(broker.pid()) - before


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--devices", type=int, default=4000)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--loops", type=int, default=1)
    options = parser.parse_args()
    files_max = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, files_max))
    with ExitStack() as cleanup:
        cases = []
        for users in (1, options.devices):
            directory = cleanup.enter_context(tempfile.TemporaryDirectory(prefix="leveret-bench."))
            broker = mqtt.MqttBroker(directory, Path(directory) / "data", options.loops)
            cleanup.callback(broker.kill_if_running)
            broker.start()
            cases.append((broker, generate_users(broker, users) * (options.devices // users)))
        rounds = [[connect_all(*case) for case in cases] for _ in range(options.rounds)]
    shared, separate = map(min, zip(*rounds, strict=True))
    print(f"{options.devices:,} devices: {shared:.3f} s with one user, {separate:.3f} s with one user each; "
          f"ratio {separate / shared:.2f}")
    sys.exit(int(separate > 2 * shared))


if __name__ == "__main__":
    main()
