#!/usr/bin/env bash
# boot.sh TREE SCRIPT - starts the systemd of a Debian tree as the first process of its own namespaces: pids, mounts, cgroups,
# and a network with loopback alone. It runs SCRIPT, of the tree, when all services are up. The exit code is the script's.
set -euo pipefail
tree=$(realpath "$1")
[ -e "$tree/etc/gn-tree-ready" ] || { echo "boot.sh: $tree is no tree for tests" >&2; exit 1; }
if [ -z "${GN_BOOT_MOUNTS:-}" ]; then
    GN_BOOT_MOUNTS=own exec unshare --mount --propagation private "$0" "$@"
fi

rm -f "$tree/boot.log"
mkdir -p "$tree/etc/systemd/system/multi-user.target.wants"
ln -sf ../boot-test.service "$tree/etc/systemd/system/multi-user.target.wants/"
cat >"$tree/etc/systemd/system/boot-test.service" <<UNIT
[Unit]
After=multi-user.target
[Service]
Type=oneshot
ExecStart=$2
ExecStopPost=systemctl exit \$EXIT_STATUS
StandardOutput=file:/boot.log
StandardError=inherit
UNIT

# a cgroup of its own, below that of this shell: systemd takes all that it sees for its own
mount -t cgroup2 cgroup2 "$tree/mnt"
group=$tree/mnt$(sed -n 's/^0:://p' /proc/self/cgroup)/ghostnet-test.$$
mkdir "$group"
# the unit goes as well: it would run, and end the system, at each later start of the tree
trap 'rm -f "$tree"/etc/systemd/system/{,multi-user.target.wants/}boot-test.service; find "$group" -depth -type d -exec rmdir {} +' EXIT

code=0
# shellcheck disable=SC2016 # expanded by the inner shells
bash -c 'echo $$ >"$1/cgroup.procs"; shift; exec "$@"' join "$group" \
    timeout --kill-after 10 300 unshare --mount --pid --net --uts --ipc --cgroup --fork --kill-child --propagation private bash -c '
    set -euo pipefail
    mount --bind "$1" "$1"
    cd "$1"
    mount -t proc proc proc
    mount -t sysfs -o ro sysfs sys
    mount -t cgroup2 cgroup2 sys/fs/cgroup
    mount -t tmpfs -o mode=755 tmpfs run
    mount -t tmpfs -o mode=755 tmpfs dev
    for device in null zero full random urandom tty; do
        touch "dev/$device"
        mount --bind "/dev/$device" "dev/$device"
    done
    mkdir -p dev/shm dev/pts run/before
    mount -t tmpfs tmpfs dev/shm
    mount -t devpts -o newinstance,ptmxmode=666 devpts dev/pts
    ln -s pts/ptmx dev/ptmx
    ln -s /proc/self/fd dev/fd
    pivot_root . run/before
    exec env -i container=ghostnet-test PATH=/usr/sbin:/usr/bin:/sbin:/bin chroot . sh -c "
        umount -l /run/before && exec /lib/systemd/systemd --system --log-target=journal --show-status=no"
' boot "$tree" </dev/null || code=$?
cat "$tree/boot.log"
exit $code
