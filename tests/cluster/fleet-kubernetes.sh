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

prepare_fleet $((count + 3))
run_fleet Kubernetes /run/engine/hosts
[ "$(find /var/lib/kubelet/pods -type f -name owner.ticket | wc -l)" = 1 ] || fail "expected the owner's ticket in exactly one pod"
[ "$(find /var/lib/kubelet/pods -type f -path '*secret*' -name api.token | wc -l)" = $((count - 1)) ] || fail "expected api.token in all pods but the owner"
while read -r address _; do
    curl -fsS --oauth2-bearer "$(cat keys/read.token)" "http://$address:4780/metrics" >metrics
done </run/engine/hosts
passed "only one pod has the owner's ticket, and one token reads all metrics"

image=ghostnet:1 refuses "cannot both reduce replicas" deploy 2
count=2
recipe "Stop a fleet on Kubernetes"
for _ in first repeated; do stop_fleet >>/var/log/deploy.log; done
ghostnet secrets -q keys folder
deploy $count --set kind=DaemonSet,folder=/data/shared >>/var/log/deploy.log
expect_no_loss
image=ghostnet:1 refuses "can move only while" deploy $count --set podSpec.nodeSelector.pool=none
before=$(owner_uid)
deploy $count --set podSpec.nodeSelector.pool=none >>/var/log/deploy.log
wait_for "the end of the DaemonSet's pod" has_pods 1
deploy $count --set podSpec.nodeSelector=null >>/var/log/deploy.log
[ "$(owner_uid)" = "$before" ] || fail "a move of the DaemonSet has restarted the owner"
cp keys/folder-write.ticket old.ticket
recipe "Replace the tickets"
! cmp -s keys/folder-write.ticket old.ticket || fail "the recipe has kept the folder's ticket"
on "$owner" folder pause /data/shared
refuses paused stop_fleet
on "$owner" folder resume /data/shared

rm keys/network.key
ghostnet secrets -q keys
deploy $count >>/var/log/deploy.log
kubectl delete pod ghostnet-owner-0 >>/var/log/deploy.log
is_pinned() { [[ $(kubectl logs ghostnet-owner-0 2>&1) = *network.pinned* ]]; }
wait_for "the owner in its previous network" is_pinned
refuses "cannot change network-generation" deploy $count --set settings.network-generation=2
helm template ghostnet packaging/helm/ghostnet --set "image=$image,replicas=$count,kind=DaemonSet,folder=/data/shared,settings.network-generation=2" >next.yaml
refuses "immutable" kubectl apply -f next.yaml
wait_for "the stop of the fleet" stop_fleet
deploy $count --set settings.network-generation=2 >>/var/log/deploy.log
expect_no_loss
passed "a new network key takes effect only after the fleet has stopped"

rm keys/network.key
ghostnet secrets -q keys
deploy $count >>/var/log/deploy.log
wipe "$owner"
wait_for "the empty owner" on "$owner" status
! stop_fleet >>/var/log/deploy.log 2>&1 || fail "the fleet has stopped although the owner lacks the writes"
has_acknowledged_keys "$(nodes | grep -vx "$owner")" || fail "the pod has lost its writes"
passed "the fleet does not stop while the owner lacks the writes"
