#!/usr/bin/env bash
# job.sh STAGE PART: runs one job for CTest. It prints nothing but the cause of a failure, and leaves three files:
#   $work/STAGE.PART.log      all output
#   $work/STAGE.PART.failure  the cause, if the job failed
#   $work/STAGE.PART.result   tests passed, failed and skipped; the times of start and end; CPU time in milliseconds
# shellcheck disable=SC2154
set -uo pipefail
# shellcheck source=tests/runner/declare.sh
. tests/runner/declare.sh

# Prints the first errors that a log names, without the tests that passed, and the end of the log.
what_failed() {
  local errors='ERROR: |WARNING: ThreadSanitizer|runtime error:|: Failure$|VIOLATED|WRONG|^E  |(^| )error: |^ *not ok '
  grep -avE ': ok$' "$1" | grep -aE -A 4 "$errors" | head -n 40
  grep -avE ': ok$' "$1" | tail -n 15
}

# Prints "PASSED FAILED SKIPPED" from the closing lines of GoogleTest, pytest, Node.js and the project's own runners.
count_tests() {
  awk '
    /^\[  PASSED  \] [0-9]+ test/ { p += $4 }
    /^\[  FAILED  \] [0-9]+ test/ { f += $4 }
    /^\[  SKIPPED \] [0-9]+ test/ { s += $4 }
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
    END { print p + 0, f + 0, s + 0 }' "$1"
}

job=$work/$1.$2 limit=$((seconds_of[$1] * 10)) begin=$EPOCHSECONDS
[ "$mode" != long ] || limit=$((limit * 5))
# The name is short, because the path of a Unix socket has at most 107 bytes.
scratch=$(mktemp -d "$work/XXX") || exit 1
export scratch stage_name=$1 part=$2 parts=${parts_of[$1]}

prefix=()
# Tests wait about half of the time, and some race a clock. So in the large runs, compilers get only idle CPU time.
[[ ${lock_of[$1]} != compiler || $mode = quick || $mode = default ]] || prefix=(nice -n 19)
# A test that creates a mount namespace would copy the mounts of other jobs, and they could no longer remount them.
! unshare --mount true 2>/dev/null || prefix+=(unshare --mount)

# timeout starts a process group, and ends all of it. CTest's own limit would send SIGKILL and leave brokers behind.
# shellcheck disable=SC2016
timeout -k 10 "$limit" "${prefix[@]}" env --default-signal=INT,QUIT,PIPE bash -u -o pipefail \
  -c '. tests/runner/declare.sh; "$0"' "stage_${1//-/_}" </dev/null >"$job.log" 2>&1 &
echo $! >"$job.pid"
wait $!
code=$?
rm -rf "$job.pid" "$scratch"
[ $code -ne 124 ] || echo "The stage took longer than $limit s." >>"$job.log"

read -r passed failed skipped < <(count_tests "$job.log")
((code == 0 || failed > 0)) || failed=1
# Fields 16 and 17 are the user and system time of all children that have ended.
read -ra stat </proc/$$/stat
echo "$passed $failed $skipped $begin $EPOCHSECONDS $(((stat[15] + stat[16]) * 1000 / $(getconf CLK_TCK)))" >"$job.result"
((failed > 0)) || exit 0
{ printf '\n--- %s\n' "$1"; what_failed "$job.log" | cut -c -300; } | tee "$job.failure"
exit 1
