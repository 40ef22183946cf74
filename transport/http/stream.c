/* transport/http/stream.c - the state machine of one request and response on a server, and the operations that
 * handlers call. */
#include "transport/http/stream.h"

#include <stdio.h>
#include <string.h>

#include "base/buffer.h"
#include "base/check.h"
#include "base/minmax.h"
#include "base/prefetch.h"
#include "transport/http/backlog.h"
#include "transport/tls/tls_identity.h"

#define HEAD_MAX 16384U
#define TARGET_MAX 8192U
#define QUEUE_MAX 65536U
/* Once the queued bytes of a connection equal this many full send queues, each stream may use only 1/QUEUE_PARTS of
 * its normal queue size. */
#define QUEUES_FULL 4U
#define QUEUE_PARTS 16U
#define DROP_MAX 65536U
#define HELD_PIECE_MAX \
    65536U /* A buffered body is delivered in pieces of this size, so that the handler can pause again. */
#define LINGER_MS 1000U
/* Maximum interim responses per request. An upstream server could otherwise send any number through a proxy. */
#define INFORMS_MAX 16U
/* Marks a timeout that starts at the next periodic timeout check. It is needed because the current time is not known
 * when a handler calls in. */
#define AT_NEXT_SWEEP UINT64_MAX

/* How the handler wants to receive the request body. */
enum body_use { DROP, COLLECT, STREAM, TUNNEL /* Raw bytes are delivered as they arrive. */ };

struct gn_http_stream {
    /* The request and response as the handler sees them. The exchange is active while x.handler is set. */
    struct gn_exchange x;
    struct gn_http_streams *all;
    void *wire;
    struct gn_list_node node;
    struct gn_list_node turn; /* Entry in the list of streams with deferred handler callbacks. */
    enum gn_http_request_phase request;
    enum body_use use;
    enum gn_http_response_phase response;
    struct gn_buffer in; /* Request body bytes that are being collected, or are buffered while the handler is paused. */
    size_t unconsumed;   /* Body bytes for which the client has not yet received flow control credit. */
    size_t waiting;      /* Response bytes that are queued but not sent. */
    size_t queue_limit;  /* The limit from gn_http_stream_limit_queue, or 0. */
    uint64_t body_got;
    uint64_t body_max;
    uint64_t progress_ms;
    unsigned informs; /* Number of interim responses sent so far. */
    bool paused;
    bool awaits_continue;
    bool low;     /* True if the handler is waiting for the on_room callback. */
    bool lasting; /* The response is exempt from the write timeout. */
    bool drained; /* The handler has received on_drain. */
};

static struct gn_http_stream *stream_of(const struct gn_exchange *x)
{
    /* The cast drops const, which is safe because the enclosing stream is never const. */
    uintptr_t at = (uintptr_t)x - offsetof(struct gn_http_stream, x);
    return (struct gn_http_stream *)at;
}

static void kick_wire(struct gn_http_streams *m)
{
    if (!m->inside)
        m->config.kick(m->config.conn);
}

static void schedule_turn(struct gn_http_stream *s)
{
    if (!gn_list_is_linked(&s->turn))
        gn_list_push_back(&s->all->turns, &s->turn);
    kick_wire(s->all);
}

static void count_event(struct gn_http_streams *m, enum gn_http_count what)
{
    if (m->config.count)
        m->config.count(m->config.ctx, what);
}

/* Restarts the stream's inactivity timeout after progress or a phase change. */
static void restart_clock(struct gn_http_stream *s)
{
    s->progress_ms = s->all->inside ? s->all->now_ms : AT_NEXT_SWEEP;
}

/* Advances the response phase. The phase never goes back, so a reset stream stays reset whatever the handler does. */
static void advance_response(struct gn_http_stream *s, enum gn_http_response_phase phase)
{
    if (s->response < phase)
        s->response = phase;
}

/* ---- Creation and destruction ---- */

void gn_http_streams_init(struct gn_http_streams *m, const struct gn_http_streams_config *config,
                          const struct gn_http_wire *wire)
{
    struct gn_http_streams_config *c = &m->config;
    *m = (struct gn_http_streams){.config = *config, .wire = wire};
    c->head_max = c->head_max ? c->head_max : HEAD_MAX;
    c->target_max = c->target_max ? c->target_max : TARGET_MAX;
    c->queue_max = c->queue_max ? c->queue_max : QUEUE_MAX;
    c->drop_max = c->drop_max ? c->drop_max : DROP_MAX;
    c->linger_ms = c->linger_ms ? c->linger_ms : LINGER_MS;
    gn_list_init(&m->all);
    gn_list_init(&m->turns);
}

struct gn_http_stream *gn_http_streams_next(const struct gn_http_streams *m, const struct gn_http_stream *s)
{
    struct gn_list_node *node = s ? gn_list_next(&m->all, &s->node) : gn_list_first(&m->all);
    return node ? GN_CONTAINER_OF(node, struct gn_http_stream, node) : NULL;
}

void gn_http_streams_enter(struct gn_http_streams *m, uint64_t now_ms)
{
    GN_CHECK(!m->inside);
    m->now_ms = now_ms;
    m->inside = true;
}

void gn_http_streams_leave(struct gn_http_streams *m)
{
    m->inside = false;
}

struct gn_http_stream *gn_http_stream_new(struct gn_http_streams *m, void *wire)
{
    struct gn_http_stream *s = gn_alloc_zeroed(m->config.alloc, 1, sizeof *s);
    if (!s)
        return NULL;
    s->all = m;
    s->wire = wire;
    restart_clock(s);
    gn_list_push_back(&m->all, &s->node);
    m->len++;
    return s;
}

static void end_exchange(struct gn_http_stream *s, bool complete)
{
    if (!gn_http_stream_is_live(s))
        return;
    if (!complete)
        count_event(s->all, GN_HTTP_ABORTED);
    gn_exchange_closed(&s->x, complete);
    s->x.handler = NULL;
    gn_buffer_clear(&s->in, s->all->config.alloc);
}

/* Gives the client flow control credit for `len` body bytes that have been processed. */
static void consume_body(struct gn_http_stream *s, size_t len)
{
    GN_CHECK(len <= s->unconsumed);
    s->unconsumed -= len;
    if (len > 0 && s->all->wire->consume)
        s->all->wire->consume(s, len);
}

void gn_http_stream_free(struct gn_http_stream *s, bool complete)
{
    struct gn_http_streams *m = s->all;
    advance_response(s, GN_RESPONSE_RESET); /* An abort from on_close must not reach the wire. */
    end_exchange(s, complete);
    gn_list_remove(&s->node);
    gn_list_remove(&s->turn);
    m->len--;
    m->waiting -= s->waiting;
    consume_body(s, s->unconsumed);
    gn_buffer_fini(&s->in, m->config.alloc);
    gn_alloc_free(m->config.alloc, s);
}

void gn_http_stream_reuse(struct gn_http_stream *s)
{
    GN_CHECK(!gn_http_stream_is_live(s) && s->waiting == 0);
    gn_list_remove(&s->turn);
    memset(&s->x, 0, sizeof s->x);
    s->request = GN_REQUEST_HEAD;
    s->use = DROP;
    s->response = GN_RESPONSE_AWAITED;
    s->unconsumed = 0;
    s->body_got = 0;
    s->informs = 0;
    s->lasting = false;
    s->queue_limit = 0;
    s->paused = false;
    s->low = false;
}

static void reset_stream(struct gn_http_stream *s, enum gn_http_reset why)
{
    advance_response(s, GN_RESPONSE_RESET);
    s->all->wire->reset(s, why);
    kick_wire(s->all);
}

/* ---- Accessors for the wire ---- */

void gn_http_stream_prefetch(const struct gn_http_stream *s)
{
    gn_prefetch(s, sizeof *s);
}

void *gn_http_stream_wire(const struct gn_http_stream *s)
{
    return s->wire;
}

struct gn_exchange *gn_http_stream_exchange(struct gn_http_stream *s)
{
    return &s->x;
}

enum gn_http_request_phase gn_http_stream_request(const struct gn_http_stream *s)
{
    return s->request;
}

enum gn_http_response_phase gn_http_stream_response(const struct gn_http_stream *s)
{
    return s->response;
}

bool gn_http_stream_has_ended(const struct gn_http_stream *s)
{
    return s->response >= GN_RESPONSE_ENDED && s->response < GN_RESPONSE_RESET;
}

bool gn_http_stream_is_live(const struct gn_http_stream *s)
{
    return s->x.handler != NULL;
}

bool gn_http_stream_is_tunnel(const struct gn_http_stream *s)
{
    return s->use == TUNNEL;
}

bool gn_http_stream_is_paused(const struct gn_http_stream *s)
{
    return s->paused;
}

bool gn_http_stream_wants_body(const struct gn_http_stream *s)
{
    return gn_http_stream_is_live(s) && s->response < GN_RESPONSE_ENDED && s->use != DROP;
}

/* ---- Request ---- */

static const struct gn_exchange_carrier carrier;
static const struct gn_exchange_handler no_handler = {.on_close = NULL};

void gn_http_stream_begin(struct gn_http_stream *s, bool awaits_continue)
{
    const struct gn_http_streams_config *config = &s->all->config;
    struct gn_exchange_request *r = &s->x.request;
    GN_CHECK(s->request == GN_REQUEST_HEAD);
    s->x.carrier = &carrier;
    s->x.server_app = config->server_app;
    r->from_unix = config->from_unix;
    r->secure = config->secure;
    r->peer = config->peer;
    r->local = config->local;
    s->request = GN_REQUEST_BODY;
    s->body_max = config->drop_max;
    s->awaits_continue = awaits_continue;
    restart_clock(s);
    config->on_request(config->ctx, &s->x);
    if (!s->x.handler)
        s->x.handler = &no_handler;
}

/* The handler that requested the body may have been replaced, for example by gn_uv_http_files_answer. */
static void deliver_piece(struct gn_http_stream *s, struct gn_slice data)
{
    if (s->x.handler->on_data)
        s->x.handler->on_data(&s->x, data);
    consume_body(s, data.len < s->unconsumed ? data.len : s->unconsumed); /* on_data may have called collect. */
}

/* Delivers buffered body bytes to the handler until it pauses. */
static void deliver_body(struct gn_http_stream *s)
{
    while (gn_http_stream_wants_body(s) && s->use != COLLECT && !s->paused && s->in.len > 0) {
        struct gn_buffer data = {0}; /* The piece leaves s->in first, because the handler may free that buffer. */
        if (s->in.len > HELD_PIECE_MAX &&
            gn_buffer_append(&data, s->all->config.alloc, gn_buffer_slice(&s->in).data, HELD_PIECE_MAX)) {
            gn_buffer_consume(&s->in, data.len);
        } else {
            data = s->in;
            memset(&s->in, 0, sizeof s->in);
        }
        deliver_piece(s, gn_buffer_slice(&data));
        gn_buffer_fini(&data, s->all->config.alloc);
    }
}

/* Returns true if the body is buffered for a handler that paused before it chose how to receive the body. Flow control
 * limits the amount. */
static bool is_body_held(const struct gn_http_stream *s)
{
    return s->use == DROP && s->paused && s->response == GN_RESPONSE_AWAITED;
}

static bool is_too_long(const struct gn_http_stream *s)
{
    return s->body_got > s->body_max && s->use != TUNNEL && !is_body_held(s);
}

static void deliver_body_end(struct gn_http_stream *s)
{
    bool held_up = s->use != COLLECT && (s->paused || s->in.len > 0);
    if (s->request != GN_REQUEST_COMPLETE || !gn_http_stream_wants_body(s) || held_up || is_too_long(s))
        return;
    s->request = GN_REQUEST_DELIVERED;
    if (s->use == TUNNEL)
        /* A client that ends its side of a tunnel counts as disconnected, as in HTTP/1.1. */
        reset_stream(s, GN_HTTP_CANCEL);
    else if (s->use == STREAM && s->x.handler->on_end)
        s->x.handler->on_end(&s->x);
    else if (s->use == COLLECT && s->x.handler->on_body)
        s->x.handler->on_body(&s->x, gn_buffer_slice(&s->in));
}

void gn_http_stream_fail(struct gn_http_stream *s, unsigned status, const char *why)
{
    bool wanted = gn_http_stream_wants_body(s);
    char detail[128];
    if (status == 413) {
        (void)snprintf(detail, sizeof detail, "%s: expected at most %llu bytes", why, (unsigned long long)s->body_max);
        why = detail;
    }
    /* If the handler does not want the oversized body, its own response is more useful than 413. */
    if (s->response == GN_RESPONSE_AWAITED && (wanted || status != 413))
        gn_http_stream_refuse(s, status, why);
    else if (wanted)
        reset_stream(s, GN_HTTP_CANCEL); /* The response cannot be correct without the rest of the body. */
}

/* Discards request body bytes that arrive after the response. The flow control window is still replenished, because
 * otherwise the client could not finish its request. */
static void drop_body(struct gn_http_stream *s, size_t len)
{
    bool was_fine = !is_too_long(s);
    s->body_got += len;
    consume_body(s, len);
    if (was_fine && is_too_long(s))
        reset_stream(s, GN_HTTP_BODY_UNWANTED);
}

void gn_http_stream_body(struct gn_http_stream *s, struct gn_slice data)
{
    s->unconsumed += data.len;
    if (s->response == GN_RESPONSE_LINGERING) {
        drop_body(s, data.len);
        return;
    }
    if (s->response < GN_RESPONSE_ENDED) /* Bytes that are discarded after the response are not progress. */
        restart_clock(s);
    s->body_got += data.len;
    if (is_too_long(s)) {
        /* The flow control window is not replenished, so the client stops sending. */
        gn_http_stream_fail(s, 413, "the body is too long");
    } else if (!gn_http_stream_wants_body(s) && !is_body_held(s)) {
        consume_body(s, data.len);
    } else if (s->use != COLLECT && !s->paused && s->in.len == 0) {
        deliver_piece(s, data);
    } else if (!gn_buffer_append(&s->in, s->all->config.alloc, data.data, data.len)) {
        reset_stream(s, GN_HTTP_INTERNAL);
    } else if (s->use == COLLECT) {
        consume_body(s, data.len);
    }
}

void gn_http_stream_end(struct gn_http_stream *s)
{
    GN_CHECK(s->request <= GN_REQUEST_BODY);
    s->request = GN_REQUEST_COMPLETE;
    restart_clock(s);
    deliver_body_end(s);
}

void gn_http_stream_refuse(struct gn_http_stream *s, unsigned status, const char *why)
{
    count_event(s->all, GN_HTTP_REFUSED);
    if (gn_http_stream_is_live(s)) {
        gn_exchange_take(&s->x);
    } else {
        s->x.carrier = &carrier;
        s->x.handler = &no_handler;
    }
    /* Use the normal response path, so that middleware sees this response too. */
    gn_exchange_refuse(&s->x, status, why);
}

enum gn_err gn_exchange_client_cert(const struct gn_exchange *x, struct gn_tls_identity *out)
{
    const struct gn_http_streams_config *config = &stream_of(x)->all->config;
    return gn_tls_identity_read(out, config->client_cert ? config->client_cert(config->conn) : gn_slice_of(NULL, 0));
}

/* ---- Response ---- */

/* Returns the stream's send queue limit. The limit shrinks when many queues are full, so that a client that does not
 * read some responses can neither exhaust memory nor block its other responses. */
static size_t queue_max(const struct gn_http_stream *s)
{
    size_t max = s->all->config.queue_max;
    max = s->all->waiting / QUEUES_FULL < max ? max : max / QUEUE_PARTS;
    return s->queue_limit && s->queue_limit < max ? s->queue_limit : max;
}

static bool has_regained_room(const struct gn_http_stream *s)
{
    return s->low && s->response < GN_RESPONSE_ENDED && s->waiting <= queue_max(s) / 2;
}

static void set_waiting(struct gn_http_stream *s, size_t len)
{
    s->all->waiting = s->all->waiting - s->waiting + len;
    s->waiting = len;
}

void gn_http_stream_set_lasting(struct gn_exchange *x)
{
    stream_of(x)->lasting = true;
}

bool gn_http_stream_is_lasting(const struct gn_http_stream *s)
{
    return s->lasting && s->response < GN_RESPONSE_ENDED;
}

size_t gn_http_stream_unsent(const struct gn_exchange *x)
{
    return stream_of(x)->waiting;
}

uint64_t gn_http_stream_received(const struct gn_exchange *x)
{
    return stream_of(x)->body_got;
}

bool gn_http_stream_has_hung_up(const struct gn_exchange *x)
{
    const struct gn_http_streams_config *config = &stream_of(x)->all->config;
    return config->has_hung_up && config->has_hung_up(config->conn);
}

void gn_http_stream_limit_queue(struct gn_exchange *x, size_t bytes)
{
    stream_of(x)->queue_limit = bytes;
}

void gn_http_stream_probe(struct gn_exchange *x, unsigned seconds, bool strict)
{
    const struct gn_http_streams_config *config = &stream_of(x)->all->config;
    if (config->probe)
        config->probe(config->conn, seconds, strict);
}

bool gn_http_stream_request_receipt(struct gn_exchange *x, struct gn_http_receipt *r)
{
    const struct gn_http_streams_config *config = &stream_of(x)->all->config;
    return config->request_receipt && config->request_receipt(config->conn, r);
}

uint64_t gn_http_stream_backlog(const struct gn_exchange *x, const struct gn_exchange_carrier *inner)
{
    if (inner != &carrier)
        return 0;
    const struct gn_http_stream *s = stream_of(x);
    const struct gn_http_streams_config *config = &s->all->config;
    /* In HTTP/1.1, the stream's queue is the connection's output. */
    return (s->all->wire->in_order ? 0 : s->waiting) + (config->backlog ? config->backlog(config->conn) : 0);
}

bool gn_http_stream_is_carrier(const struct gn_exchange_carrier *inner)
{
    return inner == &carrier;
}

struct gn_http_traffic *gn_http_stream_traffic(const struct gn_exchange *x)
{
    return stream_of(x)->all->config.traffic;
}

void gn_http_stream_waits(struct gn_http_stream *s, size_t len)
{
    if (len < s->waiting)
        restart_clock(s);
    set_waiting(s, len);
    if (has_regained_room(s))
        schedule_turn(s);
}

void gn_http_stream_finish(struct gn_http_stream *s)
{
    advance_response(s, GN_RESPONSE_SENT);
    schedule_turn(s);
}

void gn_http_stream_linger(struct gn_http_stream *s)
{
    advance_response(s, GN_RESPONSE_LINGERING);
    restart_clock(s);
    consume_body(s, s->unconsumed);
    s->use = DROP;
    s->body_got = 0;
    s->body_max = s->all->config.drop_max;
    schedule_turn(s);
}

/* ---- All streams of a connection ---- */

static void run_stream_turn(struct gn_http_stream *s)
{
    if (s->response == GN_RESPONSE_SENT || s->response == GN_RESPONSE_LINGERING) {
        end_exchange(s, true);
        return;
    }
    if (is_too_long(s))
        gn_http_stream_fail(s, 413, "the body is too long");
    if (s->use == DROP && !is_body_held(s) && s->in.len > 0) {
        consume_body(s, s->in.len);
        gn_buffer_clear(&s->in, s->all->config.alloc);
    }
    deliver_body(s);
    deliver_body_end(s);
    if (gn_http_stream_is_live(s) && has_regained_room(s)) {
        s->low = false;
        if (s->x.handler->on_room)
            s->x.handler->on_room(&s->x);
    }
}

void gn_http_streams_take_turns(struct gn_http_streams *m)
{
    for (struct gn_list_node *turn = NULL; (turn = gn_list_pop_front(&m->turns)) != NULL;)
        run_stream_turn(GN_CONTAINER_OF(turn, struct gn_http_stream, turn));
}

void gn_http_streams_drain(struct gn_http_streams *m)
{
    GN_LIST_FOR_SAFE (node, after, &m->all) {
        struct gn_http_stream *s = GN_CONTAINER_OF(node, struct gn_http_stream, node);
        if (!gn_http_stream_is_live(s) || s->response >= GN_RESPONSE_ENDED || s->drained || !s->x.handler->on_drain)
            continue;
        s->drained = true;
        s->x.handler->on_drain(&s->x);
    }
}

static void sweep_stream(struct gn_http_stream *s, uint64_t body_ms, uint64_t write_ms)
{
    struct gn_http_streams *m = s->all;
    if (s->response == GN_RESPONSE_RESET) { /* An HTTP/3 client can keep a reset stream open. */
        end_exchange(s, false);
        return;
    }
    if (s->progress_ms == AT_NEXT_SWEEP)
        s->progress_ms = m->now_ms;
    /* Over HTTP/2, even the end of an empty response needs the client's window. */
    const bool has_output = s->waiting > 0 || s->response == GN_RESPONSE_ENDED;
    if (has_output && m->wire->advanced_ms) /* A response that waits for its turn has not stalled. */
        s->progress_ms = gn_max(s->progress_ms, m->wire->advanced_ms(s));
    uint64_t stalled_ms = m->now_ms - s->progress_ms;
    bool body = s->request == GN_REQUEST_BODY && s->use != TUNNEL && !s->paused && stalled_ms >= body_ms;
    bool head = s->request == GN_REQUEST_HEAD && s->response == GN_RESPONSE_AWAITED && stalled_ms >= body_ms;
    bool response = has_output && !gn_http_stream_is_lasting(s) && stalled_ms >= write_ms;
    if (s->response == GN_RESPONSE_LINGERING && stalled_ms >= m->config.linger_ms) {
        reset_stream(s, GN_HTTP_BODY_UNWANTED);
    } else if (body && s->response == GN_RESPONSE_AWAITED) {
        count_event(m, GN_HTTP_TIMED_OUT);
        gn_http_stream_refuse(s, 408, "timed out waiting for the request");
    } else if (head || response || (body && m->wire->in_order)) {
        count_event(m, GN_HTTP_TIMED_OUT);
        reset_stream(s, GN_HTTP_CANCEL);
    }
}

void gn_http_streams_sweep(struct gn_http_streams *m, uint64_t now_ms, uint64_t body_ms, uint64_t write_ms)
{
    m->now_ms = now_ms;
    GN_LIST_FOR_SAFE (node, after, &m->all)
        sweep_stream(GN_CONTAINER_OF(node, struct gn_http_stream, node), body_ms, write_ms);
}

/* ---- The carrier that exchange.c calls ---- */

static enum gn_err carrier_want_body(struct gn_exchange *x, bool whole, uint64_t max)
{
    struct gn_http_stream *s = stream_of(x);
    bool fits = s->body_got <= max && (x->request.body_len == GN_EXCHANGE_UNKNOWN || x->request.body_len <= max);
    if (s->use == TUNNEL)
        return GN_E_INVALID;
    s->use = whole ? COLLECT : STREAM;
    s->body_max = max;
    if (s->all->wire->want)
        s->all->wire->want(s, max);
    if (!fits) { /* Respond with 413 instead of 100 Continue (RFC 9110 section 10.1.1). */
        s->body_got = max + 1;
        /* Reject the request later, because the handler must not be called from inside its own call. */
        schedule_turn(s);
    } else if (s->awaits_continue && s->response == GN_RESPONSE_AWAITED && s->body_got == 0) {
        enum gn_err err = s->all->wire->inform(s, 100, (struct gn_http_headers){NULL, 0});
        if (err)
            return err;
    }
    s->awaits_continue = false;
    if (whole && fits)
        consume_body(s, s->unconsumed);
    deliver_body_end(s);
    return GN_OK;
}

static void carrier_pause(struct gn_exchange *x, bool paused)
{
    struct gn_http_stream *s = stream_of(x);
    s->paused = paused && s->response < GN_RESPONSE_ENDED; /* A late pause would prevent on_close. */
    restart_clock(s);
    if (!paused)
        schedule_turn(s); /* Deliver buffered data later, because this call must not invoke callbacks. */
}

static enum gn_err carrier_inform(struct gn_exchange *x, unsigned status, struct gn_http_headers headers)
{
    struct gn_http_stream *s = stream_of(x);
    if (s->response != GN_RESPONSE_AWAITED || s->informs == INFORMS_MAX)
        return GN_OK;
    s->informs++;
    enum gn_err err = s->all->wire->inform(s, status, headers);
    if (!err)
        kick_wire(s->all);
    return err;
}

static enum gn_err carrier_start(struct gn_exchange *x, unsigned status, struct gn_http_headers headers,
                                 uint64_t length)
{
    struct gn_http_stream *s = stream_of(x);
    enum gn_err err = s->all->wire->start(s, status, headers, length);
    if (err)
        return err;
    advance_response(s, GN_RESPONSE_STARTED);
    restart_clock(s);
    kick_wire(s->all);
    return GN_OK; /* If the protocol layer has already closed the stream, it will free the stream soon. */
}

static enum gn_err carrier_tunnel(struct gn_exchange *x, struct gn_http_headers headers)
{
    struct gn_http_stream *s = stream_of(x);
    enum gn_err err = carrier_start(x, 101, headers, GN_EXCHANGE_UNKNOWN);
    if (err)
        return err;
    s->use = TUNNEL;
    if (s->all->wire->in_order)
        s->request = GN_REQUEST_BODY; /* The HTTP/1.1 request has ended, so treat further bytes as tunnel data. */
    return GN_OK;
}

static size_t carrier_room(const struct gn_exchange *x)
{
    const struct gn_http_stream *s = stream_of(x);
    size_t max = queue_max(s);
    return s->waiting < max ? max - s->waiting : 0;
}

bool gn_http_stream_admit(struct gn_exchange *x, size_t len)
{
    struct gn_http_stream *s = stream_of(x);
    if (s->waiting == 0 || len <= carrier_room(x))
        return true;
    s->low = true;
    return false;
}

static enum gn_err carrier_write(struct gn_exchange *x, struct gn_slice data, bool bounded)
{
    struct gn_http_stream *s = stream_of(x);
    if (bounded && !gn_http_stream_admit(x, data.len))
        return GN_E_FULL;
    if (!s->all->wire->write(s, data))
        return GN_E_NO_MEMORY;
    if (s->waiting == 0)
        restart_clock(s);
    set_waiting(s, s->waiting + data.len);
    if (s->waiting > queue_max(s) / 2)
        s->low = true;
    kick_wire(s->all);
    return GN_OK;
}

static enum gn_err carrier_file(struct gn_exchange *x, int fd, uint64_t at, uint64_t len)
{
    struct gn_http_stream *s = stream_of(x);
    enum gn_err err = s->all->wire->file ? s->all->wire->file(s, fd, at, len) : GN_E_UNSUPPORTED;
    if (!err && len < x->left) {
        set_waiting(s, GN_HTTP_STREAM_FILE_PENDING);
        s->low = true;
    }
    if (!err)
        kick_wire(s->all);
    return err;
}

static void carrier_abort(struct gn_exchange *x)
{
    struct gn_http_stream *s = stream_of(x);
    if (s->response < GN_RESPONSE_SENT)
        reset_stream(s, GN_HTTP_INTERNAL);
}

static void carrier_end(struct gn_exchange *x)
{
    struct gn_http_stream *s = stream_of(x);
    advance_response(s, GN_RESPONSE_ENDED);
    if (s->waiting == 0)
        restart_clock(s);  /* The handler may have been silent for longer than the write timeout. */
    s->paused = false;     /* The rest of the request body is discarded. */
    if (s->use != COLLECT) /* The handler may still be using a collected body. */
        gn_buffer_clear(&s->in, s->all->config.alloc);
    if (!s->all->wire->end(s))
        carrier_abort(x);
    kick_wire(s->all);
}

static const struct gn_exchange_carrier carrier = {
    .want_body = carrier_want_body,
    .pause = carrier_pause,
    .start = carrier_start,
    .tunnel = carrier_tunnel,
    .write = carrier_write,
    .file = carrier_file,
    .end = carrier_end,
    .abort = carrier_abort,
    .room = carrier_room,
    .inform = carrier_inform,
};
