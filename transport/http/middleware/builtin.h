/* transport/http/middleware/builtin.h - the links that come with the chain: each is {function, &config} in an array.
 *
 * Life: configs are the user's and outlive the server. Threads: the loop's. Purity: pure.
 *
 * Order matters as one would think: gn_middle_log first, so that it sees refusals; limits before whatever costs work.
 */
#ifndef GN_TRANSPORT_HTTP_MIDDLEWARE_BUILTIN_H
#define GN_TRANSPORT_HTTP_MIDDLEWARE_BUILTIN_H

#include "base/ratelimit.h"
#include "transport/http/middleware/middleware.h"

/* X-Request-Id: the client's, if it is a token of at most 64 characters, else a new one. No config. */
bool gn_middle_request_id(struct gn_exchange *x, const void *config);
/* One event "http.request" when the exchange is over: method, path (never the query), status, bytes, time. No config.
 */
bool gn_middle_log(struct gn_exchange *x, const void *config);

/* 504 when the answer has not begun, and a cut when it has not ended, so long after the request. The handler's on_close
 * comes first, with complete = false. */
struct gn_middle_timeout {
    gn_time_us after_us;
};
bool gn_middle_timeout(struct gn_exchange *x, const void *config);

/* Bodies above this are answered 413, whatever the handler would take. */
struct gn_middle_body {
    uint64_t max;
};
bool gn_middle_body(struct gn_exchange *x, const void *config);

/* 429 with Retry-After when the bucket is empty. */
struct gn_middle_rate {
    struct gn_ratelimit_table *table;
    uint64_t (*key)(const struct gn_exchange *x); /* NULL: gn_addr_client of the peer */
};
bool gn_middle_rate(struct gn_exchange *x, const void *config);

/* 401 without one of these; compared in constant time. */
struct gn_middle_bearer {
    const char *const *tokens; /* ended by NULL */
};
bool gn_middle_bearer(struct gn_exchange *x, const void *config);
struct gn_middle_basic {
    const char *realm;
    const char *const *users; /* "name:password", ended by NULL; at most 128 bytes each */
};
bool gn_middle_basic(struct gn_exchange *x, const void *config);
/* Your own check; challenge is the WWW-Authenticate of the 401. */
struct gn_middle_auth {
    bool (*allows)(const struct gn_exchange *x, void *data);
    void *data;
    const char *challenge;
};
bool gn_middle_auth(struct gn_exchange *x, const void *config);

/* Lets pages of other origins ask, and answers their preflights (Fetch standard). */
struct gn_middle_cors {
    const char *const *origins; /* ended by NULL; "*": all, then without credentials */
    const char *methods;        /* "GET, POST" */
    const char *headers;        /* "Content-Type, Authorization"; NULL: none but the harmless */
    const char *expose;         /* fields of answers that scripts may read; NULL: the harmless */
    bool credentials;
};
bool gn_middle_cors(struct gn_exchange *x, const void *config);

/* zstd, br or gzip for text, JSON, SVG: what the client likes best (Accept-Encoding). A strong ETag names the coding,
 * too ("5" leaves as "5--gzip"); conditions of requests name what the handler knows ("5") again. */
struct gn_middle_compress {
    size_t min; /* smaller answers stay as they are; 0 = 1 KiB */
};
bool gn_middle_compress(struct gn_exchange *x, const void *config);

#endif
