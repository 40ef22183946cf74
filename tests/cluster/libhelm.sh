# shellcheck shell=bash disable=SC2034 # The trials use these variables.
# libhelm.sh - the commands that the fleet trials on Kubernetes share.
# shellcheck source=libfleet.sh
. /run/source/tests/cluster/libfleet.sh

owner=pod/ghostnet-owner-0 chart=packaging/helm/ghostnet
nodes() { kubectl get pods -l app=ghostnet -o name; }
on() { kubectl exec -i "$1" -- ghostnet "${@:2}"; }
has_pods() { [ "$(nodes | wc -l)" = "$1" ]; }
owner_uid() { kubectl get "$owner" -o 'jsonpath={.metadata.uid}'; }
deploy() { logged helm upgrade ghostnet $chart --reset-then-reuse-values --wait --timeout 15m --set "replicas=$1" "${@:2}"; }
