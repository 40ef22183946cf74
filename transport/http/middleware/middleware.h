/* transport/http/middleware/middleware.h - runs a middleware chain and keeps its state for each request. */
#ifndef GN_TRANSPORT_HTTP_MIDDLEWARE_MIDDLEWARE_H
#define GN_TRANSPORT_HTTP_MIDDLEWARE_MIDDLEWARE_H

#include <stdint.h>

#include <ghostnet/http_server.h>

#include "base/alloc.h"
#include "base/err.h"
#include "base/list.h"
#include "base/log.h"
#include "base/rng.h"
#include "base/time.h"
#include "transport/http/encode.h"
#include "transport/http/exchange.h"

/* State that is shared by all middleware of one server. */
struct gn_middle_host {
    const struct gn_alloc *alloc;
    const struct gn_log *log;  /* Log for gn_middle_log, or NULL for no logging. */
    struct gn_rng rng;         /* Generates request ids. */
    struct gn_list live;       /* The exchanges that have a deadline. */
    gn_time_us now;            /* The current time, which the owner of this struct keeps up to date. */
    gn_time_us (*clock)(void); /* Reads the time at the end of a response, for the log. If NULL, `now` is used. */
    /* Called when a deadline is set, so that the owner of this struct starts to call gn_middle_sweep periodically.
     * May be NULL. */
    void (*wake)(struct gn_middle_host *h);
};

struct gn_middle_deflate;

/* The callbacks of the application that handles a request. */
struct gn_middle_owner {
    void (*on_passed)(struct gn_middle_exchange *m); /* Every middleware of the current chain has passed the request. */
    void (*on_closed)(struct gn_middle_exchange *m); /* The exchange has ended. `m` is freed afterwards. */
    /* Takes one token from a table that other threads may use too. */
    bool (*take_token)(struct gn_middle_exchange *m, struct gn_ratelimit_table *table, uint64_t key);
};

/* An entry in gn_middle_exchange.watches. It is removed and notified after the handler's on_close. */
struct gn_middle_watch {
    struct gn_list_node node;
    void (*on_closed)(struct gn_middle_watch *w);
};

struct gn_middle_exchange {
    struct gn_middle_host *host;
    struct gn_exchange *x;
    /* The server's own operations for sending the response, which the middleware wraps. */
    const struct gn_exchange_carrier *carrier;
    struct gn_list_node node; /* Entry in host->live. */
    gn_time_us began;
    gn_time_us deadline; /* Time at which the exchange times out, or GN_TIME_NEVER if it has no deadline. */
    uint64_t body_max;
    struct gn_http_header fields[GN_MIDDLE_FIELDS_MAX];
    size_t fields_len;
    uint8_t text[GN_MIDDLE_TEXT_MAX];
    size_t text_len;
    struct gn_slice id; /* The request id, or empty if there is none. */
    unsigned status;    /* The response status, or 0 before the response starts. */
    uint64_t sent;      /* Response body bytes sent, counted after compression. */
    bool may_compress;  /* gn_middle_compress has run, so the response depends on Accept-Encoding. */
    size_t compress_min;
    enum gn_encode_coding coding;      /* The content coding that the client prefers. */
    struct gn_middle_deflate *deflate; /* Compression state, or NULL if the response is not being compressed. */
    struct gn_http_headers asked; /* The original request fields, if the entity tags were rewritten for the handler. */
    void *restored;               /* Owns the rewritten request fields. */
    bool wants_log;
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

/* Runs `chain` on `x` and returns true if every middleware passed the request on. Call it inside on_request after
 * setting x->handler. Several chains may run on one exchange. If memory runs out, responds with 503 and returns
 * false. */
bool gn_middle_run(struct gn_middle_host *host, struct gn_exchange *x, const struct gn_middle *chain);
/* Times out the exchanges whose deadline has passed, by responding with 504 or aborting a started response. Returns
 * the next deadline, or GN_TIME_NEVER. */
gn_time_us gn_middle_sweep(struct gn_middle_host *host);
/* Returns the middleware state of `x`, or NULL if no chain has run on it. */
struct gn_middle_exchange *gn_middle_of(const struct gn_exchange *x);
/* Returns true if a chain runs on `x`, as the built-in middleware requires. Otherwise responds with 500. */
bool gn_middle_require_chain(struct gn_exchange *x);
/* Lowers the size of the send queue of `x`, unless the program carries `x` itself. */
void gn_middle_limit_queue(struct gn_exchange *x, size_t bytes);

/* Starts to compress the response if its type and length make that worthwhile, and updates the ETag in `fields`.
 * Returns false if the response stays uncompressed. */
bool gn_middle_deflate_begin(struct gn_middle_exchange *m, struct gn_http_header *fields, size_t len, uint64_t length);
/* Compresses `data` and queues the output. `last` ends the compressed stream. Returns GN_E_FULL if `bounded` is set
 * and the send queue has no space. Returns GN_E_NO_MEMORY if allocation fails. */
GN_MUST_CHECK enum gn_err gn_middle_deflate_write(struct gn_middle_exchange *m, struct gn_slice data, bool bounded,
                                                  bool last);
/* Frees the compression state, if there is any. */
void gn_middle_deflate_end(struct gn_middle_exchange *m);

#endif
