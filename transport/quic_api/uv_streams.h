/* transport/quic_api/uv_streams.h - the streams of one connection of <ghostnet/quic.h>. */
#ifndef GN_QUIC_API_UV_STREAMS_H
#define GN_QUIC_API_UV_STREAMS_H

#include <ghostnet/quic.h>

#include "base/list.h"
#include "transport/quic/uv_qport.h"

struct gn_quic_streams {
    struct gn_quic_connection *connection;
    const struct gn_quic_handler *handler;
    const struct gn_alloc *alloc;
    struct gn_uv_qport *port;
    gn_qengine_conn conn; /* 0 until the handshake has completed. */
    struct gn_list list;
    size_t len;
    uint64_t bytes_written, bytes_received;
    bool is_server;
    bool is_closing;       /* True if the streams accept no more writes. */
    bool has_refused_data; /* True if the peer has stopped a stream that the close had to deliver. */
    uint64_t close_code;
};

GN_MUST_CHECK enum gn_err gn_quic_streams_open(struct gn_quic_streams *all, struct gn_quic_stream **out, bool oneway,
                                               void *app);
/* Handles an event of a stream. Returns false if there is no memory for the peer's new stream. */
GN_MUST_CHECK bool gn_quic_streams_event(struct gn_quic_streams *all, const struct gn_qengine_event *e);
/* Refuses further writes, and resets the streams that this side has not ended, including those that the peer opens
 * later. */
void gn_quic_streams_close(struct gn_quic_streams *all, uint64_t code);
/* Calls on_stream_close for the remaining streams of an ended connection, and frees them. */
void gn_quic_streams_end(struct gn_quic_streams *all);

static inline uint64_t gn_quic_streams_code(uint64_t code)
{
    return code < GN_QUIC_CODE_MAX ? code : GN_QUIC_CODE_MAX;
}

#endif
