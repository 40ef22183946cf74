# shellcheck shell=bash disable=SC2154 # ./dev sets root and jobs
# trees.sh - functions that download from Debian's archive, create chroots and run commands in them. Source ./dev first.

# in_tree TREE COMMAND...: runs a command in a chroot with /proc, /dev and name resolution. The mounts are in a private
# mount namespace, so they disappear however the command ends.
in_tree() {
    local tree=$1
    shift
    cp -L /etc/resolv.conf /etc/hosts "$tree/etc/"
    # shellcheck disable=SC2016 # expanded by the inner shell
    as_root unshare --mount --propagation private bash -c '
        tree=$1; shift
        # `ip netns` requires the root folder to be a mount point.
        mount --bind "$tree" "$tree" && mount -t proc proc "$tree/proc" && mount -t sysfs sysfs "$tree/sys" &&
        mount --rbind /dev "$tree/dev" && mount -t tmpfs tmpfs "$tree/run" &&
        exec env -i HOME=/root TERM="${TERM:-dumb}" PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin \
            GN_JOBS='"$jobs GN_DEBIAN_SECURITY_MIRROR=$(printf %q "$(security_mirror)")"' chroot "$tree" "$@"' in_tree "$tree" "$@"
}

# archive_with_label LABEL: prints the address of the first such archive among apt's sources, or nothing.
archive_with_label() {
    # shellcheck disable=SC2016 # expanded by apt-get
    apt-get indextargets --format '$(REPO_URI) $(LABEL)' 'Created-By: Packages' | sed -n "s/ $1\$//p" | sed -n 1p
}

# Prints the Debian mirror that apt uses on this machine.
mirror() {
    local found=${GN_DEBIAN_MIRROR:-$(archive_with_label Debian)}
    [ -n "$found" ] || die "no Debian mirror was found. Run apt-get update, or set GN_DEBIAN_MIRROR"
    echo "$found"
}

# Prints the security archive that apt uses on this machine, or nothing.
security_mirror() { echo "${GN_DEBIAN_SECURITY_MIRROR:-$(archive_with_label Debian-Security)}"; }

# sources_of deb|deb-src SUITE: prints the lines of a sources.list for a suite of Debian and its security updates.
sources_of() {
    local main security
    main=$(mirror) && security=$(security_mirror) || return
    # A chroot of debootstrap has no security archive among its sources.
    printf '%s [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] %s main\n' \
        "$1" "$main $2" "$1" "${security:-${main%/}-security} $2-security"
}

# download_sources STATE SUITE PACKAGE...: downloads source packages, with their security updates, into STATE/downloads.
# apt verifies the signatures, and keeps its lists in STATE, which must be an absolute path.
download_sources() {
    local state=$1
    local apt=(apt-get -q -o "Dir::State::lists=$state/lists" -o "Dir::Cache=$state" -o "Dir::Etc::SourceList=$state/sources.list"
        -o Dir::Etc::SourceParts=- -o "APT::Sandbox::User=$(id -un)" -o Debug::NoLocking=1 -o Acquire::GzipIndexes=true
        -o APT::Default-Release=)
    rm -rf "$state/downloads"
    mkdir -p "$state"/{lists/partial,downloads}
    sources_of deb-src "$2" >"$state/sources.list" || return
    (cd "$state/downloads" && "${apt[@]}" update --error-on=any && "${apt[@]}" source --download-only "${@:3}") >&2
}

# make_tree SUITE TREE: installs a minimal Debian into TREE, unless it is already installed.
make_tree() {
    [ ! -e "$2/etc/gn-tree-ready" ] || return 0
    [ "$(id -u)" = 0 ] || die "creating a Debian chroot requires root. Run the command again with sudo"
    need tree
    say "debootstrap of Debian $1 into $2"
    rm -rf "$2"
    mkdir -p "$2"
    debootstrap --variant=minbase "$1" "$2" "$(mirror)" >"$(log_of "debootstrap-$1")" 2>&1 ||
        die "debootstrap failed: see build/log/debootstrap-$1.log"
    # Behind a proxy that inspects TLS, downloads need the certificates that the administrator added to this machine.
    [ ! -d /usr/local/share/ca-certificates ] || cp -rL /usr/local/share/ca-certificates "$2/usr/local/share/"
    touch "$2/etc/gn-tree-ready"
}

# make_build_tree SUITE TREE: also copies micromamba into TREE, so that ./dev can install GCC and CMake there.
make_build_tree() {
    command -v micromamba >/dev/null || die "a chroot gets GCC and CMake from conda-forge. Install micromamba, and try again"
    make_tree "$1" "$2"
    as_root install "$(command -v micromamba)" "$2/usr/local/bin/"
}

list_source() {
    if git rev-parse HEAD >/dev/null 2>&1; then
        git ls-files -z --cached --others --exclude-standard
    else # The source is not a git checkout.
        find . -path ./build -prune -o -type f -print0 -o -type l -print0
    fi
}

# copy_source FOLDER: copies the working tree, including uncommitted changes.
copy_source() {
    say "copying the source into $1"
    rm -rf "$1"
    mkdir -p "$1"
    list_source | tar -c --null --ignore-failed-read -T - 2>/dev/null | tar -x -C "$1"
}

# shellcheck disable=SC2034 # used by the scripts that source this file
deb13_tree=${GN_DEB13_TREE:-$root/build/deb13}
