#!/usr/bin/env bash
# tests/bench/library.sh - one table for the web library: requests beside nginx, WebSockets, new connections, memory and shutdown.
# ./dev bench library [--json] [--requests N] [--rounds N] [--only PART]
# apt: chromium curl iproute2 nghttp2-client ngtcp2-client openssl python3 util-linux
# unpack: nginx usr/sbin/nginx
# all: never
set -euo pipefail
ulimit -n "$(ulimit -Hn)"
PATH=$PATH:$PWD/build/tools/usr/sbin exec python3 tests/bench/library.py "$@"
