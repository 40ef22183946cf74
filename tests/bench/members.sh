#!/usr/bin/env bash
# tests/bench/members.sh - idle traffic, delivery and a removal in spaces of up to 1,000 members. ./dev bench members [--help]
# apt: python3
# all: never
set -euo pipefail
exec python3 tests/bench/members.py "$@"
