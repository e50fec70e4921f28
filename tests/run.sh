#!/usr/bin/env bash
# Builds Leveret and runs its tests, on a Debian 12 machine with nothing but the base system.
#
#   tests/run.sh           unit, property, wire, crash and stock-client tests, about ten minutes
#   tests/run.sh --quick   unit and property tests alone
#   tests/run.sh --full    adds a Clang build, more crashes, failing disks, sanitizers and fuzzing
#
# A stage that fails does not stop the next. The exit code is 0 if everything passed.
set -uo pipefail
root=$(cd "$(dirname "$0")/.." && pwd)
cd "$root" || exit 1
# shellcheck source=server/packages.sh
. server/packages.sh

mode=default
case ${1:-} in
  "") ;;
  --quick) mode=quick ;;
  --full) mode=full ;;
  *) sed -n '2,9p' "$0"; exit 2 ;;
esac

export LC_ALL=C.UTF-8 CCACHE_BASEDIR=$root CCACHE_NOHASHDIR=1 CCACHE_SLOPPINESS=pch_defines,time_macros
fuzz_seconds=${FUZZ_SECONDS:-20}
work=$(mktemp -d "${TMPDIR:-/tmp}/leveret-tests.XXXXXX")
trap 'rm -rf "$work"' EXIT

# Ends the stage, with all that it has started, and then this script.
stop() {
  trap '' INT TERM
  [ ! -s "$work/stage.pid" ] || kill "$(cat "$work/stage.pid")" 2>/dev/null
  wait
  exit "$1"
}
trap 'stop 130' INT
trap 'stop 143' TERM

test_packages=(libgtest-dev librapidcheck-dev libbenchmark-dev)
# One for each client library of the stock-client tests.
client_packages=(
  python3 python3-pytest python3-pytest-timeout python3-pika python3-amqp python3-kombu python3-aio-pika python3-celery
  gcc librabbitmq-dev amqp-tools golang-go golang-github-rabbitmq-amqp091-go-dev
  ruby-bunny default-jdk-headless librabbitmq-client-java
  php-cli php-amqp php-amqplib php-mbstring
)
full_packages=(
  clang-14 clang-format-14 lld-14 libclang-rt-14-dev
  strace e2fsprogs xfsprogs btrfs-progs mount util-linux valgrind dpkg-dev file mypy
)

names=() outcomes=() counts=() seconds=()
passed=0 failed=0 skipped=0

# stage NAME LIMIT COMMAND...: runs it with a time limit and keeps its log only to count tests in it.
stage() {
  local name=$1 limit=$2 begin=$SECONDS log=$work/stage.log code p f s
  shift 2
  printf '\n=== %s\n' "$name"
  # In the background, which a signal need not wait for; there SIGINT would be ignored.
  {
    timeout -k 10 "$limit" env --default-signal=INT,QUIT bash -o pipefail -c '"$@"' stage "$@" &
    echo $! >"$work/stage.pid"
    wait $!
    echo $? >"$work/stage.code"
  } 2>&1 | tee "$log" &
  wait $!
  code=$(cat "$work/stage.code")
  rm "$work/stage.pid"
  read -r p f s < <(count_tests "$log")
  if [ "$code" -ne 0 ] && [ "$f" -eq 0 ]; then f=1; fi
  if [ "$code" -eq 0 ] && [ "$p" -eq 0 ]; then p=1; fi
  passed=$((passed + p)) failed=$((failed + f)) skipped=$((skipped + s))
  names+=("$name") counts+=("$p passed, $f failed$([ "$s" -eq 0 ] || echo ", $s skipped")") seconds+=($((SECONDS - begin)))
  if [ "$code" -eq 0 ] && [ "$f" -eq 0 ]; then
    outcomes+=(ok)
  else
    outcomes+=(FAILED)
    { printf '\n--- %s\n' "$name"; what_failed "$log" | cut -c -300; } >>"$work/failures"
  fi
  [ "$code" -eq 124 ] && echo "stage '$name' took longer than $limit s"
  return 0
}

# The first errors that a log names, without the tests that passed, and its end.
what_failed() {
  grep -vE ': ok$|  Passed  |^ +Start ' "$1" >"$work/shortened"
  grep -E -A 4 'ERROR: |WARNING: ThreadSanitizer|runtime error:|: Failure$|^E  |\*\*\*(Failed|Exception|Timeout)' \
    "$work/shortened" | head -n 40
  tail -n 15 "$work/shortened"
}

# Prints "PASSED FAILED SKIPPED" from the closing lines of ctest, pytest, the stock-client runner and the crash tests.
count_tests() {
  awk '
    /tests passed, .* tests failed out of/ { f += $4; p += $NF - $4 }
    /^(=+ )?([0-9]+ (passed|failed|error|errors|deselected|warnings?|skipped),? ?)+ ?in / {
      for (i = 1; i < NF; i++) {
        if ($(i + 1) ~ /^passed/) p += $i
        if ($(i + 1) ~ /^(failed|error)/) f += $i
        if ($(i + 1) ~ /^skipped/) s += $i
      }
    }
    /^interop: / {
      for (i = 1; i < NF; i++) { if ($(i + 2) ~ /^passed/) p += $i; if ($(i + 1) ~ /^failed/) f += $i
        if ($(i + 1) ~ /^skipped/) s += $i }
    }
    /^(crash|instructions): [0-9]+ passed, [0-9]+ failed/ { p += $2; f += $4 }
    /not possible here: |\*\*\*Skipped/ { ++s }
    END { print p + 0, f + 0, s + 0 }' "$1"
}

build() {
  cmake --preset "$1" "${@:2}" >"$work/configure.log" 2>&1 || { cat "$work/configure.log"; return 1; }
  cmake --build --preset "$1"
}

# The daemon is not needed for them.
build_fuzzers() {
  cmake --preset fuzz >"$work/configure.log" 2>&1 || { cat "$work/configure.log"; return 1; }
  cmake --build --preset fuzz --target tests/fuzz/all
}

unit_tests() { ctest --test-dir "build/$1" --output-on-failure -j 2 -L unit; }

# They wait more than they work, so two halves go side by side.
wire_tests() {
  local half code=0 pids=()
  for half in 0 1; do
    # shellcheck disable=SC2046
    LEVERET_BINARY=$root/build/$1/server/leveret LEVERET_LOOPS=$2 \
      /usr/bin/python3 -m pytest -q -p no:cacheprovider --timeout 120 --maxfail 20 "${@:3}" \
      $(find tests/integration -name 'test_*.py' | sort | awk -v half=$half 'NR % 2 == half') \
      >"$work/wire.$half" 2>&1 &
    pids+=($!)
  done
  for half in 0 1; do
    wait "${pids[$half]}" || code=1
    cat "$work/wire.$half"
  done
  return $code
}

# crash_tests PROGRAM ARGUMENTS...
crash_tests() {
  LEVERET_BINARY=$root/build/release/server/leveret /usr/bin/python3 "tests/crash/$1" "${@:2}"
}

instructions() { tests/bench/instructions.py --binary build/release/server/leveret; }

crash_loop_quick() {
  /usr/bin/python3 -m pytest -q -p no:cacheprovider --timeout 60 tests/crash || return 1
  crash_tests crash_loop.py --rounds 5
}

client_tests() {
  # Without its package that one client fails, and the others still run.
  (cd tests/interop/node && npm ci --no-audit --no-fund --loglevel=error)
  LEVERET_BINARY=$root/build/release/server/leveret LEVERET_QUEUE_FEATURES=1 \
    bash tests/interop/run.sh
}

check_format() {
  # Not git's list: this must work in an unpacked archive, and in a checkout of another user.
  find protocol config exchange queue server tests -name '*.h' -o -name '*.cc' |
    xargs clang-format-14 --dry-run -Werror
}

fuzz() {
  local harness name
  for harness in build/fuzz/tests/fuzz/fuzz_*; do
    [ -x "$harness" ] && [ -f "$harness" ] || continue
    name=${harness##*/fuzz_}
    cp -r "tests/fuzz/corpus/$name" "$work/corpus-$name" || return 1
    echo "--- $name, $fuzz_seconds s"
    "$harness" -max_total_time="$fuzz_seconds" -max_len=8192 -timeout=10 -rss_limit_mb=2048 \
      -verbosity=0 -print_final_stats=1 -artifact_prefix="$work/" "$work/corpus-$name" 2>&1 |
      tail -n 15 || return 1
  done
}

# Stages run in a shell of their own, so that a time limit can end them.
export root work fuzz_seconds
export -f build build_fuzzers unit_tests wire_tests crash_tests instructions crash_loop_quick client_tests check_format fuzz

sanitizers() {
  export ASAN_OPTIONS=detect_stack_use_after_return=1 UBSAN_OPTIONS=print_stacktrace=1:halt_on_error=1
  # The release build has run them all.
  export LEVERET_SIM_SEEDS=2000
  # Clang's precompiled headers know the folder they were made in, so ccache could not serve another.
  stage "build with Clang, ASan and UBSan" 1800 build asan -DCMAKE_DISABLE_PRECOMPILE_HEADERS=ON
  stage "unit tests under ASan and UBSan" 600 unit_tests asan
  stage "wire tests under ASan and UBSan" 900 wire_tests asan 1 -m "not memory"
  stage "build with TSan" 1500 build tsan
  stage "unit tests under TSan" 900 unit_tests tsan
  stage "wire tests under TSan, two loops" 900 wire_tests tsan 2 -m "not memory"
}

# Killed, without power, damaged, on disks that fail. Some of it needs root, and says so.
crashes() {
  stage "crash loop, SIGKILL" 900 crash_tests crash_loop.py --rounds 60
  stage "crash loop, power cut" 600 crash_tests crash_loop.py --rounds 20 --mode powercut
  stage "SIGKILL, two loops" 300 crash_tests crash_loop.py --rounds 15 --loops 2
  stage "power cut, two loops, xfs" 300 crash_tests crash_loop.py --rounds 10 --mode powercut --fs xfs --loops 2
  stage "power cuts after declares" 300 crash_tests crash_loop.py --rounds 100 --declares
  stage "damage at rest" 600 crash_tests damage.py --trials 30 --verify
  stage "disk faults" 600 crash_tests disk_faults.py
  stage "small containers" 900 crash_tests containers.py
  stage "deep queue" 600 crash_tests deep_queue.py --messages 1000000
}

install_missing "${build_packages[@]}" "${test_packages[@]}" || exit 1
if [ $mode != quick ]; then
  install_missing "${client_packages[@]}" || exit 1
  command -v node >/dev/null || install_missing nodejs || exit 1
  command -v npm >/dev/null || install_missing npm || exit 1
fi
[ $mode != full ] || install_missing "${full_packages[@]}" || exit 1

stage "build" 1500 build release
stage "unit and property tests" 600 unit_tests release
if [ $mode != quick ]; then
  stage "style" 60 /usr/bin/python3 tests/tidy.py
  stage "wire tests, one loop" 400 wire_tests release 1
  stage "wire tests, two loops" 400 wire_tests release 2
  stage "crash loop" 200 crash_loop_quick
  stage "stock clients" 600 client_tests
fi
if [ $mode = full ]; then
  stage "format" 120 check_format
  stage "types of the examples" 120 /usr/bin/mypy --strict --ignore-missing-imports --cache-dir "$work/mypy" exchange/examples
  stage "instructions a message" 300 instructions
  stage "installed and packaged" 120 bash tests/installed.sh build/release
  crashes
  sanitizers
  stage "build of the fuzzers" 1500 build_fuzzers
  stage "fuzzing" 600 fuzz
fi

# Once more, where a reader of a long log looks first.
[ ! -e "$work/failures" ] || cat "$work/failures"
printf '\n%-36s %-8s %8s  %s\n' stage result seconds tests
for i in "${!names[@]}"; do
  printf '%-36s %-8s %8d  %s\n' "${names[$i]}" "${outcomes[$i]}" "${seconds[$i]}" "${counts[$i]}"
done
[ $mode = full ] || echo "not run in this mode: see --full"
printf '%d passed, %d failed, %d skipped\n' "$passed" "$failed" "$skipped"
[ "$failed" -eq 0 ]
