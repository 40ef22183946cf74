/* sim/world/system/interfaces.c - describes the interface eth0, which has a default route for each of its
 * addresses. */
#include "sim/world/system/interfaces.h"

#include <errno.h>
#include <ifaddrs.h>
#include <linux/netlink.h>
#include <linux/rtnetlink.h>
#include <net/if.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <uv.h>

#include "base/check.h"
#include "transport/udp/os_sockaddr.h"

#define NETLINK_MESSAGE_MAX 128U

static char interface_name[] = "eth0";

/* ---- Netlink ---- */

static struct packet *new_message(uint16_t type)
{
    const struct nlmsghdr header = {.nlmsg_len = NLMSG_LENGTH(sizeof(struct rtmsg)), .nlmsg_type = type};
    struct packet *p = world_alloc(sizeof *p + NETLINK_MESSAGE_MAX);
    memcpy(p->data, &header, sizeof header);
    p->len = header.nlmsg_len;
    return p;
}

static void append_attribute(struct packet *p, uint16_t type, const void *value, size_t len)
{
    const struct rtattr attribute = {.rta_len = (uint16_t)(sizeof attribute + len), .rta_type = type};
    memcpy(p->data + p->len, &attribute, sizeof attribute);
    memcpy(p->data + p->len + sizeof attribute, value, len);
    p->len += attribute.rta_len;
    const uint32_t total = (uint32_t)p->len;
    memcpy(p->data + offsetof(struct nlmsghdr, nlmsg_len), &total, sizeof total);
}

void interfaces_notify(struct machine *m)
{
    GN_LIST_FOR (at, descriptors_of(m)) {
        struct descriptor *d = GN_CONTAINER_OF(at, struct descriptor, node);
        if (d->is_subscribed)
            descriptor_enqueue(d, new_message(RTM_NEWADDR));
    }
}

void interfaces_serve_netlink(struct descriptor *d, struct gn_slice request)
{
    const size_t first = NLMSG_LENGTH(sizeof(struct rtmsg)) + sizeof(struct rtattr);
    const uint32_t interface = MACHINE_INTERFACE;
    GN_CHECK(request.len > first);
    const bool v4 = request.data[NLMSG_LENGTH(0)] == AF_INET;
    const size_t len = v4 ? 4 : 16;
    struct gn_addr to = {.family = v4 ? GN_ADDR_V4 : GN_ADDR_V6};
    const struct gn_addr *own = machine_addr(d->machine, to.family);
    /* The first attribute is the destination. A second attribute is the source, which must be a local address. */
    const bool has_source = request.len > first + len;
    if (!own || (has_source && memcmp(request.data + request.len - len, own->ip, len) != 0)) {
        descriptor_enqueue(d, new_message(NLMSG_ERROR));
        return;
    }
    struct packet *reply = new_message(RTM_NEWROUTE);
    struct gn_addr gateway = *own;
    gateway.ip[len - 1] = 1;
    memcpy(to.ip, request.data + first, len);
    append_attribute(reply, RTA_OIF, &interface, sizeof interface);
    append_attribute(reply, RTA_PREFSRC, own->ip, len);
    if (!machine_is_on_link(d->machine, &to))
        append_attribute(reply, RTA_GATEWAY, gateway.ip, len);
    descriptor_enqueue(d, reply);
}

/* ---- Lists of addresses ---- */

struct address_entry {
    struct ifaddrs entry;
    struct sockaddr_storage addr, mask;
};

/* The real host name would make the sizes of packets depend on the computer that runs the simulation. */
WRAP(int, gethostname, (char *name, size_t cap))
{
    (void)snprintf(name, cap, "simulated");
    return 0;
}

WRAP(int, getifaddrs, (struct ifaddrs * *out))
{
    const struct machine *m = machine_caller();
    struct address_entry *entries = world_alloc(2 * sizeof *entries), *e = entries;
    for (unsigned i = 0; i < 2; i++) {
        struct gn_addr mask = {.family = m->addrs[i].family};
        if (mask.family == GN_ADDR_NONE)
            continue;
        memset(mask.ip, 0xff, i == 0 ? 3 : 8);
        gn_os_sockaddr_set(&e->addr, &m->addrs[i]);
        gn_os_sockaddr_set(&e->mask, &mask);
        e->entry.ifa_addr = (struct sockaddr *)&e->addr;
        e->entry.ifa_netmask = (struct sockaddr *)&e->mask;
        e++;
    }
    for (unsigned i = 0; i < 2; i++) {
        entries[i].entry.ifa_name = interface_name;
        entries[i].entry.ifa_flags = IFF_UP | IFF_RUNNING | IFF_MULTICAST;
    }
    entries[0].entry.ifa_next = &entries[1].entry;
    *out = &entries[0].entry;
    return 0;
}

WRAP(void, freeifaddrs, (struct ifaddrs * list))
{
    free(list);
}

WRAP(unsigned, if_nametoindex, (const char *name))
{
    return strcmp(name, interface_name) == 0 ? MACHINE_INTERFACE : 0;
}

WRAP(char *, if_indextoname, (unsigned index, char *out))
{
    return index == MACHINE_INTERFACE ? memcpy(out, interface_name, sizeof interface_name) : NULL;
}

int uv_interface_addresses(uv_interface_address_t **addresses, int *count)
{
    const struct machine *m = machine_caller();
    *addresses = world_alloc(2 * sizeof **addresses);
    *count = 0;
    for (unsigned i = 0; i < 2; i++) {
        struct sockaddr_storage addr;
        if (m->addrs[i].family == GN_ADDR_NONE)
            continue;
        uv_interface_address_t *entry = &(*addresses)[(*count)++];
        entry->name = interface_name;
        const socklen_t len = gn_os_sockaddr_set(&addr, &m->addrs[i]);
        memcpy(&entry->address, &addr, len);
    }
    return 0;
}

void uv_free_interface_addresses(uv_interface_address_t *addresses, int count)
{
    (void)count;
    free(addresses);
}

/* ---- /proc/net ---- */

WRAP(FILE *, fopen, (const char *path, const char *mode))
{
    static char route4[] = "eth0 00000000 00000000 0003 0 0 100 00000000\n";
    static char route6[] = "00000000000000000000000000000000 00 0 00 0 00000400 1 0 00000003 eth0\n";
    const struct machine *m = machine_current();
    if (!m || strncmp(path, "/proc/net/", strlen("/proc/net/")) != 0)
        return real_fopen(path, mode);
    if (strcmp(path, "/proc/net/route") == 0 && machine_addr(m, GN_ADDR_V4))
        return fmemopen(route4, strlen(route4), "r");
    if (strcmp(path, "/proc/net/ipv6_route") == 0 && machine_addr(m, GN_ADDR_V6))
        return fmemopen(route6, strlen(route6), "r");
    errno = ENOENT;
    return NULL;
}
