#!/usr/bin/env bash
# cluster.sh [TRIAL...] - runs each trial, tests/cluster/NAME-ENGINE.sh, on a new private cluster of that engine.
set -euo pipefail
# shellcheck source=../dev
. "$(dirname "${BASH_SOURCE[0]}")/../dev"

# fetch_engine ENGINE: unpacks the packages of the engine's lines "# apt:" and "# conda:" into build/tools/cluster. They are
# not installed, because that would start their daemons on this machine.
fetch_engine() {
    local file=tests/cluster/engines/$1.sh to=$root/build/tools/cluster/$1 apt conda name package
    [ "$(grep -E '^# (apt|conda):' "$file")" != "$(cat "$to/fetched" 2>/dev/null)" ] || return 0
    read -ra apt <<<"$(sed -n 's/^# apt: //p' "$file")"
    read -ra conda <<<"$(sed -n 's/^# conda: //p' "$file")"
    say "unpacking ${apt[*]} ${conda[*]} into build/tools"
    rm -rf "$to"
    mkdir -p "$to/archives/partial" "$to"/usr/{bin,lib,sbin}
    for name in bin lib sbin; do ln -s "usr/$name" "$to/$name"; done
    update_package_lists
    quietly "cluster-$1" apt-get install -y --download-only --reinstall --no-install-recommends \
        -o DPkg::Lock::Timeout=600 -o "Dir::Cache::archives=$to/archives" "${apt[@]}"
    for package in "$to"/archives/*.deb; do
        dpkg-deb --fsys-tarfile "$package" | tar -x --keep-directory-symlink -C "$to"
    done
    rm -r "$to/archives"
    if [ ${#conda[@]} -gt 0 ]; then
        command -v micromamba >/dev/null || die "$1 comes from conda-forge. Install micromamba, and try again"
        quietly "cluster-$1" micromamba create -y -p "$to/conda" --override-channels -c conda-forge "${conda[@]}"
    fi
    grep -E '^# (apt|conda):' "$file" >"$to/fetched"
}

# run_trial TRIAL: the kernel kills all daemons when the first process of the PID namespace exits. The cgroup keeps a
# container runtime away from the cgroups of this machine.
run_trial() (
    logs=$root/build/log/cluster/$1
    rm -rf "$logs" && mkdir -p "$logs"
    cgroups=$(findmnt --first-only -n -t cgroup2 -o TARGET) || die "a cluster needs a mounted cgroup2 file system"
    cgroup=$(mktemp -d "$cgroups/ghostnet-XXXXXX") || exit
    trap 'while grep -q "populated 1" "$cgroup/cgroup.events"; do sleep 0.1; done; find "$cgroup" -type d -delete' EXIT
    (
        echo "$BASHPID" >"$cgroup/cgroup.procs" &&
            exec timeout --foreground -s KILL 40m unshare --net --mount --uts --ipc --cgroup --pid --kill-child --mount-proc \
                bash tests/cluster/sandbox.sh "$1" "$program" "$logs" "$released"
    )
)

mapfile -t known < <(basename -s .sh tests/cluster/*-*.sh)
[ $# -gt 0 ] || set -- "${known[@]}"
for trial in "$@"; do
    [[ " ${known[*]} " = *" $trial "* ]] || die "unknown trial '$trial': expected one of ${known[*]}"
done
[ "$(id -u)" = 0 ] || die "./dev cluster needs root, because it creates namespaces and mounts"
install_missing binutils git iproute2 iptables jq openssl procps python3 util-linux
[ -n "${GN_PROGRAM:-}" ] || build dev ghostnet
program=$(realpath "${GN_PROGRAM:-build/dev/ghostnet}")
failed=()
for trial in "$@"; do
    fetch_engine "${trial##*-}"
    released=$(sed -n 's/^# release: //p' "tests/cluster/$trial.sh")
    [ -z "$released" ] || released=${GN_OLD_PROGRAM:-$(program_of "$released")}
    say "$trial"
    run_trial "$trial" || failed+=("$trial")
done
[ ${#failed[@]} = 0 ] || die "failed: ${failed[*]}. The logs are in build/log/cluster"
say "passed: $*"
