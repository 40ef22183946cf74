/* transport/http/mux/mux.h - what streams of HTTP/2 and HTTP/3 have in common: heads with pseudo-header fields, and
 * bytes of an answer that wait until the connection has room.
 *
 * Life: new .. free, within its connection's struct gn_http_streams. Threads: one owner. Purity: pure.
 */
#ifndef GN_TRANSPORT_HTTP_MUX_MUX_H
#define GN_TRANSPORT_HTTP_MUX_MUX_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buffer.h"
#include "base/err.h"
#include "base/list.h"
#include "base/ratelimit.h"
#include "base/slice.h"
#include "transport/http/fields.h"
#include "transport/http/stream.h"

#define GN_MUX_FIELDS_MAX 100U
#define GN_MUX_RESPONSE_MAX (GN_MUX_FIELDS_MAX + 5U) /* with those that are not the handler's */

struct gn_mux_stream {
    struct gn_http_stream *s;
    struct gn_http_streams *all;
    int64_t id;
    struct gn_list_node whole; /* HTTP/2: of those that are to begin */
    struct gn_http_fields head;
    size_t
        pseudo_len; /* fields of `head` that are none of the handler's; the libraries see to it that they come first */
    struct gn_buffer cookies; /* one field for the handler, however many came */
    size_t head_cost;         /* as RFC 9113 section 6.5.2 counts */
    bool head_too_big;
    bool asleep;          /* HTTP/2: nghttp2 has found `out` empty, and looks again when it is told */
    struct gn_buffer out; /* of the answer, not yet sent */
    size_t lent;          /* of them: the wire's, for those that it is about to send */
};

struct gn_mux_stream *gn_mux_stream_new(struct gn_http_streams *all, int64_t id); /* NULL: out of memory */
void gn_mux_stream_free(struct gn_mux_stream *m, bool complete);                  /* ends its exchange */
void gn_mux_free_all(struct gn_http_streams *all);
/* A field of the request. waste: bytes of heads that are too big, which the connection may make us decode; begins with
 * gn_mux_waste_init. NO_MEMORY. LIMIT: it is used up, end the connection: a few bytes of HPACK can mean megabytes. */
GN_MUST_CHECK enum gn_err gn_mux_stream_field(struct gn_mux_stream *m, struct gn_ratelimit *waste, struct gn_slice name,
                                              struct gn_slice value);
/* One behind the body, which nobody wants. LIMIT: as above. */
GN_MUST_CHECK enum gn_err gn_mux_stream_trailer(struct gn_mux_stream *m, struct gn_ratelimit *waste,
                                                struct gn_slice name, struct gn_slice value);
void gn_mux_waste_init(struct gn_ratelimit *waste);
/* All fields have come; version: as in struct gn_exchange_request. What breaks the rules of RFC 9113 section 8.3 and
 * RFC 9114 section 4.3 is refused. */
void gn_mux_stream_begin(struct gn_mux_stream *m, const char *version, bool has_body);

/* The head of an answer as fields, ":status" first. */
struct gn_mux_response {
    struct gn_http_header fields[GN_MUX_RESPONSE_MAX];
    size_t len;
    size_t own; /* the first of them are not the caller's: their names stay where they are */
    char status[GN_HTTP_DIGITS], length[GN_HTTP_DIGITS];
};
/* For a large variable of which only a part is used: it is not filled with zeros first, as hardened builds do. */
#if defined __has_attribute
#if __has_attribute(uninitialized)
#define GN_MUX_UNFILLED __attribute__((uninitialized))
#endif
#endif
#ifndef GN_MUX_UNFILLED
#define GN_MUX_UNFILLED
#endif
/* As start and inform of struct gn_http_wire; fills *out, which borrows the headers. */
GN_MUST_CHECK enum gn_err gn_mux_response_head(struct gn_mux_response *out, const struct gn_mux_stream *m,
                                               unsigned status, struct gn_http_headers headers, uint64_t length);

bool gn_mux_stream_write(struct gn_mux_stream *m, struct gn_slice data); /* false: out of memory */
void gn_mux_stream_sent(struct gn_mux_stream *m, size_t len);            /* the first ones in `out` have left */

#endif
