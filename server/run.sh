#!/usr/bin/env bash
# Installs what the build needs, builds the broker, and starts it with the arguments given here
# (leveret --help lists them). Without arguments: 127.0.0.1:5672, user guest, password guest.
# Relative paths in the arguments count from the top of the checkout.
# With LEVERET_CLUSTER=ON in the environment it can be a node of a cluster, which takes Rust.
set -euo pipefail
root=$(dirname "$(dirname "$(readlink -f "$0")")")
cd "$root"
# shellcheck source=server/packages.sh
. server/packages.sh
read_switches
install_build_packages
[ "$LEVERET_CLUSTER" = OFF ] || install_cluster_packages
[ -e build/server/server/leveret ] || echo "The first build takes three to six minutes on two idle cores." >&2
build_broker build/server "-DLEVERET_TESTS=OFF -DLEVERET_CLUSTER=$LEVERET_CLUSTER" leveret leveretctl >&2
exec build/server/server/leveret "$@"
