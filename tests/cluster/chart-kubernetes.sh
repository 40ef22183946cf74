# shellcheck shell=bash
# chart-kubernetes.sh - upgrades a release of the 0.9.0 chart, adds the optional values, and then updates through `helm template`.
# release: 45f50abf
# shellcheck source=libhelm.sh
. /run/source/tests/cluster/libhelm.sh

count=3
prepare_fleet $count
import_image /run/release/ghostnet ghostnet:released
git -C /run/source archive --prefix released/ "45f50abf:$chart" | tar -x
/run/release/ghostnet secrets -q keys
logged kubectl create secret generic ghostnet --from-file=keys
logged helm install ghostnet ./released --wait --set image=ghostnet:released
logged on "$owner" kv put -q fleet/colour blue --wait $count
before=$(print_ids)
start_client /run/engine/hosts keys/api.token
expect_service "the released chart"
refuses "cannot both remove pods" deploy 2 --set image=ghostnet:2
logged helm upgrade ghostnet "$chart" --reuse-values --wait --set image=ghostnet:2
logged kubectl rollout status statefulset/ghostnet
expect_service "the upgrade with the released values"
stop_client
[ "$(print_ids)" = "$before" ] || fail "a node has lost its identity"

refuses cascade=orphan deploy $count --set storage=4Gi
logged kubectl delete statefulset ghostnet --cascade=orphan
deploy $count --set storage=4Gi
passed "the advice for a new volume size works"

deploy 4 --wait=hookOnly # The cluster has no volume for a fourth pod.
wait_for "4 pods" has_pods 4
deploy 3 --set resources.requests.cpu=10m --dry-run=server
refuses "cannot both remove pods" deploy 2 --set resources.requests.cpu=10m
deploy 2
wait_for "2 pods" has_pods 2
on "$owner" kv space forget fleet ghostnet-1
[ "$(on "$owner" kv space members fleet --json | jq -r '.host // empty')" = ghostnet-0 ] || fail "expected only the member ghostnet-0"
deploy $count
passed "the guard ignores a pending pod, and the owner forgets a pod by its name"

openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc -subj /CN=ghostnet-api -keyout tls.key -out tls.crt 2>/dev/null
logged kubectl create secret tls certificate --cert tls.crt --key tls.key
cat >values.yaml <<'YAML'
image: {tag: 2}
storage: 4Gi
tls: {secret: certificate}
networkPolicy: {enabled: true}
admissionPolicy: {enabled: true}
podLabels: {team: blue}
settings: {limits.up: $(RATE)}
extraEnv: [{name: RATE, value: 77MB}]
extraVolumes: [{name: cache, emptyDir: {}}]
extraVolumeMounts: [{name: cache, mountPath: /cache}]
extraContainers:
  - name: application
    image: ghostnet:2
    args: [--data-dir, /cache/application, --listen, "127.0.0.1:0"]
    volumeMounts: [{name: cache, mountPath: /cache}]
    securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
YAML
apply() { helm template ghostnet "$chart" -f values.yaml "$@" | logged kubectl apply --server-side --force-conflicts -f - "${options[@]}"; }
options=()
apply
logged kubectl rollout status statefulset/ghostnet{,-owner}
address=$(kubectl get pods -l team=blue,api=clients -o 'jsonpath={.items[0].status.podIP}')
[ "$(curl -fsS --cacert tls.crt --resolve "ghostnet-api:4443:$address" --oauth2-bearer "$(cat keys/api.token)" \
    https://ghostnet-api:4443/v1/kv/fleet/colour)" = blue ] || fail "the API does not serve the key over HTTPS"
[[ $(on "$owner" config show limits.up) = *77MB* ]] || fail "the setting lacks the variable's value"
logged on "$owner" status --data-dir /cache/application
passed "a certificate, a label, a variable, a sidecar and a volume"

options=(--dry-run=server)
refuses "cannot both remove pods" apply --set replicas=2,image.tag=1
refuses "cannot add a folder" apply --set folder=/data/shared
refuses Forbidden apply --set settings.network-generation=2
apply --set image.tag=1
options=() count=2 before=$(owner_uid)
apply --set replicas=2
wait_for "2 pods" has_pods 2
[ "$(owner_uid)" = "$before" ] || fail "scaling has restarted the owner"
expect_no_loss
apply --set replicas=2,kind=DaemonSet,podSpec.nodeSelector.pool=first
options=(--dry-run=server)
refuses "cannot both remove pods" apply --set kind=DaemonSet,podSpec.nodeSelector.pool=second,image.tag=1
apply --set kind=DaemonSet,podSpec.nodeSelector.pool=second
passed "the admission policy refuses only the unsafe updates"
