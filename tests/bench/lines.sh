#!/usr/bin/env bash
# tests/bench/lines.sh - transfers on emulated Internet lines; requires root. ./dev bench lines [--json] [--rounds N] [ROW...]
# apt: python3 python3-libtorrent curl openssl iproute2 iputils-ping procps util-linux libpcre2-8-0 libiperf0 libpopt0 libxxhash0 e2fsprogs npm perl
# unpack: nginx usr/sbin/nginx
# unpack: iperf3 usr/bin/iperf3
# unpack: rsync usr/bin/rsync
# unpack: syncthing usr/bin/syncthing
# all: never
set -euo pipefail
exec python3 tests/bench/lines.py "$@"
