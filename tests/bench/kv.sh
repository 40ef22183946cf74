#!/usr/bin/env bash
# tests/bench/kv.sh - a replicated space beside etcd, with three members each. ./dev bench kv [--json] [--rounds N] [--keys N] [ROW...]
# apt: python3 curl iproute2 util-linux redis-tools strace
# unpack: etcd-server usr/bin/etcd
# all: --rounds 1 --keys 100000 --seconds 2 import single large
set -euo pipefail
exec python3 tests/bench/kv.py "$@"
