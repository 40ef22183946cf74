/* node/spaces/checkpoint.c - decides when the store of spaces makes a checkpoint, and logs failures. */
#include "node/spaces/checkpoint.h"

#include "base/os_clock.h"

/* A checkpoint blocks the event loop. At this interval, it delays far less than 1% of a busy client's writes. */
#define CHECKPOINT_DELAY GN_SECONDS(5)
#define CHECKPOINT_QUIET GN_SECONDS(1) /* A pause of this length after a write starts the checkpoint earlier. */
#define CHECKPOINT_RETRY GN_SECONDS(60)

static enum gn_err make_checkpoint(struct gn_space_store *db, const struct gn_spaces_env *env, bool keep_log)
{
    const enum gn_err err = gn_lmdb_space_checkpoint(db, keep_log);
    if (err)
        GN_LOG(env->log, GN_LOG_ERROR, "spaces.store.failed", GN_F_ERR("err", err),
               GN_F_STR("why", gn_lmdb_space_error(db)));
    return err;
}

void gn_spaces_checkpoint_step(struct gn_spaces_checkpoint *c, struct gn_alarm *alarm, struct gn_space_store *db,
                               const struct gn_spaces_env *env)
{
    const gn_time_us now = gn_os_clock_now();
    if (!db || !gn_lmdb_space_is_logged(db)) {
        *c = (struct gn_spaces_checkpoint){0};
        return;
    }
    if (c->latest == 0 || c->change != gn_lmdb_space_last_change(db)) {
        c->latest = c->latest ? c->latest : now + CHECKPOINT_DELAY;
        c->due = gn_time_min(c->latest, now + CHECKPOINT_QUIET);
        c->change = gn_lmdb_space_last_change(db);
    }
    if (now >= c->due) {
        c->err = make_checkpoint(db, env, true);
        c->due = c->latest = c->err ? now + CHECKPOINT_RETRY : 0;
    }
    if (c->latest != 0)
        gn_alarm_at(alarm, c->due);
}

void gn_spaces_checkpoint_final(struct gn_space_store *db, const struct gn_spaces_env *env)
{
    if (!db)
        return;
    /* With two checkpoints, each of LMDB's two headers covers all writes. The second one logs any error. */
    (void)!gn_lmdb_space_checkpoint(db, true);
    (void)make_checkpoint(db, env, false);
}
