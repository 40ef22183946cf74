#!/usr/bin/env bash
# quic_choice.sh - CMake uses the system's ngtcp2 and nghttp3 only if they are new enough, and otherwise needs the patched sources.
set -euo pipefail
source=$(cd "${GN_SOURCE_DIR:-.}" && pwd)
tmp=$(mktemp -d)
trap 'rm -rf "$tmp"' EXIT

fail() { echo "$*: $(tail -n 30 "$tmp/log")"; exit 1; }

# configure NGTCP2 NGHTTP3: configures the project on a system that reports these versions, and whose Debian mirror is missing.
configure() {
    local module
    for module in "libngtcp2 $1" "libngtcp2_crypto_gnutls $1" "libnghttp3 $2"; do
        printf 'Name: stub\nDescription: stub\nVersion: %s\n' "${module#* }" >"$tmp/${module% *}.pc"
    done
    PKG_CONFIG_PATH=$tmp:${PKG_CONFIG_PATH:-} GN_DEBIAN_MIRROR=file://$tmp/missing GN_DEBIAN_SECURITY_MIRROR=file://$tmp/missing \
        cmake -G Ninja -S "$source" -B "$tmp/build" -DGN_PROGRAM=OFF -DGN_TESTS=OFF -DGN_INSTALL=OFF >"$tmp/log" 2>&1
}

expect_refusal() {
    ! configure "$@" || fail "CMake accepts ngtcp2 $1 with nghttp3 $2"
    grep -q -- -DGN_QUIC_SOURCES=FOLDER "$tmp/log" || fail "the error does not name GN_QUIC_SOURCES"
}

expect_refusal 1.27.0 1.20.0
expect_refusal 1.27.1 1.19.0
configure 1.27.1 1.20.0 || fail "CMake refuses libraries that are new enough"
! grep -q gn_quic_library "$tmp/build/build.ninja" || fail "CMake does not use the system's libraries"
echo "CMake accepts only safe versions of the QUIC libraries"
