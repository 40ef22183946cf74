#!/usr/bin/env bash
# system_quic.sh - the unit tests of QUIC and HTTP/3 also pass with the system's ngtcp2 and nghttp3, and CMake warns about them.
set -euo pipefail
build=$(cd "${GN_BUILD_DIR:-build/dev}" && pwd)
source=$(cd "${GN_SOURCE_DIR:-.}" && pwd)
tree=$build-system-quic
log=$(mktemp)
trap 'rm -rf "$log" "$tree"' EXIT

fail() { echo "$*"; exit 1; }
quietly() { "$@" >"$log" 2>&1 || fail "$* failed: $(tail -n 30 "$log")"; }

same='CMAKE_BUILD_TYPE|CMAKE_C_COMPILER|CMAKE_C_COMPILER_LAUNCHER|CMAKE_C_FLAGS_DEBUG|GN_PRESET|GN_SLOW_CHECKS|GN_WERROR'
mapfile -t options < <(sed -nE "s/^($same):/-D&/p" "$build/CMakeCache.txt")
quietly cmake --fresh -G Ninja -S "$source" -B "$tree" "${options[@]}" -DGN_ALL_TESTS=ON
grep -q "uses the system's ngtcp2" "$log" || fail "CMake does not warn about the system's ngtcp2"

pattern='(unit_transport_(q|link|http_h3)[a-z0-9_]*|conformance_http3)'
mapfile -t tests < <(ctest --test-dir "$tree" -N -R "^$pattern\$" 2>/dev/null | sed -n 's/^ *Test *#[0-9]*: //p')
quietly ninja -C "$tree" -j "${GN_JOBS:-2}" "${tests[@]}"
[[ $(ldd "$tree/unit_transport_quic_hostile") = *libngtcp2.so* ]] || fail "the tests do not use the system's ngtcp2"
quietly ctest --test-dir "$tree" -R "^$pattern\$" --output-on-failure --no-tests=error
echo "${#tests[@]} test programs pass with ngtcp2 $(pkg-config --modversion libngtcp2)"
