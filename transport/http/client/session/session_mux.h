/* transport/http/client/session/session_mux.h - what a client's ends of HTTP/2 and HTTP/3 share: many requests at a
 * time on one connection.
 *
 * Life: gn_session_mux_init; nothing to free when all streams have ended. Threads: one owner. Purity: pure.
 *
 * session_h2.c and session_h3.c have it as their first member. They read frames and tell a stream what came, and send
 * what lies in its `out`. The functions about a gn_session or a gn_session_stream are members of their gn_session_type.
 */
#ifndef GN_TRANSPORT_HTTP_CLIENT_SESSION_SESSION_MUX_H
#define GN_TRANSPORT_HTTP_CLIENT_SESSION_SESSION_MUX_H

#include "base/list.h"
#include "transport/http/client/session/session.h"
#include "transport/http/fields.h"

#define GN_SESSION_MUX_FIELDS_MAX 256U
#define GN_SESSION_MUX_REQUEST_MAX (GN_SESSION_MUX_FIELDS_MAX + 5U) /* with those that are not the caller's */

struct gn_session_mux;

struct gn_session_mux_stream {
    struct gn_list_node node;
    struct gn_session_stream *stream;
    struct gn_session_mux *mux;
    int64_t id;
    struct gn_http_fields head;
    size_t head_cost;
    struct gn_buffer out; /* of the request's body, not yet sent */
    size_t lent;          /* of them: the engine's, for those that it is about to send */
    size_t unconsumed;    /* bytes that came while it was paused: the server has no new window for them yet */
    unsigned status;
    bool head_done;
    bool body_ended;
    bool low; /* the writer waits for on_room */
    bool paused;
    bool too_big;
};

/* What the engine of a version does. */
struct gn_session_mux_wire {
    /* Sends the head of a request, sets s->id; the body follows unless s->body_ended. FULL, NO_MEMORY. */
    enum gn_err (*submit)(struct gn_session_mux_stream *s, const struct gn_http_header *fields, size_t len);
    void (*resume)(struct gn_session_mux_stream *s);              /* there is more in `out`, or its end */
    void (*consume)(struct gn_session_mux_stream *s, size_t len); /* the server may send as many more */
    void (*abandon)(struct gn_session_mux_stream *s);             /* nothing more is wanted of it, nor sent */
    void (*forget)(struct gn_session_mux_stream *s);              /* its memory goes */
};

struct gn_session_mux {
    struct gn_session base;
    struct gn_session_config config;
    const struct gn_session_mux_wire *wire;
    struct gn_list streams;
    size_t streams_len;
    bool over; /* no further request */
};

void gn_session_mux_init(struct gn_session_mux *m, const struct gn_session_config *config,
                         const struct gn_session_type *type, const struct gn_session_mux_wire *wire);

/* ---- what came; after all but the first the stream may be gone ---- */

/* A field of the answer. False: out of memory. */
bool gn_session_mux_field(struct gn_session_mux_stream *s, struct gn_slice name, struct gn_slice value);
void gn_session_mux_head(struct gn_session_mux_stream *s); /* all fields have come */
void gn_session_mux_end_stream(struct gn_session_mux_stream *s, enum gn_err err, bool untouched);
void gn_session_mux_end_all(struct gn_session_mux *m, enum gn_err err); /* there is no further request */

/* The first bytes of `out` have left. */
void gn_session_mux_sent(struct gn_session_mux_stream *s, size_t len);

/* ---- members of gn_session_type ---- */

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
