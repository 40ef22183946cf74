# shellcheck shell=bash
# fleet-compose.sh - runs the recipe with the Compose file, under a user id that the image does not know.
# shellcheck source=libfleet.sh
. /run/source/tests/cluster/libfleet.sh

count=${GN_NODES:-6}
wipe() {
    docker rm -fv "$1"
    [ "$1" != ghostnet-owner ] || docker volume rm ghostnet_owner
} >>/var/log/deploy.log
restart_in_turn() { for node in $(nodes); do docker restart "$node" >>/var/log/deploy.log; done; }
scale() { deploy "$1"; }

[[ $(docker run --rm --network none ghostnet:1 version) = ghostnet* ]] || fail "the image does not run other commands"
run_fleet Compose /run/containers/networks/aardvark-dns/ghostnet_default

docker stop "$owner" >>/var/log/deploy.log
on "$(nodes | grep node | head -n 1)" kv put -q fleet/last last --wait 2 >>/var/log/deploy.log
echo last >>acknowledged
{ docker compose down && deploy "$count"; } >>/var/log/deploy.log
expect_no_loss
