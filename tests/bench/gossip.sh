#!/usr/bin/env bash
# tests/bench/gossip.sh - 50 nodes in one topic, 256-byte messages at 20 a second, then the same with HashiCorp's memberlist.
# topic_rate.py then compares bursts and single messages with NATS, and watchers.py measures a change with 1,000 watchers.
# As root, topic_uplink.py also measures a burst among nodes on DSL.
# ./dev bench gossip [--json] [NODES]
# apt: iproute2 util-linux python3 openssl nats-server golang-go golang-github-hashicorp-memberlist-dev
set -euo pipefail
json=0
nodes=50
for arg in "$@"; do
    case $arg in
    --json) json=1 ;;
    *) nodes=$arg ;;
    esac
done
peer=$GN_BUILD_DIR/peer_memberlist
if [ ! -x "$peer" ] || [ tests/bench/peer_memberlist.go -nt "$peer" ]; then
    GO111MODULE=off GOPATH=/usr/share/gocode go build -o "$peer" tests/bench/peer_memberlist.go
fi
ulimit -n "$(ulimit -Hn)"
out=$(mktemp)
trap 'rm -f "$out"' EXIT
for program in "$GN_BUILD_DIR/bench_gossip" "$peer"; do
    # A network namespace of its own: nothing else counts as traffic, and no port is taken.
    unshare -Urn sh -c 'ip link set lo up && exec "$@"' sh "$program" "$nodes" 20 600 >>"$out"
done
GN_PROGRAM=$GN_BUILD_DIR/ghostnet python3 -B tests/bench/topic_rate.py >>"$out"
GN_PROGRAM=$GN_BUILD_DIR/ghostnet python3 -B tests/bench/watchers.py >>"$out"
if [ "$(id -u)" = 0 ] && [ -c /dev/net/tun ]; then
    GN_PROGRAM=$GN_BUILD_DIR/ghostnet python3 -B tests/bench/topic_uplink.py >>"$out"
else
    echo "The burst on DSL is skipped, because it requires root and /dev/net/tun." >&2
fi
if [ $json = 1 ]; then
    cat "$out"
    exit
fi
python3 - "$out" "$nodes" <<'PY'
import json, sys
rows, units = {}, {}
for row in map(json.loads, open(sys.argv[1])):
    rows.setdefault(row["metric"], {})[row["system"]] = row["value"]
    units[row["metric"]] = row["unit"]
target = {"p50": 5, "delivered": 100, "bytes_per_payload_byte": 2, "dsl_uploaded": 2.5}
quoted = {"p50": 11.1, "p95": 349, "p99": 837, "delivered": 84.4, "bytes_per_payload_byte": 12.9, "packets_per_delivery": 23.4,
          "idle_bytes_per_node": 3767}
print(f"{sys.argv[2]} nodes, 256-byte messages at 20/s; js gossipsub is no part of this run: its figures are from another day")
print(f"{'metric':34} {'unit':8} {'aim':>6} {'ghostnet':>10} {'memberlist':>11} {'gossipsub':>10} {'nats':>10} {'nats, TLS':>10}")
for metric, row in rows.items():
    rival = f"{row['memberlist']:.2f}" if "memberlist" in row else ""
    print(f"{metric:34} {units[metric]:8} {target.get(metric, ''):>6} {row['ghostnet']:10.2f} {rival:>11} {quoted.get(metric, ''):>10} {row.get('nats', ''):>10} {row.get('nats_tls', ''):>10}")
PY
