# shellcheck shell=bash disable=SC2154 # ./dev sets root and jobs
# tarball.sh - functions that pack the program with its libraries. Source ./dev, sysroot.sh and trees.sh first.
#
# Only the C library comes from the target machine. Unlike the static program, the tarball can therefore use that machine's
# name service modules.

tarball_glibc=2.34 # docs/guides/install.md promises this version.

project_version() { sed -n 's/^project(ghostnet VERSION \([0-9.]*\).*/\1/p' CMakeLists.txt; }
package_name() { echo "ghostnet-$(project_version)-linux-$1"; }

check_architecture() {
    case $1 in amd64 | arm64) ;; *) die "invalid architecture '$1': expected amd64 or arm64" ;; esac
}

# check_glibc FILE...: fails on Debian 12, and warns elsewhere, if a file needs a later glibc than $tarball_glibc.
check_glibc() {
    local needed
    needed=$(readelf --version-info "$@" | sed -n 's/.*Name: GLIBC_\([0-9][0-9.]*\).*/\1/p' | sort -V | tail -n 1)
    dpkg --compare-versions "$needed" gt "$tarball_glibc" || return 0
    [ "$(debian_version)" != 12 ] || die "the tarball needs glibc $needed: expected at most $tarball_glibc"
    say "this tarball needs glibc $needed. Build it on Debian 12 to support glibc $tarball_glibc"
}

# find_library SYSROOT TRIPLET NAME: prints the path of a shared library.
find_library() {
    local folder
    for folder in usr/lib lib; do
        [ ! -e "$1/$folder/$2/$3" ] || { echo "$1/$folder/$2/$3" && return; }
    done
    die "cannot find the library $3 in ${1:-/}"
}

# bundle_libraries FOLDER SYSROOT TRIPLET FILE: copies the libraries that FILE needs, with their licences.
bundle_libraries() {
    local name path package
    for name in $(readelf -d "$4" | sed -n 's/.*(NEEDED).*\[\(.*\)\]/\1/p'); do
        case $name in ld-linux* | libc.so.* | libm.so.* | libdl.so.* | libpthread.so.* | librt.so.*) continue ;; esac
        [ ! -e "$1/lib/$name" ] || continue
        path=$(find_library "$2" "$3" "$name")
        install -m 644 "$path" "$1/lib/$name"
        # A library's package has the same name on every architecture.
        package=$(dpkg-query -S "*/lib/$(gcc -print-multiarch)/$name" "/lib/$(gcc -print-multiarch)/$name" 2>/dev/null |
            sed -n '1s/:.*//p') || true
        [ -n "$package" ] || die "no installed package contains $name"
        install -m 644 "$2/usr/share/doc/$package/copyright" "$1/licenses/$package"
        bundle_libraries "$1" "$2" "$3" "$path"
    done
}

# pack_tarball ARCH PROGRAM [SYSROOT]: writes the tarball into build/tarball, and prints its path.
pack_tarball() {
    local triplet name folder time unit world=libexec/ghostnet/ghostnet-world
    triplet=$(triplet_of "$1")
    name=$(package_name "$1")
    folder=$root/build/tarball/$name
    rm -rf "$folder"
    mkdir -p "$folder"/{bin,doc,lib,libexec,licenses,systemd/user}
    "$triplet-strip" -o "$folder/bin/ghostnet" "$2"
    # Unlike RUNPATH, RPATH also applies to the libraries that the bundled libraries need.
    # shellcheck disable=SC2016 # expanded by the dynamic loader
    patchelf --force-rpath --set-rpath '$ORIGIN/../lib' "$folder/bin/ghostnet"
    bundle_libraries "$folder" "${3:-}" "$triplet" "$2"
    cp -rL "${2%/*}/libexec/ghostnet" "$folder/libexec/"
    rm -rf "$folder"/libexec/ghostnet/*/__pycache__
    "$triplet-strip" "$folder/$world"
    # shellcheck disable=SC2016 # expanded by the dynamic loader
    patchelf --force-rpath --set-rpath '$ORIGIN/../../lib' "$folder/$world"
    bundle_libraries "$folder" "${3:-}" "$triplet" "$folder/$world"
    check_glibc "$folder/bin/ghostnet" "$folder/$world" "$folder"/lib/*
    cp -rL /usr/share/common-licenses "$quic_sources"/licenses/* "$folder/licenses/"
    cat >"$folder/licenses/README" <<TEXT
The libraries in lib/ are unmodified files of Debian $(debian_version). Each file in this folder is the licence of the Debian package
with that name. To get a library's source code, run 'apt-get source PACKAGE' or visit https://sources.debian.org/.

The programs contain these source packages of Debian, with the changes in transport/quic/patches in ghostnet's source code:
$(cat "$quic_sources/versions")
TEXT
    cp LICENSE NOTICE "$folder/"
    xargs cp -r --parents -t "$folder/doc" <cmake/manual_files.txt
    cp packaging/systemd/{config.ini,ghostnet.sysusers} "$folder/systemd/"
    for unit in ghostnet.service.in:ghostnet.service ghostnet.user.service.in:user/ghostnet.service; do
        sed 's|@CMAKE_INSTALL_FULL_BINDIR@|/opt/ghostnet/bin|' "packaging/systemd/${unit%:*}" >"$folder/systemd/${unit#*:}"
    done
    time=$(git log -1 --format=%ct 2>/dev/null || date +%s)
    tar -c -C build/tarball --sort=name --owner=0 --group=0 --numeric-owner --mode=go=rX --mtime="@$time" "$name" |
        gzip -n >"$folder.tar.gz"
    rm -rf "$folder"
    echo "$folder.tar.gz"
}

# build_tarball ARCH: builds the release program for ARCH and packs it. Sets `tarball` to the path of the result.
build_tarball() {
    local folder=$root/build/release sysroot=
    check_architecture "$1"
    need tarball
    if [ "$1" = "$(dpkg --print-architecture)" ]; then
        build release ghostnet ghostnet-world
    else
        folder=$root/build/release-$1 sysroot=$(sysroot_of "$1")
        make_patched_sysroot "$1"
        configure_cross "$1" "$folder" --preset release -DGN_TESTS=OFF -DGN_SHARED=OFF -DGN_INSTALL=OFF
        say "building build/release-$1"
        ninja -C "$folder" -j "$jobs" ghostnet ghostnet-world >&2
    fi
    shopt -s inherit_errexit
    tarball=$(pack_tarball "$1" "$folder/ghostnet" "$sysroot")
    sha256sum "$tarball"
}

# try_tarball TARBALL TREE: unpacks the tarball in a bare Debian tree, and runs the demo in a network of its own.
try_tarball() {
    say "running the tarball in $2"
    mkdir -p "$2/opt/ghostnet"
    tar -x -f "$1" -C "$2/opt/ghostnet" --strip-components=1
    python3 tests/lint/installed_manual.py "$2/opt/ghostnet/doc"
    install_missing iproute2
    export -f in_tree as_root
    # shellcheck disable=SC2016 # expanded by the inner shell
    jobs=$jobs unshare --net bash -c 'ip link set lo up && in_tree "$1" /opt/ghostnet/bin/ghostnet demo' try "$2"
    in_tree "$2" /opt/ghostnet/bin/ghostnet sim run lookup --fidelity whole --nodes 5 --duration 5m
    rm -r "$2/opt/ghostnet"
}
