/* node/traversal/stun.h - determines the NAT type by querying the configured STUN servers from the node's port.
 *
 * The responses of peers also reveal the NAT type (transport/nat/stun/nat_type.h), but that needs four peers in
 * different networks, which a small network may never have. STUN servers are trusted because the user configured
 * them, so two server addresses are enough. One server with an alternate address (RFC 5780) counts as two. All
 * functions must be called on the event loop's thread.
 */
#ifndef GN_NODE_TRAVERSAL_STUN_H
#define GN_NODE_TRAVERSAL_STUN_H

#include "base/log.h"
#include "node/host/host.h"

#define GN_TRAVERSAL_STUN_SERVERS_MAX 4U

struct gn_traversal_stun;

struct gn_traversal_stun_config {
    uv_loop_t *loop;
    struct gn_host *host; /* The host, which must stay open until gn_traversal_stun_close. */
    const struct gn_alloc *alloc;
    const struct gn_log *log;
    /* The servers, as HOST:PORT. The strings must stay valid until gn_traversal_stun_close. */
    const char *const *servers;
    size_t servers_len;
};

/* Starts to query the servers. Returns GN_E_INVALID if a server is not given as HOST:PORT, and GN_E_LIMIT if there
 * are more than GN_TRAVERSAL_STUN_SERVERS_MAX servers. */
GN_MUST_CHECK enum gn_err gn_traversal_stun_new(struct gn_traversal_stun **out,
                                                const struct gn_traversal_stun_config *config);
/* Queries the servers again, because a network change may have changed the NAT type. */
void gn_traversal_stun_network_changed(struct gn_traversal_stun *s);
/* Returns true if only one server address has answered, which is too few to determine the NAT type. */
bool gn_traversal_stun_needs_second_server(const struct gn_traversal_stun *s);
void gn_traversal_stun_close(struct gn_traversal_stun *s); /* Stops the queries. `s` may be NULL. */

#endif
