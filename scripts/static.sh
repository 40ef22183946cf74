# shellcheck shell=bash disable=SC2154 # ./dev sets root and jobs
# static.sh - functions that build the static program and the wheel. Source ./dev, sysroot.sh, trees.sh and tarball.sh first.

# unpack_qrencode SYSROOT: downloads Debian's source of libqrencode into SYSROOT/qrencode. apt verifies the download.
unpack_qrencode() {
    local state=$1.source
    [ ! -d "$1/qrencode" ] || return 0
    ! grep -q '^libqrencode-dev_.*deb13u' "$1/packages" ||
        die "Debian has updated libqrencode, but unpack_qrencode in scripts/static.sh does not apply Debian's patches"
    rm -rf "$state"
    mkdir -p "$state/qrencode"
    download_sources "$state" "$sysroot_suite" qrencode >"$(log_of qrencode)" 2>&1 ||
        die "cannot download the source of libqrencode: see build/log/qrencode.log"
    tar -x -f "$state"/downloads/qrencode_*.orig.tar.bz2 -C "$state/qrencode" --strip-components=1 --no-same-owner --touch
    mv "$state/qrencode" "$1/"
    rm -rf "$state"
}

# pack_static ARCH FOLDER: writes the program of the build in FOLDER, and the files that describe it, into build/static.
pack_static() {
    local name time
    name=$(package_name "$1")
    time=$(git log -1 --format=%ct 2>/dev/null || echo 0)
    mkdir -p build/static
    rm -f "build/static/$name"{,.*}
    SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-$time} python3 -B packaging/static_notices.py "$2/ghostnet-static.map" \
        "$(sysroot_of "$1")" "$sysroot_suite" "$quic_sources" "$(project_version)" "build/static/$name"
    "$(triplet_of "$1")-strip" -o "build/static/$name" "$2/ghostnet-static"
    (cd build/static && sha256sum "$name" >"$name.sha256")
    sha256sum "build/static/$name"
}

# build_static ARCH: builds the static program with the options of the release.
build_static() {
    local folder=$root/build/static-$1
    check_architecture "$1"
    [ "$(debian_version)" = 12 ] || die "the static program can be built only on Debian 12, where that build is tested"
    sysroot_suite=trixie # Debian 12's libraries lack upstream fixes that were never announced as security fixes.
    need build
    install_missing bzip2
    make_patched_sysroot "$1"
    unpack_qrencode "$(sysroot_of "$1")"
    configure_cross "$1" "$folder" --preset release -DGN_PRESET=static -DGN_TESTS=OFF -DGN_SHARED=OFF -DGN_INSTALL=OFF \
        -DCMAKE_C_FLAGS_RELWITHDEBINFO='-O2 -DGN_STATIC' -DGN_STATIC_SYSROOT="$(sysroot_of "$1")"
    say "building build/static-$1; the details are in $(log_of "build-static-$1")"
    # The linker warns that name lookups need shared libraries, but packaging/static.c prevents their use.
    NINJA_STATUS='[%f/%t] ' quietly "build-static-$1" ninja -C "$folder" -j "$jobs" ghostnet-static 2>&1 |
        sed -u '/in statically linked applications/d' >&2
    pack_static "$1" "$folder"
}

# pack_wheel ARCH: writes a wheel with the program of build/static into build/wheel.
pack_wheel() {
    local triplet name
    triplet=$(triplet_of "$1")
    mkdir -p build/wheel
    name=$(python3 -B bindings/python/build_backend.py build/wheel "build/static/$(package_name "$1")" "${triplet%%-*}")
    sha256sum "build/wheel/$name"
}

# check_reproducible ARCH: builds the wheel again from a clone in another folder, and compares all files.
check_reproducible() {
    local clone=$root/build/static-again file
    rm -rf "$clone"
    git clone -q . "$clone"
    mkdir -p "$clone/build/sysroot"
    cp -al "$(sysroot_of "$1")" "$clone/build/sysroot/"
    "$clone/dev" package wheel "$1"
    for file in "$clone"/build/{static,wheel}/*; do
        cmp "$file" "${file#"$clone"/}" || die "two builds of one commit differ"
    done
    rm -rf "$clone"
}

test_static() {
    local arch
    [ "$(id -u)-$(uname -m)" = 0-x86_64 ] || die "these checks require root on amd64"
    [ -z "$(git status --porcelain)" ] || die "these checks compare the build with a clone. Commit your changes first"
    install_missing iproute2 libnss-systemd python3-pip-whl python3-venv qemu-user util-linux
    for arch in amd64 arm64; do
        build_static "$arch"
        pack_wheel "$arch"
    done
    GN_QUIC_SOURCES=$quic_sources python3 -B packaging/audit.py "build/static/$(package_name amd64).spdx.json" || die "the static program lacks updates of its libraries"
    build release ghostnet
    GN_PROGRAM=$root/build/release/ghostnet python3 tests/package/static.py
    check_reproducible amd64
}
