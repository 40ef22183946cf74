#!/bin/bash
# mutants.sh - the simulator with one line of the overlay broken: an invariant must notice, the shrinker must make a small
# plan of it, and the overlay as it is must pass that plan.
set -euo pipefail
command -v gcc >/dev/null || { echo "gcc is missing"; exit 77; }
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$GN_SOURCE_DIR"
msgpack=msgpackc # Debian 13 has another name
! pkg-config --exists msgpack-c || msgpack=msgpack-c
quic=("$GN_BUILD_DIR/libgn_quic_library.a")
[ -n "$(sed -n 's/^GN_QUIC_SOURCES:PATH=//p' "$GN_BUILD_DIR/CMakeCache.txt")" ] || quic=(-lngtcp2_crypto_gnutls -lngtcp2)
nodes_max=10 entries_max=20

# link NAME REPLACED-SOURCE...: the program $folder/NAME with these files from $folder; the linker takes the rest, and
# nothing that they define, from the libraries of the build.
link() {
    local program=$folder/$1 source sources=(tests/sim/plan_main.c)
    shift
    for source in "$@"; do
        sources+=("$folder/${source//\//_}")
    done
    gcc -O1 -std=c23 -D_GNU_SOURCE -DGN_SLOW_CHECKS -I. -Iinclude -w -o "$program" "${sources[@]}" \
        "$GN_BUILD_DIR"/libgn_{sim,storage,transport,overlay,base}.a -luv -lnettle \
        -lsodium -lunistring "-l$msgpack" "${quic[@]}" -lgnutls
}

# mutate SOURCE FROM TO [FROM TO]...: each FROM must be there once.
mutate() {
    local source=$1 out=$folder/${1//\//_}
    cp "$source" "$out"
    shift
    for (( ; $# > 0; )); do
        [ "$(grep -cF -- "$1" "$out")" = 1 ] || { echo "$source: the line to break is not there once: $1"; exit 1; }
        python3 -c 'import sys; path, a, b = sys.argv[1:]; text = open(path).read(); open(path, "w").write(text.replace(a, b))' \
            "$out" "$1" "$2"
        shift 2
    done
}

# expect WHAT INVARIANT RESULT
expect() {
    echo "$1: $3"
    case " $3 " in *" $2 "*) ;; *) echo "expected $2"; exit 1 ;; esac
}

# caught PROGRAM WHAT INVARIANT: by the run of $scenario, and by a small plan that the overlay as it is passes.
caught() {
    local small=$folder/$1.plan nodes entries runs invariant
    # shellcheck disable=SC2086 # the arguments are meant to be split
    expect "$2" "$3" "$("$folder/$1" run $scenario)"
    # shellcheck disable=SC2086
    read -r nodes entries runs invariant < <("$folder/$1" shrink $scenario "$small")
    echo "  shrunk to $nodes nodes and $entries entries in $runs runs: $invariant"
    sed 's/^/    /' "$small"
    [ "$nodes" -le $nodes_max ] && [ "$entries" -le $entries_max ] || { echo "that is not small"; exit 1; }
    expect "  replayed" "$invariant" "$("$folder/$1" replay "$small")"
    expect "  with nothing broken" "0 -" "$("$folder/whole" replay "$small")"
}

link whole
for scenario in "lookup 150 1 120" "churn 60 1 300" "bamboo 40 1 300" "kv 60 1 120"; do
    # shellcheck disable=SC2086
    expect "$scenario, nothing broken" "0 -" "$("$folder/whole" run $scenario)"
done

scenario="lookup 200 1 120"
mutate overlay/kad/table/table.c 'cap = gn_table_bucket_cap(index);' 'cap = 100U;' \
    'GN_CHECK(b->len < gn_table_bucket_cap(' '(void)((' # the table's own check would end the run before
link size overlay/kad/table/table.c
# shellcheck disable=SC2086
expect "a bucket that forgets its size" table.bucket_size "$("$folder/size" run $scenario)" # takes more than ten nodes

scenario="bamboo 40 1 300"
mutate overlay/kad/table/table.c '>= GN_TABLE_BUCKET_PER_GROUP) {' '>= 64U) {'
link bucket overlay/kad/table/table.c
caught bucket "a bucket that forgets its limit for one address group" table.diversity

scenario="bamboo 40 1 300"
mutate overlay/kad/lookup/lookup.c 'l->timeouts++;' 'n->state = GN_LOOKUP_SLOW;'
mutate overlay/kad/op/op.c 'timeout_us ? timeout_us : GN_OP_TIMEOUT_US' 'GN_HOURS(1)'
link lookup overlay/kad/lookup/lookup.c overlay/kad/op/op.c
caught lookup "a lookup that never gives up" op.ends

scenario="kv 60 1 120"
mutate overlay/kad/op/op_write.c 'op->write.holders = (uint8_t)n;' 'op->write.stored = 1; gn_op_done(k, op, GN_OK); return;'
link put overlay/kad/op/op_write.c
caught put "a put that acknowledges before it stores" put.counted

# This fault needs a reader besides the publisher and the 16 holders. Without groups, the verdict precedes the final reads.
mutate overlay/kad/server/server.c 'request.entry.target = query->q.target;' 'request.entry.target = query->self;'
link unreadable overlay/kad/server/server.c
nodes_max=25 entries_max=30 caught unreadable "a server that does not find its values" value.readable
! grep read-all "$folder/unreadable.plan" || { echo "the plan needs the final reads"; exit 1; }

mutate sim/testbed/disk.c '&removed, request->wall,' '&removed, request->wall + 200000U,'
link loss sim/testbed/disk.c
expect "a store that expires its values early" value.kept "$("$folder/loss" run kv 60 1 900)"

# The checker of histories: each rule of replicated spaces, broken, is a promise that it sees broken.
expect "kv-history, nothing broken" "0 -" "$("$folder/whole" history 10)"

# rule SOURCE FROM TO WHAT INVARIANT
rule() {
    mutate "$1" "$2" "$3"
    link rule "$1"
    expect "$4" "$5" "$("$folder/rule" history 10)"
}

rule overlay/spaces/validate.c 'gn_kv_rank_cmp(rank, stored) <= 0' 'rank->version <= stored->version' \
    "a replica that keeps whichever of two equal versions came first" kv.kept
rule overlay/spaces/validate.c 'gn_kv_rank_cmp(rank, stored) <= 0' 'gn_kv_rank_cmp(rank, stored) == 0' \
    "a replica that lets an old entry replace a new one" kv.session
rule overlay/spaces/write.c 'return current == change->version;' 'return current >= change->version;' \
    "a condition that holds for later versions, too" kv.once
rule overlay/spaces/write.c 'gn_kv_conflict_inherit(' 'e->version = gn_kv_version_at(wall_ms) + 1; gn_kv_conflict_inherit(' \
    "a version that follows the clock alone" kv.session
rule overlay/spaces/session.c 'queue_task(s, &tasks.items[i]);' 'if (tasks.items[i].act != GN_RANGES_GIVE) queue_task(s, &tasks.items[i]);' \
    "members that meet and give each other nothing" kv.converged
