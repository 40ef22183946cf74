# shellcheck shell=bash
# kubernetes.sh - starts Kubernetes with one node and the images ghostnet:latest, :1 and :2. There is no kube-proxy, and
# resource limits are not enforced.
# apt: containerd containernetworking-plugins curl dnsmasq-base iptables runc
# conda: etcd kubernetes-client=1.34 kubernetes-helm kubernetes-node=1.34 kubernetes-server=1.34
# shellcheck source=../libimage.sh
. /run/source/tests/cluster/libimage.sh

import_image() { print_image "$@" | ctr --namespace k8s.io images import - >>/var/log/images.log; }

# Keeps the addresses of the headless Service `ghostnet` in the file that dnsmasq serves.
publish_endpoints() {
    while sleep 1; do
        api "/apis/discovery.k8s.io/v1/endpointslices?labelSelector=kubernetes.io/service-name=ghostnet" |
            jq -r --arg name ghostnet.default.svc.cluster.local \
                '.items[].endpoints[]? | select(.conditions.ready) | "\(.addresses[0]) \($name) \(.hostname).\($name)"' >hosts.new || continue
        cmp -s hosts.new hosts || { mv hosts.new hosts && kill -HUP "$1"; }
    done
}

# prepare_fleet N: starts the cluster's DNS, enforces the restricted pod security level, and offers N volumes.
prepare_fleet() (
    cd /run/engine || exit
    daemon dns dnsmasq --keep-in-foreground --conf-file= --user=root --no-resolv --no-hosts --addn-hosts="$PWD/hosts" --local=/#/
    daemon endpoints publish_endpoints $!
    kubectl label namespace default pod-security.kubernetes.io/enforce=restricted
    for i in $(seq "$1"); do
        mkdir "/var/lib/volume$i"
        cat <<YAML
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: volume$i}
spec: {accessModes: [ReadWriteOnce], capacity: {storage: 5Gi}, local: {path: /var/lib/volume$i},
       nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: Exists}]}]}}}
YAML
    done | kubectl create -f -
) >/var/log/volumes.log

# claim_volume NAME FOLDER: offers a local folder as a ReadWriteMany volume claim.
claim_volume() {
    kubectl create -f - <<YAML
apiVersion: v1
kind: PersistentVolume
metadata: {name: $1}
spec: {accessModes: [ReadWriteMany], capacity: {storage: 1Gi}, hostPath: {path: $2}}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: $1}
spec: {accessModes: [ReadWriteMany], resources: {requests: {storage: 1Gi}}, volumeName: $1}
YAML
}

# api PATH: sends a request with curl, which starts much faster than kubectl.
api() { curl -fsS --cacert /run/engine/tls/apiserver.crt --oauth2-bearer "$token" "https://192.0.2.1:6443$1"; }
is_node_ready() { api /api/v1/nodes/head | jq -en 'input.status.conditions[] | select(.type == "Ready") | .status == "True"'; }

# The kubelet writes these kernel settings, which no namespace separates. It gets substitutes, so that this machine stays unchanged.
for setting in /proc/sys/{vm/{overcommit_memory,panic_on_oom},kernel/{panic,panic_on_oops,keys/root_max{keys,bytes}}}; do
    cat "$setting" >"${setting##*/}"
    mount --bind "${setting##*/}" "$setting"
done
prepare_for_containers

mkdir cni
cat >cni/pods.conf <<'JSON'
{"cniVersion": "0.4.0", "name": "pods", "type": "bridge", "isDefaultGateway": true,
 "ipam": {"type": "host-local", "subnet": "10.1.0.0/16"}}
JSON
cat >containerd.toml <<'TOML'
version = 2
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "docker.io/library/idle:latest"
disable_apparmor = true
disable_cgroup = true
restrict_oom_score_adj = true
[plugins."io.containerd.grpc.v1.cri".cni]
bin_dir = "/usr/lib/cni"
conf_dir = "/run/engine/cni"
TOML
cat >kubelet.yaml <<'YAML'
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
authentication: {anonymous: {enabled: true}}
authorization: {mode: AlwaysAllow}
cgroupsPerQOS: false
clusterDNS: [192.0.2.1]
clusterDomain: cluster.local
enforceNodeAllocatable: []
evictionHard: {memory.available: 1Mi}
failSwapOn: false
localStorageCapacityIsolation: false
makeIPTablesUtilChains: false
oomScoreAdj: 0
resolvConf: ""
YAML
token=$(openssl rand -hex 16)
echo "$token,trial,trial,system:masters" >tokens.csv
openssl ecparam -genkey -noout -name prime256v1 -out accounts.key
export KUBECONFIG=$PWD/kubeconfig
cat >"$KUBECONFIG" <<YAML
apiVersion: v1
kind: Config
clusters: [{name: trial, cluster: {server: "https://192.0.2.1:6443", certificate-authority: $PWD/tls/apiserver.crt}}]
users: [{name: trial, user: {token: "$token"}}]
contexts: [{name: trial, context: {cluster: trial, user: trial}}]
current-context: trial
YAML

daemon containerd containerd --config containerd.toml
daemon etcd etcd
wait_for containerd ctr version
import_image /usr/bin/sleep idle:latest sleep infinity
import_image /usr/local/bin/ghostnet "ghostnet:latest ghostnet:1 ghostnet:2"
daemon apiserver kube-apiserver --advertise-address 192.0.2.1 --cert-dir tls --etcd-servers http://localhost:2379 \
    --service-account-issuer https://head --service-account-{,signing-}key-file=accounts.key \
    --service-cluster-ip-range 10.2.0.0/24 --token-auth-file tokens.csv --watch-cache=false
wait_for "the API server" api /readyz
control=(--kubeconfig "$KUBECONFIG" --leader-elect=false --secure-port 0)
daemon controllers kube-controller-manager "${control[@]}"
daemon scheduler kube-scheduler "${control[@]}"
daemon kubelet kubelet --config kubelet.yaml --kubeconfig "$KUBECONFIG" --node-ip 192.0.2.1
wait_for "the node" is_node_ready
wait_for "the controllers" api /api/v1/namespaces/default/serviceaccounts/default
