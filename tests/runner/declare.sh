# Reads the declarations of $stage_file into the tables below.
# shellcheck shell=bash disable=SC2034,SC2154
declare -A level_of kind_of seconds_of needs_of purpose_of parts_of lock_of aliases
stages=()

# stage NAME LEVEL KIND SECONDS NEEDS PURPOSE [parts=N] [lock=RESOURCE]: declares what the function stage_NAME runs.
#   LEVEL    the smallest run that includes it: quick, default, full or long
#   KIND     build; check, which counts as one test; or tests, which must report at least one
#   SECONDS  about what one part takes on two cores; it is ended after ten times as long
#   NEEDS    earlier stages that must have passed
#   parts    The stage is N jobs. Each finds N in $parts, and its own number from 0 in $part.
#   lock     Jobs with the same lock run one after another. The lock `compiler` is for jobs that use all cores.
# Of the jobs that could start, those that others need come first, and then those that were declared first.
stage() {
  local option
  stages+=("$1")
  level_of[$1]=$2 kind_of[$1]=$3 seconds_of[$1]=$4 needs_of[$1]=$5 purpose_of[$1]=$6 parts_of[$1]=1 lock_of[$1]=
  for option in "${@:7}"; do
    case $option in
      parts=*) parts_of[$1]=${option#*=} ;;
      lock=*) lock_of[$1]=${option#*=} ;;
      *) echo "The stage $1 has the unknown option '$option'." >&2; exit 2 ;;
    esac
  done
}

# stage_alias NAME STAGE...: another name for these stages on the command line.
stage_alias() { aliases[$1]=${*:2}; }

# shellcheck source=server/packages.sh
. server/packages.sh
# shellcheck source=tests/stages.sh
. "$stage_file"
