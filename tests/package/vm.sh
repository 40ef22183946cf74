#!/usr/bin/env bash
# vm.sh TREE SCRIPT - like boot.sh, but in an emulated machine without a network. Its systemd has control over memory and
# tasks, which this machine may keep from a part of its own. The tree, unpacked into memory, stays as it is.
#
# Wants a kernel in TREE/boot, cpio and qemu-system-x86_64. Takes a minute: it does without KVM, which few test machines have.
set -euo pipefail
tree=$(realpath "$1")
[ -e "$tree/etc/gn-tree-ready" ] || { echo "vm.sh: $tree is no tree for tests" >&2; exit 1; }
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

units=$work/units/etc/systemd/system
mkdir -p "$units/multi-user.target.wants"
ln -s ../vm-test.service "$units/multi-user.target.wants/"
cat >"$units/vm-test.service" <<UNIT
[Unit]
After=multi-user.target
[Service]
Type=oneshot
ExecStart=$2
ExecStopPost=-sh -c '[ \$SERVICE_RESULT = success ] && [ \$EXIT_STATUS = 0 ] || journalctl -q --no-pager -n 40'
ExecStopPost=sh -c 'echo ended with \$EXIT_STATUS; systemctl poweroff --force --force'
StandardOutput=file:/dev/ttyS0
StandardError=inherit
UNIT
pack() { (cd "$1" && find . \( -path ./var/cache -o -path ./var/lib/apt -o -path ./usr/share/doc -o -path ./packages/\*.deb \) -prune -o \
    -print0 | cpio --quiet --null --create --format newc); }
{ pack "$tree" && pack "$work/units"; } >"$work/disk"
timeout --kill-after 10 600 qemu-system-x86_64 -accel tcg,thread=multi -cpu max -smp 2 -m 4G -nic none -display none -monitor none \
    -serial stdio -no-reboot -kernel "$tree"/boot/vmlinuz* -initrd "$work/disk" \
    -append "console=ttyS0 rdinit=/lib/systemd/systemd panic=-1 quiet systemd.show_status=0 systemd.getty_auto=no" </dev/null | tr -d '\r' | tee "$work/said"
grep -qx 'ended with 0' "$work/said"
