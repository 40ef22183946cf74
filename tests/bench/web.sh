#!/usr/bin/env bash
# tests/bench/web.sh - a large download from `send --web` beside nginx, on loopback. ./dev bench web [--json] [--rounds N] [--mib N]
# apt: python3 curl
# unpack: nginx usr/sbin/nginx
# all: never
set -euo pipefail
PATH=$PATH:$PWD/build/tools/usr/sbin exec python3 tests/bench/web.py "$@"
