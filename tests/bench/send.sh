#!/usr/bin/env bash
# tests/bench/send.sh - `send` beside croc on emulated Internet lines; requires root. ./dev bench send [--json] [--rounds N]
# apt: python3 iproute2 util-linux
# all: never
set -euo pipefail
# Debian has no package of croc. Use the croc on the PATH, or conda-forge's build if micromamba is installed.
conda=$PWD/build/tools/croc
if ! command -v croc >/dev/null && [ ! -x "$conda/bin/croc" ] && command -v micromamba >/dev/null; then
    micromamba create --yes --quiet --prefix "$conda" --override-channels --channel conda-forge croc >&2
fi
PATH=$PATH:$conda/bin exec python3 tests/bench/send.py "$@"
