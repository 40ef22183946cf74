#!/usr/bin/env bash
# tests/bench/video.sh - probes and seeks in a video while it downloads; requires root. ./dev bench video [--json] [--rounds N] [--mib N]
# apt: python3 ffmpeg curl iproute2 util-linux
# all: never
set -euo pipefail
exec python3 tests/bench/video.py "$@"
