#!/usr/bin/env bash
# test-certificates.sh FOLDER [HOST [USER]]: an authority, and certificates of it for a broker and a client, to try
# TLS with. They last 30 days, and the keys have no password.
set -euo pipefail
umask 077
mkdir -p "${1:?usage: test-certificates.sh FOLDER [HOST [USER]]}"
cd "$1"
host=${2:-localhost} user=${3:-guest}

# issue FILE COMMON_NAME OPTION...
issue() {
  openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out "$1.key"
  openssl req -x509 -new -key "$1.key" -out "$1.pem" -days 30 -subj "/CN=$2" "${@:3}"
}
signed=(-CA ca.pem -CAkey ca.key -addext basicConstraints=CA:FALSE)
issue ca "Leveret test authority" -addext keyUsage=keyCertSign
issue server "$host" "${signed[@]}" -addext "subjectAltName=DNS:$host,IP:127.0.0.1,IP:::1"
issue client "$user" "${signed[@]}" -addext "subjectAltName=DNS:$user" -addext extendedKeyUsage=clientAuth
