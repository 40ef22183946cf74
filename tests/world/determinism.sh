#!/usr/bin/env bash
# determinism.sh WORLD SEEDS - sweeps the seeds in two processes. Every seed must pass, and give the same hash twice.
set -euo pipefail

sweep() { "$1" sweep -v "$2" | sed -E 's/,? (in )?[0-9.]+ CPU s$//'; }

first=$(sweep "$@") || status=$?
echo "$first"
[ -z "${status:-}" ] || exit 1
diff <(echo "$first") <(sweep "$@")
