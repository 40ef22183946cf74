/* node/spaces/replica/checkpoint.c - decides when the store of spaces makes a checkpoint, and logs failures. */
#include "node/spaces/replica/checkpoint.h"

#include "base/os_clock.h"
#include "node/limits/memory.h"
#include "storage/spaces/lmdb_tables.h"
#include "storage/store/os_commit_meter.h"

#define CHECKPOINT_DELAY GN_SECONDS(5)
#define CHECKPOINT_QUIET GN_SECONDS(1) /* A pause of this length after a write starts the checkpoint earlier. */
#define CHECKPOINT_RETRY GN_SECONDS(60)
/* The log's limit is the memory limit divided by this number. A background checkpoint needs about six times the log's
 * limit, because two transactions each hold the pages of the frozen records and of the later records. */
#define LOG_SHARE 16U

static enum gn_err log_checkpoint_error(struct gn_space_store *db, const struct gn_spaces_env *env, enum gn_err err)
{
    if (err)
        GN_LOG(env->log, GN_LOG_ERROR, "spaces.store.failed", GN_F_ERR("err", err),
               GN_F_STR("why", gn_lmdb_space_error(db)));
    return gn_commit_meter_check(env->meter, err);
}

static void on_checkpoint_work(struct gn_job *job)
{
    gn_lmdb_space_work(GN_CONTAINER_OF(job, struct gn_spaces_checkpoint, job)->working);
}

static void on_checkpoint_done(struct gn_job *job)
{
    struct gn_spaces_checkpoint *c = GN_CONTAINER_OF(job, struct gn_spaces_checkpoint, job);
    c->working = NULL;
    gn_alarm_soon(c->alarm);
}

enum gn_err gn_spaces_checkpoint_step(struct gn_spaces_checkpoint *c, struct gn_alarm *alarm, struct gn_space_store *db,
                                      const struct gn_spaces_env *env)
{
    const gn_time_us now = gn_os_clock_now();
    enum gn_err err = GN_OK;
    if (db)
        gn_space_log_restrict(&gn_lmdb_space_tables(db)->log, gn_memory_limit_of(env->alloc) / LOG_SHARE);
    if (!db || c->working)
        return GN_OK;
    const enum gn_space_backlog backlog = gn_lmdb_space_backlog(db);
    if (backlog == GN_SPACE_BACKLOG_NONE && !gn_lmdb_space_is_busy(db)) {
        *c = (struct gn_spaces_checkpoint){0};
        return GN_OK;
    }
    if (c->latest == 0 || c->change != gn_lmdb_space_last_change(db)) {
        c->latest = c->latest ? c->latest : now + CHECKPOINT_DELAY;
        c->quiet_at = now + CHECKPOINT_QUIET;
        c->change = gn_lmdb_space_last_change(db);
    }
    if (now >= gn_time_min(c->quiet_at, c->latest) || backlog == GN_SPACE_BACKLOG_URGENT || gn_lmdb_space_is_busy(db)) {
        err = gn_lmdb_space_advance(db);
        if (!err && !gn_lmdb_space_is_busy(db) && gn_lmdb_space_backlog(db) == GN_SPACE_BACKLOG_URGENT)
            err = gn_lmdb_space_advance(db); /* The log has filled during the checkpoint that has just ended. */
        c->err = log_checkpoint_error(db, env, err);
        c->latest = now + (c->err ? CHECKPOINT_RETRY : CHECKPOINT_DELAY);
        c->quiet_at = c->err ? c->latest : gn_time_max(c->quiet_at, now + GN_SPACES_SOON);
        if (gn_lmdb_space_backlog(db) == GN_SPACE_BACKLOG_NONE)
            c->latest = 0;
    }
    if (gn_lmdb_space_is_busy(db)) {
        c->working = db;
        c->alarm = alarm;
        gn_job_start(&c->job, env->group, GN_JOB_NORMAL, on_checkpoint_work, on_checkpoint_done);
    } else if (c->latest != 0) {
        gn_alarm_within(alarm, gn_time_sub(gn_time_min(c->quiet_at, c->latest), now));
    }
    return err;
}

void gn_spaces_checkpoint_final(struct gn_space_store *db, const struct gn_spaces_env *env)
{
    if (!db)
        return;
    /* With two checkpoints, each of LMDB's two headers covers all writes. The second one logs any error. */
    (void)!gn_lmdb_space_checkpoint(db, true);
    (void)log_checkpoint_error(db, env, gn_lmdb_space_checkpoint(db, false));
}
