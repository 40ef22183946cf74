# shellcheck shell=bash
# autostart-systemd.sh - runs `ghostnet autostart` as an ordinary user. A start of the user's service manager stands for a login.

# shellcheck disable=SC2029 # The command is meant to expand here.
alice() { ssh host1 "cd /data && setpriv --reuid 1000 --regid 1000 --clear-groups env -i HOME=/data XDG_RUNTIME_DIR=/run/user/1000 PATH=$PATH $*"; }
log_in() { ssh host1 systemctl restart user@1000; }
# says TEXT ARGUMENT...: checks the output of ghostnet, which is followed by its exit code.
says() {
    local said
    said=$(alice "ghostnet ${*:2} 2>&1; echo exit \$?")
    # shellcheck disable=SC2053 # TEXT is a pattern.
    [[ $said = *$1* ]] || fail "ghostnet ${*:2}: expected '$1', got: $said"
    echo "ok      ${*:2}: $1"
}

echo "10.1.1.1 host1" >>/etc/hosts
boot 1
printf 'account required pam_permit.so\nsession required pam_systemd.so\n' |
    install -D -m 644 /dev/stdin /var/lib/machines/host1/etc/pam.d/systemd-user
ssh host1 'systemd-sysusers --inline "u alice 1000 - /data /bin/sh" && chown alice /data && systemctl start dbus systemd-logind'
ssh host1 systemctl mask --now polkit
says 'needs systemd*exit 1' autostart on
log_in
says 'off; *exit 0' autostart status
says 'on, at login; the service is running*exit 0' autostart on
says 'on, at login; the service is running*exit 0' autostart on
says 'another data folder*exit 6' autostart off --data-dir other
alice systemctl --user reload ghostnet
log_in
says '/data/.local/share/ghostnet*exit 0' status
says 'off; the service is not running*exit 0' autostart off
log_in
says 'exit 4' status

alice 'setsid -f ghostnet run --data-dir "my node" >/dev/null 2>&1'
wait_for "the node" alice 'ghostnet status --data-dir "my node"'
says 'already running*the service is not running*exit 0' autostart on --data-dir "'my node'"
says stopped stop --data-dir "'my node'"

# Without polkit, only root may enable lingering.
says 'sudo loginctl enable-linger 1000*exit 6' autostart on --boot --data-dir "'my node'"
ssh host1 loginctl enable-linger 1000
says 'on, at boot; the service is running*exit 0' autostart on --boot --data-dir "'my node'"
ssh host1 'systemctl stop systemd-logind user@1000 && rm -r /run/systemd/users && systemctl start systemd-logind'
wait_for "the start without a login" alice 'ghostnet status --data-dir "my node"'
says 'off; *exit 0' autostart off --data-dir "'my node'"

alice 'echo nonsense >.local/share/ghostnet/config.ini'
says 'has not started*exit 1' autostart on
