# shellcheck shell=bash
# libimage.sh - the steps that the container engines share.

# print_image PROGRAM "TAG..." [ENTRYPOINT...]: prints an image that has a local program and its libraries, but no shell. The
# default entry point is that of the Dockerfile.
print_image() (
    cd "$(mktemp -d)" || exit
    install -D "$1" "root/usr/bin/${1##*/}"
    install -d -m 1777 root/data
    ln -s ghostnet root/usr/bin/ghostnet-container
    ldd "$1" | grep -o '/[^ ]*' | xargs cp --dereference --parents -t root
    tar -c -f layer.tar -C root .
    jq -n --arg layer "sha256:$(sha256sum layer.tar | cut -c-64)" --arg architecture "$(dpkg --print-architecture)" \
        --argjson default "$(sed -n 's/^ENTRYPOINT //p' /run/source/packaging/container/Dockerfile)" \
        '{$architecture, os: "linux", rootfs: {type: "layers", diff_ids: [$layer]},
          config: {User: "4747", Env: ["PATH=/usr/bin", "XDG_DATA_HOME=/data"],
                   Entrypoint: (if $ARGS.positional == [] then $default else $ARGS.positional end)}}' --args -- "${@:3}" >config.json
    jq -n --arg tags "$2" '[{Config: "config.json", RepoTags: [$tags | splits(" ") | "docker.io/library/" + .], Layers: ["layer.tar"]}]' \
        >manifest.json
    tar -c manifest.json config.json layer.tar
)

# Mounts the trial's own cgroups, and a substitute for /dev/null, whose owner a container runtime changes.
prepare_for_containers() {
    mknod --mode=666 null c 1 3
    for device in null kmsg; do mount --bind null "/dev/$device"; done
    umount --recursive /sys/fs/cgroup
    mount -t sysfs sysfs /sys
    mount -t cgroup2 cgroup2 /sys/fs/cgroup
    mount --make-rshared /
}
