#!/usr/bin/env bash
# Builds Leveret and runs its tests, on a Debian 12 machine with nothing but the base system.
#
#   tests/run.sh           unit, property, wire, crash, cluster, client and browser tests, about twenty minutes
#   tests/run.sh --quick   unit and property tests alone
#   tests/run.sh --full    adds linters, power cuts, failing disks, sanitizers and fuzzing; about an hour
#   tests/run.sh --long    everything at its full length, about two hours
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
  --long) mode=long ;;
  *) sed -n '2,9p' "$0"; exit 2 ;;
esac

export LC_ALL=C.UTF-8 CCACHE_BASEDIR=$root CCACHE_NOHASHDIR=1 CCACHE_SLOPPINESS=pch_defines,time_macros
export LEVERET_MANAGEMENT_PORT=0 LEVERET_METRICS_PORT=0
# by_length FULL LONG: prints the one for this mode.
by_length() { if [ $mode = long ]; then echo "$2"; else echo "$1"; fi; }
fuzz_seconds=${FUZZ_SECONDS:-$(by_length 8 60)}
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
  python3-jwt python3-cryptography openssl python3-venv chromium fonts-dejavu-core
  php-cli php-amqp php-amqplib php-mbstring
)
full_packages=(
  clang-14 clang-format-14 clang-tidy-14 shellcheck git lld-14 libclang-rt-14-dev
  strace e2fsprogs xfsprogs btrfs-progs mount util-linux valgrind dpkg-dev file mypy iproute2 nftables
)

names=() outcomes=() counts=() seconds=()
passed=0 failed=0 skipped=0

# stage NAME LIMIT COMMAND...: runs it with a time limit and keeps its log only to count tests in it.
# LIMIT is the seconds that the stage takes on two idle cores; only a hang makes it take ten times as long.
stage() {
  local name=$1 limit=$(($2 * 10)) begin=$SECONDS log=$work/stage.log code p f s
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
  grep -E -A 4 'ERROR: |WARNING: ThreadSanitizer|runtime error:|: Failure$|VIOLATED|^E  |^ *error: |\*\*\*(Failed|Exception|Timeout)' \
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
    /^(crash|instructions|lint): [0-9]+ passed, [0-9]+ failed/ { p += $2; f += $4 }
    /^# pass / { p += $3 }
    /^# (fail|cancelled) / { f += $3 }
    /not possible here: |\*\*\*Skipped/ { ++s }
    END { print p + 0, f + 0, s + 0 }' "$1"
}

# build PRESET TARGET...
build() {
  cmake --preset "$1" -DLEVERET_CLUSTER=ON >"$work/configure.log" 2>&1 || { cat "$work/configure.log"; return 1; }
  cmake --build --preset "$1" --target "${@:2}"
}

# The default build, which needs nothing of Rust, has no engine and says so.
build_without_rust() {
  local section='cluster: {name: x, node: a, nodes: {a: localhost}, secret: 0123456789abcdef}'
  cmake --preset release -B build/plain -DLEVERET_TESTS=OFF >"$work/configure.log" 2>&1 || return 1
  cmake --build build/plain --target leveret -j 2 || return 1
  ! grep -qE 'cargo|protoc\b' build/plain/build.ninja || return 1
  echo "$section" >"$work/cluster.yaml"
  { build/plain/server/leveret --check-config --config "$work/cluster.yaml" 2>&1 || true; } | grep 'built without clusters'
}

# unit_tests PRESET [FOLDER]
unit_tests() { ctest --test-dir "build/$1/${2:-}" --output-on-failure --no-tests=error -j 2 -L unit; }

# wire_tests PRESET LOOPS FILES OPTION...: FILES is a pattern of their names. The tests wait more than they work, so
# four parts go side by side.
wire_tests() {
  local part code=0 pids=() files
  for part in 0 1 2 3; do
    mapfile -t files < <(find tests/integration -name 'test_*.py' | sort | grep -E "$3" | awk "NR % 4 == $part")
    LEVERET_BINARY=$root/build/$1/server/leveret LEVERET_LOOPS=$2 \
      /usr/bin/python3 -m pytest -q -p no:cacheprovider --timeout 600 --maxfail 20 "${@:4}" "${files[@]}" \
      >"$work/wire.$part" 2>&1 &
    pids+=($!)
  done
  for part in 0 1 2 3; do
    wait "${pids[$part]}" || code=1
    cat "$work/wire.$part"
  done
  return $code
}

# cluster_tests PRESET LOOPS OPTION...: in two parts side by side.
cluster_tests() {
  local first code=0 pytest=(/usr/bin/python3 -m pytest -q -p no:cacheprovider --timeout 600 "${@:3}")
  export LEVERET_BINARY=$root/build/$1/server/leveret LEVERET_LOOPS=$2
  "${pytest[@]}" tests/cluster/test_failover.py >"$work/cluster.1" 2>&1 &
  first=$!
  "${pytest[@]}" tests/cluster --ignore tests/cluster/test_failover.py || code=1
  wait $first || code=1
  cat "$work/cluster.1"
  return $code
}

# Debian 12 has no ruff.
lint() {
  if ! command -v ruff >/dev/null; then
    /usr/bin/python3 -m venv build/ruff && build/ruff/bin/pip install --quiet ruff==0.17.8 || return 1
  fi
  cargo clippy --version >/dev/null 2>&1 || { . server/packages.sh && install_missing rust-web-clippy; } || return 1
  PATH=$PATH:$root/build/ruff/bin /usr/bin/python3 tests/lint.py "$@"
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

page_tests() {
  npm ci --prefix tests/page --no-audit --no-fund --loglevel=error || return 1
  LEVERET_BINARY=$root/build/release/server/leveret node --test --test-reporter=tap tests/page/*.test.js
}

check_format() {
  # Not git's list: this must work in an unpacked archive, and in a checkout of another user.
  find protocol config exchange queue server tests -name '*.h' -o -name '*.cc' |
    xargs clang-format-14 --dry-run -Werror
}

fuzz_one() {
  local code=0
  cp -r "tests/fuzz/corpus/$1" "$work/corpus-$1" || return 1
  "build/fuzz/tests/fuzz/fuzz_$1" -max_total_time="$fuzz_seconds" -max_len=8192 -timeout=60 -rss_limit_mb=2048 \
    -verbosity=0 -print_final_stats=1 -artifact_prefix="$work/" "$work/corpus-$1" >"$work/fuzz-$1" 2>&1 || code=1
  echo "$1, $fuzz_seconds s: $(grep executed_units "$work/fuzz-$1")"
  [ $code = 0 ] || tail -n 80 "$work/fuzz-$1"
  return $code
}

fuzz() {
  # shellcheck disable=SC2016
  find tests/fuzz -name 'fuzz_*.cc' | sed 's/.*fuzz_//; s/.cc$//' | sort | xargs -P 2 -n 1 bash -c 'fuzz_one "$1"' fuzz
}

# Stages run in a shell of their own, so that a time limit can end them.
export root work fuzz_seconds
export -f build unit_tests wire_tests lint crash_tests instructions crash_loop_quick client_tests page_tests
export -f check_format fuzz fuzz_one build_without_rust cluster_tests

sanitizers() {
  export ASAN_OPTIONS=detect_stack_use_after_return=1 UBSAN_OPTIONS=print_stacktrace=1:halt_on_error=1
  # The release build has run more seeds, and each property a hundred times.
  LEVERET_SIM_SEEDS=$(by_length 500 2000) RC_PARAMS=max_success=$(by_length 20 100)
  LEVERET_SIM_CLUSTER_SEEDS=$(by_length 100 500)
  export LEVERET_SIM_SEEDS LEVERET_SIM_CLUSTER_SEEDS RC_PARAMS
  stage "build with Clang, ASan and UBSan" 500 build asan all
  stage "unit tests under ASan and UBSan" 200 unit_tests asan
  stage "wire tests under ASan, two loops" 200 wire_tests asan 2 . -m "not memory"
  stage "clusters under ASan, two loops" 120 cluster_tests asan 2 -k "not stock_client"
  if [ $mode = long ]; then
    stage "wire tests under ASan, one loop" 200 wire_tests asan 1 . -m "not memory"
    stage "build with TSan" 600 build tsan all
    stage "unit tests under TSan" 600 unit_tests tsan
    stage "wire tests under TSan, two loops" 500 wire_tests tsan 2 . -m "not memory"
  else
    # The tests in which threads meet.
    local files='_(acks|at_least|blocked|config_reload|confirms|consumers|dedup|delayed|direct_reply|exclusive|get|log'
    files+='|diagnosis|publish_rate|qos|queue_features_dead|queue_life|recent|restart|router_control|signals|streams|tx)'
    stage "build with TSan" 200 build tsan leveret leveret-bench leveretctl
    stage "wire tests under TSan, two loops" 150 wire_tests tsan 2 "$files" -m "not memory"
  fi
  stage "clusters under TSan, two loops" 120 cluster_tests tsan 2 -k "$(by_length 'in_turn or same_bytes or shows or rots' 'not stock_client')"
}

# Killed, without power, damaged, on disks that fail. Some of it needs root, and says so.
crashes() {
  stage "crash loop, power cut" 70 crash_tests crash_loop.py --rounds "$(by_length 6 20)" --mode powercut
  stage "SIGKILL, two loops" 60 crash_tests crash_loop.py --rounds "$(by_length 8 15)" --loops 2
  stage "power cut, two loops, xfs" 50 crash_tests crash_loop.py --rounds "$(by_length 4 10)" --mode powercut --fs xfs --loops 2
  stage "power cuts after declares" 30 crash_tests crash_loop.py --rounds 100 --declares
  stage "streams, SIGKILL" 30 crash_tests crash_loop.py --rounds "$(by_length 5 30)" --streams
  stage "streams, power cut, two loops" 30 crash_tests crash_loop.py --rounds "$(by_length 5 30)" --streams --mode powercut --loops 2
  stage "three nodes, faults" 100 crash_tests ../cluster/fault_loop.py --faults "$(by_length 26 130)" --election-timeout 600ms
  stage "damage at rest" 130 crash_tests damage.py --trials "$(by_length 6 30)" --verify
  stage "disk faults" 100 crash_tests disk_faults.py
  stage "small containers" 100 crash_tests containers.py
  stage "deep queue" 60 crash_tests deep_queue.py --messages 1000000
}

install_missing "${build_packages[@]}" "${test_packages[@]}" || exit 1
install_cluster_packages || exit 1
if [ $mode != quick ]; then
  install_missing "${client_packages[@]}" || exit 1
  command -v node >/dev/null || install_missing nodejs || exit 1
  command -v npm >/dev/null || install_missing npm || exit 1
fi
[[ $mode != full && $mode != long ]] || install_missing "${full_packages[@]}" || exit 1

stage "build" 600 build release all
stage "unit and property tests" 200 env LEVERET_SIM_CLUSTER_SEEDS="$(by_length 2000 10000)" bash -c 'unit_tests release'
if [ $mode != quick ]; then
  stage "style" 10 /usr/bin/python3 tests/tidy.py
  stage "wire tests, one loop" 130 wire_tests release 1 .
  # --full has two loops under the sanitizers, but for the tests of memory.
  if [ $mode = full ]; then
    stage "wire tests of memory, two loops" 40 env LEVERET_BINARY="$root/build/release/server/leveret" LEVERET_LOOPS=2 \
      /usr/bin/python3 -m pytest -q -p no:cacheprovider -m memory tests/integration
  else
    stage "wire tests, two loops" 130 wire_tests release 2 .
  fi
  stage "crash loop" 30 crash_loop_quick
  stage "clusters and warm copies" 100 cluster_tests release 1
  stage "stock clients" 110 client_tests
  stage "operators' programs" 60 bash tests/operations/run.sh
  stage "management page" 120 page_tests
fi
if [[ $mode = full || $mode = long ]]; then
  stage "format" 10 check_format
  if [ $mode = long ]; then stage "linters, with the analyzer" 900 lint --analyzer; else stage "linters" 200 lint; fi
  stage "instructions a message" 40 instructions
  stage "installed and packaged" 15 bash tests/installed.sh build/release
  stage "build without Rust" 200 build_without_rust
  crashes
  if [ $mode = long ]; then
    stage "crash loop, SIGKILL" 220 crash_tests crash_loop.py --rounds 60
    stage "build of each source by itself" 400 build debug leveret leveret-bench
  fi
  sanitizers
  stage "build of the fuzzers" 200 build fuzz tests/fuzz/all
  stage "fuzzing" $((fuzz_seconds * 12)) fuzz
fi

# Once more, where a reader of a long log looks first.
[ ! -e "$work/failures" ] || cat "$work/failures"
printf '\n%-36s %-8s %8s  %s\n' stage result seconds tests
for i in "${!names[@]}"; do
  printf '%-36s %-8s %8d  %s\n' "${names[$i]}" "${outcomes[$i]}" "${seconds[$i]}" "${counts[$i]}"
done
printf '%-45s %8d\n' total "$SECONDS"
[ $mode = long ] || echo "more is run by --long"
printf '%d passed, %d failed, %d skipped\n' "$passed" "$failed" "$skipped"
[ "$failed" -eq 0 ]
