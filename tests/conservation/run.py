#!/usr/bin/python3
"""Checks that the broker in LEVERET_BINARY conserves messages under random combinations of features."""
import argparse
import contextlib
import functools
import os
import shutil
import sys
import tempfile
import traceback
from concurrent.futures import ProcessPoolExecutor
from pathlib import Path

sys.path += [str(Path(__file__).resolve().parents[1] / folder) for folder in ("integration", "crash", "cluster")]

from broker import Broker  # noqa: E402
from bystanders import PARTS, BystanderScenario  # noqa: E402
from daemon import binary  # noqa: E402
from disks import NotPossible, Tmpfs  # noqa: E402
from plan import FEATURES, make_plan  # noqa: E402
from pressure import PressureScenario, make_large_letters_plan, make_pressure_plan  # noqa: E402
from scenario import Scenario  # noqa: E402


def make_scenario(options, seed, directory, cleanup):
    """Returns the scenario, and a function that reads its broker's log."""
    if options.bystanders:
        scenario = BystanderScenario(directory, seed, options.without, options.patience)
        cleanup.callback(scenario.close)
        return scenario, scenario.nodes[0].output
    under_pressure = make_large_letters_plan if options.large_letters else make_pressure_plan
    plan = under_pressure(seed) if options.pressure else make_plan(seed, options.without)
    if options.verbose:
        print(*(value for key, value in vars(plan).items() if key != "steps"),
              *(f"{number:3} {step}" for number, step in enumerate(plan.steps)), sep="\n", flush=True)
    if options.pressure:
        disk = Tmpfs(directory, f"size={plan.disk}")
        cleanup.callback(disk.close)
    broker = Broker(directory, plan.settings | {"loops": options.loops}, options.patience)
    cleanup.callback(broker.close)
    return PressureScenario(broker, plan, disk) if options.pressure else Scenario(broker, plan), broker.daemon.output


def run_seed(options, seed):
    """Returns the report of a failure, or None."""
    directory = tempfile.mkdtemp(prefix=f"leveret-conservation-{seed}-")
    with contextlib.ExitStack() as cleanup:
        if options.verbose:
            print(f"seed {seed} in {directory}", flush=True)
        else:
            cleanup.callback(shutil.rmtree, directory)
        scenario, read_log = make_scenario(options, seed, directory, cleanup)
        try:
            scenario.run()
        except Exception as error:
            without = "".join(" --without " + name for name in options.without)
            without += " --pressure" * options.pressure + " --bystanders" * options.bystanders
            without += " --large-letters" * options.large_letters
            return "\n".join([
                f"VIOLATED by seed {seed} at {scenario.position}: {type(error).__name__}: {error}",
                f"replay: LEVERET_BINARY={binary()} {sys.argv[0]} --first {seed} --seeds 1 --repeat 5 "
                f"--loops {options.loops}{without} --verbose",
                "".join(traceback.format_tb(error.__traceback__)) + "The end of the broker's log:",
                *read_log().splitlines()[-8:], ""])
    return None


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.ArgumentDefaultsHelpFormatter)
    add = parser.add_argument
    add("--first", type=int, default=1, help="the first seed")
    add("--seeds", type=int, default=20, help="the number of seeds")
    add("--repeat", type=int, default=1, help="how often each seed runs")
    add("--jobs", type=int, default=4, help="how many seeds run at a time")
    add("--loops", type=int, default=4, help="the broker's event loops")
    add("--patience", type=float, default=60, help="the seconds without progress after which a problem counts")
    add("--without", action="append", default=[], choices=[*FEATURES, *PARTS], metavar="FEATURE",
        help="leave out one of: %(choices)s")
    add("--pressure", action="store_true", help="check progress with a small disk and watermark; needs root")
    add("--large-letters", action="store_true", help="as --pressure, with large dead letters of a fan-out")
    add("--bystanders", action="store_true", help="watch ordinary applications; even seeds need clustering")
    add("--verbose", action="store_true", help="print each plan, and keep the broker's log and data")
    options = parser.parse_args()
    options.pressure |= options.large_letters

    os.environ.update(LEVERET_MANAGEMENT_PORT="0", LEVERET_METRICS_PORT="0", LEVERET_LOOPS=str(options.loops))
    seeds = list(range(options.first, options.first + options.seeds)) * options.repeat
    failed = 0
    with ProcessPoolExecutor(options.jobs) as pool:
        for report in filter(None, pool.map(functools.partial(run_seed, options), seeds)):
            failed += 1
            print(report, flush=True)
    print(f"conservation: {len(seeds) - failed} passed, {failed} failed (seeds from {options.first})")
    return 1 if failed else 0


if __name__ == "__main__":
    try:
        sys.exit(main())
    except NotPossible as reason:
        print(f"conservation: not possible here: {reason}")
