#!/usr/bin/env bash
# new-tickets.sh DIR COMMAND... - creates DIR with current tickets for a fleet's space and synced folder. COMMAND runs ghostnet on
# the owner, and $SPACE names a space other than `fleet`. DIR appears only if all tickets have arrived.
set -euo pipefail
[ $# -ge 2 ] || { echo "usage: new-tickets.sh DIR COMMAND..." >&2; exit 2; }
target=${1%/} owner=("${@:2}")
[ ! -e "$target" ] || { echo "cannot create $target, because it exists" >&2; exit 1; }
umask 077
exec </dev/null
draft=$(mktemp -d "$target.XXXXXX")
trap 'rm -rf "$draft"' EXIT

save_tickets() { # save_tickets PREFIX ARGUMENT...
    "${owner[@]}" "${@:2}" -q --owner >"$draft/$1owner.ticket"
    "${owner[@]}" "${@:2}" -q --write >"$draft/$1write.ticket"
    "${owner[@]}" "${@:2}" -q >"$draft/$1read.ticket"
}

save_tickets "" kv space invite "${SPACE:-fleet}"
folder=$("${owner[@]}" config show folder-path --json | jq -r '[.settings[].value] | flatten | first')
[ -z "$folder" ] || save_tickets folder- folder invite "$folder"
mv "$draft" "$target"
