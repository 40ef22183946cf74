#!/usr/bin/env bash
# package.sh - other people's builds can use the library: pkg-config, find_package and FetchContent, gcc, clang and g++.
#
# tests/lint/package is their project: a server, a client and a peer, built each way and run. FetchContent clones
# the files as they are now, and builds the library into build/PRESET-package, so that the next run has little to do.
set -euo pipefail
build=${GN_BUILD_DIR:-build/dev}
source=$(cd "${GN_SOURCE_DIR:-.}" && pwd)
user=$source/tests/lint/package
tmp=$(mktemp -d)
trap 'rm -rf "$tmp"' EXIT

quietly() { "$@" >"$tmp/log" 2>&1 || { echo "fails: $*"; tail -n 30 "$tmp/log"; exit 1; }; }

# works FOLDER [SUFFIX]: its client gets from its server, and its peer opens a port.
works() {
    local server url got
    : >"$tmp/url"
    "$1/server${2-}" >"$tmp/url" &
    server=$!
    until [ -s "$tmp/url" ]; do kill -0 "$server"; sleep 0.02; done
    url=$(cat "$tmp/url")
    got=$("$1/client${2-}" "$url")
    kill "$server"
    wait "$server"
    [ "$got" = hello ] || { echo "$1/client${2-} got '$got' from the server"; exit 1; }
    [[ $("$1/peer${2-}" "$tmp/peer") = *@127.0.0.1:* ]] || { echo "$1/peer${2-} has no address"; exit 1; }
}

# by_pkg_config LIBRARY OPTION...: with every compiler, in the strictest form of its language.
by_pkg_config() {
    local compiler program links
    links=$(pkg-config "${@:2}" --libs ghostnet libuv)
    for compiler in "gcc -std=c11" "clang-22 -std=c23" "g++ -std=c++11 -x c++"; do
        mkdir -p "$tmp/programs"
        for program in server client peer; do
            # shellcheck disable=SC2046,SC2086 # words are meant
            quietly $compiler -Wall -Wextra -Werror -c -o "$tmp/$program.o" "$user/$program.c" $(pkg-config --cflags ghostnet libuv)
            # shellcheck disable=SC2086
            quietly "${compiler%% *}" -o "$tmp/programs/$program" "$tmp/$program.o" ${links/-lghostnet/$1}
        done
        works "$tmp/programs"
    done
}

# by_cmake FOLDER OPTION...: the same programs as C and as C++.
by_cmake() {
    quietly cmake -G Ninja -S "$user" -B "$@"
    quietly cmake --build "$1" -j "${GN_JOBS:-2}"
    works "$1"
    works "$1" _cc
}

has_lto() { readelf -SW "$1" | grep 'gnu\.\(debug\)\?lto_' >"$tmp/log"; }

quietly cmake --install "$build" --prefix "$tmp/usr"
PKG_CONFIG_PATH=$(dirname "$(find "$tmp/usr" -name ghostnet.pc)")
libraries=$(dirname "$PKG_CONFIG_PATH")
export PKG_CONFIG_PATH

echo 'int lto;' >"$tmp/lto.c"
quietly gcc -flto -c -o "$tmp/lto.o" "$tmp/lto.c"
has_lto "$tmp/lto.o" || { echo "self-check failed: an object made with -flto has nothing of it"; exit 1; }
! has_lto "$libraries/libghostnet.a" || { echo "libghostnet.a has objects for LTO, which other compilers cannot read"; exit 1; }

LD_LIBRARY_PATH=$libraries by_pkg_config -lghostnet
by_pkg_config -l:libghostnet.a --static
# A program can have its own ngtcp2 and nghttp3 beside the built-in ones, which therefore have other names.
if grep -q '^GN_QUIC_SOURCES:PATH=.' "$build/CMakeCache.txt"; then
    ! nm -g "$libraries/libghostnet.a" | grep -E ' (ngtcp2|nghttp3|sfparse|huffman|qpack)_' || { echo "libghostnet.a has these names"; exit 1; }
    # shellcheck disable=SC2046 # words are meant
    quietly gcc -D_GNU_SOURCE -o "$tmp/other_quic" "$user/peer.c" "$user/other_quic.c" $(pkg-config --cflags ghostnet libuv) \
        "$libraries/libghostnet.a" $(pkg-config --static --libs-only-l ghostnet | sed 's/-lghostnet//') -lngtcp2
    quietly "$tmp/other_quic" "$tmp/peer"
fi
by_cmake "$tmp/shared" -DCMAKE_PREFIX_PATH="$tmp/usr" -DLIBRARY=ghostnet
by_cmake "$tmp/static" -DCMAKE_PREFIX_PATH="$tmp/usr" -DLIBRARY=ghostnet_static -DCMAKE_C_COMPILER=clang-22

# a repository of what is here now, committed or not; with its own folder it does not touch another one
mkdir -p "$build/package"
export GIT_DIR GIT_WORK_TREE=$source
GIT_DIR=$(cd "$build/package" && pwd)/source.git
quietly git init
quietly git add -A
git diff --cached --quiet HEAD 2>/dev/null ||
    quietly git -c user.name=package -c user.email=package@localhost -c commit.gpgsign=false commit --no-verify -m now
url=file://$GIT_DIR commit=$(git rev-parse HEAD)
unset GIT_DIR GIT_WORK_TREE
fetch=(-DURL="$url" -DCOMMIT="$commit" -DLIBRARY=ghostnet_static)
# The main build's sources of ngtcp2 and nghttp3 replace a download, because a test has no network.
quic_sources=$(sed -n 's/^GN_QUIC_SOURCES:PATH=//p' "$build/CMakeCache.txt")
quietly cmake -G Ninja -S "$user" -B "$tmp/fetched" "${fetch[@]}" -DCMAKE_C_COMPILER=clang-22 -DGN_QUIC_SOURCES="$quic_sources"
for folder in base cmake include node overlay rpc storage transport; do
    quietly diff -r "$source/$folder" "$tmp/fetched/_deps/ghostnet-src/$folder"
done
# The clone equals the source tree. With that tree and the main build's options, a compiler cache already has almost every file.
same='CMAKE_BUILD_TYPE|CMAKE_C_COMPILER|CMAKE_C_COMPILER_LAUNCHER|CMAKE_C_FLAGS_DEBUG|GN_PRESET|GN_QUIC_SOURCES|GN_SLOW_CHECKS|GN_WERROR'
mapfile -t options < <(sed -nE "s/^($same):/-D&/p" "$build/CMakeCache.txt")
by_cmake "$build-package" "${fetch[@]}" -DFETCHCONTENT_SOURCE_DIR_GHOSTNET="$source" "${options[@]}"

echo "programs use the library by pkg-config, find_package and FetchContent, with gcc, clang and g++"
