# shellcheck shell=bash
# fleet-kubernetes.sh - runs the recipe with the Helm chart, and then replaces the StatefulSet with a DaemonSet.
# shellcheck source=libfleet.sh
. /run/source/tests/cluster/libfleet.sh

count=${GN_NODES:-30}
wipe() { kubectl delete "pvc/data-${1#pod/}" "$1" >>/var/log/deploy.log; }
restart_in_turn() { kubectl rollout status statefulset/ghostnet >>/var/log/deploy.log; } # The upgrade restarts the pods in turn.
has_pods() { [ "$(nodes | wc -l)" = "$1" ]; }
owner_uid() { kubectl get "$owner" -o 'jsonpath={.metadata.uid}'; }
scale() {
    local before
    before=$(owner_uid)
    deploy "$1"
    wait_for "$1 pods" has_pods "$1"
    [ "$(owner_uid)" = "$before" ] || fail "scaling has restarted the owner"
}

prepare_fleet $((count + 2))
run_fleet Kubernetes /run/engine/hosts
[ "$(find /var/lib/kubelet/pods -type f -name owner.ticket | wc -l)" = 1 ] || fail "expected the owner's ticket in exactly one pod"
[ "$(find /var/lib/kubelet/pods -type f -path '*secret*' -name api.token | wc -l)" = $((count - 1)) ] || fail "expected api.token in all pods but the owner"
while read -r address _; do
    curl -fsS --oauth2-bearer "$(cat keys/read.token)" "http://$address:4780/metrics" >metrics
done </run/engine/hosts
passed "only one pod has the owner's ticket, and one token reads all metrics"

count=2
helm upgrade ghostnet packaging/helm/ghostnet --reuse-values --set kind=DaemonSet,replicas=$count --wait >>/var/log/deploy.log
wait_for "the DaemonSet" has_pods $count
expect_no_loss
