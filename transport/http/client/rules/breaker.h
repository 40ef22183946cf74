/* transport/http/client/rules/breaker.h - a circuit breaker that suspends requests to a server that keeps failing.
 *
 * After `failures_max` consecutive failures, all requests are blocked for a while. Then one trial request is
 * allowed. If it succeeds, requests resume. If it fails, the suspension time doubles.
 */
#ifndef GN_TRANSPORT_HTTP_CLIENT_RULES_BREAKER_H
#define GN_TRANSPORT_HTTP_CLIENT_RULES_BREAKER_H

#include <stdbool.h>
#include <stdint.h>

#include "base/backoff.h"

struct gn_breaker {
    uint32_t failures_max;
    uint32_t failures; /* Number of consecutive failures. */
    struct gn_backoff rest;
    gn_time_us blocked_until; /* Requests are blocked until this time. 0 means that requests are allowed. */
    bool testing; /* True while the single request that tests whether the server has recovered is in flight. */
};

/* Initializes a circuit breaker. It blocks requests for about `first_us` the first time, and never for longer than
 * `cap_us`. If `failures_max` is 0, requests are never blocked. */
void gn_breaker_init(struct gn_breaker *b, uint32_t failures_max, gn_time_us first_us, gn_time_us cap_us);
/* Returns true if a request may be sent now. The caller must then report its result with gn_breaker_good, _bad or
 * _unknown. */
bool gn_breaker_allows(struct gn_breaker *b, gn_time_us now);
void gn_breaker_good(struct gn_breaker *b);
void gn_breaker_bad(struct gn_breaker *b, struct gn_rng *rng, gn_time_us now);
/* Reports that a request was abandoned before it had a result. */
void gn_breaker_unknown(struct gn_breaker *b);

#endif
