#include <string.h>

#include "base/check.h"
#include "transport/quic/qconn.h"
#include "transport/quic/qengine.h"
#include "transport/quic/qengine_stream.h"
#include "transport/quic/qstream.h"
#include "transport/quic/qwindow.h"

/* A reset stream may outlast the idle timeout by this long, so that a connection survives the same outages. */
#define STUCK_MARGIN GN_SECONDS(10)

static struct gn_qengine_link *find_stream_link(const struct gn_qengine *q, gn_qengine_conn conn)
{
    struct gn_qengine_link *link = gn_qconn_find(q, conn);

    return link && link->state == GN_QENGINE_LIVE ? link : NULL;
}

static enum gn_err find_live_stream(const struct gn_qengine *q, struct gn_qstream **out, gn_qengine_conn conn,
                                    int64_t id)
{
    const struct gn_qengine_link *link = find_stream_link(q, conn);

    *out = link ? gn_qstream_find(link, id) : NULL;
    if (!link) {
        return GN_E_CLOSED;
    }
    return *out ? GN_OK : GN_E_NOT_FOUND;
}

static enum gn_err open_stream(struct gn_qengine *q, int64_t *out, gn_qengine_conn conn, bool oneway)
{
    struct gn_qengine_link *link = find_stream_link(q, conn);
    struct gn_qstream *s;
    int64_t id = -1;

    if (!link) {
        return GN_E_CLOSED;
    }
    const int rv = oneway ? ngtcp2_conn_open_uni_stream(link->conn, &id, NULL)
                          : ngtcp2_conn_open_bidi_stream(link->conn, &id, NULL);

    if (rv == NGTCP2_ERR_STREAM_ID_BLOCKED) {
        link->streams_wanted = true;
        return GN_E_FULL;
    }
    if (rv != 0) {
        return GN_E_NO_MEMORY;
    }
    const enum gn_err err = gn_qstream_new(link, &s, id);

    if (err != GN_OK) { /* Cancel the stream that ngtcp2 has just opened. */
        (void)ngtcp2_conn_shutdown_stream_write(link->conn, 0, id, 0);
        return err;
    }
    (void)ngtcp2_conn_set_stream_user_data(link->conn, id, s);
    s->in_over = oneway;
    *out = id;
    return GN_OK;
}

enum gn_err gn_qengine_stream_open(struct gn_qengine *q, int64_t *out, gn_qengine_conn conn)
{
    return open_stream(q, out, conn, false);
}

enum gn_err gn_qengine_stream_open_oneway(struct gn_qengine *q, int64_t *out, gn_qengine_conn conn)
{
    return open_stream(q, out, conn, true);
}

static enum gn_err check_output_is_open(const struct gn_qstream *s)
{
    if (s->stopped) {
        return GN_E_CANCELLED;
    }
    return s->out_over || s->forgotten || s->fin_wanted ? GN_E_INVALID : GN_OK;
}

static enum gn_err may_write(struct gn_qstream *s)
{
    const enum gn_err err = check_output_is_open(s);

    if (err != GN_OK) {
        return err;
    }
    if (s->queued - s->acked >= gn_qstream_send_buffer(s->link)) {
        s->want_room = true;
        return GN_E_FULL;
    }
    return GN_OK;
}

static void wake_stream(struct gn_qstream *s)
{
    gn_qstream_wake(s);
    gn_qconn_wake(s->link);
}

static enum gn_err append_and_wake(struct gn_qstream *s, struct gn_slice data, bool fin)
{
    const enum gn_err err = data.len > 0 ? gn_qstream_append(s, data) : GN_OK;

    if (err == GN_OK) {
        s->fin_wanted = fin;
        wake_stream(s);
    }
    return err;
}

enum gn_err gn_qengine_stream_write(struct gn_qengine *q, gn_qengine_conn conn, int64_t stream, struct gn_slice data,
                                    bool fin)
{
    struct gn_qstream *s;
    enum gn_err err = find_live_stream(q, &s, conn, stream);

    if (err != GN_OK) {
        return err;
    }
    if (data.len > GN_QENGINE_WRITE_MAX) {
        return GN_E_LIMIT;
    }
    err = may_write(s);
    return err != GN_OK ? err : append_and_wake(s, data, fin);
}

enum gn_err gn_qengine_stream_append(struct gn_qengine *q, gn_qengine_conn conn, int64_t stream, struct gn_slice data,
                                     bool fin)
{
    struct gn_qstream *s;
    enum gn_err err = find_live_stream(q, &s, conn, stream);

    if (err != GN_OK) {
        return err;
    }
    err = check_output_is_open(s);
    return err != GN_OK ? err : append_and_wake(s, data, fin);
}

enum gn_err gn_qengine_stream_write_pieces(struct gn_qengine *q, gn_qengine_conn conn, int64_t stream,
                                           const struct gn_slice *pieces, size_t len, bool fin)
{
    struct gn_qstream *s;
    enum gn_err err = find_live_stream(q, &s, conn, stream);
    size_t total = 0;

    if (err != GN_OK) {
        return err;
    }
    for (size_t i = 0; i < len; i++) {
        total += pieces[i].len;
    }
    err = total > GN_QENGINE_WRITE_MAX ? GN_E_LIMIT : may_write(s);
    for (size_t i = 0; err == GN_OK && i < len; i++) {
        err = pieces[i].len > 0 ? gn_qstream_append(s, pieces[i]) : GN_OK;
    }
    if (err != GN_OK) {
        return err;
    }
    s->fin_wanted = fin;
    s->want_room = !fin && s->queued - s->acked >= gn_qstream_send_max(s);
    wake_stream(s);
    return GN_OK;
}

enum gn_err gn_qengine_stream_lend(struct gn_qengine *q, gn_qengine_conn conn, int64_t stream, struct gn_slice data,
                                   void *token)
{
    struct gn_qstream *s;
    enum gn_err err = find_live_stream(q, &s, conn, stream);

    if (err != GN_OK) {
        return err;
    }
    if (data.len > GN_QENGINE_WRITE_MAX || data.len == 0) {
        return data.len == 0 ? GN_E_INVALID : GN_E_LIMIT;
    }
    err = may_write(s);
    if (err != GN_OK) {
        return err;
    }
    err = gn_qstream_lend(s, data, token);
    if (err != GN_OK) {
        return err;
    }
    wake_stream(s);
    return GN_OK;
}

enum gn_err gn_qengine_stream_finish(struct gn_qengine *q, gn_qengine_conn conn, int64_t stream)
{
    return gn_qengine_stream_append(q, conn, stream, gn_slice_of(NULL, 0), true);
}

uint64_t gn_qengine_stream_room(const struct gn_qengine *q, gn_qengine_conn conn, int64_t stream)
{
    struct gn_qstream *s;

    if (find_live_stream(q, &s, conn, stream) != GN_OK || s->out_over || s->forgotten || s->fin_wanted) {
        return 0;
    }
    const uint64_t used = s->queued - s->acked, max = gn_qstream_send_max(s);

    s->want_room = s->want_room || used >= max;
    return used < max ? max - used : 0;
}

uint64_t gn_qengine_stream_unacked(const struct gn_qengine *q, uint64_t *in_flight, gn_qengine_conn conn,
                                   int64_t stream)
{
    struct gn_qstream *s;
    const bool sending = find_live_stream(q, &s, conn, stream) == GN_OK && !s->out_over && !s->forgotten;

    *in_flight = sending ? s->sent - s->acked : 0;
    return sending ? s->queued - s->acked : 0;
}

enum gn_err gn_qengine_stream_consume(struct gn_qengine *q, gn_qengine_conn conn, int64_t stream, uint64_t bytes)
{
    struct gn_qstream *s;
    const enum gn_err err = find_live_stream(q, &s, conn, stream);

    if (err != GN_OK) {
        return err;
    }
    if (s->in_over) {
        /* The stream's incoming data is being discarded, so its flow control window need not be extended. */
        return GN_OK;
    }
    if (bytes > s->given - s->consumed) {
        return GN_E_INVALID;
    }
    gn_qwindow_consumed(s, bytes);
    gn_qconn_wake(s->link);
    return GN_OK;
}

void gn_qengine_stream_widen(struct gn_qengine *q, gn_qengine_conn conn, int64_t stream)
{
    struct gn_qstream *s;

    if (find_live_stream(q, &s, conn, stream) == GN_OK) {
        gn_qwindow_widen(s);
        s->link->has_stream_control = true;
        gn_qconn_wake(s->link);
    }
}

void gn_qengine_stream_pause(struct gn_qengine *q, gn_qengine_conn conn, int64_t stream, bool paused)
{
    struct gn_qstream *s;

    GN_CHECK(q->config.foreign);
    if (find_live_stream(q, &s, conn, stream) == GN_OK && s->paused != paused) {
        s->paused = paused;
        gn_qstream_notify(s, 0);
    }
}

enum gn_err gn_qengine_stream_reset(struct gn_qengine *q, gn_qengine_conn conn, int64_t stream, uint64_t app_error)
{
    struct gn_qstream *s;
    const enum gn_err err = find_live_stream(q, &s, conn, stream);

    if (err != GN_OK) {
        return err;
    }
    if (s->out_over || s->forgotten) {
        return GN_OK;
    }
    gn_qstream_end_output(s);
    s->link->has_stream_control = true;
    (void)ngtcp2_conn_shutdown_stream_write(s->link->conn, 0, stream, app_error);
    gn_qconn_wake(s->link);
    return GN_OK;
}

bool gn_qengine_has_stuck_stream(struct gn_qengine *q, gn_qengine_conn conn, gn_time_us now)
{
    const struct gn_qengine_link *link = find_stream_link(q, conn);
    uint32_t cursor = 0;
    void *value = NULL;

    while (link && link->unacked > 0 && gn_map_next(&link->streams, &cursor, NULL, &value)) {
        struct gn_qstream *s = *(struct gn_qstream **)value;

        if (!s->out_over || s->forgotten || s->acked == s->queued || ngtcp2_conn_is_local_stream(link->conn, s->id)) {
            continue;
        }
        s->stuck_since = s->stuck_since > 0 ? s->stuck_since : now;
        if (gn_time_sub(now, s->stuck_since) > q->config.idle_timeout + STUCK_MARGIN) {
            return true;
        }
    }
    return false;
}

enum gn_err gn_qengine_stream_stop(struct gn_qengine *q, gn_qengine_conn conn, int64_t stream, uint64_t app_error)
{
    struct gn_qstream *s;
    const enum gn_err err = find_live_stream(q, &s, conn, stream);

    if (err != GN_OK) {
        return err;
    }
    if (s->in_over) {
        return GN_OK;
    }
    gn_qstream_drop_input(s);
    s->link->has_stream_control = true;
    if (s->forgotten) {
        gn_qstream_notify(s, 0); /* STREAM_CLOSED may have waited for paused data. */
    } else {
        (void)ngtcp2_conn_shutdown_stream_read(s->link->conn, 0, stream, app_error);
    }
    gn_qconn_wake(s->link);
    return GN_OK;
}

void gn_qengine_stream_set_urgency(struct gn_qengine *q, gn_qengine_conn conn, int64_t stream, uint32_t urgency)
{
    struct gn_qstream *s;

    if (find_live_stream(q, &s, conn, stream) == GN_OK) {
        gn_qstream_set_urgency(s, urgency < GN_QENGINE_URGENCY_MAX ? urgency : GN_QENGINE_URGENCY_MAX);
    }
}

enum gn_err gn_qengine_stream_set_user(struct gn_qengine *q, gn_qengine_conn conn, int64_t stream, void *user)
{
    const struct gn_qengine_link *link = gn_qconn_find(q, conn);
    struct gn_qstream *s = link ? gn_qstream_find(link, stream) : NULL;

    if (!s) {
        return link ? GN_E_NOT_FOUND : GN_E_CLOSED;
    }
    s->user = user;
    return GN_OK;
}
