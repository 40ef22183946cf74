#!/usr/bin/env bash
# try.sh - run by `./dev package test` as root in a fresh Debian tree, never elsewhere: it installs packages.
#
# /packages holds the new ones, `old` (the program of an earlier release) and the source's tests. Services are not started:
# nodes run in a network of their own, by the service's command line.
set -euo pipefail
[ -e /etc/gn-tree-ready ] || { echo "try.sh: this is no tree for tests" >&2; exit 1; }
cd /packages
export DEBIAN_FRONTEND=noninteractive
folder=/var/lib/ghostnet

step() { printf '== %s\n' "$*"; }
fail() { printf 'FAIL %s\n' "$*"; exit 1; }
quietly() { "$@" >/tmp/log 2>&1 || { tail -n 30 /tmp/log; fail "$*"; }; }
get() { quietly apt-get install -y --no-install-recommends "$@"; }
as_service() { setpriv --reuid ghostnet --regid ghostnet --clear-groups "$@"; }
has() { local all && all=$(cat) && [[ $all == *"$1"* ]]; } # reads all of it: grep -q would end the pipe, and with it the writer
alone() { unshare --net --pid --fork --kill-child --mount-proc "$@"; } # all that it starts ends with it, however it ends
installed() { [ "$(dpkg-query -W -f='${db:Status-Status}' "$1" 2>/dev/null || :)" = installed ]; }

printf '#!/bin/sh\nexit 101\n' >/usr/sbin/policy-rc.d # no service of any package starts here
chmod +x /usr/sbin/policy-rc.d
quietly apt-get update

step "a package of the earlier release is upgraded under a node with a running download"
dpkg-deb -R ghostnet_*.deb /tmp/old
install -m 755 old /tmp/old/usr/bin/ghostnet
rm -r /tmp/old/etc /tmp/old/DEBIAN/conffiles /tmp/old/DEBIAN/md5sums
# The old program links these libraries too. Their names differ between Debian 12 and Debian 13.
libraries='libinih1, libngtcp2-crypto-gnutls2 | libngtcp2-crypto-gnutls8, libnghttp3-3 | libnghttp3-9'
sed -i "s/^Version: .*/Version: 0.1.0~old/; s/^Depends: /Depends: $libraries, /" /tmp/old/DEBIAN/control
quietly dpkg-deb -b /tmp/old /tmp/ghostnet-old.deb
get /tmp/ghostnet-old.deb python3 iproute2 util-linux
cmp -s old /usr/bin/ghostnet || fail "the old program is not installed"
GN_PROGRAM=/usr/bin/ghostnet alone sh -c "ip link set lo up && \
    exec python3 tests/mixed/upgrade.py /usr/bin/ghostnet 'dpkg -i /packages/ghostnet_*.deb'" || fail "the upgrade"
[ "$(dpkg-query -W -f='${Version}' ghostnet)" = "$(dpkg-deb -f ghostnet_*.deb Version)" ] || fail "the new one is not installed"

step "the service: enabled, hardened, its user made"
[ -L /etc/systemd/system/multi-user.target.wants/ghostnet.service ] || fail "it does not start with the machine"
[ "$(getent passwd ghostnet | cut -d: -f6)" = $folder ] || fail "it has no user"
get systemd man-db
quietly systemd-analyze verify ghostnet.service
quietly env XDG_RUNTIME_DIR=/run systemd-analyze verify --user /usr/lib/systemd/user/ghostnet.service
systemd-analyze security --no-pager --offline=yes --threshold=20 ghostnet.service >/tmp/security || { cat /tmp/security; fail "it is less hardened"; }
tail -n 1 /tmp/security

step "two nodes share a folder: the service's, by its command line, and a user's"
install -d -o ghostnet -g ghostnet -m 710 $folder # as systemd does for StateDirectory
useradd -m -G ghostnet alice
cat >/tmp/two.sh <<'TWO'
set -euo pipefail
ip link set lo up
ip link add lan type veth peer name cable
ip addr add 10.1.2.3/24 dev lan
ip link set cable up
ip link set lan up
command=$(sed -n 's/^ExecStart=//p' /usr/lib/systemd/system/ghostnet.service /lib/systemd/system/ghostnet.service 2>/dev/null | head -n 1)
alice() { setpriv --reuid alice --regid alice --init-groups env HOME=/home/alice "$@"; }
machine() { alice ghostnet --data-dir /var/lib/ghostnet "$@"; } # she is in the group
setpriv --reuid ghostnet --regid ghostnet --clear-groups $command >/tmp/ready 2>/tmp/service.log &
until [ -s /tmp/ready ]; do kill -0 $! || { cat /tmp/service.log; exit 1; }; sleep 0.1; done
port=$(sed -n 's/.* listen=[^ ]*:\([0-9]*\) .*/\1/p' /tmp/ready)
id=$(sed -n 's/^ready id=\([^ ]*\) .*/\1/p' /tmp/ready)
[[ $(machine id | head -n 1) == "$id@10.1.2.3:$port" ]] # not a loopback address
alice ghostnet run --listen 127.0.0.1:0 --bootstrap "$id@127.0.0.1:$port" >/tmp/ready2 2>/tmp/user.log &
until [ -s /tmp/ready2 ]; do kill -0 $! || { cat /tmp/user.log; exit 1; }; sleep 0.1; done
alice mkdir -p /home/alice/pictures/deep
alice sh -c 'head -c 3000000 /dev/urandom >/home/alice/pictures/deep/one; echo two >/home/alice/pictures/two'
link=$(alice ghostnet share -q /home/alice/pictures)
machine fetch "$link" -o /home/alice/fetched
diff -r /home/alice/pictures /home/alice/fetched
! alice cat /var/lib/ghostnet/identity.key 2>/dev/null
TWO
quietly alone bash /tmp/two.sh

step "a workload on whole nodes"
quietly ghostnet sim run /usr/share/doc/ghostnet/examples/sim/whole/space.ini --nodes 5 --duration 1m

step "manual pages, completion, and a program built with the library"
for file in man/man1/ghostnet.1.gz man/man5/ghostnet-config.5.gz bash-completion/completions/ghostnet; do
    [ -s /usr/share/$file ] || fail "/usr/share/$file is missing"
done
python3 tests/lint/installed_manual.py /usr/share/doc/ghostnet || fail "the manual is incomplete"
get ./libghostnet1_*.deb ./libghostnet-dev_*.deb gcc libc6-dev pkg-config
sed -n '/^\/\* peer\.c: /,/^```$/{/^```/d;p}' docs/library/README.md >/tmp/peer.c
# shellcheck disable=SC2046 # words are meant
quietly gcc -std=c11 -Wall -Werror -o /tmp/peer /tmp/peer.c $(pkg-config --cflags --libs ghostnet)
ldd /tmp/peer | has 'libghostnet.so.1 => /' || fail "the program does not find libghostnet.so.1"

step "a removed package leaves the node's folder and settings, a purged one only the node's folder"
echo '; mine' >>/etc/ghostnet/config.ini
quietly apt-get remove -y ghostnet libghostnet1 libghostnet-dev
! installed ghostnet && ! installed libghostnet1 || fail "they are still installed"
[ ! -e /usr/bin/ghostnet ] || fail "the program is still there"
[ -s $folder/identity.key ] && tail -n 1 /etc/ghostnet/config.ini | has mine || fail "identity or settings are gone"
get ./ghostnet_*.deb
tail -n 1 /etc/ghostnet/config.ini | has mine || fail "installing again loses settings"
apt-get purge -y ghostnet >/tmp/purge.log 2>&1 || fail "the purge has failed: $(cat /tmp/purge.log)"
has "data in $folder" </tmp/purge.log || fail "the purge does not name the node's folder"
[ -s $folder/identity.key ] || fail "the purge has deleted the node's identity"
rm -r $folder
left=$(find / -xdev \( -path /packages -o -path /home -o -path /proc -o -path /tmp -o -path /var/lib/apt -o -path /var/cache \
    -o -path /var/log -o -path /src \) -prune -o -name '*ghostnet*' -print)
[ -z "$left" ] || fail "left after purge: $left"
step "installed, upgraded, used, removed and purged"
