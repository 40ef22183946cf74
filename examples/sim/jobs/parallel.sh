#!/usr/bin/env bash
# parallel.sh DIR HOST,HOST,... [SHARDS] - runs a sweep over ssh with GNU parallel, in SHARDS parts (default 20).
#
#   ghostnet sim sweep churn --seeds 1..1000 --out study --prepare
#   ./parallel.sh study one.example.org,two.example.org
#   ghostnet sim report study
#
# Each host needs ghostnet, rsync and Perl, but no shared file system. If runs are missing, run this script again.
set -euo pipefail
cd "$1"
shards=${3:-20}

# Each part works on a temporary copy of the folder. --update keeps that copy from replacing newer results.
seq "$shards" | parallel --sshlogin "$2" --jobs 1 --workdir ... --rsync-opts '-rtzR --update' \
    --transferfile . --return runs --return plans --cleanup ghostnet sim sweep --out . --shard "{}/$shards" -q
