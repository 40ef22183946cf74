/* transport/http/h2/h2.c - the server side of HTTP/2, built on nghttp2. */
#include "transport/http/h2/h2.h"

#include <nghttp2/nghttp2.h>
#include <sodium.h>
#include <string.h>

#include "base/check.h"
#include "base/minmax.h"
#include "base/ratelimit.h"
#include "transport/http/h2/h2_screen.h"
#include "transport/http/mux/mux.h"

#define STREAMS_MAX 128U
#define CONTINUATIONS_MAX 8U /* Maximum CONTINUATION frames per header section. */
#define FRAME_HEAD 9U
#define OUT_FIRST 1024U /* Initial size of the output buffer, which avoids regrowing it for small responses. */
/* Rate limit for the stream resets that a client sends or causes, as a burst size and a rate per second. */
#define RESETS_BURST 1000U
#define RESETS_RATE 33U
#define SETTINGS_NO_RFC7540_PRIORITIES 9 /* Setting identifier from RFC 9218 section 2.1. */
/* The driver stops reading when this many frames other than DATA wait. Each stream may have two of them. */
#define QUEUED_FRAMES_MAX (2U * STREAMS_MAX)
/* The length of a response's turn. With turns of one frame, the queues of a fast connection would not stay in the CPU's
 * cache. */
#define TURN_MS 10U

/* Without a Priority field, responses take turns. RFC 9218 would finish them in order, but most programs send no such
 * field, and their small requests would then wait for a whole download. */
static const nghttp2_extpri shared_priority = {.urgency = NGHTTP2_EXTPRI_DEFAULT_URGENCY, .inc = 1};
static const nghttp2_extpri turn_priority = {.urgency = NGHTTP2_EXTPRI_DEFAULT_URGENCY};
static const nghttp2_extpri top_priority = {.urgency = NGHTTP2_EXTPRI_URGENCY_HIGH};

struct gn_h2 {
    struct gn_http_streams streams;
    nghttp2_session *session;
    struct gn_h2_screen screen;
    struct gn_ratelimit faults;
    /* Limits how many bytes of oversized header sections the connection may decode. See gn_mux_stream_field. */
    struct gn_ratelimit waste;
    struct gn_mux_stream *last; /* Caches the most recently looked-up stream. */
    struct gn_list whole;       /* Requests without a body that have not been passed to a handler yet. */
    struct gn_buffer *out;      /* The output buffer, valid only during gn_h2_write. */
    size_t out_max;
    uint32_t streams_max;
    size_t fields_max;
    uint64_t data_sent_ms;             /* The time at which the last DATA frame was written. */
    struct gn_mux_stream *turn_holder; /* The response that has turn_priority, or NULL. */
    int64_t turn_id;                   /* The stream that has or last had the turn. */
    uint64_t turn_began_ms;
    bool has_had_realtime;
    bool has_sent_ordinary; /* A response that is not realtime has sent DATA since the last promotion. */
    bool draining;
    /* Number of free bytes in the memory block that follows this struct. nghttp2 allocates from that block only
     * while its session is being created. */
    size_t arena_left;
    const struct gn_alloc *home;
    const struct gn_alloc *library;
};

static struct gn_h2 *h2_of(const struct gn_mux_stream *m)
{
    return GN_CONTAINER_OF(m->all, struct gn_h2, streams);
}

/* A request's Priority field replaces a priority that is set before that field arrives. */
static void set_priority(const struct gn_mux_stream *m, const nghttp2_extpri *priority)
{
    int rc = nghttp2_session_change_extpri_stream_priority(h2_of(m)->session, (int32_t)m->id, priority, 0);
    (void)rc; /* If memory ran out, the next read or write reports the error. */
}

/* Lets a response that has just sent a frame continue, unless another response has the turn. No response has two
 * consecutive turns, because nghttp2 has already chosen its next frame when its turn expires. */
static void offer_turn(struct gn_h2 *h, struct gn_mux_stream *m)
{
    if (h->turn_holder || m->id == h->turn_id || m->has_priority || m->out.len == 0 || h->streams.len == 1)
        return;
    h->turn_holder = m;
    h->turn_id = m->id;
    h->turn_began_ms = h->streams.now_ms;
    set_priority(m, &turn_priority);
}

static void expire_turn(struct gn_h2 *h)
{
    if (!h->turn_holder || h->streams.now_ms - h->turn_began_ms < TURN_MS)
        return;
    set_priority(h->turn_holder, &shared_priority);
    h->turn_holder = NULL;
}

/* ---- nghttp2 callbacks ---- */

static struct gn_mux_stream *find_h2_stream(struct gn_h2 *h, int32_t id)
{
    if (!h->last || h->last->id != id)
        h->last = nghttp2_session_get_stream_user_data(h->session, id);
    return h->last;
}

/* Returns the total size of the request fields that the open streams hold. */
static size_t held_field_bytes(const struct gn_h2 *h)
{
    size_t total = 0;
    for (struct gn_http_stream *s = NULL; (s = gn_http_streams_next(&h->streams, s)) != NULL;) {
        const struct gn_mux_stream *m = gn_http_stream_wire(s);
        total += (size_t)gn_min(m->head_cost, h->streams.config.head_max);
    }
    return total;
}

static int on_begin_headers(nghttp2_session *session, const nghttp2_frame *frame, void *user)
{
    struct gn_h2 *h = user;
    if (frame->hd.type != NGHTTP2_HEADERS || frame->headers.cat != NGHTTP2_HCAT_REQUEST)
        return 0;
    int32_t id = frame->hd.stream_id;
    if (h->fields_max > 0 && held_field_bytes(h) >= h->fields_max) {
        int rc = nghttp2_submit_rst_stream(session, NGHTTP2_FLAG_NONE, id, NGHTTP2_REFUSED_STREAM);
        return rc == 0 ? NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE : NGHTTP2_ERR_CALLBACK_FAILURE;
    }
    struct gn_mux_stream *m = gn_mux_stream_new(&h->streams, id);
    if (!m)
        return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
    h->last = m;
    set_priority(m, &shared_priority);
    return nghttp2_session_set_stream_user_data(session, id, m) == 0 ? 0 : NGHTTP2_ERR_CALLBACK_FAILURE;
}

/* NOLINTNEXTLINE(readability-function-size): nghttp2 gives the parameters */
static int on_header(nghttp2_session *session, const nghttp2_frame *frame, const uint8_t *name, size_t name_len,
                     const uint8_t *value, size_t value_len, uint8_t flags, void *user)
{
    struct gn_h2 *h = user;
    struct gn_mux_stream *m = find_h2_stream(h, frame->hd.stream_id);
    (void)flags;
    const struct gn_slice n = gn_slice_of(name, name_len), v = gn_slice_of(value, value_len);
    if (!m)
        return 0;
    m->has_priority |= gn_http_slice_is(n, "priority");
    enum gn_err err = frame->headers.cat == NGHTTP2_HCAT_REQUEST ? gn_mux_stream_field(m, &h->waste, n, v)
                                                                 : gn_mux_stream_trailer(m, &h->waste, n, v);
    if (err == GN_E_LIMIT && nghttp2_session_terminate_session(session, NGHTTP2_ENHANCE_YOUR_CALM) != 0)
        return NGHTTP2_ERR_CALLBACK_FAILURE;
    return err ? NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE : 0;
}

/* A malformed field makes the entire request malformed (RFC 9113 section 8.2.1). */
/* NOLINTNEXTLINE(readability-function-size) */
static int on_invalid_header(nghttp2_session *session, const nghttp2_frame *frame, const uint8_t *name, size_t name_len,
                             const uint8_t *value, size_t value_len, uint8_t flags, void *user)
{
    (void)name;
    (void)name_len;
    (void)value;
    (void)value_len;
    (void)flags;
    (void)user;
    int rc = nghttp2_submit_rst_stream(session, NGHTTP2_FLAG_NONE, frame->hd.stream_id, NGHTTP2_PROTOCOL_ERROR);
    return rc == 0 ? NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE : NGHTTP2_ERR_CALLBACK_FAILURE;
}

static int on_frame(nghttp2_session *session, const nghttp2_frame *frame, void *user)
{
    struct gn_h2 *h = user;
    struct gn_mux_stream *m = find_h2_stream(h, frame->hd.stream_id);
    bool ends = (frame->hd.flags & NGHTTP2_FLAG_END_STREAM) != 0;
    (void)session;
    if (!m || (frame->hd.type != NGHTTP2_HEADERS && frame->hd.type != NGHTTP2_DATA))
        return 0;
    if (frame->hd.type == NGHTTP2_HEADERS && frame->headers.cat == NGHTTP2_HCAT_REQUEST) {
        if (ends) {
            gn_list_push_back(&h->whole, &m->whole);
            return 0;
        }
        gn_mux_stream_begin(m, "2", true);
    }
    if (ends)
        gn_http_stream_end(m->s);
    return 0;
}

/* Passes the queued bodyless requests to their handlers after all input has been parsed. The parser and handler code
 * do not fit into the L1 cache together, so alternating between them would be slower. */
static void begin_bodyless_requests(struct gn_h2 *h)
{
    for (struct gn_list_node *node = NULL; (node = gn_list_pop_front(&h->whole)) != NULL;) {
        struct gn_mux_stream *m = GN_CONTAINER_OF(node, struct gn_mux_stream, whole);
        gn_mux_stream_begin(m, "2", false);
        gn_http_stream_end(m->s);
    }
}

/* Replenishes the connection's flow control window immediately, so that a paused body blocks only its own stream. */
static int on_data(nghttp2_session *session, uint8_t flags, int32_t id, const uint8_t *data, size_t len, void *user)
{
    struct gn_mux_stream *m = find_h2_stream(user, id);
    (void)flags;
    if (nghttp2_session_consume_connection(session, len) != 0)
        return NGHTTP2_ERR_CALLBACK_FAILURE;
    if (m)
        gn_http_stream_body(m->s, gn_slice_of(data, len));
    return 0;
}

static int on_reset_sent(struct gn_h2 *h, uint32_t code)
{
    /* A SETTINGS frame that overflows a window is a connection error (RFC 9113 section 6.9.2), but nghttp2 only
     * resets the stream. */
    if (code == NGHTTP2_FLOW_CONTROL_ERROR)
        return nghttp2_session_terminate_session(h->session, NGHTTP2_FLOW_CONTROL_ERROR);
    /* By causing the server to reset streams, a client can bypass the limit on concurrent streams (CVE-2025-8671).
     * nghttp2 limits only the resets that the client sends itself. */
    if (code == NGHTTP2_PROTOCOL_ERROR && !gn_ratelimit_take(&h->faults, 1, h->streams.now_ms * 1000))
        return nghttp2_session_terminate_session(h->session, NGHTTP2_ENHANCE_YOUR_CALM);
    return 0;
}

/* Keeps the stream open for a while if the response ends before the request does. RFC 9113 section 8.1 allows an
 * immediate reset, but a client that has not read the response yet would then discard the response. */
static int on_sent(nghttp2_session *session, const nghttp2_frame *frame, void *user)
{
    struct gn_mux_stream *m = find_h2_stream(user, frame->hd.stream_id);
    bool ends = (frame->hd.flags & NGHTTP2_FLAG_END_STREAM) != 0 &&
                (frame->hd.type == NGHTTP2_DATA || frame->hd.type == NGHTTP2_HEADERS);
    if (frame->hd.type == NGHTTP2_RST_STREAM)
        return on_reset_sent(user, frame->rst_stream.error_code);
    if (m && frame->hd.type == NGHTTP2_DATA && m->is_realtime)
        set_priority(m, &shared_priority); /* It has had the frame that promote_realtime grants. */
    else if (m && frame->hd.type == NGHTTP2_DATA)
        offer_turn(user, m);
    if (!m || !ends || gn_http_stream_request(m->s) >= GN_REQUEST_COMPLETE)
        return 0;
    if (gn_http_stream_is_tunnel(m->s))
        return nghttp2_submit_rst_stream(session, NGHTTP2_FLAG_NONE, frame->hd.stream_id, NGHTTP2_NO_ERROR);
    gn_http_stream_linger(m->s);
    return 0;
}

/* nghttp2 discards a header section above 64 KiB and leaves its stream open, so the client would wait for a timeout. A
 * discarded interim response does no harm. The first field is always :status. */
static int on_not_sent(nghttp2_session *session, const nghttp2_frame *frame, int error, void *user)
{
    (void)user;
    if (frame->hd.type != NGHTTP2_HEADERS || error != NGHTTP2_ERR_FRAME_SIZE_ERROR ||
        frame->headers.nva[0].value[0] == '1')
        return 0;
    return nghttp2_submit_rst_stream(session, NGHTTP2_FLAG_NONE, frame->hd.stream_id, NGHTTP2_INTERNAL_ERROR);
}

static int on_stream_close(nghttp2_session *session, int32_t id, uint32_t code, void *user)
{
    struct gn_h2 *h = user;
    struct gn_mux_stream *m = find_h2_stream(h, id);
    (void)session;
    h->last = NULL;
    if (m == h->turn_holder)
        h->turn_holder = NULL;
    if (m)
        gn_mux_stream_free(m, code == NGHTTP2_NO_ERROR && gn_http_stream_has_ended(m->s) && m->out.len == 0);
    return 0;
}

/* ---- Output ---- */

/* Tells nghttp2 how many body bytes the next DATA frame has. on_send_data copies them. */
/* NOLINTNEXTLINE(readability-function-size): nghttp2 gives the parameters */
static ssize_t on_read_data(nghttp2_session *session, int32_t id, uint8_t *out, size_t cap, uint32_t *flags,
                            nghttp2_data_source *source, void *user)
{
    struct gn_mux_stream *m = source->ptr;
    size_t len = m->out.len < cap ? m->out.len : cap;
    bool ended = gn_http_stream_has_ended(m->s);
    (void)session;
    (void)id;
    (void)out;
    (void)user;
    if (ended && len == m->out.len)
        *flags |= NGHTTP2_DATA_FLAG_EOF;
    if (len > 0)
        *flags |= NGHTTP2_DATA_FLAG_NO_COPY;
    else
        gn_mux_stream_sent(m, 0);
    m->asleep = len == 0 && !ended;
    return m->asleep ? NGHTTP2_ERR_DEFERRED : (ssize_t)len;
}

/* Copies a DATA frame directly from the stream's buffer to the connection's output. */
/* NOLINTNEXTLINE(readability-function-size) */
static int on_send_data(nghttp2_session *session, nghttp2_frame *frame, const uint8_t *head, size_t len,
                        nghttp2_data_source *source, void *user)
{
    struct gn_h2 *h = user;
    struct gn_mux_stream *m = source->ptr;
    const struct gn_alloc *alloc = h->streams.config.alloc;
    (void)session;
    (void)frame;
    if (h->out->len >= h->out_max)
        return NGHTTP2_ERR_WOULDBLOCK;
    GN_CHECK(len <= m->out.len);
    if (!gn_buffer_room(h->out, alloc, FRAME_HEAD + len))
        return NGHTTP2_ERR_CALLBACK_FAILURE;
    bool fits = gn_buffer_append(h->out, alloc, head, FRAME_HEAD) &&
                gn_buffer_append(h->out, alloc, gn_buffer_slice(&m->out).data, len);
    GN_CHECK(fits);
    gn_mux_stream_sent(m, len);
    h->data_sent_ms = h->streams.now_ms;
    h->has_sent_ordinary |= !m->is_realtime;
    /* The handler must refill an empty queue before nghttp2 chooses a less urgent stream. */
    const bool needs_refill = m->out.len == 0 && gn_http_streams_want_turn(&h->streams);
    return needs_refill ? NGHTTP2_ERR_PAUSE : 0;
}

/* Converts a field for nghttp2, which never modifies it and copies it unless `flags` says otherwise. */
static nghttp2_nv nv_of(const struct gn_http_header *field, uint8_t flags)
{
    uintptr_t name = (uintptr_t)field->name.data, value = (uintptr_t)field->value.data;
    return (nghttp2_nv){.name = (uint8_t *)name,
                        .namelen = field->name.len,
                        .value = (uint8_t *)value,
                        .valuelen = field->value.len,
                        .flags = flags};
}

static void fill_nv(nghttp2_nv *nv, const struct gn_mux_response *response)
{
    for (size_t i = 0; i < response->len; i++)
        nv[i] = nv_of(&response->fields[i], i < response->own ? NGHTTP2_NV_FLAG_NO_COPY_NAME : NGHTTP2_NV_FLAG_NONE);
}

static enum gn_err start_h2_response(struct gn_http_stream *s, unsigned status, struct gn_http_headers headers,
                                     uint64_t length)
{
    struct gn_mux_stream *m = gn_http_stream_wire(s);
    const nghttp2_data_provider body = {.source = {.ptr = m}, .read_callback = on_read_data};
    struct gn_mux_response response GN_UNFILLED;
    nghttp2_nv nv[GN_MUX_RESPONSE_MAX] GN_UNFILLED;
    enum gn_err err = gn_mux_response_head(&response, m, status, headers, length);
    if (err)
        return err;
    fill_nv(nv, &response);
    m->is_realtime = gn_mux_response_is_realtime(status, headers, length);
    h2_of(m)->has_had_realtime |= m->is_realtime;
    int rc = nghttp2_submit_response(h2_of(m)->session, (int32_t)m->id, nv, response.len, &body);
    return rc == NGHTTP2_ERR_NOMEM ? GN_E_NO_MEMORY : GN_OK;
}

static enum gn_err inform_h2_client(struct gn_http_stream *s, unsigned status, struct gn_http_headers headers)
{
    const struct gn_mux_stream *m = gn_http_stream_wire(s);
    struct gn_mux_response response GN_UNFILLED;
    nghttp2_nv nv[GN_MUX_RESPONSE_MAX] GN_UNFILLED;
    enum gn_err err = gn_mux_response_head(&response, m, status, headers, GN_EXCHANGE_UNKNOWN);
    if (err)
        return err;
    fill_nv(nv, &response);
    int rc = nghttp2_submit_headers(h2_of(m)->session, NGHTTP2_FLAG_NONE, (int32_t)m->id, NULL, nv, response.len, NULL);
    return rc == NGHTTP2_ERR_NOMEM ? GN_E_NO_MEMORY : GN_OK;
}

static bool resume_h2_response(struct gn_http_stream *s)
{
    struct gn_mux_stream *m = gn_http_stream_wire(s);
    if (!m->asleep)
        return true;
    m->asleep = false;
    int rc = nghttp2_session_resume_data(h2_of(m)->session, (int32_t)m->id);
    (void)rc; /* If memory ran out, the next read or write reports the error. */
    return true;
}

static bool write_h2_response(struct gn_http_stream *s, struct gn_slice data)
{
    return gn_mux_stream_write(gn_http_stream_wire(s), data) && resume_h2_response(s);
}

static void consume_h2_body(struct gn_http_stream *s, size_t len)
{
    struct gn_mux_stream *m = gn_http_stream_wire(s);
    size_t *growth = gn_http_stream_wants_body(s) ? m->all->config.window_growth : NULL;
    const size_t size = gn_window_consume(&m->window, growth, NGHTTP2_INITIAL_WINDOW_SIZE, len, m->all->now_ms);
    int rc = nghttp2_session_consume_stream(h2_of(m)->session, (int32_t)m->id, len);
    if (rc == 0 && size > 0)
        rc = nghttp2_session_set_local_window_size(h2_of(m)->session, NGHTTP2_FLAG_NONE, (int32_t)m->id, (int32_t)size);
    (void)rc; /* If memory ran out, the next read or write reports the error. */
}

/* A response whose window is open waits only for the others. */
static uint64_t h2_advanced_ms(const struct gn_http_stream *s)
{
    const struct gn_mux_stream *m = gn_http_stream_wire(s);
    const struct gn_h2 *h = h2_of(m);
    return nghttp2_session_get_stream_remote_window_size(h->session, (int32_t)m->id) > 0 ? h->data_sent_ms : 0;
}

static void reset_h2_stream(struct gn_http_stream *s, enum gn_http_reset why)
{
    static const uint32_t codes[] = {[GN_HTTP_CANCEL] = NGHTTP2_CANCEL,
                                     [GN_HTTP_INTERNAL] = NGHTTP2_INTERNAL_ERROR,
                                     [GN_HTTP_BODY_UNWANTED] = NGHTTP2_NO_ERROR};
    const struct gn_mux_stream *m = gn_http_stream_wire(s);
    int rc = nghttp2_submit_rst_stream(h2_of(m)->session, NGHTTP2_FLAG_NONE, (int32_t)m->id, codes[why]);
    (void)rc; /* If memory ran out, the next read or write reports the error. */
}

/* ---- Creation and destruction ---- */

/* Returns true if `p` is in the arena after struct gn_h2, which holds the session's long-lived allocations. */
static bool is_in_arena(const struct gn_h2 *h, const void *p)
{
    return (uintptr_t)p - (uintptr_t)h < GN_H2_ARENA;
}

static void *library_malloc(size_t size, void *h2)
{
    struct gn_h2 *h = h2;
    const size_t len = (size + 15) / 16 * 16;
    if (len == 0 || len > h->arena_left)
        return gn_alloc_resize(h->library, NULL, size ? size : 1);
    uint8_t *at = (uint8_t *)h + GN_H2_ARENA - h->arena_left;
    h->arena_left -= len;
    return at;
}

static void *library_calloc(size_t n, size_t size, void *h2)
{
    struct gn_h2 *h = h2;
    if (n == 0 || size == 0 || n > h->arena_left / size)
        return gn_alloc_zeroed(h->library, n ? n : 1, size ? size : 1);
    void *p = library_malloc(n * size, h);
    if (p)
        memset(p, 0, n * size);
    return p;
}

static void *library_realloc(void *ptr, size_t size, void *h2)
{
    struct gn_h2 *h = h2;
    if (ptr && !is_in_arena(h, ptr))
        return gn_alloc_resize(h->library, ptr, size ? size : 1);
    void *moved = library_malloc(size, h);
    if (!ptr || !moved)
        return moved;
    /* The old size of the allocation is unknown, so use the distance to the end of the arena as an upper bound. */
    size_t most = GN_H2_ARENA - (size_t)((uint8_t *)ptr - (uint8_t *)h);
    memmove(moved, ptr, size < most ? size : most);
    return moved;
}

static void library_free(void *ptr, void *h2)
{
    const struct gn_h2 *h = h2;
    if (ptr && !is_in_arena(h, ptr))
        gn_alloc_free(h->library, ptr);
}

static bool make_session(struct gn_h2 *h)
{
    nghttp2_mem memory = {.mem_user_data = h,
                          .malloc = library_malloc,
                          .free = library_free,
                          .calloc = library_calloc,
                          .realloc = library_realloc};
    nghttp2_session_callbacks *calls = NULL;
    nghttp2_option *option = NULL;
    if (nghttp2_session_callbacks_new(&calls) != 0 || nghttp2_option_new(&option) != 0)
        goto end;
    nghttp2_session_callbacks_set_on_begin_headers_callback(calls, on_begin_headers);
    nghttp2_session_callbacks_set_on_header_callback(calls, on_header);
    nghttp2_session_callbacks_set_on_invalid_header_callback(calls, on_invalid_header);
    nghttp2_session_callbacks_set_on_frame_recv_callback(calls, on_frame);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(calls, on_data);
    nghttp2_session_callbacks_set_on_frame_send_callback(calls, on_sent);
    nghttp2_session_callbacks_set_on_frame_not_send_callback(calls, on_not_sent);
    nghttp2_session_callbacks_set_on_stream_close_callback(calls, on_stream_close);
    nghttp2_session_callbacks_set_send_data_callback(calls, on_send_data);
    nghttp2_option_set_no_auto_window_update(option, 1);
    nghttp2_option_set_no_closed_streams(option, 1);
    nghttp2_option_set_max_continuations(option, CONTINUATIONS_MAX);
    /* Do not enable the parser of PRIORITY_UPDATE, which a server may ignore (RFC 9218 section 10). After such a frame
     * for a future stream, nghttp2 before 1.61 keeps the freed stream in a list and corrupts the heap. */
    nghttp2_option_set_stream_reset_rate_limit(option, RESETS_BURST, RESETS_RATE);
    if (nghttp2_session_server_new3(&h->session, calls, h, option, &memory) != 0)
        h->session = NULL;
    h->arena_left = 0;
end:
    nghttp2_session_callbacks_del(calls);
    nghttp2_option_del(option);
    return h->session != NULL;
}

static bool queue_settings(struct gn_h2 *h)
{
    const nghttp2_settings_entry settings[] = {
        {NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, h->streams_max},
        {NGHTTP2_SETTINGS_MAX_HEADER_LIST_SIZE, (uint32_t)h->streams.config.head_max},
        {NGHTTP2_SETTINGS_ENABLE_CONNECT_PROTOCOL, 1},
        {SETTINGS_NO_RFC7540_PRIORITIES, 1},
    };
    return nghttp2_submit_settings(h->session, NGHTTP2_FLAG_NONE, settings, GN_ARRAY_LEN(settings)) == 0 &&
           nghttp2_session_set_local_window_size(h->session, NGHTTP2_FLAG_NONE, 0, GN_WINDOW_CONNECTION) == 0;
}

enum gn_err gn_h2_new(struct gn_h2 **out, const struct gn_h2_config *config)
{
    static const struct gn_http_wire wire = {.start = start_h2_response,
                                             .write = write_h2_response,
                                             .end = resume_h2_response,
                                             .reset = reset_h2_stream,
                                             .inform = inform_h2_client,
                                             .consume = consume_h2_body,
                                             .advanced_ms = h2_advanced_ms};
    const struct gn_alloc *home = config->home ? config->home : config->http.alloc;
    struct gn_h2 *h = gn_alloc_resize(home, NULL, GN_H2_ARENA);
    *out = NULL;
    if (!h)
        return GN_E_NO_MEMORY;
    *h = (struct gn_h2){
        .home = home, .library = config->library, .arena_left = GN_H2_ARENA - (sizeof *h + 15) / 16 * 16};
    gn_http_streams_init(&h->streams, &config->http, &wire);
    h->streams_max = config->streams_max ? config->streams_max : STREAMS_MAX;
    h->fields_max = config->fields_max;
    gn_h2_screen_init(&h->screen, GN_H2_PREFACE_LEN);
    gn_ratelimit_init(&h->faults, RESETS_RATE, RESETS_BURST, 0);
    gn_mux_waste_init(&h->waste);
    gn_list_init(&h->whole);
    if (!make_session(h) || !queue_settings(h)) {
        gn_h2_free(h);
        return GN_E_NO_MEMORY;
    }
    *out = h;
    return GN_OK;
}

void gn_h2_free(struct gn_h2 *h)
{
    if (!h)
        return;
    gn_mux_free_all(&h->streams);
    nghttp2_session_del(h->session);
    gn_alloc_free(h->home, h);
}

/* ---- Upgrade from HTTP/1.1 ---- */

enum gn_h2_guess gn_h2_detect(struct gn_slice first)
{
    size_t len = first.len < GN_H2_PREFACE_LEN ? first.len : GN_H2_PREFACE_LEN;
    if (len > 0 && memcmp(first.data, GN_H2_PREFACE, len) != 0)
        return GN_H2_NO;
    return len == GN_H2_PREFACE_LEN ? GN_H2_YES : GN_H2_TOO_FEW;
}

/* Upgrade must list h2c, and Connection must list HTTP2-Settings. That field holds a SETTINGS payload in base64url. */
bool gn_h2_is_upgrade_request(struct gn_h2_settings *out, struct gn_http_headers fields)
{
    struct gn_slice protocols, connection, text;
    return !gn_http_headers_one(&protocols, fields, "upgrade") && gn_http_list_has(protocols, "h2c") &&
           !gn_http_headers_one(&connection, fields, "connection") && gn_http_list_has(connection, "http2-settings") &&
           !gn_http_headers_one(&text, fields, "http2-settings") &&
           sodium_base642bin(out->bytes, sizeof out->bytes, (const char *)text.data, text.len, NULL, &out->len, NULL,
                             sodium_base64_VARIANT_URLSAFE_NO_PADDING) == 0 &&
           out->len % 6 == 0;
}

/* Returns true for HTTP/1.1 fields that must not be carried over to HTTP/2 (RFC 9113 section 8.2.2). */
static bool is_connection_specific(struct gn_slice name)
{
    return gn_http_slice_like(name, "connection") || gn_http_slice_like(name, "upgrade") ||
           gn_http_slice_like(name, "http2-settings") || gn_http_slice_like(name, "host") ||
           gn_http_slice_like(name, "keep-alive") || gn_http_slice_like(name, "proxy-connection");
}

static bool copy_head(struct gn_h2 *h, struct gn_mux_stream *m, const struct gn_exchange_request *r)
{
    const struct gn_http_header pseudo[] = {{gn_slice_str(":method"), r->method_text},
                                            {gn_slice_str(":scheme"), gn_slice_str("http")},
                                            {gn_slice_str(":authority"), r->host},
                                            {gn_slice_str(":path"), r->target}};
    enum gn_err err = GN_OK;
    for (size_t i = 0; !err && i < GN_ARRAY_LEN(pseudo); i++)
        err = gn_mux_stream_field(m, &h->waste, pseudo[i].name, pseudo[i].value);
    for (size_t i = 0; !err && i < r->headers.len; i++) {
        const struct gn_http_header *field = &r->headers.items[i];
        if (!is_connection_specific(field->name))
            err = gn_mux_stream_field(m, &h->waste, field->name, field->value);
    }
    return !err;
}

enum gn_err gn_h2_upgrade(struct gn_h2 *h, const struct gn_exchange_request *request, struct gn_slice settings,
                          uint64_t now_ms)
{
    bool to_head = request->method == GN_HTTP_HEAD;
    int rc = nghttp2_session_upgrade2(h->session, settings.data, settings.len, to_head, NULL);
    if (rc != 0)
        return rc == NGHTTP2_ERR_NOMEM ? GN_E_NO_MEMORY : GN_E_MALFORMED;
    gn_http_streams_enter(&h->streams, now_ms);
    struct gn_mux_stream *m = gn_mux_stream_new(&h->streams, 1);
    bool ok = m && copy_head(h, m, request) && nghttp2_session_set_stream_user_data(h->session, 1, m) == 0;
    if (ok) {
        set_priority(m, &shared_priority);
        gn_mux_stream_begin(m, "2", false);
        gn_http_stream_end(m->s);
    }
    gn_http_streams_leave(&h->streams);
    return ok ? GN_OK : GN_E_NO_MEMORY;
}

/* ---- Input and output ---- */

enum gn_err gn_h2_read(struct gn_h2 *h, struct gn_slice bytes, uint64_t now_ms)
{
    size_t good;
    uint32_t code = gn_h2_screen_read(&h->screen, &good, bytes);
    gn_http_streams_enter(&h->streams, now_ms);
    ssize_t n = nghttp2_session_mem_recv(h->session, bytes.data, good);
    if (n >= 0)
        begin_bodyless_requests(h);
    if (code && n >= 0) /* gn_h2_screen_read found a connection error, so the remaining input is ignored. */
        n = nghttp2_session_terminate_session(h->session, code);
    gn_http_streams_turn(&h->streams);
    gn_http_streams_leave(&h->streams);
    if (n == NGHTTP2_ERR_NOMEM)
        return GN_E_NO_MEMORY;
    return n < 0 ? GN_E_MALFORMED : GN_OK;
}

static bool append_frame(struct gn_h2 *h, struct gn_slice frame)
{
    const struct gn_alloc *alloc = h->streams.config.alloc;
    return (h->out->cap > 0 || gn_buffer_room(h->out, alloc, OUT_FIRST)) &&
           gn_buffer_append(h->out, alloc, frame.data, frame.len);
}

/* Lets each realtime response send one frame ahead of the others. That is repeated only after another response has
 * sent, because a few busy ones would otherwise fill every write. */
static void promote_realtime(struct gn_h2 *h)
{
    if (!h->has_had_realtime || !h->has_sent_ordinary)
        return;
    h->has_sent_ordinary = false;
    for (struct gn_http_stream *s = NULL; (s = gn_http_streams_next(&h->streams, s)) != NULL;) {
        const struct gn_mux_stream *m = gn_http_stream_wire(s);
        if (m->is_realtime && !m->asleep)
            set_priority(m, &top_priority);
    }
}

enum gn_err gn_h2_write(struct gn_h2 *h, struct gn_buffer *out, size_t max, uint64_t now_ms)
{
    enum gn_err err = GN_OK;
    h->out = out;
    h->out_max = max;
    gn_http_streams_enter(&h->streams, now_ms);
    gn_http_streams_turn(&h->streams);
    expire_turn(h);
    promote_realtime(h);
    while (!err && out->len < max) {
        const uint8_t *data = NULL;
        ssize_t n = nghttp2_session_mem_send(h->session, &data);
        if (n < 0)
            err = GN_E_NO_MEMORY; /* Running out of memory is the only possible failure here. */
        else if (n == 0 && !gn_http_streams_want_turn(&h->streams))
            break;
        else if (n > 0 && !append_frame(h, gn_slice_of(data, (size_t)n)))
            err = GN_E_NO_MEMORY;
        gn_http_streams_turn(&h->streams); /* Sending may have freed queue space for the handlers. */
    }
    gn_http_streams_leave(&h->streams);
    return err;
}

bool gn_h2_wants_write(const struct gn_h2 *h)
{
    return nghttp2_session_want_write(h->session) != 0 || gn_http_streams_want_turn(&h->streams);
}

bool gn_h2_is_backed_up(const struct gn_h2 *h)
{
    return nghttp2_session_get_outbound_queue_size(h->session) >= QUEUED_FRAMES_MAX;
}

bool gn_h2_is_over(const struct gn_h2 *h)
{
    return nghttp2_session_want_write(h->session) == 0 &&
           (nghttp2_session_want_read(h->session) == 0 || (h->draining && h->streams.len == 0));
}

size_t gn_h2_streams(const struct gn_h2 *h)
{
    return h->streams.len;
}

void gn_h2_drain(struct gn_h2 *h)
{
    gn_http_streams_drain(&h->streams); /* Repeat this on every call, because handlers may have changed. */
    if (h->draining)
        return;
    h->draining = true;
    int32_t last = nghttp2_session_get_last_proc_stream_id(h->session);
    int rc = nghttp2_submit_goaway(h->session, NGHTTP2_FLAG_NONE, last, NGHTTP2_NO_ERROR, NULL, 0);
    (void)rc; /* If memory ran out, the client sees the connection close without GOAWAY. */
}

void gn_h2_sweep(struct gn_h2 *h, uint64_t now_ms, uint64_t body_ms, uint64_t write_ms)
{
    gn_http_streams_sweep(&h->streams, now_ms, body_ms, write_ms);
}
