#!/usr/bin/env bash
# natlab.sh - a NAT laboratory made of network namespaces: hosts behind real Linux routers, on one machine.
#
#   natlab.sh up TYPE[/TYPE...]   builds it: hosts a, b, c, ... one per TYPE, and public hosts pub1, pub2, ...
#   natlab.sh host NAME ADDRESS   adds a public host
#   natlab.sh exec HOST CMD...    runs CMD in a host or a router (a, ra, ca, pub1, inet, ...)
#   natlab.sh address HOST        the public address under which others see a host
#   natlab.sh part A B            no packet passes between the homes of A and B
#   natlab.sh meet A B            packets pass again, and the routers of both know nothing about the other home
#   natlab.sh retype A TYPE       gives the router of A other NAT rules and makes it forget its mappings
#   natlab.sh rebind A            makes the router of A forget its mappings (a reboot, a timeout)
#   natlab.sh renumber A ADDRESS  gives the router of A another public address, its provider's new lease
#   natlab.sh impair HOST K=V...  delay=MS jitter=MS loss=PERCENT reorder=PERCENT rate=KBIT for what leaves HOST; none ends it
#   natlab.sh show                hosts and their addresses
#   natlab.sh down                ends what runs inside and removes everything
#   natlab.sh wrap CMD...         runs CMD without root, in namespaces of its own that the kernel removes at its end
#
# TYPE         behaviour (RFC 4787: mapping, filtering)
#   none       public address, no filter
#   fw         public address behind a stateful firewall, no NAT
#   fullcone   endpoint-independent, endpoint-independent
#   restricted endpoint-independent, address-dependent
#   portres    endpoint-independent, address- and port-dependent: the usual home router
#   portrand   the same, but the port is not preserved
#   clash      the same, but an unsolicited packet takes the port away
#   adm        a mapping per destination address
#   symmetric  a mapping per destination, random ports
#   symseq     a mapping per destination, ports in sequence
#   cgnat      a portres home behind a symmetric carrier NAT
#   cgneim     a portres home behind a full-cone carrier NAT
#   hairpin    portres, and hosts inside reach each other by the public address
#   noudp      no UDP at all
#   udp443     UDP to the ports 53 and 443 only
#   upnp       portres with UPnP, NAT-PMP and PCP; pcponly without UPnP; upnpcgn behind a carrier NAT
#   same       one more host in the network of the TYPE before it
#
# Environment: NATLAB_ID names a lab, so that several run side by side; NATLAB_PUBS public hosts (4); NATLAB_UDP_TO and
# NATLAB_UDP_STREAM_TO seconds that a mapping lives before and after an answer (30, 120); NATLAB_HOPS width of the
# core in hops (8); NATLAB_DISTINCT=1 gives each home a private network of its own (all have 192.168.1.0/24 otherwise).
# shellcheck disable=SC2317 # it takes the functions for unreachable, because of the exit at the end
set -u

id=${NATLAB_ID:-nl}
dir=${NATLAB_RUN:-/run}/natlab-$id
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)

die() {
    echo "natlab: $*" >&2
    exit 1
}

inside() { # inside HOST CMD...
    local host=$1
    shift
    ip netns exec "$id-$host" "$@"
}

# ---- links and addresses ---------------------------------------------------------------------------------------------

new_host() {
    echo "$1" >>"$dir/hosts" # noted first, so that an interrupted `up` can be taken down
    ip netns add "$id-$1" || die "no namespace for $1"
    ip -n "$id-$1" link set lo up
    # bridge-nf-call-iptables: hairpinned frames vanish in a bridge otherwise
    inside "$1" sysctl -qw net.ipv4.conf.all.rp_filter=0 net.ipv4.conf.default.rp_filter=0 \
        net.ipv6.conf.default.accept_dad=0 net.bridge.bridge-nf-call-iptables=0 2>/dev/null
}

cable() { # cable HOST INTERFACE HOST INTERFACE
    ip -n "$id-$1" link add "$2" type veth peer name "$4" netns "$id-$3" || die "no link between $1 and $3"
    ip -n "$id-$1" link set "$2" up
    ip -n "$id-$3" link set "$4" up
}

give_address() { # give_address HOST INTERFACE ADDRESS/LENGTH
    ip -n "$id-$1" addr add "$3" dev "$2" || die "$1 cannot have $3"
}

make_router() {
    inside "$1" sysctl -qw net.ipv4.ip_forward=1 net.ipv4.conf.all.send_redirects=0 net.ipv4.conf.default.send_redirects=0
    inside "$1" sysctl -qw net.netfilter.nf_conntrack_udp_timeout="${NATLAB_UDP_TO:-30}" \
        net.netfilter.nf_conntrack_udp_timeout_stream="${NATLAB_UDP_STREAM_TO:-120}" 2>/dev/null
}

# Each public address hangs on a link of its own; the core is .254 of the same /24 and every packet takes a hop there.
connect_to_core() { # connect_to_core HOST ADDRESS...
    local host=$1 address
    shift
    cable inet "p-$host" "$host" wan
    give_address inet "p-$host" "${1%.*}.254/24"
    for address in "$@"; do
        give_address "$host" wan "$address/24"
    done
    ip -n "$id-$host" route add default via "${1%.*}.254"
}

make_lan() { # make_lan ROUTER ADDRESS: a switch, so that further hosts can join
    ip -n "$id-$1" link add lan type bridge forward_delay 0 || die "no bridge in $1"
    ip -n "$id-$1" link set lan up
    give_address "$1" lan "$2/24"
}

join_lan() { # join_lan ROUTER HOST ADDRESS GATEWAY
    cable "$1" "l-$2" "$2" eth0
    ip -n "$id-$1" link set "l-$2" master lan
    give_address "$2" eth0 "$3/24"
    ip -n "$id-$2" route add default via "$4"
}

# Global-looking addresses, each in a /16 of its own: nodes count votes and limits by network, and miniupnpd refuses
# documentation addresses.
home_address() { echo "$((50 + $1)).$((101 + $1)).45.10"; }  # of home number 0, 1, ...
public_address() { echo "$((80 + $1)).$((61 + $1)).45.1"; }  # of public host number 1, 2, ...

# ---- what routers do -------------------------------------------------------------------------------------------------

# Prints the end of a jhash expression that selects a port between 20000 and 59999. It uses a map, because
# nftables 1.1 does not accept the hash itself as a port.
hashed_port() {
    echo "mod 8192 seed 0x5eed map { $(seq 0 8191 | awk '{ printf "%s%d : %d", (NR > 1 ? ", " : ""), $1, 20000 + $1 * 7919 % 40000 }') }"
}

# set_rules ROUTER ADDRESS TYPE: the interfaces are named wan and lan.
set_rules() {
    local router=$1 address=$2 type=$3 tables='' before='' after='' ports
    local into='iifname "wan" ct state new,invalid drop' # without it an unsolicited packet takes the port: clash
    local through='ct state established,related accept; iifname "lan" accept; ct status dnat accept'
    local udp='oifname "wan" ip protocol udp' masquerade='oifname "wan" masquerade'
    local cone='map cone { type inet_service : ipv4_addr . inet_service; flags dynamic,timeout; timeout 120s; size 65536; }'
    case $type in
    fw) ;;
    portres | upnp | pcponly) after=$masquerade ;;
    clash) after=$masquerade into='' ;;
    portrand) after="$udp snat to $address : jhash ip saddr . udp sport $(hashed_port); $masquerade" ;;
    adm) after="$udp snat to $address : jhash ip saddr . udp sport . ip daddr $(hashed_port); $masquerade" ;;
    symmetric) after="$masquerade fully-random" ;;
    symseq) # a map, because numgen alone gives ports in the wrong byte order, 256 apart
        ports=$(seq 0 1999 | awk '{ printf "%s%d : %d", (NR > 1 ? ", " : ""), $1, 30000 + $1 }')
        after="$udp snat to $address : numgen inc mod 2000 map { $ports }; $masquerade"
        ;;
    fullcone | restricted)
        tables="$cone
                set talked { type ipv4_addr . inet_service . ipv4_addr; flags dynamic,timeout; timeout 120s; size 65536; }"
        before='iifname "wan" ip protocol udp dnat to udp dport map @cone'
        after="$udp update @cone { udp sport timeout 120s : ip saddr . udp sport }; oifname \"wan\" snat to $address"
        through='ct state established,related accept; iifname "lan" ip protocol udp
                 update @talked { ip saddr . udp sport . ip daddr timeout 120s }; iifname "lan" accept'
        case $type in
        fullcone) through="$through; ip protocol udp ct status dnat accept" ;;
        restricted) through="$through; ip daddr . udp dport . ip saddr @talked accept" ;;
        esac
        ;;
    hairpin)
        tables=$cone
        before="ip daddr $address iifname \"lan\" ip protocol udp dnat to udp dport map @cone"
        after="$udp update @cone { udp sport timeout 120s : ip saddr . udp sport }; $masquerade;
               oifname \"lan\" ct status dnat snat to $address"
        ;;
    noudp) after=$masquerade through="ip protocol udp drop; $through" ;;
    udp443) after=$masquerade through="ip protocol udp udp dport != { 53, 443 } iifname \"lan\" drop; $through" ;;
    *) die "there is no type $type" ;;
    esac
    echo "$type" >"$dir/type-$router"
    inside "$router" nft -f - <<NFT || die "$router takes no rules of the type $type"
table ip lab
delete table ip lab
table ip lab {
  $tables
  chain before { type nat hook prerouting priority dstnat; policy accept; $before; }
  chain after { type nat hook postrouting priority srcnat; policy accept; $after; }
  chain through { type filter hook forward priority filter; policy drop; $through; }
  chain into { type filter hook input priority filter; policy accept; ip protocol icmp accept; $into; }
}
NFT
}

# start_igd ROUTER UPNP: miniupnpd, which also speaks NAT-PMP and PCP. UPNP is yes or no.
start_igd() {
    local router=$1 upnp=$2 place=$dir/$1 daemon pcp=enable_natpmp optional=''
    daemon=$(command -v miniupnpd) || die "the types with port mapping need miniupnpd"
    ! grep -qa enable_pcp_pmp "$daemon" || pcp=enable_pcp_pmp
    ! grep -qa ext_allow_private_ipv4 "$daemon" || optional=ext_allow_private_ipv4=yes
    mkdir -p "$place"
    inside "$router" nft -f - <<'NFT'
table inet miniupnpd {
  chain forward { type filter hook forward priority -25; policy accept; }
  chain prerouting { type nat hook prerouting priority -100; policy accept; }
  chain postrouting { type nat hook postrouting priority 100; policy accept; }
}
NFT
    cat >"$place/miniupnpd.conf" <<CONF
ext_ifname=wan
listening_ip=lan
http_port=0
enable_upnp=$upnp
$pcp=yes
min_lifetime=10
max_lifetime=86400
secure_mode=yes
system_uptime=yes
notify_interval=60
$optional
upnp_table_name=miniupnpd
upnp_nat_table_name=miniupnpd
upnp_forward_chain=forward
upnp_nat_chain=prerouting
upnp_nat_postrouting_chain=postrouting
lease_file=$place/leases
uuid=00000000-0000-4000-8000-00000000000${#router}
allow 1024-65535 0.0.0.0/0 1024-65535
deny 0-65535 0.0.0.0/0 0-65535
CONF
    inside "$router" setsid "$daemon" -d -f "$place/miniupnpd.conf" -P "$place/pid" >"$place/log" 2>&1 </dev/null &
    for _ in $(seq 100); do # it answers from the moment at which it listens for PCP
        ! inside "$router" ss -Hlun 'sport = :5351' | grep -q . || return 0
        sleep 0.02
    done
    die "miniupnpd does not start: $(cat "$place/log")"
}

# The routers between a host and the core, outermost last.
routers_of() {
    local name
    for name in "r$1" "c$1"; do
        ! grep -qx "$name" "$dir/hosts" || echo "$name"
    done
}

forget_all() {
    local router
    for router in $(routers_of "$1"); do
        inside "$router" conntrack -F >/dev/null 2>&1
    done
}

# forget_home HOST ADDRESS: the routers of HOST lose what they know about ADDRESS, and nothing else.
forget_home() {
    local router element
    for router in $(routers_of "$1"); do
        inside "$router" conntrack -D -d "$2" >/dev/null 2>&1
        inside "$router" conntrack -D -s "$2" >/dev/null 2>&1
        inside "$router" nft list set ip lab talked 2>/dev/null | grep -o "[0-9.]* \. [0-9]* \. ${2//./\\.}\b" |
            while read -r element; do
                inside "$router" nft delete element ip lab talked "{ $element }"
            done
    done
}

# ---- commands --------------------------------------------------------------------------------------------------------

# add_home NUMBER HOST TYPE: `last_router` and `last_gateway` are those of the home before.
add_home() {
    local number=$1 host=$2 type=$3 address network=192.168.1 carrier=100.64.$(($1 + 1))
    address=$(home_address "$number")
    [ "${NATLAB_DISTINCT:-0}" != 1 ] || network=192.168.$((number + 1))
    new_host "$host"
    case $type in
    none)
        connect_to_core "$host" "$address"
        echo "$address" >"$dir/address-$host"
        last_router=''
        return
        ;;
    same)
        [ -n "$last_router" ] || die "same needs a type with a router before it"
        join_lan "$last_router" "$host" "${last_gateway%.*}.$((9 * (number + 1)))" "$last_gateway"
        cp "$dir/address-${last_router#r}" "$dir/address-$host"
        return
        ;;
    esac
    new_host "r$host"
    make_router "r$host"
    case $type in
    cgnat | cgneim | upnpcgn)
        new_host "c$host"
        make_router "c$host"
        connect_to_core "c$host" "$address"
        cable "c$host" lan "r$host" wan
        give_address "c$host" lan "$carrier.1/24"
        give_address "r$host" wan "$carrier.2/24"
        ip -n "$id-r$host" route add default via "$carrier.1"
        case $type in
        cgneim) set_rules "c$host" "$address" fullcone ;;
        *) set_rules "c$host" "$address" symmetric ;;
        esac
        set_rules "r$host" "$carrier.2" portres
        ;;
    *)
        connect_to_core "r$host" "$address"
        set_rules "r$host" "$address" "$type"
        ;;
    esac
    last_router=r$host last_gateway=$network.1
    echo "$address" >"$dir/address-$host"
    if [ "$type" = fw ]; then
        last_gateway=46.$((101 + number)).46.1
        ip -n "$id-inet" route add "${last_gateway%.*}.0/24" via "$address"
        echo "${last_gateway%.*}.9" >"$dir/address-$host"
        make_lan "r$host" "$last_gateway"
        join_lan "r$host" "$host" "${last_gateway%.*}.9" "$last_gateway"
    else
        make_lan "r$host" "$last_gateway"
        join_lan "r$host" "$host" "$network.$((9 * (number + 1)))" "$last_gateway"
    fi
    case $type in
    upnp | upnpcgn) start_igd "r$host" yes ;;
    pcponly) start_igd "r$host" no ;;
    esac
}

cmd_up() {
    local topology=${1:?TYPE[/TYPE...]} number=0 type address last_router='' last_gateway='' letters=abcdefghijklmnopqrstuvwxyz
    [ ! -e "$dir" ] || die "the lab $id is up already: natlab.sh down"
    mkdir -p "$dir" || exit 1
    : >"$dir/hosts"
    new_host inet
    make_router inet
    inside inet nft -f - <<NFT || die "the core takes no rules"
table ip core {
  set apart { type ipv4_addr . ipv4_addr; }
  chain hops { type filter hook forward priority 0; ip ttl < ${NATLAB_HOPS:-8} drop; ip saddr . ip daddr @apart drop; }
}
NFT
    for number in $(seq "${NATLAB_PUBS:-4}"); do
        address=$(public_address "$number")
        new_host "pub$number"
        connect_to_core "pub$number" "$address" "${address%.*}.2"
        echo "$address" >"$dir/address-pub$number"
    done
    number=0
    for type in ${topology//\// }; do
        [ "$number" -lt 26 ] || die "26 homes are the most"
        add_home "$number" "${letters:number:1}" "$type"
        number=$((number + 1))
    done
}

cmd_down() {
    local host left round
    [ -e "$dir" ] || return 0
    for round in TERM TERM TERM TERM TERM TERM TERM TERM TERM KILL KILL; do
        left=''
        while read -r host; do
            left+=" $(ip netns pids "$id-$host" 2>/dev/null | tr '\n' ' ')"
        done <"$dir/hosts"
        [ -n "${left// /}" ] || break
        # shellcheck disable=SC2086 # a list of numbers
        kill "-$round" $left 2>/dev/null
        sleep 0.05
    done
    tac "$dir/hosts" | while read -r host; do
        ip netns del "$id-$host" 2>/dev/null
    done
    rm -rf "$dir"
}

cmd_host() {
    new_host "$1"
    connect_to_core "$1" "$2"
    echo "$2" >"$dir/address-$1"
}

cmd_exec() {
    local host=$1
    shift
    exec ip netns exec "$id-$host" "$@"
}

cmd_address() { cat "$dir/address-$1" 2>/dev/null || die "there is no host $1"; }

cmd_part() {
    local a b
    a=$(cmd_address "$1") && b=$(cmd_address "$2") || exit 1
    inside inet nft add element ip core apart "{ $a . $b, $b . $a }"
}

cmd_meet() {
    local a b
    a=$(cmd_address "$1") && b=$(cmd_address "$2") || exit 1
    forget_home "$1" "$b"
    forget_home "$2" "$a"
    inside inet nft delete element ip core apart "{ $a . $b, $b . $a }"
}

cmd_retype() {
    set_rules "r$1" "$(ip -n "$id-r$1" -4 -o addr show wan | awk '{ sub("/.*", "", $4); print $4 }')" "$2"
    forget_all "$1"
}

cmd_rebind() { forget_all "$1"; }

cmd_renumber() {
    local outer address=$2 old
    outer=$(routers_of "$1" | tail -n 1)
    old=$(ip -n "$id-$outer" -4 -o addr show wan | awk '{ print $4 }')
    ip -n "$id-inet" addr add "${address%.*}.254/24" dev "p-$outer" || die "$address cannot be routed"
    give_address "$outer" wan "$address/24"
    ip -n "$id-$outer" route replace default via "${address%.*}.254"
    ip -n "$id-$outer" addr del "$old" dev wan
    set_rules "$outer" "$address" "$(cat "$dir/type-$outer")"
    echo "$address" >"$dir/address-$1"
    forget_all "$1"
}

cmd_impair() {
    local host=$1 device=wan runs=$dir/impair-$1.pid tool=$dir/nfqem
    shift
    ip -n "$id-$host" link show wan >/dev/null 2>&1 || device=eth0
    if [ -e "$runs" ]; then
        kill "$(cat "$runs")" 2>/dev/null
        rm -f "$runs"
    fi
    inside "$host" iptables -t mangle -F POSTROUTING 2>/dev/null
    tc -n "$id-$host" qdisc del dev "$device" root 2>/dev/null
    [ "${1:-none}" != none ] || return 0
    ! netem "$host" "$device" "$@" 2>/dev/null || return 0
    # this kernel has no netem: the same from user space
    if [ ! -x "$tool" ]; then
        cc -O2 -D_GNU_SOURCE -o "$tool" "$here/nfqem.c" -lnetfilter_queue -lnfnetlink || die "impair needs netem, or cc and libnetfilter-queue-dev"
    fi
    # iptables, because nft's own queue statement is missing in some kernels
    inside "$host" iptables -t mangle -A POSTROUTING -o "$device" -j NFQUEUE --queue-num 7 || die "$host cannot queue packets"
    inside "$host" setsid "$tool" 7 "$@" >"$dir/impair-$host.log" 2>&1 </dev/null &
    echo $! >"$runs"
    sleep 0.1
}

netem() {
    local host=$1 device=$2 pair delay=0 jitter=0 loss=0 reorder=0 rate='' options
    shift 2
    for pair in "$@"; do
        case $pair in
        delay=* | jitter=* | loss=* | reorder=* | rate=*) printf -v "${pair%%=*}" %s "${pair#*=}" ;;
        *) die "impair does not know $pair" ;;
        esac
    done
    options=(delay "${delay}ms" "${jitter}ms" loss "$loss%")
    [ "$reorder" = 0 ] || options+=(reorder "$reorder%")
    [ -z "$rate" ] || options+=(rate "${rate}kbit")
    tc -n "$id-$host" qdisc add dev "$device" root netem "${options[@]}" limit 10000
}

cmd_show() {
    local host
    while read -r host; do
        echo "$host: $(ip -n "$id-$host" -4 -br addr | awk '$1 != "lo" { printf "%s %s %s  ", $1, $3, $4 }')"
    done <"$dir/hosts"
}

cmd_wrap() {
    # shellcheck disable=SC2016 # expanded by the inner shell
    exec unshare -Urnmpf --mount-proc bash -c 'mount -t tmpfs tmpfs /run && mkdir -p /run/netns && "$@"; exit $?' wrap "$@"
}

# In a function, so that the whole script is read before anything runs.
main() {
    local command=${1:-}
    case $command in
    up | down | host | exec | address | part | meet | retype | rebind | renumber | impair | show | wrap)
        shift
        "cmd_$command" "$@"
        ;;
    *)
        sed -n '2,/^# shellcheck/{/^# shellcheck/d;s/^# \{0,1\}//;p}' "${BASH_SOURCE[0]}"
        exit 2
        ;;
    esac
}

main "$@"
exit
