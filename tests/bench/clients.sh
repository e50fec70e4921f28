#!/usr/bin/env bash
# What stock clients (Java, Go, C, Python, JavaScript) get from Leveret, and from other brokers in turns.
#
#   tests/bench/clients.sh [--against HOST:PORT:PID]... [--only REGEX] [--seconds 10] [--warmup 5]
#
# The daemon is LEVERET_BINARY or that of build/release. The clients are those that tests/run.sh installs. Wake-ups and
# system calls are counted by perf (package linux-perf), which needs root.
set -euo pipefail

name=clients directory=${TMPDIR:-/tmp}
# shellcheck source=tests/bench/broker.sh
source "$(dirname "$0")/broker.sh"
start_broker
/usr/bin/python3 "$(dirname "$0")/clients/measure.py" --against "127.0.0.1:$port:$pid" "$@"
