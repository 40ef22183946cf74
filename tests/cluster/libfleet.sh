# shellcheck shell=bash disable=SC2034,SC2154 # The recipe shares variables with this file.
# libfleet.sh - runs the commands of docs/recipes/fleet.md, and then disturbs the fleet while a client uses it.
#
# A trial sets `count`, and defines `wipe NODE`, which deletes a node with its data, `restart_in_turn` and `scale N`.

passed() { echo "ok      $* ($SECONDS s)"; }

refuses() { # refuses MESSAGE COMMAND...
    ! "${@:2}" >refusal 2>&1 || fail "the command has succeeded: ${*:2}"
    grep -q "$1" refusal || fail "unexpected error: $(cat refusal)"
}

# recipe HEADING: runs the code blocks under a heading of the recipe, with `count` nodes.
recipe() {
    local commands
    commands=$(awk -v heading="$1" '/^##+ / { here = substr($0, length($1) + 2) == heading }
        /^```$/ { code = 0 } here && code; /^```bash/ { code = 1 }' /run/source/docs/recipes/fleet.md)
    [ -n "$commands" ] || fail "the recipe has no commands under '$1'"
    heading=$1
    trap 'fail "a command of the recipe has failed: see $heading.log" 2>&3' ERR
    eval "${commands//deploy 30/deploy $count}" >"/var/log/$1.log" 3>&2 2>&1 </dev/null
    trap - ERR
}

has_acknowledged_keys() {
    on "$1" kv export --space fleet </dev/null | jq -r 'select(.key == .value).key' | sort >stored &&
        ! sort acknowledged | comm -23 - stored | grep .
}
is_one_network() { [ "$(on "$owner" crawl --summary --json </dev/null | jq .size)" = "$count" ]; }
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

follow_recipe() {
    recipe "Start the nodes"
    passed "started $count nodes"
    recipe "Change a key"
    [ "$(grep -c 'colour.*blue' "/var/log/Change a key.log")" = "$count" ] || fail "not every watch has printed the key"
    head -c 16M /dev/urandom >model.bin
    recipe "Send a file to all nodes"
    # pgrep sees only the processes of this trial.
    for pid in $(pgrep '^ghostnet'); do cmp model.bin "/proc/$pid/root/data/model.bin" && echo; done >copies
    [ "$(grep -cx '' copies)" = "$count" ] || fail "not every node has the file"
    passed "every node has seen the key and has the file"
    recipe "Remove a node"
    on "$owner" kv put -q fleet/secret text --wait $((count - 1)) >>/var/log/deploy.log
    ! on "$lost" kv get fleet/secret 2>/dev/null || fail "the removed node can read a new key"
    wipe "$lost"
    recipe "Replace the tickets"
    wait_for "the replacement of $lost" on "$lost" kv get fleet/secret
    passed "removed a node, and replaced it and the tickets"
}

# run_fleet PLATFORM ADDRESSES: the file ADDRESSES has the current addresses of the nodes.
run_fleet() {
    exec </dev/null
    ln -s /run/source/packaging .
    image=ghostnet:1
    recipe "Create the secrets"
    chown -R 12345 keys
    recipe "$1"
    follow_recipe
    python3 /run/source/tests/cluster/client.py "$2" "$(on "$owner" status --json | jq -r .id)" >acknowledged &
    client=$!
    image=ghostnet:2
    recipe Upgrade
    restart_in_turn
    expect_service "an upgrade and a rolling restart"
    wipe "$owner"
    deploy "$count" >>/var/log/deploy.log
    wait_for "the owner's replica" on "$owner" kv get fleet/secret
    expect_service "the loss of the owner's volume"
    for target in $((count / 2)) "$count"; do
        scale "$target" >>/var/log/deploy.log
        expect_service "scaling to $target nodes"
    done
    touch stop
    wait $client
    expect_no_loss
}
