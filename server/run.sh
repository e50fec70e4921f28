#!/usr/bin/env bash
# Builds the broker on a Debian machine and starts it with the arguments given here (leveret --help
# lists them). Without arguments: 127.0.0.1:5672, user guest, password guest.
# With LEVERET_CLUSTER=ON in the environment it can be a node of a cluster, which takes Rust.
set -euo pipefail
root=$(cd "$(dirname "$0")/.." && pwd)
cd "$root"
# shellcheck source=server/packages.sh
. server/packages.sh
install_missing "${build_packages[@]}"
cluster=${LEVERET_CLUSTER:-OFF}
[ "$cluster" = OFF ] || install_cluster_packages

build=build/server
{
  cmake --preset release -B "$build" -DLEVERET_TESTS=OFF -DLEVERET_CLUSTER="$cluster"
  cmake --build "$build" --target leveret leveretctl -j "$(nproc)"
} >&2
exec "$build/server/leveret" "$@"
