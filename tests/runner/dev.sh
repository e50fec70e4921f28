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

# until_signal COMMAND...: passes every signal that ends this script on as SIGINT, after which pytest stops its brokers.
until_signal() {
  env --default-signal=INT --ignore-signal=HUP "$@" <&0 &
  # The terminal has sent this signal to the command too.
  trap 'wait; exit 130' INT
  trap 'kill -INT $!; wait; exit 129' HUP
  trap 'kill -INT $!; wait; exit 143' TERM
  wait $!
}

# run_dev FILE OPTION...: the options go to pytest or GoogleTest.
run_dev() {
  local file=${1:-} name folder option program filter tools=()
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
      IFS=/ read -r _ _ folder _ <<<"$file"
      program=tests/unit/$folder/test_$folder
      ;;
    tests/integration* | tests/cluster* | tests/docs* | tests/conservation/test_* | tests/crash/test_*)
      ! grep -rqs leveret-bench "$file" || tools=(leveret-bench)
      dev_build "$(cut -d / -f 2 <<<"${file/integration/wire}")" leveret leveretctl "${tools[@]}" || return 1
      if grep -rqs 'which("mosquitto"' "$file"; then install_for_stages mosquitto && unpack_mosquitto || return 1; fi
      if grep -rqs 'ldap_directory' "$file"; then install_for_stages slapd && unpack_slapd || return 1; fi
      use_programs
      cd "$start_folder" && until_signal "${pytest_command[@]}" --basetemp "$work/p" "$root/$file$name" "${@:2}"
      return
      ;;
    *)
      echo "--dev cannot run $file. Name a test file in tests/unit, tests/sim, tests/integration, tests/cluster or tests/docs." >&2
      return 2
      ;;
  esac
  filter=$(filter_for "$file") || { echo "$file defines no test." >&2; return 2; }
  # GoogleTest ignores arguments that it does not know.
  for option in $name "${@:2}"; do
    [[ $option = --gtest_* ]] && continue
    echo "A unit test takes one file and options such as --gtest_filter=PATTERN, but not '$option'." >&2
    return 2
  done
  dev_build unit "${program##*/}" || return 1
  RC_PARAMS="seed=$(seed) ${RC_PARAMS:-}" "build/dev/$program" "--gtest_filter=${GTEST_FILTER:-$filter}" "${@:2}" | tee "$work/log" || return 1
  grep -q '\[  PASSED  \] [^ ]*[1-9][0-9]* test' "$work/log" || { echo "No test ran. Check the options." >&2; return 1; }
}
