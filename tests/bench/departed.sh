#!/usr/bin/env bash
# tests/bench/departed.sh - the virtual time in which whole nodes find the only running provider after many departures.
# ./dev bench departed [--json] [--kind file|topic|name] [--lasting N...] [--departures N...] [--nat] [--seed N]
set -euo pipefail
exec python3 tests/bench/departed.py "$@"
