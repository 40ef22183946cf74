# shellcheck shell=bash disable=SC2154 # ./dev sets root
# sysroot.sh - functions that prepare a cross compiler and the libraries of another architecture. Source ./dev first.

# triplet_of ARCH: prints the prefix of Debian's binutils for ARCH.
triplet_of() {
    case $1 in
    amd64) echo x86_64-linux-gnu ;;
    arm64) echo aarch64-linux-gnu ;;
    armhf) echo arm-linux-gnueabihf ;;
    i386) echo i686-linux-gnu ;;
    *) die "invalid architecture '$1': expected amd64, arm64, armhf or i386" ;;
    esac
}

sysroot_suite= # The libraries come from this suite of Debian, or from this machine's sources if the value is empty.

sysroot_of() { echo "$root/build/sysroot/$1${sysroot_suite:+-$sysroot_suite}"; }

# Prints the version of GCC's runtime library in a sysroot. That library belongs to the sysroot's C library.
libgcc_version() { case ${sysroot_suite:-$(debian_version)} in 12) echo 12 ;; *) echo 14 ;; esac; }

# make_sysroot ARCH: downloads the current development packages of ARCH and unpacks them. Nothing is installed on this machine.
# Each package has a file in the folder "index", with its control fields, an empty line and its paths.
# The file "packages" lists the unpacked versions, and the file "suites" lists Debian's suites from which apt has chosen them.
# If apt cannot list the packages, an existing sysroot is kept, and the list of suites is empty.
make_sysroot() {
    local sysroot state log package versions libraries=("libgcc-$(libgcc_version)-dev")
    sysroot=$(sysroot_of "$1")
    state=$sysroot.apt
    log=$(log_of "sysroot-$1")
    for package in $(packages_for build); do
        [[ $package != libmsgpack-dev || -z $sysroot_suite ]] || package=libmsgpack-c-dev
        [[ $package != *-dev ]] || libraries+=("$package")
    done
    rm -rf "$state"
    mkdir -p "$state"/{lists,archives}/partial
    : >"$state/status"
    local apt=(apt-get -o "Dir::State=$state" -o "Dir::State::status=$state/status" -o "Dir::Cache=$state"
        -o "APT::Architecture=$1" -o "APT::Architectures=$1" -o "APT::Sandbox::User=$(id -un)" -o Debug::NoLocking=1)
    if [ -n "$sysroot_suite" ]; then
        sources_of deb "$sysroot_suite" >"$state/sources.list"
        apt+=(-o "Dir::Etc::SourceList=$state/sources.list" -o Dir::Etc::SourceParts=- -o APT::Default-Release=)
    fi
    local download=("${apt[@]}" install -y -d --no-install-recommends "${libraries[@]}")
    if ! { "${apt[@]}" update && versions=$("${download[@]}" -qq --print-uris | cut -d ' ' -f 2 | LC_ALL=C sort); } >"$log" 2>&1; then
        [ -e "$sysroot/packages" ] || die "cannot list the libraries of $1: see build/log/sysroot-$1.log"
        say "the libraries of $1 cannot be updated: see build/log/sysroot-$1.log"
        : >"$sysroot/suites"
        return
    fi
    if [ "$(cat "$sysroot/packages" 2>/dev/null)" != "$versions" ]; then
        say "unpacking the libraries of $1 into ${sysroot#"$root"/}"
        "${download[@]}" >>"$log" 2>&1 || die "cannot download the libraries of $1: see build/log/sysroot-$1.log"
        unpack_sysroot "$sysroot" "$state/archives"
        echo "$versions" >"$sysroot/packages"
    fi
    # shellcheck disable=SC2016 # expanded by apt-get
    "${apt[@]}" indextargets --format '$(RELEASE)' 'Created-By: Packages' 'Origin: Debian' | sort -u >"$sysroot/suites"
    rm -rf "$state"
}

# make_patched_sysroot ARCH: also requires Debian's security updates. Use this function for every file that contains the libraries.
make_patched_sysroot() {
    make_sysroot "$1"
    grep -q -- '-security$' "$(sysroot_of "$1")/suites" ||
        die "apt has no list of Debian's security updates. Add that suite to apt's sources, or see build/log/sysroot-$1.log"
}

# unpack_sysroot SYSROOT FOLDER: replaces the sysroot with the contents of the packages in FOLDER.
unpack_sysroot() {
    local sysroot=$1 package link
    rm -rf "$sysroot"
    mkdir -p "$sysroot/index"
    for package in "$2"/lib*.deb "$2"/*-dev_*.deb "$2"/zlib*.deb "$2"/gcc-*-base_*.deb; do
        { dpkg-deb -f "$package" && echo && dpkg-deb -X "$package" "$sysroot"; } >"$sysroot/index/$(basename "$package" .deb)"
    done
    [ -e "$sysroot/lib" ] || ln -s usr/lib "$sysroot/lib"
    [ -e "$sysroot/lib64" ] || ln -s usr/lib64 "$sysroot/lib64"
    # An absolute link would point into this machine's own file system.
    find "$sysroot" -type l -lname '/*' | while read -r link; do
        ln -sfnr "$sysroot$(readlink "$link")" "$link"
    done
    # The files have the dates of their packages. New dates make every build that uses them compile and link again.
    find "$sysroot" -type f -exec touch {} +
}

# configure_cross ARCH FOLDER OPTION...: installs the compiler, and runs cmake with the options. Call make_sysroot first.
# Clang compiles for other architectures, because neither Debian nor conda-forge has a recent cross compiler of GCC.
configure_cross() {
    local arch=$1 folder=$2 triplet sysroot libraries compiler=(-DCMAKE_C_COMPILER=gcc)
    shift 2
    triplet=$(triplet_of "$arch")
    sysroot=$(sysroot_of "$arch")
    libraries=$sysroot/usr/lib/${triplet/i686/i386}
    need build
    prepare_quic_sources release
    if [ "$arch" != "$(dpkg --print-architecture)" ]; then
        need clang
        install_missing "binutils-${triplet//_/-}"
        compiler=(-DCMAKE_C_COMPILER=clang-22 -DCMAKE_C_COMPILER_TARGET="$triplet")
    fi
    export PKG_CONFIG_SYSROOT_DIR=$sysroot PKG_CONFIG_LIBDIR=$libraries/pkgconfig:$sysroot/usr/share/pkgconfig
    cmake -B "$folder" "$@" -DCMAKE_SYSTEM_NAME=Linux "${compiler[@]}" -DCMAKE_SYSROOT="$sysroot" \
        -DCMAKE_LIBRARY_ARCHITECTURE="${triplet/i686/i386}" -DCMAKE_FIND_ROOT_PATH_MODE_PROGRAM=NEVER -DGN_QUIC_SOURCES="$quic_sources" \
        -DCMAKE_EXE_LINKER_FLAGS="-L$sysroot/usr/lib/gcc/$triplet/$(libgcc_version)" \
        >"$(log_of "configure-$arch")" 2>&1 || die "cmake failed for $arch: see build/log/configure-$arch.log"
    unset PKG_CONFIG_SYSROOT_DIR PKG_CONFIG_LIBDIR
}

# write_runner ARCH FILE: writes a script that runs its arguments as a program of ARCH.
write_runner() {
    local sysroot command
    sysroot=$(sysroot_of "$1")
    case $1-$(uname -m) in
    i386-x86_64) command="'$sysroot/lib/ld-linux.so.2' --library-path '$sysroot/usr/lib/i386-linux-gnu:$sysroot/lib/i386-linux-gnu'" ;;
    i386-*) command="qemu-i386 -L '$sysroot'" ;;
    amd64-*) command="qemu-x86_64 -L '$sysroot'" ;;
    arm64-*) command="qemu-aarch64 -L '$sysroot'" ;;
    armhf-*) command="qemu-arm -L '$sysroot'" ;;
    esac
    [[ $command != qemu* ]] || install_missing qemu-user
    mkdir -p "$(dirname "$2")"
    printf '#!/bin/sh\nexec %s "$@"\n' "$command" >"$2"
    chmod +x "$2"
}
