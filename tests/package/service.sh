#!/usr/bin/env bash
# service.sh - run by boot.sh in a system with the package installed: what systemd and the node do for each other.
set -euo pipefail
folder=/var/lib/ghostnet
settings=/etc/ghostnet/config.ini

step() { printf '== %s\n' "$*"; }
fail() { printf 'FAIL %s\n' "$*"; systemctl status --no-pager ghostnet || :; journalctl -q --no-pager -n 30 || :; exit 1; }
show() { systemctl show --property "$1" --value ghostnet; }
as() { local user=$1 && shift && runuser -u "$user" -- "$@"; }
is() { [ "$(show "$1")" = "$2" ] || fail "$1 is $(show "$1"), not $2"; }
has() { local all && all=$(cat) && [[ $all == *"$1"* ]]; } # reads all of it: grep -q would end the pipe, and with it the writer
soon() { # COMMAND...: true within 20 s
    for _ in $(seq 200); do ! "$@" || return 0; sleep 0.1; done
    fail "never came true: $*"
}
override() { # LINE...: settings of the unit for the next start
    mkdir -p /run/systemd/system/ghostnet.service.d
    printf '%s\n' "$@" >/run/systemd/system/ghostnet.service.d/test.conf
    systemctl daemon-reload
}
refuses() { # EXIT-CODE TEXT: the service fails at once, with this in its journal, and is not tried again
    ! systemctl start ghostnet 2>/dev/null || fail "it starts"
    is ActiveState failed
    is ExecMainStatus "$1"
    is NRestarts 0
    journalctl -q --sync
    journalctl -q --no-pager -u ghostnet -n 10 | has "$2" || fail "its journal does not say $2"
}

step "it runs after the start of the machine, and is up when the node is ready"
is ActiveState active
is Type notify
is User ghostnet
pid=$(show MainPID)
id=$(ghostnet id --data-dir $folder | head -n 1)
journalctl -q --sync
journalctl -q --no-pager -u ghostnet | has "ready id=${id%@*} " || fail "the journal has no ready line"

step "members of the group use the node and read none of its files; others cannot"
useradd -m -G ghostnet member
useradd -m stranger
key=$(as member ghostnet put hello --data-dir $folder)
[ "$(as member ghostnet get "$key" --data-dir $folder)" = hello ] || fail "a member does not get the value"
! as stranger ghostnet status --data-dir $folder 2>/dev/null || fail "stranger is let in"
for file in identity.key api.token store/data.mdb; do
    [ -s $folder/$file ] || fail "there is no $file"
    ! as member cat $folder/$file >/dev/null 2>&1 || fail "a member reads $file"
done

step "a member shares and fetches her own folder without naming the service, and owns the result"
as member sh -ec 'cd; chmod 700 .; mkdir -p Photos/2026 Downloads; head -c 3000000 /dev/urandom >Photos/2026/one; echo two >Photos/two'
link=$(as member ghostnet share ~member/Photos)
! as member ghostnet folder add ~member/Photos 2>/tmp/refused || fail "the service accepts a folder that it cannot write"
has "systemctl --user" </tmp/refused || fail "the error does not recommend the user unit"
as stranger ghostnet run -q >/dev/null & # The service has the default port, so this node takes the next one.
soon as stranger ghostnet -q id >/dev/null 2>&1
as stranger ghostnet id | has :4748 || fail "the user's node does not use the next port"
as stranger ghostnet fetch "$link" ~stranger/Photos
diff -r ~member/Photos ~stranger/Photos || fail "the other node fetched different files"
as stranger sh -c 'echo three >~/Photos/three'
link=$(as stranger ghostnet share ~stranger/Photos)
for target in ~member/Downloads /tmp; do
    as member ghostnet fetch "$link" $target
    diff -r ~stranger/Photos $target/Photos || fail "the member fetched different files into $target"
    [ -z "$(find $target/Photos ! -user member)" ] || fail "the member does not own the files in $target"
done
as stranger ghostnet stop -q
wait
systemd-analyze security --no-pager --threshold=20 ghostnet.service | tail -n 1

step "reload puts new settings into force, and says when they are wrong"
cp $settings /tmp/settings
printf '[limits]\nup = 123kB\n' >>$settings
systemctl reload ghostnet
as member ghostnet config show --data-dir $folder | has 123kB || fail "the limit is not in force"
echo 'down = much' >>$settings
! systemctl reload ghostnet 2>/dev/null || fail "wrong settings are taken"
is ActiveState active
is MainPID "$pid"

step "a member saves a limit, which overrides the settings until root deletes it"
sed -i '/^down = much$/d' $settings
as member ghostnet limits --save up=456kB >/dev/null
has "up = 456kB" <$folder/limits.ini || fail "the limit is not in limits.ini"
systemctl restart ghostnet
as member ghostnet config show | has "up = 456kB" || fail "the saved limit is lost after a restart"
rm $folder/limits.ini
systemctl reload ghostnet
as member ghostnet config show | has "up = 123kB" || fail "the limit in the settings does not apply again"
echo 'down = much' >>$settings

step "wrong settings end the service, until somebody mends them"
systemctl stop ghostnet
refuses 2 "much"
cp /tmp/settings $settings
systemctl start ghostnet

step "the watchdog leaves a node alone that works, and starts one again that hangs"
override '[Service]' WatchdogSec=1 RestartSec=100ms
systemctl restart ghostnet
pid=$(show MainPID)
for _ in 1 2 3 4; do # each half a second
    fed=$(show WatchdogTimestampMonotonic)
    fed_again() { [ "$(show WatchdogTimestampMonotonic)" != "$fed" ]; }
    soon fed_again
done
is MainPID "$pid"
kill -STOP "$pid"
runs_again() { [ "$(show NRestarts)" = 1 ] && [ "$(show ActiveState)" = active ]; }
soon runs_again
[ "$(ghostnet id --data-dir $folder | head -n 1 | cut -d@ -f1)" = "${id%@*}" ] || fail "it is another node"
[ "$(as member ghostnet get "$key" --data-dir $folder)" = hello ] || fail "the value is lost"

step "what may pass is tried again, but not for ever"
systemctl stop ghostnet
port=$(sed -n 's/.*@.*:\([0-9]*\)$/\1/p' <<<"$id")
as stranger ghostnet run -q --listen "0.0.0.0:${port:-4747}" >/dev/null &
soon as stranger ghostnet -q id >/dev/null 2>&1
[ "$(show StartLimitBurst)" -gt 10 ] || fail "it gives up too soon"
override '[Unit]' StartLimitBurst=4 '[Service]' RestartSec=100ms
systemctl reset-failed ghostnet
! systemctl start ghostnet 2>/dev/null || fail "two nodes have one port"
gave_up() { [ "$(show ActiveState)" = failed ]; }
soon gave_up
is ExecMainStatus 1
is NRestarts 4
as stranger ghostnet stop -q
wait
systemctl reset-failed ghostnet
systemctl start ghostnet

step "a node that has moved to another machine is not started again here"
echo "a long passphrase" >/tmp/passphrase
ghostnet backup /tmp/node.backup --move --passphrase-file /tmp/passphrase --data-dir $folder
ended() { [ "$(show ActiveState)" = inactive ]; }
soon ended
refuses 6 "has moved to another machine"
rm $folder/moved

step "a user's own node starts beside the service"
systemctl reset-failed ghostnet
systemctl start ghostnet
loginctl enable-linger member
manager=/run/user/$(id -u member)
soon test -S "$manager/systemd/private"
as member env XDG_RUNTIME_DIR="$manager" systemctl --user start ghostnet
as member ghostnet status | has "data folder  $(getent passwd member | cut -d: -f6)/.local/share/ghostnet" || fail "the own node has another folder"
