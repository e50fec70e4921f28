# Runs stages side by side. CTest schedules them: each part of a stage is a test, and each stage is a fixture.
# shellcheck shell=bash disable=SC2154

# describe_jobs STAGE...: prints a CTestTestfile.cmake.
describe_jobs() {
  local name part job cost=10000 memory
  memory=$(build_memory_mib)
  for name in "$@"; do
    for ((part = 0; part < ${parts_of[$name]}; ++part)); do
      job=$name
      ((${parts_of[$name]} == 1)) || job+=/$((part + 1))
      echo "add_test($job bash tests/runner/job.sh $name $part)"
      echo "set_tests_properties($job PROPERTIES WORKING_DIRECTORY [[$root]] COST $((--cost)) FIXTURES_SETUP $name"
      [ -z "${needs_of[$name]}" ] || echo "  FIXTURES_REQUIRED [[${needs_of[$name]// /;}]]"
      [ -z "${lock_of[$name]}" ] || echo "  RESOURCE_LOCK ${lock_of[$name]}"
      # A build plans with all available memory.
      [[ ${lock_of[$name]} != compiler || $memory -ge 6000 ]] || echo "  RUN_SERIAL ON"
      echo ")"
    done
  done
}

# Prints how many jobs run at a time: one build, and two tests for each core, because tests wait half of the time.
job_count() {
  local by_cores=$((2 * $(nproc) + 1)) by_memory=$(($(build_memory_mib) / 1500 + 1))
  echo "${LEVERET_TEST_JOBS:-$((by_cores < by_memory ? by_cores : by_memory))}"
}

# Ends CTest and the running jobs, with all that they have started, and then this script.
stop_jobs() {
  local pid pids
  trap '' INT TERM HUP
  kill "$scheduler" 2>/dev/null
  wait "$scheduler"
  # A job that has just started needs a moment to write its file.
  sleep 0.3
  pids=$(cat "$work"/*.pid 2>/dev/null)
  for pid in $pids; do kill "$pid" 2>/dev/null; done
  for pid in $pids; do timeout 15 tail --pid "$pid" -s 0.1 -f /dev/null; done
  exit "$1"
}

# run_stages STAGE...: prints a line when a job starts or ends. job.sh describes the results.
run_stages() {
  describe_jobs "$@" >"$work/CTestTestfile.cmake"
  echo "Until the run ends, the output of each job is in $work/*.log"
  mkfifo "$work/progress"
  # CTest's own summary counts jobs instead of tests.
  sed -uE '/^(Internal ctest|Test project)/d; /^[0-9]+% tests passed/,$d' <"$work/progress" &
  # In the background, so that a signal need not wait for it.
  ctest --test-dir "$work" --parallel "$(job_count)" --output-on-failure >"$work/progress" 2>&1 &
  scheduler=$!
  trap 'stop_jobs 129' HUP
  trap 'stop_jobs 130' INT
  trap 'stop_jobs 143' TERM
  wait
}
