# tests/run.sh --dev: builds only what one test file needs, without optimisation, and runs that file.
# shellcheck shell=bash disable=SC2154

# Prints a GoogleTest filter for the tests that a source defines.
filter_for() {
  tr -d ' \n' <"$1" | grep -oE '(TEST|TEST_F|TEST_P|RC_GTEST_PROP|RC_GTEST_FIXTURE_PROP)\(\w+,\w+' |
    sed -E 's#.*\((\w+),(\w+)#\1.\2:\1_RapidCheck.\2:*/\1.\2/*:\1/*.\2#' | paste -sd :
}

# dev_build STAGE TARGET...: STAGE says which packages the test needs.
dev_build() {
  # Once the folder has the engine, it keeps it. Otherwise every other call would link everything again.
  ! grep -qs '^LEVERET_CLUSTER:BOOL=ON' build/dev/CMakeCache.txt || export LEVERET_CLUSTER=ON
  install_for_stages build-dev "$1" && build dev "${@:2}"
}

# run_dev FILE OPTION...: the options go to pytest or GoogleTest.
run_dev() {
  local file=${1:-} name program filter tools=()
  name=${file#"${file%%::*}"} file=${file%%::*}
  [[ -z $file || $file = /* || ! -e $start_folder/$file ]] || file=$start_folder/$file
  if [ ! -e "$file" ]; then
    echo "--dev needs a test file, such as tests/integration/amqp/test_acks.py.${file:+ There is no file $file.}" >&2
    return 2
  fi
  file=$(realpath --relative-to "$root" "$file")
  use_daemon dev
  [[ $file != tests/cluster* && $file != tests/sim/cluster/* ]] || export LEVERET_CLUSTER=ON
  case $file in
    tests/sim/cluster/*.cc) program=tests/sim/test_cluster_sim ;;
    tests/sim/*.cc) program=tests/sim/test_sim ;;
    tests/unit/*.cc)
      IFS=/ read -r _ _ name _ <<<"$file"
      program=tests/unit/$name/test_$name
      ;;
    tests/integration* | tests/cluster* | tests/docs* | tests/conservation/test_* | tests/crash/test_*)
      ! grep -rqs leveret-bench "$file" || tools=(leveret-bench)
      dev_build "$(cut -d / -f 2 <<<"${file/integration/wire}")" leveret leveretctl "${tools[@]}" || return 1
      if grep -rqs 'which("mosquitto"' "$file"; then install_for_stages mosquitto && unpack_mosquitto || return 1; fi
      use_programs
      scratch=$work pytest "$file$name" "${@:2}"
      return
      ;;
    *)
      echo "--dev cannot run $file. Name a test file in tests/unit, tests/sim, tests/integration, tests/cluster or tests/docs." >&2
      return 2
      ;;
  esac
  filter=$(filter_for "$file") || { echo "$file defines no test." >&2; return 2; }
  dev_build unit "${program##*/}" || return 1
  RC_PARAMS="seed=$(seed) ${RC_PARAMS:-}" "build/dev/$program" "--gtest_filter=$filter" "${@:2}" | tee "$work/log" || return 1
  ! grep -q '^\[  PASSED  \] 0 tests' "$work/log" || { echo "No test matches the filter." >&2; return 1; }
}
