/* transport/meeting/volunteers.h - finds the volunteers of a public network, and announces this node as one.
 *
 * Any crawler can list an announced key (BEP 51), so a network with a key must not use this module.
 */
#ifndef GN_TRANSPORT_MEETING_VOLUNTEERS_H
#define GN_TRANSPORT_MEETING_VOLUNTEERS_H

#include "base/backoff.h"
#include "transport/meeting/env.h"

#define GN_MEETING_VOLUNTEERS_MAX 16U /* Maximum number of addresses that are contacted after one lookup. */

struct gn_meeting_volunteers {
    struct gn_meeting_env *env;
    struct gn_meeting_slot slot;
    struct gn_backoff retry; /* The pause after an incomplete announcement. */
    gn_time_us alone_since;  /* The time since which the node has had no publicly reachable peer. */
    gn_time_us search_at;    /* Time of the next lookup while the node has no publicly reachable peer. */
    gn_time_us merge_at;     /* Time of the next lookup that joins separate parts of the network. */
    gn_time_us announce_at;
    bool has_searched; /* The first lookup has ended. */
    bool is_announced; /* Mainline nodes have accepted the latest announcement. */
    size_t found;      /* Number of addresses from the latest lookup that were contacted. */
    struct gn_addr known[2U * GN_MEETING_VOLUNTEERS_MAX]; /* A ring of the addresses that were contacted last. */
    size_t known_next;
};

/* Returns GN_E_NO_MEMORY on failure. */
GN_MUST_CHECK enum gn_err gn_meeting_volunteers_init(struct gn_meeting_volunteers *v, struct gn_meeting_env *env);
/* Starts the operation that is due. Call this function at least once a second. It accepts a zeroed struct. */
void gn_meeting_volunteers_tick(struct gn_meeting_volunteers *v);
/* Repeats the lookup and the announcement soon, because this node's address has changed. */
void gn_meeting_volunteers_restart(struct gn_meeting_volunteers *v);

#endif
