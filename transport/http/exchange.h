/* transport/http/exchange.h - the functions that an HTTP server implementation uses to carry an exchange. */
#ifndef GN_TRANSPORT_HTTP_EXCHANGE_H
#define GN_TRANSPORT_HTTP_EXCHANGE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <ghostnet/http_server.h>

#include "base/addr.h"
#include "base/err.h"
#include "base/slice.h"
#include "transport/http/http.h"

/* The operations that a carrier implements for its HTTP version. */
struct gn_exchange_carrier {
    enum gn_err (*want_body)(struct gn_exchange *x, bool whole, uint64_t max);
    void (*pause)(struct gn_exchange *x, bool paused);
    enum gn_err (*start)(struct gn_exchange *x, unsigned status, struct gn_http_headers headers, uint64_t length);
    enum gn_err (*tunnel)(struct gn_exchange *x, struct gn_http_headers headers);
    enum gn_err (*write)(struct gn_exchange *x, struct gn_slice data, bool bounded);
    /* May be NULL if the carrier cannot send files. */
    enum gn_err (*file)(struct gn_exchange *x, int fd, uint64_t at, uint64_t len);
    void (*end)(struct gn_exchange *x);
    void (*abort)(struct gn_exchange *x);
    size_t (*room)(const struct gn_exchange *x);
    /* May be NULL, in which case interim responses are dropped. */
    enum gn_err (*inform)(struct gn_exchange *x, unsigned status, struct gn_http_headers headers);
};

/* Calls the handler's on_close and then notifies the middleware. Only carriers call this function. */
void gn_exchange_closed(struct gn_exchange *x, bool complete);
/* Detaches the handler so that a carrier or middleware can respond in its place. Calls the handler's on_close
 * immediately with complete = false. */
void gn_exchange_take(struct gn_exchange *x);

#endif
