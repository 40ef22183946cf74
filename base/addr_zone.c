/* base/addr_zone.c - converts between link-local IPv6 addresses and their aliases. */
#include "base/addr_zone.h"

#include <string.h>

#include "base/slice.h"

static const uint8_t link_local_prefix[8] = {0xfe, 0x80};
static const uint8_t alias_prefix[4] = {0xfd, 0x67, 0x6e, 0x6c};

bool gn_addr_zone_is_needed(const struct gn_addr *a)
{
    return a->family == GN_ADDR_V6 && memcmp(a->ip, link_local_prefix, sizeof link_local_prefix) == 0;
}

void gn_addr_zone_pack(struct gn_addr *a, uint32_t zone)
{
    if (zone == 0 || !gn_addr_zone_is_needed(a)) {
        return;
    }
    memcpy(a->ip, alias_prefix, sizeof alias_prefix);
    gn_store_u32(a->ip + sizeof alias_prefix, zone);
}

uint32_t gn_addr_zone_unpack(struct gn_addr *a)
{
    if (a->family != GN_ADDR_V6 || memcmp(a->ip, alias_prefix, sizeof alias_prefix) != 0) {
        return 0;
    }
    const uint32_t zone = gn_load_u32(a->ip + sizeof alias_prefix);

    if (zone != 0) {
        memcpy(a->ip, link_local_prefix, sizeof link_local_prefix);
    }
    return zone;
}
