#!/usr/bin/env bash
# quic_sources.sh FOLDER - prepares Debian 13's sources of ngtcp2 and nghttp3 for the CMake option GN_QUIC_SOURCES.
#
# The script needs no root, and does not change the system's apt state. An existing FOLDER is replaced only if its contents
# change. FOLDER.apt keeps apt's lists, so that a later run downloads little. FOLDER receives these entries:
#
#   ngtcp2/, nghttp3/   the sources, with the patches of transport/quic/patches and then those of Debian
#   include/            the public headers of both libraries
#   licenses/           Debian's copyright file of each library
#   versions            one line for each library, with its name, Debian's version and Debian's suite
#   recipe              a checksum of this script and of our patches, with which ./dev recognizes an outdated folder
set -euo pipefail
[ $# = 1 ] || { echo "usage: scripts/quic_sources.sh FOLDER" >&2 && exit 2; }
folder=$(realpath -m "$1")
# shellcheck source=../dev
. "$(dirname "${BASH_SOURCE[0]}")/../dev"
# shellcheck source=trees.sh
. scripts/trees.sh

suite=trixie
# Our patches name line numbers, so they fit only these archives. Debian's revisions are not pinned, because Debian deletes
# a revision when a security update replaces it.
checksums='382c15bf66b630f26021631b25b7eb1feac42c67c1d6826189d61091dfaa4d09  ngtcp2_1.11.0.orig.tar.xz
a9dd28970977e6802a3eaf2cfaeae6d0fae60c8d2c0f2c4ce600036a7998ee9a  nghttp3_1.8.0.orig.tar.xz'

# apply_patch FOLDER FILE: exits with 3 on failure, so that ./dev does not continue with the sources of an earlier download.
apply_patch() { patch -d "$1" -p1 --batch --forward --fuzz=0 --no-backup-if-mismatch --quiet <"$2" || { say "cannot apply $2" && exit 3; }; }

# unpack_library NAME DOWNLOADS FOLDER: the files get the current time, so that a build notices a new revision.
unpack_library() {
    local name=$1 tree=$3/$1 file
    mkdir -p "$tree"
    tar -x -f "$2/$name"_*.orig.tar.xz -C "$tree" --strip-components=1 --no-same-owner --touch
    tar -x -f "$2/$name"_*.debian.tar.* -C "$tree" --no-same-owner --touch
    [ ! -e "transport/quic/patches/$name.patch" ] || apply_patch "$tree" "transport/quic/patches/$name.patch"
    if [ -e "$tree/debian/patches/series" ]; then
        while read -r file _ || [ -n "$file" ]; do
            [[ -z $file || $file = '#'* ]] || apply_patch "$tree" "$tree/debian/patches/$file"
        done <"$tree/debian/patches/series"
    fi
    cp -r "$tree/lib/includes/$name" "$3/include/"
    cp "$tree/debian/copyright" "$3/licenses/$name"
    echo "$name $(sed -n '/^Version: /{s///p;q}' "$2/$name"_*.dsc) $suite" >>"$3/versions"
}

[ ! -e "$folder" ] || [[ -f $folder/recipe && -f $folder/versions ]] || [ -z "$(ls -A "$folder")" ] ||
    die "cannot replace $folder, because this script has not created that folder"
mkdir -p "$folder.apt"
exec 9>"$folder.apt/lock"
flock -w 600 9 || die "another command is still preparing $folder"
downloads=$folder.apt/downloads new=$folder.apt/new
download_sources "$folder.apt" "$suite" ngtcp2 nghttp3 || die "cannot download the sources of ngtcp2 and nghttp3 from Debian's suite $suite"
(cd "$downloads" && sha256sum --check --quiet <<<"$checksums") || die "Debian's archives of ngtcp2 and nghttp3 are not the expected ones"
rm -rf "$new"
mkdir -p "$new"/{include,licenses}
unpack_library ngtcp2 "$downloads" "$new"
unpack_library nghttp3 "$downloads" "$new"
cp "$new"/ngtcp2/crypto/includes/ngtcp2/ngtcp2_crypto{,_gnutls}.h "$new/include/ngtcp2/"
quic_recipe >"$new/recipe"
if ! diff -rq "$folder" "$new" >/dev/null 2>&1; then
    [ ! -e "$folder" ] || mv "$folder" "$downloads/old"
    mv "$new" "$folder"
fi
rm -rf "$new" "$downloads"
cat "$folder/versions"
