/* rpc/redis/batch.c - keeps the last write of each key until the batch is submitted. */
#include "rpc/redis/batch.h"

#include <stdio.h>
#include <string.h>

#include "base/array.h"
#include "base/hash.h"

struct gn_redis_write {
    uint64_t key_hash;
    struct gn_api_kv_operation op;
    gn_wall_s expires;
    uint8_t *copy; /* Owns the value of a renewal. */
};

void gn_redis_batch_clear(struct gn_redis_batch *b)
{
    for (size_t i = 0; i < b->len; i++)
        gn_alloc_free(NULL, b->writes[i].copy);
    gn_alloc_free(NULL, b->writes);
    b->writes = NULL;
    b->len = b->cap = b->bytes = 0;
    b->error[0] = '\0';
}

void gn_redis_batch_fini(struct gn_redis_batch *b)
{
    gn_redis_batch_clear(b);
    gn_buffer_fini(&b->value, NULL);
}

void gn_redis_batch_fail(struct gn_redis_batch *b, enum gn_err err, const char *detail)
{
    const char *code = err == GN_E_UNREACHABLE ? "LOADING" : err == GN_E_CONFLICT ? "TRYAGAIN" : "ERR";
    /* The index of an operation means nothing to a Redis client. */
    const char *key = detail ? strstr(detail, "], key '") : NULL;
    if (!b->error[0])
        (void)snprintf(b->error, sizeof b->error, "%s %s", code, key ? key + 3 : detail ? detail : gn_err_text(err));
}

/* ---- Reading ---- */

bool gn_redis_batch_require_replica(struct gn_redis_batch *b)
{
    const struct gn_api_replica_state state = b->backend->ops.replica_state(b->backend->node, b->space);
    if (!state.is_member)
        gn_redis_batch_fail(b, GN_E_REFUSED, "this node has left the space");
    else if (state.damaged || (state.incomplete && !state.offline))
        gn_redis_batch_fail(b, GN_E_UNREACHABLE, GN_API_SPACE_INCOMPLETE " until it has synced with another member");
    return !b->error[0];
}

static struct gn_redis_write *find_write(const struct gn_redis_batch *b, struct gn_slice key, uint64_t hash)
{
    for (size_t i = 0; i < b->len; i++)
        if (b->writes[i].key_hash == hash && gn_slice_eq(b->writes[i].op.key, key))
            return &b->writes[i];
    return NULL;
}

struct lookup {
    struct gn_redis_batch *batch;
    struct gn_redis_value value;
    bool is_finished;
};

static void on_value_read(struct gn_api_call *call, enum gn_err err, const char *detail, const void *result)
{
    struct lookup *l = call->asker;
    const struct gn_api_kv_value *v = result;
    struct gn_buffer *copy = &l->batch->value;
    l->is_finished = true;
    copy->len = 0;
    if (!err && !gn_buffer_append(copy, NULL, v->value.data, v->value.len))
        err = GN_E_NO_MEMORY;
    if (!err)
        l->value = (struct gn_redis_value){true, gn_buffer_slice(copy), v->expires, v->version};
    else if (err != GN_E_NOT_FOUND)
        gn_redis_batch_fail(l->batch, err, detail);
}

struct gn_redis_value gn_redis_batch_get(struct gn_redis_batch *b, struct gn_slice key)
{
    const struct gn_redis_write *w = b->len > 0 ? find_write(b, key, gn_hash_table(key.data, key.len)) : NULL;
    struct lookup l = {.batch = b};
    if (w)
        return (struct gn_redis_value){!w->op.del, w->op.value, w->expires, w->op.version};
    if (!gn_redis_batch_require_replica(b) || key.len == 0 || key.len > GN_API_KV_KEY_MAX)
        return l.value;
    b->backend->ops.kv_get(b->backend->node, &(struct gn_api_call){.finish = on_value_read, .asker = &l},
                           &(struct gn_api_kv_key){.space = *b->space, .key = key});
    GN_CHECK(l.is_finished);
    return l.value;
}

/* ---- Writing ---- */

/* Adds the operation, or replaces the earlier write of its key. Returns NULL after a failure. */
static struct gn_redis_write *stage_write(struct gn_redis_batch *b, const struct gn_api_kv_operation *op,
                                          gn_wall_s expires)
{
    const uint64_t hash = gn_hash_table(op->key.data, op->key.len);
    struct gn_redis_write *w = find_write(b, op->key, hash);
    b->bytes += op->value.len;
    enum gn_err err = b->bytes > GN_API_KV_BATCH_BYTES ? GN_E_FULL : GN_OK;
    if (!err && !w)
        err = GN_ARRAY_RESERVE(NULL, &b->writes, &b->cap, b->len + 1U, 4, GN_API_KV_BATCH_MAX);
    if (err) {
        gn_redis_batch_fail(
            b, err, err == GN_E_FULL ? "one command or transaction can write at most 4096 keys and 4 MiB" : NULL);
        return NULL;
    }
    if (!w) {
        w = &b->writes[b->len++];
        *w = (struct gn_redis_write){.key_hash = hash};
    }
    w->op = *op;
    w->expires = expires;
    return w;
}

void gn_redis_batch_put(struct gn_redis_batch *b, struct gn_slice key, struct gn_slice value, gn_wall_s expires)
{
    (void)stage_write(b, &(struct gn_api_kv_operation){.key = key, .value = value}, expires);
}

void gn_redis_batch_delete(struct gn_redis_batch *b, struct gn_slice key)
{
    (void)stage_write(b, &(struct gn_api_kv_operation){.key = key, .del = true}, 0);
}

void gn_redis_batch_renew(struct gn_redis_batch *b, struct gn_slice key, const struct gn_redis_value *old,
                          gn_wall_s expires)
{
    /* The node may store a large batch later, so the condition protects a write that arrives meanwhile. */
    const struct gn_api_kv_operation op = {.key = key,
                                           .value = old->bytes,
                                           .cond = old->version ? GN_API_KV_IF_VERSION : GN_API_KV_ALWAYS,
                                           .version = old->version};
    GN_CHECK(old->exists);
    struct gn_redis_write *w = stage_write(b, &op, expires);
    if (!w || w->copy || op.version == 0 || op.value.len == 0)
        return;
    w->copy = gn_alloc_zeroed(NULL, 1, op.value.len);
    w->op.value =
        w->copy ? gn_slice_of(memcpy(w->copy, op.value.data, op.value.len), op.value.len) : gn_slice_of(NULL, 0);
    if (!w->copy)
        gn_redis_batch_fail(b, GN_E_NO_MEMORY, NULL);
}

void gn_redis_batch_submit(const struct gn_redis_batch *b, struct gn_api_call *call)
{
    GN_CHECK(b->len > 0 && !b->error[0]);
    struct gn_api_kv_operation *items = gn_alloc_zeroed(NULL, b->len, sizeof *items + sizeof(struct gn_api_kv_expiry));
    if (!items) {
        gn_api_fail(call, GN_E_NO_MEMORY, NULL);
        return;
    }
    struct gn_api_kv_expiry *expiries = (void *)(items + b->len);
    for (size_t i = 0; i < b->len; i++) {
        items[i] = b->writes[i].op;
        expiries[i] = (struct gn_api_kv_expiry){.at = b->writes[i].expires, .is_renewal = items[i].version != 0};
    }
    const struct gn_api_kv_timed_batch req = {{.space = *b->space, .items = items, .len = b->len}, expiries};
    b->backend->ops.kv_timed_batch(b->backend->node, call, &req);
    gn_alloc_free(NULL, items);
}
