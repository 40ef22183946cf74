# shellcheck shell=bash disable=SC2154 # ./dev sets root
# toolchain.sh - installs GCC and CMake from conda-forge if this system's versions are too old. ./dev sources this file.

gcc_version=16 cmake_version=4.4
toolchain=$root/build/tools/toolchain
export PATH=$toolchain/bin:$PATH

# is_at_least FOUND MINIMUM
is_at_least() { printf '%s\n' "$2" "$1" | sort -C -V; }

has_gcc() { is_at_least "$(gcc -dumpversion 2>/dev/null)" $gcc_version; }
has_cmake() { is_at_least "$(cmake --version 2>/dev/null | sed -n 's/^cmake version //p')" $cmake_version; }

# install_from_conda_forge NAME ARGUMENT...: creates the environment $toolchain/NAME.
install_from_conda_forge() {
    say "installing $1 from conda-forge into build/tools"
    rm -rf "${toolchain:?}/$1"
    mkdir -p "$toolchain/bin"
    micromamba create -y -p "$toolchain/$1" --override-channels -c conda-forge "${@:2}" >"$(log_of "$1")" 2>&1 ||
        die "cannot install $1 from conda-forge: see build/log/$1.log"
}

# Programs must use the system's headers and libraries. The wrappers therefore set the system root, and the environment
# omits dependencies such as zstd, which the linker would prefer to the system's libraries.
install_gcc() {
    local platform=linux-64 prefix name
    [ "$(uname -m)" = x86_64 ] || platform=linux-$(uname -m)
    install_from_conda_forge gcc --no-deps {binutils,ld}_impl_"$platform" {libgcc,libgomp,libsanitizer,libstdcxx}=$gcc_version \
        {gcc_impl,gxx_impl,libgcc-devel,libstdcxx-devel}_"$platform=$gcc_version"
    rm -f "$toolchain"/gcc/lib/gcc/*/*/specs # This file would add the environment to the RPATH of every program.
    prefix=$toolchain/gcc/bin/$(uname -m)-conda-linux-gnu
    ln -sf "$prefix-gcov" "$toolchain/bin/gcov"
    for name in ar ranlib; do # The system's versions cannot index the objects of link-time optimisation.
        ln -sf "$prefix-gcc-$name" "$toolchain/bin/$name"
    done
    for name in c++ cc g++ gcc; do
        # The prefix map keeps this folder out of the debugging information, so that packages are reproducible.
        printf '#!/bin/bash\nexec %q --sysroot=/ -ffile-prefix-map=%q=/usr "$@"\n' "$prefix-$name" "$toolchain/gcc" >"$toolchain/bin/$name"
        chmod +x "$toolchain/bin/$name"
    done
}

install_cmake() {
    install_from_conda_forge cmake cmake=$cmake_version
    ln -sf "$toolchain"/cmake/bin/{cmake,ctest} "$toolchain/bin/"
}

need_toolchain() {
    ! { has_gcc && has_cmake; } || return 0
    command -v micromamba >/dev/null ||
        die "the build requires GCC $gcc_version and CMake $cmake_version or later as the commands gcc and cmake. Install" \
            "those versions, or install micromamba (https://mamba.readthedocs.io), with which ./dev gets them from conda-forge"
    ! command -v apt-get >/dev/null || install_missing ca-certificates
    has_gcc || install_gcc
    has_cmake || install_cmake
    hash -r
}
