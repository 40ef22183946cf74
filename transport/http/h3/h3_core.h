/* transport/http/h3/h3_core.h - connects nghttp3 to a QUIC connection, for both HTTP/3 servers and clients.
 *
 * QUIC copies outgoing data immediately. Data is therefore acknowledged to nghttp3 as soon as it is written, and
 * body buffers need to stay valid only during gn_h3_core_write. An initialized struct gn_h3_core must not be moved.
 */
#ifndef GN_TRANSPORT_HTTP_H3_H3_CORE_H
#define GN_TRANSPORT_HTTP_H3_H3_CORE_H

#include <nghttp3/nghttp3.h>

#include "base/alloc.h"
#include "transport/http/h3/h3_quic.h"
#include "transport/http/h3/h3_screen.h"
#include "transport/http/http.h"

struct gn_h3_core {
    struct gn_h3_quic quic;
    nghttp3_mem mem;
    nghttp3_conn *conn;
    struct gn_h3_screen screen;
    void (*on_written)(struct gn_h3_core *c, int64_t stream);
    uint64_t written;  /* The bytes that QUIC has accepted. */
    bool over;         /* The connection has been closed. */
    bool stream_empty; /* The stream that nghttp3 last polled had nothing to send. */
};

struct gn_h3_core_config {
    const struct gn_alloc *alloc;
    struct gn_h3_quic quic;
    /* The nghttp3 callbacks, which receive the struct gn_h3_core as their user data. The callbacks stop_sending,
     * reset_stream and deferred_consume are filled in automatically. */
    const nghttp3_callbacks *callbacks;
    size_t head_max;
    uint32_t streams_max; /* For a server, the maximum number of concurrent requests. Set it to 0 to create a client. */
    /* Called after the last byte of a request or response was written. */
    void (*on_written)(struct gn_h3_core *c, int64_t stream);
};

/* Initializes the HTTP/3 connection state. Returns GN_E_REFUSED if the peer does not allow the three unidirectional
 * streams that HTTP/3 needs (RFC 9114 section 6.2). Returns GN_E_NO_MEMORY if allocation fails. Call gn_h3_core_fini
 * only after success. */
GN_MUST_CHECK enum gn_err gn_h3_core_init(struct gn_h3_core *c, const struct gn_h3_core_config *config);
void gn_h3_core_fini(struct gn_h3_core *c);

/* Closes the connection with the HTTP/3 error code that corresponds to the nghttp3 error `rv`. */
void gn_h3_core_fail(struct gn_h3_core *c, int rv);
void gn_h3_core_close(struct gn_h3_core *c, uint64_t code);
/* Processes a QUIC stream event. Resets of request streams are left to the caller. */
void gn_h3_core_event(struct gn_h3_core *c, const struct gn_qengine_event *e);
/* Writes as much pending output as QUIC accepts. */
void gn_h3_core_write(struct gn_h3_core *c);
/* Implements nghttp3's read_data callback and returns its result. Points `vec` at the next unsent part of `out` and
 * adds that part's length to *lent. `ends` means that `out` holds the end of the body. */
nghttp3_ssize gn_h3_core_lend(struct gn_h3_core *c, nghttp3_vec *vec, uint32_t *flags, struct gn_slice out,
                              size_t *lent, bool ends);
/* Tells nghttp3 that `stream` has more data to send. */
void gn_h3_core_resume(struct gn_h3_core *c, int64_t stream);
/* Aborts both directions of a stream with the error `code`. */
void gn_h3_core_abandon(struct gn_h3_core *c, int64_t stream, uint64_t code);

/* Converts a field for nghttp3, which copies it and never modifies it. */
nghttp3_nv gn_h3_core_nv(const struct gn_http_header *field);
struct gn_slice gn_h3_core_slice(const nghttp3_rcbuf *buf);

#endif
