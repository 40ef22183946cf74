#!/usr/bin/env bash
# tests/bench/http.sh - requests per second of CPU against nginx, h2o and nghttpd, one core each, in the same run.
# ./dev bench http [--json] [REQUESTS] [ROUNDS]
# apt: nginx-light h2o nghttp2-server nghttp2-client python3 util-linux
# all: 100000 5
set -euo pipefail
exec python3 tests/bench/http_answers.py "$@"
