/* transport/http/client/rules/eyeballs.c - orders a host's addresses and paces the connection attempts. */
#include "transport/http/client/rules/eyeballs.h"

#include <string.h>

static bool add_unique_addr(struct gn_eyeballs *e, const struct gn_addr *a)
{
    for (size_t i = 0; i < e->len; i++)
        if (gn_addr_eq(&e->addrs[i], a))
            return false;
    e->addrs[e->len++] = *a;
    return true;
}

/* Adds the next unused address of `family` from `addrs`. Returns false if there is none. */
static bool add_next_of_family(struct gn_eyeballs *e, const struct gn_addr *addrs, size_t len, size_t *at,
                               uint8_t family)
{
    while (*at < len) {
        const struct gn_addr *a = &addrs[(*at)++];
        if (a->family == family && add_unique_addr(e, a))
            return true;
    }
    return false;
}

void gn_eyeballs_init(struct gn_eyeballs *e, const struct gn_addr *addrs, size_t len, const struct gn_addr *first)
{
    size_t at[2] = {0};
    bool more = true;
    memset(e, 0, sizeof *e);
    for (size_t i = 0; i < len && e->len == 0; i++)
        /* Try the preferred address `first` before the others only if it is still one of the host's addresses. */
        if (gn_addr_eq(&addrs[i], first))
            (void)add_unique_addr(e, first);
    /* Alternate between IPv4 and IPv6. Without a preferred address, the resolver's first result decides which family
     * starts. */
    const uint8_t leads = e->len == 1 ? first->family : len > 0 ? addrs[0].family : GN_ADDR_NONE;
    const uint8_t other = leads == GN_ADDR_V6 ? GN_ADDR_V4 : GN_ADDR_V6;
    const uint8_t turns[2] = {e->len == 1 ? other : leads, e->len == 1 ? leads : other};
    while (more && e->len < GN_EYEBALLS_MAX) {
        more = add_next_of_family(e, addrs, len, &at[0], turns[0]);
        if (e->len < GN_EYEBALLS_MAX)
            more = add_next_of_family(e, addrs, len, &at[1], turns[1]) || more;
    }
}

const struct gn_addr *gn_eyeballs_next(struct gn_eyeballs *e, gn_time_us now)
{
    if (e->tried == e->len || now < e->next_at)
        return NULL;
    e->next_at = gn_time_add(now, GN_EYEBALLS_DELAY);
    return &e->addrs[e->tried++];
}

void gn_eyeballs_fail(struct gn_eyeballs *e, gn_time_us now)
{
    e->failed++;
    e->next_at = now;
}

gn_time_us gn_eyeballs_deadline(const struct gn_eyeballs *e)
{
    return e->tried == e->len ? GN_TIME_NEVER : e->next_at;
}

bool gn_eyeballs_is_over(const struct gn_eyeballs *e)
{
    return e->failed == e->len;
}
