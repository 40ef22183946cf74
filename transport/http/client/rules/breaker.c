/* transport/http/client/rules/breaker.c - a circuit breaker for a failing server. */
#include "transport/http/client/rules/breaker.h"

void gn_breaker_init(struct gn_breaker *b, uint32_t failures_max, gn_time_us first_us, gn_time_us cap_us)
{
    *b = (struct gn_breaker){.failures_max = failures_max};
    gn_backoff_init(&b->rest, first_us, cap_us);
}

bool gn_breaker_allows(const struct gn_breaker *b, gn_time_us now)
{
    return now >= b->blocked_until;
}

void gn_breaker_good(struct gn_breaker *b)
{
    b->failures = 0;
    b->blocked_until = 0;
    gn_backoff_reset(&b->rest);
}

/* Returns a random time for which to block requests. It is at least half of the current backoff maximum, because a
 * fully random delay could be almost zero. */
static gn_time_us suspension_of(struct gn_breaker *b, struct gn_rng *rng)
{
    gn_time_us half = gn_backoff_ceiling(&b->rest) / 2;
    return half + gn_backoff_next(&b->rest, rng) / 2 + 1;
}

void gn_breaker_bad(struct gn_breaker *b, struct gn_rng *rng, gn_time_us started, gn_time_us now)
{
    if (b->failures < UINT32_MAX)
        b->failures++;
    if (b->failures_max == 0 || b->failures < b->failures_max)
        return;
    /* Failures of requests that were already in flight do not extend the time for which requests are blocked. */
    if (started >= b->blocked_until)
        b->blocked_until = gn_time_add(now, suspension_of(b, rng));
}
