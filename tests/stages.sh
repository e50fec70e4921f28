# The stages of tests/run.sh. runner/declare.sh explains the columns, and runner/install.sh has their packages.
# A stage can use root, mode, scratch (a temporary directory of its own), part and parts.
# shellcheck shell=bash disable=SC2154
. tests/runner/install.sh

stage build quick build 400 "" "the broker and its tools" lock=compiler
stage build-tests quick build 400 build "the unit tests and simulators" lock=compiler
stage build-asan full build 600 "" "Clang with the address and undefined-behaviour sanitizers" lock=compiler
stage build-tsan full build 400 "" "GCC with the thread sanitizer" lock=compiler
stage build-fuzz full build 400 "" "the fuzzers" lock=compiler
stage build-debug long build 600 "" "each source by itself, without precompiled headers" lock=compiler
stage mosquitto default build 60 "" "unpacks Mosquitto for the tests that compare with it" lock=programs
stage slapd default build 60 "" "unpacks OpenLDAP's server for the tests of LDAP" lock=programs
stage node-packages full build 60 "" "the packages of npm"
stage first-start full check 250 build "server/run.sh builds without Rust and serves a client" lock=compiler
stage lint full tests 600 "build node-packages" "clang-tidy, ruff, shellcheck, mypy, eslint, tsc and clippy" lock=compiler
stage newest-libraries long tests 400 "" "the newest Boost, fmt, spdlog and OpenSSL; needs micromamba" lock=compiler

# This is the longest job, so it starts early, before the sanitizers' tests compete with the browser.
stage ui full tests 300 "build node-packages" "the management UI in Chromium"

# These stages load the disk heavily, or depend on its speed.
stage power-cut full tests 70 build "power cuts under load" lock=disk
stage power-cut-xfs full tests 50 build "power cuts on XFS" lock=disk
stage power-cut-declares full tests 30 build "power cuts after declares" lock=disk
stage power-cut-streams full tests 30 build "power cuts with streams" lock=disk
stage power-cut-mqtt full tests 30 build "power cuts with MQTT sessions and retained messages" lock=disk
stage power-cut-rig full tests 30 "" "the simulated power cut itself" lock=disk
stage cluster-faults full tests 100 build "three nodes with kills and network cuts" lock=disk
stage disk-faults full tests 100 build "full and failing disks" lock=disk
stage containers full tests 100 build "small memory limits" lock=disk
stage deep-queue full tests 60 build "a million messages in one queue" lock=disk
stage damage full tests 130 build "corrupt files" lock=disk

stage python-clients default tests 80 build "pika, py-amqp, kombu, aio-pika and Celery"
stage crash default tests 60 build "kill -9 under load, with a ledger of confirmed messages"
stage unit quick tests 200 build-tests "unit and property tests, simulated crashes; with --full, those of storage" parts=4
stage wire default tests 100 "build mosquitto slapd" "every protocol and the HTTP API against the daemon" parts=8
stage docs default tests 60 build "the manual: links, reference and examples"
stage style default check 30 "" "includes, line lengths and thread rules"
stage scripts default tests 30 "" "the run scripts themselves"

stage wire-memory full tests 100 build "the wire tests that measure memory"
stage wire-one-loop full tests 100 "build mosquitto slapd" "the main wire tests with one event loop; with --long, all" parts=2
stage crash-one-loop full tests 60 build "kill -9 with one event loop"
stage kill-paging full tests 60 build "kill -9 while most messages are paged out"
stage kill-streams full tests 30 build "kill -9 with streams"
stage kill-long long tests 220 build "sixty rounds of kill -9"
stage conservation full tests 100 build "random combinations of features, with a ledger of confirmed messages" parts=2
stage pressure full tests 100 build "consumers alone bring back a broker with a small disk and watermark"
stage bystanders full tests 100 build "ordinary applications beside stops, reloads and other disturbances"
stage cluster full tests 130 "build node-packages slapd" "clusters and warm standbys" parts=3
stage wire-follower full tests 100 build "wire tests through a follower; with --long, all that can use one"
stage other-clients full tests 60 "build node-packages" "clients in C, Go, Java, JavaScript, PHP and Ruby"
stage amqp10-clients full tests 100 build "RabbitMQ's AMQP 1.0 clients for Python and Go, and Qpid JMS"
stage operations full tests 100 "build node-packages" "the HTTP API, rabbitmqadmin, promtool and Flower" lock=programs
stage format full check 30 "" "clang-format"
stage instructions full tests 100 build "instructions per message"
stage installed full check 60 build "cmake --install, the Debian package and the tarball"
stage chart long tests 30 build "the Helm chart; needs helm, which Debian does not have"

stage cluster-asan full tests 200 "build-asan node-packages slapd" "clusters under ASan" parts=6
stage wire-asan full tests 150 "build-asan mosquitto slapd" "wire tests under ASan" parts=16
stage wire-asan-one-loop long tests 150 "build-asan mosquitto slapd" "wire tests under ASan, one event loop" parts=16
stage cluster-tsan full tests 120 "build-tsan node-packages slapd" "clusters under TSan" parts=2
stage wire-tsan full tests 150 "build-tsan mosquitto slapd" "wire tests under TSan" parts=16
stage bystanders-tsan full tests 100 build-tsan "the bystanders of a single broker under TSan"
stage unit-asan full tests 200 build-asan "unit tests under ASan and UBSan" parts=6
stage unit-tsan long tests 600 build-tsan "unit tests under TSan" parts=6
stage fuzz full tests 150 build-fuzz "every parser replays its corpus; with --long, libFuzzer searches" parts=2

stage_alias build-ahead build-asan build-tsan
stage_alias lint-ahead lint
stage_alias kill-two-loops kill-paging

is_full_run() { [[ $mode = full || $mode = long ]]; }

# by_length USUAL LONG: prints the one for this run.
by_length() { if [ "$mode" = long ]; then echo "$2"; else echo "$1"; fi; }

# Some stages leave out tests that --full runs in another stage. They do not if the user has named them, or in --long.
runs_all_tests() { [[ $mode = long || $named = *" $stage_name "* ]]; }

# The smaller runs test what server/run.sh has built. The others need the cluster's engine, and get
# the rest from ccache.
main_build() { if is_full_run; then echo full; else echo server; fi; }

# use_daemon BUILD: says which daemon the tests start.
use_daemon() {
  export LEVERET_BINARY=$root/build/$1/server/leveret
  export LEVERET_MANAGEMENT_PORT=0 LEVERET_METRICS_PORT=0
  export ASAN_OPTIONS=detect_stack_use_after_return=1 UBSAN_OPTIONS=print_stacktrace=1:halt_on_error=1
}

pytest_command=(/usr/bin/python3 -m pytest -q -p no:cacheprovider --timeout 600)
# Each start of pytest closes its default folder to other users, which some running tests have opened.
pytest() { "${pytest_command[@]}" --basetemp "$scratch/p" "$@"; }

# Checkouts with the same sources of the cluster's engine share its build.
cargo_folder() {
  local digest
  digest=$(cat server/ha/cluster/engine/{Cargo.*,src/*} | sha256sum)
  echo "${XDG_CACHE_HOME:-$HOME/.cache}/leveret-cargo/${digest:0:16}"
}

# build BUILD TARGET...: BUILD is a folder of build/. Apart from server and full, it is also the name of a preset.
build() {
  local -x LEVERET_CARGO_DIR
  LEVERET_CARGO_DIR=$(cargo_folder)
  case $1 in
    server) build_broker build/server "-DLEVERET_TESTS=ON -DLEVERET_BENCHMARKS=OFF -DLEVERET_CLUSTER=$LEVERET_CLUSTER" "${@:2}" ;;
    full) build_broker build/full -DLEVERET_CLUSTER=ON "${@:2}" ;;
    dev) LEVERET_BATCHES=small build_preset dev clang++-19 build/dev "-DLEVERET_CLUSTER=$LEVERET_CLUSTER" "${@:2}" ;;
    debug) LEVERET_BATCHES=none build_preset debug "${CXX:-c++}" build/debug -DLEVERET_CLUSTER=ON "${@:2}" ;;
    # Sanitizers make GCC warn about correct code, and the main build has checked the same sources.
    tsan) LEVERET_STRICT=OFF build_preset tsan "${CXX:-c++}" build/tsan -DLEVERET_CLUSTER=ON "${@:2}" ;;
    asan | fuzz) build_preset "$1" clang++-19 "build/$1" -DLEVERET_CLUSTER=ON "${@:2}" ;;
  esac
}

# Random tests have a fixed seed, so that a commit always gets the same inputs. The long run tries new seeds.
seed() { by_length 1 "$SRANDOM"; }

# Copies this job's share of the input lines to the output.
own_share() { awk "(NR - 1) % $parts == $part"; }

# unit_tests BUILD PROGRAM...: runs this job's share of each. A seed in RC_PARAMS overrides the usual one.
unit_tests() {
  local program code=0
  use_daemon "$1"
  for program in "${@:2}"; do
    RC_PARAMS="seed=$(seed) ${RC_PARAMS:-}" GTEST_TOTAL_SHARDS=$parts GTEST_SHARD_INDEX=$part \
      "build/$1/tests/$program" >"$scratch/output" 2>&1 || code=1
    # Keep the name of a test that has printed something, crashed, or taken a second.
    awk '/^\[ RUN/ { name = $0; next } /^(\[-+\]|Note:|Running main|$)|^\[ +OK .*\(..?.? ms\)$/ { name = ""; next }
      name && !/^\[ +OK/ { print name } { name = ""; print } END { if (name) print name }' "$scratch/output"
  done
  return $code
}

# storage_unit_tests BUILD
storage_unit_tests() {
  local programs=(unit/store/test_store sim/test_sim)
  [[ $1 = server && $LEVERET_CLUSTER = OFF ]] || programs+=(sim/test_cluster_sim)
  unit_tests "$1" "${programs[@]}"
}

# other_unit_tests BUILD
other_unit_tests() {
  local programs
  mapfile -t programs < <(find tests/unit -mindepth 1 -maxdepth 1 -type d ! -name store -printf 'unit/%f/test_%f\n')
  unit_tests "$1" "${programs[@]}"
}

# The release build runs the tests of storage with more seeds and cases. The two sweeps over a database's bytes
# spend their time in SQLite, which the sanitizers do not see.
sanitized_unit_tests() {
  local code=0
  other_unit_tests "$1" || code=1
  LEVERET_SIM_SEEDS=$(by_length 200 2000) LEVERET_SIM_CLUSTER_SEEDS=$(by_length 50 500) \
    LEVERET_SIM_KEY_SEEDS=$(by_length 30 200) RC_PARAMS="max_success=$(by_length 15 100) ${RC_PARAMS:-}" \
    GTEST_FILTER=$(by_length '-MetadataDamage.WhateverIsInTheHeader*:MetadataDamage.AFlippedBitAnywhere*' '*') \
    storage_unit_tests "$1" || code=1
  return $code
}

# pytest_share FOLDER FILES OPTION...: runs this job's share of the test files whose paths match the pattern FILES.
pytest_share() {
  local files
  mapfile -t files < <(find "$1" -name 'test_*.py' -printf '%s %p\n' | sort -rn | cut -d ' ' -f 2 | grep -E "$2" | own_share)
  # Exit code 5 says that the options select no test of this share.
  [ ${#files[@]} -eq 0 ] || pytest "${@:3}" "${files[@]}" || [ $? = 5 ]
}

# wire_tests BUILD FILES OPTION...
wire_tests() { use_daemon "$1" && use_programs && pytest_share tests/integration "$2" --maxfail 10 "${@:3}"; }

# cluster_tests BUILD OPTION...
cluster_tests() { use_daemon "$1" && pytest_share tests/cluster . -m "$(by_length 'not long' '')" "${@:2}"; }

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

stage_build() { build "$(main_build)" leveret leveretctl leveret-bench; }

# The full run compiles the other unit tests only once, with the sanitizers.
stage_build_tests() {
  if [ "$mode" = full ]; then
    build full test_store tests/sim/all tests/bench/micro/all
  else
    build "$(main_build)" all
  fi
}

stage_build_asan() { build asan all; }
stage_build_tsan() { if [ "$mode" = long ]; then build tsan all; else build tsan leveret leveret-bench leveretctl; fi; }
stage_build_debug() { build debug leveret leveret-bench; }
stage_mosquitto() { if is_full_run || [ -n "$named" ]; then unpack_mosquitto; fi; }
stage_slapd() { unpack_slapd; }
stage_node_packages() { npm_install tests/interop/node && npm_install tests/ui; }
stage_first_start() { use_daemon server && bash tests/first_start.sh; }

stage_lint() {
  local options=()
  [ "$mode" != long ] || options=(--all-checks)
  python_tool ruff 0.17.8 && /usr/bin/python3 tests/lint.py --build build/full "${options[@]}"
}

# The broker refuses the system's libcurl here, because that uses another OpenSSL.
stage_newest_libraries() {
  bash tests/newest_libraries.sh || return 1
  wire_tests newest 'test_(common_rules|http_limits|tail|logins)[.]py' -m "not memory" -k "not (auth_service or keys_come)"
}

stage_power_cut() { crash_loop --rounds "$(by_length 6 20)" --mode powercut --paging-budget 1MiB; }
stage_power_cut_xfs() { crash_loop --rounds "$(by_length 3 10)" --mode powercut --fs xfs; }
stage_power_cut_declares() { crash_loop --rounds "$(by_length 50 100)" --declares; }
stage_power_cut_streams() { crash_loop --rounds "$(by_length 4 30)" --streams --mode powercut; }
stage_power_cut_mqtt() { crash_loop --rounds "$(by_length 5 40)" --mqtt --mode powercut; }
stage_power_cut_rig() { pytest tests/crash/test_disks.py; }
stage_cluster_faults() {
  crash_tests ../cluster/fault_loop.py --seed "$(seed)" --faults "$(by_length 26 130)" --election-timeout 600ms
}
stage_disk_faults() { crash_tests disk_faults.py; }
stage_containers() { crash_tests containers.py; }
stage_deep_queue() { crash_tests deep_queue.py --messages 1000000; }
stage_damage() { crash_tests damage.py --seed "$(seed)" --trials "$(by_length 6 30)" --verify --paging-budget 1MiB; }

stage_python_clients() { client_tests pika py-amqp kombu aio-pika celery queue-features; }

stage_crash() {
  use_daemon "$(main_build)" && pytest tests/crash --ignore tests/crash/test_disks.py &&
    crash_loop --rounds "$(by_length 3 5)" && crash_loop --rounds 3 --mqtt
}

stage_unit() {
  local code=0
  [ "$mode" != long ] || export LEVERET_SIM_SEEDS=10000 LEVERET_SIM_CLUSTER_SEEDS=10000
  [[ $mode != full || -n $named ]] || export LEVERET_SIM_SEEDS=1000 LEVERET_SIM_CLUSTER_SEEDS=400
  [[ $mode != default || -n $named ]] || export LEVERET_SIM_SEEDS=500 LEVERET_SIM_KEY_SEEDS=100
  storage_unit_tests "$(main_build)" || code=1
  [ "$mode" = full ] || other_unit_tests "$(main_build)" || code=1
  return $code
}

# wire-asan and wire-memory together run all wire tests.
stage_wire() {
  local main='/(amqp|queues|routing|storage)/|test_(common_rules|login_ends|mqtt|stomp|websocket|management)[.]py'
  main+='|test_amqp10_(outcomes|publishers)[.]py'
  if runs_all_tests; then wire_tests "$(main_build)" .; else wire_tests "$(main_build)" "$main" -m "not memory"; fi
}

stage_docs() { use_daemon "$(main_build)" && pytest tests/docs; }
stage_style() { /usr/bin/python3 tests/tidy.py; }
stage_scripts() { pytest tests/scripts; }
stage_ui() { use_daemon full && node --test --test-reporter=tap tests/ui/*.test.js; }
stage_wire_memory() { wire_tests full . -m memory; }

# With one loop, every queue is on the loop of its clients, and no message passes between threads.
stage_wire_one_loop() {
  local names='acks|confirms|consumer_patterns|deduplication|delayed_exchange|direct_reply_to|exclusive|flow_control|gather'
  names+='|get|group_commit|mandatory|memory_budget|mqtt|qos|queue_features_.*|queue_lifecycle|recover|requeue_order'
  names+='|restart|routing_slip|shovels|stomp|stream_clients|tx|websocket|amqp10_(credit|outcomes|publishers)'
  LEVERET_LOOPS=1 wire_tests full "$(by_length "test_($names)[.]py" .)"
}

stage_crash_one_loop() {
  crash_loop --loops 1 --rounds "$(by_length 2 15)" && crash_loop --loops 1 --rounds "$(by_length 2 15)" --mode powercut
}

stage_kill_paging() { crash_loop --rounds "$(by_length 4 15)" --paging-budget 1MiB; }
stage_kill_streams() { crash_loop --rounds "$(by_length 4 30)" --streams; }
stage_kill_long() { crash_loop --rounds 60; }

stage_conservation() {
  local seeds=$(($(by_length 40 100) / parts))
  use_daemon full && pytest_share tests/conservation . &&
    tests/conservation/run.py --jobs 1 --first $((1 + part * seeds)) --seeds $seeds || return 1
  [ "$mode" != long ] || tests/conservation/run.py --jobs 2 --first "$SRANDOM" --seeds $((5 * seeds))
}

stage_pressure() {
  use_daemon full && tests/conservation/run.py --pressure --jobs 1 --first "$(seed)" --seeds "$(by_length 8 300)" &&
    tests/conservation/run.py --large-letters --jobs 1 --first "$(by_length 7 "$SRANDOM")" --seeds "$(by_length 3 100)"
}

# bystanders BUILD SEEDS
bystanders() { use_daemon "$1" && tests/conservation/run.py --bystanders --jobs 1 --first "$(seed)" --seeds "$2"; }
stage_bystanders() { bystanders full "$(by_length 2 40)"; }
stage_bystanders_tsan() { bystanders tsan "$(by_length 1 4)"; }

# These cluster tests run in the release build, and all others under ASan.
heavy_cluster_tests='stock_client or outvote or pile_up'
stage_cluster() { if runs_all_tests; then cluster_tests full; else cluster_tests full -k "$heavy_cluster_tests"; fi; }
stage_cluster_asan() { cluster_tests asan -k "not ($(by_length "$heavy_cluster_tests" stock_client))"; }

stage_wire_follower() {
  local names='confirms|tx|get|large_messages|frame_max|framing_errors|exclusive|qos|direct_reply_to|permissions'
  names+='|recover|mandatory|negotiation|stream_clients|gather|amqp10_(credit|sessions)'
  LEVERET_TEST_THROUGH_FOLLOWER=1 wire_tests full "$(by_length "test_($names)[.]py" .)"
}

stage_other_clients() {
  client_tests librabbitmq amqp-tools amqp091-go bunny rabbitmq-java-client php-amqplib php-amqp amqplib
}

stage_amqp10_clients() {
  local client
  # A client that could not be installed fails below.
  for client in python go jms; do bash tests/interop/install.sh $client; done
  client_tests rabbitmq-amqp-python rabbitmq-amqp-go qpid-jms
}

stage_operations() { use_daemon full && bash tests/operations/run.sh --basetemp "$scratch/p"; }

# Other versions of clang-format lay out some lines differently.
stage_format() {
  local program=clang-format-14
  command -v $program >/dev/null || { program=clang-format && python_tool $program 14.0.6; } || return 1
  # Not git's list: this must work in an unpacked archive, and in a checkout of another user.
  find protocol config exchange queue server tests -name node_modules -prune -o \( -name '*.h' -o -name '*.cc' \) -print0 |
    xargs -0 $program --dry-run -Werror
}

stage_instructions() { use_daemon full && tests/bench/instructions.py --binary "$LEVERET_BINARY"; }
stage_installed() { use_daemon full && bash tests/installed.sh build/full; }
stage_chart() {
  command -v helm >/dev/null || { echo "This stage needs Helm. Put helm into PATH." && return 1; }
  use_daemon full && pytest tests/chart
}

stage_wire_asan() { wire_tests asan . -m "not memory"; }
stage_wire_asan_one_loop() { LEVERET_LOOPS=1 wire_tests asan . -m "not memory"; }
stage_unit_asan() { sanitized_unit_tests asan; }
stage_unit_tsan() { sanitized_unit_tests tsan; }

# tsan_files FOLDER: prints a pattern for the test files that run under TSan. A new file is among them.
tsan_files() {
  find "$1" -name 'test_*.py' | grep -vxFf "$(by_length tests/runner/tsan_only_in_long.txt /dev/null)" | paste -sd '|'
}

stage_wire_tsan() { wire_tests tsan "$(tsan_files tests/integration)" -m "not memory"; }

# Of the files that are left to --long, a few tests run anyway.
stage_cluster_tsan() {
  local names='in_turn or same_bytes or shows or rots or backup or silent_follower or before_it_leads or repeated_request'
  names+=" or $(tsan_files tests/cluster | sed 's#tests/cluster/##g; s/|/ or /g')"
  cluster_tests tsan -k "($names) and not stock_client"
}

# A search needs the coverage feedback of the preset fuzz. FUZZ_SECONDS gives each fuzzer that time, also without --long.
fuzz_seconds() { echo "${FUZZ_SECONDS:-$(by_length '' 60)}"; }
fuzz_build() { if [ -n "$(fuzz_seconds)" ]; then echo fuzz; else echo asan; fi; }
stage_build_fuzz() { build "$(fuzz_build)" fuzz; }

# fuzz_one NAME: libFuzzer searches when it gets a folder, and replays when it gets files.
fuzz_one() {
  local code=0 corpus=$scratch/$1 inputs
  cp -r "tests/fuzz/corpus/$1" "$corpus" && : >"$corpus/no-bytes" || return 1
  inputs=("$corpus"/*)
  [ -z "$(fuzz_seconds)" ] || inputs=("-max_total_time=$(fuzz_seconds)" "$corpus")
  LEVERET_FUZZER=$1 "build/$(fuzz_build)/tests/fuzz/fuzz" -max_len=8192 -timeout=60 -rss_limit_mb=2048 \
    -verbosity=0 -print_final_stats=1 -artifact_prefix="build/$(fuzz_build)/$1-" "${inputs[@]}" >"$scratch/log" 2>&1 || code=1
  echo "fuzz: $((1 - code)) passed, $code failed ($1, $(grep executed_units "$scratch/log"))"
  [ $code = 0 ] || tail -n 80 "$scratch/log"
  return $code
}

stage_fuzz() {
  local file code=0
  use_daemon "$(fuzz_build)"
  for file in $(printf '%s\n' tests/fuzz/fuzz_*.cc | own_share); do fuzz_one "$(basename "${file#*fuzz_}" .cc)" || code=1; done
  return $code
}
