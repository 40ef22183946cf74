#include "transport/http/h3/h3_core.h"

#include "base/check.h"

#define VECTORS 16U
#define TABLE_MAX 4096U  /* Size of the QPACK dynamic table that the peer's encoder may use. */
#define BLOCKED_MAX 16U  /* Maximum streams that may be blocked on QPACK table updates. */
#define PIECE_MAX 65536U /* Maximum body bytes per write, so that streams share the connection fairly. */
/* A malformed message should fail only its own stream (RFC 9114 section 4.1.2), but nghttp3 does not promise that a
 * connection is usable after any error. The tests and the fuzzers show that only for the built-in version, so any other
 * version closes the connection, which section 8 allows. */
#define SURVIVES_MALFORMED_MESSAGE (NGHTTP3_VERSION_NUM == 0x010800)

/* ---- Memory allocation ---- */

static void *mem_malloc(size_t size, void *user)
{
    const struct gn_alloc *a = user;
    return a->realloc(a->ctx, NULL, size);
}

static void mem_free(void *p, void *user)
{
    const struct gn_alloc *a = user;
    a->free(a->ctx, p);
}

static void *mem_calloc(size_t n, size_t size, void *user)
{
    const struct gn_alloc *a = user;
    return a->calloc(a->ctx, n, size);
}

static void *mem_realloc(void *p, size_t size, void *user)
{
    const struct gn_alloc *a = user;
    return a->realloc(a->ctx, p, size);
}

/* ---- nghttp3 callbacks ---- */

static int on_stop_sending(nghttp3_conn *conn, int64_t id, uint64_t code, void *user, void *stream_user)
{
    struct gn_h3_core *c = user;
    (void)conn;
    (void)stream_user;
    c->quic.stop(c->quic.ctx, id, code);
    return 0;
}

static int on_reset_stream(nghttp3_conn *conn, int64_t id, uint64_t code, void *user, void *stream_user)
{
    struct gn_h3_core *c = user;
    (void)stream_user;
    nghttp3_conn_shutdown_stream_write(conn, id);
    c->quic.reset(c->quic.ctx, id, code);
    return 0;
}

static int on_deferred_consume(nghttp3_conn *conn, int64_t id, size_t len, void *user, void *stream_user)
{
    struct gn_h3_core *c = user;
    (void)conn;
    (void)stream_user;
    c->quic.consume(c->quic.ctx, id, len);
    return 0;
}

/* ---- Creation and destruction ---- */

static enum gn_err create_nghttp3_conn(struct gn_h3_core *c, const struct gn_h3_core_config *config)
{
    nghttp3_callbacks callbacks = *config->callbacks;
    nghttp3_settings settings;
    callbacks.stop_sending = on_stop_sending;
    callbacks.reset_stream = on_reset_stream;
    callbacks.deferred_consume = on_deferred_consume;
    nghttp3_settings_default(&settings);
    settings.max_field_section_size = config->head_max < INT32_MAX ? config->head_max : INT32_MAX;
    settings.qpack_max_dtable_capacity = TABLE_MAX;
    /* With a dynamic table, nghttp3's encoder queues any amount of data for a peer that does not read it. After 255
     * entries, it also writes references that a peer with a larger table cannot decode. */
    settings.qpack_encoder_max_dtable_capacity = 0;
    settings.qpack_blocked_streams = BLOCKED_MAX;
    settings.enable_connect_protocol = config->streams_max > 0;
    int rv = config->streams_max > 0 ? nghttp3_conn_server_new(&c->conn, &callbacks, &settings, &c->mem, c)
                                     : nghttp3_conn_client_new(&c->conn, &callbacks, &settings, &c->mem, c);
    if (rv != 0)
        return GN_E_NO_MEMORY;
    if (config->streams_max > 0)
        nghttp3_conn_set_max_client_streams_bidi(c->conn, config->streams_max);
    return GN_OK;
}

static enum gn_err bind_streams(struct gn_h3_core *c)
{
    int64_t control, encoder, decoder;
    if (c->quic.open(c->quic.ctx, &control, true) || c->quic.open(c->quic.ctx, &encoder, true) ||
        c->quic.open(c->quic.ctx, &decoder, true))
        return GN_E_REFUSED;
    /* Requests may depend on these streams, so no response must delay them. */
    c->quic.set_urgency(c->quic.ctx, control, 0);
    c->quic.set_urgency(c->quic.ctx, encoder, 0);
    c->quic.set_urgency(c->quic.ctx, decoder, 0);
    bool bound = nghttp3_conn_bind_control_stream(c->conn, control) == 0 &&
                 nghttp3_conn_bind_qpack_streams(c->conn, encoder, decoder) == 0;
    return bound ? GN_OK : GN_E_NO_MEMORY;
}

enum gn_err gn_h3_core_init(struct gn_h3_core *c, const struct gn_h3_core_config *config)
{
    union {
        const struct gn_alloc *in;
        void *out;
    } alloc = {.in = config->alloc}; /* nghttp3_mem.user_data is not const, but the callbacks treat it as const. */
    *c = (struct gn_h3_core){
        .quic = config->quic,
        .on_written = config->on_written,
        .mem = {.user_data = alloc.out,
                .malloc = mem_malloc,
                .free = mem_free,
                .calloc = mem_calloc,
                .realloc = mem_realloc},
    };
    enum gn_err err = create_nghttp3_conn(c, config);
    if (!err)
        err = bind_streams(c);
    if (err)
        gn_h3_core_fini(c);
    return err;
}

void gn_h3_core_fini(struct gn_h3_core *c)
{
    nghttp3_conn_del(c->conn);
    c->conn = NULL;
}

void gn_h3_core_close(struct gn_h3_core *c, uint64_t code)
{
    if (c->over)
        return;
    c->over = true;
    c->quic.close(c->quic.ctx, code);
}

void gn_h3_core_fail(struct gn_h3_core *c, int rv)
{
    gn_h3_core_close(c, nghttp3_err_infer_quic_app_error_code(rv));
}

void gn_h3_core_abandon(struct gn_h3_core *c, int64_t stream, uint64_t code)
{
    if (nghttp3_conn_shutdown_stream_read(c->conn, stream) != 0) {
        gn_h3_core_close(c, NGHTTP3_H3_INTERNAL_ERROR); /* nghttp3 ran out of memory. */
        return;
    }
    nghttp3_conn_shutdown_stream_write(c->conn, stream);
    c->quic.stop(c->quic.ctx, stream, code);
    c->quic.reset(c->quic.ctx, stream, code);
}

/* ---- Input ---- */

static void feed_nghttp3(struct gn_h3_core *c, int64_t stream, struct gn_slice data, bool fin)
{
    nghttp3_ssize n = nghttp3_conn_read_stream(c->conn, stream, data.data, data.len, fin);
    if (n >= 0)
        c->quic.consume(c->quic.ctx, stream, (uint64_t)n);
    else if (SURVIVES_MALFORMED_MESSAGE && n == NGHTTP3_ERR_MALFORMED_HTTP_MESSAGING && stream % 4 == 0)
        gn_h3_core_abandon(c, stream, NGHTTP3_H3_MESSAGE_ERROR);
    else
        gn_h3_core_fail(c, (int)n);
}

/* The screen edits the bytes of a unidirectional stream, so it needs a copy. */
static void screen_and_feed(struct gn_h3_core *c, const struct gn_qengine_event *e)
{
    uint8_t piece[512];
    size_t at = 0;
    do {
        const size_t len = e->data.len - at < sizeof piece ? e->data.len - at : sizeof piece;
        if (len > 0)
            memcpy(piece, e->data.data + at, len);
        const uint64_t error = gn_h3_screen_read(&c->screen, e->stream, e->offset + at, piece, len);
        at += len;
        if (error)
            gn_h3_core_close(c, error);
        else
            feed_nghttp3(c, e->stream, gn_slice_of(piece, len), e->fin && at == e->data.len);
    } while (at < e->data.len && !c->over);
}

static void read_stream(struct gn_h3_core *c, const struct gn_qengine_event *e)
{
    if (e->stream % 4 >= 2)
        screen_and_feed(c, e);
    else if (e->fin && e->offset + e->data.len == 0 && e->stream % 4 == 0)
        /* A request stream ended without any data (RFC 9114 section 4.1). */
        gn_h3_core_abandon(c, e->stream, NGHTTP3_H3_REQUEST_INCOMPLETE);
    else
        feed_nghttp3(c, e->stream, e->data, e->fin);
}

/* Closes a stream in nghttp3. Closing a control or QPACK stream is a connection error (RFC 9114 section 6.2.1). */
static void close_stream(struct gn_h3_core *c, const struct gn_qengine_event *e)
{
    int rv = nghttp3_conn_close_stream(c->conn, e->stream, e->app_error);
    if (rv != 0 && rv != NGHTTP3_ERR_STREAM_NOT_FOUND)
        gn_h3_core_fail(c, rv);
}

void gn_h3_core_event(struct gn_h3_core *c, const struct gn_qengine_event *e)
{
    int rv = 0;
    if (c->over)
        return;
    switch ((int)e->type) {
    case GN_QENGINE_STREAM_DATA:
        read_stream(c, e);
        break;
    case GN_QENGINE_WRITABLE:
        rv = nghttp3_conn_unblock_stream(c->conn, e->stream);
        gn_h3_core_resume(c, e->stream);
        break;
    case GN_QENGINE_STREAM_STOPPED:
        if (e->stream % 4 >= 2)
            rv = NGHTTP3_ERR_H3_CLOSED_CRITICAL_STREAM;
        else
            nghttp3_conn_shutdown_stream_write(c->conn, e->stream);
        break;
    case GN_QENGINE_STREAM_RESET: /* The caller handles resets of request streams with gn_h3_core_abandon. */
        if (e->stream % 4 >= 2)
            close_stream(c, e);
        break;
    case GN_QENGINE_STREAM_CLOSED:
        close_stream(c, e);
        break;
    default:
        break;
    }
    if (rv != 0)
        gn_h3_core_fail(c, rv);
}

/* ---- Output ---- */

/* A stream is resumed only if it has send space, because nghttp3 0.8 requests data even from blocked streams.
 * GN_QENGINE_WRITABLE resumes the others later. */
void gn_h3_core_resume(struct gn_h3_core *c, int64_t stream)
{
    if (c->quic.room(c->quic.ctx, stream) > 0 && nghttp3_conn_resume_stream(c->conn, stream) != 0)
        gn_h3_core_close(c, NGHTTP3_H3_INTERNAL_ERROR); /* nghttp3 ran out of memory. */
}

nghttp3_ssize gn_h3_core_lend(struct gn_h3_core *c, nghttp3_vec *vec, uint32_t *flags, struct gn_slice out,
                              size_t *lent, bool ends)
{
    size_t left = out.len - *lent;
    size_t len = left < PIECE_MAX ? left : PIECE_MAX;
    /* The cast drops const, because the pointer in nghttp3_vec is not const. */
    uintptr_t at = (uintptr_t)out.data + *lent;
    if (len == left && ends) {
        *flags |= NGHTTP3_DATA_FLAG_EOF;
    } else if (len == 0) {
        c->stream_empty = true;
        return NGHTTP3_ERR_WOULDBLOCK;
    }
    *vec = (nghttp3_vec){.base = (uint8_t *)at, .len = len};
    *lent += len;
    return len > 0;
}

static bool send_pieces(struct gn_h3_core *c, int64_t id, const nghttp3_vec *vec, size_t count, bool fin)
{
    struct gn_slice pieces[VECTORS];
    size_t total = 0;
    for (size_t i = 0; i < count; i++) {
        pieces[i] = gn_slice_of(vec[i].base, vec[i].len);
        total += vec[i].len;
    }
    enum gn_err err = c->quic.write(c->quic.ctx, id, pieces, count, fin);
    if (err == GN_E_CANCELLED || err == GN_E_NOT_FOUND || err == GN_E_INVALID) {
        /* The stream was stopped, closed or reset. */
        nghttp3_conn_shutdown_stream_write(c->conn, id);
        return true;
    }
    if (err || nghttp3_conn_add_write_offset(c->conn, id, total) != 0 ||
        nghttp3_conn_add_ack_offset(c->conn, id, total) != 0) {
        gn_h3_core_close(c, NGHTTP3_H3_INTERNAL_ERROR);
        return false;
    }
    c->written += total;
    if (fin)
        c->on_written(c, id);
    else if (c->quic.room(c->quic.ctx, id) == 0)
        nghttp3_conn_block_stream(c->conn, id);
    return true;
}

void gn_h3_core_write(struct gn_h3_core *c)
{
    while (!c->over) {
        nghttp3_vec vec[VECTORS];
        int64_t id = -1;
        int fin = 0;
        c->stream_empty = false;
        nghttp3_ssize count = nghttp3_conn_writev_stream(c->conn, &id, &fin, vec, VECTORS);
        if (count < 0) {
            gn_h3_core_fail(c, (int)count);
            return;
        }
        /* If nghttp3 only found one stream without data, try again, because a different stream may have data. */
        if (id < 0 && !c->stream_empty)
            return;
        if (id >= 0 && !send_pieces(c, id, vec, (size_t)count, fin != 0))
            return;
    }
}

/* ---- Conversions ---- */

nghttp3_nv gn_h3_core_nv(const struct gn_http_header *field)
{
    /* The casts drop const, because the pointers in nghttp3 0.8 are not const. */
    uintptr_t name = (uintptr_t)field->name.data, value = (uintptr_t)field->value.data;
    return (nghttp3_nv){
        .name = (uint8_t *)name, .namelen = field->name.len, .value = (uint8_t *)value, .valuelen = field->value.len};
}

struct gn_slice gn_h3_core_slice(const nghttp3_rcbuf *buf)
{
    nghttp3_vec vec = nghttp3_rcbuf_get_buf(buf);
    return gn_slice_of(vec.base, vec.len);
}
