#!/usr/bin/env bash
# cross.sh ARCH - builds for another architecture, runs the unit tests, and runs a node beside a native node.
set -euo pipefail
# shellcheck source=../dev
. "$(dirname "${BASH_SOURCE[0]}")/../dev"
# shellcheck source=sysroot.sh
. scripts/sysroot.sh

# compile_check: conda-forge's zig package contains the headers of musl, together with the kernel's headers.
compile_check() {
    need build clang
    if [ ! -d build/tools/zig/lib/zig/libc ]; then
        command -v micromamba >/dev/null || die "the headers of musl come from conda-forge. Install micromamba, and try again"
        say "installing zig into build/tools"
        micromamba create -y -p "$root/build/tools/zig" --override-channels -c conda-forge zig=0.15 >"$(log_of zig)" 2>&1 ||
            die "cannot install zig: see build/log/zig.log"
    fi
    prepare_quic_sources dev
    # shellcheck disable=SC2046 # each package is one word
    GN_JOBS=$jobs python3 scripts/compile_check.py build/tools/zig "$quic_sources" $(packages_for build | grep -o '[^ ]*-dev')
}

case ${1:-} in
arm64 | armhf | i386) ;;
musl)
    compile_check
    exit
    ;;
*) die "usage: ./dev cross arm64|armhf|i386 [--no-unit] [--large], or ./dev cross musl" ;;
esac
arch=$1 folder=$root/build/cross-$1 unit=true large=()
for option in "${@:2}"; do
    case $option in
    --no-unit) unit=false ;;
    --large) large=(--large) ;;
    *) die "unknown option '$option': expected --no-unit or --large" ;;
    esac
done

write_runner "$arch" "$folder/run"
make_sysroot "$arch"
configure_cross "$arch" "$folder" --preset dev -DGN_PRESET="cross-$arch" -DGN_SHARED=OFF -DGN_INSTALL=OFF \
    -DGN_TEST_WRAPPER="$folder/run"
say "building build/cross-$arch"
ninja -C "$folder" -j "$jobs" ghostnet >&2
build dev ghostnet
say "running a node of $arch beside a native node"
export GN_PROGRAM=$root/build/dev/ghostnet
python3 tests/mixed/mixed.py "$folder/wrapped/ghostnet"
python3 tests/mixed/cross.py "$folder/wrapped/ghostnet" "${large[@]}"
if $unit; then
    ninja -C "$folder" -j "$jobs" unit_tests >&2
    run_tests "$folder" -L unit
fi
