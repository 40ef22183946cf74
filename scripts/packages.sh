# shellcheck shell=bash disable=SC2154 # ./dev sets root
# packages.sh - functions that install the packages and tools for the commands of ./dev, which sources this file.

debian_version() { . /etc/os-release && echo "${VERSION_ID:-0}"; }

# packages_for LIST: prints the Debian packages of a list. Only this function knows how Debian 12 and 13 differ.
packages_for() {
    case $1 in
    minimal)
        echo gcc libc6-dev cmake ninja-build pkg-config python3 \
            libsodium-dev nettle-dev libgnutls28-dev libuv1-dev liburing-dev zlib1g-dev libbrotli-dev libzstd-dev libpsl-dev
        ;;
    build) # gcc needs make to run link-time optimisation on several cores.
        packages_for minimal
        echo make git liblmdb-dev libngtcp2-dev libngtcp2-crypto-gnutls-dev \
            libjansson-dev libnghttp2-dev libnghttp3-dev libqrencode-dev libminiupnpc-dev libnatpmp-dev libcmocka-dev
        case $(debian_version) in
        12) echo libmsgpack-dev ;;
        *) echo libmsgpack-c-dev ;;
        esac
        ;;
    clang) echo clang libclang-rt-dev lld llvm ;;
    test) echo binutils ccache curl e2fsprogs exfat-fuse exfatprogs g++ jq libfaketime procps iproute2 groff-base nghttp2-client ngtcp2-client openssl python3-h2 python3-httpx python3-jsonschema python3-libtorrent python3-redis python3-websockets redis-tools ;;
    languages) echo default-jdk-headless golang-go nodejs python3-django-redis ;;
    web) echo chromium npm ;;
    nat) echo conntrack gcc iproute2 iptables libc6-dev libnetfilter-queue-dev nftables miniupnpc natpmpc procps python3 python3-libtorrent util-linux ;;
    lint) # The rules are written for clang 14. The lint tests are skipped with other versions.
        echo abigail-tools binutils g++ libsqlite3-dev lintian mypy patch pyflakes3 shellcheck
        [ "$(uname -m)" != x86_64 ] || echo libc6-dev-i386
        case $(debian_version) in 12) echo clang-format clang-tidy ;; esac
        ;;
    promtool) if [ "$(debian_version)" = 12 ]; then echo prometheus; else echo promtool; fi ;;
    docs) echo mkdocs mkdocs-material python3-pygments python3-pymdownx ;;
    coverage) echo gcovr ;;
    valgrind) echo valgrind ;;
    package) echo build-essential ca-certificates debhelper dh-python dpkg-dev fakeroot lintian ;;
    tarball) echo binutils gzip patchelf tar ;;
    mixed) echo libinih-dev ;; # 073f41e reads its settings with inih
    tree) echo debootstrap debian-archive-keyring util-linux tar ;;
    *) die "no package list named $1" ;;
    esac
}

# The libraries as pkg-config names them. tests/lint/versions.py compares this list with cmake/GnThird.cmake.
minimum_versions='libsodium>=1.0.18 lmdb>=0.9.24 nettle>=3.8 gnutls>=3.7.9 libngtcp2>=0.12.1 libngtcp2_crypto_gnutls>=0.12.1
    libuv>=1.44 liburing>=2.3 jansson>=2.14 libnghttp2>=1.52 libnghttp3>=0.8 zlib>=1.2.13 libbrotlidec>=1.0.9 libbrotlienc>=1.0.9
    libzstd>=1.5.4 libpsl>=0.21 libqrencode>=4.1 miniupnpc>=2.2.4 msgpack-c>=4.0'

# Lists the requirements of the build on a system without apt, and marks the libraries that pkg-config does not find.
list_requirements() {
    local entry name version state
    say "apt-get was not found, so nothing is installed. The build needs gcc, CMake 3.25, Ninja, pkg-config, Python 3," \
        "and the development files of libnatpmp, of cmocka and of these libraries:"
    for entry in $minimum_versions; do
        name=${entry%>=*} version=${entry#*>=} state="  (not found)"
        if pkg-config --exists "$name >= $version" || pkg-config --exists "${name%-c} >= $version"; then
            state= # Before version 6, msgpack-c was named msgpack.
        fi 2>/dev/null
        printf '   %-24s %s or later%s\n' "$name" "$version" "$state" >&2
    done
}

as_root() {
    if [ "$(id -u)" = 0 ]; then
        "$@"
    elif command -v sudo >/dev/null; then
        sudo "$@"
    else
        die "sudo is not installed. Run this command as root: $*"
    fi
}

# need LIST...: installs the packages of these lists that are missing.
need() {
    local list packages=
    for list in "$@"; do
        if [ "$list" = build ] && ! command -v apt-get >/dev/null; then
            [ -n "${requirements_listed:-}" ] || list_requirements
            requirements_listed=yes
            continue
        fi
        packages+=" $(packages_for "$list")"
    done
    # shellcheck disable=SC2086 # each package is one word
    [ -z "$packages" ] || install_missing $packages
}

# `apt-get update` has no option to wait for its lock, which a new machine's automatic updates often hold.
update_package_lists() {
    local output deadline=$((SECONDS + 600))
    until output=$(as_root apt-get update 2>&1); do
        if [[ $output != *"Could not get lock"* ]] || [ $SECONDS -ge $deadline ]; then
            echo "$output"
            return 1
        fi
        sleep 2
    done
}

install_missing() {
    local package missing=()
    if ! command -v apt-get >/dev/null; then
        say "apt-get was not found. Install the equivalents of these Debian packages yourself: $*"
        return
    fi
    for package in "$@"; do
        case $package in # The Node.js project's package contains both, and conflicts with Debian's.
        nodejs | npm) ! command -v "${package%js}" >/dev/null || continue ;;
        esac
        if [ "$(dpkg-query -W -f='${db:Status-Status}' "$package" 2>/dev/null || true)" != installed ]; then
            missing+=("$package")
        fi
    done
    [ ${#missing[@]} -gt 0 ] || return 0
    local advice="Run this command as root, then try again: apt-get install --no-install-recommends ${missing[*]}"
    if [ "$(id -u)" != 0 ]; then
        command -v sudo >/dev/null || die "packages are missing, and sudo is not installed. $advice"
        sudo true || die "packages are missing, and sudo was refused. $advice"
    fi
    say "installing: ${missing[*]}"
    if ! { update_package_lists && as_root env DEBIAN_FRONTEND=noninteractive apt-get install -y \
        -o DPkg::Lock::Timeout=600 --no-install-recommends "${missing[@]}"; } >"$(log_of apt)" 2>&1 </dev/null; then
        tail -n 20 build/log/apt.log >&2
        die "apt-get could not install ${missing[*]}: see build/log/apt.log"
    fi
}

# Tools for tests that are not installed: their packages would start a server, or they come from npm. Without them those
# tests say SKIPPED and why.
need_servers() {
    unpack_tool "$(packages_for promtool)" usr/bin/promtool
    unpack_tool nginx usr/sbin/nginx
    unpack_tool tinyproxy-bin usr/bin/tinyproxy
}

need_tools() {
    need web
    need_servers
    unpack_tool miniupnpd-nftables usr/sbin/miniupnpd
    unpack_tool coturn usr/bin/turnserver usr/bin/turnutils_{natdiscovery,stunclient,uclient}
    unpack_tool avahi-daemon usr/sbin/avahi-daemon
    unpack_tool avahi-utils usr/bin/avahi-browse
    unpack_tool dbus-daemon usr/bin/dbus-daemon
    unpack_tool openssh-server usr/sbin/sshd
    # shellcheck disable=SC2046 # one word per package is meant
    install_missing $(libraries_of coturn) $(libraries_of avahi-daemon) $(libraries_of avahi-utils) \
        openssh-client $(libraries_of openssh-server)
    if [ ! -d build/tools/node_modules/playwright-core ] || [ ! -d build/tools/node_modules/axe-core ]; then
        say "installing playwright-core and axe-core into build/tools"
        # Later versions of playwright-core refuse Node.js 18, which Debian 12 has.
        npm install --prefix build/tools --no-save --no-audit --no-fund playwright-core@1.61.1 axe-core@4.14.1 \
            >"$(log_of npm)" 2>&1 || say "cannot install playwright-core and axe-core: see build/log/npm.log"
    fi
    need_npm bittorrent-dht bittorrent-dht@11.0.12
    need_npm redis-clients ioredis@5.6.1 connect-redis@8.1.0 express@4.21.2 express-session@1.18.1
    need_javascript
}

# Installs the tools that build bindings/javascript. The package requires Node.js 20, but Debian 12 has version 18.
need_javascript() {
    local folder=build/tools/javascript
    if [ ! -x build/tools/node/bin/node ] && [[ $(node --version) = v1?.* ]]; then
        say "installing Node.js 20 from conda-forge into build/tools"
        micromamba create -y -p "$root/build/tools/node" --override-channels -c conda-forge nodejs=20 >"$(log_of node)" 2>&1 ||
            say "cannot install Node.js 20: see build/log/node.log. Install Node.js 20 or micromamba yourself"
    fi
    if [ ! -d $folder/node_modules/typescript ] || ! cmp -s {bindings/javascript,$folder}/package-lock.json; then
        say "installing TypeScript and ESLint into build/tools"
        mkdir -p $folder
        cp bindings/javascript/package{,-lock}.json $folder
        npm ci --prefix $folder --no-audit --no-fund --ignore-scripts >"$(log_of npm)" 2>&1 ||
            say "cannot install TypeScript and ESLint: see build/log/npm.log"
    fi
}

# need_npm FOLDER PACKAGE@VERSION...: each set needs a folder of its own, because npm removes the packages that a command does not name.
need_npm() {
    [ ! -d "build/tools/$1/node_modules/${2%@*}" ] || return 0
    say "installing ${*:2} into build/tools"
    npm install --prefix "build/tools/$1" --no-save --no-audit --no-fund --ignore-scripts "${@:2}" \
        >"$(log_of npm)" 2>&1 || say "cannot install ${*:2}: see build/log/npm.log"
}

# Debian has no package of helm.
need_helm() {
    [ ! -x build/tools/helm/bin/helm ] && ! command -v helm >/dev/null || return 0
    say "installing helm from conda-forge into build/tools"
    micromamba create -y -p "$root/build/tools/helm" --override-channels -c conda-forge kubernetes-helm >"$(log_of helm)" 2>&1 ||
        say "cannot install helm: see build/log/helm.log. Install helm or micromamba yourself"
}

# unpack_tool PACKAGE FILE...: programs of a package into build/tools.
unpack_tool() {
    local package=$1 file missing=()
    shift
    for file in "$@"; do
        [ -x "build/tools/$file" ] || missing+=("./$file")
    done
    [ ${#missing[@]} -gt 0 ] && command -v dpkg-deb >/dev/null || return 0
    say "unpacking ${missing[*]##*/} into build/tools"
    mkdir -p build/tools/download
    (cd build/tools/download && { apt-get download "$package" || { as_root apt-get update && \
        apt-get download "$package"; }; } && dpkg-deb --fsys-tarfile "$package"_*.deb |
        tar -x -C .. "${missing[@]}") >"$(log_of "$package")" 2>&1 || say "no ${missing[*]##*/}: see build/log/$package.log"
    rm -rf build/tools/download
}

# The libraries that a package depends on.
libraries_of() {
    apt-cache depends --important "$1" | sed -n 's/^ [ |]Depends: \(lib[^ ]*\)$/\1/p'
}
