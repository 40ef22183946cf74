/* transport/http/client/session/session_h1.c - an HTTP/1.1 client session, which sends one request at a time on a
 * persistent connection. */
#include <string.h>

#include "base/check.h"
#include "transport/http/client/session/session.h"
#include "transport/http/h1/h1.h"
#include "transport/http/h1/h1_chunk.h"
#include "transport/http/h1/h1_write.h"

#define HEAD_MAX ((size_t)64 * 1024)
#define QUEUE_MAX ((size_t)256 * 1024)

struct h1_session {
    struct gn_session base;
    const struct gn_alloc *alloc;
    size_t queue_max;
    struct gn_h1 h1;
    struct gn_buffer out;
    size_t head_left;                 /* Number of bytes at the start of `out` that belong to the request head. */
    struct gn_session_stream *stream; /* The active request, or NULL if the session is idle. */
    uint64_t left;                    /* Remaining bytes of a request body with a declared length. */
    bool chunked;
    bool sent_all;
    bool low; /* True if the sender of the request body is waiting for the on_room callback. */
    bool tunnel;
    bool tunnel_ended; /* Close the tunnel once the queued bytes are sent. */
    bool paused;
    bool over;          /* The connection accepts no more requests. */
    enum gn_err broken; /* Error from ending the request body, which is reported later from the event loop. */
};

static struct h1_session *h1_session_of_stream(const struct gn_session_stream *stream)
{
    return GN_CONTAINER_OF(stream->session, struct h1_session, base);
}

static struct h1_session *h1_session_of(struct gn_session *s)
{
    return GN_CONTAINER_OF(s, struct h1_session, base);
}

static const struct h1_session *h1_session_of_const(const struct gn_session *s)
{
    return GN_CONTAINER_OF_CONST(s, struct h1_session, base);
}

/* ---- Ending a request ---- */

static void end_h1_stream(struct h1_session *s, enum gn_err err, bool untouched)
{
    struct gn_session_stream *stream = s->stream;
    if (!stream)
        return;
    if (err || !s->sent_all || s->out.len > 0 || !s->h1.head || !s->h1.head->keep_alive || s->tunnel)
        s->over = true;
    s->stream = NULL;
    stream->session = NULL;
    stream->handler->on_end(stream, err, untouched);
}

static void cancel_h1_stream(struct gn_session_stream *stream)
{
    struct h1_session *s = h1_session_of_stream(stream);
    s->stream = NULL;
    s->over = true; /* The response has not been read, so the connection cannot be reused. */
    stream->session = NULL;
    s->base.kick(s->base.ctx);
}

/* ---- Sending ---- */

static enum gn_err write_head(struct h1_session *s, const struct gn_session_request *q)
{
    const struct gn_h1_request request = {
        .method = q->method,
        .target = q->target,
        .host = q->authority,
        .headers = q->headers,
        .length = q->length == GN_SESSION_STREAMED  ? GN_H1_WRITE_CHUNKED
                  : q->length == GN_SESSION_NO_BODY ? GN_H1_WRITE_NO_LENGTH
                                                    : q->length,
        .upgrade = q->tunnel,
    };
    size_t cap = 256 + q->method.len + q->target.len + q->authority.len;
    for (size_t i = 0; i < q->headers.len; i++)
        cap += q->headers.items[i].name.len + q->headers.items[i].value.len + 4;
    struct gn_writer w;
    uint8_t *room = gn_buffer_room(&s->out, s->alloc, cap);
    if (!room)
        return GN_E_NO_MEMORY;
    gn_writer_init(&w, room, cap);
    enum gn_err err = gn_h1_write_request(&w, &request);
    if (!err)
        gn_buffer_grow(&s->out, w.len);
    return err;
}

static enum gn_err send_request(struct gn_session *base, struct gn_session_stream *stream,
                                const struct gn_session_request *q)
{
    struct h1_session *s = h1_session_of(base);
    if (s->stream || s->over)
        return GN_E_FULL;
    enum gn_err err = write_head(s, q);
    if (err)
        return err;
    gn_h1_next(&s->h1, gn_http_slice_is(q->method, "HEAD"));
    if (q->tunnel)
        gn_h1_expect_tunnel(&s->h1, 101);
    s->stream = stream;
    s->head_left = s->out.len;
    s->chunked = q->length == GN_SESSION_STREAMED;
    s->left = q->length == GN_SESSION_NO_BODY ? 0 : q->length;
    s->sent_all = !s->chunked && s->left == 0;
    s->low = !s->sent_all;
    s->paused = false;
    stream->session = base;
    s->base.kick(s->base.ctx);
    return GN_OK;
}

static size_t queued_body_len(const struct h1_session *s)
{
    return s->out.len - s->head_left;
}

static size_t room_of(const struct gn_session_stream *stream)
{
    const struct h1_session *s = h1_session_of_stream(stream);
    size_t used = queued_body_len(s);
    return used < s->queue_max ? s->queue_max - used : 0;
}

static bool append_chunk(struct h1_session *s, struct gn_slice data)
{
    uint8_t line[GN_H1_CHUNK_HEAD_MAX];
    size_t before = s->out.len;
    if (gn_buffer_append(&s->out, s->alloc, line, gn_h1_chunk_write_head(line, data.len)) &&
        gn_buffer_append(&s->out, s->alloc, data.data, data.len) && gn_buffer_append(&s->out, s->alloc, "\r\n", 2))
        return true;
    s->out.len = before;
    return false;
}

static enum gn_err write_data(struct gn_session_stream *stream, struct gn_slice data)
{
    struct h1_session *s = h1_session_of_stream(stream);
    GN_CHECK(!s->sent_all || s->tunnel);
    if (data.len == 0)
        return GN_OK;
    if (queued_body_len(s) > 0 && data.len > room_of(stream)) {
        s->low = true;
        return GN_E_FULL;
    }
    if (!s->chunked && !s->tunnel && data.len > s->left)
        return GN_E_LIMIT;
    if (!(s->chunked && !s->tunnel ? append_chunk(s, data) : gn_buffer_append(&s->out, s->alloc, data.data, data.len)))
        return GN_E_NO_MEMORY;
    if (!s->chunked && !s->tunnel) {
        s->left -= data.len;
        s->sent_all = s->left == 0;
    }
    if (queued_body_len(s) > s->queue_max / 2)
        s->low = true;
    s->base.kick(s->base.ctx);
    return GN_OK;
}

static void end_h1_sending(struct gn_session_stream *stream)
{
    struct h1_session *s = h1_session_of_stream(stream);
    if (s->tunnel) {
        s->tunnel_ended = true;
        s->base.kick(s->base.ctx);
    }
    if (s->sent_all)
        return;
    if (!s->chunked)
        s->broken = GN_E_INVALID; /* The body is shorter than declared, so the server would wait for the rest. */
    else if (gn_buffer_append(&s->out, s->alloc, "0\r\n\r\n", 5))
        s->sent_all = true;
    else
        s->broken = GN_E_NO_MEMORY;
    s->base.kick(s->base.ctx);
}

static void pause_h1_stream(struct gn_session_stream *stream, bool paused)
{
    struct h1_session *s = h1_session_of_stream(stream);
    s->paused = paused;
    s->base.kick(s->base.ctx);
}

static enum gn_err take_h1_output(struct gn_session *base, struct gn_buffer *out, size_t max)
{
    struct h1_session *s = h1_session_of(base);
    size_t len = s->out.len < max ? s->out.len : max;
    if (len == 0)
        return GN_OK;
    s->head_left -= len < s->head_left ? len : s->head_left;
    if (out->len == 0 && len == s->out.len) { /* In the common case, swap the buffers instead of copying. */
        struct gn_buffer spare = *out;
        *out = s->out;
        s->out = spare;
        return GN_OK;
    }
    if (!gn_buffer_append(out, s->alloc, gn_buffer_slice(&s->out).data, len))
        return GN_E_NO_MEMORY;
    gn_buffer_consume(&s->out, len);
    return GN_OK;
}

static void handle_h1_room(struct gn_session *base)
{
    struct h1_session *s = h1_session_of(base);
    if (s->stream && s->broken) {
        end_h1_stream(s, s->broken, false);
        return;
    }
    if (s->stream && s->tunnel_ended && s->out.len == 0) {
        end_h1_stream(s, GN_OK, false);
        return;
    }
    if (!s->stream || !s->low || (s->sent_all && !s->tunnel) || queued_body_len(s) > s->queue_max / 2)
        return;
    s->low = false;
    if (s->stream->handler->on_room)
        s->stream->handler->on_room(s->stream);
}

/* ---- Receiving ---- */

static enum gn_err h1_error_of(const struct gn_h1_refusal *refusal)
{
    switch (refusal->status) {
    case 413:
    case 431:
        return GN_E_LIMIT;
    case 503:
        return GN_E_NO_MEMORY;
    default:
        return GN_E_MALFORMED;
    }
}

static void deliver_head(struct h1_session *s, const struct gn_h1_head *head)
{
    struct gn_session_stream *stream = s->stream;
    s->tunnel = head->status == 101;
    if (s->tunnel)
        s->low = true;
    stream->handler->on_head(stream, head->status,
                             (struct gn_http_headers){.items = head->fields, .len = head->fields_len});
}

static void on_h1_interim(struct gn_h1 *h1, const struct gn_h1_head *head)
{
    struct gn_session_stream *stream = GN_CONTAINER_OF(h1, struct h1_session, h1)->stream;
    const struct gn_http_headers headers = {.items = head->fields, .len = head->fields_len};
    if (stream->handler->on_interim)
        stream->handler->on_interim(stream, head->status, headers);
}

static void read_h1_response(struct gn_session *base, struct gn_slice in, uint64_t now_ms)
{
    struct h1_session *s = h1_session_of(base);
    struct gn_h1_event ev;
    (void)now_ms;
    while (s->stream) {
        gn_h1_read(&s->h1, &ev, &in);
        switch (ev.type) {
        case GN_H1_MORE:
            return;
        case GN_H1_HEAD:
            deliver_head(s, ev.head);
            break;
        case GN_H1_BODY:
            s->stream->handler->on_data(s->stream, ev.body);
            break;
        case GN_H1_END:
            if (in.len > 0)
                /* The server sent unexpected bytes after the response, so the connection cannot be reused. */
                s->over = true;
            end_h1_stream(s, GN_OK, false);
            return;
        case GN_H1_REFUSED:
            end_h1_stream(s, h1_error_of(&ev.refusal), false);
            return;
        }
    }
    s->over = true; /* Bytes arrived while no request was active. */
}

static void handle_h1_eof(struct gn_session *base, enum gn_err err, bool clean)
{
    struct h1_session *s = h1_session_of(base);
    struct gn_h1_event ev;
    s->over = true;
    if (!s->stream)
        return;
    gn_h1_eof(&s->h1, &ev);
    if (ev.type == GN_H1_END && clean)
        end_h1_stream(s, GN_OK, false);
    else
        end_h1_stream(s, err, false);
}

static bool h1_wants_read(const struct gn_session *base)
{
    const struct h1_session *s = h1_session_of_const(base);
    return !s->stream || !s->paused;
}

static size_t h1_capacity(const struct gn_session *base)
{
    const struct h1_session *s = h1_session_of_const(base);
    return s->stream || s->over ? 0 : 1;
}

static bool h1_is_over(const struct gn_session *base)
{
    const struct h1_session *s = h1_session_of_const(base);
    return s->over && !s->stream;
}

static void probe_h1_server(struct gn_session *base)
{
    (void)base; /* HTTP/1.1 has no PING. */
}

static void free_h1_session(struct gn_session *base)
{
    struct h1_session *s = h1_session_of(base);
    GN_CHECK(!s->stream);
    gn_h1_fini(&s->h1);
    gn_buffer_fini(&s->out, s->alloc);
    gn_alloc_free(s->alloc, s);
}

enum gn_err gn_session_h1(struct gn_session **out, const struct gn_session_config *config)
{
    static const struct gn_session_type type = {
        .request = send_request,
        .write = write_data,
        .room_of = room_of,
        .end = end_h1_sending,
        .pause = pause_h1_stream,
        .cancel = cancel_h1_stream,
        .capacity = h1_capacity,
        .is_over = h1_is_over,
        .free = free_h1_session,
        .read = read_h1_response,
        .eof = handle_h1_eof,
        .take = take_h1_output,
        .room = handle_h1_room,
        .wants_read = h1_wants_read,
        .probe = probe_h1_server,
    };
    struct h1_session *s = gn_alloc_zeroed(config->alloc, 1, sizeof *s);
    *out = s ? &s->base : NULL;
    if (!s)
        return GN_E_NO_MEMORY;
    const struct gn_h1_limits limits = {.head_max = config->head_max ? config->head_max : HEAD_MAX};
    s->base = (struct gn_session){.type = &type, .kick = config->kick, .ctx = config->ctx};
    s->alloc = config->alloc;
    s->queue_max = config->queue_max ? config->queue_max : QUEUE_MAX;
    gn_h1_init(&s->h1, config->alloc, false, &limits);
    s->h1.on_interim = on_h1_interim;
    return GN_OK;
}
