# shellcheck shell=bash
# kubernetes.sh - starts Kubernetes with one node and the image ghostnet:latest. There is no cluster DNS and no kube-proxy,
# and resource limits are not enforced.
# apt: containerd containernetworking-plugins curl iptables runc
# conda: etcd kubernetes-client=1.34 kubernetes-node=1.34 kubernetes-server=1.34

# import_image NAME PROGRAM [ARGUMENT...]: creates an image from a local program and its libraries, without a registry.
import_image() (
    cd "$(mktemp -d)" || exit
    { echo "$2"; ldd "$2" | grep -o '/[^ ]*'; } | cut -c2- | tar -c --dereference -f layer.tar -C / -T -
    jq -n --arg layer "sha256:$(sha256sum layer.tar | cut -c-64)" --arg architecture "$architecture" \
        '{$architecture, os: "linux", rootfs: {type: "layers", diff_ids: [$layer]},
          config: {User: "4747", Env: ["PATH=/usr/local/bin", "XDG_DATA_HOME=/data"], Entrypoint: $ARGS.positional}}' \
        --args -- "${@:2}" >config.json
    jq -n --arg name "$1" '[{Config: "config.json", RepoTags: [$name], Layers: ["layer.tar"]}]' >manifest.json
    tar -c manifest.json config.json layer.tar | ctr --namespace k8s.io images import - >>/var/log/images.log
)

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

# The kubelet writes these kernel settings, which no namespace separates, and runc changes the owner of /dev/null. Both
# programs get substitutes, so that this machine stays unchanged.
for setting in /proc/sys/{vm/{overcommit_memory,panic_on_oom},kernel/{panic,panic_on_oops,keys/root_max{keys,bytes}}}; do
    cat "$setting" >"${setting##*/}"
    mount --bind "${setting##*/}" "$setting"
done
mknod --mode=666 null c 1 3
for device in null kmsg; do mount --bind null "/dev/$device"; done
umount --recursive /sys/fs/cgroup
mount -t sysfs sysfs /sys
mount -t cgroup2 cgroup2 /sys/fs/cgroup
mount --make-rshared /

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
enforceNodeAllocatable: []
evictionHard: {memory.available: 1Mi}
failSwapOn: false
localStorageCapacityIsolation: false
makeIPTablesUtilChains: false
oomScoreAdj: 0
resolvConf: ""
YAML
architecture=$(dpkg --print-architecture)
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
import_image idle:latest /usr/bin/sleep infinity
import_image ghostnet:latest /usr/local/bin/ghostnet run --no-mdns --no-portmap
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
