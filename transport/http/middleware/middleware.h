/* transport/http/middleware/middleware.h - what happens to every request before its handler sees it, and to every
 * answer.
 *
 * Life: a gn_middle_exchange belongs to its exchange, from gn_middle_run until after the handler's on_close. Chains are
 * the user's constants. Threads: the loop's. Purity: pure; the driver gives the time and looks at deadlines.
 *
 * A chain is an array of links, ended by one without a function. Each link looks at the request and lets it through, or
 * answers it itself. Whatever it wants to happen to the answer, it says beforehand:
 *
 *     static bool be_polite(struct gn_exchange *x, const void *config)
 *     {
 *         return gn_middle_add(x, "X-Greeting", config) == GN_OK;
 *     }
 *     static const struct gn_middle chain[] = {
 *         {gn_middle_log, NULL}, {gn_middle_compress, NULL}, {be_polite, "hello"}, {NULL, NULL}};
 *
 * Handlers notice nothing of it: they answer at once or later, in one piece or many, and may be cut off. The links that
 * come with it are in links.h, an application with routes in uv_app.h.
 */
#ifndef GN_TRANSPORT_HTTP_MIDDLEWARE_MIDDLEWARE_H
#define GN_TRANSPORT_HTTP_MIDDLEWARE_MIDDLEWARE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/alloc.h"
#include "base/err.h"
#include "base/list.h"
#include "base/log.h"
#include "base/rng.h"
#include "base/time.h"
#include "transport/http/encode.h"
#include "transport/http/exchange.h"

#define GN_MIDDLE_FIELDS_MAX 16U /* that links may add to one answer */
#define GN_MIDDLE_TEXT_MAX 1024U /* bytes of their names and values */

/* True: the request goes on to the next link. False: this one has answered, or will. */
typedef bool (*gn_middle_fn)(struct gn_exchange *x, const void *config);
struct gn_middle {
    gn_middle_fn run;
    const void *config;
};

/* What links may need; one per server. */
struct gn_middle_host {
    const struct gn_alloc *alloc;
    const struct gn_log *log;  /* of gn_middle_log; NULL: silent */
    struct gn_rng rng;         /* of request ids */
    struct gn_list live;       /* exchanges with a deadline */
    gn_time_us now;            /* kept up to date by the driver */
    gn_time_us (*clock)(void); /* asked when an answer has ended, for the log; NULL: `now` is good enough */
    /* A deadline was set; may be NULL. The driver calls gn_middle_sweep then and when. */
    void (*wake)(struct gn_middle_host *h);
};

struct gn_middle_deflate;

struct gn_middle_exchange {
    struct gn_middle_host *host;
    struct gn_exchange *x;
    const struct gn_exchange_carrier *carrier; /* the real one */
    struct gn_list_node node;                  /* of host->live */
    gn_time_us began;
    gn_time_us deadline; /* GN_TIME_NEVER */
    uint64_t body_max;
    struct gn_http_header fields[GN_MIDDLE_FIELDS_MAX];
    size_t fields_len;
    uint8_t text[GN_MIDDLE_TEXT_MAX];
    size_t text_len;
    struct gn_slice id; /* of the request; empty: none */
    unsigned status;    /* of the answer; 0: none yet */
    uint64_t sent;      /* bytes of its body, as they leave */
    bool may_compress;  /* a link has said so: the answer depends on Accept-Encoding */
    size_t compress_min;
    enum gn_encode_coding coding;      /* that the client likes best */
    struct gn_middle_deflate *deflate; /* while an answer is compressed */
    struct gn_http_headers asked;      /* the request's fields as they came, when the handler sees other tags */
    void *restored;                    /* memory of what it sees */
    bool wants_log;
};

/* Sends x through the chain; true: it went through all links. Call it inside on_request, x->handler set; a second chain
 * may follow. NO_MEMORY is answered with 503. */
bool gn_middle_run(struct gn_middle_host *host, struct gn_exchange *x, const struct gn_middle *chain);
/* Answers 504 where the deadline has passed, cuts off answers that had begun. Returns the next deadline. */
gn_time_us gn_middle_sweep(struct gn_middle_host *host);

/* ---- for links ---- */

/* A field for the answer, whichever part of the chain gives it. Copies. LIMIT. */
GN_MUST_CHECK enum gn_err gn_middle_add(struct gn_exchange *x, const char *name, const char *value);
/* NULL: x did not come through a chain. */
struct gn_middle_exchange *gn_middle_of(const struct gn_exchange *x);
/* Answers with a problem document (RFC 9457). */
void gn_middle_refuse(struct gn_exchange *x, unsigned status, const char *detail);

/* An answer that is worth it begins to be compressed; its ETag may change. False: it stays as it is. */
bool gn_middle_deflate_begin(struct gn_middle_exchange *m, struct gn_http_header *fields, size_t len, uint64_t length);
GN_MUST_CHECK enum gn_err gn_middle_deflate_write(struct gn_middle_exchange *m, struct gn_slice data, bool bounded,
                                                  bool last);
void gn_middle_deflate_end(struct gn_middle_exchange *m);

#endif
