#!/usr/bin/env bash
# tests/bench/follow.sh - the time from a put to the command, beside etcdctl watch with rsync. ./dev bench follow [--json] [--rounds N]
# apt: python3 libpopt0 libxxhash0
# unpack: etcd-server usr/bin/etcd
# unpack: etcd-client usr/bin/etcdctl
# unpack: rsync usr/bin/rsync
# all: --rounds 3
set -euo pipefail
exec python3 tests/bench/follow.py "$@"
