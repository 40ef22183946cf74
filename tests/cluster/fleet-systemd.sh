# shellcheck shell=bash
# fleet-systemd.sh - runs the recipe on machines with the system service.
# shellcheck source=libfleet.sh
. /run/source/tests/cluster/libfleet.sh

count=${GN_NODES:-4}
wipe() {
    ssh "$1" 'systemctl stop ghostnet && rm -r /var/lib/ghostnet/*'
    [ "$1" != host1 ] || ssh "$1" install -o ghostnet -m 600 /dev/stdin /var/lib/ghostnet/identity.key <keys/host1.key
}
restart_in_turn() { for node in $(nodes); do ssh "$node" 'systemctl restart ghostnet && systemctl reload ghostnet'; done; }
scale() {
    for node in $(nodes | tail -n "+$(($1 + 1))"); do ssh "$node" systemctl stop ghostnet; done
    deploy "$1"
}

for i in $(seq "$count"); do echo "10.1.1.$i host$i"; done >>/etc/hosts
for i in $(seq "$count"); do
    boot "$i"
    ssh "host$i" ghostnet --data-dir /var/lib/ghostnet config set -q api 0.0.0.0:4780
done
run_fleet systemd /etc/hosts

(cd /run/home && refuses fleet.conf deploy "$count")
ssh host2 touch /etc/ghostnet/keys/owner.ticket
refuses "owner's ticket" deploy "$count"
ssh host2 cat /var/lib/ghostnet/identity.key | ssh host3 'cat >/var/lib/ghostnet/identity.key'
refuses identity.key deploy "$count"
passed "the recipe refuses a missing drop-in, and copies of an identity and of the owner's ticket"
