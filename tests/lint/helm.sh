#!/usr/bin/env bash
# helm.sh [--write] - `helm lint` accepts the chart, and the plain manifest equals the chart's output. --write updates the manifest.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
PATH=$PWD/build/tools/helm/bin:$PATH
command -v helm >/dev/null || { echo "SKIPPED: helm is not installed. ./dev lint installs it with micromamba"; exit 77; }
chart=packaging/helm/ghostnet manifest=packaging/kubernetes/ghostnet.yaml

print_manifest() {
    cat <<'TEXT'
# A private network of three ghostnet nodes with persistent identities. Build the image from packaging/container, push it
# to a registry that your cluster can reach, and set `image` to its name.
#
#   kubectl create secret generic ghostnet --from-file=network.key   # ghostnet network new-key network.key
#   kubectl apply -f ghostnet.yaml
#
# `tests/lint/helm.sh --write` generates this file from the chart in packaging/helm, which also sets up a space and API tokens.
TEXT
    helm template ghostnet $chart --set space=false,tokens=false | grep -v '^\(# Source: .*\)\?$'
}

for values in replica=30 kind=Job ticket=owner.ticket settings.listen=:5000 folder=/data/ghostnet/x ownerStorage=; do
    ! helm template $chart --set $values >/dev/null 2>&1 || { echo "the chart accepts $values"; exit 1; }
done
for values in replicas=30 kind=DaemonSet,podMonitor=true 'storage=,storageClass=fast,settings.stun={a:1,b:1}'; do
    helm lint --strict --quiet $chart --set "$values"
done
[ "${1:-}" != --write ] || print_manifest >$manifest
print_manifest | diff -u $manifest - || { echo "$manifest is out of date. Run $0 --write"; exit 1; }
