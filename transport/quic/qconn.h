/* transport/quic/qconn.h - one connection: how it is made, and the tables it is in.
 *
 * Life: gn_qconn_dial or gn_qconn_accept .. gn_qend_forget. Threads: one at a time. Purity: pure.
 */
#ifndef GN_QUIC_QCONN_H
#define GN_QUIC_QCONN_H

#include "base/err.h"
#include "transport/quic/state.h"

/* Addresses as ngtcp2 wants them. */
struct gn_qconn_path {
    ngtcp2_sockaddr_union local, remote;
    ngtcp2_path path;
};
void gn_qconn_path_set(struct gn_qconn_path *out, const struct gn_addr *local, const struct gn_addr *remote);
void gn_qconn_addr_get(struct gn_addr *out, const ngtcp2_addr *a);
/* Call after a packet has arrived on `path`. Completes a migration whose path began to work after its validation had
 * failed. */
void gn_qconn_received_on(struct gn_quic_link *link, const ngtcp2_path *path);

/* What to dial: a node, or the server of a host. */
struct gn_qconn_target {
    const struct gn_id *id;
    const char *host;
    bool small; /* packets of 1,200 bytes both ways, no search for more */
};
/* A connection of ours. Errors: GN_E_NO_MEMORY, GN_E_CRYPTO; nothing is left behind. */
GN_MUST_CHECK enum gn_err gn_qconn_dial(struct gn_quic *q, struct gn_quic_link **out,
                                        const struct gn_qconn_target *target, const struct gn_addr *remote,
                                        const struct gn_addr *local, gn_time_us now);

/* What the first packet of an inbound connection said. */
struct gn_qconn_first {
    const ngtcp2_pkt_hd *hd;
    const ngtcp2_cid *original; /* the client's first destination id */
    bool retried;               /* hd->token is a Retry token of ours that was right */
};
GN_MUST_CHECK enum gn_err gn_qconn_accept(struct gn_quic *q, struct gn_quic_link **out,
                                          const struct gn_qconn_first *first, const struct gn_udp_packet *packet,
                                          gn_time_us now);

struct gn_quic_link *gn_qconn_find(const struct gn_quic *q, gn_quic_conn id); /* NULL: unknown */
struct gn_quic_link *gn_qconn_by_cid(const struct gn_quic *q, const uint8_t *cid, size_t len);
/* Table of ids: false when it is full or there is no memory, or the id is another's. */
bool gn_qconn_add_cid(struct gn_quic_link *link, const ngtcp2_cid *cid);
void gn_qconn_remove_cid(struct gn_quic_link *link, const ngtcp2_cid *cid);
/* All ids and tokens of the link. */
void gn_qconn_remove_cids(struct gn_quic_link *link);
/* Tokens of stateless resets (RFC 9000 section 10.3). What does not fit is not remembered: the idle timer does its work
 * then. */
void gn_qconn_add_token(struct gn_quic_link *link, const uint8_t token[NGTCP2_STATELESS_RESET_TOKENLEN]);
void gn_qconn_remove_token(struct gn_quic_link *link, const uint8_t token[NGTCP2_STATELESS_RESET_TOKENLEN]);
struct gn_quic_link *gn_qconn_by_token(const struct gn_quic *q, const uint8_t *packet, size_t len);

/* Puts it where gn_quic_send looks. */
void gn_qconn_wake(struct gn_quic_link *link);
/* Adds GN_QUIC_WANT_ bits and puts it where gn_quic_next_event looks. */
void gn_qconn_notify(struct gn_quic_link *link, uint32_t bits);

/* Why a live connection ends. */
struct gn_qend {
    enum gn_err err;    /* for the CLOSED event */
    uint64_t app_error; /* the peer's code, for the event */
    bool drop_streams;  /* the application gets nothing more of its streams */
    bool quiet;         /* no CONNECTION_CLOSE: the peer has closed, or is not there */
    bool forget;        /* no tombstone either */
    ngtcp2_ccerr reason;
};
/* Ends it; nothing happens when it is not live. */
void gn_qend_link(struct gn_quic_link *link, const struct gn_qend *end, gn_time_us now);
/* Ends it as ngtcp2's error `rv` of a read, write or timer asks for. */
void gn_qend_by(struct gn_quic_link *link, int rv, gn_time_us now);
/* The tombstone's time is over, or it is evicted: ids go at once, the link itself when its CLOSED event was taken. */
void gn_qend_bury(struct gn_quic_link *link);
/* The application has taken CLOSED: frees the link now, or when its tombstone is over. */
void gn_qend_reported(struct gn_quic_link *link);
/* Frees all of it, in any state. */
void gn_qend_forget(struct gn_quic_link *link);

#endif
