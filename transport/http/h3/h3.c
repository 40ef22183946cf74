/* transport/http/h3/h3.c - the server side of HTTP/3, built on nghttp3. */
#include "transport/http/h3/h3.h"

#include "base/check.h"
#include "base/minmax.h"
#include "base/ratelimit.h"
#include "transport/http/h3/h3_core.h"
#include "transport/http/mux/mux.h"

#define STREAMS_MAX 128U
/* Rate limit for a client's cancelled or malformed requests, as a burst size and a rate per second. */
#define CANCEL_BURST 1000U
#define CANCEL_RATE 33U
/* Delay between GOAWAY and closing the connection, so that requests in flight are rejected properly. */
#define GOAWAY_MS 100U

struct gn_h3 {
    struct gn_h3_core core;
    struct gn_http_streams streams;
    struct gn_ratelimit cancellations;
    /* Limits how many bytes of oversized header sections the connection may decode. See gn_mux_stream_field. */
    struct gn_ratelimit waste;
    uint32_t streams_max;
    uint64_t streams_seen;
    uint64_t drain_ms;
    uint64_t advanced_ms[NGHTTP3_URGENCY_LEVELS]; /* The time at which a response of each urgency last advanced. */
    uint32_t realtime_urgency_max; /* The highest urgency number that a realtime response has had, or 0. */
    uint32_t leading_urgency;      /* The urgency at which share_with_realtime last found the line occupied. */
    bool draining;
};

static struct gn_h3 *h3_of_core(void *core)
{
    return GN_CONTAINER_OF((struct gn_h3_core *)core, struct gn_h3, core);
}

static struct gn_h3 *h3_of(const struct gn_mux_stream *m)
{
    return GN_CONTAINER_OF(m->all, struct gn_h3, streams);
}

/* ---- Input ---- */

static int on_begin_headers(nghttp3_conn *conn, int64_t id, void *user, void *stream_user)
{
    struct gn_mux_stream *m = gn_mux_stream_new(&h3_of_core(user)->streams, id);
    (void)stream_user;
    if (!m)
        return NGHTTP3_ERR_CALLBACK_FAILURE;
    return nghttp3_conn_set_stream_user_data(conn, id, m) == 0 ? 0 : NGHTTP3_ERR_CALLBACK_FAILURE;
}

/* NOLINTNEXTLINE(readability-function-size): nghttp3 gives the parameters */
static int on_header(nghttp3_conn *conn, int64_t id, int32_t token, nghttp3_rcbuf *name, nghttp3_rcbuf *value,
                     uint8_t flags, void *user, void *stream_user)
{
    (void)conn;
    (void)id;
    (void)token;
    (void)flags;
    struct gn_h3 *h = h3_of_core(user);
    enum gn_err err = gn_mux_stream_field(stream_user, &h->waste, gn_h3_core_slice(name), gn_h3_core_slice(value));
    if (err == GN_E_LIMIT)
        gn_h3_core_close(&h->core, NGHTTP3_H3_EXCESSIVE_LOAD);
    return err ? NGHTTP3_ERR_CALLBACK_FAILURE : 0;
}

/* NOLINTNEXTLINE(readability-function-size) */
static int on_trailer(nghttp3_conn *conn, int64_t id, int32_t token, nghttp3_rcbuf *name, nghttp3_rcbuf *value,
                      uint8_t flags, void *user, void *stream_user)
{
    struct gn_h3 *h = h3_of_core(user);
    (void)conn;
    (void)id;
    (void)token;
    (void)flags;
    enum gn_err err = gn_mux_stream_trailer(stream_user, &h->waste, gn_h3_core_slice(name), gn_h3_core_slice(value));
    if (err)
        gn_h3_core_close(&h->core, NGHTTP3_H3_EXCESSIVE_LOAD);
    return err ? NGHTTP3_ERR_CALLBACK_FAILURE : 0;
}

static int on_end_headers(nghttp3_conn *conn, int64_t id, int fin, void *user, void *stream_user)
{
    const struct gn_h3_core *c = user;
    struct gn_mux_stream *m = stream_user;
    nghttp3_pri priority;
    m->urgency =
        nghttp3_conn_get_stream_priority(conn, &priority, id) == 0 ? priority.urgency : NGHTTP3_DEFAULT_URGENCY;
    c->quic.set_urgency(c->quic.ctx, id, m->urgency);
    gn_mux_stream_begin(m, "3", fin == 0);
    return 0;
}

static int on_data(nghttp3_conn *conn, int64_t id, const uint8_t *data, size_t len, void *user, void *stream_user)
{
    const struct gn_mux_stream *m = stream_user;
    (void)conn;
    (void)id;
    (void)user;
    gn_http_stream_body(m->s, gn_slice_of(data, len));
    return 0;
}

static int on_end_stream(nghttp3_conn *conn, int64_t id, void *user, void *stream_user)
{
    const struct gn_mux_stream *m = stream_user;
    (void)conn;
    (void)id;
    (void)user;
    if (m)
        gn_http_stream_end(m->s);
    return 0;
}

/* Rate-limits streams that close before their response is sent. Otherwise a client could bypass the limit on
 * concurrent streams by cancelling requests (Rapid Reset) or by sending malformed requests (CVE-2025-8671). */
static int on_stream_close(nghttp3_conn *conn, int64_t id, uint64_t code, void *user, void *stream_user)
{
    struct gn_h3 *h = h3_of_core(user);
    struct gn_mux_stream *m = stream_user;
    (void)conn;
    (void)id;
    (void)code;
    if (!m)
        return 0;
    if (gn_http_stream_response(m->s) < GN_RESPONSE_SENT &&
        !gn_ratelimit_take(&h->cancellations, 1, h->streams.now_ms * 1000))
        gn_h3_core_close(&h->core, NGHTTP3_H3_EXCESSIVE_LOAD);
    /* If the response was fully sent, its exchange has already been closed as complete. */
    gn_mux_stream_free(m, false);
    return 0;
}

/* ---- Progress of the responses ---- */

static void note_advance(struct gn_mux_stream *m, uint64_t now_ms)
{
    m->advanced_ms = now_ms;
    h3_of(m)->advanced_ms[m->urgency] = now_ms;
}

/* On a slow line, QUIC sends from its own buffers for a long time before it accepts more data. */
static void note_acknowledgements(struct gn_h3 *h, uint64_t now_ms)
{
    for (struct gn_http_stream *s = NULL; (s = gn_http_streams_next(&h->streams, s)) != NULL;) {
        struct gn_mux_stream *m = gn_http_stream_wire(s);
        uint64_t in_flight;
        const uint64_t unacked = h->core.quic.unacked(h->core.quic.ctx, &in_flight, m->id);
        if (unacked != m->unacked)
            note_advance(m, now_ms);
        m->unacked = unacked;
    }
}

/* A response waits only for more urgent ones, because equal ones take turns. */
static uint64_t h3_advanced_ms(const struct gn_http_stream *s)
{
    const struct gn_mux_stream *m = gn_http_stream_wire(s);
    uint64_t latest = m->advanced_ms;
    for (uint32_t urgency = m->urgency; urgency-- > 0;)
        latest = gn_max(latest, h3_of(m)->advanced_ms[urgency]);
    return latest;
}

/* ---- Realtime responses ---- */

/* Returns true if the response is being sent and has more to send. One that its client has paused has nothing in
 * flight. */
static bool occupies_line(const struct gn_mux_stream *m)
{
    const struct gn_h3_quic *quic = &h3_of(m)->core.quic;
    uint64_t in_flight;
    const uint64_t unacked = quic->unacked(quic->ctx, &in_flight, m->id);
    return in_flight > 0 && unacked > in_flight;
}

static void follow_leader(const struct gn_mux_stream *m)
{
    const struct gn_h3 *h = h3_of(m);
    h->core.quic.set_urgency(h->core.quic.ctx, m->id, (uint32_t)gn_min(m->urgency, h->leading_urgency));
}

/* Lets the realtime responses take turns with the most urgent response that occupies the line. With a fixed urgency of
 * 0, a busy one would hold back all others. */
static void share_with_realtime(struct gn_h3 *h)
{
    uint32_t leading = h->realtime_urgency_max;
    for (struct gn_http_stream *s = NULL; leading > 0 && (s = gn_http_streams_next(&h->streams, s)) != NULL;) {
        const struct gn_mux_stream *m = gn_http_stream_wire(s);
        if (m->urgency < leading && occupies_line(m))
            leading = m->urgency;
    }
    if (leading == h->leading_urgency)
        return;
    h->leading_urgency = leading;
    for (struct gn_http_stream *s = NULL; (s = gn_http_streams_next(&h->streams, s)) != NULL;) {
        const struct gn_mux_stream *m = gn_http_stream_wire(s);
        if (m->is_realtime)
            follow_leader(m);
    }
}

static void begin_realtime(struct gn_mux_stream *m)
{
    struct gn_h3 *h = h3_of(m);
    m->is_realtime = true;
    h->realtime_urgency_max = (uint32_t)gn_max(h->realtime_urgency_max, m->urgency);
    follow_leader(m);
}

/* ---- Output ---- */

/* NOLINTNEXTLINE(readability-function-size): nghttp3 gives the parameters */
static nghttp3_ssize on_read_data(nghttp3_conn *conn, int64_t id, nghttp3_vec *vec, size_t count, uint32_t *flags,
                                  void *user, void *stream_user)
{
    struct gn_mux_stream *m = stream_user;
    (void)conn;
    (void)id;
    (void)count;
    return gn_h3_core_lend(user, vec, flags, gn_buffer_slice(&m->out), &m->lent, gn_http_stream_has_ended(m->s));
}

/* Releases response bytes that QUIC has copied. */
static int on_acked(nghttp3_conn *conn, int64_t id, uint64_t len, void *user, void *stream_user)
{
    struct gn_mux_stream *m = stream_user;
    (void)conn;
    (void)id;
    (void)user;
    m->lent -= (size_t)len;
    note_advance(m, m->all->now_ms);
    gn_mux_stream_sent(m, (size_t)len);
    return 0;
}

/* Finishes a fully written response. If the request is incomplete, asks the client to stop sending (RFC 9114 section
 * 4.1). */
static void on_written(struct gn_h3_core *c, int64_t id)
{
    struct gn_h3 *h = h3_of_core(c);
    struct gn_http_stream *s = gn_http_streams_next(&h->streams, NULL);
    while (s && ((const struct gn_mux_stream *)gn_http_stream_wire(s))->id != id)
        s = gn_http_streams_next(&h->streams, s);
    if (!s)
        return;
    gn_http_stream_finish(s);
    if (gn_http_stream_request(s) < GN_REQUEST_COMPLETE)
        c->quic.stop(c->quic.ctx, id, NGHTTP3_H3_NO_ERROR);
}

static enum gn_err start_h3_response(struct gn_http_stream *s, unsigned status, struct gn_http_headers headers,
                                     uint64_t length)
{
    static const nghttp3_data_reader body = {.read_data = on_read_data};
    struct gn_mux_stream *m = gn_http_stream_wire(s);
    struct gn_mux_response response GN_UNFILLED;
    nghttp3_nv nv[GN_MUX_RESPONSE_MAX] GN_UNFILLED;
    enum gn_err err = gn_mux_response_head(&response, m, status, headers, length);
    if (err)
        return err;
    for (size_t i = 0; i < response.len; i++)
        nv[i] = gn_h3_core_nv(&response.fields[i]);
    if (gn_mux_response_is_realtime(status, headers, length))
        begin_realtime(m);
    int rv = nghttp3_conn_submit_response(h3_of(m)->core.conn, m->id, nv, response.len, &body);
    return rv == 0 || rv == NGHTTP3_ERR_STREAM_NOT_FOUND ? GN_OK : GN_E_NO_MEMORY;
}

static enum gn_err inform_h3_client(struct gn_http_stream *s, unsigned status, struct gn_http_headers headers)
{
    const struct gn_mux_stream *m = gn_http_stream_wire(s);
    struct gn_mux_response response GN_UNFILLED;
    nghttp3_nv nv[GN_MUX_RESPONSE_MAX] GN_UNFILLED;
    enum gn_err err = gn_mux_response_head(&response, m, status, headers, GN_EXCHANGE_UNKNOWN);
    if (err)
        return err;
    for (size_t i = 0; i < response.len; i++)
        nv[i] = gn_h3_core_nv(&response.fields[i]);
    int rv = nghttp3_conn_submit_info(h3_of(m)->core.conn, m->id, nv, response.len);
    return rv == NGHTTP3_ERR_NOMEM ? GN_E_NO_MEMORY : GN_OK;
}

static bool resume_h3_response(struct gn_http_stream *s)
{
    const struct gn_mux_stream *m = gn_http_stream_wire(s);
    gn_h3_core_resume(&h3_of(m)->core, m->id);
    return true;
}

static bool write_h3_response(struct gn_http_stream *s, struct gn_slice data)
{
    return gn_mux_stream_write(gn_http_stream_wire(s), data) && resume_h3_response(s);
}

static void consume_h3_body(struct gn_http_stream *s, size_t len)
{
    const struct gn_mux_stream *m = gn_http_stream_wire(s);
    struct gn_h3 *h = h3_of(m);
    h->core.quic.consume(h->core.quic.ctx, m->id, len);
}

static void reset_h3_stream(struct gn_http_stream *s, enum gn_http_reset why)
{
    static const uint64_t codes[] = {[GN_HTTP_CANCEL] = NGHTTP3_H3_REQUEST_CANCELLED,
                                     [GN_HTTP_INTERNAL] = NGHTTP3_H3_INTERNAL_ERROR,
                                     [GN_HTTP_BODY_UNWANTED] = NGHTTP3_H3_NO_ERROR};
    const struct gn_mux_stream *m = gn_http_stream_wire(s);
    gn_h3_core_abandon(&h3_of(m)->core, m->id, codes[why]);
}

/* ---- Creation and destruction ---- */

enum gn_err gn_h3_new(struct gn_h3 **out, const struct gn_h3_config *config)
{
    static const nghttp3_callbacks callbacks = {
        .acked_stream_data = on_acked,
        .stream_close = on_stream_close,
        .recv_data = on_data,
        .begin_headers = on_begin_headers,
        .recv_header = on_header,
        .recv_trailer = on_trailer,
        .end_headers = on_end_headers,
        .end_stream = on_end_stream,
    };
    static const struct gn_http_wire wire = {.start = start_h3_response,
                                             .write = write_h3_response,
                                             .end = resume_h3_response,
                                             .reset = reset_h3_stream,
                                             .inform = inform_h3_client,
                                             .consume = consume_h3_body,
                                             .advanced_ms = h3_advanced_ms};
    struct gn_h3 *h = gn_alloc_zeroed(config->http.alloc, 1, sizeof *h);
    *out = NULL;
    if (!h)
        return GN_E_NO_MEMORY;
    gn_http_streams_init(&h->streams, &config->http, &wire);
    h->streams_max = config->streams_max ? config->streams_max : STREAMS_MAX;
    gn_ratelimit_init(&h->cancellations, CANCEL_RATE, CANCEL_BURST, 0);
    gn_mux_waste_init(&h->waste);
    const struct gn_h3_core_config core = {
        .alloc = config->http.alloc,
        .quic = config->quic,
        .callbacks = &callbacks,
        .head_max = h->streams.config.head_max,
        .streams_max = h->streams_max,
        .on_written = on_written,
    };
    enum gn_err err = gn_h3_core_init(&h->core, &core);
    if (err) {
        gn_alloc_free(config->http.alloc, h);
        return err;
    }
    *out = h;
    return GN_OK;
}

void gn_h3_free(struct gn_h3 *h)
{
    if (!h)
        return;
    gn_mux_free_all(&h->streams);
    gn_h3_core_fini(&h->core);
    gn_alloc_free(h->streams.config.alloc, h);
}

/* ---- Functions for the driver ---- */

/* Raises nghttp3's limit to the number of streams that the client may have opened. */
static void see_stream(struct gn_h3 *h, uint64_t number)
{
    if (number <= h->streams_seen)
        return;
    h->streams_seen = number;
    nghttp3_conn_set_max_client_streams_bidi(h->core.conn, number + h->streams_max);
}

void gn_h3_event(struct gn_h3 *h, const struct gn_qengine_event *event, uint64_t now_ms)
{
    gn_http_streams_enter(&h->streams, now_ms);
    gn_h3_core_event(&h->core, event);
    if (event->stream % 4 == 0 && !h->core.over) {  /* Client-initiated bidirectional streams carry requests. */
        if (event->type == GN_QENGINE_STREAM_RESET) /* The client cancelled the request (RFC 9114 section 4.1.1). */
            gn_h3_core_abandon(&h->core, event->stream, NGHTTP3_H3_REQUEST_CANCELLED);
        else if (event->type == GN_QENGINE_STREAM_OPENED)
            see_stream(h, (uint64_t)event->stream / 4 + 1);
    }
    gn_http_streams_turn(&h->streams);
    gn_http_streams_leave(&h->streams);
}

void gn_h3_write(struct gn_h3 *h, uint64_t now_ms)
{
    const uint64_t written = h->core.written;
    share_with_realtime(h);
    gn_http_streams_enter(&h->streams, now_ms);
    do {
        gn_http_streams_turn(&h->streams);
        gn_h3_core_write(&h->core);
    } while (gn_http_streams_want_turn(&h->streams)); /* Sending may have freed queue space for the handlers. */
    gn_http_streams_leave(&h->streams);
    if (h->streams.config.traffic)
        h->streams.config.traffic->counters->bytes_out += h->core.written - written;
}

void gn_h3_drain(struct gn_h3 *h, uint64_t now_ms)
{
    gn_http_streams_drain(&h->streams);
    if (h->draining)
        return;
    h->draining = true;
    h->drain_ms = now_ms;
    if (nghttp3_conn_shutdown(h->core.conn) != 0)
        gn_h3_core_close(&h->core, NGHTTP3_H3_NO_ERROR); /* Memory ran out, so close without GOAWAY. */
}

void gn_h3_sweep(struct gn_h3 *h, uint64_t now_ms, uint64_t body_ms, uint64_t write_ms)
{
    note_acknowledgements(h, now_ms);
    gn_http_streams_sweep(&h->streams, now_ms, body_ms, write_ms);
    if (h->draining)
        /* Call on_drain for the handlers that were set after the graceful shutdown started. */
        gn_http_streams_drain(&h->streams);
    if (h->draining && h->streams.len == 0 && now_ms - h->drain_ms >= GOAWAY_MS)
        gn_h3_core_close(&h->core, NGHTTP3_H3_NO_ERROR);
}

size_t gn_h3_streams(const struct gn_h3 *h)
{
    return h->streams.len;
}
