#include "node/traversal/os_multicast.h"

#include <ifaddrs.h>
#include <netinet/in.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/addr_zone.h"
#include "transport/mdns/mdns.h"
#include "transport/nat/os_route.h"

static const uint8_t group4[4] = {224, 0, 0, 251};
static const uint8_t group6[16] = {0xff, 0x02, [15] = 0xfb};

/* ---- Interfaces ---- */

static unsigned count_bits(const uint8_t *mask, size_t len)
{
    unsigned bits = 0;
    while (bits < len * 8 && mask[bits / 8] >> (7U - bits % 8U) & 1U)
        bits++;
    return bits;
}

static struct gn_multicast_addr addr_of(const struct ifaddrs *i)
{
    struct gn_multicast_addr a = {.prefix = 0};
    if (i->ifa_addr->sa_family == AF_INET) {
        a.addr.family = GN_ADDR_V4;
        memcpy(a.addr.ip, &((const struct sockaddr_in *)(const void *)i->ifa_addr)->sin_addr, 4);
        a.prefix =
            count_bits((const uint8_t *)&((const struct sockaddr_in *)(const void *)i->ifa_netmask)->sin_addr, 4);
    } else {
        a.addr.family = GN_ADDR_V6;
        memcpy(a.addr.ip, &((const struct sockaddr_in6 *)(const void *)i->ifa_addr)->sin6_addr, 16);
        a.prefix =
            count_bits((const uint8_t *)&((const struct sockaddr_in6 *)(const void *)i->ifa_netmask)->sin6_addr, 16);
    }
    return a;
}

static struct gn_multicast_link *link_of(struct gn_multicast_link *links, size_t *len, const char *name)
{
    for (size_t i = 0; i < *len; i++)
        if (strcmp(links[i].name, name) == 0)
            return &links[i];
    if (*len == GN_MULTICAST_LINKS_MAX || strlen(name) >= IF_NAMESIZE)
        return NULL;
    struct gn_multicast_link *link = &links[(*len)++];
    *link = (struct gn_multicast_link){.index = if_nametoindex(name)};
    memcpy(link->name, name, strlen(name) + 1);
    return link;
}

static bool is_public_ipv4(const struct ifaddrs *i)
{
    if (!i->ifa_addr || !i->ifa_netmask || i->ifa_addr->sa_family != AF_INET)
        return false;
    const struct gn_multicast_addr a = addr_of(i);
    return !gn_addr_is_private(&a.addr);
}

static bool has_public_ipv4(const struct ifaddrs *list, const char *name)
{
    for (const struct ifaddrs *i = list; i; i = i->ifa_next)
        if (strcmp(i->ifa_name, name) == 0 && is_public_ipv4(i))
            return true;
    return false;
}

enum rank { UPLINK, ADAPTER, LINK_LOCAL, CONTAINERS, UNUSED };

/* Ranks an interface for mDNS. If there are more than GN_MULTICAST_LINKS_MAX interfaces, those with a lower rank are
 * preferred. */
static enum rank rank_interface(const char *name, const char *uplink)
{
    static const char *const prefixes[] = {"docker", "virbr", "veth",   "br-",  "cni", "cali",
                                           "lxc",    "lxd",   "podman", "vnet", "tap"};
    if (strcmp(name, uplink) == 0)
        return UPLINK;
    for (size_t i = 0; i < sizeof prefixes / sizeof prefixes[0]; i++)
        if (strncmp(name, prefixes[i], strlen(prefixes[i])) == 0)
            return CONTAINERS;
    return ADAPTER;
}

static bool is_candidate(const struct ifaddrs *i)
{
    const unsigned wanted = IFF_UP | IFF_RUNNING | IFF_MULTICAST, not_wanted = IFF_LOOPBACK | IFF_POINTOPOINT;
    if ((i->ifa_flags & wanted) != wanted || (i->ifa_flags & not_wanted) != 0 || !i->ifa_addr || !i->ifa_netmask ||
        (i->ifa_addr->sa_family != AF_INET && i->ifa_addr->sa_family != AF_INET6))
        return false;
    struct gn_addr addr = addr_of(i).addr;
    addr.port = 1; /* Set a dummy port, because gn_addr_is_usable rejects port 0. */
    return gn_addr_is_usable(&addr) || gn_addr_zone_is_needed(&addr);
}

static bool is_link_local(const struct ifaddrs *i)
{
    const struct gn_multicast_addr a = addr_of(i);
    return gn_addr_zone_is_needed(&a.addr);
}

/* Ranks one interface address for mDNS. A link-local IPv6 address is used only on an adapter that has no other
 * address. */
static enum rank rank_address(const struct ifaddrs *list, const struct ifaddrs *i, const char *uplink)
{
    if (!is_candidate(i))
        return UNUSED;
    const enum rank rank = rank_interface(i->ifa_name, uplink);
    if (!is_link_local(i))
        return rank;
    if (rank == CONTAINERS)
        return UNUSED;
    for (const struct ifaddrs *other = list; other; other = other->ifa_next)
        if (strcmp(other->ifa_name, i->ifa_name) == 0 && is_candidate(other) && !is_link_local(other))
            return UNUSED;
    return LINK_LOCAL;
}

size_t gn_multicast_links(struct gn_multicast_link out[GN_MULTICAST_LINKS_MAX])
{
    struct ifaddrs *list = NULL;
    struct gn_os_route route;
    char uplink[IF_NAMESIZE] = "";
    size_t len = 0;
    if (getifaddrs(&list) != 0)
        return 0;
    if (gn_os_route_to_internet(&route, GN_ADDR_V4) || gn_os_route_to_internet(&route, GN_ADDR_V6))
        (void)if_indextoname(route.interface, uplink);
    for (enum rank rank = UPLINK; rank < UNUSED; rank++) {
        for (const struct ifaddrs *i = list; i; i = i->ifa_next) {
            if (rank_address(list, i, uplink) != rank || has_public_ipv4(list, i->ifa_name))
                continue;
            struct gn_multicast_link *link = link_of(out, &len, i->ifa_name);
            if (link && link->addrs_len < GN_MULTICAST_ADDRS_MAX)
                link->addrs[link->addrs_len++] = addr_of(i);
        }
    }
    freeifaddrs(list);
    return len;
}

bool gn_multicast_is_on_link(const struct gn_multicast_link *link, const struct gn_addr *addr)
{
    for (size_t i = 0; i < link->addrs_len; i++) {
        const struct gn_multicast_addr *own = &link->addrs[i];
        unsigned bit = 0;
        while (bit < own->prefix && ((own->addr.ip[bit / 8] ^ addr->ip[bit / 8]) >> (7U - bit % 8U) & 1U) == 0)
            bit++;
        if (own->addr.family == addr->family && own->prefix > 0 && bit == own->prefix)
            return true;
    }
    return false;
}

/* ---- Sockets ---- */

static socklen_t group_address(struct sockaddr_storage *out, uint8_t family, unsigned index)
{
    memset(out, 0, sizeof *out);
    if (family == GN_ADDR_V4) {
        struct sockaddr_in *a = (struct sockaddr_in *)(void *)out;
        a->sin_family = AF_INET;
        a->sin_port = htons(GN_MDNS_PORT);
        memcpy(&a->sin_addr, group4, sizeof group4);
        return sizeof *a;
    }
    struct sockaddr_in6 *a = (struct sockaddr_in6 *)(void *)out;
    a->sin6_family = AF_INET6;
    a->sin6_port = htons(GN_MDNS_PORT);
    a->sin6_scope_id = index;
    memcpy(&a->sin6_addr, group6, sizeof group6);
    return sizeof *a;
}

static bool set_int_option(int fd, int level, int option, int value)
{
    return setsockopt(fd, level, option, &value, sizeof value) == 0;
}

/* Joins the IPv4 mDNS group on one interface. IP_MULTICAST_ALL is disabled so that the socket does not receive
 * packets from interfaces on which other programs have joined the group. */
static bool join_group4(int fd, unsigned index)
{
    struct ip_mreqn r = {.imr_ifindex = (int)index};
    memcpy(&r.imr_multiaddr, group4, sizeof group4);
    return setsockopt(fd, IPPROTO_IP, IP_ADD_MEMBERSHIP, &r, sizeof r) == 0 &&
           setsockopt(fd, IPPROTO_IP, IP_MULTICAST_IF, &r, sizeof r) == 0 &&
           set_int_option(fd, IPPROTO_IP, IP_MULTICAST_ALL, 0) && set_int_option(fd, IPPROTO_IP, IP_MULTICAST_TTL, 255);
}

static bool join_group6(int fd, unsigned index)
{
    struct ipv6_mreq r = {.ipv6mr_interface = index};
    memcpy(&r.ipv6mr_multiaddr, group6, sizeof group6);
    /* This option needs Linux 4.20. A failure is harmless, because the socket is bound to the interface. */
    (void)set_int_option(fd, IPPROTO_IPV6, IPV6_MULTICAST_ALL, 0);
    return setsockopt(fd, IPPROTO_IPV6, IPV6_JOIN_GROUP, &r, sizeof r) == 0 &&
           set_int_option(fd, IPPROTO_IPV6, IPV6_MULTICAST_IF, (int)index) &&
           set_int_option(fd, IPPROTO_IPV6, IPV6_MULTICAST_HOPS, 255);
}

int gn_multicast_open(const struct gn_multicast_link *link, uint8_t family)
{
    struct sockaddr_storage to;
    const socklen_t len = group_address(&to, family, link->index);
    int fd = socket(family == GN_ADDR_V4 ? AF_INET : AF_INET6, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0)
        return -1;
    /* Bind to the group address instead of the wildcard, so that this socket does not steal unicast responses from
     * other mDNS programs. */
    const bool bound = set_int_option(fd, SOL_SOCKET, SO_REUSEADDR, 1) &&
                       (family == GN_ADDR_V4 || set_int_option(fd, IPPROTO_IPV6, IPV6_V6ONLY, 1)) &&
                       bind(fd, (const struct sockaddr *)&to, len) == 0;
    if (bound && (family == GN_ADDR_V4 ? join_group4(fd, link->index) : join_group6(fd, link->index)))
        return fd;
    (void)close(fd);
    return -1;
}

bool gn_multicast_send(int fd, const struct gn_multicast_link *link, uint8_t family, const uint8_t *data, size_t len)
{
    struct sockaddr_storage to;
    const socklen_t to_len = group_address(&to, family, link->index);
    return sendto(fd, data, len, 0, (const struct sockaddr *)&to, to_len) == (ssize_t)len;
}

size_t gn_multicast_receive(int fd, uint8_t *out, size_t cap, uint16_t *from_port)
{
    struct sockaddr_storage from;
    socklen_t from_len = sizeof from;
    memset(&from, 0, sizeof from);
    const ssize_t got = recvfrom(fd, out, cap, 0, (struct sockaddr *)&from, &from_len);
    if (got <= 0)
        return 0;
    *from_port = ntohs(from.ss_family == AF_INET ? ((const struct sockaddr_in *)(const void *)&from)->sin_port
                                                 : ((const struct sockaddr_in6 *)(const void *)&from)->sin6_port);
    return (size_t)got;
}
