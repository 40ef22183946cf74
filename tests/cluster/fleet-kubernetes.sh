# shellcheck shell=bash
# fleet-kubernetes.sh - runs the recipe with the Helm chart, and then replaces the StatefulSet with a DaemonSet.
# shellcheck source=libhelm.sh
. /run/source/tests/cluster/libhelm.sh

count=${GN_NODES:-30} platform=Kubernetes
wipe() { kubectl delete "pvc/data-${1#pod/}" "$1" >>/var/log/deploy.log; }
stop_fleet() { bash packaging/fleet/stop-pods.sh; }
print_secrets() { kubectl get secret ghostnet -o 'jsonpath={.data}'; }
store_secrets() {
    recipe "Store new secrets"
    cp new/* keys && rm -r new
}
store_tokens() { recipe "Store tokens on Kubernetes"; }
upgrade() {
    recipe Upgrade
    logged kubectl rollout status statefulset/ghostnet
}
scale() {
    local before
    before=$(owner_uid)
    deploy "$1"
    wait_for "$1 pods" has_pods "$1"
    [ "$(owner_uid)" = "$before" ] || fail "scaling has restarted the owner"
}

prepare_fleet $((count + 3))
recipe Kubernetes
before=$(print_secrets)
(enter_second_checkout && refuses "already exists" bash -c "$(print_commands Kubernetes)" && deploy "$count")
[ "$(print_secrets)" = "$before" ] || fail "a second checkout has replaced the secrets"
refuses "image.repository is not set" helm upgrade ghostnet "$chart" --set "replicas=$count"
refuses "cannot rename" deploy "$count" --set fullnameOverride=other
passed "a second checkout can upgrade, and cannot replace the secrets"
run_fleet /run/engine/hosts
[ "$(find /var/lib/kubelet/pods -type f -name owner.ticket | wc -l)" = 1 ] || fail "expected the owner's ticket in exactly one pod"
[ "$(find /var/lib/kubelet/pods -type f -path '*secret*' -name api.token | wc -l)" = $((count - 1)) ] || fail "expected api.token in all pods but the owner"
while read -r address _; do
    curl -fsS --oauth2-bearer "$(cat keys/read.token)" "http://$address:4780/metrics" >metrics
done </run/engine/hosts
passed "only one pod has the owner's ticket, and one token reads all metrics"

refuses "cannot both remove pods" deploy 2 --set image.tag=1
count=2
for _ in first repeated; do recipe "Stop a fleet on Kubernetes"; done
ghostnet secrets -q new folder
store_secrets
deploy 3 --set kind=DaemonSet,folder=/data/shared --wait=hookOnly
wait_for "an owner that expects too many founders" on "$owner" status
deploy $count
expect_no_loss
refuses "cannot both remove pods" deploy $count --set image.tag=1,podSpec.nodeSelector.pool=none
before=$(owner_uid)
deploy $count --set podSpec.nodeSelector.pool=none
wait_for "the end of the DaemonSet's pod" has_pods 1
deploy $count --set podSpec.nodeSelector=null
[ "$(owner_uid)" = "$before" ] || fail "a move of the DaemonSet has restarted the owner"
cp keys/folder-write.ticket old.ticket
recipe "Replace the tickets"
store_secrets
! cmp -s keys/folder-write.ticket old.ticket || fail "the recipe has kept the folder's ticket"
on "$owner" folder pause /data/shared
refuses paused stop_fleet
on "$owner" folder resume /data/shared

ghostnet secrets -q new network
store_secrets
kubectl delete pod ghostnet-owner-0 >>/var/log/deploy.log
is_pinned() { [[ $(kubectl logs ghostnet-owner-0 2>&1) = *network.pinned* ]]; }
wait_for "the owner in its previous network" is_pinned
refuses "cannot change network-generation" deploy $count --set settings.network-generation=2
helm template ghostnet packaging/helm/ghostnet --set "image=docker.io/library/ghostnet:2,replicas=$count,kind=DaemonSet,folder=/data/shared,settings.network-generation=2" >next.yaml
refuses "immutable" kubectl apply -f next.yaml
wait_for "the stop of the fleet" stop_fleet
deploy $count --set settings.network-generation=2
expect_no_loss
passed "a new network key takes effect only after the fleet has stopped"

ghostnet secrets -q new network
store_secrets
wipe "$owner"
wait_for "the empty owner" on "$owner" status
! stop_fleet >>/var/log/deploy.log 2>&1 || fail "the fleet has stopped although the owner lacks the writes"
has_acknowledged_keys "$(nodes | grep -vx "$owner")" || fail "the pod has lost its writes"
passed "the fleet does not stop while the owner lacks the writes"
