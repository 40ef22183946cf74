/* node/spaces/replica/checkpoint.h - moves committed batches from the write-ahead log to the database a few seconds
 * later.
 *
 * A checkpoint runs on a worker thread, unless the store is nearly full or its disk has failed.
 */
#ifndef GN_NODE_SPACES_REPLICA_CHECKPOINT_H
#define GN_NODE_SPACES_REPLICA_CHECKPOINT_H

#include "node/spaces/env.h"
#include "storage/spaces/lmdb_space.h"

/* The owner zeroes this struct. */
struct gn_spaces_checkpoint {
    gn_time_us latest;   /* The time of the next checkpoint if the writes continue, or 0 if the log is empty. */
    gn_time_us quiet_at; /* The time of the next checkpoint if no write follows. */
    uint64_t change;     /* The store's last change number when `quiet_at` was set. */
    enum gn_err err;     /* The result of the last attempt, while the log is not empty. */
    struct gn_job job;
    struct gn_space_store *working; /* The store while `job` runs, otherwise NULL. */
    struct gn_alarm *alarm;
};

/* Starts or continues a checkpoint that is due, and sets `alarm` for the next step. Call this after each commit, and
 * when the alarm fires. `db` may be NULL, and must not be syncing. Errors are logged, and an open batch must then be
 * rolled back. */
GN_MUST_CHECK enum gn_err gn_spaces_checkpoint_step(struct gn_spaces_checkpoint *c, struct gn_alarm *alarm,
                                                    struct gn_space_store *db, const struct gn_spaces_env *env);
/* Makes a checkpoint and deletes the log, before a backup or a stop. After an error, which is logged, the log remains
 * and no write is lost. */
void gn_spaces_checkpoint_final(struct gn_space_store *db, const struct gn_spaces_env *env);

#endif
