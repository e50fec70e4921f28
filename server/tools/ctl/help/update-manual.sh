#!/bin/sh
# Regenerates the man page and the table in docs/cli.md from the command table.
# Usage: update-manual.sh PATH_OF_A_FRESHLY_BUILT_LEVERETCTL
set -eu
program=${1:?name the leveretctl that you have built}
root=$(dirname "$0")/../../../..

man_page=$("$program" manual man)
reference=$("$program" manual markdown)
introduction=$(sed '/^<!-- Generated /q' "$root/docs/cli.md")
printf '%s\n' "$man_page" >"$root/server/packaging/leveretctl.1"
printf '%s\n%s\n' "$introduction" "$reference" >"$root/docs/cli.md"
