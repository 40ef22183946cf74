/* transport/http/client/rules/retry.h - decides which requests may be retried, and when (RFC 9110 sections 9.2.2 and
 * 10.2.3). */
#ifndef GN_TRANSPORT_HTTP_CLIENT_RULES_RETRY_H
#define GN_TRANSPORT_HTTP_CLIENT_RULES_RETRY_H

#include "base/err.h"
#include "base/time.h"
#include "transport/http/http.h"

/* Returns true for GET, HEAD, OPTIONS, TRACE, PUT and DELETE, and for any request with an Idempotency-Key field. */
bool gn_retry_is_idempotent(struct gn_slice method, struct gn_http_headers headers);
/* Returns true for the statuses that indicate a temporary failure: 429, 502, 503 and 504. */
bool gn_retry_is_retryable_status(unsigned status);
/* Returns true if a retry might succeed after the error `err`. */
bool gn_retry_is_transient(enum gn_err err);
/* Returns the delay that Retry-After asks for, capped at one year. Returns 0 if the field is missing or malformed. */
gn_time_us gn_retry_after(struct gn_http_headers headers, gn_wall_s now);

#endif
