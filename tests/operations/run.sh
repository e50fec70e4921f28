#!/usr/bin/env bash
# What operators' programs expect of the broker. Arguments go to pytest. Against RabbitMQ 3.10 with its shovel plug-in:
#
#   MANAGEMENT_URL=http://guest:guest@127.0.0.1:15672 tests/operations/run.sh -m 'not ours'
set -euo pipefail
cd "$(dirname "$0")/../.."
root=$PWD programs=$PWD/build/programs
. tests/runner/install.sh

if ! "$programs/bin/python" -c 'import flower' 2>/dev/null; then
  /usr/bin/python3 -m venv --system-site-packages "$programs"
  "$programs/bin/pip" install --quiet flower==2.0.1
fi
use_programs
unpack_program rabbitmq-server ./usr/bin/rabbitmqadmin
unpack_program prometheus ./usr/bin/promtool promtool
[ -d tests/interop/node/node_modules ] || npm ci --prefix tests/interop/node --no-audit --no-fund --loglevel=error
exec /usr/bin/python3 -m pytest -q -p no:cacheprovider --timeout 600 tests/operations "$@"
