/* node/streams/forwards.h - port forwards, which are local TCP ports whose connections are tunnelled to a peer's
 * service.
 *
 * Each connection gets its own stream, so a port forward keeps working after its peer has been offline. When a
 * stream limit in node/streams/bridge.h is reached, new connections wait in the kernel's listen backlog. All
 * functions must be called on the event loop's thread.
 */
#ifndef GN_NODE_STREAMS_FORWARDS_H
#define GN_NODE_STREAMS_FORWARDS_H

#include "node/loop/loop.h"
#include "node/streams/bridge.h"

#define GN_FORWARDS_MAX 128U

struct gn_forward {
    struct gn_list_node node;
    struct gn_forward_spec spec;
    /* The address that the socket is bound to. If port 0 was requested, this holds the port that the kernel chose. */
    struct gn_addr bound;
    struct gn_bridge_observer observer;
    bool permanent; /* True if the port forward is defined in the configuration file. */
    struct gn_bridges *bridges;
    const struct gn_alloc *alloc;
    int fd;           /* The listening socket, or -1 while a permanent forward waits for its port. */
    int listen_error; /* The errno value of the last attempt to listen, or 0. */
    uv_poll_t poll;
    /* The time at which waiting connections are reported. It is 0 if none is waiting, and GN_TIME_NEVER after the
     * report. */
    gn_time_us report_at;
    struct gn_group group;
    struct gn_alarm retry; /* Tries again to listen, or to accept after a lack of file descriptors. */
};

/* All port forwards of a node. Set `bridges` and initialize `list` before use. */
struct gn_forwards {
    struct gn_bridges *bridges;
    struct gn_list list;
    size_t len;
};

/* Creates a port forward and starts listening on its local port. Returns GN_E_FULL if there are GN_FORWARDS_MAX
 * forwards. Can also return GN_E_INVALID, GN_E_NO_MEMORY or a socket error. On failure, `why` receives a message. */
GN_MUST_CHECK enum gn_err gn_forwards_add(struct gn_forwards *all, struct gn_forward **out, char why[GN_SPEC_WHY_MAX],
                                          const struct gn_forward_spec *spec);
/* Works like gn_forwards_add for a forward of the configuration file. If the port is taken, or the machine does not
 * have the address yet, the function returns GN_E_IN_USE but keeps the forward, which tries again every two seconds. */
GN_MUST_CHECK enum gn_err gn_forwards_add_permanent(struct gn_forwards *all, char why[GN_SPEC_WHY_MAX],
                                                    const struct gn_forward_spec *spec);
/* Closes the listening port of `f`, aborts its streams and frees `f`. */
void gn_forwards_remove(struct gn_forwards *all, struct gn_forward *f);
/* Resumes accepting connections on the forwarded ports that were paused because too many streams were open. */
void gn_forwards_resume(struct gn_forwards *all);

#endif
