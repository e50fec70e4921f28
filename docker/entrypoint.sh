#!/bin/sh
# Becomes the broker, with the arguments of the container; "ping" asks the running one whether it
# serves AMQP. Some other program, such as a shell, runs as it is.
set -eu
case ${1:-} in
  '' | -* | ping | cluster) ;;
  leveret | rabbitmq-server) shift ;;
  *) exec "$@" ;;
esac
[ "${1:-}" != ping ] || exec leveret --container "$@"
[ "${1:-}" != cluster ] || [ "${2:-}" = recover ] || exec leveret "$@"
[ "${1:-}" != -detached ] || { shift && exec setsid --fork "$0" "$@"; }

if [ "$(id -u)" = 0 ] && ! setpriv --reuid leveret --regid leveret --keep-groups true; then
  echo "a container without capabilities cannot change its user: start it with --user 999" >&2
  exit 1
fi

# A volume that was meant for RabbitMQ gets a folder of ours, unless there is data in the usual place.
data=/var/lib/leveret
for volume in /var/lib/rabbitmq /var/lib/rabbitmq/mnesia; do
  if mountpoint -q $volume && [ -z "$(ls -A /var/lib/leveret 2>/dev/null)" ]; then data=$volume/leveret; fi
done
export LEVERET_DATA_DIR="${LEVERET_DATA_DIR:-$data}"
for old in /var/lib/rabbitmq/mnesia/*/msg_stores; do
  [ ! -d "$old" ] || echo "RabbitMQ's own data in ${old%/*} is left alone and not read" >&2
done
if [ -n "${RABBITMQ_PID_FILE:-}" ]; then
  { mkdir -p "$(dirname "$RABBITMQ_PID_FILE")" && echo $$ >"$RABBITMQ_PID_FILE"; } || true
fi

[ "$(id -u)" = 0 ] || exec leveret --container "$@"
# Where that fails, as on a share that ignores root, the broker says what it lacks.
mkdir -p "$LEVERET_DATA_DIR" || true
find "$LEVERET_DATA_DIR" ! -user leveret -exec chown --no-dereference leveret: {} + || true
case $LEVERET_DATA_DIR in /var/lib/rabbitmq/*) chown leveret "${LEVERET_DATA_DIR%/*}" || true ;; esac
# Groups that were added to the container stay, and root's does not.
groups=$(id -G | tr ' ' '\n' | sed 's/^0$/999/' | paste -sd,)
exec env HOME=/var/lib/leveret setpriv --reuid leveret --regid leveret --groups "$groups" leveret --container "$@"
