/* overlay/locks/env.h - the times of locks, and the services that their state machines use. */
#ifndef GN_OVERLAY_LOCKS_ENV_H
#define GN_OVERLAY_LOCKS_ENV_H

#include "base/rng.h"
#include "base/time.h"
#include "overlay/locks/wire.h"

/* Each of these three times exceeds the previous one even if the clocks run 4% too fast or too slowly. */
#define GN_LOCK_TRUST GN_SECONDS(9)  /* A holder trusts a round for this long after sending it. */
#define GN_LOCK_LEASE GN_SECONDS(10) /* A voter keeps a grant for this long. */
#define GN_LOCK_QUIET GN_SECONDS(11) /* A voter that may not know all open grants waits for this long. */

#define GN_LOCK_ROUND GN_SECONDS(2) /* A request repeats its ASK at this interval. */

struct gn_lock_time {
    gn_time_us now;   /* This clock must keep running while the machine is suspended. */
    uint64_t wall_ms; /* Exclusion never depends on this clock. */
};

/* The entry that has the name of a lock. All fields are zero if there is none. */
struct gn_lock_key {
    uint64_t version;
    bool is_live;
    bool is_durable; /* The driver must soon make this true. */
    bool is_mark;    /* True if the value records that a job has started. */
};

/* Each service returns immediately, and must not call the state machines. */
struct gn_lock_env {
    const struct gn_alloc *alloc;
    const struct gn_crypto *crypto; /* Verifies signatures. */
    struct gn_rng *rng;
    struct gn_id space, self;

    /* Returns true if this node will not return after a stop, and must therefore not become a voter. */
    bool (*is_ephemeral)(void *data);
    /* Sends a message, also to this node itself. Messages may be lost, repeated and reordered. */
    void (*send)(void *data, const struct gn_id *to, const struct gn_lock_message *message);
    /* Replaces the voter's record, and returns true if the new record is on disk. */
    bool (*save)(void *data, struct gn_slice record);
    /* Returns false if the replica cannot be read. */
    bool (*read_key)(void *data, struct gn_lock_key *out, struct gn_slice key);

    /* In the following services, a NULL `member` stands for all known members. */
    void (*sync)(void *data, const struct gn_id *member); /* Requests a sync. */
    void (*forget_syncs)(void *data);
    /* Returns true if a sync that began after the last `forget_syncs` has delivered all entries in both directions. */
    bool (*has_synced)(void *data, const struct gn_id *member);
    void *data;
};

#endif
