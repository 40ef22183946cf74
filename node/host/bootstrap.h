/* node/host/bootstrap.h - joins the network through the configured bootstrap names, and keeps using them as a source
 * of peers.
 *
 * Each name has periodic rounds for the node's whole life. A round resolves the name, and joins through the addresses
 * that node/host/seeds.h chooses. Two networks that share a name therefore merge.
 *
 * An address that has led to one node may now lead to another: the node was replaced, or the address belongs to a load
 * balancer. The addresses are therefore sampled, and the node joins through every responder that it does not know.
 *
 * All functions must be called on the event loop's thread.
 */
#ifndef GN_NODE_HOST_BOOTSTRAP_H
#define GN_NODE_HOST_BOOTSTRAP_H

#include <uv.h>

#include "node/config/config.h"
#include "node/host/host.h"

struct gn_bootstrap;

/* The bootstrap configuration. All pointers must stay valid until gn_bootstrap_close. */
struct gn_bootstrap_config {
    uv_loop_t *loop;
    struct gn_host *host;
    const struct gn_log *log;
    /* The node's settings, of which only `bootstrap` and `network-hidden` are read. */
    const struct gn_config *settings;
    bool is_new;                    /* The node has not been a member of this network before. */
    void (*on_member)(void *owner); /* Called once when a new node is ready, and is no longer a newcomer. */
    /* Called whenever a bootstrap node responds, and when the first round of attempts has ended. If there is no node
     * to contact, the first round ends inside gn_bootstrap_new. */
    void (*on_ready)(void *owner);
    void *owner;
};

/* Starts to contact the configured bootstrap nodes. */
GN_MUST_CHECK enum gn_err gn_bootstrap_new(struct gn_bootstrap **out, const struct gn_bootstrap_config *config);
/* Switches to reloaded settings and contacts every bootstrap node that they list. */
void gn_bootstrap_reload(struct gn_bootstrap *b, const struct gn_config *settings);
/* Stops the periodic checks and cancels attempts that are still resolving a name. The host must still be open. `b` may
 * be NULL. */
void gn_bootstrap_stop(struct gn_bootstrap *b);
/* Closes `b`, which must have been stopped. The memory is freed when the last attempt has ended. `b` may be NULL. */
void gn_bootstrap_close(struct gn_bootstrap *b);

/* Returns the number of bootstrap settings, without those that lead only to this node. Beside such a setting, a name
 * that does not exist is not counted either. */
size_t gn_bootstrap_others(const struct gn_bootstrap *b);
/* Estimates the number of other servers behind the bootstrap name that has the most addresses. Returns 0 if the names
 * may also list clients. */
size_t gn_bootstrap_named_nodes(const struct gn_bootstrap *b);
/* Returns the number of bootstrap addresses that have been tried and have never responded. */
size_t gn_bootstrap_silent_addrs(const struct gn_bootstrap *b);
/* Returns true if another node has responded at least once, or if no bootstrap setting leads to another node. */
bool gn_bootstrap_done(const struct gn_bootstrap *b);
/* These two functions apply the rules of node/host/readiness.h. A ready node also satisfies gn_bootstrap_done. */
bool gn_bootstrap_check_ready(struct gn_bootstrap *b);
bool gn_bootstrap_is_separate(const struct gn_bootstrap *b);
/* Returns true if `addr` belongs to a bootstrap name, and another node has responded there. */
bool gn_bootstrap_is_peer(const struct gn_bootstrap *b, const struct gn_addr *addr);
/* Returns true if the node `id` was the latest responder at an address of a bootstrap name. */
bool gn_bootstrap_has_node(const struct gn_bootstrap *b, const struct gn_id *id);
/* Returns a bootstrap address that this node advertises although another node responds there, or NULL. */
const struct gn_addr *gn_bootstrap_shared_addr(const struct gn_bootstrap *b);
/* If the last attempt failed for every other bootstrap node, returns the first node's address as configured and stores
 * its error in `err`. Otherwise returns NULL. */
const char *gn_bootstrap_failure(const struct gn_bootstrap *b, enum gn_err *err);

typedef void (*gn_bootstrap_fn)(void *data, enum gn_err err, const struct gn_contact *peer, gn_time_us rtt_us);
/* Resolves `typed` ("ID@HOST:PORT" or "HOST:PORT") and joins through that peer. If the function returns GN_OK, `fn` is
 * called exactly once, with the peer or with an error. The timeout starts after the name lookup. Returns GN_E_CLOSED if
 * `b` is NULL. */
GN_MUST_CHECK enum gn_err gn_bootstrap_peer(struct gn_bootstrap *b, const char *typed, gn_time_us timeout_us,
                                            gn_bootstrap_fn fn, void *data);
/* Works like gn_bootstrap_peer, but the timeout includes the lookup. A late lookup is reported as GN_E_NOT_FOUND. */
GN_MUST_CHECK enum gn_err gn_bootstrap_peer_within(struct gn_bootstrap *b, const char *typed, gn_time_us timeout_us,
                                                   gn_bootstrap_fn fn, void *data);

#endif
