#!/usr/bin/env bash
# Installs the AMQP 1.0 clients that Debian does not have into build/clients, at pinned versions.
#
#   install.sh [python] [go] [jms]
set -euo pipefail

here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
# Debian's Go comes first, as in run.sh.
go=$(PATH=/usr/bin:$PATH command -v go || echo go)

install_python() {
  /usr/bin/python3 -m venv .
  # Proton is compiled from source, and no check needs it fast.
  CFLAGS='-O0 -g0' bin/pip install --quiet --disable-pip-version-check -r "$here/python/requirements.txt"
}

install_go() {
  cp -r "$here"/go10/* .
  if [ -d "$("$go" env GOROOT)/src/log/slog" ]; then
    "$go" mod edit -go=1.23.0
    "$go" mod vendor
    return
  fi
  "$go" mod vendor
  # Debian 12 has Go 1.19, whose standard library lacks a few helpers that the client uses.
  local sources=vendor/github.com/rabbitmq/rabbitmq-amqp-go-client/pkg/rabbitmqamqp
  sed -i -E 's#"(log/)?(slog|maps|slices)"$#\2 "checks/backport"#' "$sources"/*.go
  sed -i 's#"errors"$#errors "checks/backport"#; s/maps.DeleteFunc/maps.DeleteFromMap/' "$sources/requester.go"
}

install_jms() {
  MAVEN_OPTS="-XX:TieredStopAtLevel=1 ${MAVEN_OPTS:-}" mvn --batch-mode --quiet -f "$here/jms/pom.xml" \
    org.apache.maven.plugins:maven-dependency-plugin:3.6.1:copy-dependencies -DoutputDirectory="$PWD"
}

pins=$(cat "$here"/{install.sh,python/requirements.txt,go10/go.sum,go10/backport/*,jms/pom.xml} | sha256sum)
for client in "$@"; do
  declare -F "install_$client" >/dev/null || { echo "No client '$client'. Use python, go or jms." >&2; exit 2; }
  folder=$here/../../build/clients/$client
  ! grep -qsxF "$pins" "$folder/installed" || continue
  rm -rf "$folder"
  mkdir -p "$folder"
  cd "$folder"
  "install_$client"
  echo "$pins" >installed
done
