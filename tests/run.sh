#!/usr/bin/env bash
# Installs what the tests need, builds Leveret and runs its tests.
#
#   tests/run.sh            unit, property, wire, crash and Python client tests
#   tests/run.sh --quick    only the unit and property tests
#   tests/run.sh --full     also clusters, other clients, the management UI, linters, disk faults,
#                           sanitizers and fuzzing; installs Rust, Chromium and Clang; about an hour
#   tests/run.sh --long     every stage at its full length; about two hours
#   tests/run.sh STAGE...   only these stages and the builds they need; --full and --long apply
#   tests/run.sh --list     names the stages
#
# A stage that fails does not stop the next. The exit code is 0 if tests passed and none failed.
set -uo pipefail
root=$(dirname "$(dirname "$(readlink -f "$0")")")
cd "$root" || exit 1
# shellcheck source=server/packages.sh
. server/packages.sh

declare -A rank=([quick]=0 [default]=1 [full]=2 [long]=3)
declare -A level_of kind_of seconds_of needs_of purpose_of outcome_of counts_of took_of companion_of pid_of selected=()
stages=()

# stage NAME LEVEL KIND SECONDS NEEDS PURPOSE: declares a stage, which the function stage_NAME runs.
#   LEVEL    the smallest run that includes it: quick, default, full or long
#   KIND     build; check, which counts as one test; or tests, which must report at least one
#   SECONDS  what it takes on two idle cores; it is ended after ten times as long
#   NEEDS    earlier stages that must have passed
stage() {
  stages+=("$1")
  level_of[$1]=$2 kind_of[$1]=$3 seconds_of[$1]=$4 needs_of[$1]=$5 purpose_of[$1]=$6
}
# beside NAME LATER: the stage LATER starts together with NAME, and is reported in its own place. Both need the same.
beside() { companion_of[$1]=$2; }
stage_file=${LEVERET_STAGE_FILE:-tests/stages.sh}
# shellcheck source=tests/stages.sh
. "$stage_file"

usage() { sed -n '2,12s/^# \{0,1\}//p' tests/run.sh; }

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

mode=default
named=()
for argument in "$@"; do
  case $argument in
    --quick | --full | --long) mode=${argument#--} ;;
    --list) list_stages; exit 0 ;;
    -h | --help) usage; exit 0 ;;
    *)
      if [ -z "$argument" ] || [ -z "${level_of[$argument]:-}" ]; then
        echo "There is no option or stage '$argument'. See tests/run.sh --help and tests/run.sh --list." >&2
        exit 2
      fi
      named+=("$argument")
      ;;
  esac
done
for name in "${named[@]}"; do
  select_stage "$name"
  ((rank[${level_of[$name]}] <= rank[$mode])) || mode=${level_of[$name]}
done
if [ ${#named[@]} -eq 0 ]; then
  for name in "${stages[@]}"; do ((rank[${level_of[$name]}] > rank[$mode])) || select_stage "$name"; done
fi

work=$(mktemp -d "${TMPDIR:-/tmp}/leveret-tests.XXXXXX")
# A stage may leave a process group running, and adds it to background.pid.
clean_up() {
  local group
  [ ! -s "$work/background.pid" ] || while read -r group; do kill -- "-$group" 2>/dev/null; done <"$work/background.pid"
  rm -rf "$work"
}
trap clean_up EXIT
unset CDPATH
export root work mode stage_file LC_ALL=C.UTF-8

# Ends the running stages, with all that they have started, and then this script.
stop() {
  trap '' INT TERM
  cat "$work"/stage.*.pid 2>/dev/null | xargs -r kill 2>/dev/null
  wait
  exit "$1"
}
trap 'stop 130' INT
trap 'stop 143' TERM

# Prints the first errors that a log names, without the tests that passed, and the end of the log.
what_failed() {
  grep -vE ': ok$|  Passed  |^ +Start ' "$1" >"$work/shortened"
  grep -E -A 4 'ERROR: |WARNING: ThreadSanitizer|runtime error:|: Failure$|VIOLATED|WRONG|^E  |^ *error: |\*\*\*(Failed|Exception|Timeout)' \
    "$work/shortened" | head -n 40
  tail -n 15 "$work/shortened"
}

# Prints "PASSED FAILED SKIPPED" from the closing lines of ctest, pytest, Node.js and the project's own runners.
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
    /^(conservation|crash|instructions|lint|fuzz): [0-9]+ passed, [0-9]+ failed/ { p += $2; f += $4 }
    /^# pass / { p += $3 }
    /^# (fail|cancelled) / { f += $3 }
    /^# skipped / { s += $3 }
    /not possible here: / { ++s }
    /\*\*\*Skipped/ { ++s; --p }
    END { print (p > 0 ? p : 0), f + 0, s + 0 }' "$1"
}

# start NAME: runs the stage in a shell of its own, so that its time limit can end it.
start() {
  local limit=$((seconds_of[$1] * 10)) code
  # In the background, which a signal need not wait for; there SIGINT would be ignored.
  {
    # shellcheck disable=SC2016
    timeout -k 10 "$limit" env --default-signal=INT,QUIT bash -u -o pipefail \
      -c 'stage() { :; }; beside() { :; }; . server/packages.sh; . "$stage_file"; "$0"' "stage_${1//-/_}" &
    echo $! >"$work/stage.$1.pid"
    wait $!
    code=$?
    rm "$work/stage.$1.pid"
    echo $code >"$work/stage.$1.code"
    [ $code -ne 124 ] || echo "The stage took longer than $limit s."
  } 2>&1 | tee "$work/stage.$1.log" &
  pid_of[$1]=$!
}

# execute NAME: prints the stage's output, leaves it in stage.log, and returns its exit code.
execute() {
  local early=${pid_of[$1]:-} companion=${companion_of[$1]:-}
  [[ -z $companion || -z ${selected[$companion]:-} ]] || start "$companion" >/dev/null
  [ -n "$early" ] || start "$1"
  wait "${pid_of[$1]}"
  mv "$work/stage.$1.log" "$work/stage.log"
  [ -z "$early" ] || cat "$work/stage.log"
  return "$(cat "$work/stage.$1.code")"
}

passed=0 failed=0 skipped=0

run_stage() {
  local name=$1 begin=$SECONDS code=0 need p f s outcome=ok
  took_of[$name]=0
  for need in ${needs_of[$name]}; do
    if [ "${outcome_of[$need]}" != ok ]; then
      outcome_of[$name]="NOT RUN" counts_of[$name]="needs $need"
      return
    fi
  done
  printf '\n=== %s: %s\n' "$name" "${purpose_of[$name]}"
  execute "$name" || code=$?
  read -r p f s < <(count_tests "$work/stage.log")
  if ((code != 0 || f > 0)); then
    outcome=FAILED
  elif [ "${kind_of[$name]}" = check ]; then
    p=1
  elif [ "${kind_of[$name]}" = tests ] && ((p == 0 && s > 0)); then
    outcome=SKIPPED
  elif [ "${kind_of[$name]}" = tests ] && ((p == 0)); then
    echo "The stage ran no test." | tee -a "$work/stage.log"
    outcome=FAILED
  fi
  if [ $outcome = FAILED ]; then
    ((f > 0)) || f=1
    { printf '\n--- %s\n' "$name"; what_failed "$work/stage.log" | cut -c -300; } >>"$work/failures"
  fi
  passed=$((passed + p)) failed=$((failed + f)) skipped=$((skipped + s))
  outcome_of[$name]=$outcome took_of[$name]=$((SECONDS - begin)) counts_of[$name]=
  ((p + f + s == 0)) || counts_of[$name]="$p passed, $f failed$( ((s == 0)) || echo ", $s skipped")"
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

read_switches && install_for_stages "${!selected[@]}" || exit 1
tests_expected=0
for name in "${stages[@]}"; do
  [ -n "${selected[$name]:-}" ] || continue
  [ "${kind_of[$name]}" = build ] || tests_expected=1
  run_stage "$name"
done

# Once more, where a reader of a long log looks first.
[ ! -e "$work/failures" ] || cat "$work/failures"
printf '\n%-22s %-8s %8s  %s\n' stage result seconds tests
for name in "${stages[@]}"; do
  [ -n "${selected[$name]:-}" ] || continue
  printf '%-22s %-8s %8d  %s\n' "$name" "${outcome_of[$name]}" "${took_of[$name]}" "${counts_of[$name]}"
done
printf '%-31s %8d\n' "total, with installation" "$SECONDS"
[ ${#named[@]} -gt 0 ] || say_what_is_left
printf '%d passed, %d failed, %d skipped\n' "$passed" "$failed" "$skipped"
((failed == 0 && passed >= tests_expected))
