/* storage/store/lmdb_writer.c - records the changes of rows, and repeats them in another transaction. */
#include "storage/store/lmdb_writer.h"

#include <errno.h>
#include <string.h>

#include "base/check.h"

/* In a buffer, the key and the value follow this struct. */
struct row_change {
    unsigned table;
    bool is_deletion;
    size_t key_len, value_len;
};

void gn_lmdb_writer_init(struct gn_lmdb_writer *w, struct gn_lmdb_env *env)
{
    *w = (struct gn_lmdb_writer){.env = env, .twin.error_fd = -1};
    GN_CHECK(pthread_mutex_init(&w->lock, NULL) == 0);
}

void gn_lmdb_writer_fini(struct gn_lmdb_writer *w)
{
    GN_CHECK(!w->is_submitted);
    gn_lmdb_writer_clear(w);
    gn_lmdb_writer_trim(w);
    (void)pthread_mutex_destroy(&w->lock);
}

/* Applies the change at the position `*at` of `bytes`, and advances that position after a success. */
static int apply_row_change(struct gn_lmdb_env *env, const uint8_t *bytes, size_t *at)
{
    struct row_change c;
    memcpy(&c, bytes + *at, sizeof c);
    MDB_val key = gn_lmdb_env_val(bytes + *at + sizeof c, c.key_len);
    MDB_val value = gn_lmdb_env_val(bytes + *at + sizeof c + c.key_len, c.value_len);
    const int rc = c.is_deletion ? mdb_del(env->write, env->tables[c.table], &key, NULL)
                                 : mdb_put(env->write, env->tables[c.table], &key, &value, 0);
    *at += rc ? 0 : sizeof c + c.key_len + c.value_len;
    return rc;
}

static uint8_t *stage_row_change(struct gn_lmdb_writer *w, struct row_change c, const void *key)
{
    uint8_t *room = gn_buffer_room(&w->changes, w->env->alloc, sizeof c + c.key_len + c.value_len);
    if (!room)
        return NULL;
    memcpy(room, &c, sizeof c);
    memcpy(room + sizeof c, key, c.key_len);
    return room + sizeof c + c.key_len;
}

uint8_t *gn_lmdb_writer_reserve(struct gn_lmdb_writer *w, unsigned table, MDB_val key, size_t len)
{
    return stage_row_change(w, (struct row_change){table, false, key.mv_size, len}, key.mv_data);
}

int gn_lmdb_writer_apply(struct gn_lmdb_writer *w)
{
    return apply_row_change(w->env, w->changes.data, &w->changes.len);
}

int gn_lmdb_writer_put(struct gn_lmdb_writer *w, unsigned table, MDB_val key, MDB_val value)
{
    uint8_t *room = gn_lmdb_writer_reserve(w, table, key, value.mv_size);
    if (!room)
        return ENOMEM;
    memcpy(room, value.mv_data, value.mv_size);
    return gn_lmdb_writer_apply(w);
}

int gn_lmdb_writer_delete(struct gn_lmdb_writer *w, unsigned table, MDB_val key)
{
    const struct row_change c = {table, true, key.mv_size, 0};
    return stage_row_change(w, c, key.mv_data) ? gn_lmdb_writer_apply(w) : ENOMEM;
}

void gn_lmdb_writer_clear(struct gn_lmdb_writer *w)
{
    gn_buffer_fini(&w->changes, w->env->alloc);
}

static enum gn_err repeat_changes(struct gn_lmdb_env *env, const struct gn_buffer *changes)
{
    enum gn_err err = gn_lmdb_env_begin(env, false);
    for (size_t at = 0; !err && at < changes->len;)
        err = gn_lmdb_env_error(env, apply_row_change(env, changes->data, &at), "writing");
    if (err)
        gn_lmdb_env_abort(env);
    return err;
}

bool gn_lmdb_writer_submit(struct gn_lmdb_writer *w)
{
    GN_CHECK(!w->is_submitted && w->env->write);
    if (!w->twin.env && gn_lmdb_env_open_twin(&w->twin, w->env))
        return false;
    GN_CHECK(pthread_mutex_lock(&w->lock) == 0);
    w->submitted = w->changes;
    w->has_work = true;
    GN_CHECK(pthread_mutex_unlock(&w->lock) == 0);
    w->changes = (struct gn_buffer){0};
    w->is_submitted = true;
    return true;
}

void gn_lmdb_writer_work(struct gn_lmdb_writer *w)
{
    GN_CHECK(pthread_mutex_lock(&w->lock) == 0);
    if (w->has_work) {
        w->err = repeat_changes(&w->twin, &w->submitted);
        w->err = w->err ? w->err : gn_lmdb_env_commit(&w->twin);
    }
    w->has_work = false;
    GN_CHECK(pthread_mutex_unlock(&w->lock) == 0);
}

enum gn_err gn_lmdb_writer_join(struct gn_lmdb_writer *w)
{
    if (!w->is_submitted)
        return w->err;
    gn_lmdb_writer_work(w);
    w->is_submitted = false;
    gn_buffer_fini(&w->submitted, w->env->alloc);
    gn_lmdb_env_abort(w->env);
    if (w->err) {
        memcpy(w->env->why, w->twin.why, sizeof w->env->why);
        w->env->needs_recovery |= w->twin.needs_recovery;
        gn_lmdb_writer_trim(w);
    }
    return w->err;
}

enum gn_err gn_lmdb_writer_resume(struct gn_lmdb_writer *w)
{
    GN_CHECK(!w->is_submitted);
    return repeat_changes(w->env, &w->changes);
}

void gn_lmdb_writer_trim(struct gn_lmdb_writer *w)
{
    if (!w->is_submitted)
        gn_lmdb_env_close_twin(&w->twin);
}
