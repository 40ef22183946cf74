/* transport/http/h1/h1.c - the incremental HTTP/1.1 parser, which buffers heads and streams bodies. */
#include "transport/http/h1/h1.h"

#include <string.h>

#include "base/array.h"
#include "base/check.h"
#include "transport/http/h1/h1_chunk.h"

#define HEAD_MAX_DEFAULT 16384U
#define TARGET_MAX_DEFAULT 8192U
#define BUF_FIRST 512U
#define FIELDS_STEP 8U
#define BUF_KEEP 4096U
/* Maximum number of empty lines to skip before a message. RFC 9112 section 2.2 asks servers to skip at least one. */
#define BLANK_LINES_MAX 4U
#define INTERIMS_MAX 16U /* Maximum number of 1xx responses before the final response. */

void gn_h1_init(struct gn_h1 *h, const struct gn_alloc *alloc, bool server, const struct gn_h1_limits *limits)
{
    memset(h, 0, sizeof *h);
    h->alloc = alloc;
    h->server = server;
    h->limits = *limits;
    if (h->limits.head_max == 0)
        h->limits.head_max = HEAD_MAX_DEFAULT;
    if (h->limits.target_max == 0)
        h->limits.target_max = TARGET_MAX_DEFAULT;
    if (h->limits.body_max == 0)
        h->limits.body_max = UINT64_MAX;
    h->body_max = h->limits.body_max;
}

void gn_h1_fini(struct gn_h1 *h)
{
    gn_alloc_free(h->alloc, h->lines.data);
    gn_alloc_free(h->alloc, h->trailer.data);
    gn_alloc_free(h->alloc, h->head);
    h->lines = (struct gn_h1_buffer){0};
    h->trailer = (struct gn_h1_buffer){0};
    h->head = NULL;
    h->head_fields = 0;
}

static enum gn_h1_event_type refuse_h1_message(struct gn_h1 *h, unsigned status, const char *reason)
{
    h->state = GN_H1_STATE_REFUSED;
    h->refusal.status = status;
    h->refusal.reason = reason;
    return GN_H1_REFUSED;
}

static bool append_h1_bytes(struct gn_h1_buffer *b, const struct gn_alloc *alloc, const uint8_t *bytes, size_t len)
{
    if (GN_ARRAY_RESERVE(alloc, &b->data, &b->cap, b->len + len, BUF_FIRST, SIZE_MAX))
        return false;
    memcpy(b->data + b->len, bytes, len);
    b->len += len;
    return true;
}

/* Empties a line buffer. A large buffer is freed, so that idle connections hold little memory. */
static void clear_h1_lines(struct gn_h1_buffer *b, const struct gn_alloc *alloc)
{
    b->len = 0;
    if (b->cap > BUF_KEEP) {
        gn_alloc_free(alloc, b->data);
        b->data = NULL;
        b->cap = 0;
    }
}

/* Rejects an oversized head with 414 if the request line is still incomplete, and with 431 otherwise. */
static enum gn_h1_event_type refuse_long_head(struct gn_h1 *h, const struct gn_h1_buffer *b)
{
    if (h->server && b == &h->lines && !memchr(b->data, '\n', b->len))
        return refuse_h1_message(h, 414, "the request line is too long");
    return refuse_h1_message(h, 431, "the header section is too large");
}

/* Checks the bytes just appended to `b`. `ends` means that they end a line. Returns GN_H1_HEAD at the final empty
 * line, or GN_H1_MORE to continue. */
static enum gn_h1_event_type check_h1_line(struct gn_h1 *h, struct gn_h1_buffer *b, bool ends)
{
    if (ends && (b->len < 2 || b->data[b->len - 2] != '\r')) {
        if (h->server)
            return refuse_h1_message(h, 400, "a line ends with LF, expected CRLF");
        b->len--; /* A client inserts the missing CR (RFC 9112 section 2.2). */
        if (!append_h1_bytes(b, h->alloc, (const uint8_t *)"\r\n", 2))
            return refuse_h1_message(h, 503, "out of memory");
    }
    /* Reject non-HTTP input immediately, because the line may never end. */
    if (b->data[0] != '\r' && !gn_http_is_tchar(b->data[0]))
        return refuse_h1_message(h, 400, "the data is not an HTTP message");
    if (ends && b->len == 2) {
        if (b == &h->trailer)
            return GN_H1_HEAD;
        clear_h1_lines(b, h->alloc); /* Skip an empty line before the start line. */
        return ++h->blank_lines > BLANK_LINES_MAX
                   ? refuse_h1_message(h, 400, "too many empty lines before the start line")
                   : GN_H1_MORE;
    }
    if (ends && b->data[b->len - 3] == '\n')
        return GN_H1_HEAD;
    return b->len >= h->limits.head_max ? refuse_long_head(h, b) : GN_H1_MORE;
}

/* Buffers lines up to the final empty line and then returns GN_H1_HEAD. Returns GN_H1_MORE if the input runs out
 * first. */
static enum gn_h1_event_type collect_h1_lines(struct gn_h1 *h, struct gn_h1_buffer *b, struct gn_slice *in)
{
    enum gn_h1_event_type type = GN_H1_MORE;
    while (in->len > 0 && type == GN_H1_MORE) {
        /* The free space is never 0, because a message that filled the buffer was already rejected. */
        size_t room = h->limits.head_max - b->len;
        size_t len = in->len < room ? in->len : room;
        const uint8_t *end = memchr(in->data, '\n', len);
        if (end)
            len = (size_t)(end - in->data) + 1;
        if (!append_h1_bytes(b, h->alloc, in->data, len))
            return refuse_h1_message(h, 503, "out of memory");
        *in = gn_slice_of(in->data + len, in->len - len);
        type = check_h1_line(h, b, end != NULL);
    }
    return type;
}

static enum gn_h1_event_type begin_body(struct gn_h1 *h)
{
    const struct gn_h1_head *head = h->head;
    h->body = 0;
    h->left = head->length;
    h->body_max = h->limits.body_max;
    switch (head->framing) {
    case GN_H1_NO_BODY:
        h->state = GN_H1_STATE_END;
        break;
    case GN_H1_LENGTH:
        h->state = GN_H1_STATE_LENGTH;
        break;
    case GN_H1_CHUNKED:
        gn_h1_chunk_init(&h->chunk);
        h->state = GN_H1_STATE_CHUNKS;
        break;
    case GN_H1_UNTIL_CLOSE:
        h->state = GN_H1_STATE_CLOSE;
        break;
    }
    return GN_H1_HEAD;
}

static bool opens_tunnel(const struct gn_h1 *h)
{
    return h->tunnel != 0 && (h->tunnel == h->head->status || (h->tunnel == 200 && h->head->status / 100 == 2));
}

/* Allocates a head with space for only `fields` header fields. An array of maximum size would be most of an idle
 * connection's memory. */
static bool reserve_head(struct gn_h1 *h, size_t fields)
{
    if (h->head && h->head_fields >= fields)
        return true;
    const size_t room = (fields + FIELDS_STEP - 1) / FIELDS_STEP * FIELDS_STEP;
    struct gn_h1_head *grown =
        gn_alloc_resize(h->alloc, h->head, offsetof(struct gn_h1_head, fields) + room * sizeof grown->fields[0]);
    if (!grown)
        return false;
    h->head = grown;
    h->head_fields = room;
    return true;
}

static enum gn_err parse_request_head(struct gn_h1 *h, struct gn_h1_refusal *why, struct gn_slice bytes)
{
    struct gn_h1_head head;
    if (gn_h1_head_request(&head, why, bytes, h->limits.target_max))
        return GN_E_MALFORMED;
    if (!reserve_head(h, head.fields_len))
        return GN_E_NO_MEMORY;
    memcpy(h->head, &head, offsetof(struct gn_h1_head, fields) + head.fields_len * sizeof head.fields[0]);
    return GN_OK;
}

static enum gn_err parse_response_head(struct gn_h1 *h, struct gn_h1_refusal *why, struct gn_slice bytes)
{
    size_t lines = 0;
    for (size_t i = 0; i < bytes.len && lines < GN_H1_RESPONSE_FIELDS_MAX; i++)
        lines += bytes.data[i] == '\n';
    return reserve_head(h, lines) ? gn_h1_head_response(h->head, lines, why, bytes, h->to_head) : GN_E_NO_MEMORY;
}

/* Replaces obsolete line folding in a response with spaces (RFC 9112 section 5.2). Folded requests are rejected
 * later. */
static void unfold_fields(const struct gn_h1 *h, struct gn_h1_buffer *b)
{
    if (h->server)
        return;
    const uint8_t *line = b == &h->lines ? memchr(b->data, '\n', b->len) : NULL; /* Skip the start line. */
    for (size_t i = line ? (size_t)(line - b->data) + 1 : 0; i + 2 < b->len; i++)
        if (b->data[i] == '\r' && b->data[i + 1] == '\n' && (b->data[i + 2] == ' ' || b->data[i + 2] == '\t'))
            memset(b->data + i, ' ', 2);
}

static enum gn_h1_event_type finish_head(struct gn_h1 *h)
{
    unfold_fields(h, &h->lines);
    struct gn_h1_refusal why = {0, NULL};
    struct gn_slice bytes = gn_slice_of(h->lines.data, h->lines.len);
    const enum gn_err err = h->server ? parse_request_head(h, &why, bytes) : parse_response_head(h, &why, bytes);
    if (err == GN_E_NO_MEMORY)
        return refuse_h1_message(h, 503, "out of memory");
    if (err)
        return refuse_h1_message(h, why.status, why.reason);
    if (opens_tunnel(h)) {
        h->head->framing = GN_H1_UNTIL_CLOSE;
        h->head->keep_alive = false;
        return begin_body(h);
    }
    if (!h->server && h->head->status < 200) {
        /* Interim responses produce no event. A 101 is an error here because no upgrade was requested. */
        if (h->head->status == 101 || ++h->interims > INTERIMS_MAX)
            return refuse_h1_message(h, 502, "unexpected 101 response, or too many interim responses");
        if (h->on_interim)
            h->on_interim(h, h->head);
        clear_h1_lines(&h->lines, h->alloc);
        return GN_H1_MORE;
    }
    return begin_body(h);
}

static enum gn_h1_event_type read_head(struct gn_h1 *h, struct gn_slice *in)
{
    enum gn_h1_event_type type = GN_H1_MORE;
    while (type == GN_H1_MORE && in->len > 0) { /* The loop repeats after an interim response. */
        type = collect_h1_lines(h, &h->lines, in);
        if (type == GN_H1_HEAD)
            type = finish_head(h);
    }
    return type;
}

static enum gn_h1_event_type emit_h1_body(struct gn_h1 *h, struct gn_h1_event *ev, struct gn_slice data)
{
    if (data.len > h->body_max - h->body)
        return refuse_h1_message(h, 413, "the body is too long");
    h->body += data.len;
    ev->body = data;
    return GN_H1_BODY;
}

static struct gn_slice consume_body_bytes(struct gn_slice *in, uint64_t max)
{
    struct gn_slice data = gn_slice_of(in->data, in->len < max ? in->len : (size_t)max);
    in->data += data.len;
    in->len -= data.len;
    return data;
}

static enum gn_h1_event_type read_length(struct gn_h1 *h, struct gn_h1_event *ev, struct gn_slice *in)
{
    if (h->left > h->body_max - h->body) /* Reject the body early if its declared length exceeds the limit. */
        return refuse_h1_message(h, 413, "the body is too long");
    if (in->len == 0)
        return GN_H1_MORE;
    struct gn_slice data = consume_body_bytes(in, h->left);
    h->left -= data.len;
    if (h->left == 0)
        h->state = GN_H1_STATE_END;
    return emit_h1_body(h, ev, data);
}

static enum gn_h1_event_type read_trailer(struct gn_h1 *h, struct gn_slice *in)
{
    struct gn_h1_refusal why = {0, NULL};
    enum gn_h1_event_type type = collect_h1_lines(h, &h->trailer, in);
    if (type != GN_H1_HEAD)
        return type;
    unfold_fields(h, &h->trailer);
    if (gn_h1_head_trailer(&why, gn_slice_of(h->trailer.data, h->trailer.len)))
        return refuse_h1_message(h, why.status, why.reason);
    h->state = GN_H1_STATE_END;
    return GN_H1_END;
}

static enum gn_h1_event_type read_chunks(struct gn_h1 *h, struct gn_h1_event *ev, struct gn_slice *in)
{
    struct gn_slice data = {NULL, 0};
    switch (h->server ? gn_h1_chunk_read(&h->chunk, &data, in) : gn_h1_chunk_read_response(&h->chunk, &data, in)) {
    case GN_H1_CHUNK_MORE:
        return GN_H1_MORE;
    case GN_H1_CHUNK_BYTES:
        return emit_h1_body(h, ev, data);
    case GN_H1_CHUNK_BAD:
        return refuse_h1_message(h, 400, "malformed chunk in the chunked body");
    case GN_H1_CHUNK_LAST:
        break;
    }
    h->state = GN_H1_STATE_TRAILER;
    clear_h1_lines(&h->trailer, h->alloc);
    return read_trailer(h, in);
}

void gn_h1_read(struct gn_h1 *h, struct gn_h1_event *ev, struct gn_slice *in)
{
    ev->body = gn_slice_of(NULL, 0);
    switch (h->state) {
    case GN_H1_STATE_HEAD:
        ev->type = read_head(h, in);
        break;
    case GN_H1_STATE_LENGTH:
        ev->type = read_length(h, ev, in);
        break;
    case GN_H1_STATE_CHUNKS:
        ev->type = read_chunks(h, ev, in);
        break;
    case GN_H1_STATE_TRAILER:
        ev->type = read_trailer(h, in);
        break;
    case GN_H1_STATE_CLOSE:
        ev->type = in->len ? emit_h1_body(h, ev, consume_body_bytes(in, UINT64_MAX)) : GN_H1_MORE;
        break;
    case GN_H1_STATE_END:
        ev->type = GN_H1_END;
        break;
    case GN_H1_STATE_REFUSED:
        ev->type = GN_H1_REFUSED;
        break;
    }
    ev->head = h->head;
    ev->refusal = h->refusal;
}

void gn_h1_eof(struct gn_h1 *h, struct gn_h1_event *ev)
{
    ev->body = gn_slice_of(NULL, 0);
    ev->head = h->head;
    if (h->state == GN_H1_STATE_END)
        ev->type = GN_H1_END;
    else if (h->state == GN_H1_STATE_REFUSED)
        ev->type = GN_H1_REFUSED;
    else if (h->state == GN_H1_STATE_CLOSE) {
        h->state = GN_H1_STATE_END;
        ev->type = GN_H1_END;
    } else if (gn_h1_is_idle(h))
        ev->type = GN_H1_MORE;
    else
        ev->type = refuse_h1_message(h, 400, "the connection was closed in the middle of a message");
    ev->refusal = h->refusal;
}

void gn_h1_body_max(struct gn_h1 *h, uint64_t max)
{
    h->body_max = max;
}

void gn_h1_next(struct gn_h1 *h, bool to_head)
{
    GN_CHECK(h->state == GN_H1_STATE_END || gn_h1_is_idle(h));
    h->state = GN_H1_STATE_HEAD;
    h->to_head = to_head;
    h->tunnel = 0;
    h->blank_lines = 0;
    h->interims = 0;
    clear_h1_lines(&h->lines, h->alloc);
    clear_h1_lines(&h->trailer, h->alloc);
}

void gn_h1_expect_tunnel(struct gn_h1 *h, unsigned status)
{
    GN_CHECK(!h->server && gn_h1_is_idle(h));
    h->tunnel = status;
}

bool gn_h1_is_idle(const struct gn_h1 *h)
{
    return h->state == GN_H1_STATE_HEAD && h->lines.len == 0;
}
