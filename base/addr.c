/* base/addr.c - classifies addresses, computes their groups, and converts them to and from the wire format. */
#include "base/addr.h"

#include <string.h>

#include "base/hash.h"
#include "base/slice.h"

static const uint8_t mapped_prefix[12] = {0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff};

static size_t ip_len(const struct gn_addr *a)
{
    return a->family == GN_ADDR_V4 ? 4U : a->family == GN_ADDR_V6 ? 16U : 0U;
}

bool gn_addr_same_ip(const struct gn_addr *a, const struct gn_addr *b)
{
    return a->family == b->family && memcmp(a->ip, b->ip, ip_len(a)) == 0;
}

bool gn_addr_eq(const struct gn_addr *a, const struct gn_addr *b)
{
    return gn_addr_same_ip(a, b) && a->port == b->port;
}

size_t gn_addr_to_wire(uint8_t out[GN_ADDR_WIRE_MAX], const struct gn_addr *a)
{
    size_t n = ip_len(a);

    if (n == 0) {
        return 0;
    }
    memcpy(out, a->ip, n);
    out[n] = (uint8_t)(a->port >> 8);
    out[n + 1U] = (uint8_t)a->port;
    return n + 2U;
}

enum gn_err gn_addr_from_wire(struct gn_addr *out, const uint8_t *data, size_t len)
{
    struct gn_addr a = {.family = GN_ADDR_NONE};

    if (len == 18U && memcmp(data, mapped_prefix, sizeof mapped_prefix) == 0) {
        data += sizeof mapped_prefix;
        len = 6U;
    }
    if (len != 6U && len != 18U) {
        return GN_E_INVALID;
    }
    a.family = len == 6U ? GN_ADDR_V4 : GN_ADDR_V6;
    memcpy(a.ip, data, len - 2U);
    a.port = (uint16_t)((unsigned)data[len - 2U] << 8 | data[len - 1U]);
    *out = a;
    return GN_OK;
}

/* Returns a number that consists of the family byte followed by the first `bytes` bytes of the IP address. */
static uint64_t prefix_number(const struct gn_addr *a, unsigned bytes)
{
    uint64_t n = a->family;

    for (unsigned i = 0; i < bytes; i++) {
        n = n << 8 | a->ip[i];
    }
    return n;
}

/* ---- Pseudo-addresses of relayed paths: the prefix 100::/64, a 32-bit group and a 32-bit number ---- */

static const uint8_t relayed_prefix[8] = {0x01};
#define GROUP_AT 8U
#define NUMBER_AT 12U
/* Used in place of the address family in the subnet number of a relayed address, so that it never equals the number
 * of a real subnet. */
#define RELAYED_FAMILY UINT64_C(0xff)

struct gn_addr gn_addr_relayed(uint32_t group, uint32_t number)
{
    struct gn_addr a = {.family = GN_ADDR_V6, .port = 1};

    memcpy(a.ip, relayed_prefix, sizeof relayed_prefix);
    gn_store_u32(a.ip + GROUP_AT, group);
    gn_store_u32(a.ip + NUMBER_AT, number);
    return a;
}

bool gn_addr_is_relayed(const struct gn_addr *a)
{
    return a->family == GN_ADDR_V6 && memcmp(a->ip, relayed_prefix, sizeof relayed_prefix) == 0;
}

struct gn_addr gn_addr_relayed_local(const struct gn_addr *a)
{
    struct gn_addr local = *a;

    local.port = 2;
    return local;
}

uint32_t gn_addr_relayed_number(const struct gn_addr *a)
{
    return gn_load_u32(a->ip + NUMBER_AT);
}

static uint64_t relayed_group(const struct gn_addr *a)
{
    return RELAYED_FAMILY << 32 | gn_load_u32(a->ip + GROUP_AT);
}

/* ---- Address groups and classes ---- */

uint64_t gn_addr_group(const struct gn_addr *a)
{
    if (gn_addr_is_relayed(a)) {
        return relayed_group(a);
    }
    switch (a->family) {
    case GN_ADDR_V4:
        return prefix_number(a, 3);
    case GN_ADDR_V6:
        return prefix_number(a, 6);
    default:
        return 0;
    }
}

uint64_t gn_addr_group_wider(uint64_t group)
{
    return group >> 48U == GN_ADDR_V6 || group >> 40U == GN_ADDR_V6 ? group >> 8U : 0;
}

uint64_t gn_addr_client(const struct gn_addr *a)
{
    if (gn_addr_is_relayed(a)) {
        return relayed_group(a);
    }
    if (a->family != GN_ADDR_V6) {
        return a->family == GN_ADDR_V4 ? prefix_number(a, 4) : 0;
    }
    if (memcmp(a->ip, mapped_prefix, sizeof mapped_prefix) == 0) {
        /* Convert an IPv4-mapped address to IPv4, because all such addresses would otherwise count as one IPv6 /64. */
        struct gn_addr v4 = {.family = GN_ADDR_V4};
        memcpy(v4.ip, a->ip + sizeof mapped_prefix, 4);
        return prefix_number(&v4, 4);
    }
    return prefix_number(a, 8);
}

uint64_t gn_addr_host(const struct gn_addr *a)
{
    return a->family == GN_ADDR_V6 ? gn_hash_table(a->ip, sizeof a->ip) : gn_addr_client(a);
}

uint64_t gn_addr_limit_group(const struct gn_addr *a, bool has_network_key)
{
    return has_network_key ? gn_addr_host(a) : gn_addr_group(a);
}

uint64_t gn_addr_wide_group(const struct gn_addr *a)
{
    if (gn_addr_is_relayed(a)) {
        return relayed_group(a);
    }
    switch (a->family) {
    case GN_ADDR_V4:
        return prefix_number(a, 2);
    case GN_ADDR_V6:
        return prefix_number(a, 4);
    default:
        return 0;
    }
}

static bool v6_is_loopback(const uint8_t *ip)
{
    static const uint8_t loopback[16] = {[15] = 1};

    return memcmp(ip, loopback, sizeof loopback) == 0;
}

bool gn_addr_is_loopback(const struct gn_addr *a)
{
    if (a->family == GN_ADDR_V4) {
        return a->ip[0] == 127;
    }
    return a->family == GN_ADDR_V6 && v6_is_loopback(a->ip);
}

bool gn_addr_is_reserved(const struct gn_addr *a)
{
    return a->family == GN_ADDR_V4 && a->ip[0] >= 240 && gn_load_u32(a->ip) != UINT32_MAX;
}

bool gn_addr_is_private(const struct gn_addr *a)
{
    const uint8_t *ip = a->ip;

    if (a->family == GN_ADDR_V4) {
        return ip[0] == 127 || ip[0] == 10 || (ip[0] == 172 && (ip[1] & 0xf0) == 16) ||
               (ip[0] == 192 && ip[1] == 168) || (ip[0] == 100 && (ip[1] & 0xc0) == 64) ||
               (ip[0] == 169 && ip[1] == 254) || gn_addr_is_reserved(a);
    }
    if (a->family == GN_ADDR_V6) {
        return v6_is_loopback(ip) || (ip[0] & 0xfe) == 0xfc || (ip[0] == 0xfe && (ip[1] & 0xc0) == 0x80);
    }
    return false;
}

bool gn_addr_is_on_lan(const struct gn_addr *a, const struct gn_addr *own, size_t own_len)
{
    for (size_t i = 0; i < own_len; i++)
        if (gn_addr_group(&own[i]) == gn_addr_group(a))
            return true;
    return gn_addr_is_private(a);
}

bool gn_addr_is_in_scope(const struct gn_addr *offered, const struct gn_addr *source)
{
    if (!gn_addr_is_private(offered))
        return true;
    return gn_addr_is_loopback(offered) ? gn_addr_is_loopback(source) : gn_addr_is_private(source);
}

bool gn_addr_is_usable(const struct gn_addr *a)
{
    static const uint8_t zero[16] = {0};
    const uint8_t *ip = a->ip;

    if (a->port == 0) {
        return false;
    }
    if (a->family == GN_ADDR_V4) {
        return (ip[0] != 0 && ip[0] < 224) || gn_addr_is_reserved(a); /* 224.0.0.0/4 is multicast. */
    }
    if (a->family == GN_ADDR_V6) {
        return memcmp(ip, zero, sizeof zero) != 0 && ip[0] != 0xff && !(ip[0] == 0xfe && (ip[1] & 0xc0) == 0x80) &&
               memcmp(ip, mapped_prefix, sizeof mapped_prefix) != 0 && !gn_addr_is_relayed(a);
    }
    return false;
}
