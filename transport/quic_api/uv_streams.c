#include "transport/quic_api/uv_streams.h"

#include "base/minmax.h"
#include "transport/quic/qengine_stream.h"

/* The bits of a stream's id (RFC 9000 section 2.1). */
#define ID_IS_SERVERS 1
#define ID_IS_ONEWAY 2
/* More streams than this fill a path with their first windows, so a frame that widens each of them is wasted. */
#define WIDENED_STREAMS_MAX 8U

struct gn_quic_stream {
    struct gn_list_node node;
    struct gn_quic_streams *all;
    int64_t id;
    void *app;
    enum gn_err write_err; /* The result of every further write, or GN_OK while this side may write. */
    /* True from the write that used up the room until on_room. The engine's limit also changes between writes, which
     * must not make a write fail after the application has seen room. */
    bool is_full;
    bool has_written_last;
    bool is_reading; /* True until the peer's direction has ended. */
    struct gn_quic_end end;
};

static struct gn_qengine *engine_of(const struct gn_quic_stream *s)
{
    return s->all->port->engine;
}

static void schedule_packets(const struct gn_quic_stream *s)
{
    gn_uv_quic_schedule(s->all->port->driver);
}

/* Keeps the first cause, because later ones are its consequences. */
static void record_end(struct gn_quic_stream *s, enum gn_err err, uint64_t code, const char *why)
{
    if (s->end.err == GN_OK) {
        s->end = (struct gn_quic_end){.err = err, .code = code, .why = why};
    }
}

/* ---- Life cycle ---- */

static void attach_stream(struct gn_quic_streams *all, struct gn_quic_stream *s)
{
    s->all = all;
    s->end.why = "the stream is complete";
    gn_list_push_back(&all->list, &s->node);
    (void)gn_qengine_stream_set_user(engine_of(s), all->conn, s->id, s);
    /* With its first window, a message of 1 MB would need several round trips. */
    if (++all->len <= WIDENED_STREAMS_MAX) {
        gn_qengine_stream_widen(engine_of(s), all->conn, s->id);
    }
}

enum gn_err gn_quic_streams_open(struct gn_quic_streams *all, struct gn_quic_stream **out, bool oneway, void *app)
{
    struct gn_quic_stream *s = gn_alloc_zeroed(all->alloc, 1, sizeof *s);

    if (!s) {
        return GN_E_NO_MEMORY;
    }
    const enum gn_err err = oneway ? gn_qengine_stream_open_oneway(all->port->engine, &s->id, all->conn)
                                   : gn_qengine_stream_open(all->port->engine, &s->id, all->conn);

    if (err) {
        gn_alloc_free(all->alloc, s);
        return err;
    }
    s->app = app;
    s->is_reading = !oneway;
    attach_stream(all, s);
    *out = s;
    return GN_OK;
}

static bool accept_stream(struct gn_quic_streams *all, int64_t id)
{
    struct gn_quic_stream *s = gn_alloc_zeroed(all->alloc, 1, sizeof *s);

    if (!s) {
        return false;
    }
    s->id = id;
    s->is_reading = true;
    s->write_err = gn_quic_stream_is_oneway(s) ? GN_E_INVALID : GN_OK;
    attach_stream(all, s);
    if (all->is_closing) {
        gn_quic_stream_reset(s, all->close_code);
    }
    if (all->handler->on_stream) {
        all->handler->on_stream(s);
    }
    return true;
}

static void free_stream(struct gn_quic_stream *s)
{
    const struct gn_quic_end end = s->end;

    gn_list_remove(&s->node);
    s->all->len--;
    if (s->all->handler->on_stream_close) {
        s->all->handler->on_stream_close(s, &end);
    }
    gn_alloc_free(s->all->alloc, s);
}

void gn_quic_streams_close(struct gn_quic_streams *all, uint64_t code)
{
    all->is_closing = true;
    all->close_code = code;
    GN_LIST_FOR (node, &all->list) {
        struct gn_quic_stream *s = GN_CONTAINER_OF(node, struct gn_quic_stream, node);

        if (s->write_err == GN_OK) {
            gn_quic_stream_reset(s, code);
        }
    }
}

void gn_quic_streams_end(struct gn_quic_streams *all)
{
    all->is_closing = true;
    for (struct gn_list_node *node; (node = gn_list_first(&all->list)) != NULL;) {
        struct gn_quic_stream *s = GN_CONTAINER_OF(node, struct gn_quic_stream, node);

        record_end(s, GN_E_CLOSED, 0, "the connection ended before the stream");
        free_stream(s);
    }
}

/* ---- Events ---- */

static void deliver_data(struct gn_quic_stream *s, const struct gn_qengine_event *e)
{
    s->is_reading = !e->fin;
    s->all->bytes_received += e->data.len;
    (void)gn_qengine_stream_consume(engine_of(s), e->conn, s->id, e->data.len);
    if (s->all->handler->on_data) {
        s->all->handler->on_data(s, e->data, e->fin);
    }
}

static void report_room(struct gn_quic_stream *s)
{
    s->is_full = false;
    if (s->all->handler->on_room) {
        s->all->handler->on_room(s);
    }
}

static void on_peer_reset(struct gn_quic_stream *s, uint64_t code)
{
    record_end(s, GN_E_REFUSED, code, "the peer reset the stream");
    s->is_reading = false;
    s->write_err = s->write_err ? s->write_err : GN_E_REFUSED;
    /* A closing connection has already reset its unfinished streams, and must still deliver the others. */
    if (!s->all->is_closing) {
        (void)gn_qengine_stream_reset(engine_of(s), s->all->conn, s->id, code);
    }
}

static void on_peer_stop(struct gn_quic_stream *s, uint64_t code)
{
    record_end(s, GN_E_REFUSED, code, "the peer stopped reading the stream");
    if (s->all->is_closing && s->has_written_last) {
        s->all->has_refused_data = true;
    }
    if (s->write_err == GN_OK) {
        s->write_err = GN_E_REFUSED;
        report_room(s);
    }
}

bool gn_quic_streams_event(struct gn_quic_streams *all, const struct gn_qengine_event *e)
{
    struct gn_quic_stream *s = e->stream_user;

    if (e->type == GN_QENGINE_STREAM_OPENED) {
        return accept_stream(all, e->stream);
    }
    if (!s) { /* A connection ignores streams that appear before its handshake has completed. */
        return true;
    }
    if (e->type == GN_QENGINE_STREAM_DATA) {
        deliver_data(s, e);
    } else if (e->type == GN_QENGINE_WRITABLE && s->is_full && s->write_err == GN_OK) {
        report_room(s);
    } else if (e->type == GN_QENGINE_STREAM_RESET) {
        on_peer_reset(s, e->app_error);
    } else if (e->type == GN_QENGINE_STREAM_STOPPED) {
        on_peer_stop(s, e->app_error);
    } else if (e->type == GN_QENGINE_STREAM_CLOSED) {
        /* If STOP_SENDING has opened the stream, only this event has its code. */
        s->end.code = s->end.err == GN_E_REFUSED ? e->app_error : s->end.code;
        free_stream(s);
    }
    return true;
}

/* ---- Public functions ---- */

enum gn_err gn_quic_stream_write(struct gn_quic_stream *s, struct gn_slice data, bool last)
{
    if (s->all->is_closing || s->write_err) {
        return s->all->is_closing ? GN_E_CLOSED : s->write_err;
    }
    if (s->is_full && data.len > 0) {
        return GN_E_FULL;
    }
    const enum gn_err err = gn_qengine_stream_append(engine_of(s), s->all->conn, s->id, data, last);

    if (err) {
        /* The engine may know of the peer's STOP_SENDING before it has delivered that event. */
        return err == GN_E_CLOSED || err == GN_E_NO_MEMORY ? err : GN_E_REFUSED;
    }
    s->all->bytes_written += data.len;
    if (last) {
        s->has_written_last = true;
        s->write_err = GN_E_INVALID;
    } else if (data.len > 0) {
        s->is_full = gn_qengine_stream_room(engine_of(s), s->all->conn, s->id) == 0;
    }
    schedule_packets(s);
    return GN_OK;
}

size_t gn_quic_stream_room(const struct gn_quic_stream *s)
{
    if (s->all->is_closing || s->write_err || s->is_full) {
        return 0;
    }
    return (size_t)gn_max(gn_qengine_stream_room(engine_of(s), s->all->conn, s->id), 1U);
}

void gn_quic_stream_pause(struct gn_quic_stream *s, bool paused)
{
    gn_qengine_stream_pause(engine_of(s), s->all->conn, s->id, paused);
    schedule_packets(s);
}

void gn_quic_stream_set_urgency(struct gn_quic_stream *s, uint32_t urgency)
{
    gn_qengine_stream_set_urgency(engine_of(s), s->all->conn, s->id, urgency);
}

void gn_quic_stream_reset(struct gn_quic_stream *s, uint64_t code)
{
    const bool is_peers = ((s->id & ID_IS_SERVERS) != 0) != s->all->is_server;

    if (gn_quic_stream_is_oneway(s) && is_peers) {
        return;
    }
    record_end(s, GN_E_CANCELLED, gn_quic_streams_code(code), "this side reset the stream");
    s->write_err = s->write_err ? s->write_err : GN_E_INVALID;
    (void)gn_qengine_stream_reset(engine_of(s), s->all->conn, s->id, gn_quic_streams_code(code));
    schedule_packets(s);
}

void gn_quic_stream_stop(struct gn_quic_stream *s, uint64_t code)
{
    if (!s->is_reading) {
        return;
    }
    s->is_reading = false;
    record_end(s, GN_E_CANCELLED, gn_quic_streams_code(code), "this side stopped reading the stream");
    (void)gn_qengine_stream_stop(engine_of(s), s->all->conn, s->id, gn_quic_streams_code(code));
    schedule_packets(s);
}

void gn_quic_stream_abort(struct gn_quic_stream *s, uint64_t code)
{
    gn_quic_stream_reset(s, code);
    gn_quic_stream_stop(s, code);
}

uint64_t gn_quic_stream_id(const struct gn_quic_stream *s)
{
    return (uint64_t)s->id;
}

bool gn_quic_stream_is_oneway(const struct gn_quic_stream *s)
{
    return (s->id & ID_IS_ONEWAY) != 0;
}

struct gn_quic_connection *gn_quic_stream_connection(const struct gn_quic_stream *s)
{
    return s->all->connection;
}

void *gn_quic_stream_app(const struct gn_quic_stream *s)
{
    return s->app;
}

void gn_quic_stream_set_app(struct gn_quic_stream *s, void *app)
{
    s->app = app;
}
