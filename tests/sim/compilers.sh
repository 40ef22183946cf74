#!/bin/bash
# compilers.sh - the same seed gives the same run under gcc and clang, with and without optimisation and slow checks.
set -euo pipefail
command -v gcc >/dev/null && command -v clang-22 >/dev/null || { echo "gcc or clang is missing"; exit 77; }
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$GN_SOURCE_DIR"
mapfile -t sources < <(find base overlay sim transport/{budget,seal,quic,link,nat,traversal} -name '*.c' ! -path 'sim/world/*' ! -name 'os_[!c]*' ! -name 'os_clock.c' \
    ! -name 'os_child.c' ! -name 'upnp_http.c' ! -name 'uv_*'
    ls transport/udp/demux.c transport/tls/{tls_c*,os_cpu}.c storage/store/mem_store.c storage/store/store.c storage/store/avl.c)
msgpack=msgpackc # Debian 13 has another name
! pkg-config --exists msgpack-c || msgpack=msgpack-c
quic_sources=$(sed -n 's/^GN_QUIC_SOURCES:PATH=//p' "$GN_BUILD_DIR/CMakeCache.txt")
quic=(-isystem "$quic_sources/include" "$GN_BUILD_DIR/libgn_quic_library.a")
[ -n "$quic_sources" ] || quic=(-lngtcp2_crypto_gnutls -lngtcp2)
libraries=(-lsodium -lunistring "-l$msgpack" "${quic[@]}" -lgnutls -lnettle)

# gcc, optimised and with slow checks, is what the tests are built with
flags=(-std=c23 -D_GNU_SOURCE -I. -Iinclude -w)
gcc "${flags[@]}" -o "$folder/gcc" tests/sim/hash_main.c "$GN_BUILD_DIR"/libgn_{sim,storage,transport,overlay,base}.a -luv \
    "${libraries[@]}"
clang-22 "${flags[@]}" -O0 -DNDEBUG -o "$folder/clang" tests/sim/hash_main.c "${sources[@]}" "${libraries[@]}"

for run in "churn 40 1 300" "kv 30 2 120" "lookup 50 3 60" "nat 40 4 300" "clocks 40 5 600" "disks 40 6 600" "home 30 7 120" \
    "week 20 8 7200" "restart 30 9 300" "churn 30 4 120 1" "home 30 7 120 2"; do
    # shellcheck disable=SC2086 # the arguments are meant to be split
    a=$("$folder/gcc" $run) b=$("$folder/clang" $run)
    echo "$run: gcc $a, clang $b"
    [ "$a" = "$b" ] || { echo "the runs differ"; exit 1; }
done
