# shellcheck shell=bash
# compose.sh - starts Podman as the engine of Docker Compose, with the images ghostnet:1 and ghostnet:2.
# apt: aardvark-dns crun curl iptables netavark podman
# conda: docker-compose
# shellcheck source=../libimage.sh
. /run/source/tests/cluster/libimage.sh

docker() { if [ "$1" = compose ]; then docker-compose --progress quiet "${@:2}"; else podman --log-level fatal "$@"; fi; }

prepare_for_containers
mount -t tmpfs tmpfs /dev/shm
mkdir -p /etc/containers
echo '{"default": [{"type": "insecureAcceptAnything"}]}' >/etc/containers/policy.json
cat >/etc/containers/containers.conf <<'TOML'
containers = {cgroups = "disabled", default_ulimits = [], log_driver = "k8s-file"}
engine = {cgroup_manager = "cgroupfs", events_logger = "file"}
network = {network_backend = "netavark"}
TOML
print_image /usr/local/bin/ghostnet "ghostnet:1 ghostnet:2" | podman load >/var/log/images.log 2>&1
export DOCKER_HOST=unix:///run/engine/podman.sock
daemon podman podman system service --time 0 $DOCKER_HOST
wait_for Podman test -S podman.sock
# Without systemd, Podman schedules no health checks.
daemon health sh -c 'while sleep 2; do podman ps -q --filter health=starting | xargs -rn 1 podman healthcheck run; done'
