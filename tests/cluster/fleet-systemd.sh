# shellcheck shell=bash
# fleet-systemd.sh - runs the recipe's playbook over ssh, on machines with the system service. One machine is dead at first.
# shellcheck source=libfleet.sh
. /run/source/tests/cluster/libfleet.sh

count=${GN_NODES:-4} platform=systemd owner=host1
nodes() { seq -f host%g "$count"; }
on() { ssh "$1" ghostnet --data-dir /var/lib/ghostnet "$(printf '%q ' "${@:2}")"; }
play() { ansible-playbook -i inventory packaging/ansible/fleet.yml "$@" 2>&1 | tee -a /var/log/playbook.log; }
deploy() { sed -i "s/1:[0-9]*/1:$1/" inventory && play "${@:2}" >recap; }
wipe() { ssh "$1" 'systemctl stop ghostnet && rm -r /var/lib/ghostnet/* /etc/ghostnet/keys /etc/systemd/system/ghostnet.service.d && systemctl daemon-reload && systemctl start ghostnet'; }
store_secrets() { cp new/* keys && rm -r new && deploy "$count" -e ghostnet_replace=owner.ticket,write.ticket; }
print_pids() { for node in "$@"; do ssh "$node" systemctl show --property MainPID ghostnet; done; }
store_tokens() {
    before=$(print_pids host{1,2,3})
    deploy "$count" -e ghostnet_replace=token-list.json
    [ "$(print_pids host{1,2,3})" = "$before" ] || fail "a new token list has restarted a node"
}
upgrade() { for node in $(nodes); do ssh "$node" 'systemctl restart ghostnet && systemctl reload ghostnet'; done; }
scale() {
    for node in $(nodes | tail -n "+$(($1 + 1))"); do ssh "$node" systemctl stop ghostnet; done
    deploy "$1"
}

export LC_ALL=C.UTF-8 ANSIBLE_PYTHON_INTERPRETER=/usr/bin/python3
mkdir group_vars
echo 'ghostnet_settings: {api: "0.0.0.0:4780", relay: off}' >group_vars/ghostnet.yml
for i in $(seq "$count"); do echo "10.1.1.$i host$i"; done >>/etc/hosts
for i in 1 $(seq 3 "$count"); do
    boot "$i"
    start_sshd "host$i"
done
refuses "host2.*unreachable=1" eval "$(print_commands systemd) | tee /var/log/playbook.log"
[ "$(grep -c 'unreachable=0 *failed=0' refusal)" = $((count - 1)) ] || fail "a dead machine has stopped the others: see playbook.log"
logged on host3 kv put -q fleet/early early --wait $((count - 1))
passed "the fleet works without a dead machine"
boot 2
start_sshd host2
before=$(print_pids host{2,3})
refuses "host1.*failed=1" play -e '{"ghostnet_settings": {"api-tls": "0.0.0.0:443"}}'
[ "$(print_pids host{2,3})" = "$before" ] || fail "a bad setting has stopped a second node"
! ssh host3 grep -r :443 /etc/systemd/system/ghostnet.service.d || fail "a bad setting has reached a second machine"
passed "a bad setting stops at the first machine"
deploy "$count"
run_fleet /etc/hosts

(enter_second_checkout && refuses "has other secrets" eval "$(print_commands systemd)")
refuses "lacks network.key" play -e "ghostnet_keys=$PWD/second"
refuses "owner's ticket" play -e ghostnet_owner=host2
refuses GHOSTNET_SET_RELAI play -e '{"ghostnet_settings": {"relai": "on"}}' --limit host2
deploy "$count"
[ "$(grep -c 'changed=0' recap)" = "$count" ] || fail "a refused or repeated run has changed a machine"
ssh host2 cat /var/lib/ghostnet/identity.key | ssh host3 'cat >/var/lib/ghostnet/identity.key'
refuses "same identity.key" play
passed "the playbook refuses other secrets, a second owner, an unknown setting and a copied identity"
