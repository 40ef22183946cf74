#!/usr/bin/env bash
# chroot.sh deb13 [syntax] | bare 12|13|testing - builds and tests the project in a Debian chroot. See `./dev help`.
set -euo pipefail
# shellcheck source=../dev
. "$(dirname "${BASH_SOURCE[0]}")/../dev"
# shellcheck source=trees.sh
. scripts/trees.sh

# Runs in the chroot. The two targets generate headers.
check_syntax() {
    CI=true build dev ghostnet_commit gn_fingerprint
    say "checking all C files with $(gcc --version | sed -n 1p)"
    python3 scripts/check_syntax.py build/dev "$jobs"
}

cmd_deb13() {
    local command=(/src/dev unit)
    case $1 in
    '') ;;
    syntax) command=(/src/scripts/chroot.sh check-syntax) ;;
    *) die "invalid argument '$1' for deb13: expected none, or syntax" ;;
    esac
    make_build_tree trixie "$deb13_tree"
    copy_source "$deb13_tree/src"
    in_tree "$deb13_tree" "${command[@]}"
}

cmd_bare() {
    local suite tree=$root/build/bare${1:-}
    case ${1:-} in
    12) suite=bookworm ;;
    13) suite=trixie ;;
    testing) suite=testing ;;
    *) die "invalid Debian version '${1:-}': expected 12, 13 or testing" ;;
    esac
    [ "$(id -u)" = 0 ] || die "creating a Debian chroot requires root. Run: sudo ./dev bare $1"
    rm -rf "$tree"
    make_build_tree "$suite" "$tree"
    in_tree "$tree" sh -c 'apt-get update -qq && apt-get install -y -qq --no-install-recommends git' >"$(log_of "bare-$1")" 2>&1 ||
        die "apt-get failed in the chroot: see build/log/bare-$1.log"
    say "fresh clone of $(git rev-parse --short HEAD) into $tree/src"
    git clone -q --no-hardlinks "file://$root" "$tree/src"
    in_tree "$tree" /src/dev demo
    in_tree "$tree" /src/dev test
    say "Debian $1: ./dev demo and ./dev test succeeded from a fresh clone"
}

case ${1:-} in
deb13) cmd_deb13 "${2:-}" ;;
check-syntax) check_syntax ;;
bare) cmd_bare "${2:-}" ;;
*) die "usage: scripts/chroot.sh deb13 [syntax] | bare 12|13|testing" ;;
esac
