#!/usr/bin/env bash
# changelog.sh - lintian accepts the changelog that `./dev package` writes into the Debian packages.
#
# The check uses a package that contains only the changelog, so that nothing has to be compiled.
set -euo pipefail
command -v lintian >/dev/null || { echo "SKIPPED: lintian is not installed"; exit 77; }
# shellcheck source=../../scripts/package.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../scripts/package.sh"
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT

# lint_changelog FILE: fails if lintian has an error or a warning about this changelog.
lint_changelog() {
    mkdir -p "$folder/package/DEBIAN" "$folder/package/usr/share/doc/ghostnet"
    gzip -9n <"$1" >"$folder/package/usr/share/doc/ghostnet/changelog.gz"
    printf 'Package: ghostnet\nVersion: %s\nArchitecture: all\nMaintainer: %s\nDescription: changelog\n' \
        "$(sed -n '1s/.*(\(.*\)).*/\1/p' "$1")" "$(sed -n 's/^Maintainer: //p' debian/control)" >"$folder/package/DEBIAN/control"
    chmod -R u=rwX,go=rX "$folder/package"
    dpkg-deb --root-owner-group --build "$folder/package" "$folder/ghostnet.deb" >/dev/null
    lintian --allow-root --check-part debian/changelog --fail-on error,warning "$folder/ghostnet.deb"
}

sed 's/^\( -- .*>\).*/\1  Thu, 01 Jan 2026 00:00:00 +0000/' debian/changelog >"$folder/equal-dates"
[[ $(lint_changelog "$folder/equal-dates" || true) = *latest-changelog-entry-without-new-date* ]] ||
    die "self-check failed: lintian accepts a changelog whose entries have the same date"

mkdir "$folder/debian"
cp debian/changelog "$folder/debian/"
stamp_changelog "$folder"
lint_changelog "$folder/debian/changelog"
echo "lintian accepts $(head -n 1 "$folder/debian/changelog")"
