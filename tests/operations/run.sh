#!/usr/bin/env bash
# What operators' programs expect of the broker. Arguments go to pytest. Against RabbitMQ 3.10 with its shovel plug-in:
#
#   MANAGEMENT_URL=http://guest:guest@127.0.0.1:15672 tests/operations/run.sh -m 'not ours'
set -euo pipefail
cd "$(dirname "$0")/../.."
programs=$PWD/build/programs

# unpack PACKAGE PATH [PREFERRED]: one program of a package whose installation would start a server.
# Newer systems have the program in the package PREFERRED instead.
unpack() (
  ! command -v "${2##*/}" >/dev/null || exit 0
  cd "$programs"
  # Lists of its own need no root.
  mkdir -p lists/partial
  apt=(apt-get -qq -o "Dir::State::Lists=$PWD/lists" -o "Dir::Cache=$PWD/lists")
  "${apt[@]}" update
  if [ $# -gt 2 ] && "${apt[@]}" download "$3" 2>/dev/null; then set -- "$3" "$2"; fi
  "${apt[@]}" download "$1"
  dpkg-deb --fsys-tarfile "$1"_*.deb | tar -xO "$2" >unpacked
  install unpacked "bin/${2##*/}"
)

if ! "$programs/bin/python" -c 'import flower' 2>/dev/null; then
  /usr/bin/python3 -m venv --system-site-packages "$programs"
  "$programs/bin/pip" install --quiet flower==2.0.1
fi
PATH=$programs/bin:$PATH
unpack rabbitmq-server ./usr/bin/rabbitmqadmin
unpack prometheus ./usr/bin/promtool promtool
[ -d tests/interop/node/node_modules ] || npm ci --prefix tests/interop/node --no-audit --no-fund --loglevel=error
exec /usr/bin/python3 -m pytest -q -p no:cacheprovider --timeout 600 tests/operations "$@"
