#!/usr/bin/env bash
# tests/bench/swarm.sh - joining, memory, churn and a crawl in a swarm of real nodes. ./dev bench swarm [--json] [N]
# apt: python3
# all: 100 --rounds 1
set -euo pipefail
exec python3 tests/bench/swarm.py "$@"
