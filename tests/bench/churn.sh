#!/usr/bin/env bash
# tests/bench/churn.sh - puts and gets among 50 real nodes, of which one is replaced every three seconds. ./dev bench churn [--help]
# apt: python3
# all: never
set -euo pipefail
exec python3 tests/bench/churn.py "$@"
