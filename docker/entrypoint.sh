#!/bin/sh
# Becomes the broker, with the arguments of the container; "ping" asks the running one whether it
# serves AMQP. Some other program, such as a shell, runs as it is.
case ${1:-} in
  '' | -* | ping) ;;
  leveret) shift ;;
  *) exec "$@" ;;
esac
exec leveret --container "$@"
