# The stages of tests/run.sh in their order, and what they need installed. run.sh explains the columns,
# and sets root, work (a temporary directory) and mode.
# shellcheck shell=bash disable=SC2154

stage build quick build 400 "" "the broker and its tools"
stage build-tests quick build 400 build "the unit tests and simulators"
stage build-ahead full build 5 "" "starts the sanitizer builds, which use idle CPU time"
stage unit quick tests 200 build-tests "unit and property tests, simulated crashes; with --full, those of storage"
stage style default check 10 "" "includes, line lengths and thread rules"
stage scripts default tests 20 "" "the run scripts themselves"
stage wire default tests 150 build "AMQP frames and HTTP requests against the daemon, four event loops"
stage docs default tests 20 build "the manual: links, reference and examples"
stage crash default tests 30 build "kill -9 under load, with a ledger of confirmed messages"
stage python-clients default tests 80 build "pika, py-amqp, kombu, aio-pika and Celery"

stage wire-one-loop full tests 60 build "the main wire tests with one event loop; with --long, all of them"
stage conservation full tests 60 build "random combinations of features, with a ledger of confirmed messages"
stage cluster full tests 130 build "clusters and warm standbys"
stage wire-follower full tests 100 build "wire tests through a follower; with --long, all that can use one"
stage other-clients full tests 60 build "clients in C, Go, Java, JavaScript, PHP and Ruby"
stage amqp10-clients full tests 60 build "RabbitMQ's AMQP 1.0 clients for Python and Go, and Qpid JMS"
stage operations full tests 60 build "the HTTP API, rabbitmqadmin, promtool and Flower"
stage ui full tests 120 build "the management UI in Chromium"
stage format full check 10 "" "clang-format"
stage lint-ahead full build 60 build "starts the linters, which use idle CPU time after those builds"
stage instructions full tests 40 build "instructions per message"
stage installed full check 20 build "cmake --install, the Debian package and the tarball"
stage chart long tests 30 build "the Helm chart; needs helm, which Debian does not have"
stage first-start full check 250 "" "server/run.sh builds without Rust and serves a client"
stage power-cut full tests 70 build "power cuts under load"
stage kill-two-loops full tests 60 build "kill -9 with two event loops"
stage power-cut-xfs full tests 50 build "power cuts on XFS with two event loops"
stage power-cut-declares full tests 30 build "power cuts after declares"
stage kill-streams full tests 30 build "kill -9 with streams"
stage power-cut-streams full tests 30 build "power cuts with streams and two event loops"
stage power-cut-mqtt full tests 30 build "power cuts with MQTT sessions, retained messages and two event loops"
stage cluster-faults full tests 100 build "three nodes with kills and network cuts"
stage damage full tests 130 build "corrupt files"
stage disk-faults full tests 100 build "full and failing disks"
stage containers full tests 100 build "small memory limits"
stage deep-queue full tests 60 build "a million messages in one queue"
stage kill-long long tests 220 build "sixty rounds of kill -9"
stage build-debug long build 400 "" "each source by itself, without precompiled headers"
stage build-asan full build 500 "" "Clang with the address and undefined-behaviour sanitizers"
stage unit-asan full tests 200 build-asan "unit tests under ASan and UBSan"
stage wire-asan full tests 200 build-asan "wire tests under ASan, four event loops"
stage cluster-asan full tests 120 build-asan "clusters under ASan"
stage wire-asan-one-loop long tests 200 build-asan "wire tests under ASan, one event loop"
stage build-tsan full build 400 "" "GCC with the thread sanitizer"
stage unit-tsan long tests 600 build-tsan "unit tests under TSan"
stage wire-tsan full tests 300 build-tsan "wire tests under TSan, four event loops"
stage cluster-tsan full tests 120 build-tsan "clusters under TSan"
stage build-fuzz full build 200 "" "the fuzzers"
stage fuzz full tests 150 build-fuzz "every parser under libFuzzer"
stage lint full tests 600 lint-ahead "clang-tidy, ruff, shellcheck, mypy, eslint, tsc and clippy"

# These stages wait more than they work.
beside docs python-clients
beside wire-follower amqp10-clients
beside other-clients ui

# install_for_stages STAGE...
install_for_stages() {
  local name had_mosquitto=false packages=(python3 libgtest-dev librapidcheck-dev)
  for name in "$@"; do
    case $name in
      wire* | conservation | docs | crash | kill* | power-cut* | cluster* | operations | ui)
        packages+=(python3-qpid-proton) ;;&
      amqp10-clients) packages+=(gcc python3-dev python3-venv golang-go ca-certificates default-jdk-headless maven) ;;
      build-asan | build-fuzz) packages+=(clang-19 libclang-rt-19-dev) ;;
      scripts | wire* | conservation | docs | crash | python-clients | cluster* | operations | ui)
        packages+=(python3-pytest python3-pytest-timeout python3-pika python3-jwt python3-cryptography openssl) ;;&
      docs) packages+=(curl python3-jsonschema python3-yaml) ;;
      wire*) packages+=(gcc mount util-linux iproute2 mosquitto mosquitto-clients python3-paho-mqtt python3-stomp) ;;
      python-clients | operations) packages+=(python3-amqp python3-kombu python3-aio-pika python3-celery) ;;&
      other-clients | cluster* | operations)
        packages+=(gcc librabbitmq-dev amqp-tools golang-go golang-github-rabbitmq-amqp091-go-dev ruby-bunny
          default-jdk-headless librabbitmq-client-java php-cli php-amqp php-amqplib php-mbstring python3-aio-pika) ;;&
      ui) packages+=(chromium fonts-dejavu-core mosquitto-clients) ;;&
      operations | format | lint*) packages+=(python3-venv) ;;&
      other-clients | cluster* | operations | ui | lint*)
        is_at_least "$(version_of node)" 18.18 || packages+=('nodejs>=18.18')
        command -v npm >/dev/null || packages+=(npm)
        ;;&
      lint*) packages+=(clang-tidy-19 shellcheck git mypy) ;;
      instructions) packages+=(valgrind) ;;
      installed | first-start) packages+=(dpkg-dev file patchelf amqp-tools) ;;
      chart) packages+=(python3-pytest python3-pytest-timeout python3-pika python3-yaml openssl) ;;
      crash) packages+=(gcc mount util-linux e2fsprogs) ;;
      power-cut* | cluster* | damage | disk-faults | containers)
        packages+=(strace e2fsprogs xfsprogs btrfs-progs mount util-linux iproute2 nftables) ;;
    esac
  done
  ! is_full_run || packages+=(libbenchmark-dev)
  mapfile -t packages < <(printf '%s\n' "${packages[@]}" | sort -u)
  [ ! -e /usr/sbin/mosquitto ] || had_mosquitto=true
  install_build_packages && install_missing "${packages[@]}" && need_program /usr/bin/python3 3.11 || return 1
  if ! $had_mosquitto && [ -e /usr/sbin/mosquitto ] && [ -d /run/systemd/system ]; then
    echo "Debian starts Mosquitto on port 1883. No test needs that service: sudo systemctl disable --now mosquitto" >&2
  fi
  if [[ " $* " = *" build"* ]] && { is_full_run || [ "$LEVERET_CLUSTER" = ON ]; }; then
    install_cluster_packages || return 1
  fi
  if [[ " $* " =~ \ (other-clients|cluster|operations|ui|lint-ahead)\  ]]; then need_program node 18.18; fi
}

is_full_run() { [[ $mode = full || $mode = long ]]; }

# by_length USUAL LONG: prints the one for this run.
by_length() { if [ "$mode" = long ]; then echo "$2"; else echo "$1"; fi; }

# The smaller runs test what server/run.sh has built. The others need the cluster's engine, and get
# the rest from ccache.
main_build() { if is_full_run; then echo full; else echo server; fi; }

# use_daemon BUILD [LOOPS]: says which daemon the tests start.
use_daemon() {
  export LEVERET_BINARY=$root/build/$1/server/leveret LEVERET_LOOPS=${2:-1}
  export LEVERET_MANAGEMENT_PORT=0 LEVERET_METRICS_PORT=0
  export ASAN_OPTIONS=detect_stack_use_after_return=1 UBSAN_OPTIONS=print_stacktrace=1:halt_on_error=1
}

pytest() { /usr/bin/python3 -m pytest -q -p no:cacheprovider --timeout 600 "$@"; }

# build BUILD TARGET...: BUILD is a folder of build/, and for the sanitizers the name of a preset.
build() {
  case $1 in
    server)
      build_broker build/server "-DLEVERET_TESTS=ON -DLEVERET_BENCHMARKS=OFF -DLEVERET_CLUSTER=${LEVERET_CLUSTER:-OFF}" "${@:2}"
      ;;
    full) build_broker build/full -DLEVERET_CLUSTER=ON "${@:2}" ;;
    *)
      # The stage build-ahead may still be working there.
      {
        flock 9
        cmake --preset "$1" -DLEVERET_CLUSTER=ON -DLEVERET_STRICT="${LEVERET_STRICT:-OFF}" \
          ${batches:+"-DLEVERET_BATCHES=$batches"} >"$work/$1.log" 2>&1 || { cat "$work/$1.log"; return 1; }
        cmake --build --preset "$1" --target "${@:2}" -- -k 0
      } 9>"$work/$1.lock"
      ;;
  esac
}

# Random tests have a fixed seed, so that a commit always gets the same inputs. The long run tries new seeds.
seed() { by_length 1 "$SRANDOM"; }

# unit_tests BUILD OPTION...: a seed in RC_PARAMS overrides the usual one.
unit_tests() {
  use_daemon "$1"
  RC_PARAMS="seed=$(seed) ${RC_PARAMS:-}" \
    ctest --test-dir "build/$1" --output-on-failure --no-tests=error -j 2 -L unit "${@:2}"
}

# The release build runs the tests of storage with more seeds and cases. The two sweeps over a database's bytes
# spend their time in SQLite, which the sanitizers do not see.
sanitized_unit_tests() {
  local code=0
  unit_tests "$1" -LE store || code=1
  LEVERET_SIM_SEEDS=$(by_length 200 2000) LEVERET_SIM_CLUSTER_SEEDS=$(by_length 50 500) \
    LEVERET_SIM_KEY_SEEDS=$(by_length 30 200) RC_PARAMS="max_success=$(by_length 15 100) ${RC_PARAMS:-}" \
    unit_tests "$1" -L store -E "$(by_length 'MetadataDamage.(WhateverIsInTheHeader|AFlippedBitAnywhere)' '^$')" || code=1
  return $code
}

# pytest_side_by_side JOBS PARTS FOLDER FILES OPTION...: splits the test files whose names match the pattern FILES into
# PARTS, and runs JOBS of them at a time. With more parts than jobs, no job stands idle while another has much left.
pytest_side_by_side() {
  local part code=0 files
  for ((part = 0; part < $2; ++part)); do
    mapfile -t files < <(find "$3" -name 'test_*.py' -printf '%s %p\n' | sort -rn | grep -E "$4" |
      awk "(NR - 1) % $2 == $part {print \$2}")
    [ ${#files[@]} -gt 0 ] || continue
    while (($(jobs -pr | wc -l) >= $1)); do wait -n; done
    # Each start of pytest closes its default folder to other users, which some running tests have opened.
    # Exit code 5 says that the options select no test of this part.
    {
      pytest --basetemp "$work/p$part" "${@:5}" "${files[@]}" || [ $? = 5 ] || echo "part $part" >>"$work/parts-failed"
      # Each broker has allocated 80 MB.
      rm -rf "$work/p$part"
    } >"$work/part.$part" 2>&1 &
  done
  wait
  cat "$work"/part.*
  [ ! -e "$work/parts-failed" ] || code=1
  rm -f "$work"/part.* "$work/parts-failed"
  return $code
}

# wire_tests BUILD LOOPS FILES OPTION...: the tests wait more than they work, so four run at a time.
wire_tests() { use_daemon "$1" "$2" && pytest_side_by_side 4 16 tests/integration "$3" --maxfail 10 "${@:4}"; }

# cluster_tests BUILD LOOPS OPTION...
cluster_tests() { use_daemon "$1" "$2" && pytest_side_by_side 3 16 tests/cluster . -m "$(by_length 'not long' '')" "${@:3}"; }

# crash_tests PROGRAM ARGUMENT...: some of them need root, and say so.
crash_tests() {
  use_daemon "$(main_build)"
  /usr/bin/python3 "tests/crash/$1" "${@:2}"
}

crash_loop() { crash_tests crash_loop.py --seed "$(seed)" "$@"; }

client_tests() {
  use_daemon "$(main_build)"
  LEVERET_QUEUE_FEATURES=1 bash tests/interop/run.sh "$@"
}

npm_install() { npm ci --prefix "$1" --no-audit --no-fund --loglevel=error; }

# python_tool NAME VERSION: puts a program of PyPI on the PATH, for versions that not every Debian release has.
python_tool() {
  if [ ! -x "build/tools/bin/$1" ]; then
    /usr/bin/python3 -m venv build/tools && build/tools/bin/pip install --quiet "$1==$2" || return 1
  fi
  PATH=$root/build/tools/bin:$PATH
}

stage_build() { build "$(main_build)" leveret leveretctl leveret-bench; }

# The full run compiles the other unit tests only once, with the sanitizers.
stage_build_tests() {
  if [ "$mode" = full ]; then
    build full test_store tests/sim/all tests/bench/micro/all
  else
    build "$(main_build)" all
  fi
}

# when_idle COMMANDS: runs them in the background on idle CPU time, after those of earlier calls. Most tests wait
# more than they work.
when_idle() {
  if (($(build_memory_mib) < 8000)); then
    echo "With less than 8 GB of free memory, nothing runs beside the tests."
    return
  fi
  # A new session gets a scheduler group of its own, and that group needs the low priority too.
  # shellcheck disable=SC2016
  setsid nice -n 19 ionice -c 3 flock "$work/idle.lock" bash -c 'echo 19 >/proc/self/autogroup; stage() { :; }
    beside() { :; }
    . server/packages.sh; . "$stage_file"; eval "$0"' "$1" </dev/null >/dev/null 2>&1 &
  echo $! >>"$work/background.pid"
}

# The stages of these builds finish them, and report their errors.
stage_build_ahead() { when_idle 'stage_build_asan; stage_build_tsan'; }

stage_unit() {
  local only=()
  [ "$mode" != full ] || only=(-L store)
  [ "$mode" != long ] || export LEVERET_SIM_SEEDS=10000
  LEVERET_SIM_CLUSTER_SEEDS=$(by_length 1000 10000) unit_tests "$(main_build)" "${only[@]}"
}

stage_style() { /usr/bin/python3 tests/tidy.py; }
stage_scripts() { pytest tests/scripts; }
stage_wire() { wire_tests "$(main_build)" 4 .; }
stage_docs() { use_daemon "$(main_build)" && pytest tests/docs; }
stage_crash() {
  use_daemon "$(main_build)" && pytest tests/crash && crash_loop --rounds 5 &&
    crash_loop --rounds 3 --mqtt
}
stage_python_clients() { client_tests pika py-amqp kombu aio-pika celery queue-features; }

# With one loop, every queue is on the loop of its clients, and no message passes between threads.
stage_wire_one_loop() {
  local names='acks|confirms|consumer_patterns|deduplication|delayed_exchange|direct_reply_to|exclusive|flow_control|gather'
  names+='|get|group_commit|mandatory|memory_budget|mqtt|qos|queue_features_.*|queue_lifecycle|recover|requeue_order'
  names+='|restart|routing_slip|shovels|stomp|stream_clients|tx|websocket|amqp10_(credit|outcomes|publishers)'
  wire_tests full 1 "$(by_length "test_($names)[.]py" .)"
}

stage_conservation() {
  use_daemon full && pytest tests/conservation && tests/conservation/run.py --seeds 100 || return 1
  [ "$mode" != long ] || tests/conservation/run.py --first "$SRANDOM" --seeds 500
}

stage_cluster() { npm_install tests/interop/node && cluster_tests full 1; }

stage_wire_follower() {
  local names='confirms|tx|get|large_messages|frame_max|framing_errors|exclusive|qos|direct_reply_to|permissions'
  local files
  names+='|recover|mandatory|negotiation|stream_clients|gather|amqp10_(credit|sessions)'
  mapfile -t files < <(find tests/integration -name 'test_*.py' | grep -E "$(by_length "test_($names)[.]py" .)" | sort)
  use_daemon full && LEVERET_TEST_THROUGH_FOLLOWER=1 pytest "${files[@]}"
}

stage_other_clients() {
  # Without its package that one client fails, and the others still run.
  npm_install tests/interop/node
  client_tests librabbitmq amqp-tools amqp091-go bunny rabbitmq-java-client php-amqplib php-amqp amqplib
}

stage_amqp10_clients() {
  local client
  for client in python go jms; do bash tests/interop/install.sh $client & done
  # A client that could not be installed fails below.
  wait
  client_tests rabbitmq-amqp-python rabbitmq-amqp-go qpid-jms
}

stage_operations() { use_daemon full && bash tests/operations/run.sh; }

stage_ui() {
  use_daemon full
  npm_install tests/ui && node --test --test-reporter=tap tests/ui/*.test.js
}

# Other versions of clang-format lay out some lines differently.
stage_format() {
  local program=clang-format-14
  command -v $program >/dev/null || { program=clang-format && python_tool $program 14.0.6; } || return 1
  # Not git's list: this must work in an unpacked archive, and in a checkout of another user.
  find protocol config exchange queue server tests \( -name '*.h' -o -name '*.cc' \) -print0 |
    xargs -0 $program --dry-run -Werror
}

stage_lint_ahead() {
  python_tool ruff 0.17.8 && npm_install tests/ui || return 1
  if ! cargo clippy --version >/dev/null 2>&1; then
    if [ -n "$(installed_version cargo-web)" ]; then install_missing rust-web-clippy; else install_missing rust-clippy; fi
  fi
  when_idle lint_once
}

# Leaves the linters' output and exit code in the work directory, unless they are there already.
lint_once() {
  local options=()
  [ "$mode" != long ] || options=(--all-checks)
  {
    flock 9
    [ ! -s "$work/lint.code" ] || return 0
    PATH=$root/build/tools/bin:$PATH /usr/bin/python3 tests/lint.py --build build/full "${options[@]}" >"$work/lint.log" 2>&1
    echo $? >"$work/lint.code"
  } 9>"$work/lint.lock"
}

stage_lint() { lint_once && cat "$work/lint.log" && [ "$(cat "$work/lint.code")" = 0 ]; }

stage_instructions() { use_daemon full && tests/bench/instructions.py --binary "$LEVERET_BINARY"; }
stage_installed() { use_daemon full && bash tests/installed.sh build/full; }
stage_chart() {
  command -v helm >/dev/null || { echo "This stage needs Helm. Put helm into PATH." && return 1; }
  use_daemon full && pytest tests/chart
}
stage_first_start() { use_daemon server && bash tests/first_start.sh; }
stage_power_cut() { crash_loop --rounds "$(by_length 6 20)" --mode powercut --paging-budget 1MiB; }
stage_kill_two_loops() { crash_loop --rounds "$(by_length 8 15)" --loops 2 --paging-budget 1MiB; }
stage_power_cut_xfs() { crash_loop --rounds "$(by_length 4 10)" --mode powercut --fs xfs --loops 2; }
stage_power_cut_declares() { crash_loop --rounds 100 --declares; }
stage_kill_streams() { crash_loop --rounds "$(by_length 5 30)" --streams; }
stage_power_cut_streams() { crash_loop --rounds "$(by_length 5 30)" --streams --mode powercut --loops 2; }
stage_power_cut_mqtt() { crash_loop --rounds "$(by_length 8 40)" --mqtt --mode powercut --loops 2; }
stage_cluster_faults() {
  crash_tests ../cluster/fault_loop.py --seed "$(seed)" --faults "$(by_length 26 130)" --election-timeout 600ms
}
stage_damage() { crash_tests damage.py --seed "$(seed)" --trials "$(by_length 6 30)" --verify --paging-budget 1MiB; }
stage_disk_faults() { crash_tests disk_faults.py; }
stage_containers() { crash_tests containers.py; }
stage_deep_queue() { crash_tests deep_queue.py --messages 1000000; }
stage_kill_long() { crash_loop --rounds 60; }
stage_build_debug() { build debug leveret leveret-bench; }
stage_build_asan() { build asan all; }
stage_unit_asan() { sanitized_unit_tests asan; }
stage_wire_asan() { wire_tests asan 4 . -m "not memory"; }
stage_cluster_asan() { cluster_tests asan 2 -k "not stock_client$(by_length ' and not outvote and not pile_up' '')"; }
stage_wire_asan_one_loop() { wire_tests asan 1 . -m "not memory"; }

stage_build_tsan() {
  # Sanitizers make GCC warn about correct code, and the main build has checked the same sources.
  LEVERET_STRICT=OFF
  # Two large batches compile in much less time, but each needs several GB. The choice must not change between calls.
  local batches=library
  if grep -qs '^LEVERET_BATCHES:STRING=few' build/tsan/CMakeCache.txt; then
    batches=few
  elif [ ! -e build/tsan/CMakeCache.txt ] && (($(build_memory_mib) >= 12000)); then
    batches=few
  fi
  if [ "$mode" = long ]; then build tsan all; else build tsan leveret leveret-bench leveretctl; fi
}

stage_unit_tsan() { sanitized_unit_tests tsan; }

stage_wire_tsan() {
  # The tests in which threads meet.
  local pattern='_(acks|at_least|blocked|config_reload|confirms|consumers|dedup|delayed|diagnosis|direct_reply|exclusive'
  pattern+='|federation_(failures|links)|gather|log[.]|logins|mqtt|queue_features_dead|queue_life|recent|restart|retained'
  pattern+='|router_control|shovel_failures|shovels|signals|stomp|streams|websocket'
  pattern+='|amqp10_(credit|management|outcomes|publishers|termini))'
  wire_tests tsan 4 "$(by_length "$pattern" .)" -m "not memory"
}

stage_cluster_tsan() {
  cluster_tests tsan 2 -k "$(by_length 'in_turn or same_bytes or shows or rots or backup or silent_follower or before_it_leads or repeated_request' 'not stock_client')"
}

# The preset fuzz gives the fuzzers finer feedback, at the price of another build.
fuzz_build() { by_length asan fuzz; }
stage_build_fuzz() { build "$(fuzz_build)" fuzz; }

# fuzz_one NAME LIMIT: LIMIT is an option of libFuzzer.
fuzz_one() {
  local code=0
  cp -r "tests/fuzz/corpus/$1" "$work/corpus-$1" || return 1
  LEVERET_FUZZER=$1 "build/$fuzz_folder/tests/fuzz/fuzz" "$2" -max_len=8192 -timeout=60 -rss_limit_mb=2048 \
    -verbosity=0 -print_final_stats=1 -artifact_prefix="$work/" "$work/corpus-$1" >"$work/fuzz-$1" 2>&1 || code=1
  echo "fuzz: $((1 - code)) passed, $code failed ($1, $2, $(grep executed_units "$work/fuzz-$1"))"
  [ $code = 0 ] || tail -n 80 "$work/fuzz-$1"
  return $code
}

# Prints the fuzzers that the last fifty commits concern: the harness changed, or a header that it includes, or
# that header's source. Without a history, it prints all.
changed_fuzzers() {
  local file sources
  for file in tests/fuzz/fuzz_*.cc; do
    mapfile -t sources < <(sed -n 's/^#include "\(.*\)h"/\1*/p' "$file")
    git diff --quiet HEAD~50 -- "$file" "${sources[@]}" 2>/dev/null || echo "$file"
  done
}

# Every fuzzer replays its corpus, and those of changed parsers share a minute. FUZZ_SECONDS gives each that time.
stage_fuzz() {
  local file name changed seconds=${FUZZ_SECONDS:-$(by_length '' 60)}
  fuzz_folder=$(fuzz_build)
  use_daemon "$fuzz_folder"
  export fuzz_folder
  export -f fuzz_one
  changed=$(changed_fuzzers)
  # shellcheck disable=SC2016
  for file in tests/fuzz/fuzz_*.cc; do
    name=$(basename "${file#*fuzz_}" .cc)
    if [[ -n $seconds || $changed = *"$file"* ]]; then
      echo "$name -max_total_time=${seconds:-$((1 + 59 / $(wc -l <<<"$changed")))}"
    else
      echo "$name -runs=0"
    fi
  done | xargs -P 2 -n 2 bash -c 'fuzz_one "$@"' fuzz
}
