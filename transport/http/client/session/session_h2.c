/* transport/http/client/session/session_h2.c - an HTTP/2 client session (RFC 9113), built on nghttp2. */
#include <nghttp2/nghttp2.h>
#include <string.h>

#include "base/check.h"
#include "transport/http/client/session/session_mux.h"

/* Maximum number of unsent frames, in addition to two for each request. nghttp2 limits only its acknowledgements, so a
 * server that does not read could fill the memory with the resets that it provokes, for example with PUSH_PROMISE. */
#define QUEUED_FRAMES_MAX 10000U

struct h2_session {
    struct gn_session_mux mux;
    nghttp2_session *session;
    uint64_t now_ms; /* The time of the latest input. */
    bool is_flooded; /* The session has exceeded QUEUED_FRAMES_MAX, and ignores further input. */
};

static struct h2_session *h2_session_of(struct gn_session *s)
{
    return GN_CONTAINER_OF(s, struct h2_session, mux.base);
}

static nghttp2_session *nghttp2_session_of(const struct gn_session_mux_stream *s)
{
    return GN_CONTAINER_OF(s->mux, struct h2_session, mux)->session;
}

/* Returns the request on stream `id`, or NULL if it has ended or was cancelled. */
static struct gn_session_mux_stream *find_h2_request(struct h2_session *s, int32_t id)
{
    return nghttp2_session_get_stream_user_data(s->session, id);
}

static void reset_h2_request(nghttp2_session *session, int32_t id, uint32_t code)
{
    int rc = nghttp2_submit_rst_stream(session, NGHTTP2_FLAG_NONE, id, code);
    (void)rc; /* If memory ran out, the next read or write reports the error. */
}

/* ---- nghttp2 callbacks ---- */

/* NOLINTNEXTLINE(readability-function-size): nghttp2 gives the parameters */
static int on_header(nghttp2_session *session, const nghttp2_frame *frame, const uint8_t *name, size_t name_len,
                     const uint8_t *value, size_t value_len, uint8_t flags, void *user)
{
    struct gn_session_mux_stream *s = find_h2_request(user, frame->hd.stream_id);
    (void)session;
    (void)flags;
    if (!s || s->head_done)
        return 0; /* nghttp2 validates trailers, and the session discards them. */
    bool kept = gn_session_mux_field(s, gn_slice_of(name, name_len), gn_slice_of(value, value_len));
    return kept ? 0 : NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
}

/* Fails all requests after a GOAWAY with HTTP_1_1_REQUIRED. The server may have processed the streams up to `last`
 * (RFC 9113 section 6.8). */
static void end_for_http1(struct h2_session *h, int32_t last)
{
    struct gn_list_node *node;
    while ((node = gn_list_first(&h->mux.streams)) != NULL) {
        struct gn_session_mux_stream *s = GN_CONTAINER_OF(node, struct gn_session_mux_stream, node);
        gn_session_mux_end_stream(s, GN_E_UNSUPPORTED, s->id > last);
    }
}

static int on_frame(nghttp2_session *session, const nghttp2_frame *frame, void *user)
{
    struct h2_session *h = user;
    int32_t id = frame->hd.stream_id;
    if (frame->hd.type == NGHTTP2_GOAWAY) {
        h->mux.over = true;
        if (frame->goaway.error_code == NGHTTP2_HTTP_1_1_REQUIRED)
            end_for_http1(h, frame->goaway.last_stream_id);
        return 0;
    }
    if (frame->hd.type != NGHTTP2_HEADERS && frame->hd.type != NGHTTP2_DATA)
        return 0;
    struct gn_session_mux_stream *s = find_h2_request(h, id);
    if (s && frame->hd.type == NGHTTP2_HEADERS && !s->head_done)
        gn_session_mux_head(s);
    s = find_h2_request(h, id); /* The handler may have cancelled the request. */
    if (!s || !(frame->hd.flags & NGHTTP2_FLAG_END_STREAM))
        return 0;
    if (!s->body_ended || s->out.len > 0)
        /* The server does not need the rest of the request (RFC 9113 section 8.1). */
        reset_h2_request(session, id, NGHTTP2_CANCEL);
    gn_session_mux_end_stream(s, GN_OK, false);
    return 0;
}

static void consume_h2_response(struct gn_session_mux_stream *s, size_t len)
{
    const struct h2_session *h = h2_session_of(&s->mux->base);
    const struct gn_session_config *config = &s->mux->config;
    size_t *growth = s->unconsumed == 0 ? config->window_growth : NULL; /* A reader that had paused has not kept up. */
    const size_t size = gn_window_consume(&s->window, growth, config->window, len, h->now_ms);
    int rc = nghttp2_session_consume_stream(h->session, (int32_t)s->id, len);
    if (rc == 0 && size > 0)
        rc = nghttp2_session_set_local_window_size(h->session, NGHTTP2_FLAG_NONE, (int32_t)s->id, (int32_t)size);
    (void)rc; /* If memory ran out, the next read or write reports the error. */
}

/* Replenishes the connection's flow control window immediately, so that a paused response blocks only its own
 * stream. */
static int on_data(nghttp2_session *session, uint8_t flags, int32_t id, const uint8_t *data, size_t len, void *user)
{
    struct gn_session_mux_stream *s = find_h2_request(user, id);
    (void)flags;
    if (nghttp2_session_consume_connection(session, len) != 0)
        return NGHTTP2_ERR_CALLBACK_FAILURE;
    if (!s)
        return 0;
    s->stream->handler->on_data(s->stream, gn_slice_of(data, len));
    s = find_h2_request(user, id);
    if (s && s->paused)
        s->unconsumed += len;
    else if (s && len > 0)
        consume_h2_response(s, len);
    return 0;
}

static int on_stream_close(nghttp2_session *session, int32_t id, uint32_t code, void *user)
{
    struct gn_session_mux_stream *s = find_h2_request(user, id);
    enum gn_err err = code == NGHTTP2_PROTOCOL_ERROR      ? GN_E_MALFORMED
                      : code == NGHTTP2_HTTP_1_1_REQUIRED ? GN_E_UNSUPPORTED
                                                          : GN_E_CLOSED;
    (void)session;
    /* REFUSED_STREAM means that the request was not processed (RFC 9113 section 8.7). nghttp2 also uses it for
     * streams above a GOAWAY's last id. */
    if (s)
        gn_session_mux_end_stream(s, err, code == NGHTTP2_REFUSED_STREAM || code == NGHTTP2_HTTP_1_1_REQUIRED);
    return 0;
}

/* ---- Sending ---- */

/* NOLINTNEXTLINE(readability-function-size): nghttp2 gives the parameters */
static ssize_t read_body(nghttp2_session *session, int32_t id, uint8_t *out, size_t cap, uint32_t *flags,
                         nghttp2_data_source *source, void *user)
{
    struct gn_session_mux_stream *s = find_h2_request(user, id);
    (void)session;
    (void)source;
    if (!s)
        return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
    size_t len = s->out.len < cap ? s->out.len : cap;
    if (len > 0)
        memcpy(out, gn_buffer_slice(&s->out).data, len);
    gn_session_mux_sent(s, len);
    if (s->out.len == 0 && s->body_ended)
        *flags |= NGHTTP2_DATA_FLAG_EOF;
    return len == 0 && !s->body_ended ? NGHTTP2_ERR_DEFERRED : (ssize_t)len;
}

static nghttp2_nv nv_of(const struct gn_http_header *field)
{
    /* The casts drop const. nghttp2 copies the name and value without modifying them. */
    uintptr_t name = (uintptr_t)field->name.data, value = (uintptr_t)field->value.data;
    return (nghttp2_nv){
        .name = (uint8_t *)name, .namelen = field->name.len, .value = (uint8_t *)value, .valuelen = field->value.len};
}

static enum gn_err submit_h2_request(struct gn_session_mux_stream *s, const struct gn_http_header *fields, size_t len)
{
    const nghttp2_data_provider body = {.read_callback = read_body};
    nghttp2_nv nv[GN_SESSION_MUX_REQUEST_MAX];
    GN_CHECK(len <= GN_ARRAY_LEN(nv));
    for (size_t i = 0; i < len; i++)
        nv[i] = nv_of(&fields[i]);
    s->id = nghttp2_submit_request(nghttp2_session_of(s), NULL, nv, len, s->body_ended ? NULL : &body, s);
    if (s->id == NGHTTP2_ERR_STREAM_ID_NOT_AVAILABLE)
        s->mux->over = true;
    return s->id > 0 ? GN_OK : s->id == NGHTTP2_ERR_NOMEM ? GN_E_NO_MEMORY : GN_E_FULL;
}

static void resume_h2_request(struct gn_session_mux_stream *s)
{
    int rc = nghttp2_session_resume_data(nghttp2_session_of(s), (int32_t)s->id);
    (void)rc; /* An error only means that nghttp2 was not waiting for more data on this stream. */
}

static void abandon_h2_request(struct gn_session_mux_stream *s)
{
    reset_h2_request(nghttp2_session_of(s), (int32_t)s->id, NGHTTP2_CANCEL);
}

static void forget_h2_request(struct gn_session_mux_stream *s)
{
    gn_window_fini(&s->window, s->mux->config.window_growth);
    int rc = nghttp2_session_set_stream_user_data(nghttp2_session_of(s), (int32_t)s->id, NULL);
    (void)rc; /* An error only means that nghttp2 has already closed the stream. */
}

/* ---- Input and output ---- */

static void read_h2_responses(struct gn_session *base, struct gn_slice bytes, uint64_t now_ms)
{
    struct h2_session *s = h2_session_of(base);
    if (s->is_flooded)
        return;
    s->now_ms = now_ms;
    ssize_t n = nghttp2_session_mem_recv(s->session, bytes.data, bytes.len);
    s->is_flooded =
        nghttp2_session_get_outbound_queue_size(s->session) > QUEUED_FRAMES_MAX + 2 * (uint64_t)s->mux.config.streams;
    if (n < 0 || s->is_flooded)
        gn_session_mux_end_all(&s->mux, n == NGHTTP2_ERR_NOMEM ? GN_E_NO_MEMORY : GN_E_MALFORMED);
    else if (nghttp2_session_want_read(s->session) == 0 && nghttp2_session_want_write(s->session) == 0)
        gn_session_mux_end_all(&s->mux, GN_E_CLOSED);
}

static enum gn_err take_h2_output(struct gn_session *base, struct gn_buffer *out, size_t max)
{
    struct h2_session *s = h2_session_of(base);
    while (out->len < max) {
        const uint8_t *data = NULL;
        ssize_t n = nghttp2_session_mem_send(s->session, &data);
        if (n < 0)
            return GN_E_NO_MEMORY; /* Running out of memory is the only possible failure here. */
        if (n == 0)
            return GN_OK;
        if (!gn_buffer_append(out, s->mux.config.alloc, data, (size_t)n))
            return GN_E_NO_MEMORY;
    }
    return GN_OK;
}

static bool h2_wants_read(const struct gn_session *base)
{
    (void)base;
    return true;
}

static size_t h2_capacity(const struct gn_session *base)
{
    const struct h2_session *s = GN_CONTAINER_OF_CONST(base, struct h2_session, mux.base);
    const struct gn_session_mux *m = &s->mux;
    size_t theirs = nghttp2_session_get_remote_settings(s->session, NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS);
    size_t max = theirs < m->config.streams ? theirs : m->config.streams;
    return m->over || m->streams_len >= max ? 0 : max - m->streams_len;
}

static bool h2_is_over(const struct gn_session *base)
{
    const struct h2_session *s = GN_CONTAINER_OF_CONST(base, struct h2_session, mux.base);
    return s->mux.over && s->mux.streams_len == 0;
}

static void ping_h2_server(struct gn_session *base)
{
    struct h2_session *s = h2_session_of(base);
    int rc = nghttp2_submit_ping(s->session, NGHTTP2_FLAG_NONE, NULL);
    (void)rc; /* If memory ran out, the next read or write reports the error. */
    s->mux.base.kick(s->mux.base.ctx);
}

/* ---- Creation and destruction ---- */

static void free_h2_session(struct gn_session *base)
{
    struct h2_session *s = h2_session_of(base);
    GN_CHECK(s->mux.streams_len == 0);
    nghttp2_session_del(s->session);
    gn_alloc_free(s->mux.config.alloc, s);
}

static bool create_h2_session(struct h2_session *s)
{
    nghttp2_session_callbacks *calls = NULL;
    nghttp2_option *option = NULL;
    const nghttp2_settings_entry settings[] = {
        {NGHTTP2_SETTINGS_ENABLE_PUSH, 0},
        {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, s->mux.config.window},
        {NGHTTP2_SETTINGS_MAX_HEADER_LIST_SIZE, (uint32_t)s->mux.config.head_max},
    };
    bool made = false;
    if (nghttp2_session_callbacks_new(&calls) != 0 || nghttp2_option_new(&option) != 0)
        goto end;
    nghttp2_session_callbacks_set_on_header_callback(calls, on_header);
    nghttp2_session_callbacks_set_on_frame_recv_callback(calls, on_frame);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(calls, on_data);
    nghttp2_session_callbacks_set_on_stream_close_callback(calls, on_stream_close);
    nghttp2_option_set_no_auto_window_update(option, 1);
    /* Use the C library's allocator, for the reason given at gn_h2_config.library. */
    made = nghttp2_session_client_new2(&s->session, calls, s, option) == 0 &&
           nghttp2_submit_settings(s->session, NGHTTP2_FLAG_NONE, settings, GN_ARRAY_LEN(settings)) == 0 &&
           nghttp2_session_set_local_window_size(s->session, NGHTTP2_FLAG_NONE, 0, GN_WINDOW_CONNECTION) == 0;
end:
    nghttp2_session_callbacks_del(calls);
    nghttp2_option_del(option);
    return made;
}

enum gn_err gn_session_h2(struct gn_session **out, const struct gn_session_config *config)
{
    static const struct gn_session_type type = {
        .request = gn_session_mux_request,
        .write = gn_session_mux_write,
        .room_of = gn_session_mux_room_of,
        .end = gn_session_mux_end,
        .pause = gn_session_mux_pause,
        .cancel = gn_session_mux_cancel,
        .capacity = h2_capacity,
        .is_over = h2_is_over,
        .free = free_h2_session,
        .read = read_h2_responses,
        .eof = gn_session_mux_eof,
        .take = take_h2_output,
        .room = gn_session_mux_room,
        .wants_read = h2_wants_read,
        .probe = ping_h2_server,
    };
    static const struct gn_session_mux_wire wire = {.submit = submit_h2_request,
                                                    .resume = resume_h2_request,
                                                    .consume = consume_h2_response,
                                                    .abandon = abandon_h2_request,
                                                    .forget = forget_h2_request};
    struct h2_session *s = gn_alloc_zeroed(config->alloc, 1, sizeof *s);
    *out = NULL;
    if (!s)
        return GN_E_NO_MEMORY;
    gn_session_mux_init(&s->mux, config, &type, &wire);
    if (!create_h2_session(s)) {
        free_h2_session(&s->mux.base);
        return GN_E_NO_MEMORY;
    }
    *out = &s->mux.base;
    return GN_OK;
}
