#!/bin/bash
# fresh.sh - sweeps a few seeds of each scenario, and saves the plans of failures. `./dev soak` tries random seeds.
set -euo pipefail
folder=${GN_BUILD_DIR:?}/fresh-plans
mkdir -p "$folder"
seed=20000000000000 failed=0
for scenario in churn bamboo kv crash partition flash-crowd nat; do
    duration=4m
    case $scenario in crash | partition) duration=24m ;; esac # what fails has ten minutes to recover
    echo "$scenario, seeds $seed to $((seed + 3)):"
    "$GN_PROGRAM" sim sweep "$scenario" --nodes 40 --duration $duration --seeds "$seed..$((seed + 3))" -j 1 \
        --plans "$folder" || failed=1
done
exit $failed
