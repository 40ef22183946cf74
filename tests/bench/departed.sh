#!/usr/bin/env bash
# tests/bench/departed.sh - the virtual time in which whole nodes find the only running provider after many departures,
# and beside former providers that keep running.
# ./dev bench departed [--json] [--kind file|topic|name] [--lasting N...] [--departures N...] [--nat] [--seed N] [--former]
set -euo pipefail
exec python3 tests/bench/departed.py "$@"
