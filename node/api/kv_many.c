/* node/api/kv_many.c - reads several keys of a replica at one moment, and reports them when they are on disk. */
#include "rpc/api/kv_many.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/os_clock.h"
#include "base/utf8.h"
#include "node/api/api.h"
#include "node/api/first_sync.h"

struct reading {
    struct gn_node *node;
    struct gn_api_call *call;
    struct gn_api_call wait; /* The wait for the first sync, or for the disk. */
    struct gn_id space;
    struct gn_slice *keys; /* The copies of the request's keys, which follow `items` in memory. */
    size_t keys_len;
    struct gn_buffer values; /* The values of `items`, in order. */
    struct gn_api_kv_many result;
    enum gn_err err;
    char detail[GN_API_DETAIL_MAX];
    struct gn_api_kv_pair items[];
};

static void finish_reading(struct reading *r, enum gn_err err, const char *detail)
{
    const uint8_t *value = r->values.len > 0 ? gn_buffer_slice(&r->values).data : (const uint8_t *)"";
    for (size_t i = 0; i < r->result.len; value += r->items[i++].value.len)
        r->items[i].value.data = value;
    r->call->cancel = NULL;
    if (err)
        gn_api_fail(r->call, err, detail);
    else
        gn_api_done(r->call, &r->result);
    gn_buffer_fini(&r->values, NULL);
    free(r);
}

static void on_key_peeked(struct gn_api_call *peek, enum gn_err err, const char *detail, const void *result)
{
    struct reading *r = peek->asker;
    const struct gn_api_kv_value *v = result;
    if (!err && !gn_buffer_append(&r->values, NULL, v->value.data, v->value.len))
        err = GN_E_NO_MEMORY;
    if (!err)
        r->items[r->result.len++] = (struct gn_api_kv_pair){
            .key = r->keys[r->result.read], .value.len = v->value.len, .version = v->version, .expires = v->expires};
    if (!err || err == GN_E_NOT_FOUND)
        return;
    r->err = err;
    (void)snprintf(r->detail, sizeof r->detail, "%s", detail ? detail : gn_err_text(err));
}

/* Fills the result. Returns true if a part of it is not on disk yet. */
static bool peek_keys(struct reading *r)
{
    const gn_wall_s now = gn_os_clock_wall();
    bool is_pending = false;
    r->result = (struct gn_api_kv_many){.items = r->items};
    gn_buffer_clear(&r->values, NULL);
    for (; r->result.read < r->keys_len && r->values.len < GN_API_KV_MANY_BYTES && !r->err; r->result.read++)
        is_pending |= gn_spaces_peek(
            r->node->spaces, &(struct gn_api_call){.finish = on_key_peeked, .asker = r},
            &(struct gn_api_kv_get_request){.space = r->space, .key = r->keys[r->result.read], .at = now});
    return is_pending;
}

static void read_keys(struct reading *r);

static void on_keys_durable(struct gn_api_call *wait, enum gn_err err, const char *detail, const void *result)
{
    (void)result;
    /* A failed commit has undone the writes, and must not keep a user from reading the earlier values. */
    if (err && err != GN_E_NO_MEMORY)
        read_keys(wait->asker);
    else
        finish_reading(wait->asker, err, detail);
}

static void resume_reading(void *node, struct gn_api_call *wait, const struct gn_api_kv_get_request *key)
{
    struct reading *r = wait->asker;
    (void)node;
    (void)key;
    r->call->cancel = NULL;
    read_keys(r);
}

static void on_first_sync_failed(struct gn_api_call *wait, enum gn_err err, const char *detail, const void *result)
{
    (void)result;
    GN_CHECK(err != GN_OK);
    finish_reading(wait->asker, err, detail);
}

static void on_reading_cancel(struct gn_api_call *call)
{
    struct reading *r = call->work;
    r->wait.gone = true;
    r->wait.cancel(&r->wait);
}

/* Returns true if the reading has been delayed, because a missing key proves nothing before the first sync. */
static bool await_first_sync(struct reading *r)
{
    if (r->result.len == r->result.read || !gn_api_awaits_first_sync(r->node, &r->space))
        return false;
    size_t missing = 0;
    while (missing < r->result.len && gn_slice_eq(r->items[missing].key, r->keys[missing]))
        missing++;
    r->wait = (struct gn_api_call){.finish = on_first_sync_failed, .asker = r};
    r->call->work = r;
    r->call->cancel = on_reading_cancel;
    r->result.len = 0;
    gn_buffer_fini(&r->values, NULL);
    const struct gn_api_kv_get_request key = {.space = r->space, .key = r->keys[missing]};
    if (!gn_api_delay_get(r->node, &r->wait, &key, resume_reading))
        resume_reading(r->node, &r->wait, &key);
    return true;
}

static void read_keys(struct reading *r)
{
    const bool is_pending = peek_keys(r);
    if (!r->err && await_first_sync(r))
        return;
    r->wait = (struct gn_api_call){.finish = on_keys_durable, .asker = r};
    if (is_pending && !r->err)
        gn_spaces_await_disk(r->node->spaces, &r->wait);
    else
        finish_reading(r, r->err, r->detail);
}

/* Fails the call and returns false if the request is invalid. */
static bool check_reading(const struct gn_node *n, struct gn_api_call *call, const struct gn_api_kv_many_request *req)
{
    char why[GN_API_DETAIL_MAX];
    GN_CHECK(req->len <= GN_API_KV_MANY_MAX);
    for (size_t i = 0; i < req->len; i++) {
        const struct gn_slice key = req->keys[i];
        if (key.len > 0 && key.len <= GN_API_KV_KEY_MAX && gn_utf8_is_text(key.data, key.len))
            continue;
        (void)snprintf(why, sizeof why, "invalid keys[%zu]: expected 1 to 255 bytes of UTF-8 text without NUL", i);
        gn_api_fail(call, GN_E_INVALID, why);
        return false;
    }
    if (gn_api_is_replicated(n, &req->space))
        return true;
    gn_api_fail(call, GN_E_INVALID,
                "several keys can be read at once only in a space that this node has joined. Read other keys one at a "
                "time");
    return false;
}

static void kv_get_many(void *node, struct gn_api_call *call, const struct gn_api_kv_many_request *req)
{
    size_t size = sizeof(struct reading) + req->len * (sizeof(struct gn_api_kv_pair) + sizeof(struct gn_slice));
    if (!check_reading(node, call, req))
        return;
    for (size_t i = 0; i < req->len; i++)
        size += req->keys[i].len;
    struct reading *r = malloc(size);
    if (!r) {
        gn_api_fail(call, GN_E_NO_MEMORY, NULL);
        return;
    }
    *r = (struct reading){.node = node, .call = call, .space = req->space, .keys_len = req->len};
    r->keys = (void *)(r->items + req->len);
    uint8_t *text = (uint8_t *)(r->keys + req->len);
    for (size_t i = 0; i < req->len; text += req->keys[i++].len)
        r->keys[i] = gn_slice_of(memcpy(text, req->keys[i].data, req->keys[i].len), req->keys[i].len);
    read_keys(r);
}

const struct gn_api_ops gn_api_kv_many_ops = {.kv_get_many = kv_get_many};
