/* transport/mainline/mainline_id.c - the ids of Mainline nodes. */
#include "transport/mainline/mainline_id.h"

#include <string.h>

bool gn_mainline_id_is_nearer(const uint8_t *a, const uint8_t *b, const uint8_t *target)
{
    for (size_t i = 0; i < GN_MAINLINE_ID; i++)
        if (a[i] != b[i])
            return (a[i] ^ target[i]) < (b[i] ^ target[i]);
    return false;
}

/* Computes the CRC with the Castagnoli polynomial (RFC 3720 appendix B.4). */
static uint32_t crc32c(const uint8_t *data, size_t len)
{
    uint32_t crc = UINT32_MAX;
    for (size_t i = 0; i < len; i++) {
        crc ^= data[i];
        for (unsigned bit = 0; bit < 8; bit++)
            crc = crc >> 1 ^ (crc & 1U ? UINT32_C(0x82f63b78) : 0);
    }
    return ~crc;
}

void gn_mainline_id_bind(uint8_t id[GN_MAINLINE_ID], const struct gn_addr *addr)
{
    const bool v4 = addr->family == GN_ADDR_V4;
    const uint64_t mask = v4 ? UINT64_C(0x030f3fff00000000) : UINT64_C(0x0103070f1f3f7fff);
    uint8_t input[8];
    gn_store_u64(input, (gn_load_u64(addr->ip) & mask) | (uint64_t)(id[GN_MAINLINE_ID - 1] & 7U) << 61);
    const uint32_t prefix = UINT32_C(0xfffff800);
    gn_store_u32(id, (crc32c(input, v4 ? 4 : 8) & prefix) | (gn_load_u32(id) & ~prefix));
}

bool gn_mainline_id_is_valid(const struct gn_mainline_contact *c)
{
    uint8_t expected[GN_MAINLINE_ID];
    memcpy(expected, c->id, sizeof expected);
    gn_mainline_id_bind(expected, &c->addr);
    return gn_addr_is_private(&c->addr) || memcmp(expected, c->id, sizeof expected) == 0;
}

bool gn_mainline_id_is_public(const struct gn_addr *addr)
{
    /* Global IPv6 addresses are in 2000::/3. Other ranges, such as NAT64's, can lead to private networks. */
    const bool global = addr->family != GN_ADDR_V6 || (addr->ip[0] & 0xe0) == 0x20;
    return global && gn_addr_is_usable(addr) && !gn_addr_is_private(addr);
}
