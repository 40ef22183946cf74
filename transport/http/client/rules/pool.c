/* transport/http/client/rules/pool.c - chooses a pooled connection for a request. */
#include "transport/http/client/rules/pool.h"

#include <stdint.h>

#include "base/check.h"

static bool is_too_risky(const struct gn_pool_link *l, enum gn_pool_risk risk, gn_time_us now)
{
    return !l->certain && (risk == GN_POOL_RISK_NONE ||
                           (risk == GN_POOL_RISK_LITTLE && gn_time_sub(now, l->heard_at) > GN_POOL_FRESH));
}

size_t gn_pool_pick(const struct gn_pool_link *links, size_t len, enum gn_pool_risk risk, gn_time_us now)
{
    size_t best = GN_POOL_NONE;
    for (size_t i = 0; i < len; i++) {
        const struct gn_pool_link *l = &links[i];
        if (l->capacity == 0 || is_too_risky(l, risk, now))
            continue;
        if (best == GN_POOL_NONE || l->busy < links[best].busy ||
            (l->busy == links[best].busy && l->heard_at > links[best].heard_at))
            best = i;
    }
    return best;
}

size_t gn_pool_more(size_t waiting, size_t connecting, size_t links, size_t links_max, size_t per_link)
{
    GN_CHECK(per_link > 0);
    size_t wanted = waiting / per_link + (waiting % per_link != 0);
    size_t more = wanted > connecting ? wanted - connecting : 0;
    size_t room = links < links_max ? links_max - links : 0;
    return more < room ? more : room;
}
