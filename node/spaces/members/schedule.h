/* node/spaces/members/schedule.h - decides when a member is synced next. The top of schedule.c has the rules.
 *
 * The module is pure: the time, the facts and the random generator are arguments. Other files may read a schedule, but
 * only these functions change one.
 */
#ifndef GN_NODE_SPACES_MEMBERS_SCHEDULE_H
#define GN_NODE_SPACES_MEMBERS_SCHEDULE_H

#include <stddef.h>

#include "base/rng.h"
#include "base/time.h"

#define GN_SCHEDULE_PARTNERS_MIN 3U /* A node tries to sync periodically with at least this many members. */

/* The member's reachability, as observed since this node started. */
enum gn_member_reach {
    GN_MEMBER_DORMANT,     /* Nothing indicates that the member is running. */
    GN_MEMBER_REPORTED,    /* The member is probably running, but no sync has ended yet. */
    GN_MEMBER_REACHED,     /* The last sync succeeded. */
    GN_MEMBER_UNREACHABLE, /* The last sync failed. */
    GN_MEMBER_REFUSING,    /* The member has refused the last sync. */
};

/* The schedule of one member. A zeroed value describes a dormant member. */
struct gn_schedule {
    enum gn_member_reach reach;
    unsigned failures; /* Number of consecutive failed syncs. */
    bool behind;       /* True if the replicas may have diverged since the last sync, so a sync is requested. */
    bool meeting;      /* True while a sync session is running. */
    bool must_sync;    /* True if the member stays active until a sync with it has succeeded. */
    bool silent;       /* True if the member did not respond to the last ping. */
    gn_time_us after;  /* Earliest time for the next sync, or 0 if the delay was cancelled. */
    /* Until this time, each further change from another member postpones the sync that forwards those changes. It is
     * 0 if the sync has another reason. */
    gn_time_us forward_by;
    gn_time_us forward_since; /* When the first of those changes arrived. */
    gn_time_us begun_at;      /* When this node last started a session with the member, or 0 if it never has. */
    gn_time_us synced_at;     /* When the last session was completed, or 0 if none was. */
    gn_time_us lost_at;       /* When the current series of failed syncs began. */
    gn_time_us polled_at;     /* When a poll requested a sync, or 0 if that sync has ended. */
    gn_time_us differs_at;    /* When the replicas first differed after they had been equal, or 0. */
    gn_time_us active_at;     /* When the replica last changed, or the member last had a problem. */
    gn_time_us full_since;    /* When a series of syncs began in which either side lacked room, or 0. */
    bool may_progress;        /* True if the next sync of that series can achieve more than the last one. */
    bool has_held_entries;    /* True if new entries wait for that sync, instead of requesting it. */
};

/* The turns that all members of a space share. In a zeroed value, the first turn is free. */
struct gn_schedule_turns {
    gn_time_us taken_at; /* When the last sync that needed a turn began, or 0. */
};

/* The inputs of a decision that are not part of the schedule. */
struct gn_schedule_facts {
    size_t neighbours; /* Number of this node's reachable gossip neighbours. */
    bool is_isolated;  /* This node has the current key, but reaches fewer than GN_SCHEDULE_PARTNERS_MIN members. */
    bool is_neighbour; /* The member is a gossip neighbour. */
    bool is_unsettled; /* The last sync has left the replicas different, or the member's replica incomplete. */
    bool is_connected; /* A connection to the member is open. */
};

enum gn_schedule_state {
    GN_SCHEDULE_PING_ONLY,  /* The member ignores dials and pings, so only the pings continue. */
    GN_SCHEDULE_DELAYED,    /* A pause, a back-off or a forwarding delay is running. */
    GN_SCHEDULE_IDLE,       /* No sync is requested, and the periodic interval has not passed. */
    GN_SCHEDULE_SPOT_CHECK, /* A periodic sync with a member that is not a partner needs a turn. */
    GN_SCHEDULE_DIAL,       /* A sync that is not urgent needs a new connection, and therefore a turn. */
    GN_SCHEDULE_DUE,        /* A sync should start now. */
};

/* The result of a completed session. */
struct gn_schedule_outcome {
    bool must_repeat;    /* Another session is needed. */
    bool is_equal;       /* The session has left both replicas equal. */
    bool refused_there;  /* The member has refused entries from this node. */
    bool lacks_room;     /* Either side has refused entries because its store is full. */
    gn_time_us equal_at; /* When this session or an earlier one last left the replicas equal, or 0. */
};

/* The inputs of the delay after a failure. */
struct gn_schedule_backoff {
    struct gn_rng *rng;
    gn_time_us rtt;    /* Round-trip time to the member, or 0 if it is unknown. */
    bool is_candidate; /* The peer is not known to be a member. */
};

/* Asserts the invariants of a schedule, which no sequence of the events below can break. */
void gn_schedule_check(const struct gn_schedule *s);

/* ---- The decision ---- */

/* Returns true if the node syncs with the member periodically, and forwards changes to it. */
bool gn_schedule_is_partner(const struct gn_schedule *s, const struct gn_schedule_facts *facts);
/* Returns the time from the last sync to the next periodic sync, which is 1 to 30 minutes. */
gn_time_us gn_schedule_interval(const struct gn_schedule *s);
/* Returns true if a sync has completed, and the next periodic sync is not long overdue. */
bool gn_schedule_is_recent(const struct gn_schedule *s, gn_time_us now);
/* Returns the state of the member's next sync, regardless of whether a session is running. */
enum gn_schedule_state gn_schedule_decide(const struct gn_schedule *s, const struct gn_schedule_facts *facts,
                                          gn_time_us now);

/* ---- Turns ---- */

/* Returns true if a member in this state is synced when it gets a turn. */
bool gn_schedule_needs_turn(enum gn_schedule_state state);
/* Returns true if the pause after the last turn has ended. */
bool gn_schedule_is_turn_free(const struct gn_schedule_turns *turns, bool is_isolated, gn_time_us now);
/* Returns true if `s` gets a turn before `other` when both need one. */
bool gn_schedule_precedes(const struct gn_schedule *s, const struct gn_schedule *other, gn_time_us now);

/* ---- Reasons for a sync ---- */

/* Requests a sync that further changes cannot postpone. */
void gn_schedule_request(struct gn_schedule *s, bool cancels_delay);
/* Requests a sync and cancels the delay. If the sync also forwards changes, further changes may postpone it. */
void gn_schedule_expedite(struct gn_schedule *s);
/* Keeps the retries going until a sync succeeds, even if the member ignores pings. */
void gn_schedule_require(struct gn_schedule *s);
/* Records that a poll is waiting for one attempt to sync. */
void gn_schedule_poll(struct gn_schedule *s, gn_time_us now);
/* Requests a delayed sync that forwards a change from another member. */
void gn_schedule_forward(struct gn_schedule *s, struct gn_rng *rng, gn_time_us rtt, gn_time_us now);
/* Raises the limit of a running forwarding delay, because many entries are arriving. */
void gn_schedule_note_import(struct gn_schedule *s);
/* Returns the periodic syncs to their shortest interval. */
void gn_schedule_note_activity(struct gn_schedule *s, gn_time_us now);
/* Records that the replicas differ. The first difference counts as activity. */
void gn_schedule_note_difference(struct gn_schedule *s, gn_time_us now);
/* Returns true if new entries must wait for the next periodic sync, because the member had no room for the last ones.
 * Otherwise the caller requests a sync. */
bool gn_schedule_hold_entries(struct gn_schedule *s);
/* Suspends the back-off of a full store for one sync, and requests that sync if entries were held. */
void gn_schedule_expect_progress(struct gn_schedule *s);
/* Requests an immediate sync, and restarts the back-off. */
void gn_schedule_network_changed(struct gn_schedule *s, gn_time_us now);

/* ---- Reachability and sessions ---- */

/* Records that the member is probably running, and clears its failures. */
void gn_schedule_reported(struct gn_schedule *s);
/* Makes the member dormant, and cancels a poll or a required sync. */
void gn_schedule_removed(struct gn_schedule *s);
/* Records the result of a ping. */
void gn_schedule_note_ping(struct gn_schedule *s, bool has_responded);
/* Records that this node starts a session, which consumes the request and, if necessary, the turn. */
void gn_schedule_begin(struct gn_schedule *s, struct gn_schedule_turns *turns, const struct gn_schedule_facts *facts,
                       gn_time_us now);
/* Records whether a session is running, regardless of which side started it. */
void gn_schedule_note_session(struct gn_schedule *s, bool is_running);
/* Records a completed session, and starts a short pause. */
void gn_schedule_synced(struct gn_schedule *s, const struct gn_schedule_outcome *outcome, gn_time_us now);
/* Requests a retry of a postponed session. The member has responded, so its failures are cleared. */
void gn_schedule_postponed(struct gn_schedule *s, struct gn_rng *rng, gn_time_us rtt, gn_time_us now);
/* Records a failed session, and requests a retry after a back-off. */
void gn_schedule_failed(struct gn_schedule *s, struct gn_schedule_backoff backoff, bool was_refused, gn_time_us now);
/* Counts another space's failed dial as a retry, unless the sync is required or its delay was cancelled. `other` is
 * that space's schedule for the same peer. The member must be unreachable. */
void gn_schedule_share_failure(struct gn_schedule *s, struct gn_schedule_backoff backoff,
                               const struct gn_schedule *other, gn_time_us now);

#endif
