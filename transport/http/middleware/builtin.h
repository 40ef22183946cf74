/* transport/http/middleware/builtin.h - the built-in middleware.
 *
 * Add a middleware to a chain as {function, &config}. The caller owns each configuration, which must outlive the
 * server. Order matters: put gn_middle_log first so that it logs rejected requests, and put limits before expensive
 * work.
 */
#ifndef GN_TRANSPORT_HTTP_MIDDLEWARE_BUILTIN_H
#define GN_TRANSPORT_HTTP_MIDDLEWARE_BUILTIN_H

#include "base/ratelimit.h"
#include "transport/http/middleware/middleware.h"

/* Adds X-Request-Id to the response. Reuses the client's id if it is a token of at most 64 characters, and generates
 * an id otherwise. Takes no configuration. */
bool gn_middle_request_id(struct gn_exchange *x, const void *config);
/* Logs an "http.request" event when the exchange ends, with the method, path, status, size and duration. The query
 * is never logged. Takes no configuration. */
bool gn_middle_log(struct gn_exchange *x, const void *config);

/* Configuration of gn_middle_timeout. `after_us` is measured from the arrival of the request. */
struct gn_middle_timeout {
    gn_time_us after_us;
};
/* Enforces a deadline. When it passes, the handler's on_close is called with complete = false. The client then gets
 * 504, or the response is aborted if it has already started. */
bool gn_middle_timeout(struct gn_exchange *x, const void *config);

/* Configuration of gn_middle_body. `max` is the largest accepted request body in bytes. */
struct gn_middle_body {
    uint64_t max;
};
/* Responds with 413 if the request body exceeds the limit, even if the handler would accept more. */
bool gn_middle_body(struct gn_exchange *x, const void *config);

/* Configuration of gn_middle_rate. `table` holds one token bucket per key. */
struct gn_middle_rate {
    struct gn_ratelimit_table *table;
    /* Returns the bucket key of a request. If NULL, the key is gn_addr_client of the peer. */
    uint64_t (*key)(const struct gn_exchange *x);
};
/* Limits the request rate. Responds with 429 and Retry-After if the client's token bucket is empty. */
bool gn_middle_rate(struct gn_exchange *x, const void *config);

/* Configuration of gn_middle_bearer. */
struct gn_middle_bearer {
    const char *const *tokens; /* NULL-terminated list of accepted tokens. */
};
/* Responds with 401 unless the request has one of the configured bearer tokens. Tokens are compared in constant
 * time. */
bool gn_middle_bearer(struct gn_exchange *x, const void *config);
struct gn_middle_basic {
    const char *realm;
    const char *const *users; /* NULL-terminated list of "name:password" strings, each at most 128 bytes long. */
};
/* Responds with 401 unless the request has the Basic credentials of a configured user. */
bool gn_middle_basic(struct gn_exchange *x, const void *config);
/* Configuration of gn_middle_auth. `challenge` is the WWW-Authenticate value of the 401 response. */
struct gn_middle_auth {
    bool (*allows)(const struct gn_exchange *x, void *data);
    void *data;
    const char *challenge;
};
/* Calls the application's `allows` function and responds with 401 if it returns false. */
bool gn_middle_auth(struct gn_exchange *x, const void *config);

/* Configuration of gn_middle_cors. */
struct gn_middle_cors {
    /* NULL-terminated list of allowed origins. "*" allows every origin, but without credentials. */
    const char *const *origins;
    const char *methods; /* Allowed methods, such as "GET, POST". */
    /* Allowed request fields, such as "Content-Type, Authorization". NULL allows only the CORS-safelisted fields. */
    const char *headers;
    const char *expose; /* Response fields that scripts may read. NULL exposes only the CORS-safelisted fields. */
    bool credentials;
};
/* Allows cross-origin requests from the configured origins and responds to their preflight requests (Fetch
 * standard). */
bool gn_middle_cors(struct gn_exchange *x, const void *config);

/* Configuration of gn_middle_compress, which also accepts NULL for the defaults. */
struct gn_middle_compress {
    size_t min; /* Responses smaller than this many bytes are not compressed. 0 means 1 KiB. */
};
/* Compresses text, JSON and SVG responses with zstd, br or gzip, as Accept-Encoding prefers. The coding is appended
 * to a strong ETag, so "5" is sent as "5--gzip". The suffix is removed from conditional requests before the handler
 * sees them. */
bool gn_middle_compress(struct gn_exchange *x, const void *config);

#endif
