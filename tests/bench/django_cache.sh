#!/usr/bin/env bash
# tests/bench/django_cache.sh - Django's cache with ghostnet, Redis and SQLite. ./dev bench django_cache [--json] [--rounds N]
# apt: python3 redis-tools
# all: never
set -euo pipefail
# Debian 12's Django has no Redis backend, so the benchmark uses conda-forge's build.
conda=$PWD/build/tools/django-bench
if [ ! -x "$conda/bin/python" ]; then
    micromamba create --yes --quiet --prefix "$conda" --override-channels --channel conda-forge python=3.12 django=6.0 redis-py >&2
fi
exec "$conda/bin/python" tests/bench/django_cache.py "$@"
