#!/usr/bin/env bash
# tests/installed.sh BUILD: what `cmake --install`, the Debian package and the tarball lay down serves a client.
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
  "$1/bin/leveret" --config "$2" --port 0 --loops 4 --data-dir "$work/data" >>"$work/log" &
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
  cat "/proc/$broker/maps" >"$work/maps"
  kill "$broker"
  wait "$broker"
  broker=
}

cmake --install "$build" --prefix "$work/prefix"
serves "$work/prefix" "$work/prefix/etc/leveret/leveret.yaml"
"$(dirname "$0")/../server/packaging/release.sh" --from "$build" "$work/package"
(cd "$work/package" && sha256sum --check SHA256SUMS)
dpkg-deb --field "$work"/package/*.deb Depends | grep libsqlite3
dpkg-deb --extract "$work"/package/*.deb "$work/root"
serves "$work/root/usr" "$work/root/etc/leveret/leveret.yaml"

mkdir "$work/tarball"
tar -xf "$work"/package/*.tar.gz -C "$work/tarball" --strip-components 1
test -s "$work/tarball/share/doc/leveret/licences/libsqlite3-0.txt"
# This makes the broker load libcurl, though guest logs in without a request.
# Only the C and C++ runtimes may come from the system.
echo 'auth: {http: {user_path: &url "http://127.0.0.1:1", vhost_path: *url, resource_path: *url}}' >"$work/curl.yaml"
serves "$work/tarball" "$work/curl.yaml"
grep -q '/tarball/lib/leveret/libcurl' "$work/maps"
if grep '\.so' "$work/maps" | grep -vE '/tarball/|/ld-|/lib(c|m|resolv|gcc_s|stdc\+\+)\.so'; then exit 1; fi
