"""tests/run.sh with stages that only print: which stages it runs, and what counts as passed."""
import os
import re
import signal
import subprocess
from pathlib import Path

import pytest

RUN = Path(__file__).resolve().parents[1] / "run.sh"
STAGES = """
stage compile quick build 10 "" "a build"
stage small default tests 10 compile "a few tests"
stage large full tests 10 compile "many tests"
install_for_stages() { :; }
stage_compile() { eval "${COMPILE:-true}"; }
stage_small() { eval "${SMALL:-echo 3 passed in 0.1s}"; }
stage_large() { echo "40 passed in 0.1s"; }
"""


@pytest.fixture
def run(tmp_path):
    (tmp_path / "stages.sh").write_text(STAGES)

    def run_with(*arguments, **commands):
        environment = {**os.environ, "LEVERET_STAGE_FILE": str(tmp_path / "stages.sh"), "LEVERET_TEST_JOBS": "4",
                       **commands}
        done = subprocess.run([RUN, *arguments], env=environment, text=True, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, check=False)
        return done.returncode, done.stdout, done.stdout.splitlines()[-1]

    return run_with


def test_the_default_run_names_what_it_leaves_out(run):
    code, output, last = run()
    assert (code, last) == (0, "3 passed, 0 failed, 0 skipped")
    assert "Left to tests/run.sh --full (--list explains them): large\n" in output
    assert run("--full")[2] == "43 passed, 0 failed, 0 skipped"


def test_a_named_stage_runs_with_its_build_and_nothing_else(run):
    code, output, last = run("large")
    assert (code, last) == (0, "40 passed, 0 failed, 0 skipped")
    assert "=== compile" in output and "=== small" not in output


@pytest.mark.parametrize("argument", ["smal", "--ful", ""])
def test_a_typo_runs_nothing(run, argument):
    code, output, _ = run(argument)
    assert code == 2 and f"no option or stage '{argument}'" in output and "===" not in output


@pytest.mark.parametrize("command", ["true", "echo 7 deselected in 0.1s", "echo '# pass 0'"])
def test_a_stage_without_tests_fails(run, command):
    code, output, last = run("--full", SMALL=command)
    assert (code, last) == (1, "40 passed, 1 failed, 0 skipped") and "The stage ran no test." in output


def test_a_stage_that_only_skips_does_not_pass(run):
    code, output, last = run("--full", SMALL="echo 'not possible here: needs root'")
    assert (code, last) == (0, "40 passed, 0 failed, 1 skipped") and "SKIPPED" in output
    assert run("small", SMALL="echo 2 skipped in 0.1s")[0] == 1


def test_no_skips_turns_a_skipped_stage_into_a_failure(run):
    code, output, last = run("--full", "--no-skips", SMALL="echo 'not possible here: needs root'")
    assert (code, last) == (1, "40 passed, 1 failed, 1 skipped") and "forbids that.\nnot possible here" in output
    assert run("--full", "--no-skips")[0] == 0


@pytest.mark.parametrize("command", ["echo 1 failed, 2 passed in 0.1s", "echo 2 passed in 0.1s; exit 3"])
def test_a_failure_counts_and_the_next_stage_still_runs(run, command):
    assert run("--full", SMALL=command)[::2] == (1, "42 passed, 1 failed, 0 skipped")


def test_an_old_binary_is_not_tested_after_a_failed_build(run):
    code, output, last = run(COMPILE="false")
    assert (code, last) == (1, "0 passed, 1 failed, 0 skipped") and "NOT RUN" in output


def test_stages_run_at_the_same_time_and_have_their_own_results(run, tmp_path):
    # Each stage waits at the pipe for the other one.
    os.mkfifo(tmp_path / "pipe")
    (tmp_path / "stages.sh").write_text(STAGES + f"""
        stage_large() {{ echo 3 passed in 0.1s >{tmp_path}/pipe; echo "case: WRONG"; seq 100; return 1; }}""")
    code, output, last = run("--full", SMALL=f"cat {tmp_path}/pipe")
    assert (code, last) == (1, "3 passed, 1 failed, 0 skipped")
    assert "=== large: many tests\ncase: WRONG" in output and "--- large\ncase: WRONG" in output
    assert run("small")[::2] == (0, "3 passed, 0 failed, 0 skipped")


def test_each_part_runs_once_in_its_own_folder_and_one_failure_fails_the_stage(run, tmp_path):
    (tmp_path / "stages.sh").write_text(STAGES + """stage split full tests 10 "" "three jobs" parts=3
        stage_split() { mkdir "$scratch/mine" && echo "$((10 ** part * parts)) passed in 0s" && ((part != BAD)); }""")
    assert run("split", BAD="9")[::2] == (0, "333 passed, 0 failed, 0 skipped")
    assert run("split", BAD="1")[::2] == (1, "333 passed, 1 failed, 0 skipped")


def test_jobs_with_the_same_lock_never_overlap(run, tmp_path):
    (tmp_path / "stages.sh").write_text(STAGES + f"""stage locked full check 10 "" "three jobs" parts=3 lock=disk
        stage_locked() {{ mkdir {tmp_path}/held && sleep 0.2 && rmdir {tmp_path}/held; }}""")
    assert run("locked")[::2] == (0, "1 passed, 0 failed, 0 skipped")


def test_a_job_that_is_killed_fails_the_run(run):
    kill_job = "echo 3 passed in 0s; read -r _ _ _ job _ </proc/$PPID/stat; kill -9 $job"
    code, output, last = run("--full", SMALL=kill_job)
    assert (code, last) == (1, "40 passed, 1 failed, 0 skipped") and "left no result" in output


def test_the_table_has_the_wall_time_and_cpu_time_of_child_processes(run):
    output = run(SMALL="(ulimit -t 1; while :; do :; done); sleep 1.1; echo 1 passed in 0s")[1]
    wall, cpu = map(int, re.search(r"^small +ok +(\d+) +(\d+) ", output, re.M).groups())
    assert wall >= 2 and cpu >= 1


def test_the_closing_lines_of_googletest_are_counted(run):
    lines = "'[  PASSED  ] 7 tests.' '[  SKIPPED ] 1 test, listed' '[  FAILED  ] 2 tests, listed' '[  FAILED  ] A.B'"
    assert run(SMALL=f"printf '%s\\n' {lines}")[::2] == (1, "7 passed, 2 failed, 1 skipped")


def test_an_alias_selects_its_stages(run, tmp_path):
    (tmp_path / "stages.sh").write_text(STAGES + "stage_alias both small large")
    assert run("both")[::2] == (0, "43 passed, 0 failed, 0 skipped")


def test_a_signal_ends_the_running_jobs_in_order(run, tmp_path):
    os.mkfifo(tmp_path / "pipe")
    job = f"trap 'echo >{tmp_path}/cleaned; exit' TERM; echo $work >{tmp_path}/pipe; while :; do sleep 0.1; done"
    environment = {**os.environ, "LEVERET_STAGE_FILE": str(tmp_path / "stages.sh"), "SMALL": job}
    with subprocess.Popen([RUN], env=environment, stdout=subprocess.DEVNULL) as process:
        work = Path((tmp_path / "pipe").read_text().strip())
        process.send_signal(signal.SIGTERM)
        assert process.wait(60) == 143
    assert (tmp_path / "cleaned").exists() and not work.exists()


@pytest.mark.parametrize(("arguments", "error"), [
    ([], "needs a test file"), (["tests/nothing.py"], "There is no file"), (["README.md"], "cannot run README.md"),
    (["tests/unit/store/fake_disk.cc"], "defines no test"),
    (["tests/unit/queue/delivery_test.cc", "-k", "x"], "but not '-k'"),
    (["tests/unit/queue/delivery_test.cc::Purge"], "but not '::Purge'")])
def test_dev_refuses_what_is_no_test_before_it_builds(run, arguments, error):
    code, output, _ = run("--dev", *arguments, LEVERET_STAGE_FILE="tests/stages.sh")
    assert code == 2 and error in output
