/* transport/http/client/rules/breaker.h - a circuit breaker that suspends requests to a server that keeps failing.
 *
 * After `failures_max` consecutive failures, all requests are blocked for a while. After that suspension, all
 * requests are sent. A success resets the breaker, and a failure starts a suspension that is twice as long.
 */
#ifndef GN_TRANSPORT_HTTP_CLIENT_RULES_BREAKER_H
#define GN_TRANSPORT_HTTP_CLIENT_RULES_BREAKER_H

#include <stdint.h>

#include "base/backoff.h"

struct gn_breaker {
    uint32_t failures_max;
    uint32_t failures; /* Number of consecutive failures. */
    struct gn_backoff rest;
    gn_time_us blocked_until; /* Requests are blocked until this time. */
};

/* Initializes a circuit breaker. It blocks requests for about `first_us` the first time, and never for longer than
 * `cap_us`. If `failures_max` is 0, requests are never blocked. */
void gn_breaker_init(struct gn_breaker *b, uint32_t failures_max, gn_time_us first_us, gn_time_us cap_us);
/* Returns true if a request may be sent now. */
bool gn_breaker_allows(const struct gn_breaker *b, gn_time_us now);
void gn_breaker_good(struct gn_breaker *b);
/* Reports a failed request whose last attempt began at `started`. */
void gn_breaker_bad(struct gn_breaker *b, struct gn_rng *rng, gn_time_us started, gn_time_us now);

#endif
