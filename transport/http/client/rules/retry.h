/* transport/http/client/rules/retry.h - which requests may be sent again, and when (RFC 9110 sections 9.2.2, 10.2.3).
 *
 * Life: plain calls. Threads: any. Purity: pure; the wall clock's time is an argument.
 */
#ifndef GN_TRANSPORT_HTTP_CLIENT_RULES_RETRY_H
#define GN_TRANSPORT_HTTP_CLIENT_RULES_RETRY_H

#include <stdbool.h>

#include "base/err.h"
#include "base/time.h"
#include "transport/http/http.h"

/* Doing it twice is as good as once: GET, HEAD, OPTIONS, TRACE, PUT, DELETE, and whatever has an Idempotency-Key. */
bool gn_retry_is_idempotent(struct gn_slice method, struct gn_http_headers headers);
/* An answer that says "later": 429, 502, 503, 504. */
bool gn_retry_is_retryable_status(unsigned status);
/* An error that another try may mend. */
bool gn_retry_is_transient(enum gn_err err);
/* How long Retry-After asks to wait; 0: it does not, or is malformed. At most a year. */
gn_time_us gn_retry_after(struct gn_http_headers headers, gn_wall_s now);

#endif
