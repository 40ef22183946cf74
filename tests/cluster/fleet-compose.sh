# shellcheck shell=bash
# fleet-compose.sh - runs the recipe with the Compose file, under a user id that the image does not know.
# shellcheck source=libfleet.sh
. /run/source/tests/cluster/libfleet.sh

count=${GN_NODES:-6} platform=Compose owner=ghostnet-owner
nodes() { docker compose ps --format '{{.Name}}'; }
on() { docker exec -i "$1" ghostnet "${@:2}"; }
up() { NODES=$1 logged docker compose up --scale node=$(($1 - 2)) --wait "${@:2}"; }
deploy() { up "$1" --no-recreate && up "$1"; }
store_secrets() { cp new/* keys && rm -r new && deploy "$count"; }
store_tokens() { chown -R 12345 keys && logged docker compose restart && deploy "$count"; }
wipe() {
    docker rm -fv "$1"
    [ "$1" != ghostnet-owner ] || docker volume rm ghostnet_owner
} >>/var/log/deploy.log
upgrade() {
    export IMAGE=ghostnet:2
    up "$count"
    for node in $(nodes); do logged docker restart "$node"; done
}
scale() { deploy "$1"; }

[[ $(docker run --rm --network none ghostnet:1 version) = ghostnet* ]] || fail "the image does not run other commands"
ghostnet secrets -q keys
ghostnet secrets -q keys --token app=write
chown -R 12345 keys
recipe Compose
before=$(docker compose ps --quiet)
(enter_second_checkout && recipe Compose)
[ "$(docker compose ps --quiet)" = "$before" ] || fail "a second checkout has replaced containers"
run_fleet /run/containers/networks/aardvark-dns/ghostnet_default

docker stop "$owner" >>/var/log/deploy.log
on "$(nodes | grep node | head -n 1)" kv put -q fleet/last last --wait 2 >>/var/log/deploy.log
echo last >>acknowledged
{ docker compose down && deploy "$count"; } >>/var/log/deploy.log
expect_no_loss
