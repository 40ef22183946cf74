/* node/peer/kv.c - library functions that read, write, renew, list and watch keys through the embedded node. */
#include <stdlib.h>
#include <string.h>

#include "base/utf8.h"
#include "node/api/api.h"
#include "node/peer/entry.h"
#include "node/peer/spaces.h"
#include "node/spaces/spaces.h"
#include "rpc/api/kv_prefix.h"
#include "rpc/api/kv_watch.h"

#define LIST_MAX 1000U

extern const struct gn_api_ops gn_api_kv_ops, gn_api_kv_batch_ops, gn_api_kv_prefix_ops, gn_api_hold_ops,
    gn_api_watch_ops;

static_assert((int)GN_PEER_ALWAYS == GN_API_KV_ALWAYS && (int)GN_PEER_IF_VERSION == GN_API_KV_IF_VERSION &&
                  (int)GN_PEER_IF_EXISTS == GN_API_KV_IF_EXISTS && (int)GN_PEER_IF_ABSENT == GN_API_KV_IF_ABSENT,
              "the public conditions must have the values of the node's conditions");

/* Fails the operation and returns false if `key` is invalid. Some spaces have a lower limit on key length, which the
 * node checks later. */
static bool check_key(struct gn_peer_op *op, struct gn_slice key)
{
    if (key.len > GN_API_KV_KEY_MAX)
        gn_api_fail(&op->call, GN_E_LIMIT, "the key is too long: expected at most 255 bytes");
    else if (key.len == 0 || !gn_utf8_is_text(key.data, key.len))
        gn_api_fail(&op->call, GN_E_INVALID, "invalid key: expected UTF-8 text that is not empty");
    else
        return true;
    return false;
}

/* ---- Reading ---- */

static void begin_get(struct gn_peer_op *op)
{
    struct gn_api_kv_get_request request = {.key = gn_slice_str(op->args.subject)};
    if (check_key(op, request.key) && gn_peer_resolve_key_space(op, &request.space, false))
        gn_api_kv_ops.kv_get(op->peer->node, &op->call, &request);
}

static void *copy_value(struct gn_peer_op *op, const void *result)
{
    const struct gn_api_kv_value *v = result;
    const struct gn_peer_entry fields = {.version = v->version, .expires = v->expires};
    return gn_peer_entry_new(&fields, gn_slice_str(op->args.subject), &v->value);
}

static const struct gn_peer_op_type get_op = {
    .failure = "cannot get", .begin = begin_get, .copy_result = copy_value, .result_kind = GN_PEER_RESULT_ENTRY};

enum gn_err gn_peer_kv_get(struct gn_peer *peer, char why[GN_PEER_WHY_MAX], struct gn_peer_entry **entry,
                           const char *space, const char *key)
{
    const struct gn_peer_args args = {.subject = key, .space = space};
    void *result = NULL;
    const enum gn_err err = gn_peer_op_run(peer, why, &result, &get_op, &args);
    *entry = result;
    return err;
}

enum gn_err gn_peer_start_kv_get(struct gn_peer *peer, char why[GN_PEER_WHY_MAX], struct gn_peer_op **op,
                                 const char *space, const char *key)
{
    return gn_peer_op_start(peer, why, op, &get_op, &(struct gn_peer_args){.subject = key, .space = space});
}

/* ---- Writing ---- */

static bool check_write(struct gn_peer_op *op, const struct gn_peer_write *w)
{
    if ((unsigned)w->condition <= GN_PEER_IF_ABSENT)
        return check_key(op, gn_slice_str(w->key));
    gn_api_fail(&op->call, GN_E_INVALID, "unknown condition: expected a value of enum gn_peer_condition");
    return false;
}

/* Builds the node's write request from op->args.writes[0]. Fails the operation and returns false if the write is
 * invalid. */
static bool read_write(struct gn_peer_op *op, struct gn_api_kv_write_request *out)
{
    const struct gn_peer_write *w = op->args.writes;
    *out = (struct gn_api_kv_write_request){.key = gn_slice_str(w->key),
                                            .value = gn_slice_of(w->value, w->len),
                                            .ttl_s = w->ttl_s,
                                            .cond = (enum gn_api_kv_if)w->condition,
                                            .version = w->version,
                                            .wait = op->args.number};
    return check_write(op, w) && gn_peer_resolve_key_space(op, &out->space, !w->deleted);
}

static void begin_write(struct gn_peer_op *op)
{
    struct gn_api_kv_write_request request;
    if (read_write(op, &request))
        gn_api_kv_write(op->peer->node, &op->call, &request, op->args.writes->deleted);
}

static void *copy_version(struct gn_peer_op *op, const void *result)
{
    const struct gn_api_kv_value *v = result;
    const struct gn_peer_entry fields = {.version = v->version, .expires = v->expires};
    return gn_peer_entry_new(&fields, gn_slice_str(op->args.subject), NULL);
}

static const struct gn_peer_op_type write_op = {
    .failure = "cannot write", .begin = begin_write, .copy_result = copy_version, .result_kind = GN_PEER_RESULT_ENTRY};

static struct gn_peer_args write_args(const char *space, const struct gn_peer_write *write, unsigned replicas)
{
    return (struct gn_peer_args){
        .subject = write->key, .space = space, .number = replicas, .writes = write, .writes_len = 1};
}

enum gn_err gn_peer_kv_write(struct gn_peer *peer, char why[GN_PEER_WHY_MAX], uint64_t *version, const char *space,
                             const struct gn_peer_write *write, unsigned replicas)
{
    const struct gn_peer_args args = write_args(space, write, replicas);
    void *result = NULL;
    const enum gn_err err = gn_peer_op_run(peer, why, &result, &write_op, &args);
    if (version)
        *version = result ? ((const struct gn_peer_entry *)result)->version : 0;
    free(result);
    return err;
}

enum gn_err gn_peer_start_kv_write(struct gn_peer *peer, char why[GN_PEER_WHY_MAX], struct gn_peer_op **op,
                                   const char *space, const struct gn_peer_write *write, unsigned replicas)
{
    const struct gn_peer_args args = write_args(space, write, replicas);
    return gn_peer_op_start(peer, why, op, &write_op, &args);
}

enum gn_err gn_peer_kv_put(struct gn_peer *peer, char why[GN_PEER_WHY_MAX], const char *space, const char *key,
                           const void *value, size_t len)
{
    return gn_peer_kv_write(peer, why, NULL, space, &(struct gn_peer_write){.key = key, .value = value, .len = len}, 0);
}

enum gn_err gn_peer_kv_delete(struct gn_peer *peer, char why[GN_PEER_WHY_MAX], const char *space, const char *key)
{
    return gn_peer_kv_write(peer, why, NULL, space, &(struct gn_peer_write){.key = key, .deleted = true}, 0);
}

static void begin_delete_prefix(struct gn_peer_op *op)
{
    struct gn_api_kv_prefix request = {.prefix = gn_slice_str(op->args.subject), .wait = op->args.number};
    if (gn_peer_resolve_key_space(op, &request.space, false))
        gn_api_kv_prefix_ops.kv_del_prefix(op->peer->node, &op->call, &request);
}

static void *copy_count(struct gn_peer_op *op, const void *result)
{
    struct gn_api_kv_deleted *copy = malloc(sizeof *copy);
    (void)op;
    return copy ? memcpy(copy, result, sizeof *copy) : NULL;
}

enum gn_err gn_peer_kv_delete_prefix(struct gn_peer *peer, char why[GN_PEER_WHY_MAX], uint64_t *deleted,
                                     const char *space, const char *prefix, unsigned replicas)
{
    static const struct gn_peer_op_type type = {
        .failure = "cannot delete the keys that start with", .begin = begin_delete_prefix, .copy_result = copy_count};
    const struct gn_peer_args args = {.subject = prefix, .space = space, .number = replicas};
    void *result = NULL;
    const enum gn_err err = gn_peer_op_run(peer, why, &result, &type, &args);
    if (deleted)
        *deleted = result ? ((const struct gn_api_kv_deleted *)result)->deleted : 0;
    free(result);
    return err;
}

/* ---- Keys that are renewed while the program runs ---- */

static void begin_hold(struct gn_peer_op *op)
{
    struct gn_api_kv_write_request request;
    if (op->args.writes->deleted)
        gn_api_fail(&op->call, GN_E_INVALID, "gn_peer_kv_hold cannot delete a key, so write->deleted must be false");
    else if (read_write(op, &request))
        gn_api_hold_ops.kv_hold(op->peer->node, &op->call, &request);
}

static void on_key_held(struct gn_peer_op *op, const void *part)
{
    (void)part;
    gn_peer_op_establish(op);
}

enum gn_err gn_peer_kv_hold(struct gn_peer *peer, char why[GN_PEER_WHY_MAX], struct gn_peer_op **hold,
                            const char *space, const struct gn_peer_write *write)
{
    static const struct gn_peer_op_type type = {.failure = "cannot hold", .begin = begin_hold, .part = on_key_held};
    const struct gn_peer_args args = write_args(space, write, 0);
    return gn_peer_op_open(peer, why, hold, &type, &args);
}

/* ---- Batches ---- */

static void begin_batch(struct gn_peer_op *op)
{
    struct gn_api_kv_batch_request request = {.len = op->args.writes_len, .wait = op->args.number, .is_whole = true};
    if (request.len > GN_API_KV_BATCH_MAX) {
        gn_api_fail(&op->call, GN_E_LIMIT, "too many writes: the limit is 4096");
        return;
    }
    for (size_t i = 0; i < request.len; i++)
        if (!check_write(op, &op->args.writes[i]))
            return;
    if (!gn_peer_resolve_key_space(op, &request.space, true))
        return;
    struct gn_api_kv_operation *items = calloc(request.len + 1U, sizeof *items);
    if (!items) {
        gn_api_fail(&op->call, GN_E_NO_MEMORY, NULL);
        return;
    }
    for (size_t i = 0; i < request.len; i++) {
        const struct gn_peer_write *w = &op->args.writes[i];
        items[i] = (struct gn_api_kv_operation){.key = gn_slice_str(w->key),
                                                .value = gn_slice_of(w->value, w->len),
                                                .del = w->deleted,
                                                .cond = (enum gn_api_kv_if)w->condition,
                                                .version = w->version,
                                                .ttl_s = w->ttl_s};
    }
    request.items = items;
    gn_api_kv_batch_ops.kv_batch(op->peer->node, &op->call, &request);
    free(items);
}

enum gn_err gn_peer_kv_batch(struct gn_peer *peer, char why[GN_PEER_WHY_MAX], const char *space,
                             const struct gn_peer_write *writes, size_t len, unsigned replicas)
{
    static const struct gn_peer_op_type type = {.failure = "cannot write the batch", .begin = begin_batch};
    const struct gn_peer_args args = {.space = space, .number = replicas, .writes = writes, .writes_len = len};
    return gn_peer_op_run(peer, why, NULL, &type, &args);
}

/* ---- Listing ---- */

static void begin_list(struct gn_peer_op *op)
{
    struct gn_api_kv_list_request request = {
        .prefix = gn_slice_str(op->args.subject), .after = gn_slice_str(op->args.text), .limit = LIST_MAX};
    if (request.prefix.len > GN_API_KV_KEY_MAX || request.after.len > GN_API_KV_KEY_MAX) {
        gn_api_fail(&op->call, GN_E_LIMIT, "the prefix or the starting key is longer than any key");
        return;
    }
    if (!gn_peer_resolve_key_space(op, &request.space, false))
        return;
    *(struct gn_id *)op->state = request.space;
    gn_api_kv_list_complete(op->peer->node, &op->call, &request);
}

/* Copies a key listing into a single allocation, which holds a NULL-terminated array of pointers, then the entries,
 * then the key strings. */
static void *copy_listing(struct gn_peer_op *op, const void *result)
{
    const struct gn_api_kv_entries *from = result;
    const uint64_t cursor = gn_spaces_state(op->peer->node->spaces, op->state).cursor;
    size_t size = sizeof(void *);
    for (size_t i = 0; i < from->len; i++)
        size += sizeof(void *) + sizeof(struct gn_peer_entry) + from->items[i].key.len + 1U;
    struct gn_peer_entry **list = calloc(1, size);
    if (!list)
        return NULL;
    struct gn_peer_entry *entries = (struct gn_peer_entry *)(list + from->len + 1U);
    char *keys = (char *)(entries + from->len);
    for (size_t i = 0; i < from->len; i++) {
        const struct gn_api_kv_entry *e = &from->items[i];
        entries[i] = (struct gn_peer_entry){.key = gn_peer_append_text(&keys, e->key),
                                            .len = (size_t)e->size,
                                            .version = e->version,
                                            .expires = e->expires,
                                            .cursor = cursor};
        list[i] = &entries[i];
    }
    return list;
}

enum gn_err gn_peer_kv_list(struct gn_peer *peer, char why[GN_PEER_WHY_MAX], struct gn_peer_entry ***entries,
                            const char *space, const char *prefix, const char *after)
{
    static const struct gn_peer_op_type type = {.failure = "cannot list the keys",
                                                .begin = begin_list,
                                                .copy_result = copy_listing,
                                                .state_size = sizeof(struct gn_id)};
    const struct gn_peer_args args = {.subject = prefix, .space = space, .text = after};
    void *result = NULL;
    const enum gn_err err = gn_peer_op_run(peer, why, &result, &type, &args);
    *entries = result;
    return err;
}

/* ---- Watching ---- */

static void start_watch(struct gn_peer_op *op, struct gn_api_kv_watch_request request)
{
    request.prefix = gn_slice_str(op->args.subject);
    request.resume = op->args.number != GN_PEER_WATCH_NEW;
    request.after = op->args.number;
    if (gn_peer_resolve_key_space(op, &request.space, false))
        gn_api_watch_ops.kv_watch(op->peer->node, &op->call, &request);
    gn_peer_op_establish(op);
}

static void begin_watch(struct gn_peer_op *op)
{
    start_watch(op, (struct gn_api_kv_watch_request){0});
}

static void begin_follow(struct gn_peer_op *op)
{
    start_watch(op, (struct gn_api_kv_watch_request){.marks = true});
}

static void begin_watch_values(struct gn_peer_op *op)
{
    start_watch(op, (struct gn_api_kv_watch_request){.omits_renewals = true});
}

static void queue_change(struct gn_peer_op *op, const void *part)
{
    const struct gn_api_kv_change *c = part;
    uint64_t *missed = op->state;
    const struct gn_slice value = c->deleted || c->key.len == 0 ? gn_slice_str("") : c->value;
    const struct gn_peer_entry fields = {
        .version = c->version, .expires = c->expires, .deleted = c->deleted, .cursor = c->cursor, .missed = *missed};
    if (op->err)
        return;
    struct gn_peer_entry *change = gn_peer_entry_new(&fields, c->key.len ? c->key : gn_slice_str(""), &value);
    if (change)
        ((struct gn_peer_flagged_entry *)change)->conflict = ((const struct gn_api_kv_event *)part)->conflict;
    const enum gn_err err = gn_peer_op_push_change(op, change);
    if (err == GN_E_NO_MEMORY) {
        gn_peer_op_set_error(op, err, NULL);
        gn_peer_op_stop_soon(op);
    }
    /* Count a change that did not fit into the queue as missed, unless the node will send it again. A watch on a
     * replicated space has an `on_room` callback and resends such changes. A watch on the node's own keys cannot
     * resend them. */
    *missed = err && !op->call.on_room ? *missed + 1U : 0;
}

enum gn_err gn_peer_kv_watch(struct gn_peer *peer, char why[GN_PEER_WHY_MAX], struct gn_peer_op **watch,
                             const char *space, const char *prefix, uint64_t after)
{
    static const struct gn_peer_op_type type = {
        .failure = "cannot watch the keys", .begin = begin_watch, .part = queue_change, .state_size = sizeof(uint64_t)};
    const struct gn_peer_args args = {.subject = prefix, .space = space, .number = after};
    return gn_peer_op_open(peer, why, watch, &type, &args);
}

enum gn_err gn_peer_kv_follow(struct gn_peer *peer, char why[GN_PEER_WHY_MAX], struct gn_peer_op **watch,
                              const char *space, const char *prefix, uint64_t after)
{
    static const struct gn_peer_op_type type = {.failure = "cannot watch the keys",
                                                .begin = begin_follow,
                                                .part = queue_change,
                                                .state_size = sizeof(uint64_t)};
    const struct gn_peer_args args = {.subject = prefix, .space = space, .number = after};
    return gn_peer_op_open(peer, why, watch, &type, &args);
}

enum gn_err gn_peer_kv_watch_values(struct gn_peer *peer, char why[GN_PEER_WHY_MAX], struct gn_peer_op **watch,
                                    const char *space, const char *prefix, uint64_t after)
{
    static const struct gn_peer_op_type type = {.failure = "cannot watch the keys",
                                                .begin = begin_watch_values,
                                                .part = queue_change,
                                                .state_size = sizeof(uint64_t)};
    const struct gn_peer_args args = {.subject = prefix, .space = space, .number = after};
    return gn_peer_op_open(peer, why, watch, &type, &args);
}
