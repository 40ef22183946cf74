/* transport/quic/qpath.h - decides when a connection may send and how large its packets are.
 *
 * This module feeds the congestion controller (qbbr.h) and path MTU discovery (qmtu.h) from ngtcp2's state, and
 * resets both when the connection moves to another path. With CUBIC, ngtcp2 controls congestion and paces by itself.
 */
#ifndef GN_QUIC_QPATH_H
#define GN_QUIC_QPATH_H

#include "transport/quic/state.h"

/* One packet that ngtcp2 has written. */
struct gn_qpath_packet {
    size_t len;
    size_t fresh;                    /* Bytes of application data that were sent for the first time. */
    const struct gn_qstream *stream; /* The last stream that contributed new data to the packet, or NULL. */
};

/* Initializes the path state for link->remote, and fills in the matching settings for ngtcp2. */
void gn_qpath_init(struct gn_qengine_link *link, ngtcp2_settings *settings);
/* Reports the path that ngtcp2 is using now. */
void gn_qpath_follow(struct gn_qengine_link *link, const struct gn_addr *local, const struct gn_addr *remote);
/* Call when the handshake has completed, which happens while ngtcp2 reads a packet. */
void gn_qpath_connected(struct gn_qengine_link *link);
/* These two calls must enclose every ngtcp2_conn_read_pkt. They keep ngtcp2's own MTU discovery from running. */
void gn_qpath_begin_read(struct gn_qengine_link *link);
void gn_qpath_end_read(struct gn_qengine_link *link);
/* Call after ngtcp2 has read a packet (`received`) or handled a timer. */
void gn_qpath_update(struct gn_qengine_link *link, bool received);
/* Starts a batch of packets, and returns its size limit in bytes. If the limit is 0, only acknowledgements, control
 * frames and one retransmission may be sent. */
size_t gn_qpath_begin_train(struct gn_qengine_link *link);
/* Returns the size limit for the next packet. `stream` will fill the packet, and may be NULL. */
size_t gn_qpath_packet_max(const struct gn_qengine_link *link, const struct gn_qstream *stream);
/* Records a sent packet. Returns true if the packet carried a retransmission. */
bool gn_qpath_packet_sent(struct gn_qengine_link *link, const struct gn_qpath_packet *packet);
/* Ends a batch of `len` bytes. `exhausted` is true if the batch ended because there was nothing more to send. */
void gn_qpath_end_train(struct gn_qengine_link *link, size_t len, bool exhausted);
/* Returns when the pacer allows the next batch, or GN_TIME_NEVER if the sender must wait for an acknowledgement. */
gn_time_us gn_qpath_send_at(const struct gn_qengine_link *link);

/* Returns the bytes that await an acknowledgement. */
uint64_t gn_qpath_in_flight(const struct gn_qengine_link *link);
/* Decides whether the packet that was just read shows a working path. `in_flight` is the value from before the read. */
void gn_qpath_heard(struct gn_qengine_link *link, uint64_t in_flight, gn_time_us now);
/* Passes the current keep-alive interval to ngtcp2. */
void gn_qpath_apply_keep_alive(struct gn_qengine_link *link);

#endif
