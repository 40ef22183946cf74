#include "transport/http/client/session/session_h3.h"

#include "base/check.h"
#include "transport/http/client/session/session_mux.h"
#include "transport/http/h3/h3_core.h"

struct h3_session {
    struct gn_session_mux mux;
    struct gn_h3_core core;
    bool full; /* The server's stream limit has been reached. */
};

static struct h3_session *h3_session_of(struct gn_session *s)
{
    return GN_CONTAINER_OF(s, struct h3_session, mux.base);
}

static struct h3_session *of_core(void *core)
{
    return GN_CONTAINER_OF((struct gn_h3_core *)core, struct h3_session, core);
}

static struct gn_h3_core *core_of(const struct gn_session_mux_stream *s)
{
    return &GN_CONTAINER_OF(s->mux, struct h3_session, mux)->core;
}

static void abandon_h3_request(struct gn_session_mux_stream *s)
{
    gn_h3_core_abandon(core_of(s), s->id, NGHTTP3_H3_REQUEST_CANCELLED);
}

static enum gn_err h3_error_of(uint64_t code)
{
    return code == NGHTTP3_H3_MESSAGE_ERROR      ? GN_E_MALFORMED
           : code == NGHTTP3_H3_VERSION_FALLBACK ? GN_E_UNSUPPORTED
                                                 : GN_E_CLOSED;
}

/* Returns true if a stream's reset code means that the request was not processed (RFC 9114 section 8.1). */
static bool is_untouched(uint64_t code)
{
    return code == NGHTTP3_H3_REQUEST_REJECTED || code == NGHTTP3_H3_VERSION_FALLBACK;
}

/* ---- nghttp3 callbacks, in which `stream_user` is NULL for a cancelled request ---- */

/* NOLINTNEXTLINE(readability-function-size): nghttp3 gives the parameters */
static int on_header(nghttp3_conn *conn, int64_t id, int32_t token, nghttp3_rcbuf *name, nghttp3_rcbuf *value,
                     uint8_t flags, void *user, void *stream_user)
{
    (void)conn;
    (void)id;
    (void)token;
    (void)flags;
    (void)user;
    bool kept = !stream_user || gn_session_mux_field(stream_user, gn_h3_core_slice(name), gn_h3_core_slice(value));
    return kept ? 0 : NGHTTP3_ERR_CALLBACK_FAILURE;
}

static int on_end_headers(nghttp3_conn *conn, int64_t id, int fin, void *user, void *stream_user)
{
    (void)conn;
    (void)id;
    (void)fin;
    (void)user;
    if (stream_user)
        gn_session_mux_head(stream_user);
    return 0;
}

static int on_data(nghttp3_conn *conn, int64_t id, const uint8_t *data, size_t len, void *user, void *stream_user)
{
    struct gn_h3_core *c = user;
    struct gn_session_mux_stream *s = stream_user;
    (void)conn;
    if (s && s->paused) {
        /* Count the bytes before calling on_data, because that callback may resume the paused stream. */
        s->unconsumed += len;
        s->stream->handler->on_data(s->stream, gn_slice_of(data, len));
        return 0;
    }
    if (s)
        s->stream->handler->on_data(s->stream, gn_slice_of(data, len));
    c->quic.consume(c->quic.ctx, id, len);
    return 0;
}

static int on_end_stream(nghttp3_conn *conn, int64_t id, void *user, void *stream_user)
{
    struct gn_session_mux_stream *s = stream_user;
    (void)conn;
    (void)user;
    if (!s)
        return 0;
    if (!s->body_ended || s->out.len > 0) {
        /* The server does not need the rest of the request (RFC 9114 section 4.1). */
        struct gn_h3_core *c = core_of(s);
        nghttp3_conn_shutdown_stream_write(c->conn, id);
        c->quic.reset(c->quic.ctx, id, NGHTTP3_H3_NO_ERROR);
    }
    gn_session_mux_end_stream(s, GN_OK, false);
    return 0;
}

static int on_stream_close(nghttp3_conn *conn, int64_t id, uint64_t code, void *user, void *stream_user)
{
    (void)conn;
    (void)id;
    (void)user;
    if (stream_user)
        gn_session_mux_end_stream(stream_user, h3_error_of(code), is_untouched(code));
    return 0;
}

/* Returns any stream whose id is at least `id`, or NULL. The list is not sorted. */
static struct gn_session_mux_stream *any_from(const struct gn_session_mux *m, int64_t id)
{
    GN_LIST_FOR (node, &m->streams) {
        struct gn_session_mux_stream *s = GN_CONTAINER_OF(node, struct gn_session_mux_stream, node);
        if (s->id >= id)
            return s;
    }
    return NULL;
}

/* Handles GOAWAY. The server will not process streams from `id` upwards (RFC 9114 section 5.2). */
static int on_shutdown(nghttp3_conn *conn, int64_t id, void *user)
{
    struct gn_session_mux *m = &of_core(user)->mux;
    struct gn_session_mux_stream *s;
    (void)conn;
    m->over = true;
    while ((s = any_from(m, id)) != NULL) { /* A handler may end any stream, so the list cannot be iterated directly. */
        abandon_h3_request(s);
        gn_session_mux_end_stream(s, GN_E_CLOSED, true);
    }
    return 0;
}

/* ---- Sending ---- */

/* NOLINTNEXTLINE(readability-function-size): nghttp3 gives the parameters */
static nghttp3_ssize on_read_data(nghttp3_conn *conn, int64_t id, nghttp3_vec *vec, size_t count, uint32_t *flags,
                                  void *user, void *stream_user)
{
    struct gn_session_mux_stream *s = stream_user;
    size_t none = 0;
    (void)conn;
    (void)id;
    (void)count;
    if (!s) /* The request was cancelled. */
        return gn_h3_core_lend(user, vec, flags, gn_slice_of(NULL, 0), &none, false);
    return gn_h3_core_lend(user, vec, flags, gn_buffer_slice(&s->out), &s->lent, s->body_ended);
}

static int on_acked(nghttp3_conn *conn, int64_t id, uint64_t len, void *user, void *stream_user)
{
    struct gn_session_mux_stream *s = stream_user;
    (void)conn;
    (void)id;
    (void)user;
    if (s) {
        s->lent -= (size_t)len;
        gn_session_mux_sent(s, (size_t)len);
    }
    return 0;
}

static void on_written(struct gn_h3_core *c, int64_t id)
{
    (void)c;
    (void)id; /* There is nothing to do here, because a request is finished when its response ends. */
}

static enum gn_err open_h3_request_stream(struct h3_session *h, int64_t *id)
{
    enum gn_err err = h->core.quic.open(h->core.quic.ctx, id, false);
    if (err == GN_E_FULL)
        /* This flag is cleared when the event GN_QENGINE_STREAMS_MORE reports that more streams can be opened. */
        h->full = true;
    return err == GN_E_CLOSED ? GN_E_FULL : err;
}

static enum gn_err submit_h3_request(struct gn_session_mux_stream *s, const struct gn_http_header *fields, size_t len)
{
    static const nghttp3_data_reader body = {.read_data = on_read_data};
    struct gn_h3_core *c = core_of(s);
    nghttp3_nv nv[GN_SESSION_MUX_REQUEST_MAX];
    GN_CHECK(len <= GN_ARRAY_LEN(nv));
    enum gn_err err = open_h3_request_stream(of_core(c), &s->id);
    if (err)
        return err;
    for (size_t i = 0; i < len; i++)
        nv[i] = gn_h3_core_nv(&fields[i]);
    int rv = nghttp3_conn_submit_request(c->conn, s->id, nv, len, s->body_ended ? NULL : &body, s);
    if (rv == 0)
        return GN_OK;
    c->quic.reset(c->quic.ctx, s->id, NGHTTP3_H3_REQUEST_CANCELLED);
    return rv == NGHTTP3_ERR_CONN_CLOSING ? GN_E_FULL : GN_E_NO_MEMORY;
}

static void resume_h3_request(struct gn_session_mux_stream *s)
{
    gn_h3_core_resume(core_of(s), s->id);
}

static void consume_h3_response(struct gn_session_mux_stream *s, size_t len)
{
    struct gn_h3_core *c = core_of(s);
    c->quic.consume(c->quic.ctx, s->id, len);
}

static void forget_h3_request(struct gn_session_mux_stream *s)
{
    int rv = nghttp3_conn_set_stream_user_data(core_of(s)->conn, s->id, NULL);
    (void)rv; /* An error only means that nghttp3 has already closed the stream. */
}

static size_t h3_capacity(const struct gn_session *base)
{
    const struct h3_session *s = GN_CONTAINER_OF_CONST(base, struct h3_session, mux.base);
    const struct gn_session_mux *m = &s->mux;
    bool none = m->over || s->full || s->core.over || m->streams_len >= m->config.streams;
    return none ? 0 : m->config.streams - m->streams_len;
}

static bool h3_is_over(const struct gn_session *base)
{
    const struct h3_session *s = GN_CONTAINER_OF_CONST(base, struct h3_session, mux.base);
    return (s->mux.over || s->core.over) && s->mux.streams_len == 0;
}

/* ---- Functions for the driver ---- */

static void reset_by_server(struct h3_session *h, const struct gn_qengine_event *e)
{
    GN_LIST_FOR (node, &h->mux.streams) {
        struct gn_session_mux_stream *s = GN_CONTAINER_OF(node, struct gn_session_mux_stream, node);
        if (s->id == e->stream) {
            abandon_h3_request(s);
            gn_session_mux_end_stream(s, h3_error_of(e->app_error), is_untouched(e->app_error));
            return;
        }
    }
}

void gn_session_h3_event(struct gn_session *base, const struct gn_qengine_event *event)
{
    struct h3_session *s = h3_session_of(base);
    gn_h3_core_event(&s->core, event);
    if (event->type == GN_QENGINE_STREAMS_MORE)
        s->full = false;
    else if (event->type == GN_QENGINE_STREAM_RESET && event->stream % 4 == 0)
        reset_by_server(s, event);
    if (s->core.over)
        gn_session_mux_end_all(&s->mux, GN_E_MALFORMED);
}

void gn_session_h3_write(struct gn_session *base)
{
    struct h3_session *s = h3_session_of(base);
    gn_h3_core_write(&s->core);
    gn_session_mux_room(base);
    gn_h3_core_write(&s->core);
    if (s->core.over)
        gn_session_mux_end_all(&s->mux, GN_E_CLOSED);
}

/* ---- Creation and destruction ---- */

static void free_h3_session(struct gn_session *base)
{
    struct h3_session *s = h3_session_of(base);
    GN_CHECK(s->mux.streams_len == 0);
    gn_h3_core_fini(&s->core);
    gn_alloc_free(s->mux.config.alloc, s);
}

static enum gn_err init_h3_core(struct h3_session *s, const struct gn_h3_quic *quic)
{
    static const nghttp3_callbacks callbacks = {
        .acked_stream_data = on_acked,
        .stream_close = on_stream_close,
        .recv_data = on_data,
        .recv_header = on_header,
        .end_headers = on_end_headers,
        .end_stream = on_end_stream,
        .shutdown = on_shutdown,
    };
    const struct gn_h3_core_config core = {
        .alloc = s->mux.config.alloc,
        .quic = *quic,
        .callbacks = &callbacks,
        .head_max = s->mux.config.head_max,
        .on_written = on_written,
    };
    return gn_h3_core_init(&s->core, &core);
}

enum gn_err gn_session_h3(struct gn_session **out, const struct gn_session_config *config,
                          const struct gn_h3_quic *quic)
{
    static const struct gn_session_type type = {
        .request = gn_session_mux_request,
        .write = gn_session_mux_write,
        .room_of = gn_session_mux_room_of,
        .end = gn_session_mux_end,
        .pause = gn_session_mux_pause,
        .cancel = gn_session_mux_cancel,
        .capacity = h3_capacity,
        .is_over = h3_is_over,
        .free = free_h3_session,
        .eof = gn_session_mux_eof,
    };
    static const struct gn_session_mux_wire wire = {.submit = submit_h3_request,
                                                    .resume = resume_h3_request,
                                                    .consume = consume_h3_response,
                                                    .abandon = abandon_h3_request,
                                                    .forget = forget_h3_request};
    struct h3_session *s = gn_alloc_zeroed(config->alloc, 1, sizeof *s);
    *out = NULL;
    if (!s)
        return GN_E_NO_MEMORY;
    gn_session_mux_init(&s->mux, config, &type, &wire);
    enum gn_err err = init_h3_core(s, quic);
    if (err) {
        gn_alloc_free(config->alloc, s);
        return err;
    }
    *out = &s->mux.base;
    return GN_OK;
}
