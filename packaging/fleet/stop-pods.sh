#!/usr/bin/env bash
# stop-pods.sh [RELEASE [SPACE]] - stops a fleet in kubectl's current namespace, and keeps its volumes. Pods without a volume lose
# their replicas, so the script stops nothing unless every pod reaches the owner, and has the same keys and synced files.
set -euo pipefail
release=${1:-ghostnet} space=${2:-fleet}
owner=pod/$release-owner-0

on() { kubectl exec "$1" --container node -- ghostnet "${@:2}"; }

has_owners_keys() {
    local expected found
    expected=$(on "$owner" kv export -q "$space/" | sha256sum) && found=$(on "$1" kv export -q "$space/" | sha256sum) &&
        [ "$found" = "$expected" ] && { [ "$1" = "$owner" ] || on "$1" ping -q "$owner_id"; }
}

has_synced_folders() {
    local folders folder
    folders=$(on "$1" folder list --json | jq -r .id) || return
    for folder in $folders; do
        on "$1" folder status "$folder" --wait --timeout 60s --json | jq -e '.problems_total == 0' >/dev/null ||
            { on "$1" folder status "$folder" >&2; return 1; }
    done
}

kubectl get service "$release" >/dev/null # A wrong name or namespace must not look like a stopped fleet.
pods=$(kubectl get pods --selector "app=$release" --field-selector status.phase!=Pending --output name)
[ -z "$pods" ] || owner_id=$(on "$owner" status --json | jq -r .id)
for pod in $pods; do
    if ! has_owners_keys "$pod" || ! has_synced_folders "$pod"; then
        echo "$pod is not in sync, so nothing was stopped. 'ghostnet doctor' on that pod or on the owner may show the cause" >&2
        exit 1
    fi
done
kubectl delete --cascade=foreground --ignore-not-found "statefulset/$release" "daemonset/$release"
kubectl delete --cascade=foreground --ignore-not-found "statefulset/$release-owner"
