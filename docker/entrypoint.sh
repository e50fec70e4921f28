#!/bin/sh
# Becomes the broker, with the arguments of the container; "ping" asks the running one whether it
# answers. Some other program, such as a shell, runs as it is.
set -eu
case ${1:-} in
  '' | -* | ping | cluster) ;;
  leveret | rabbitmq-server) shift ;;
  *) exec "$@" ;;
esac
if [ "${1:-}" = ping ]; then
  [ $# = 1 ] || exec leveret --container "$@"
  ! leveret --container ping 2>/dev/null || exit 0
  # The data may be in an unusual place. The broker's open lock file shows it, but only to its own user.
  data=$(find /proc/[0-9]*/fd -lname '*/leveret.lock' -printf %l -quit 2>/dev/null) || true
  [ -z "$data" ] || exec leveret --container ping --data-dir "${data%/*}"
  [ "$(id -u)" = 0 ] || exec leveret --container ping
  exec setpriv --reuid leveret --regid leveret --clear-groups "$0" ping
fi
[ "${1:-}" != cluster ] || [ "${2:-}" = recover ] || exec leveret "$@"
[ "${1:-}" != -detached ] || { shift && exec setsid --fork "$0" "$@"; }

if [ "$(id -u)" = 0 ] && ! setpriv --reuid leveret --regid leveret --keep-groups true; then
  echo "a container without capabilities cannot change its user: start it with --user 999" >&2
  exit 1
fi

# New data goes into a volume that was meant for RabbitMQ, if there is one. Existing data stays where it is.
data=/var/lib/leveret
bitnami=
for volume in /bitnami /bitnami/rabbitmq /bitnami/rabbitmq/mnesia /opt/bitnami/rabbitmq/.rabbitmq/mnesia; do
  bitnami="$bitnami $volume/leveret"
  mountpoint -q $volume || continue
  if [ -w $volume ]; then data=$volume/leveret; else echo "the volume $volume is not writable, and gets no data" >&2; fi
done
for volume in /var/lib/rabbitmq /var/lib/rabbitmq/mnesia; do
  if mountpoint -q $volume; then data=$volume/leveret; fi
done
must_choose=true
[ -z "${LEVERET_DATA_DIR:-}" ] || must_choose=false
for argument; do
  case $argument in --data-dir* | --check-config | --help | --version) must_choose=false ;; esac
done
found=
# The second and third place have the data of a volume whose mount point has changed.
for place in /var/lib/leveret /var/lib/leveret/leveret /var/lib/rabbitmq /var/lib/rabbitmq/leveret \
  /var/lib/rabbitmq/mnesia/leveret $bitnami; do
  [ -e "$place"/FORMAT ] || [ -e "$place"/definitions.db ] || continue
  if [ -z "$found" ]; then
    found=$place data=$place
  elif $must_choose && [ "$(stat -Lc %d:%i "$found")" != "$(stat -Lc %d:%i "$place")" ]; then
    echo "both $found and $place hold a broker's data; set LEVERET_DATA_DIR to the one to use" >&2
    exit 1
  fi
done
export LEVERET_DATA_DIR="${LEVERET_DATA_DIR:-$data}"
for old in /var/lib/rabbitmq/mnesia/*/msg_stores /bitnami/rabbitmq/mnesia/*/msg_stores; do
  [ ! -d "$old" ] || echo "RabbitMQ's own data in ${old%/*} is left alone and not read" >&2
done
if [ -n "${RABBITMQ_PID_FILE:-}" ]; then
  { mkdir -p "$(dirname "$RABBITMQ_PID_FILE")" && echo $$ >"$RABBITMQ_PID_FILE"; } || true
fi

[ "$(id -u)" = 0 ] || exec leveret --container "$@"
# Where that fails, as on a share that ignores root, the broker says what it lacks.
mkdir -p "$LEVERET_DATA_DIR" || true
find "$LEVERET_DATA_DIR" ! -user leveret -exec chown --no-dereference leveret: {} + || true
case $LEVERET_DATA_DIR in
  /var/lib/rabbitmq/*) chown leveret "${LEVERET_DATA_DIR%/*}" || true ;;
  # Bitnami's image has another user, which must still own the volume after a roll-back.
  /bitnami/* | /opt/bitnami/*) chmod o+rx "${LEVERET_DATA_DIR%/*}" || true ;;
esac
# A mounted cookie is often readable only for its owner on the host.
cookie=/var/lib/rabbitmq/.erlang.cookie
if [ -f $cookie ] && ! setpriv --reuid leveret --regid leveret --clear-groups test -r $cookie; then
  export RABBITMQ_ERLANG_COOKIE="${RABBITMQ_ERLANG_COOKIE:-$(cat $cookie)}"
fi
# Groups that were added to the container stay, and root's does not.
groups=$(id -G | tr ' ' '\n' | sed 's/^0$/999/' | paste -sd,)
exec env HOME=/var/lib/leveret setpriv --reuid leveret --regid leveret --groups "$groups" leveret --container "$@"
