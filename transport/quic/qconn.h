/* transport/quic/qconn.h - creates, looks up and closes QUIC connections. */
#ifndef GN_QUIC_QCONN_H
#define GN_QUIC_QCONN_H

#include "base/err.h"
#include "transport/quic/qaddr.h"
#include "transport/quic/state.h"

/* Call after a packet has arrived on `path`. Completes a migration whose path began to work after its validation had
 * failed. */
void gn_qconn_received_on(struct gn_qengine_link *link, const ngtcp2_path *path);

/* Call when the connection's timer has expired. A server follows a client to a new address only after a packet with a
 * non-probing frame (RFC 9000 section 9.1). A client that retransmits nothing but NEW_CONNECTION_ID would never be
 * followed, so this function adds another frame. */
void gn_qconn_timer_expired(struct gn_qengine_link *link, gn_time_us now);

/* The target of a dial: a node id, or the host name of a server. */
struct gn_qconn_target {
    const struct gn_id *id;
    const char *host;
    bool small; /* If true, both sides send at most 1,200 bytes per packet and skip path MTU discovery. */
};
/* Creates an outbound connection. Returns GN_E_NO_MEMORY or GN_E_CRYPTO on failure. */
GN_MUST_CHECK enum gn_err gn_qconn_dial(struct gn_qengine *q, struct gn_qengine_link **out,
                                        const struct gn_qconn_target *target, const struct gn_addr *remote,
                                        const struct gn_addr *local, gn_time_us now);

/* Information from the first packet of an inbound connection. */
struct gn_qconn_first {
    const ngtcp2_pkt_hd *hd;
    const ngtcp2_cid *original; /* The client's original destination connection id. */
    bool retried;               /* True if hd->token is a valid Retry token from this endpoint. */
};
GN_MUST_CHECK enum gn_err gn_qconn_accept(struct gn_qengine *q, struct gn_qengine_link **out,
                                          const struct gn_qconn_first *first, const struct gn_udp_packet *packet,
                                          gn_time_us now);

/* Returns the connection with the given handle, or NULL if there is none. */
struct gn_qengine_link *gn_qconn_find(const struct gn_qengine *q, gn_qengine_conn id);
struct gn_qengine_link *gn_qconn_by_cid(const struct gn_qengine *q, const uint8_t *cid, size_t len);
/* Registers a connection id. Returns false if the connection has too many ids, the id is in use, or memory is
 * exhausted. */
bool gn_qconn_add_cid(struct gn_qengine_link *link, const ngtcp2_cid *cid);
void gn_qconn_remove_cid(struct gn_qengine_link *link, const ngtcp2_cid *cid);
/* Unregisters all connection ids and stateless reset tokens of the connection. */
void gn_qconn_remove_cids(struct gn_qengine_link *link);
/* Registers a stateless reset token of the peer (RFC 9000 section 10.3). If the token cannot be stored, the idle
 * timeout detects a restart of the peer instead. */
void gn_qconn_add_token(struct gn_qengine_link *link, const uint8_t token[NGTCP2_STATELESS_RESET_TOKENLEN]);
void gn_qconn_remove_token(struct gn_qengine_link *link, const uint8_t token[NGTCP2_STATELESS_RESET_TOKENLEN]);
struct gn_qengine_link *gn_qconn_by_token(const struct gn_qengine *q, const uint8_t *packet, size_t len);

/* Lets the peer replace the closed stream `id`, if the peer has opened it. */
void gn_qconn_replace_stream(struct gn_qengine_link *link, int64_t id);

/* Queues the connection for gn_qengine_send. */
void gn_qconn_wake(struct gn_qengine_link *link);
/* Sets GN_QENGINE_WANT_ bits and queues the connection for gn_qengine_next_event. */
void gn_qconn_notify(struct gn_qengine_link *link, uint32_t bits);

/* Describes why and how a connection is closed. */
struct gn_qend {
    enum gn_err err;    /* The error that the CLOSED event reports. */
    uint64_t app_error; /* The peer's application error code, for the CLOSED event. */
    bool drop_streams;  /* If true, pending stream events are discarded. */
    bool quiet;         /* If true, no CONNECTION_CLOSE is sent, because the peer has closed or is unreachable. */
    /* If true, the connection's state is discarded immediately, without QUIC's closing or draining period. */
    bool forget;
    ngtcp2_ccerr reason;
};
/* Closes the connection. Does nothing if the connection is already closed. */
void gn_qend_link(struct gn_qengine_link *link, const struct gn_qend *end, gn_time_us now);
/* Closes the connection after ngtcp2 has returned the error `rv` from a read, a write or a timer. */
void gn_qend_by(struct gn_qengine_link *link, int rv, gn_time_us now);
/* Closes the connection with the code and the reason of link->finish. The CLOSED event reports `err`. */
void gn_qend_finished(struct gn_qengine_link *link, enum gn_err err, gn_time_us now);
/* Ends the closing or draining period. The connection ids are removed immediately, and the connection is freed once
 * its CLOSED event has been delivered. */
void gn_qend_expire(struct gn_qengine_link *link);
/* Records that the CLOSED event was delivered. The connection is freed now, or when its closing or draining period
 * ends. */
void gn_qend_reported(struct gn_qengine_link *link);
/* Frees the connection, whatever its state is. */
void gn_qend_forget(struct gn_qengine_link *link);

#endif
