/* transport/ws/ws.c - the WebSocket protocol engine, which parses and generates frames. */
#include "transport/ws/ws.h"

#include <string.h>

#include "base/buffer.h"
#include "base/check.h"
#include "base/rng.h"
#include "base/utf8.h"

/* The fields that every message needs are grouped at the start, because with many connections each access is a cache
 * miss. */
struct gn_ws {
    struct gn_ws_config config;
    struct gn_ws_deflate *deflate; /* Compression state, or NULL if compression was not negotiated. */

    /* Receive state. */
    uint8_t head[GN_WS_HEAD_MAX];
    uint8_t head_len;
    bool in_frame;   /* The current frame's header has been parsed. */
    bool in_message; /* A message has started, and its final frame has not ended. */
    bool text;       /* The current message is text. */
    bool compressed; /* The current message is compressed. */
    bool begun;      /* A piece of the current message has already been delivered. */
    bool delivered;  /* True if `message` has been delivered. The next gn_ws_read frees it. */
    /* The event that ended the connection (GN_WS_CLOSED or GN_WS_FAILED), or GN_WS_MORE while the connection is
     * open. */
    enum gn_ws_event_type end;
    struct gn_ws_frame frame;
    uint64_t frame_at; /* Payload bytes of the current frame read so far. */
    uint64_t message_len;
    struct gn_utf8_state utf8;
    struct gn_buffer message;

    /* Send state. */
    struct gn_buffer out;
    bool close_sent;
    bool compressing; /* The outgoing message is compressed. */
    bool pong_due;    /* The queue was full, so the latest Ping still needs its Pong (RFC 6455 section 5.5.3). */

    /* Payloads of the incoming control frame and the pending Pong. */
    uint8_t control_len;
    uint8_t pong_len;
    uint8_t control[GN_WS_CONTROL_MAX];
    uint8_t pong[GN_WS_CONTROL_MAX];

    /* Close reason and code of the final event. */
    uint8_t reason[GN_WS_CONTROL_MAX];
    uint8_t reason_len;
    unsigned code;
};

static bool ws_pong(struct gn_ws *w, struct gn_slice data);
static bool ws_code_is_valid(unsigned code);

#define STEP 4096U

/* ---- Closing ---- */

static void emit_ws_end(const struct gn_ws *w, struct gn_ws_event *ev)
{
    *ev = (struct gn_ws_event){.type = w->end, .code = w->code, .data = gn_slice_of(w->reason, w->reason_len)};
}

static void end_ws_with(struct gn_ws *w, enum gn_ws_event_type type, unsigned code, struct gn_slice reason)
{
    w->end = type;
    w->code = code;
    w->reason_len = (uint8_t)reason.len;
    if (reason.len > 0)
        memcpy(w->reason, reason.data, reason.len);
    gn_buffer_fini(&w->message, w->config.alloc);
}

/* Fails the connection and queues a Close frame with the reason. If memory runs out, no Close frame is sent. */
static void fail_ws(struct gn_ws *w, unsigned code, const char *reason)
{
    struct gn_slice text = gn_slice_of(reason, strlen(reason));
    enum gn_err err = gn_ws_close(w, code, text);
    (void)err;
    end_ws_with(w, GN_WS_FAILED, code, text);
}

static void fail_ws_for(struct gn_ws *w, enum gn_err err)
{
    if (err == GN_E_LIMIT)
        fail_ws(w, GN_WS_CODE_TOO_BIG, "the message is too long");
    else if (err == GN_E_NO_MEMORY)
        fail_ws(w, GN_WS_CODE_INTERNAL, "out of memory");
    else
        fail_ws(w, GN_WS_CODE_DATA, "cannot decompress the message");
}

/* ---- Frame headers ---- */

/* Returns why a well-formed frame is not allowed in the current state, or NULL if it is allowed. */
static const char *frame_fault(const struct gn_ws *w, const struct gn_ws_frame *f)
{
    if (f->masked != w->config.server)
        /* Only clients mask their frames (RFC 6455 section 5.1). */
        return f->masked ? "a server must not mask its frames" : "a client must mask its frames";
    if (gn_ws_is_control(f->opcode))
        return NULL;
    if (f->opcode == GN_WS_CONTINUATION && !w->in_message)
        return "received a continuation frame outside a fragmented message";
    if (f->opcode != GN_WS_CONTINUATION && w->in_message)
        return "a new message started before the previous message ended";
    if (f->rsv1 && (!w->deflate || f->opcode == GN_WS_CONTINUATION))
        return "RSV1 is set, but compression is not allowed on this frame";
    return NULL;
}

static void begin_frame(struct gn_ws *w, const uint8_t *head)
{
    struct gn_ws_frame *f = &w->frame;
    if (gn_ws_frame_read(f, head)) {
        fail_ws(w, GN_WS_CODE_PROTOCOL, "invalid frame header");
        return;
    }
    const char *why = frame_fault(w, f);
    if (why) {
        fail_ws(w, GN_WS_CODE_PROTOCOL, why);
        return;
    }
    w->in_frame = true;
    w->frame_at = 0;
    w->control_len = 0;
    if (gn_ws_is_control(f->opcode))
        return;
    if (f->opcode != GN_WS_CONTINUATION) {
        w->in_message = true;
        w->text = f->opcode == GN_WS_TEXT;
        w->compressed = f->rsv1;
        w->begun = false;
        w->message_len = 0;
        memset(&w->utf8, 0, sizeof w->utf8);
    }
    if (!w->compressed && f->len > w->config.message_max - w->message_len)
        fail_ws_for(w, GN_E_LIMIT); /* Reject an oversized message before its payload arrives. */
}

/* Reads a frame header from *in. Returns false if more bytes are needed. */
static bool read_head(struct gn_ws *w, struct gn_slice *in)
{
    if (in->len == 0)
        return false;
    if (w->head_len == 0 && in->len >= GN_WS_HEAD_MAX) {
        /* The input holds a complete header, so parse it without copying. */
        const uint8_t *head = in->data;
        size_t len = gn_ws_frame_head_len(head);
        *in = gn_slice_of(head + len, in->len - len);
        begin_frame(w, head);
        return true;
    }
    size_t need = w->head_len < 2 ? 2 : gn_ws_frame_head_len(w->head);
    do {
        size_t take = need - w->head_len < in->len ? need - w->head_len : in->len;
        if (take > 0) {
            memcpy(w->head + w->head_len, in->data, take);
            *in = gn_slice_of(in->data + take, in->len - take);
        }
        w->head_len = (uint8_t)(w->head_len + take);
        if (w->head_len < need)
            return false;
        need = gn_ws_frame_head_len(w->head);
    } while (w->head_len < need);
    w->head_len = 0;
    begin_frame(w, w->head);
    return true;
}

/* ---- Payload ---- */

static bool check_text(struct gn_ws *w, const uint8_t *data, size_t len)
{
    if (!w->text || gn_utf8_feed(&w->utf8, data, len))
        return true;
    /* Fail at the first invalid byte (RFC 6455 section 8.1). */
    fail_ws(w, GN_WS_CODE_DATA, "the text message is not valid UTF-8");
    return false;
}

/* Unmasks `len` bytes of uncompressed payload and appends them to the message. */
static void read_plain(struct gn_ws *w, const uint8_t *in, size_t len)
{
    uint8_t *room = gn_buffer_room(&w->message, w->config.alloc, len);
    if (!room) {
        fail_ws_for(w, GN_E_NO_MEMORY);
        return;
    }
    if (w->frame.masked)
        gn_ws_frame_mask(room, in, len, w->frame.key, w->frame_at);
    else
        memcpy(room, in, len);
    gn_buffer_grow(&w->message, len);
    w->message_len += len;
    (void)check_text(w, room, len);
}

static bool expand_payload(struct gn_ws *w, struct gn_slice bytes, bool last)
{
    size_t before = w->message.len;
    /* Pieces that were already delivered count towards the limit too. */
    size_t max = w->config.message_max - (size_t)w->message_len + before;
    enum gn_err err = gn_ws_deflate_expand(w->deflate, &w->message, bytes, last, max);
    size_t got = w->message.len - before;
    w->message_len += got;
    if (got > 0 && !check_text(w, w->message.data + w->message.at + before, got))
        /* Report invalid UTF-8 before a later decompression error, so that the result does not depend on how the
         * input was split. */
        return false;
    if (err)
        fail_ws_for(w, err);
    return err == GN_OK;
}

static void read_compressed(struct gn_ws *w, const uint8_t *in, size_t len)
{
    uint8_t bytes[STEP];
    for (size_t at = 0; at < len;) {
        size_t take = len - at < sizeof bytes ? len - at : sizeof bytes;
        if (w->frame.masked)
            gn_ws_frame_mask(bytes, in + at, take, w->frame.key, w->frame_at + at);
        else
            memcpy(bytes, in + at, take);
        if (!expand_payload(w, gn_slice_of(bytes, take), false))
            return;
        at += take;
    }
}

static void read_control(struct gn_ws *w, const uint8_t *in, size_t len)
{
    uint8_t *to = w->control + w->control_len;
    if (w->frame.masked)
        gn_ws_frame_mask(to, in, len, w->frame.key, w->frame_at);
    else
        memcpy(to, in, len);
    w->control_len = (uint8_t)(w->control_len + len);
}

static void read_payload(struct gn_ws *w, struct gn_slice *in)
{
    uint64_t left = w->frame.len - w->frame_at;
    size_t len = left < in->len ? (size_t)left : in->len;
    if (len == 0)
        return;
    if (gn_ws_is_control(w->frame.opcode))
        read_control(w, in->data, len);
    else if (w->compressed)
        read_compressed(w, in->data, len);
    else
        read_plain(w, in->data, len);
    w->frame_at += len;
    *in = gn_slice_of(in->data + len, in->len - len);
}

/* ---- Completed frames ---- */

static void handle_close(struct gn_ws *w)
{
    struct gn_slice reason = gn_slice_of(NULL, 0);
    unsigned code = GN_WS_CODE_NONE;
    if (w->control_len == 1) {
        fail_ws(w, GN_WS_CODE_PROTOCOL, "the Close frame has a truncated status code");
        return;
    }
    if (w->control_len >= 2) {
        code = gn_load_u16(w->control);
        reason = gn_slice_of(w->control + 2, w->control_len - 2U);
    }
    if (w->control_len >= 2 && !ws_code_is_valid(code)) {
        fail_ws(w, GN_WS_CODE_PROTOCOL, "the Close frame has an invalid status code");
        return;
    }
    if (!gn_utf8_is_valid(reason.data, reason.len)) {
        fail_ws(w, GN_WS_CODE_DATA, "the close reason is not valid UTF-8");
        return;
    }
    /* Echo the Close frame, unless one was already sent. */
    enum gn_err err = gn_ws_close(w, code, gn_slice_of(NULL, 0));
    (void)err;
    end_ws_with(w, GN_WS_CLOSED, code, reason);
}

static bool end_control(struct gn_ws *w, struct gn_ws_event *ev)
{
    struct gn_slice data = gn_slice_of(w->control, w->control_len);
    if (w->frame.opcode == GN_WS_CLOSE) {
        handle_close(w);
        return false;
    }
    if (w->frame.opcode == GN_WS_PING && !ws_pong(w, data)) {
        fail_ws_for(w, GN_E_NO_MEMORY);
        return false;
    }
    *ev = (struct gn_ws_event){.type = w->frame.opcode == GN_WS_PING ? GN_WS_PINGED : GN_WS_PONGED, .data = data};
    return true;
}

static bool emit_message(struct gn_ws *w, struct gn_ws_event *ev, bool last)
{
    *ev = (struct gn_ws_event){
        .type = GN_WS_MESSAGE, .text = w->text, .first = !w->begun, .last = last, .data = gn_buffer_slice(&w->message)};
    w->begun = true;
    w->delivered = true;
    return true;
}

/* Handles the end of a data frame. Returns true if it stored an event in *ev. */
static bool end_data(struct gn_ws *w, struct gn_ws_event *ev)
{
    if (!w->frame.fin)
        return false;
    if (w->compressed && !expand_payload(w, gn_slice_of(NULL, 0), true))
        return false;
    if (w->text && !gn_utf8_is_whole(&w->utf8)) {
        fail_ws(w, GN_WS_CODE_DATA, "the text message ends in the middle of a UTF-8 character");
        return false;
    }
    w->in_message = false;
    return emit_message(w, ev, true);
}

static bool end_frame(struct gn_ws *w, struct gn_ws_event *ev)
{
    w->in_frame = false;
    return gn_ws_is_control(w->frame.opcode) ? end_control(w, ev) : end_data(w, ev);
}

void gn_ws_read(struct gn_ws *w, struct gn_ws_event *ev, struct gn_slice *in)
{
    if (w->delivered) {
        w->delivered = false;
        gn_buffer_fini(&w->message, w->config.alloc);
    }
    while (w->end == GN_WS_MORE) {
        if (!w->in_frame && !read_head(w, in))
            break;
        if (w->end != GN_WS_MORE)
            break;
        read_payload(w, in);
        if (w->end != GN_WS_MORE)
            break;
        if (w->frame_at == w->frame.len) {
            if (end_frame(w, ev))
                return;
        } else if (in->len == 0) {
            break;
        }
    }
    if (w->end != GN_WS_MORE)
        emit_ws_end(w, ev);
    else if (w->config.pieces && w->in_message && w->message.len > 0)
        (void)emit_message(w, ev, false);
    else
        *ev = (struct gn_ws_event){.type = GN_WS_MORE};
}

#define MESSAGE_MAX (UINT32_C(1) << 20U)
#define OUT_MAX (UINT32_C(256) << 10U)
#define COMPRESS_MIN 128U

enum gn_err gn_ws_new(struct gn_ws **out, const struct gn_ws_config *config)
{
    GN_CHECK(config->server || config->rng);
    struct gn_ws *w = gn_alloc_zeroed(config->alloc, 1, sizeof *w);
    *out = w;
    if (!w)
        return GN_E_NO_MEMORY;
    w->config = *config;
    if (w->config.message_max == 0)
        w->config.message_max = MESSAGE_MAX;
    if (w->config.out_max == 0)
        w->config.out_max = OUT_MAX;
    if (w->config.compress_min == 0)
        w->config.compress_min = COMPRESS_MIN;
    if (!config->deflate.on)
        return GN_OK;
    enum gn_err err = gn_ws_deflate_new(&w->deflate, config->alloc, config->server, &config->deflate);
    if (err) {
        gn_ws_free(w);
        *out = NULL;
    }
    return err;
}

void gn_ws_free(struct gn_ws *w)
{
    if (!w)
        return;
    const struct gn_alloc *alloc = w->config.alloc;
    gn_ws_deflate_free(w->deflate);
    gn_buffer_fini(&w->message, alloc);
    gn_buffer_fini(&w->out, alloc);
    gn_alloc_free(alloc, w);
}

struct gn_slice gn_ws_out(const struct gn_ws *w)
{
    return gn_buffer_slice(&w->out);
}

void gn_ws_sent(struct gn_ws *w, size_t len)
{
    gn_buffer_consume(&w->out, len);
    if (w->out.len == 0)
        gn_buffer_fini(&w->out, w->config.alloc);
    if (w->pong_due && gn_ws_has_room(w)) {
        w->pong_due = false;
        if (!ws_pong(w, gn_slice_of(w->pong, w->pong_len)))
            w->pong_due = true; /* Memory ran out, so retry at the next gn_ws_sent. */
    }
}

bool gn_ws_has_room(const struct gn_ws *w)
{
    return w->out.len <= w->config.out_max;
}

size_t gn_ws_memory(const struct gn_ws *w)
{
    return sizeof *w + w->message.cap + w->out.cap;
}

bool gn_ws_close_sent(const struct gn_ws *w)
{
    return w->close_sent;
}

/* ---- Sending frames ---- */

/* Queues one frame. Returns false, without queuing anything, if memory runs out. */
static bool put_frame(struct gn_ws *w, struct gn_ws_frame *frame, struct gn_slice payload)
{
    const struct gn_alloc *alloc = w->config.alloc;
    uint8_t head[GN_WS_HEAD_MAX];
    frame->len = payload.len;
    frame->masked = !w->config.server;
    if (frame->masked)
        /* Masking keys must be unpredictable (RFC 6455 section 10.3). */
        gn_rng_bytes(w->config.rng, frame->key, sizeof frame->key);
    size_t head_len = gn_ws_frame_write(head, frame);
    uint8_t *room = gn_buffer_room(&w->out, alloc, head_len + payload.len);
    if (!room)
        return false;
    memcpy(room, head, head_len);
    if (frame->masked)
        gn_ws_frame_mask(room + head_len, payload.data, payload.len, frame->key, 0);
    else if (payload.len > 0)
        memcpy(room + head_len, payload.data, payload.len);
    gn_buffer_grow(&w->out, head_len + payload.len);
    return true;
}

static bool put_control(struct gn_ws *w, enum gn_ws_opcode opcode, struct gn_slice payload)
{
    struct gn_ws_frame frame = {.opcode = opcode, .fin = true};
    return put_frame(w, &frame, payload);
}

static enum gn_err send_compressed(struct gn_ws *w, struct gn_ws_frame *frame, struct gn_slice data)
{
    struct gn_buffer small = {0};
    enum gn_err err = gn_ws_deflate_shrink(w->deflate, &small, data, frame->fin);
    if (!err && !put_frame(w, frame, gn_buffer_slice(&small)))
        err = GN_E_NO_MEMORY;
    gn_buffer_fini(&small, w->config.alloc);
    return err;
}

enum gn_err gn_ws_send(struct gn_ws *w, bool text, struct gn_slice data, bool first, bool last)
{
    if (w->close_sent)
        return GN_E_CLOSED;
    if (!gn_ws_has_room(w))
        return GN_E_FULL;
    if (text && first && last && !gn_utf8_is_valid(data.data, data.len))
        return GN_E_INVALID;
    if (first) /* compress_min does not apply to a fragmented message, because its total length is not known yet. */
        w->compressing = w->deflate && (!last || data.len >= w->config.compress_min);
    struct gn_ws_frame frame = {.opcode = !first ? GN_WS_CONTINUATION
                                          : text ? GN_WS_TEXT
                                                 : GN_WS_BINARY,
                                .fin = last,
                                .rsv1 = first && w->compressing};
    if (w->compressing)
        return send_compressed(w, &frame, data);
    return put_frame(w, &frame, data) ? GN_OK : GN_E_NO_MEMORY;
}

enum gn_err gn_ws_ping(struct gn_ws *w, struct gn_slice data)
{
    if (w->close_sent)
        return GN_E_CLOSED;
    if (data.len > GN_WS_CONTROL_MAX)
        return GN_E_INVALID;
    if (!gn_ws_has_room(w))
        return GN_E_FULL;
    return put_control(w, GN_WS_PING, data) ? GN_OK : GN_E_NO_MEMORY;
}

/* Queues a Pong, or defers it if the queue is full. Returns false if memory runs out. */
static bool ws_pong(struct gn_ws *w, struct gn_slice data)
{
    if (w->close_sent)
        return true;
    if (gn_ws_has_room(w) && !w->pong_due)
        return put_control(w, GN_WS_PONG, data);
    if (data.len > 0 && data.data != w->pong)
        memcpy(w->pong, data.data, data.len);
    w->pong_len = (uint8_t)data.len;
    w->pong_due = true;
    return true;
}

/* Returns true if `code` may appear in a Close frame (RFC 6455 section 7.4). */
static bool ws_code_is_valid(unsigned code)
{
    return (code >= 1000 && code <= 1003) || (code >= 1007 && code <= 1014) || (code >= 3000 && code <= 4999);
}

enum gn_err gn_ws_close(struct gn_ws *w, unsigned code, struct gn_slice reason)
{
    uint8_t payload[GN_WS_CONTROL_MAX];
    size_t len = 0;
    if (w->close_sent)
        return GN_E_CLOSED;
    if (code != GN_WS_CODE_NONE) {
        if (!ws_code_is_valid(code) || reason.len > GN_WS_REASON_MAX || !gn_utf8_is_valid(reason.data, reason.len))
            return GN_E_INVALID;
        gn_store_u16(payload, (uint16_t)code);
        if (reason.len > 0)
            memcpy(payload + 2, reason.data, reason.len);
        len = 2 + reason.len;
    }
    if (!put_control(w, GN_WS_CLOSE, gn_slice_of(payload, len)))
        return GN_E_NO_MEMORY;
    w->close_sent = true;
    w->pong_due = false;
    return GN_OK;
}
