#include "transport/http/client/session/session_mux.h"

#include <stdio.h>

#include "base/check.h"

#define HEAD_MAX ((size_t)64 * 1024)
#define QUEUE_MAX ((size_t)256 * 1024)
#define WINDOW ((uint32_t)256 * 1024)
#define STREAMS 100U
/* Bytes that each field adds to the header size, in addition to its name and value (RFC 9113 section 6.5.2, RFC 9114
 * section 4.2.2). */
#define FIELD_OVERHEAD 32U
#define NUMBER_MAX 21U

static struct gn_session_mux *session_mux_of(struct gn_session *base)
{
    return GN_CONTAINER_OF(base, struct gn_session_mux, base);
}

static void kick_session(struct gn_session_mux *m)
{
    m->base.kick(m->base.ctx);
}

void gn_session_mux_init(struct gn_session_mux *m, const struct gn_session_config *config,
                         const struct gn_session_type *type, const struct gn_session_mux_wire *wire)
{
    *m = (struct gn_session_mux){.config = *config, .wire = wire};
    m->base = (struct gn_session){.type = type, .kick = config->kick, .ctx = config->ctx};
    m->config.head_max = config->head_max ? config->head_max : HEAD_MAX;
    m->config.queue_max = config->queue_max ? config->queue_max : QUEUE_MAX;
    m->config.window = config->window ? config->window : WINDOW;
    m->config.streams = config->streams ? config->streams : STREAMS;
    gn_list_init(&m->streams);
}

/* ---- Ending a request ---- */

static void free_session_request(struct gn_session_mux_stream *s)
{
    const struct gn_alloc *alloc = s->mux->config.alloc;
    s->mux->wire->forget(s);
    gn_list_remove(&s->node);
    s->mux->streams_len--;
    s->stream->session = NULL;
    s->stream->inner = NULL;
    gn_http_fields_fini(&s->head, alloc);
    gn_buffer_fini(&s->out, alloc);
    gn_alloc_free(alloc, s);
}

void gn_session_mux_end_stream(struct gn_session_mux_stream *s, enum gn_err err, bool untouched)
{
    struct gn_session_stream *stream = s->stream;
    free_session_request(s);
    stream->handler->on_end(stream, err, untouched);
}

void gn_session_mux_end_all(struct gn_session_mux *m, enum gn_err err)
{
    struct gn_list_node *node;
    m->over = true;
    while ((node = gn_list_first(&m->streams)) != NULL)
        gn_session_mux_end_stream(GN_CONTAINER_OF(node, struct gn_session_mux_stream, node), err, false);
}

void gn_session_mux_eof(struct gn_session *base, enum gn_err err, bool clean)
{
    (void)clean; /* Unlike in HTTP/1.1, closing the connection never marks the end of an HTTP/2 or HTTP/3 response. */
    gn_session_mux_end_all(session_mux_of(base), err);
}

void gn_session_mux_cancel(struct gn_session_stream *stream)
{
    struct gn_session_mux_stream *s = stream->inner;
    struct gn_session_mux *m = s->mux;
    m->wire->abandon(s);
    free_session_request(s);
    kick_session(m);
}

/* ---- Response head ---- */

bool gn_session_mux_field(struct gn_session_mux_stream *s, struct gn_slice name, struct gn_slice value)
{
    const struct gn_session_config *config = &s->mux->config;
    uint64_t status;
    s->head_cost += name.len + value.len + FIELD_OVERHEAD;
    if (s->head_cost > config->head_max || s->head.len == GN_SESSION_MUX_FIELDS_MAX) {
        s->too_big = true;
        return true;
    }
    if (gn_http_slice_is(name, ":status")) {
        /* nghttp2 or nghttp3 has already checked that the status has three digits. */
        s->status = gn_http_number(&status, value) ? 0 : (unsigned)status;
        return true;
    }
    return gn_http_fields_add(&s->head, config->alloc, name, value);
}

void gn_session_mux_head(struct gn_session_mux_stream *s)
{
    if (s->too_big || s->status < 100) {
        s->mux->wire->abandon(s);
        gn_session_mux_end_stream(s, s->too_big ? GN_E_LIMIT : GN_E_MALFORMED, false);
    } else if (s->status < 200) {
        if (s->stream->handler->on_interim)
            s->stream->handler->on_interim(s->stream, s->status, gn_http_fields_all(&s->head));
        gn_http_fields_clear(&s->head);
    } else {
        s->head_done = true;
        s->stream->handler->on_head(s->stream, s->status, gn_http_fields_all(&s->head));
    }
}

/* ---- Request ---- */

static enum gn_err submit_session_request(struct gn_session_mux_stream *s, const struct gn_session_request *q)
{
    struct gn_http_header fields[GN_SESSION_MUX_REQUEST_MAX];
    char length[NUMBER_MAX];
    size_t n = 0;
    if (q->headers.len > GN_SESSION_MUX_FIELDS_MAX || !gn_http_headers_are_sendable(q->headers) ||
        !gn_http_is_token(q->method))
        return GN_E_INVALID;
    fields[n++] = (struct gn_http_header){gn_slice_str(":method"), q->method};
    fields[n++] = gn_http_header_of(":scheme", q->secure ? "https" : "http");
    fields[n++] = (struct gn_http_header){gn_slice_str(":authority"), q->authority};
    fields[n++] = (struct gn_http_header){gn_slice_str(":path"), q->target};
    if (q->length < GN_SESSION_NO_BODY) {
        (void)snprintf(length, sizeof length, "%llu", (unsigned long long)q->length);
        fields[n++] = gn_http_header_of("content-length", length);
    }
    for (size_t i = 0; i < q->headers.len; i++)
        fields[n++] = q->headers.items[i];
    s->body_ended = q->length == GN_SESSION_NO_BODY || q->length == 0;
    s->low = !s->body_ended;
    return s->mux->wire->submit(s, fields, n);
}

enum gn_err gn_session_mux_request(struct gn_session *base, struct gn_session_stream *stream,
                                   const struct gn_session_request *q)
{
    struct gn_session_mux *m = session_mux_of(base);
    if (q->tunnel)
        return GN_E_UNSUPPORTED;
    if (base->type->capacity(base) == 0)
        return GN_E_FULL;
    struct gn_session_mux_stream *s = gn_alloc_zeroed(m->config.alloc, 1, sizeof *s);
    if (!s)
        return GN_E_NO_MEMORY;
    s->mux = m;
    s->stream = stream;
    enum gn_err err = submit_session_request(s, q);
    if (err) {
        gn_alloc_free(m->config.alloc, s);
        return err;
    }
    gn_list_push_back(&m->streams, &s->node);
    m->streams_len++;
    stream->session = base;
    stream->inner = s;
    kick_session(m);
    return GN_OK;
}

size_t gn_session_mux_room_of(const struct gn_session_stream *stream)
{
    const struct gn_session_mux_stream *s = stream->inner;
    size_t max = s->mux->config.queue_max;
    return s->out.len < max ? max - s->out.len : 0;
}

void gn_session_mux_sent(struct gn_session_mux_stream *s, size_t len)
{
    if (len == 0)
        return;
    gn_buffer_consume(&s->out, len);
    if (s->stream->handler->on_sent)
        s->stream->handler->on_sent(s->stream);
}

/* Tells the HTTP/2 or HTTP/3 layer and the owner of the socket that the stream has more data to send. */
static void resume_session_request(struct gn_session_mux_stream *s)
{
    s->mux->wire->resume(s);
    kick_session(s->mux);
}

enum gn_err gn_session_mux_write(struct gn_session_stream *stream, struct gn_slice data)
{
    struct gn_session_mux_stream *s = stream->inner;
    const struct gn_session_config *config = &s->mux->config;
    GN_CHECK(!s->body_ended);
    if (s->out.len > 0 && data.len > gn_session_mux_room_of(stream)) {
        s->low = true;
        return GN_E_FULL;
    }
    if (!gn_buffer_append(&s->out, config->alloc, data.data, data.len))
        return GN_E_NO_MEMORY;
    if (s->out.len > config->queue_max / 2)
        s->low = true;
    resume_session_request(s);
    return GN_OK;
}

void gn_session_mux_end(struct gn_session_stream *stream)
{
    struct gn_session_mux_stream *s = stream->inner;
    s->body_ended = true;
    resume_session_request(s);
}

void gn_session_mux_pause(struct gn_session_stream *stream, bool paused)
{
    struct gn_session_mux_stream *s = stream->inner;
    s->paused = paused;
    if (paused)
        return;
    if (s->unconsumed > 0)
        s->mux->wire->consume(s, s->unconsumed);
    s->unconsumed = 0;
    kick_session(s->mux);
}

void gn_session_mux_room(struct gn_session *base)
{
    struct gn_session_mux *m = session_mux_of(base);
    struct gn_list waiting;
    struct gn_list_node *node;
    gn_list_init(&waiting);
    /* A handler may end any stream, so the list cannot be iterated directly. */
    while ((node = gn_list_pop_front(&m->streams)) != NULL)
        gn_list_push_back(&waiting, node);
    while ((node = gn_list_pop_front(&waiting)) != NULL) {
        struct gn_session_mux_stream *s = GN_CONTAINER_OF(node, struct gn_session_mux_stream, node);
        gn_list_push_back(&m->streams, node);
        if (!s->low || s->body_ended || s->out.len > m->config.queue_max / 2)
            continue;
        s->low = false;
        if (s->stream->handler->on_room)
            s->stream->handler->on_room(s->stream);
    }
}
