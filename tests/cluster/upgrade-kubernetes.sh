# shellcheck shell=bash
# upgrade-kubernetes.sh - applies today's manifest to a fleet of release 0.9.0, whose space was joined by hand.
# release: 45f50abf
# shellcheck source=libhelm.sh
. /run/source/tests/cluster/libhelm.sh

# apply IMAGE: applies the manifest on stdin.
apply() {
    sed "s/image: ghostnet$/image: $1/" | kubectl apply -f -
    kubectl rollout status statefulset/ghostnet --timeout 5m
} >>/var/log/deploy.log
write_until_stopped() {
    for ((i = 0; ; i++)); do
        [ ! -e stop ] || return 0
        ! on "pod/ghostnet-$((i % count))" kv put -q --space fleet "key$i" "key$i" --wait 2 --timeout 3s >&2 || echo "key$i"
        sleep 0.5
    done
}

count=3
owner=pod/ghostnet-0 manifest=packaging/kubernetes/ghostnet.yaml
prepare_fleet $count
import_image /run/release/ghostnet ghostnet:released
ghostnet secrets -q keys network
kubectl create secret generic ghostnet --from-file=keys >>/var/log/deploy.log
git -C /run/source show 45f50abf:$manifest | apply ghostnet:released
on $owner kv space new -q --name fleet >>/var/log/deploy.log
for node in pod/ghostnet-{1,2}; do
    on $owner kv space invite -q fleet --write | on "$node" kv space join -q - >>/var/log/deploy.log
done
before=$(print_ids)
write_until_stopped >acknowledged 2>/var/log/client.log &
client=$!
expect_service "the released manifest"
apply ghostnet:2 </run/source/$manifest
expect_service "the upgrade"
touch stop
wait $client
[ "$(print_ids)" = "$before" ] || fail "a node has lost its identity"
expect_no_loss
