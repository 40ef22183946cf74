/* node/mainline/mainline.h - connects transport/meeting to the node, so that peers find each other through the
 * BitTorrent Mainline DHT.
 *
 * The service exists only while the user has allowed it. Without the service, no packet is sent to Mainline and none of
 * its hosts is resolved. All functions must be called on the event loop's thread.
 */
#ifndef GN_NODE_MAINLINE_MAINLINE_H
#define GN_NODE_MAINLINE_MAINLINE_H

#include "node/config/config.h"
#include "node/host/bootstrap.h"
#include "node/mainline/selftest.h"
#include "node/names/names.h"
#include "node/topics/topics.h"
#include "node/traversal/nat.h"
#include "node/traversal/traversal.h"
#include "transport/meeting/meeting.h"

struct gn_node_mainline;

/* All objects must stay open until gn_node_mainline_close. */
struct gn_node_mainline_config {
    uv_loop_t *loop;
    const struct gn_log *log;
    const struct gn_config *settings; /* The settings are needed only during gn_node_mainline_new. */
    struct gn_host *host;
    struct gn_store *store;
    const char *data_dir;
    struct gn_traversal *traversal;
    struct gn_topics *topics;
    const struct gn_traversal_nat *nat;
    const struct gn_bootstrap *bootstrap;
    const struct gn_names *names;
    const uint8_t *secret; /* The node's 64-byte secret key, which is copied. */
    uint8_t net_id[16];
    enum gn_meeting_role role;
    struct gn_id code; /* The topic of the code, unless the role is GN_MEETING_NODE. */
};

struct gn_node_mainline_status {
    struct gn_meeting_status meeting;
    const struct gn_selftest *test; /* The latest test, which the service owns, or NULL. */
    size_t members;                 /* Number of connected members of a private network. */
    bool has_holes;      /* Peers may have arrived through holes that this node has punched in its firewall. */
    const char *problem; /* A string literal that explains why Mainline cannot be used, or NULL. */
};

/* Starts the service. Returns GN_E_NO_MEMORY, or the error of the system's random number generator. */
GN_MUST_CHECK enum gn_err gn_node_mainline_new(struct gn_node_mainline **out,
                                               const struct gn_node_mainline_config *config);
/* These two functions read and write the known Mainline nodes as the file mainline.nodes in `folder`. They ignore
 * errors, because the bootstrap hosts can replace that file. */
void gn_node_mainline_load(struct gn_node_mainline *m, const char *folder);
void gn_node_mainline_save(const struct gn_node_mainline *m, const char *folder);
/* Works like gn_meeting_renew. `m` may be NULL. */
void gn_node_mainline_renew(struct gn_node_mainline *m, const struct gn_id *peer);
/* Starts a test, unless a test is running. Fails like gn_selftest_start. */
GN_MUST_CHECK enum gn_err gn_node_mainline_test(struct gn_node_mainline *m);
/* Fills `out`, with zeros if `m` is NULL. */
void gn_node_mainline_status(const struct gn_node_mainline *m, struct gn_node_mainline_status *out);
/* Saves the known Mainline nodes and stops the service. The event loop frees `m` later. `m` may be NULL. */
void gn_node_mainline_close(struct gn_node_mainline *m);

#endif
