/* node/spaces/members/schedule.h - the state that decides when a member is synced next. */
#ifndef GN_NODE_SPACES_MEMBERS_SCHEDULE_H
#define GN_NODE_SPACES_MEMBERS_SCHEDULE_H

#include <stdbool.h>

#include "base/time.h"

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
};

#endif
