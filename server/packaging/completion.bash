# shellcheck shell=bash
eval "$(leveretctl completion bash)"
