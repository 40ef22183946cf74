#!/usr/bin/env bash
# tests/bench/file.sh - one file between two nodes against nginx+curl (https) and scp, in the same run, in TMPDIR.
# With --folder: a folder of files of 1 KiB, against rsync and tar | nc, which encrypt nothing.
# With --fetchers: five nodes that fetch one file at the same time, against one alone.
# With --mtu: one file with an MTU of 1,500 bytes.
# ./dev bench file [--mtu|--fetchers|--no-scp] [--json] [MIB] [RUNS]; ./dev bench file --folder [--json] [FILES] [RUNS]
# apt: nginx-light curl openssh-server openssh-client openssl python3 rsync netcat-openbsd iproute2 util-linux
# all: 1024 5
# all: --mtu 1024 3
# all: --folder 10000 3
# all: --fetchers 256 3
set -euo pipefail
exec python3 tests/bench/file.py "$@"
