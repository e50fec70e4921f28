#!/usr/bin/env bash
# Installs what the tests need, builds Leveret and runs its tests.
#
#   tests/run.sh             all unit tests, and the main wire, crash and client tests with every protocol
#   tests/run.sh --dev FILE  one test file, after the shortest build; further options go to the test program
#   tests/run.sh --quick     all unit and property tests, and nothing else
#   tests/run.sh --full      all tests: also clusters, other clients, the management UI, linters, disk faults
#                            and sanitizers; installs Rust and Chromium
#   tests/run.sh --long      every stage at its full length, and the fuzzers' search; several hours
#   tests/run.sh STAGE...    all tests of these stages, and the builds they need; --full and --long apply
#   tests/run.sh --no-skips  fails if a stage cannot run here, for example without root
#   tests/run.sh --list      names the stages
#
# Stages run side by side; LEVERET_TEST_JOBS sets the number of jobs. A stage that fails does not stop the others.
# The exit code is 0 if tests passed and none failed.
set -uo pipefail
unset CDPATH
root=$(dirname "$(dirname "$(readlink -f "$0")")") start_folder=$PWD
[ -z "${TMPDIR:-}" ] || TMPDIR=$(realpath "$TMPDIR")
cd "$root" || exit 1
work=$(mktemp -d "${TMPDIR:-/tmp}/leveret-tests.XXXXXX") || exit 1
trap 'rm -rf "$work"' EXIT
export root work mode=default named='' allows_skips=yes stage_file=${LEVERET_STAGE_FILE:-tests/stages.sh} LC_ALL=C.UTF-8
. tests/runner/declare.sh
. tests/runner/dev.sh
. tests/runner/schedule.sh
. tests/runner/report.sh

declare -A rank=([quick]=0 [default]=1 [full]=2 [long]=3) selected=()

usage() { sed -n '2,15s/^# \{0,1\}//p' tests/run.sh; }

list_stages() {
  local name
  printf '%-20s %-8s %s\n' stage from purpose
  for name in "${stages[@]}"; do printf '%-20s %-8s %s\n' "$name" "${level_of[$name]}" "${purpose_of[$name]}"; done
}

select_stage() {
  local need
  selected[$1]=1
  for need in ${needs_of[$1]}; do select_stage "$need"; done
}

# Names the stages that the next larger run would add.
say_what_is_left() {
  local next=full name left=()
  [ "$mode" != full ] || next=long
  for name in "${stages[@]}"; do
    [ -n "${selected[$name]:-}" ] || ((rank[${level_of[$name]}] > rank[$next])) || left+=("$name")
  done
  [ ${#left[@]} -eq 0 ] || echo "Left to tests/run.sh --$next (--list explains them): ${left[*]}" | fold -s -w 100
}

read_switches || exit 1
for name in LEVERET_TEST_JOBS LEVERET_LOOPS; do
  [[ ${!name:-1} =~ ^[1-9][0-9]*$ ]] || { echo "$name is '${!name}'. Set it to a number from 1." >&2; exit 2; }
done
if [ "${1:-}" = --dev ]; then
  run_dev "${@:2}"
  exit
fi
for argument in "$@"; do
  case $argument in
    --quick | --full | --long) mode=${argument#--} ;;
    --dev) echo "--dev must be the first argument: tests/run.sh --dev FILE" >&2; exit 2 ;;
    --no-skips) allows_skips=no ;;
    --list) list_stages; exit 0 ;;
    -h | --help) usage; exit 0 ;;
    *)
      if [ -z "$argument" ] || [ -z "${level_of[$argument]:-}${aliases[$argument]:-}" ]; then
        echo "There is no option or stage '$argument'. See tests/run.sh --help and tests/run.sh --list." >&2
        [[ $argument != *.py && $argument != *.cc ]] || echo "To run one file: tests/run.sh --dev $argument" >&2
        exit 2
      fi
      named+=" ${aliases[$argument]:-$argument} "
      ;;
  esac
done
for name in $named; do
  select_stage "$name"
  ((rank[${level_of[$name]}] <= rank[$mode])) || mode=${level_of[$name]}
done
if [ -z "$named" ]; then
  for name in "${stages[@]}"; do ((rank[${level_of[$name]}] > rank[$mode])) || select_stage "$name"; done
fi

chosen_stages=() tests_expected=0
for name in "${stages[@]}"; do
  [ -n "${selected[$name]:-}" ] || continue
  chosen_stages+=("$name")
  [ "${kind_of[$name]}" = build ] || tests_expected=1
done
install_for_stages "${chosen_stages[@]}" || exit 1
run_stages "${chosen_stages[@]}"
report "${chosen_stages[@]}"
[ -n "$named" ] || say_what_is_left
printf '%d passed, %d failed, %d skipped\n' "$passed" "$failed" "$skipped"
((failed == 0 && passed >= tests_expected))
