# shellcheck shell=bash disable=SC2034,SC2154 # The recipe shares variables with this file.
# libfleet.sh - runs the commands of docs/recipes/fleet.md and docs/operate/fleet.md, and disturbs the fleet while a client uses it.
#
# A trial sets `count`, `platform` and `owner`. It defines `nodes`, `on NODE COMMAND`, `deploy N`, `scale N`, `upgrade`, `store_tokens`,
# `store_secrets`, which installs the folder `new`, and `wipe NODE`, which deletes a node with its data.

exec </dev/null
ln -s /run/source/packaging .

passed() { echo "ok      $* ($SECONDS s)"; }
logged() { "$@" >>/var/log/deploy.log; }
enter_second_checkout() { mkdir second && cd second && ln -s /run/source/packaging .; }

refuses() { # refuses MESSAGE COMMAND...
    ! "${@:2}" >refusal 2>&1 || fail "the command has succeeded: ${*:2}"
    grep -q "$1" refusal || fail "unexpected error: $(cat refusal)"
}

# print_commands HEADING: prints the code blocks under a heading of the manual, for `count` nodes and the local images.
print_commands() {
    awk -v heading="$1" '/^#+ / { here = substr($0, length($1) + 2) == heading }
        /^```$/ { code = 0 } here && code; /^```bash/ { code = 1 }' /run/source/docs/{recipes,operate}/fleet.md |
        sed "s/node=28/node=$((count - 2))/; s/\(replicas=\|NODES=\|1:\)30/\1$count/; s|registry.example|docker.io/library|"
}

# recipe HEADING: runs those commands, with the manual's value of `owner`.
recipe() {
    local commands owner
    commands=$(print_commands "$1")
    owner=$(sed -n "s/^| $platform | .owner=\"\(.*\)\".*/\1/p" /run/source/docs/recipes/fleet.md)
    [ -n "$commands" ] || fail "the recipe has no commands under '$1'"
    heading=$1
    trap 'fail "a command of the recipe has failed: see $heading.log" 2>&3' ERR
    eval "$commands" >"/var/log/$1.log" 3>&2 2>&1 </dev/null
    trap - ERR
}

has_acknowledged_keys() {
    on "$1" kv export --space fleet </dev/null | jq -r 'select(.key == .value).key' | sort >stored &&
        ! sort acknowledged | comm -23 - stored | grep .
}
is_one_network() { [ "$(on "$owner" crawl --summary --json </dev/null | jq .size)" = "$count" ]; }
print_ids() { for node in $(nodes); do on "$node" status --json | jq -r .id; done; }
has_more_writes() { [ "$(wc -l <acknowledged)" -gt "$1" ] || ! kill -0 "$client"; }

expect_no_loss() {
    for node in $(nodes); do wait_for "the keys on $node" has_acknowledged_keys "$node"; done
    wait_for "a crawl that finds $count nodes" is_one_network
    passed "$count nodes form one network, and each has all $(wc -l <acknowledged) acknowledged writes"
}

expect_service() {
    wait_for "the client's writes" has_more_writes $(($(wc -l <acknowledged) + 5))
    kill -0 "$client" || fail "the client has failed during $1"
    passed "$1"
}

# start_client ADDRESSES TOKEN_FILE: the file ADDRESSES has the current addresses of the nodes.
start_client() {
    python3 /run/source/tests/cluster/client.py "$1" "$(on "$owner" status --json | jq -r .id)" "$2" >acknowledged &
    client=$!
    touch acknowledged
}

stop_client() {
    touch stop
    wait "$client"
    expect_no_loss
}

send_file() {
    link=$(on "$owner" share -q - <model.bin)
    for node in $(nodes); do logged on "$node" fetch -q "$link" -o /data/model.bin; done
    logged on "$owner" files -q --unshare "${link:6:52}"
}

follow_recipe() {
    passed "started $count nodes"
    recipe "Change a key"
    ! grep -E '^ghostnet:|exit code' "/var/log/Change a key.log" || fail "the recipe has printed an error"
    for node in $(nodes); do wait_for "the key on $node" on "$node" kv get fleet/colour; done
    head -c 16M /dev/urandom >model.bin
    if [ "$platform" = Kubernetes ]; then recipe "Send a file to all nodes"; else send_file; fi
    # pgrep sees only the processes of this trial.
    for pid in $(pgrep '^ghostnet'); do cmp model.bin "/proc/$pid/root/data/model.bin" && echo; done >copies
    [ "$(grep -cx '' copies)" = "$count" ] || fail "not every node has the file"
    passed "every node has seen the key and has the file"
    lost=$(nodes | grep -vx "$owner" | tail -n 1)
    id=$(on "$lost" status --json | jq -r .id)
    recipe "Remove a node"
    on "$owner" kv put -q fleet/secret text --wait $((count - 1)) >>/var/log/deploy.log
    ! on "$lost" kv get fleet/secret 2>/dev/null || fail "the removed node can read a new key"
    wipe "$lost"
    recipe "Replace the tickets"
    store_secrets
    wait_for "the replacement of $lost" on "$lost" kv get fleet/secret
    passed "removed a node, and replaced it and the tickets"
}

# responds STATUS TOKEN_FILE METHOD PATH: succeeds if all nodes in the file $addresses respond with that status.
responds() {
    local address statuses
    statuses=$(grep -oE '\b10(\.[0-9]+){3}' "$addresses" | sort -u | while read -r address; do
        curl -s -m 20 -o response -w '%{http_code}\n' --oauth2-bearer "$(cat "$2")" -X "$3" \
            -H 'Content-Type: application/octet-stream' -d '' "http://$address:4780$4" || true
    done)
    [ "$(grep -cx "$1" <<<"$statuses")" = "$count" ] || { echo "$3 $4 with $2: expected $1, got ${statuses//$'\n'/ }"; return 1; }
}

check_tokens() { # check_tokens ADDRESSES
    local addresses=$1
    wait_for "the application's writes" responds 200 keys/app.token PUT /v1/kv/fleet/probe
    responds 403 keys/app.token POST /v1/node/stop
    responds 200 keys/metrics.token GET /metrics
    responds 403 keys/metrics.token GET /v1/kv/fleet/probe
    passed "the application writes through all $count nodes and stops none, and the token for metrics reads no value"
    cp keys/app.token revoked.token
    recipe "Add or revoke a token"
    store_tokens
    wait_for "the revocation" responds 401 revoked.token GET /v1/kv/fleet/probe
    wait_for "the new token" responds 200 keys/report.token GET /v1/kv/fleet/probe
    responds 403 keys/report.token PUT /v1/kv/fleet/probe
    passed "all nodes follow a new token list"
}

run_fleet() { # run_fleet ADDRESSES
    check_tokens "$1"
    follow_recipe
    start_client "$1" keys/app.token
    upgrade
    expect_service "an upgrade and a rolling restart"
    wipe "$owner"
    deploy "$count" >>/var/log/deploy.log
    wait_for "the owner's replica" on "$owner" kv get fleet/secret
    expect_service "the loss of the owner's volume"
    for target in $((count / 2)) "$count"; do
        scale "$target" >>/var/log/deploy.log
        expect_service "scaling to $target nodes"
    done
    stop_client
}
