#!/usr/bin/env bash
# package.sh [13] [deb|test], or package.sh tarball|static|wheel [ARCH] - builds the files of a release. See `./dev help`.
set -euo pipefail
# shellcheck source=../dev
. "$(dirname "${BASH_SOURCE[0]}")/../dev"
# shellcheck source=trees.sh
. scripts/trees.sh
# shellcheck source=sysroot.sh
. scripts/sysroot.sh
# shellcheck source=tarball.sh
. scripts/tarball.sh
# shellcheck source=static.sh
. scripts/static.sh

# shellcheck disable=SC2034 # used by prepare_quic_sources
needs_current_sources=true

# Puts the commit's time into the package version, so that apt treats a later commit as an upgrade. Only the latest entry
# gets the commit's date, because each entry must be newer than the previous one.
stamp_changelog() {
    local version date
    git rev-parse HEAD >/dev/null 2>&1 || return 0 # A copy without git was stamped when it was made.
    version=$(project_version)
    version+=+git$(TZ=UTC git log -1 --date=format-local:%Y%m%d.%H%M%S --format=%cd.%h)
    date=$(TZ=UTC git log -1 --date='format-local:%a, %d %b %Y %H:%M:%S +0000' --format=%cd)
    sed -i "1s/(.*)/($version)/; 1,/^ -- /s/^\\( -- .*>\\).*/\\1  $date/" "$1/debian/changelog"
}

# build_packages FOLDER: builds FOLDER/*.deb from the source in FOLDER/src.
build_packages() {
    say "building packages in $1"
    (cd "$1/src" && DEB_BUILD_OPTIONS="parallel=$jobs ${DEB_BUILD_OPTIONS:-}" \
        dpkg-buildpackage -b -us -uc --build-profiles=pkg.ghostnet.own-toolchain) >"$(log_of package)" 2>&1 || {
        tail -n 30 build/log/package.log >&2
        die "building the packages failed: see build/log/package.log"
    }
    rm -rf "$1/src"
}

# build_tarballs [ARCH]: builds the tarball for ARCH, or both tarballs.
build_tarballs() {
    local arch
    for arch in ${1:-amd64 arm64}; do
        build_tarball "$arch"
    done
}

cmd_package() {
    case ${1:-} in
    13)
        make_build_tree trixie "$deb13_tree"
        copy_source "$deb13_tree/src"
        stamp_changelog "$deb13_tree/src"
        [ "${2:-}" != test ] || unpack_commit 073f41e "$deb13_tree/src/build/mixed/073f41e"
        in_tree "$deb13_tree" /src/dev package "${2:-deb}"
        return
        ;;
    tarball)
        build_tarballs "${2:-}"
        return
        ;;
    static | wheel)
        local arch=${2:-$(dpkg --print-architecture)}
        build_static "$arch"
        [ "$1" = static ] || pack_wheel "$arch"
        return
        ;;
    test-static)
        test_static
        return
        ;;
    '' | deb | test) ;;
    *) die "invalid argument '$1': expected deb, tarball, static, wheel, 13, test or test-static" ;;
    esac
    need build package
    rm -rf build/package build/package-again
    copy_source "$root/build/package/src"
    stamp_changelog build/package/src
    if [ "${1:-}" = test ]; then # Copy the source now, because it may change during the first build.
        mkdir -p build/package-again/elsewhere
        cp -r build/package/src build/package-again/elsewhere
        find build/package-again/elsewhere -exec touch --no-dereference --date='3 years ago' {} + # imitates an old clone
    fi
    build_packages "$root/build/package"
    lintian --fail-on error,warning build/package/*.changes
    (cd build/package && sha256sum ./*.deb)
    [ "${1:-}" != test ] || test_packages
    [ -n "${1:-}" ] || build_tarballs
}

# Checks that a build in another folder gives identical packages, then installs them in a fresh chroot.
test_packages() {
    local tree=$root/build/package-tree suite old
    [ "$(id -u)" = 0 ] || die "creating a Debian chroot requires root. Run: sudo ./dev package test"
    DEB_BUILD_OPTIONS=nocheck build_packages "$root/build/package-again/elsewhere"
    (cd build/package && sha256sum ./*.deb) | (cd build/package-again/elsewhere && sha256sum --check) ||
        die "two builds of one source differ"
    rm -rf build/package-again
    old=$(program_of 073f41e)
    # shellcheck disable=SC1091 # the file belongs to the system
    suite=$(. /etc/os-release && echo "$VERSION_CODENAME")
    rm -rf "$tree"
    make_tree "$suite" "$tree"
    build_tarball "$(dpkg --print-architecture)"
    try_tarball "$tarball" "$tree"
    mkdir "$tree/packages"
    cp -r build/package/*.deb tests docs README.md "$tree/packages/"
    cp "$old" "$tree/packages/old"
    in_tree "$tree" bash /packages/tests/package/try.sh
    say "booting a system with the package installed"
    in_tree "$tree" sh -c 'apt-get install -y --no-install-recommends dbus libpam-systemd /packages/ghostnet_*.deb' \
        >"$(log_of package-boot)" 2>&1 || die "the package cannot be installed again: see build/log/package-boot.log"
    tests/package/boot.sh "$tree" /packages/tests/package/service.sh
    [ "$(dpkg --print-architecture)" != amd64 ] || try_ceiling "$tree"
    rm -rf "$tree"
}

# try_ceiling TREE: tests the unit's memory limit in a virtual machine, because the host may not delegate cgroups.
try_ceiling() {
    say "testing the unit's limits in a virtual machine"
    install_missing cpio qemu-system-x86
    # shellcheck disable=SC2016 # expanded by the inner shell
    in_tree "$1" sh -ec 'cd /tmp
        apt-get download "$(apt-cache depends linux-image-cloud-amd64 | sed -n "s/.* Depends: //p")"
        dpkg-deb --fsys-tarfile linux-image-*.deb | tar -x -C / --wildcards "./boot/vmlinuz-*"
        rm linux-image-*.deb' >"$(log_of package-kernel)" 2>&1 || die "downloading a kernel failed: see build/log/package-kernel.log"
    tests/package/vm.sh "$1" /packages/tests/package/ceiling.sh
}

# tests/lint/changelog.sh sources this file for its functions.
if [ "${BASH_SOURCE[0]}" = "$0" ]; then cmd_package "$@"; fi
