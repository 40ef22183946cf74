/* overlay/locks/change.h - replaces the voters of a space. Only an owner runs a change. */
#ifndef GN_OVERLAY_LOCKS_CHANGE_H
#define GN_OVERLAY_LOCKS_CHANGE_H

#include "overlay/locks/env.h"

struct gn_voter_change;

struct gn_voter_change_request {
    struct gn_id ids[GN_VOTERS_MAX]; /* The ids must differ. */
    size_t len;
    bool force;                    /* The user has confirmed that the unreachable nodes stay off. */
    const struct gn_crypto *owner; /* Signs with the key of the space. The change borrows this pointer. */
};

enum gn_voter_change_state {
    GN_CHANGE_RUNNING,
    GN_CHANGE_SIGNED, /* The node must adopt `list`, and the change then continues. */
    /* Each of the following states ends the change. */
    GN_CHANGE_DONE,
    GN_CHANGE_SILENT,      /* The new voter `culprit` does not respond or sync. */
    GN_CHANGE_EPHEMERAL,   /* The new voter `culprit` is ephemeral. */
    GN_CHANGE_UNSAVED,     /* The new voter `culprit` cannot write its file. */
    GN_CHANGE_UNSYNCED,    /* A member that may know of earlier voters has not synced. */
    GN_CHANGE_NO_MAJORITY, /* No majority of the current voters responds, or agrees on a successor. */
    GN_CHANGE_CONTENDED,   /* Other owners keep changing the voters. */
};

struct gn_voter_change_result {
    enum gn_voter_change_state state;
    struct gn_id culprit;
    struct gn_voter_list list;
    unsigned voting; /* With GN_CHANGE_DONE, these seats already grant locks, and the other seats are waiting. */
};

/* Borrows `env` and the node's latest list `current`. Returns NULL if there is no memory. */
struct gn_voter_change *gn_voter_change_new(const struct gn_lock_env *env, const struct gn_voter_list *current,
                                            const struct gn_voter_change_request *request);
void gn_voter_change_free(struct gn_voter_change *c); /* Freeing a running change is safe. `c` may be NULL. */
/* Handles a STATUS, whose list the node must have learned first. */
void gn_voter_change_receive(struct gn_voter_change *c, const struct gn_id *from, const struct gn_lock_message *m,
                             struct gn_lock_time t);
/* Continues the change. Call this at least every GN_VOTER_CHANGE_POLL, because the end of a sync is not reported. */
struct gn_voter_change_result gn_voter_change_step(struct gn_voter_change *c, struct gn_lock_time t);
#define GN_VOTER_CHANGE_POLL GN_MS(50)

#endif
