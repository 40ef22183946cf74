#!/usr/bin/env bash
# tests/bench/providers.sh - simulated lookups of a name with five providers, among 1,000 nodes with ten-minute sessions.
# ./dev bench providers [--json] [SEED]
set -euo pipefail
[ "${1:-}" != --json ] || shift
exec "$GN_BUILD_DIR/bench_providers" "$@"
