/* transport/http/h1/h1_server.c - serves HTTP/1.1 as a connection with one reusable stream. */
#include "transport/http/h1/h1_server.h"

#include "base/check.h"
#include "base/prefetch.h"
#include "transport/http/h1/h1_write.h"

/* Number of bytes of handler state to prefetch into the CPU cache. This covers a WebSocket and its protocol state,
 * which is allocated directly after it. */
#define APP_BYTES 768U

struct gn_h1_server {
    struct gn_http_streams streams;
    struct gn_http_stream *s; /* The connection's only stream, which is reused for every request. */
    struct gn_h1_output *out;
    enum gn_h1_disposition disposition;
    bool chunked;     /* The current response uses the chunked coding. */
    bool needs_reset; /* The current response is unfinished, and only the end of the connection delimits its body. */
    bool draining;
    struct gn_h1 h1;
    uint64_t since_ms; /* Time at which the previous response ended or the first byte of the current request arrived. */
    const struct gn_log *log;
    bool (*upgrade)(void *conn, const struct gn_h1_head *head);
};

/* Returns true if the request is complete or was rejected, so that no more of it will be read. */
static bool has_read_request(const struct gn_h1_server *h)
{
    return gn_http_stream_request(h->s) >= GN_REQUEST_COMPLETE || h->h1.state == GN_H1_STATE_REFUSED;
}

static void escalate_disposition(struct gn_h1_server *h, enum gn_h1_disposition disposition)
{
    if (h->disposition < disposition)
        h->disposition = disposition;
}

/* ---- Output ---- */

static bool put_output(struct gn_h1_server *h, const void *data, size_t len)
{
    return gn_buffer_append(&h->out->bytes, h->streams.config.alloc, data, len);
}

static enum gn_err put_head(struct gn_h1_server *h, const struct gn_h1_response *response)
{
    size_t cap = 512; /* Buffer size for the status line and the header fields that the server adds. */
    for (size_t i = 0; i < response->headers.len; i++)
        cap += response->headers.items[i].name.len + response->headers.items[i].value.len + 4;
    uint8_t *room = gn_buffer_room(&h->out->bytes, h->streams.config.alloc, cap);
    if (!room)
        return GN_E_NO_MEMORY;
    struct gn_writer w;
    gn_writer_init(&w, room, cap);
    enum gn_err err = gn_h1_write_response(&w, response);
    if (!err)
        gn_buffer_grow(&h->out->bytes, w.len);
    return err;
}

enum gn_err gn_h1_server_switch(struct gn_h1_server *h, const char *protocol)
{
    const struct gn_h1_response response = {.status = 101, .upgrade = gn_slice_str(protocol)};
    return put_head(h, &response);
}

/* Returns true if the connection must close after this response. */
static bool is_last_response(const struct gn_h1_server *h, const struct gn_h1_head *head, unsigned status)
{
    bool unread = !has_read_request(h) && head->framing != GN_H1_NO_BODY;
    bool wanted = gn_http_stream_wants_body(h->s);
    /* An unwanted body cannot be skipped if it is too long, or if the client waits for 100 Continue and may never
     * send it. */
    if (unread && !wanted && (head->expects_continue || head->length > h->streams.config.drop_max))
        return true;
    /* The rest of a failed upload may be long, so do not read it. */
    if (unread && (wanted ? status >= 400 : status == 408))
        return true;
    return !head->keep_alive || h->draining;
}

static enum gn_err start_h1_response(struct gn_http_stream *s, unsigned status, struct gn_http_headers headers,
                                     uint64_t length)
{
    struct gn_h1_server *h = gn_http_stream_wire(s);
    const struct gn_http_streams_config *config = &h->streams.config;
    const struct gn_exchange *x = gn_http_stream_exchange(s);
    const struct gn_h1_head *head = gn_http_stream_request(s) > GN_REQUEST_HEAD ? h->h1.head : NULL;
    bool old = head && head->minor == 0;
    const bool ends_with_close = length == GN_EXCHANGE_UNKNOWN && old && !x->bodyless;
    struct gn_h1_response response = {.status = status,
                                      .headers = headers,
                                      .date = config->date ? config->date(config->ctx) : NULL,
                                      .server = config->server};
    h->chunked = length == GN_EXCHANGE_UNKNOWN && !old && !x->bodyless && status != 101;
    if (status == 101) {
        response.upgrade = x->request.tunnel;
    } else {
        if ((head && is_last_response(h, head, status)) || ends_with_close)
            escalate_disposition(h, GN_H1_CLOSE_AFTER_RESPONSE);
        response.length = length != GN_EXCHANGE_UNKNOWN ? length : old ? GN_H1_WRITE_NO_LENGTH : GN_H1_WRITE_CHUNKED;
        response.close = h->disposition != GN_H1_KEEP_OPEN;
        response.keep_alive = old;
        response.alt_svc = config->alt_svc;
    }
    enum gn_err err = put_head(h, &response);
    h->needs_reset = !err && ends_with_close;
    if (!err && status == 101)
        escalate_disposition(h, GN_H1_CLOSE_AFTER_RESPONSE);
    return err;
}

static bool write_h1_response(struct gn_http_stream *s, struct gn_slice data)
{
    struct gn_h1_server *h = gn_http_stream_wire(s);
    uint8_t line[GN_H1_CHUNK_HEAD_MAX];
    size_t before = h->out->bytes.len;
    size_t line_len = h->chunked ? gn_h1_chunk_write_head(line, data.len) : 0;
    if (put_output(h, line, line_len) && put_output(h, data.data, data.len) &&
        (!h->chunked || put_output(h, "\r\n", 2)))
        return true;
    h->out->bytes.len = before;
    return false;
}

static bool end_h1_response(struct gn_http_stream *s)
{
    struct gn_h1_server *h = gn_http_stream_wire(s);
    return !h->chunked || put_output(h, "0\r\n\r\n", 5);
}

static enum gn_err queue_h1_file(struct gn_http_stream *s, int fd, uint64_t at, uint64_t len)
{
    struct gn_h1_output *out = ((struct gn_h1_server *)gn_http_stream_wire(s))->out;
    out->file = fd;
    out->file_at = at;
    out->file_left = len;
    return GN_OK;
}

static void abort_h1_connection(struct gn_http_stream *s, enum gn_http_reset why)
{
    (void)why;
    escalate_disposition(gn_http_stream_wire(s), GN_H1_ABORT);
}

static void want_h1_body(struct gn_http_stream *s, uint64_t max)
{
    struct gn_h1_server *h = gn_http_stream_wire(s);
    gn_h1_body_max(&h->h1, max);
}

static enum gn_err inform_h1_client(struct gn_http_stream *s, unsigned status, struct gn_http_headers headers)
{
    struct gn_h1_server *h = gn_http_stream_wire(s);
    const struct gn_h1_response response = {.status = status, .headers = headers};
    /* HTTP/1.0 clients must not get interim responses (RFC 9110 section 15.2). */
    return h->h1.head->minor == 0 ? GN_OK : put_head(h, &response);
}

/* ---- Creation and destruction ---- */

enum gn_err gn_h1_server_new(struct gn_h1_server **out, const struct gn_h1_server_config *config, uint64_t now_ms)
{
    static const struct gn_http_wire wire = {.start = start_h1_response,
                                             .write = write_h1_response,
                                             .end = end_h1_response,
                                             .reset = abort_h1_connection,
                                             .inform = inform_h1_client,
                                             .want = want_h1_body,
                                             .in_order = true};
    static const struct gn_http_wire wire_with_files = {.start = start_h1_response,
                                                        .write = write_h1_response,
                                                        .end = end_h1_response,
                                                        .reset = abort_h1_connection,
                                                        .file = queue_h1_file,
                                                        .inform = inform_h1_client,
                                                        .want = want_h1_body,
                                                        .in_order = true};
    const struct gn_alloc *alloc = config->http.alloc;
    struct gn_h1_server *h = gn_alloc_zeroed(alloc, 1, sizeof *h);
    *out = NULL;
    if (!h)
        return GN_E_NO_MEMORY;
    gn_http_streams_init(&h->streams, &config->http, config->sends_files ? &wire_with_files : &wire);
    h->s = gn_http_stream_new(&h->streams, h);
    if (!h->s) {
        gn_alloc_free(alloc, h);
        return GN_E_NO_MEMORY;
    }
    h->out = config->out;
    h->log = config->log;
    h->upgrade = config->upgrade;
    h->since_ms = now_ms;
    const struct gn_h1_limits limits = {.head_max = h->streams.config.head_max,
                                        .target_max = h->streams.config.target_max};
    gn_h1_init(&h->h1, alloc, true, &limits);
    *out = h;
    return GN_OK;
}

void gn_h1_server_free(struct gn_h1_server *h)
{
    if (!h)
        return;
    gn_http_streams_enter(&h->streams, h->streams.now_ms);
    gn_http_stream_free(h->s, false);
    gn_h1_fini(&h->h1);
    gn_alloc_free(h->streams.config.alloc, h);
}

/* ---- Input ---- */

/* Returns the protocol that the request asks to upgrade to, or an empty slice. Upgrade is ignored in HTTP/1.0 (RFC
 * 9110 section 7.8). */
static struct gn_slice upgrade_of(const struct gn_h1_head *head)
{
    const struct gn_http_headers fields = {.items = head->fields, .len = head->fields_len};
    struct gn_slice protocol;
    if (!head->upgrade || head->minor == 0 || gn_http_headers_one(&protocol, fields, "upgrade"))
        return gn_slice_of(NULL, 0);
    return protocol;
}

static void begin_request(struct gn_h1_server *h, const struct gn_h1_head *head)
{
    gn_http_stream_exchange(h->s)->request = (struct gn_exchange_request){
        .method = gn_http_method_parse(head->method),
        .method_text = head->method,
        .target = head->target,
        .path = head->uri.path,
        .query = head->uri.query,
        .host = head->host,
        .headers = {.items = head->fields, .len = head->fields_len},
        .has_body = head->framing != GN_H1_NO_BODY,
        .body_len = head->framing == GN_H1_CHUNKED ? GN_EXCHANGE_UNKNOWN : head->length,
        .tunnel = upgrade_of(head),
        .version = head->minor == 0 ? "1.0" : "1.1",
    };
    gn_h1_body_max(&h->h1, h->streams.config.drop_max);
    gn_http_stream_begin(h->s, head->expects_continue);
}

/* Rejects malformed or oversized input. The connection accepts no further requests. */
static void refuse_input(struct gn_h1_server *h, const struct gn_h1_refusal *why)
{
    GN_LOG(h->log, GN_LOG_DEBUG, "http.refused", GN_F_U64("status", why->status), GN_F_STR("reason", why->reason),
           GN_F_ADDR("peer", &h->streams.config.peer));
    escalate_disposition(h, GN_H1_CLOSE_AFTER_RESPONSE);
    if (why->status != 0) /* Status 0 means that the client does not use HTTP, so it gets no response. */
        gn_http_stream_fail(h->s, why->status, why->reason);
}

/* Processes one parser event. Returns false if no more input can be processed for now. */
static bool step_h1_input(struct gn_h1_server *h, struct gn_slice *in, uint64_t now_ms)
{
    struct gn_h1_event ev;
    bool live = gn_http_stream_is_live(h->s);
    if (live ? has_read_request(h) || gn_http_stream_is_paused(h->s) : h->disposition != GN_H1_KEEP_OPEN)
        return false;
    if (gn_http_stream_is_tunnel(h->s)) {
        struct gn_slice data = *in;
        in->len = 0;
        if (data.len > 0)
            gn_http_stream_body(h->s, data);
        return false;
    }
    bool was_idle = gn_h1_is_idle(&h->h1);
    gn_h1_read(&h->h1, &ev, in);
    if (was_idle && !gn_h1_is_idle(&h->h1))
        h->since_ms = now_ms;
    switch (ev.type) {
    case GN_H1_MORE:
        return false;
    case GN_H1_HEAD:
        if (ev.head->upgrade && h->upgrade && h->upgrade(h->streams.config.conn, ev.head))
            return false;
        begin_request(h, ev.head);
        return true;
    case GN_H1_BODY:
        gn_http_stream_body(h->s, ev.body);
        return true;
    case GN_H1_END:
        gn_http_stream_end(h->s);
        return true;
    case GN_H1_REFUSED:
        refuse_input(h, &ev.refusal);
        return false;
    }
    return false;
}

bool gn_h1_server_read(struct gn_h1_server *h, struct gn_slice *in, uint64_t now_ms)
{
    gn_http_streams_enter(&h->streams, now_ms);
    do
        gn_http_streams_turn(&h->streams);
    while (h->disposition != GN_H1_ABORT && step_h1_input(h, in, now_ms));
    gn_http_streams_turn(&h->streams);
    gn_http_streams_leave(&h->streams);
    return h->disposition != GN_H1_ABORT;
}

static bool is_all_sent(const struct gn_h1_server *h)
{
    return h->out->bytes.len == 0 && h->out->flight == 0 && h->out->file_left == 0;
}

bool gn_h1_server_sent(struct gn_h1_server *h, uint64_t now_ms)
{
    bool again = false;
    gn_http_streams_enter(&h->streams, now_ms);
    const bool sends_part = h->out->file_left > 0 && gn_http_stream_response(h->s) == GN_RESPONSE_STARTED;
    gn_http_stream_waits(h->s, sends_part ? GN_HTTP_STREAM_FILE_PENDING : h->out->bytes.len + h->out->flight);
    gn_http_streams_turn(&h->streams);
    if (gn_http_stream_response(h->s) == GN_RESPONSE_ENDED && is_all_sent(h) &&
        (has_read_request(h) || h->disposition != GN_H1_KEEP_OPEN)) {
        h->needs_reset = false;
        gn_http_stream_finish(h->s);
        gn_http_streams_turn(&h->streams);
        escalate_disposition(h, h->draining ? GN_H1_CLOSE_AFTER_RESPONSE : GN_H1_KEEP_OPEN);
        again = h->disposition == GN_H1_KEEP_OPEN;
    }
    if (again) {
        gn_h1_next(&h->h1, false);
        gn_http_stream_reuse(h->s);
        h->since_ms = now_ms;
    }
    gn_http_streams_leave(&h->streams);
    return again;
}

/* ---- Connection state ---- */

void gn_h1_server_get_hints(const struct gn_h1_server *h, struct gn_h1_prefetch_hints *out)
{
    *out = (struct gn_h1_prefetch_hints){.server = h, .stream = h->s, .app = gn_http_stream_exchange(h->s)->app};
}

void gn_h1_server_prefetch(const struct gn_h1_prefetch_hints *hints)
{
    gn_prefetch(hints->server, sizeof *hints->server);
    gn_http_stream_prefetch(hints->stream);
    gn_prefetch(hints->app, APP_BYTES);
}

void gn_h1_server_drain(struct gn_h1_server *h)
{
    h->draining = true;
    gn_http_streams_drain(&h->streams);
}

enum gn_h1_disposition gn_h1_server_disposition(const struct gn_h1_server *h, bool eof)
{
    enum gn_http_response_phase response = gn_http_stream_response(h->s);
    if (h->disposition == GN_H1_ABORT)
        return GN_H1_ABORT;
    if (gn_http_stream_is_live(h->s)) {
        /* A graceful shutdown does not wait for a handler that still needs the rest of the request body from the
         * client. */
        bool half = response == GN_RESPONSE_AWAITED && !has_read_request(h) && gn_http_stream_wants_body(h->s);
        /* After the end of the input, the rest of a request body can no longer arrive. */
        bool is_lost = eof && (response < GN_RESPONSE_ENDED || (is_all_sent(h) && !has_read_request(h)));
        return is_lost || (h->draining && half) ? GN_H1_ABORT : GN_H1_KEEP_OPEN;
    }
    if (!is_all_sent(h))
        return GN_H1_KEEP_OPEN;
    if (h->disposition == GN_H1_CLOSE_AFTER_RESPONSE || eof)
        return GN_H1_CLOSE_AFTER_RESPONSE;
    return h->draining ? GN_H1_ABORT : GN_H1_KEEP_OPEN; /* The connection is idle or has only part of a request head. */
}

bool gn_h1_server_is_busy(const struct gn_h1_server *h)
{
    return gn_http_stream_is_live(h->s);
}

bool gn_h1_server_needs_reset(const struct gn_h1_server *h)
{
    return h->needs_reset;
}

bool gn_h1_server_is_lasting(const struct gn_h1_server *h)
{
    return gn_http_stream_is_lasting(h->s);
}

bool gn_h1_server_is_paused(const struct gn_h1_server *h)
{
    return gn_http_stream_is_live(h->s) && gn_http_stream_is_paused(h->s);
}

void gn_h1_server_sweep(struct gn_h1_server *h, uint64_t now_ms, uint64_t idle_ms, uint64_t head_ms, uint64_t body_ms)
{
    const struct gn_http_streams_config *config = &h->streams.config;
    bool idle = gn_h1_is_idle(&h->h1);
    if (gn_http_stream_is_live(h->s)) {
        if (h->draining) /* The application may have set its handler after the shutdown started. */
            gn_http_streams_drain(&h->streams);
        gn_http_streams_sweep(&h->streams, now_ms, body_ms, UINT64_MAX);
        return;
    }
    if (h->disposition != GN_H1_KEEP_OPEN || now_ms - h->since_ms < (idle ? idle_ms : head_ms))
        return;
    if (config->count)
        config->count(config->ctx, GN_HTTP_TIMED_OUT);
    escalate_disposition(h, idle ? GN_H1_ABORT : GN_H1_CLOSE_AFTER_RESPONSE);
    if (!idle)
        gn_http_stream_refuse(h->s, 408, "timed out waiting for the request");
    config->kick(config->conn);
}
