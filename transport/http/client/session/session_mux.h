/* transport/http/client/session/session_mux.h - the request multiplexing that the HTTP/2 and HTTP/3 client sessions
 * share.
 *
 * session_h2.c and session_h3.c embed struct gn_session_mux as their first member. They report received frames to
 * the streams and send each stream's `out` buffer. Once all streams have ended, the struct holds no memory.
 */
#ifndef GN_TRANSPORT_HTTP_CLIENT_SESSION_SESSION_MUX_H
#define GN_TRANSPORT_HTTP_CLIENT_SESSION_SESSION_MUX_H

#include "base/list.h"
#include "transport/http/client/session/session.h"
#include "transport/http/fields.h"
#include "transport/http/mux/window.h"

#define GN_SESSION_MUX_FIELDS_MAX 256U
/* Maximum number of header fields in a request, including the four pseudo-header fields and Content-Length. */
#define GN_SESSION_MUX_REQUEST_MAX (GN_SESSION_MUX_FIELDS_MAX + 5U)

struct gn_session_mux;

struct gn_session_mux_stream {
    struct gn_list_node node;
    struct gn_session_stream *stream;
    struct gn_session_mux *mux;
    int64_t id;
    struct gn_http_fields head;
    size_t head_cost;
    struct gn_buffer out; /* Request body bytes that have not been sent. */
    size_t lent;          /* Bytes at the start of `out` that nghttp3 is about to send. */
    /* Number of bytes received while the response is paused. They have not been added back to the flow control
     * window yet. */
    size_t unconsumed;
    struct gn_window window; /* HTTP/2 only: the receive window of the response. */
    unsigned status;
    bool head_done;
    bool body_ended;
    bool low; /* True if the sender of the request body is waiting for the on_room callback. */
    bool paused;
    bool too_big;
};

/* The operations that HTTP/2 and HTTP/3 implement differently. */
struct gn_session_mux_wire {
    /* Sends the request headers and sets s->id. A body follows unless s->body_ended is set. Returns GN_E_FULL if no
     * stream is available. Returns GN_E_NO_MEMORY if allocation fails. */
    enum gn_err (*submit)(struct gn_session_mux_stream *s, const struct gn_http_header *fields, size_t len);
    void (*resume)(struct gn_session_mux_stream *s); /* Reports that `out` has more bytes or that the body has ended. */
    /* Gives the server flow control credit for `len` bytes. */
    void (*consume)(struct gn_session_mux_stream *s, size_t len);
    void (*abandon)(struct gn_session_mux_stream *s); /* Resets the stream in both directions. */
    /* Makes nghttp2 or nghttp3 drop its pointer to the stream `s`, which is about to be freed. */
    void (*forget)(struct gn_session_mux_stream *s);
};

struct gn_session_mux {
    struct gn_session base;
    struct gn_session_config config;
    const struct gn_session_mux_wire *wire;
    struct gn_list streams;
    size_t streams_len;
    bool over; /* The connection accepts no more requests. */
};

void gn_session_mux_init(struct gn_session_mux *m, const struct gn_session_config *config,
                         const struct gn_session_type *type, const struct gn_session_mux_wire *wire);

/* ---- Input. Except for gn_session_mux_field, these functions may free the stream. ---- */

/* Adds a response field. Returns false if memory runs out. */
bool gn_session_mux_field(struct gn_session_mux_stream *s, struct gn_slice name, struct gn_slice value);
/* Delivers the response head after all its fields have arrived. */
void gn_session_mux_head(struct gn_session_mux_stream *s);
void gn_session_mux_end_stream(struct gn_session_mux_stream *s, enum gn_err err, bool untouched);
/* Fails all requests with `err` and accepts no new ones. */
void gn_session_mux_end_all(struct gn_session_mux *m, enum gn_err err);

/* Removes the first `len` bytes from s->out after they were sent. */
void gn_session_mux_sent(struct gn_session_mux_stream *s, size_t len);

/* ---- Implementations of the gn_session_type operations ---- */

GN_MUST_CHECK enum gn_err gn_session_mux_request(struct gn_session *base, struct gn_session_stream *stream,
                                                 const struct gn_session_request *q);
GN_MUST_CHECK enum gn_err gn_session_mux_write(struct gn_session_stream *stream, struct gn_slice data);
size_t gn_session_mux_room_of(const struct gn_session_stream *stream);
void gn_session_mux_end(struct gn_session_stream *stream);
void gn_session_mux_pause(struct gn_session_stream *stream, bool paused);
void gn_session_mux_cancel(struct gn_session_stream *stream);
void gn_session_mux_eof(struct gn_session *base, enum gn_err err, bool clean);
void gn_session_mux_room(struct gn_session *base);

#endif
