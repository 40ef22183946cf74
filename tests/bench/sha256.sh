#!/usr/bin/env bash
# tests/bench/sha256.sh - the cost of each variant of SHA-256 on this processor. ./dev bench sha256
# To force a variant in another benchmark, set GHOSTNET_SHA256 to its name.
# all: never
set -euo pipefail
exec "$GN_BUILD_DIR/bench_sha256"
