# shellcheck shell=bash
# ssh.sh - starts the ssh servers host1 and host2. Each has its own home folder, and cannot see the folder of the trial.
# apt: openssh-client openssh-server parallel rsync

mkdir -p /etc/ssh /run/sshd
cat >/etc/passwd <<'USERS'
root:*:0:0::/run/home:/bin/bash
sshd:*:100:65534::/run/sshd:/usr/sbin/nologin
worker:*:4747:65534::/run/home:/bin/bash
USERS
for key in host user; do ssh-keygen -q -t ed25519 -N '' -f "$key"; done
echo "host? $(cat host.pub)" >/etc/ssh/ssh_known_hosts
printf 'User worker\nIdentityFile %s/user\nBatchMode yes\nKexAlgorithms curve25519-sha256\n' "$PWD" >/etc/ssh/ssh_config
printf 'HostKey %s/host\nAuthorizedKeysFile %s/user.pub\nPidFile none\n' "$PWD" "$PWD" >/etc/ssh/sshd_config
for number in 1 2; do
    echo "127.0.1.$number host$number" >>/etc/hosts
    daemon "host$number" unshare --mount sh -ec "mount -t tmpfs tmpfs /run/trial; mount -t tmpfs -o uid=4747 tmpfs /run/home
        exec /usr/sbin/sshd -D -e -o ListenAddress=127.0.1.$number"
    wait_for "host$number" ssh -n "host$number" true
done
