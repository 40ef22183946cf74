/* transport/http/h3/h3_core.h - what servers and clients of HTTP/3 share: nghttp3 between QUIC's events and its calls.
 *
 * Life: gn_h3_core_init .. gn_h3_core_fini, caller's memory that must not move. Threads: one owner. Purity: pure.
 *
 * What nghttp3 is given to send is copied by QUIC at once, so it counts as acknowledged when it is written, and bodies
 * need to stay only for the duration of gn_h3_core_write.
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
    bool over;         /* the connection was given up */
    bool stream_empty; /* a stream had nothing to send */
};

struct gn_h3_core_config {
    const struct gn_alloc *alloc;
    struct gn_h3_quic quic;
    /* Their user data is the core, which lies in whatever is built on it. stop_sending, reset_stream and
     * deferred_consume are filled in here. */
    const nghttp3_callbacks *callbacks;
    size_t head_max;
    uint32_t streams_max;                                     /* 0: a client */
    void (*on_written)(struct gn_h3_core *c, int64_t stream); /* the last byte of a request or an answer */
};

/* GN_E_NO_MEMORY; GN_E_REFUSED: the peer does not allow the three streams that HTTP/3 needs (RFC 9114 section 6.2).
 * Neither needs a fini. */
GN_MUST_CHECK enum gn_err gn_h3_core_init(struct gn_h3_core *c, const struct gn_h3_core_config *config);
void gn_h3_core_fini(struct gn_h3_core *c);

/* Ends the connection with the code for nghttp3's error. */
void gn_h3_core_fail(struct gn_h3_core *c, int rv);
void gn_h3_core_close(struct gn_h3_core *c, uint64_t code);
/* Takes DATA, WRITABLE, STOPPED and CLOSED of streams, and RESET of those that must not end. */
void gn_h3_core_event(struct gn_h3_core *c, const struct gn_quic_event *e);
/* Hands everything to QUIC that it takes now. */
void gn_h3_core_write(struct gn_h3_core *c);
/* For read_data callbacks: fills the vector with what is left to send of a body; `ends`: nothing follows. Gives what
 * the callback returns and adds to *lent. */
nghttp3_ssize gn_h3_core_lend(struct gn_h3_core *c, nghttp3_vec *vec, uint32_t *flags, struct gn_slice out,
                              size_t *lent, bool ends);
/* There is more to send on a stream. */
void gn_h3_core_resume(struct gn_h3_core *c, int64_t stream);
/* Both directions of a stream. */
void gn_h3_core_abandon(struct gn_h3_core *c, int64_t stream, uint64_t code);

/* Copied by nghttp3, which does not write to them. */
nghttp3_nv gn_h3_core_nv(const struct gn_http_header *field);
struct gn_slice gn_h3_core_slice(const nghttp3_rcbuf *buf);

#endif
