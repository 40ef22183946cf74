/* transport/http/middleware/request.h - the middleware state of a request that the installed headers do not expose.
 *
 * The layout of struct gn_middle_exchange is frozen, so middleware.c allocates that struct inside a larger one.
 */
#ifndef GN_TRANSPORT_HTTP_MIDDLEWARE_REQUEST_H
#define GN_TRANSPORT_HTTP_MIDDLEWARE_REQUEST_H

#include "base/list.h"
#include "transport/http/middleware/middleware.h"

struct gn_middle_request;

/* The callbacks of the application that handles a request. */
struct gn_middle_owner {
    void (*on_passed)(struct gn_middle_request *r); /* Every middleware of the current chain has passed the request. */
    void (*on_closed)(struct gn_middle_request *r); /* The exchange has ended. `r` is freed afterwards. */
    /* Takes one token from a table that other threads may use too. */
    bool (*take_token)(struct gn_middle_request *r, struct gn_ratelimit_table *table, uint64_t key);
};

/* An entry in gn_middle_request.watches. It is removed and notified after the handler's on_close. */
struct gn_middle_watch {
    struct gn_list_node node;
    void (*on_closed)(struct gn_middle_watch *w);
};

struct gn_middle_request {
    struct gn_middle_exchange m;
    const struct gn_middle_owner *owner; /* NULL if the program calls gn_middle_run itself. */
    struct gn_uv_app *app;               /* The application that has set `owner`. */
    const struct gn_uv_app_route *route; /* The route that the owner has chosen, or NULL. */
    struct gn_list watches;
    gn_time_us responded; /* The time at which the response started, or the exchange ended without a response. */
    /* The remaining fields are private to middleware.c. */
    const struct gn_middle *next;              /* The rest of the current chain. */
    const struct gn_exchange_handler *handler; /* x->handler before the current middleware ran. */
    bool is_waiting;
};

/* Returns the state of `x`, or NULL if no chain has run on it. */
static inline struct gn_middle_request *gn_middle_request_of(const struct gn_exchange *x)
{
    return (struct gn_middle_request *)x->middle;
}

/* Returns true if a chain runs on `x`, as the built-in middleware requires. Otherwise responds with 500. */
bool gn_middle_require_chain(struct gn_exchange *x);

#endif
