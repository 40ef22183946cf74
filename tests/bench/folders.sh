#!/usr/bin/env bash
# tests/bench/folders.sh - synced folders beside Syncthing and rsync; requires root. ./dev bench folders [--json] [--scale F] [ROW...]
# apt: python3 curl diffutils iproute2 util-linux libpopt0 libxxhash0
# unpack: rsync usr/bin/rsync
# unpack: syncthing usr/bin/syncthing
# all: never
set -euo pipefail
exec python3 tests/bench/folders.py "$@"
