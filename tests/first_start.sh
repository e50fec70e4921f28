#!/usr/bin/env bash
# server/run.sh builds a broker without Rust that says so, and starts it for a stock client.
set -euo pipefail
cd "$(dirname "$(readlink -f "$0")")/.."
export LEVERET_CLUSTER=OFF
work=$(mktemp -d)
broker=
trap '[ -z "$broker" ] || kill "$broker"; rm -rf "$work"' EXIT

server/run.sh --version | grep -E '^leveret [0-9.]+ \((commit [0-9a-f]+(-modified)?, )?without clustering\)$'
if grep -E 'cargo|protoc\b' build/server/build.ninja; then exit 1; fi
if [ "${LEVERET_STRICT:-OFF}" = OFF ] && grep -m1 -e -Werror build/server/build.ninja; then exit 1; fi
echo 'cluster: {name: x, node: a, nodes: {a: localhost}, secret: 0123456789abcdef}' >"$work/cluster.yaml"
{ server/run.sh --check-config --config "$work/cluster.yaml" 2>&1 || true; } | grep 'built without clusters'

: >"$work/log"
server/run.sh --port 0 --loops 4 --data-dir "$work/data" >>"$work/log" &
broker=$!
until grep -q 'startup complete' "$work/log"; do
  kill -0 "$broker"
  sleep 0.05
done
url=amqp://$(grep -om1 '127.0.0.1:[0-9]*' "$work/log")
amqp-declare-queue --url "$url" --queue hello
amqp-publish --url "$url" --routing-key hello --body first
[ "$(amqp-get --url "$url" --queue hello)" = first ]
kill "$broker"
wait "$broker"
broker=
