/* transport/http/client/rules/pool.h - decides which connection carries a request, and how many connections to open. */
#ifndef GN_TRANSPORT_HTTP_CLIENT_RULES_POOL_H
#define GN_TRANSPORT_HTTP_CLIENT_RULES_POOL_H

#include <stddef.h>

#include "base/time.h"

#define GN_POOL_NONE SIZE_MAX
#define GN_POOL_FRESH GN_SECONDS(2)

/* Which connections a request may reuse, given that a server can close an idle HTTP/1.1 connection at any moment. */
enum gn_pool_risk {
    GN_POOL_RISK_ANY, /* The request can be retried, so any connection will do. */
    /* The request must not be sent twice, so the connection must have been active within GN_POOL_FRESH. */
    GN_POOL_RISK_LITTLE,
    GN_POOL_RISK_NONE, /* The request already failed on a reused connection, so it needs a new one. */
};

struct gn_pool_link {
    size_t busy;     /* Number of active requests. */
    size_t capacity; /* Number of additional requests that the connection accepts now. It is 0 while connecting. */
    gn_time_us heard_at;
    /* True if a request can safely use this connection, because the connection is new or its protocol reports which
     * requests the server did not process. */
    bool certain;
};

/* Returns the index of the least busy usable connection, or GN_POOL_NONE. Ties go to the most recently active
 * connection, so that the others time out. */
size_t gn_pool_pick(const struct gn_pool_link *links, size_t len, enum gn_pool_risk risk, gn_time_us now);
/* Returns how many more connections to open for `waiting` requests. `per_link` is the number of concurrent requests
 * per connection. */
size_t gn_pool_more(size_t waiting, size_t connecting, size_t links, size_t links_max, size_t per_link);

#endif
