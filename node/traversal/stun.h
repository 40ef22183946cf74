/* node/traversal/stun.h - asks STUN servers of one's own, from the node's port, what the NAT before it does with that
 * port.
 *
 * Life: gn_traversal_stun_new .. gn_traversal_stun_close. Threads: the loop's. Purity: none.
 *
 * Peers tell it as well (transport/nat/stun/nat_type.h), but four in different networks must have answered: a small or
 * private network may never have so many. Two addresses of servers are enough here, since their owner named them; one
 * server that has a second address (RFC 5780) is two.
 */
#ifndef GN_NODE_TRAVERSAL_STUN_H
#define GN_NODE_TRAVERSAL_STUN_H

#include "base/log.h"
#include "node/host/host.h"

#define GN_TRAVERSAL_STUN_SERVERS_MAX 4U

struct gn_traversal_stun;

struct gn_traversal_stun_config {
    uv_loop_t *loop;
    struct gn_host *host; /* borrowed until closed */
    const struct gn_alloc *alloc;
    const struct gn_log *log;
    const char *const *servers; /* HOST:PORT; the strings are borrowed until closed */
    size_t servers_len;
};

/* INVALID: a server is no HOST:PORT. LIMIT: there are more than GN_TRAVERSAL_STUN_SERVERS_MAX. */
GN_MUST_CHECK enum gn_err gn_traversal_stun_new(struct gn_traversal_stun **out,
                                                const struct gn_traversal_stun_config *config);
/* What was found out may be wrong by now: asks again. */
void gn_traversal_stun_network_changed(struct gn_traversal_stun *s);
/* Returns true if only one server address has answered, which is too few to determine the NAT type. */
bool gn_traversal_stun_needs_second_server(const struct gn_traversal_stun *s);
void gn_traversal_stun_close(struct gn_traversal_stun *s); /* NULL is fine */

#endif
