#!/usr/bin/env bash
# tests/bench/quic.sh - <ghostnet/quic.h> beside OpenSSL and ngtcp2's programs. The emulated lines require root.
# ./dev bench quic [--json] [--rounds N] [ROW...]
# apt: python3 gcc openssl iproute2 util-linux ngtcp2-client
# tools: quic_peers
# all: never
set -euo pipefail
exec python3 tests/bench/quic.py "$@"
