# shellcheck shell=bash
# slurm.sh - starts a Slurm controller and two compute nodes with four CPUs each.
# apt: munge slurm-client slurmctld slurmd

mkdir -p /etc/{munge,slurm} /run/munge /var/lib/munge /var/spool/{controller,node1,node2}
# In Debian 12, the installation would create these links.
find /usr/sbin -name "slurm*-wlm" | while read -r file; do ln -sf "$file" "${file%-wlm}"; done
mungekey --create --force
daemon munged munged --foreground --force
cat >/etc/slurm/slurm.conf <<'CONF'
ClusterName=trial
SlurmctldHost=head
StateSaveLocation=/var/spool/controller
SlurmdSpoolDir=/var/spool/%n
SlurmdPidFile=/run/%n.pid
SlurmdParameters=config_overrides
ProctrackType=proctrack/pgid
SelectType=select/cons_tres
SelectTypeParameters=CR_CPU
MailProg=/usr/bin/true
NodeName=node[1-2] NodeHostname=head Port=[6821-6822] CPUs=4
PartitionName=main Nodes=ALL Default=YES
CONF
wait_for munged munge --no-input
daemon slurmctld slurmctld -D
for node in node1 node2; do daemon "$node" slurmd -D -N "$node"; done
are_nodes_idle() { [ "$(sinfo --noheader --states=idle --format=%D)" = 2 ]; }
wait_for "the compute nodes" are_nodes_idle
