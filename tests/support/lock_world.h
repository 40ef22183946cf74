/* tests/support/lock_world.h - runs the state machines of locks on five nodes, in virtual time.
 *
 * The world models the network, the clocks, the disks, the replicas and the clients. It judges only what the clients
 * were told, and stops at the first fault. A seed determines the whole run.
 */
#ifndef GN_TESTS_SUPPORT_LOCK_WORLD_H
#define GN_TESTS_SUPPORT_LOCK_WORLD_H

#include "base/heap.h"
#include "overlay/locks/machine.h"
#include "tests/support/failing_alloc.h"

#define LOCK_NODES 5U
#define LOCK_SLOTS 64U                  /* Each slot has one job, which must run at most once. */
#define LOCK_SLOT_LENGTH GN_SECONDS(15) /* After this time, the clients turn to the next slot. */

enum lock_client_kind { LOCK_PLAIN, LOCK_ONCE, LOCK_CLIENT_KINDS };

struct lock_client {
    enum { LOCK_IDLE, LOCK_WAITING, LOCK_WORKING } state;
    uint8_t key;            /* 0 names the plain lock, and any other value names the job of a slot. */
    gn_time_us acts_at;     /* When the client next acquires or ends a lock, or GN_TIME_NEVER. */
    gn_time_us works_until; /* A client that has lost its node works until the end of its trust. */
    gn_time_us acquired_at;
    uint64_t fence, secret;
    unsigned acquisitions, losses;
};

/* The keys of the jobs, and the entry that names the voters. */
struct lock_replica {
    uint64_t versions[LOCK_SLOTS];
    struct gn_voter_list voters;
};

struct lock_record {
    size_t len;
    uint8_t bytes[4096];
};

struct lock_node {
    struct lock_world *world;
    struct gn_lock_env env;
    struct gn_lock_machine machine;
    struct gn_failing_alloc heap;
    struct lock_client clients[LOCK_CLIENT_KINDS];
    bool is_running, is_ephemeral;
    gn_time_us due, starts_at, paused_until, disk_fails_until;
    uint64_t rate;       /* The speed of the node's clock, in thousandths. */
    int64_t wall_off_ms; /* The error of the wall clock. */

    struct lock_record record;
    struct lock_replica memory, disk, backup;
    bool has_lost_vote; /* True if the node was restored after the latest list was signed. */
    gn_time_us commits_at, syncs_since, synced_at[LOCK_NODES];
    uint64_t saves;
};

struct lock_world {
    struct gn_rng rng;
    struct gn_id space;
    struct gn_crypto owner;
    gn_time_us now;
    struct lock_node nodes[LOCK_NODES];
    struct gn_heap packets;
    uint64_t packets_sent;

    /* The test may change these fields at any time. */
    bool is_cut[LOCK_NODES][LOCK_NODES]; /* Each item blocks one direction. */
    unsigned loss_percent;
    unsigned late_percent; /* These packets take up to six seconds, and some of them arrive twice. */
    gn_time_us delay;      /* The other packets take between half of this time and all of it. */
    gn_time_us work_max;   /* If this is not 0, the clients keep taking locks, and work for up to this time. */

    struct gn_voter_list latest; /* The latest list that any node has known. */
    uint64_t fences[LOCK_SLOTS];
    bool has_run[LOCK_SLOTS];
    unsigned jobs, changes, forced_changes;
    const char *fault; /* The first violation, or NULL. */
};

/* Starts all nodes without voters, on a network without faults. */
struct lock_world *lock_world_new(uint64_t seed);
void lock_world_free(struct lock_world *w);
void lock_world_run(struct lock_world *w, gn_time_us duration); /* Returns early after a fault. */
struct gn_lock_time lock_world_time(const struct lock_node *n);

/* Makes the node start a change to the nodes whose bits are set in `voters`, unless it already runs a change. */
void lock_world_change(struct lock_node *n, unsigned voters, bool force);
/* Returns true if fewer than a majority of the latest voters still have their files. */
bool lock_world_has_lost_majority(const struct lock_world *w);
void lock_world_acquire(struct lock_node *n, enum lock_client_kind kind);
void lock_world_release(struct lock_node *n, enum lock_client_kind kind);

enum lock_stop { LOCK_STOP_CLEANLY, LOCK_CRASH, LOCK_RESTORE };
/* Stops the node if it runs, and starts it again after `downtime`, which may be GN_TIME_NEVER. */
void lock_world_stop(struct lock_node *n, enum lock_stop how, gn_time_us downtime);

#endif
