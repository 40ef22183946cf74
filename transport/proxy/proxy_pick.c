/* transport/proxy/proxy_pick.c - chooses the least busy healthy upstream server. */
#include "transport/proxy/proxy_pick.h"

#include "base/check.h"

#define BACKOFF_FIRST GN_SECONDS(1)
#define BACKOFF_MAX GN_SECONDS(10)
#define FAILED_CHECKS_MAX 2U

void gn_proxy_pick_init(struct gn_proxy_pick *p, size_t len)
{
    GN_CHECK(len > 0 && len <= GN_PROXY_PICK_MAX);
    *p = (struct gn_proxy_pick){.len = len};
    for (size_t i = 0; i < len; i++)
        gn_breaker_init(&p->servers[i].breaker, 1, BACKOFF_FIRST, BACKOFF_MAX);
}

bool gn_proxy_pick_works(const struct gn_proxy_pick *p, size_t i, gn_time_us now)
{
    const struct gn_proxy_server *s = &p->servers[i];
    return s->failed_checks < FAILED_CHECKS_MAX && gn_breaker_allows(&s->breaker, now) && !s->has_trial;
}

static size_t least_busy(const struct gn_proxy_pick *p, uint64_t tried, gn_time_us now, bool any)
{
    size_t best = GN_PROXY_PICK_NONE;
    for (size_t n = 0; n < p->len; n++) {
        size_t i = (p->turn + n) % p->len;
        if ((tried >> i & 1U) || (!any && !gn_proxy_pick_works(p, i, now)))
            continue;
        if (best == GN_PROXY_PICK_NONE || p->servers[i].busy < p->servers[best].busy)
            best = i;
    }
    return best;
}

size_t gn_proxy_pick_next(struct gn_proxy_pick *p, uint64_t tried, gn_time_us now)
{
    size_t i = least_busy(p, tried, now, false);
    if (i != GN_PROXY_PICK_NONE)
        p->servers[i].has_trial = p->servers[i].breaker.failures > 0;
    else
        i = least_busy(p, tried, now, true);
    if (i == GN_PROXY_PICK_NONE)
        return i;
    p->turn = (i + 1) % p->len;
    p->servers[i].busy++;
    return i;
}

void gn_proxy_pick_report(struct gn_proxy_pick *p, size_t i, enum gn_proxy_pick_result result, struct gn_rng *rng,
                          gn_time_us now)
{
    struct gn_proxy_server *s = &p->servers[i];
    if (result == GN_PROXY_PICK_WORKS)
        gn_breaker_good(&s->breaker);
    else if (result == GN_PROXY_PICK_UNREACHABLE && (s->has_trial || s->breaker.failures == 0))
        gn_breaker_bad(&s->breaker, rng, now, now);
    s->has_trial = false;
}

void gn_proxy_pick_done(struct gn_proxy_pick *p, size_t i)
{
    GN_CHECK(p->servers[i].busy > 0);
    p->servers[i].busy--;
}

void gn_proxy_pick_health(struct gn_proxy_pick *p, size_t i, bool good)
{
    struct gn_proxy_server *s = &p->servers[i];
    if (good) {
        s->failed_checks = 0;
        s->has_trial = false;
        gn_breaker_good(&s->breaker);
    } else if (s->failed_checks < UINT32_MAX) {
        s->failed_checks++;
    }
}
