#!/usr/bin/env bash
# tests/bench/kv.sh - a replicated space beside etcd, with three members each. ./dev bench kv [--json] [--keys N] [--idle S] [ROW...]
# apt: python3
# unpack: etcd-server usr/bin/etcd
# all: --keys 100000 --seconds 2
set -euo pipefail
exec python3 tests/bench/kv.py "$@"
