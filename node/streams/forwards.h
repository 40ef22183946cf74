/* node/streams/forwards.h - local TCP ports whose connections lead to a peer's service.
 *
 * Each connection gets its own stream, so a forward keeps working after its peer has been offline. At the limits of
 * node/streams/bridge.h, new connections wait in the kernel's backlog. All functions must be called on the event
 * loop's thread.
 */
#ifndef GN_NODE_STREAMS_FORWARDS_H
#define GN_NODE_STREAMS_FORWARDS_H

#include "node/streams/bridge.h"

#define GN_FORWARDS_MAX 128U

struct gn_forward {
    struct gn_list_node node;
    struct gn_forward_spec spec;
    struct gn_addr bound; /* The listening address, with the actual port. */
    struct gn_bridge_observer observer;
    bool permanent; /* True if the forward is defined in the configuration file. */
    struct gn_bridges *bridges;
    const struct gn_alloc *alloc;
    int fd;
    uv_poll_t poll;
    uv_timer_t retry; /* Resumes accepting after the process has run out of file descriptors. */
};

/* The owner sets `bridges` and initializes `list`. */
struct gn_forwards {
    struct gn_bridges *bridges;
    struct gn_list list;
    size_t len;
};

/* Starts to listen. Returns GN_E_FULL, GN_E_NO_MEMORY or the error of the socket, and explains it in `why`. */
GN_MUST_CHECK enum gn_err gn_forwards_add(struct gn_forwards *all, struct gn_forward **out, char why[GN_SPEC_WHY_MAX],
                                          const struct gn_forward_spec *spec);
/* Closes the port, aborts its streams and frees the forward. */
void gn_forwards_remove(struct gn_forwards *all, struct gn_forward *f);
/* Makes the forwards that had reached a limit try to accept connections again. */
void gn_forwards_resume(struct gn_forwards *all);

#endif
