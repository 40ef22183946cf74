#!/usr/bin/env bash
# tests/bench/streams.sh - a forwarded port beside ssh -L and hyperdht; requires root. ./dev bench streams [--json] [--rounds N] [LINE...]
# apt: python3 openssh-client iproute2 util-linux libwrap0 nodejs npm
# unpack: openssh-server usr/sbin/sshd
# all: never
set -euo pipefail
# hyperdht gets its own prefix, because npm would remove the other packages of build/tools.
if [ ! -d build/tools/hyperdht/node_modules/hyperdht ]; then
    npm install --prefix build/tools/hyperdht --no-save --no-audit --no-fund --ignore-scripts hyperdht@6.34.0 >&2
fi
exec python3 tests/bench/streams.py "$@"
