/* transport/quic/uv_qport.h - a UDP port that carries only standard QUIC, with its engine and its driver. */
#ifndef GN_QUIC_UV_QPORT_H
#define GN_QUIC_UV_QPORT_H

#include "transport/quic/uv_quic.h"

struct gn_uv_qport_config {
    uv_loop_t *loop;
    struct gn_qengine_config engine; /* `foreign` must be set. The seeds are ignored. */
    /* The local address. If its family is GN_ADDR_NONE, any free port is opened for IPv4 and for IPv6. */
    struct gn_addr addr;
    bool share_port; /* If true, the socket is bound with SO_REUSEPORT. */
    /* For a server, a label of at most 60 characters that distinguishes it from others with the same certificate,
     * address and machine. For a client, NULL. */
    const char *server_label;
    void (*event)(void *owner, const struct gn_qengine_event *event);
    void *owner;
    uint64_t *bytes_in; /* A borrowed counter to which the received bytes are added, or NULL. */
};

/* The owner may use `engine`, `driver` and `udp` until it closes the port. */
struct gn_uv_qport {
    struct gn_qengine *engine;
    struct gn_uv_quic *driver;
    struct gn_uv_udp *udp;
    struct gn_uv_udp_pool *pool;
    uint64_t *bytes_in;
    bool closing;
    void (*closed)(void *data);
    void *closed_data;
};

/* Opens the port, and fills `bound` with one of its addresses. `p` must not move. Returns the errors of gn_uv_udp_open
 * and gn_qengine_new. After an error, `p` needs no closing. */
GN_MUST_CHECK enum gn_err gn_uv_qport_open(struct gn_uv_qport *p, struct gn_addr *bound,
                                           const struct gn_uv_qport_config *config);
/* Sets whether the port keeps the event loop running. */
void gn_uv_qport_ref(struct gn_uv_qport *p, bool on);
/* Sends the pending packets, delivers the pending events and closes the port. The event loop calls `closed` afterwards,
 * which may free `p`. */
void gn_uv_qport_close(struct gn_uv_qport *p, void (*closed)(void *data), void *data);

#endif
