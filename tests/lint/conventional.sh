#!/usr/bin/env bash
# conventional.sh - a packager's build works: Makefiles, no preset, BUILD_TESTING and unusual installation folders.
set -euo pipefail
command -v go >/dev/null || { echo "SKIPPED: go is not installed"; exit 77; }
build=$(cd "${GN_BUILD_DIR:-build/dev}" && pwd)
source=$(cd "${GN_SOURCE_DIR:-.}" && pwd)
tree=$build-conventional
tmp=$(mktemp -d)
trap 'rm -rf "$tmp" "$tree"' EXIT

fail() { echo "$*"; exit 1; }
quietly() { "$@" >"$tmp/log" 2>&1 || fail "$* failed: $(tail -n 30 "$tmp/log")"; }

# With the options of the main build, a compiler cache already has almost every file.
same='CMAKE_BUILD_TYPE|CMAKE_C_COMPILER|CMAKE_C_COMPILER_LAUNCHER|CMAKE_C_FLAGS_DEBUG|GN_PRESET|GN_QUIC_SOURCES|GN_SLOW_CHECKS|GN_WERROR'
mapfile -t options < <(sed -nE "s/^($same):/-D&/p" "$build/CMakeCache.txt")
quietly cmake --fresh -G "Unix Makefiles" -S "$source" -B "$tree" "${options[@]}" -DCMAKE_INSTALL_PREFIX="$tmp/usr" \
    -DCMAKE_INSTALL_INCLUDEDIR="$tmp/headers" -DCMAKE_INSTALL_LIBDIR="$tmp/libraries" -DCMAKE_INSTALL_DOCDIR="$tmp/manual" \
    -DCMAKE_INSTALL_LIBEXECDIR=lib/helpers
labels=$(ctest --test-dir "$tree" --print-labels | sed -n 's/^  //p' | xargs)
[ "$labels" = "fuzz-replay step unit" ] || fail "plain CMake registers tests with the labels '$labels'"

quietly cmake -S "$source" -B "$tree" -DBUILD_TESTING=OFF
quietly cmake --build "$tree" -j "${GN_JOBS:-2}"
[ ! -e "$tree/unit_base_heap" ] || fail "BUILD_TESTING=OFF builds the tests"
quietly cmake --install "$tree"
quietly ls "$tmp/manual/NOTICE" "$tmp/usr/lib/helpers/ghostnet/ghostnet-world"
quietly "$tmp/usr/bin/ghostnet" sim run lookup --fidelity whole --nodes 3 --duration 5m
if grep -q '^GN_QUIC_SOURCES:PATH=.' "$tree/CMakeCache.txt"; then
    [[ $("$tmp/usr/bin/ghostnet" version) = *"(built in)"* ]] || fail "version does not name the built-in ngtcp2"
fi

cat >"$tmp/main.go" <<'GO'
package main

// #cgo pkg-config: ghostnet
// #include <ghostnet/ghostnet.h>
import "C"

func main() { println(C.GoString(C.gn_version())) }
GO
PKG_CONFIG_PATH=$tmp/libraries/pkgconfig LD_LIBRARY_PATH=$tmp/libraries GOCACHE=$tmp/go quietly go run "$tmp/main.go"

xargs -d '\n' rm <"$tree/install_manifest.txt"
left=$(find "$tmp"/{usr,headers,libraries,manual} ! -type d)
[ -z "$left" ] || fail "install_manifest.txt omits these files: $left"
echo "the conventional build installs a working program and library"
