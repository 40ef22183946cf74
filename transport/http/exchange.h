/* transport/http/exchange.h - the functions that an HTTP server implementation uses to carry an exchange. */
#ifndef GN_TRANSPORT_HTTP_EXCHANGE_H
#define GN_TRANSPORT_HTTP_EXCHANGE_H

#include <stddef.h>
#include <stdint.h>

#include <ghostnet/http_server.h>

#include "base/addr.h"
#include "base/err.h"
#include "base/slice.h"
#include "transport/http/http.h"

/* The operations on an exchange that each HTTP version implements. Such an implementation is called a carrier. */
struct gn_exchange_carrier {
    enum gn_err (*want_body)(struct gn_exchange *x, bool whole, uint64_t max);
    void (*pause)(struct gn_exchange *x, bool paused);
    enum gn_err (*start)(struct gn_exchange *x, unsigned status, struct gn_http_headers headers, uint64_t length);
    enum gn_err (*tunnel)(struct gn_exchange *x, struct gn_http_headers headers);
    enum gn_err (*write)(struct gn_exchange *x, struct gn_slice data, bool bounded);
    /* Sends body bytes directly from a file. May be NULL if the connection cannot do that. */
    enum gn_err (*file)(struct gn_exchange *x, int fd, uint64_t at, uint64_t len);
    void (*end)(struct gn_exchange *x);
    void (*abort)(struct gn_exchange *x);
    size_t (*room)(const struct gn_exchange *x);
    /* Sends an interim (1xx) response. If this is NULL, interim responses are dropped. */
    enum gn_err (*inform)(struct gn_exchange *x, unsigned status, struct gn_http_headers headers);
};

/* Works like gn_exchange_file, but `len` must be less than the remaining length. The handler must not write or end the
 * response until on_room reports that this part has been sent. */
GN_MUST_CHECK enum gn_err gn_exchange_file_part(struct gn_exchange *x, int fd, uint64_t at, uint64_t len);

/* Calls the handler's on_close and then notifies the middleware. Only server implementations call this function,
 * never handlers. */
void gn_exchange_closed(struct gn_exchange *x, bool complete);
/* Detaches the handler so that the server or a middleware can respond instead. Calls the handler's on_close
 * immediately with complete = false. */
void gn_exchange_take(struct gn_exchange *x);

#endif
