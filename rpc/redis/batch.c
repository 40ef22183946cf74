/* rpc/redis/batch.c - keeps the last write of each key until the batch is submitted. */
#include "rpc/redis/batch.h"

#include <stdio.h>
#include <string.h>

#include "base/array.h"
#include "base/hash.h"
#include "base/os_clock.h"
#include "base/utf8.h"

#define WORK_MAX ((size_t)1 << 30)
/* One more step can follow this time. The slowest step compares two long strings, and the sum stays below 50 ms. */
#define SCRIPT_TIME_MAX GN_MS(20)
#define KEPT_BYTES_MAX 131072U /* An idle session does not keep the buffer of a large value. */

struct gn_redis_write {
    struct gn_api_kv_operation op;
    struct gn_api_kv_expiry expiry;
    uint8_t *copy; /* Owns the value, unless the value is borrowed from a request. */
    uint16_t next; /* The next link in the chain of `bucket`. */
    uint8_t bucket;
};
static_assert(GN_API_KV_DIRECT_BATCH_MAX <= UINT16_MAX, "a link must hold the index of any write");

void gn_redis_batch_clear(struct gn_redis_batch *b)
{
    for (size_t i = 0; i < b->len; i++) {
        b->buckets[b->writes[i].bucket] = 0;
        gn_alloc_free(NULL, b->writes[i].copy);
    }
    gn_alloc_free(NULL, b->writes);
    b->writes = NULL;
    if (b->value.cap > KEPT_BYTES_MAX)
        gn_buffer_fini(&b->value, NULL);
    b->len = b->cap = b->bytes = b->work = 0;
    b->has_read = b->awaits_disk = b->has_turn = b->is_deferred = b->is_resumed = b->has_lapsed = false;
    b->read_ms = 0;
    b->turn_error = GN_OK;
    b->has_script = false;
    b->script_time = (struct gn_redis_stopwatch){0};
    b->last_key = gn_slice_of(NULL, 0);
    b->error[0] = '\0';
}

void gn_redis_batch_fini(struct gn_redis_batch *b)
{
    gn_redis_batch_clear(b);
    gn_buffer_fini(&b->value, NULL);
}

void gn_redis_batch_begin_command(struct gn_redis_batch *b)
{
    b->is_whole = false;
    b->first_whole = 0;
}

static const char *error_code_of(enum gn_err err)
{
    if (err == GN_E_UNREACHABLE)
        return "LOADING";
    if (err == GN_E_NO_SPACE || err == GN_E_NO_MEMORY)
        return "OOM";
    if (err == GN_E_AGAIN || err == GN_E_FULL || err == GN_E_CLOSED || err == GN_E_TIMEOUT)
        return "TRYAGAIN";
    return err == GN_E_IO || err == GN_E_CORRUPT ? "MISCONF" : "NOPERM";
}

void gn_redis_batch_fail_with_reply(struct gn_redis_batch *b, const char *prefix, const char *text)
{
    if (!b->error[0])
        (void)snprintf(b->error, sizeof b->error, "%s%s", prefix, text);
    GN_CHECK(b->error[0] != '\0');
}

void gn_redis_batch_fail(struct gn_redis_batch *b, enum gn_err err, const char *detail)
{
    const char *code = error_code_of(err);
    /* The index of an operation means nothing to a Redis client. */
    const char *key = detail ? strstr(detail, "], key '") : NULL;
    if (!b->error[0])
        (void)snprintf(b->error, sizeof b->error, "%s %s", code, key ? key + 3 : detail ? detail : gn_err_text(err));
}

static void fail_for_lack_of_turn(struct gn_redis_batch *b)
{
    b->is_deferred |= !b->error[0] && !b->turn_error;
    gn_redis_batch_fail(b, b->turn_error ? b->turn_error : GN_E_AGAIN,
                        "cannot get the key's turn from the other members. Nothing was written");
}

void gn_redis_batch_fail_commit(struct gn_redis_batch *b, enum gn_err err, const char *detail)
{
    b->has_lapsed = err == GN_E_TIMEOUT;
    if (b->has_lapsed) /* TRYAGAIN would promise that nothing was written. */
        (void)snprintf(b->error, sizeof b->error, "TIMEOUT %s", detail ? detail : gn_err_text(err));
    else if (err == GN_E_STALE)
        fail_for_lack_of_turn(b);
    else
        gn_redis_batch_fail(b, err, detail);
}

void gn_redis_batch_require_turn(struct gn_redis_batch *b, struct gn_slice key)
{
    const struct gn_api_kv_turn turn = {.space = *b->space, .keys = &key, .len = 1};
    if (b->is_conditional || b->error[0])
        return;
    if (b->backend->ops.kv_hold_turn(b->backend->node, &turn))
        b->has_turn = true;
    else
        fail_for_lack_of_turn(b);
}

/* ---- Scripts ---- */

void gn_redis_batch_begin_script(struct gn_redis_batch *b)
{
    GN_CHECK(!b->is_scripted);
    b->has_script = b->is_scripted = b->is_whole = true;
}

void gn_redis_batch_end_script(struct gn_redis_batch *b)
{
    b->is_scripted = false;
}

bool gn_redis_batch_has_script_time(struct gn_redis_batch *b)
{
    if (gn_redis_stopwatch_read(&b->script_time) > SCRIPT_TIME_MAX)
        gn_redis_batch_fail(b, GN_E_LIMIT,
                            "the script has run for too long: the limit is 20 ms for a command or transaction");
    return !b->error[0];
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

static uint8_t bucket_of(struct gn_slice key)
{
    return (uint8_t)gn_hash_table(key.data, key.len);
}

static struct gn_redis_write *find_write(const struct gn_redis_batch *b, struct gn_slice key, uint8_t bucket)
{
    for (size_t link = b->buckets[bucket]; link > 0; link = b->writes[link - 1U].next)
        if (gn_slice_eq(b->writes[link - 1U].op.key, key))
            return &b->writes[link - 1U];
    return NULL;
}

void gn_redis_batch_count_work(struct gn_redis_batch *b, size_t bytes)
{
    b->work += bytes;
    if (b->work > WORK_MAX)
        gn_redis_batch_fail(b, GN_E_LIMIT, "one command or transaction can process at most 1 GiB of values");
}

/* Returns false after a failure, and for a key that no replica can have. */
static bool begin_read(struct gn_redis_batch *b, struct gn_slice key)
{
    b->has_read = true;
    if (b->read_ms == 0)
        b->read_ms = gn_os_clock_wall_ms();
    return gn_redis_batch_require_replica(b) && key.len > 0 && key.len <= GN_API_KV_KEY_MAX;
}

struct lookup {
    struct gn_redis_batch *batch;
    struct gn_redis_value value;
    bool is_finished;
};

static bool is_omitted_value(struct gn_slice value)
{
    return !value.data && value.len > 0;
}

static void on_value_read(struct gn_api_call *call, enum gn_err err, const char *detail, const void *result)
{
    struct lookup *l = call->asker;
    const struct gn_api_kv_value *v = result;
    struct gn_buffer *copy = &l->batch->value;
    l->is_finished = true;
    copy->len = 0;
    if (!err && v->expires_ms != 0 && v->expires_ms <= l->batch->read_ms)
        err = GN_E_NOT_FOUND;
    const bool is_omitted = !err && is_omitted_value(v->value);
    if (!err && !is_omitted && !gn_buffer_append(copy, NULL, v->value.data, v->value.len))
        err = GN_E_NO_MEMORY;
    if (!err)
        l->value = (struct gn_redis_value){true, is_omitted ? v->value : gn_buffer_slice(copy), v->expires_ms};
    else if (err != GN_E_NOT_FOUND)
        gn_redis_batch_fail(l->batch, err, detail);
}

static struct gn_redis_value look_up_key(struct gn_redis_batch *b, struct gn_slice key, bool needs_bytes)
{
    const struct gn_redis_write *w = b->len > 0 ? find_write(b, key, bucket_of(key)) : NULL;
    struct lookup l = {.batch = b};
    if (b->is_scripted && !gn_redis_batch_has_script_time(b)) /* One command of a script can read thousands of keys. */
        return l.value;
    if (w)
        return (struct gn_redis_value){!w->op.del, w->op.value, w->expiry.at_ms};
    if (!begin_read(b, key))
        return l.value;
    if (!gn_slice_eq(key, b->last_key) || (needs_bytes && is_omitted_value(b->last_read.bytes))) {
        b->awaits_disk |= b->backend->api->config.peek->get(
            b->backend->node, &(struct gn_api_call){.finish = on_value_read, .asker = &l},
            &(struct gn_api_kv_get_request){
                .space = *b->space, .key = key, .omits_long_value = !needs_bytes, .at = b->read_ms / 1000U});
        GN_CHECK(l.is_finished);
        b->last_key = key;
        b->last_read = l.value;
    }
    gn_redis_batch_count_work(b, needs_bytes ? b->last_read.bytes.len : 0);
    return b->last_read;
}

struct gn_redis_value gn_redis_batch_get(struct gn_redis_batch *b, struct gn_slice key)
{
    return look_up_key(b, key, true);
}

struct gn_redis_value gn_redis_batch_skim(struct gn_redis_batch *b, struct gn_slice key)
{
    return look_up_key(b, key, false);
}

bool gn_redis_batch_has_written(const struct gn_redis_batch *b, struct gn_slice key)
{
    const struct gn_redis_write *w = find_write(b, key, bucket_of(key));
    return w && !w->expiry.is_renewal;
}

uint64_t gn_redis_batch_revision(struct gn_redis_batch *b, struct gn_slice key)
{
    const struct gn_api_kv_get_request req = {.space = *b->space, .key = key};
    uint64_t revision = 0;
    const enum gn_err err = begin_read(b, key) ? b->backend->ops.kv_revision(b->backend->node, &revision, &req) : GN_OK;
    if (err)
        gn_redis_batch_fail(b, err, NULL);
    return revision;
}

/* ---- Writing ---- */

/* Marks the writes of the running transaction, as soon as it has written two keys. */
static void join_transaction(struct gn_redis_batch *b, struct gn_redis_write *w)
{
    const uint16_t link = (uint16_t)(w - b->writes + 1);
    if (b->first_whole == 0)
        b->first_whole = link;
    if (link != b->first_whole)
        w->expiry.is_whole = b->writes[b->first_whole - 1U].expiry.is_whole = true;
}

/* Adds the operation, or replaces the earlier write of its key. Returns NULL after a failure. */
static struct gn_redis_write *stage_write(struct gn_redis_batch *b, const struct gn_api_kv_operation *op,
                                          uint64_t expires_ms)
{
    const uint8_t bucket = bucket_of(op->key);
    struct gn_redis_write *w = find_write(b, op->key, bucket);
    const size_t bytes = b->bytes + op->value.len - (w ? w->op.value.len : 0);
    const bool replaces_whole = w && w->expiry.is_whole; /* The write then stands in for a part of a transaction. */
    if (bytes > GN_REDIS_BATCH_BYTES || (!w && b->len == GN_API_KV_DIRECT_BATCH_MAX)) {
        gn_redis_batch_fail(b, GN_E_LIMIT, "one command or transaction can write at most 10000 keys and 16 MiB");
        return NULL;
    }
    if (w) {
        gn_alloc_free(NULL, w->copy);
    } else if (GN_ARRAY_RESERVE(NULL, &b->writes, &b->cap, b->len + 1U, 4, GN_API_KV_DIRECT_BATCH_MAX) == GN_OK) {
        w = &b->writes[b->len++];
        w->next = b->buckets[bucket];
        b->buckets[bucket] = (uint16_t)b->len;
    } else {
        gn_redis_batch_fail(b, GN_E_NO_MEMORY, NULL);
        return NULL;
    }
    *w = (struct gn_redis_write){
        .op = *op,
        .expiry = {.at_ms = expires_ms, .is_derived = b->is_conditional, .is_whole = replaces_whole},
        .next = w->next,
        .bucket = bucket};
    if (b->is_whole)
        join_transaction(b, w);
    b->bytes = bytes;
    return w;
}

/* Works like stage_write for a copy of `value` that is padded with zeros to `len` bytes. */
static struct gn_redis_write *stage_copy(struct gn_redis_batch *b, struct gn_slice key, struct gn_slice value,
                                         size_t len, uint64_t expires_ms)
{
    uint8_t *copy = gn_alloc_zeroed(NULL, 1, len + 1U);
    if (!copy) {
        gn_redis_batch_fail(b, GN_E_NO_MEMORY, NULL);
        return NULL;
    }
    if (value.len > 0)
        memcpy(copy, value.data, value.len);
    gn_redis_batch_count_work(b, len);
    struct gn_redis_write *w =
        stage_write(b, &(struct gn_api_kv_operation){.key = key, .value = {copy, len}}, expires_ms);
    if (w)
        w->copy = copy;
    else
        gn_alloc_free(NULL, copy);
    return w;
}

void gn_redis_batch_put(struct gn_redis_batch *b, struct gn_slice key, struct gn_slice value, uint64_t expires_ms)
{
    if (b->is_scripted)
        (void)stage_copy(b, key, value, value.len, expires_ms);
    else
        (void)stage_write(b, &(struct gn_api_kv_operation){.key = key, .value = value}, expires_ms);
}

void gn_redis_batch_put_copy(struct gn_redis_batch *b, struct gn_slice key, struct gn_slice value, uint64_t expires_ms)
{
    (void)stage_copy(b, key, value, value.len, expires_ms);
}

size_t gn_redis_batch_patch(struct gn_redis_batch *b, struct gn_slice key, const struct gn_redis_value *old,
                            size_t offset, struct gn_slice patch)
{
    const size_t len = offset + patch.len > old->bytes.len ? offset + patch.len : old->bytes.len;
    const struct gn_redis_write *w = stage_copy(b, key, old->bytes, len, old->expires_ms);
    if (w)
        memcpy(w->copy + offset, patch.data, patch.len);
    return len;
}

void gn_redis_batch_delete(struct gn_redis_batch *b, struct gn_slice key)
{
    /* No member can have an invalid key. If the batch has written such a key, that write makes the batch fail. */
    if (key.len > 0 && key.len <= b->backend->ops.replica_state(b->backend->node, b->space).key_max &&
        gn_utf8_is_text(key.data, key.len))
        (void)stage_write(b, &(struct gn_api_kv_operation){.key = key, .del = true}, 0);
}

void gn_redis_batch_renew(struct gn_redis_batch *b, struct gn_slice key, const struct gn_redis_value *old,
                          uint64_t expires_ms)
{
    struct gn_redis_write *w = find_write(b, key, bucket_of(key));
    GN_CHECK(old->exists);
    if (w) {
        w->expiry.at_ms = expires_ms;
        return;
    }
    w = stage_copy(b, key, old->bytes, old->bytes.len, expires_ms);
    if (w)
        w->expiry.is_renewal = true;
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
        expiries[i] = b->writes[i].expiry;
    }
    const struct gn_api_kv_batch_request req = {.space = *b->space,
                                                .items = items,
                                                .len = b->len,
                                                .is_direct = true,
                                                .expiries = expiries,
                                                .is_immediate = b->has_read || b->has_turn || b->is_resumed,
                                                .has_turn = b->has_turn,
                                                .forgoes_turn = b->turn_error != GN_OK,
                                                .depends_on_pending = b->awaits_disk,
                                                .deletes_absent_keys = true};
    b->backend->ops.kv_batch(b->backend->node, call, &req);
    gn_alloc_free(NULL, items);
}
