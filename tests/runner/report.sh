# Turns the files that job.sh has left into the report of a run.
# shellcheck shell=bash disable=SC2154
declare -A outcome_of
passed=0 failed=0 skipped=0 cpu_total=0

add_row() { printf '%-24s %-8s %7s %7s  %s\n' "$@" >>"$work/table"; }

# report_stage NAME: prints the stage's output, and adds its result to the table and the totals.
report_stage() {
  local name=$1 need part results p f s wall cpu outcome=ok counts=
  for need in ${needs_of[$name]}; do
    [[ ${outcome_of[$need]} = FAILED || ${outcome_of[$need]} = "NOT RUN" ]] || continue
    outcome_of[$name]="NOT RUN"
    add_row "$name" "NOT RUN" 0 0 "needs $need"
    return
  done
  printf '\n=== %s: %s\n' "$name" "${purpose_of[$name]}"
  for ((part = 0; part < ${parts_of[$name]}; ++part)); do cat "$work/$name.$part.log"; done
  read -r results p f s wall cpu < <(cat "$work/$name".*.result | awk '
    { p += $1; f += $2; s += $3; cpu += $6; if (NR == 1 || $4 < begin) begin = $4; if ($5 > end) end = $5 }
    END { printf "%d %d %d %d %d %.0f\n", NR, p, f, s, end - begin, cpu / 1000 }')
  if ((results < ${parts_of[$name]})); then
    printf '\n--- %s\nA job of the stage left no result.\n' "$name" >"$work/$name.failure"
    outcome=FAILED f=$((f + 1))
  elif ((f > 0)); then
    outcome=FAILED
  elif [ "${kind_of[$name]}" = check ]; then
    p=1
  elif [ "${kind_of[$name]}" = tests ] && ((p == 0 && s > 0)); then
    outcome=SKIPPED
    if [ "$allows_skips" = no ]; then
      printf '\n--- %s\nThe stage was skipped, and --no-skips forbids that.\n' "$name" >"$work/$name.failure"
      grep -ah 'not possible here: ' "$work/$name".*.log >>"$work/$name.failure"
      f=1
    fi
  elif [ "${kind_of[$name]}" = tests ] && ((p == 0)); then
    printf '\n--- %s\nThe stage ran no test.\n' "$name" >"$work/$name.failure"
    outcome=FAILED f=1
  fi
  passed=$((passed + p)) failed=$((failed + f)) skipped=$((skipped + s)) cpu_total=$((cpu_total + cpu))
  outcome_of[$name]=$outcome
  ((p + f + s == 0)) || counts="$p passed, $f failed$( ((s == 0)) || echo ", $s skipped")"
  add_row "$name" $outcome "$wall" "$cpu" "$counts"
}

# Prints the CPU seconds of a fixed job, so that the tables of different machines can be compared.
calibration_seconds() {
  local TIMEFORMAT=%2U
  { time /usr/bin/python3 -c 'sum(number * number for number in range(10_000_000))'; } 2>&1
}

# report STAGE...: the wall time of a stage lasts from the start of its first job to the end of its last.
report() {
  local name
  add_row stage result "wall s" "CPU s" tests
  for name in "$@"; do report_stage "$name"; done
  add_row "total, with installation" "" "$SECONDS" "$cpu_total" ""
  ((cpu_total < 60)) || add_row calibration "" "" "$(calibration_seconds)" "a fixed job"
  # Once more, where a reader of a long log looks first.
  cat "$work"/*.failure 2>/dev/null
  echo
  cat "$work/table"
}
