/* transport/http/h3/h3_quic.c - implements struct gn_h3_quic with transport/quic.
 *
 * Errors about closed streams are ignored, because the stream's final event is already pending.
 */
#include "transport/http/h3/h3_quic.h"

static enum gn_err open_quic_stream(void *ctx, int64_t *stream, bool oneway)
{
    const struct gn_h3_quic_conn *c = ctx;
    return oneway ? gn_qengine_stream_open_oneway(c->quic, stream, c->id)
                  : gn_qengine_stream_open(c->quic, stream, c->id);
}

static enum gn_err write_pieces(void *ctx, int64_t stream, const struct gn_slice *pieces, size_t len, bool fin)
{
    const struct gn_h3_quic_conn *c = ctx;
    return gn_qengine_stream_write_pieces(c->quic, c->id, stream, pieces, len, fin);
}

static uint64_t quic_stream_room(void *ctx, int64_t stream)
{
    const struct gn_h3_quic_conn *c = ctx;
    return gn_qengine_stream_room(c->quic, c->id, stream);
}

static uint64_t quic_stream_unacked(void *ctx, uint64_t *in_flight, int64_t stream)
{
    const struct gn_h3_quic_conn *c = ctx;
    return gn_qengine_stream_unacked(c->quic, in_flight, c->id, stream);
}

static void consume_quic_stream(void *ctx, int64_t stream, uint64_t len)
{
    const struct gn_h3_quic_conn *c = ctx;
    (void)gn_qengine_stream_consume(c->quic, c->id, stream, len);
}

static void stop_quic_stream(void *ctx, int64_t stream, uint64_t code)
{
    const struct gn_h3_quic_conn *c = ctx;
    (void)gn_qengine_stream_stop(c->quic, c->id, stream, code);
}

static void reset_quic_stream(void *ctx, int64_t stream, uint64_t code)
{
    const struct gn_h3_quic_conn *c = ctx;
    (void)gn_qengine_stream_reset(c->quic, c->id, stream, code);
}

static void close_quic_conn(void *ctx, uint64_t code)
{
    const struct gn_h3_quic_conn *c = ctx;
    (void)gn_qengine_close(c->quic, c->id, code, c->now());
}

static void set_stream_urgency(void *ctx, int64_t stream, uint32_t urgency)
{
    const struct gn_h3_quic_conn *c = ctx;
    gn_qengine_stream_set_urgency(c->quic, c->id, stream, urgency);
}

struct gn_h3_quic gn_h3_quic_on(struct gn_h3_quic_conn *c)
{
    return (struct gn_h3_quic){
        .ctx = c,
        .open = open_quic_stream,
        .write = write_pieces,
        .room = quic_stream_room,
        .unacked = quic_stream_unacked,
        .consume = consume_quic_stream,
        .stop = stop_quic_stream,
        .reset = reset_quic_stream,
        .close = close_quic_conn,
        .set_urgency = set_stream_urgency,
    };
}
