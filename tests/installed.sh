#!/usr/bin/env bash
# tests/installed.sh BUILD: what `cmake --install` and the Debian package lay down serves a client.
set -euo pipefail
build=$(realpath "$1")
work=$(mktemp -d)
broker=
trap '[ -z "$broker" ] || kill "$broker"; rm -rf "$work"' EXIT

# serves PREFIX CONFIGURATION
serves() {
  test -s "$1/share/doc/leveret/copyright"
  test -s "$1/share/doc/leveret/docs/cli.md"
  "$1/bin/leveret" --check-config --config "$1/share/doc/leveret/examples/leveret.example.yaml"
  : >"$work/log"
  "$1/bin/leveret" --config "$2" --port 0 --data-dir "$work/data" >>"$work/log" &
  broker=$!
  until grep -q 'startup complete' "$work/log"; do
    kill -0 "$broker"
    sleep 0.05
  done
  local url
  url=amqp://$(grep -om1 '127.0.0.1:[0-9]*' "$work/log")
  amqp-declare-queue --url "$url" --queue hello
  amqp-publish --url "$url" --routing-key hello --body installed
  [ "$(amqp-get --url "$url" --queue hello)" = installed ]
  "$1/bin/leveretctl" --data-dir "$work/data" list_queues | grep hello
  gzip --test "$1"/share/man/man1/leveret{,ctl}.1.gz
  kill "$broker"
  wait "$broker"
  broker=
}

cmake --install "$build" --prefix "$work/prefix"
serves "$work/prefix" "$work/prefix/etc/leveret/leveret.yaml"
cpack --config "$build/CPackConfig.cmake" -B "$work/package"
dpkg-deb --field "$work"/package/*.deb Depends | grep libsqlite3
dpkg-deb --extract "$work"/package/*.deb "$work/root"
serves "$work/root/usr" "$work/root/etc/leveret/leveret.yaml"
