#!/usr/bin/env bash
# sandbox.sh NAME-ENGINE PROGRAM LOGS [RELEASED_PROGRAM] - prepares the namespaces that `./dev cluster` created, and then
# sources the engine and the trial. Both start in an empty folder, with ghostnet in PATH and the source tree in /run/source.
set -euo pipefail

fail() {
    echo "FAILED  $*" >&2
    exit 1
}

# daemon NAME COMMAND...: starts a command in the background, with its output in NAME.log.
daemon() { "${@:2}" >"/var/log/$1.log" 2>&1 & }

# wait_for DESCRIPTION COMMAND...: repeats a command until it succeeds, for at most ten minutes.
wait_for() {
    local deadline=$((SECONDS + 600))
    until "${@:2}" >/var/log/wait.log 2>&1; do
        [ $SECONDS -lt $deadline ] || fail "timed out waiting for $1: $(cat /var/log/wait.log)"
        sleep "${interval:-2}"
    done
}

# cover FOLDER LAYERS: replaces a folder with the union of the layers. All changes stay in memory.
cover() {
    mkdir -p "/run/layers$1"/{upper,scratch}
    mount -t overlay overlay -o "lowerdir=$2,upperdir=/run/layers$1/upper,workdir=/run/layers$1/scratch" "$1"
}

[ $$ = 1 ] || fail "this script must run in its own namespaces. Use ./dev cluster"
trap 'exit 130' INT TERM
trial=$1 engine=${1##*-}
mount -t tmpfs -o mode=755 tmpfs /run
mkdir /run/{source,trial,engine,home}
mount --rbind . /run/source
strip -o /run/ghostnet "$2"
[ -z "${4:-}" ] || install -D "$4" /run/release/ghostnet
mount --bind "$3" /var/log
cover /etc /etc
cover /usr "/run/source/build/tools/cluster/$engine/usr:/usr"
for folder in /opt /tmp /var/lib /var/spool; do mount -t tmpfs tmpfs "$folder"; done
mv /run/ghostnet /usr/local/bin/
export HOME=/run/home TMPDIR=/tmp PATH=/usr/local/bin:/usr/sbin:/usr/bin:/run/source/build/tools/cluster/$engine/conda/bin
unset {http,https}_proxy {HTTP,HTTPS}_PROXY SSH_AUTH_SOCK
hostname head
ip link set lo up
ip address add 192.0.2.1/32 dev lo
printf '127.0.0.1 localhost\n192.0.2.1 head\n' >/etc/hosts

cd /run/engine
# shellcheck source=/dev/null
. "/run/source/tests/cluster/engines/$engine.sh"
cd /run/trial
# shellcheck source=/dev/null
. "/run/source/tests/cluster/$trial.sh"
