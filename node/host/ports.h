/* node/host/ports.h - owns a host's UDP sockets, and reopens the listening ones after a network change.
 *
 * The main port carries the ordinary traffic. Two extra ports are opened when they are needed: the second port sends
 * dial-backs and some probes, and the sample port serves gn_host_sample.
 */
#ifndef GN_NODE_HOST_PORTS_H
#define GN_NODE_HOST_PORTS_H

#include "base/rng.h"
#include "node/loop/loop.h"
#include "transport/udp/uv_udp.h"

struct gn_host_ports;

/* All pointers are borrowed until gn_host_ports_free. */
struct gn_host_ports_config {
    struct gn_group *group; /* Each closing socket holds this group. */
    struct gn_uv_udp_pool *pool;
    const struct gn_alloc *alloc;
    const struct gn_log *log;
    struct gn_rng *rng;
    /* Receives a datagram that arrived on `by`, which is the main port or the second port. */
    void (*on_packet)(void *owner, struct gn_uv_udp *by, const struct gn_udp_packet *packet);
    /* Receives a datagram that arrived on the sample port `by`. */
    void (*on_sample_packet)(void *owner, struct gn_uv_udp *by, const struct gn_udp_packet *packet);
    void (*on_received)(void *owner); /* The main port has delivered a batch of datagrams. */
    void (*on_writable)(void *owner); /* The main port can send again. */
    void (*on_reopened)(void *owner); /* A retry has opened a socket that gn_host_ports_reopen could not open. */
    void *owner;
};

/* Creates the main port, without binding it. Returns GN_E_NO_MEMORY on failure. */
GN_MUST_CHECK enum gn_err gn_host_ports_new(struct gn_host_ports **out, const struct gn_host_ports_config *config);
/* Binds the main port to `addrs`. After an error, stores the address in *failed unless `failed` is NULL. */
GN_MUST_CHECK enum gn_err gn_host_ports_open(struct gn_host_ports *p, struct gn_addr *failed,
                                             const struct gn_addr *addrs, size_t len);
/* Opens the main port's sockets again with the same port numbers, and keeps retrying those that fail. */
void gn_host_ports_reopen(struct gn_host_ports *p);
/* Closes the second port and the sample port. */
void gn_host_ports_close_extra(struct gn_host_ports *p);
/* Closes the main port. The caller must have taken a hold of the group, which is released when the port is closed. */
void gn_host_ports_close_main(struct gn_host_ports *p);
/* Frees `p`, which may be NULL, after all ports and the group have been closed. */
void gn_host_ports_free(struct gn_host_ports *p);

/* Returns the main port. The pointer stays valid until the port is closed, even if its sockets are reopened. */
struct gn_uv_udp *gn_host_ports_main(const struct gn_host_ports *p);
/* Fills `out` with the addresses to which the main port is bound, and returns their number. */
size_t gn_host_ports_bound(const struct gn_host_ports *p, struct gn_addr out[2]);
/* Returns the socket from which to test whether a peer of this address family is reachable. This is the second port,
 * or the main socket if the second port is unavailable. */
struct gn_uv_udp *gn_host_ports_dial_back(struct gn_host_ports *p, uint8_t family);
/* Replaces the sample port with a new one, and returns the new port. Returns NULL if memory runs out. */
struct gn_uv_udp *gn_host_ports_renew_sample(struct gn_host_ports *p);

#endif
