# shellcheck shell=bash
# release-systemd.sh - runs docs/recipes/distribute-a-release.md on a build machine and three servers, as an ordinary user.
# The build machine's root user also follows the releases, through the system service.

recipe=/run/source/docs/recipes/distribute-a-release.md servers=(host2 host3 host4)

# block LANGUAGE N: prints the recipe's Nth code block of that language, without prompts.
block() { awk -v start="\`\`\`$1" -v n="$2" '/^```/ { on = $0 == start && ++seen == n; next } on' $recipe | sed -E 's/^\w+\$ //'; }
# on HOST COMMANDS: runs shell commands as alice, in her home folder.
on() {
    ssh "$1" "cd /data && setpriv --reuid 1000 --regid 1000 --clear-groups env -i HOME=/data XDG_RUNTIME_DIR=/run/user/1000 PATH=$PATH" \
        bash -eo pipefail -c "$(printf %q "${*:2}")"
}
passed() { echo "ok      $*"; }
journal() { ssh "$1" journalctl --output cat _SYSTEMD_USER_UNIT=follow-app.service; }
has_logged() { [ "$(journal "$1" | grep -c "$2")" -ge "${3:-1}" ]; }
has_started() { [ "$(on "$1" cat started | xargs)" = "$2" ]; }
# uploaded HOST...: prints the bytes of files that alice's nodes have sent since their start.
uploaded() {
    for host in "$@"; do on "$host" curl -sf --unix-socket .local/share/ghostnet/api.sock http://localhost/metrics; done |
        awk '/^ghostnet_file_bytes_total.*(sent|out)/ { sum += $2 } END { print sum + 0 }'
}
publish() { on host1 "echo $1 >dist/version"$'\n'"$(block console 3)"; }

# expect_starts VERSION...: waits until each server has started exactly these versions.
expect_starts() {
    for host in "${servers[@]}"; do wait_for "the versions $* on $host" has_started "$host" "$*"; done
}

expect_copies() {
    for host in "${servers[@]}"; do diff -r /var/lib/machines/{host1/data/dist,"$host"/data/app/current/} || fail "$host differs"; done
}

for i in 1 2 3 4; do echo "10.1.1.$i host$i"; done >>/etc/hosts
for i in 1 2 3 4; do
    boot $i
    cp -a /etc/alternatives /var/lib/machines/host$i/etc # Debian finds awk there.
    printf 'account required pam_permit.so\nsession required pam_systemd.so\n' |
        install -D -m 644 /dev/stdin /var/lib/machines/host$i/etc/pam.d/systemd-user
    ssh host$i 'systemd-sysusers --inline "u alice 1000 - /data /bin/sh" && chown alice /data && systemctl mask -q --now polkit &&
        systemctl start dbus systemd-logind && loginctl enable-linger 1000 && systemctl start user@1000'
done
on host1 ghostnet autostart on
on host1 "$(block console 1)"
for host in "${servers[@]}"; do
    on host1 cat ticket | on "$host" 'cat >ticket'
    block ini 1 | on "$host" 'install -D -m 644 <(cat) .config/systemd/user/follow-app.service'
    on "$host" 'cat >.config/systemd/user/app.service' <<'UNIT'
[Unit]
StartLimitIntervalSec=0
[Service]
WorkingDirectory=%h/app/current
ExecStartPre=sh -c 'test ! -e %h/broken && cat version >>%h/started'
ExecStart=sleep infinity
UNIT
    on "$host" "$(block console 2)"
done
on host1 cat ticket | ssh host1 ghostnet kv space join -

# The limit resembles a real uplink, on which the servers have time to find each other.
on host1 'mkdir dist && head -c 12M /dev/urandom | base64 >dist/table && ghostnet limits up=2MB'
publish 1
expect_starts 1
expect_copies
sent=$(uploaded host1) passed_on=$(uploaded "${servers[@]}")
[ "$passed_on" -gt 12000000 ] || fail "the servers have passed on only $passed_on bytes, and the build machine has sent $sent"
passed "the first version: the build machine has sent $sent bytes, and the servers $passed_on"

# Every block of 16 KiB changes, so only a patch can make the update small.
on host1 'sed -i "1~100s/^./!/" dist/table'
publish 2
expect_starts 1 2
expect_copies
sent=$(($(uploaded host1) - sent))
[ "$sent" -lt 500000 ] || fail "the update has used no patch: the build machine has sent $sent bytes"
passed "an update: the build machine has sent $sent bytes. $(journal host2 | grep switched | tail -n 1)"

on host1 ghostnet limits up=0
ssh host1 "systemd-run --unit follow-root ghostnet follow releases/latest /srv/app --data-dir /var/lib/ghostnet"
wait_for "the system service's first version" ssh host1 grep 2 /srv/app/current/version
dead=$(on host1 'mkdir lost && echo lost >lost/version && ghostnet share lost')
on host1 "ghostnet files --unshare ${dead:6:52} && ghostnet kv put releases/latest '$dead'"
searches() { ssh host1 curl -sf --unix-socket /var/lib/ghostnet/api.sock http://localhost/v1/transfers | jq -e --arg root "${dead:6:52}" \
    --argjson count "$1" '[.transfers[] | select(.root == $root and .state != "cancelled")] | length == $count'; }
wait_for "the system service's search" searches 1
for host in "${servers[@]}"; do wait_for "a notice on $host" has_logged "$host" lost; done
expect_copies
publish 3
expect_starts 1 2 3
expect_copies
wait_for "the system service's third version" ssh host1 grep 3 /srv/app/current/version
searches 0 >/dev/null || fail "the system service is still searching for the dead link"
passed "a dead link is reported, and delays no later version"

for host in "${servers[@]}"; do on "$host" touch broken; done
publish 4
for host in "${servers[@]}"; do
    wait_for "two failures on $host" has_logged "$host" "the command has failed" 2
    [ "$(on "$host" 'ls -d app/*/version | wc -l')" = 4 ] || fail "$host has deleted a version before the command's success"
    on "$host" rm broken
done
expect_starts 1 2 3 4
passed "a failing command is repeated"

# The program writes a database into version 4. The versions 5 and 6 are bad, and each is rolled back.
for host in "${servers[@]}"; do on "$host" 'echo orders >app/current/db.sqlite3'; done
publish 5
expect_starts 1 2 3 4 5
on host1 "$(block console 4)"
expect_starts 1 2 3 4 5 4
passed "a rollback. $(journal host2 | grep switched | tail -n 1)"

for host in "${servers[@]}"; do on "$host" touch broken; done
publish 6
for host in "${servers[@]}"; do wait_for "the switch to version 6 on $host" on "$host" grep 6 app/current/version; done
on host1 "$(block console 4)"
for host in "${servers[@]}"; do
    wait_for "the second rollback on $host" on "$host" grep orders app/current/db.sqlite3
    on "$host" rm broken
done
expect_starts 1 2 3 4 5 4 4
passed "a second rollback skips both bad versions, and keeps the program's database"

on host2 'echo a long passphrase >passphrase && ghostnet backup nightly --passphrase-file passphrase'
publish 7
expect_starts 1 2 3 4 5 4 4 7
for host in host1 "${servers[@]}"; do on "$host" systemctl --user stop ghostnet; done
ssh host1 systemctl stop follow-root ghostnet
on host2 'rm -r .local/share/ghostnet && ghostnet restore nightly --passphrase-file passphrase --data-dir .local/share/ghostnet'
on host2 systemctl --user start ghostnet
wait_for "the warning of the restored server" has_logged host2 "as after a restore"
expect_copies
for host in host1 host3 host4; do on "$host" systemctl --user start ghostnet; done
passed "a restored server that is alone keeps its version"

ssh host2 systemctl stop user@1000
publish 8
ssh host2 systemctl start user@1000
expect_starts 1 2 3 4 5 4 4 7 8
publish 9
expect_starts 1 2 3 4 5 4 4 7 8 9
expect_copies
for host in "${servers[@]}"; do
    wait_for "the removal of the old versions on $host" on "$host" 'ls -d app/*/version | wc -l | grep -x 3'
    [ "$(on "$host" 'find app/saved -type f -exec cat {} +')" = orders ] || fail "$host has not saved exactly the database"
done
on host1 "$(block console 5)"
[ "$(on host1 ghostnet files --json | wc -l)" = 5 ] || fail "the build machine does not keep five versions"
passed "a restarted server catches up, every database is saved, and the build machine keeps five versions"
journal host2 >/var/log/follow.log
