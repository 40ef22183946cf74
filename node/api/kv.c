/* node/api/kv.c - reads, writes and lists keys. A node's own keys are mutable records, and requests for a replicated
 * space are passed to node/spaces/. */
#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "node/api/api.h"
#include "node/api/first_sync.h"
#include "node/api/kv_latest.h"
#include "node/api/op.h"
#include "node/api/signed_write.h"
#include "node/host/store.h"
#include "node/spaces/reader.h"
#include "node/spaces/replica/cipher.h"
#include "node/spaces/spaces.h"
#include "overlay/msg/record.h"

static bool is_own(struct gn_node *n, const struct gn_id *space)
{
    return gn_id_is_zero(space) || gn_id_eq(space, gn_host_id(n->host));
}

bool gn_api_is_replicated(const struct gn_node *n, const struct gn_id *space)
{
    return gn_spaces_has(n->spaces, space) || gn_api_is_absent_space(space);
}

/* Builds the record salt for `key`, which is "k" followed by the key. Fails the call and returns false if the key is
 * too long. */
static bool salt_of(struct gn_api_call *call, uint8_t salt[GN_RECORD_SALT_MAX], size_t *len, struct gn_slice key)
{
    if (key.len > GN_KV_KEY_MAX) {
        gn_api_fail(call, GN_E_LIMIT, "the key is longer than 63 bytes, which is the limit outside replicated spaces");
        return false;
    }
    salt[0] = 'k';
    memcpy(salt + 1, key.data, key.len);
    *len = key.len + 1;
    return true;
}

static bool has_own_key(struct gn_node *n, struct gn_slice key)
{
    uint8_t salt[GN_RECORD_SALT_MAX];
    struct gn_record own;
    const size_t len = gn_cipher_salt(salt, key, false);
    return len > 0 && gn_signed_write_own(n, &own, gn_slice_of(salt, len)) == GN_OK &&
           !(own.flags & GN_RECORD_TOMBSTONE) && own.expiry > gn_host_wall(n->host);
}

static void on_peeked(struct gn_api_call *peek, enum gn_err err, const char *detail, const void *result)
{
    (void)detail;
    (void)result;
    *(enum gn_err *)peek->asker = err;
}

/* Fails the call and returns true if the default space lacks `key`, but an own key has that name. The user probably
 * means the own key, and must not believe that it is unpublished. */
static bool point_to_own_key(struct gn_node *n, struct gn_api_call *call, const struct gn_id *space,
                             struct gn_slice key)
{
    enum gn_err err = GN_OK;
    if (!gn_spaces_is_default(n->spaces, space) || !has_own_key(n, key))
        return false;
    const bool is_pending = gn_spaces_peek(n->spaces, &(struct gn_api_call){.finish = on_peeked, .asker = &err},
                                           &(struct gn_api_kv_get_request){.space = *space, .key = key});
    if (err != GN_E_NOT_FOUND || is_pending)
        return false;
    gn_api_fail(call, GN_E_NOT_FOUND, GN_API_KV_ONLY_OWN);
    return true;
}

/* The value is copied, because later writes could keep a busy key pending forever. */
struct own_read {
    struct gn_host_store_waiter disk;
    struct gn_api_call *call;
    struct gn_api_kv_value result;
    bool is_deleted;
    uint8_t bytes[];
};

static void report_own_key(struct gn_host_store_waiter *disk)
{
    struct own_read *r = GN_CONTAINER_OF(disk, struct own_read, disk);
    if (disk->err)
        gn_api_fail(r->call, disk->err, NULL);
    else if (r->is_deleted)
        gn_api_fail(r->call, GN_E_NOT_FOUND, "the value was deleted");
    else
        gn_api_done(r->call, &r->result);
    free(r);
}

static void read_own_key(struct gn_node *n, struct gn_api_call *call, const struct gn_record *own)
{
    struct own_read *r = malloc(sizeof *r + own->value.len);
    if (!r) {
        gn_api_fail(call, GN_E_NO_MEMORY, NULL);
        return;
    }
    *r = (struct own_read){.disk.done = report_own_key,
                           .call = call,
                           .result = {.value = gn_slice_of(r->bytes, own->value.len),
                                      .version = own->seq,
                                      .expires = own->expiry,
                                      .writer = own->owner},
                           .is_deleted = (own->flags & GN_RECORD_TOMBSTONE) != 0};
    if (own->value.len > 0)
        memcpy(r->bytes, own->value.data, own->value.len);
    if (!gn_host_store_await_own(gn_host_store_of(n->host), &r->disk, &own->target))
        report_own_key(&r->disk);
}

static void kv_get(void *node, struct gn_api_call *call, const struct gn_api_kv_get_request *req)
{
    struct gn_node *n = node;
    struct gn_space_reader *reader = NULL;
    const char *why = NULL;
    uint8_t salt[GN_RECORD_SALT_MAX];
    struct gn_record r = {.kind = GN_RECORD_MUTABLE};
    if (req->latest && gn_spaces_has(n->spaces, &req->space)) {
        if (!gn_api_delay_get(n, call, req, gn_api_kv_read_latest))
            gn_api_kv_read_latest(n, call, req);
        return;
    }
    if (gn_api_is_replicated(n, &req->space)) {
        if (!gn_api_delay_get(n, call, req, kv_get) && !point_to_own_key(n, call, &req->space, req->key))
            gn_spaces_read(n->spaces, call, req);
        return;
    }
    r.owner = is_own(n, &req->space) ? *gn_host_id(n->host) : req->space;
    enum gn_err err = req->ticket.len ? gn_space_reader_new(&reader, &why, req->ticket, &req->space, req->key) : GN_OK;
    if (err) {
        gn_api_fail(call, err, err == GN_E_INVALID ? why : NULL);
        return;
    }
    if (reader) {
        r.salt = gn_space_reader_salt(reader);
        gn_api_record_get_value(n, call, &r, reader);
        return;
    }
    if (!salt_of(call, salt, &r.salt.len, req->key))
        return;
    r.salt.data = salt;
    struct gn_record own;
    if (is_own(n, &req->space) && gn_signed_write_own(n, &own, r.salt) == GN_OK && own.expiry > gn_host_wall(n->host)) {
        read_own_key(n, call, &own);
        return;
    }
    gn_api_record_get_value(n, call, &r, NULL);
}

static void on_kv_written(struct gn_api_op *op, const struct gn_signed_write_result *result)
{
    const struct gn_signed_write_write *w = gn_signed_write_written(op);
    gn_spaces_tell_own(op->node->spaces, &(struct gn_api_kv_change){.key = gn_slice_of(w->salt + 1, w->salt_len - 1),
                                                                    .value = w->value,
                                                                    .deleted = w->tombstone,
                                                                    .version = result->seq,
                                                                    .expires = result->expires,
                                                                    .writer = *gn_host_id(op->node->host)});
    struct gn_api_kv_value value = {
        .version = result->seq, .expires = result->expires, .replicas = result->replicas, .readable_by = "network"};
    if (gn_signed_write_waited(op, w->wait, result->replicas))
        gn_api_op_done(op, &value);
}

static void write_key(struct gn_node *n, struct gn_api_call *call, const struct gn_api_kv_write_request *req,
                      bool tombstone, bool is_held)
{
    struct gn_signed_write_write write = {.tombstone = tombstone,
                                          .ttl_s = tombstone ? GN_RECORD_TTL_MAX : req->ttl_s,
                                          .cond = req->cond,
                                          .check_locally = is_held,
                                          .version = req->version,
                                          .wait = req->wait};
    if (gn_api_is_replicated(n, &req->space)) {
        (is_held ? gn_spaces_write_held : gn_spaces_write_key)(n->spaces, call, req, tombstone);
        return;
    }
    if (!is_own(n, &req->space)) {
        gn_api_fail(call, GN_E_REFUSED,
                    "this node has no permission to write to that space. Join the space with a ticket from its owner");
        return;
    }
    if (!salt_of(call, write.salt, &write.salt_len, req->key))
        return;
    if (!tombstone)
        write.value = req->value;
    gn_signed_write_write(n, call, &write, on_kv_written);
}

static void put_key_now(void *node, struct gn_api_call *call, const struct gn_api_kv_write_request *req)
{
    write_key(node, call, req, false, false);
}

static void delete_key_now(void *node, struct gn_api_call *call, const struct gn_api_kv_write_request *req)
{
    if (req->cond != GN_API_KV_ALWAYS || !point_to_own_key(node, call, &req->space, req->key))
        write_key(node, call, req, true, false);
}

static void kv_put(void *node, struct gn_api_call *call, const struct gn_api_kv_write_request *req)
{
    if (!gn_api_delay_write(node, call, req, false, put_key_now))
        put_key_now(node, call, req);
}

static void kv_del(void *node, struct gn_api_call *call, const struct gn_api_kv_write_request *req)
{
    if (!gn_api_delay_write(node, call, req, true, delete_key_now))
        delete_key_now(node, call, req);
}

void gn_api_kv_write(struct gn_node *n, struct gn_api_call *call, const struct gn_api_kv_write_request *req,
                     bool tombstone)
{
    (tombstone ? kv_del : kv_put)(n, call, req);
}

void gn_api_kv_write_held(struct gn_node *n, struct gn_api_call *call, const struct gn_api_kv_write_request *req,
                          bool tombstone)
{
    write_key(n, call, req, tombstone, true);
}

/* ---- Listing ---- */

struct listed {
    uint8_t key[GN_KV_KEY_MAX];
    size_t key_len;
    uint64_t version, size;
    gn_wall_s expires;
};

struct listing {
    struct gn_node *node;
    struct gn_host_store_waiter disk;
    struct gn_api_call *call;
    const struct gn_api_kv_list_request *req; /* This pointer is valid only during the scan. */
    struct listed *items;
    size_t len, cap, page_len;
    bool no_memory;
};

static int compare_keys(const uint8_t *a, size_t a_len, const uint8_t *b, size_t b_len)
{
    size_t n = a_len < b_len ? a_len : b_len;
    int c = n ? memcmp(a, b, n) : 0;
    return c ? c : (a_len > b_len) - (a_len < b_len);
}

static int compare_listed(const void *a, const void *b)
{
    const struct listed *x = a, *y = b;
    return compare_keys(x->key, x->key_len, y->key, y->key_len);
}

static bool list_one(void *data, const struct gn_store_record *stored)
{
    struct listing *l = data;
    struct gn_record r;
    if (stored->key.kind != GN_STORE_MUTABLE || !(stored->flags & GN_STORE_OWNED) ||
        gn_record_decode(&r, stored->data, &l->node->crypto) || (r.flags & GN_RECORD_TOMBSTONE) || r.salt.len < 2 ||
        r.salt.data[0] != 'k' || !gn_id_eq(&r.owner, gn_host_id(l->node->host)) ||
        r.expiry <= gn_host_wall(l->node->host))
        return true;
    struct gn_slice key = gn_slice_of(r.salt.data + 1, r.salt.len - 1);
    if (key.len < l->req->prefix.len ||
        (l->req->prefix.len && memcmp(key.data, l->req->prefix.data, l->req->prefix.len) != 0))
        return true;
    if (l->req->after.len && compare_keys(key.data, key.len, l->req->after.data, l->req->after.len) <= 0)
        return true;
    if (GN_ARRAY_RESERVE(NULL, &l->items, &l->cap, l->len + 1U, 64, SIZE_MAX))
        return l->no_memory = true, false;
    struct listed *item = &l->items[l->len++];
    memcpy(item->key, key.data, key.len);
    item->key_len = key.len;
    item->version = r.seq;
    item->size = r.value.len;
    item->expires = r.expiry;
    return true;
}

static void list_replica(void *node, struct gn_api_call *call, const struct gn_api_kv_list_request *req)
{
    gn_spaces_list_keys(((struct gn_node *)node)->spaces, call, req);
}

static void report_listing(struct gn_host_store_waiter *disk)
{
    struct listing *l = GN_CONTAINER_OF(disk, struct listing, disk);
    const size_t len = l->page_len;
    struct gn_api_kv_entry *entries = l->no_memory ? NULL : calloc(len ? len : 1, sizeof *entries);
    struct gn_id *writers = calloc(len ? len : 1, sizeof *writers);
    if (l->node->closing) { /* The callers add the state of the spaces, which may be closed by now. */
        gn_api_fail(l->call, GN_E_CLOSED, NULL);
    } else if (disk->err || !entries || !writers) {
        gn_api_fail(l->call, entries && writers ? disk->err : GN_E_NO_MEMORY, gn_store_error_text(l->node->store));
    } else {
        if (l->len > 0)
            qsort(l->items, l->len, sizeof *l->items, compare_listed);
        for (size_t i = 0; i < len; i++)
            entries[i] = (struct gn_api_kv_entry){.key = gn_slice_of(l->items[i].key, l->items[i].key_len),
                                                  .version = l->items[i].version,
                                                  .size = l->items[i].size,
                                                  .expires = l->items[i].expires};
        for (size_t i = 0; i < len; i++)
            writers[i] = *gn_host_id(l->node->host);
        gn_api_done(l->call, &(struct gn_api_kv_entries){
                                 .items = entries, .len = len, .more = len < l->len, .writers = writers});
    }
    free(writers);
    free(entries);
    free(l->items);
    free(l);
}

static void list_own(struct gn_node *n, struct gn_api_call *call, const struct gn_api_kv_list_request *req)
{
    struct gn_store_scan scan;
    struct listing *l = malloc(sizeof *l);
    if (!l) {
        gn_api_fail(call, GN_E_NO_MEMORY, NULL);
        return;
    }
    *l = (struct listing){.node = n, .disk.done = report_listing, .call = call, .req = req};
    gn_store_scan_start(&scan);
    while (!l->disk.err && !scan.done && !l->no_memory)
        l->disk.err = gn_store_scan(n->store, &scan, 256, list_one, l);
    l->page_len = l->len < req->limit ? l->len : req->limit;
    if (l->disk.err || !gn_host_store_await_own(gn_host_store_of(n->host), &l->disk, NULL))
        report_listing(&l->disk);
}

void gn_api_kv_list_keys(void *node, struct gn_api_call *call, const struct gn_api_kv_list_request *req)
{
    struct gn_node *n = node;
    if (gn_api_is_replicated(n, &req->space)) {
        if (!gn_api_delay_list(n, call, req, list_replica))
            list_replica(n, call, req);
    } else if (is_own(n, &req->space) && req->lists_changes) {
        gn_api_fail(call, GN_E_UNSUPPORTED,
                    "this node's own keys have no cursors. Only a replicated space can list its changes");
    } else if (is_own(n, &req->space)) {
        list_own(n, call, req);
    } else {
        gn_api_fail(call, GN_E_UNSUPPORTED,
                    "only this node's own keys and the spaces that it has joined can be listed");
    }
}

static void list_if_complete(void *node, struct gn_api_call *call, const struct gn_api_kv_list_request *req)
{
    if (gn_api_awaits_first_sync(node, &req->space))
        gn_api_fail_incomplete(call);
    else
        gn_api_kv_list_keys(node, call, req);
}

void gn_api_kv_list_complete(struct gn_node *n, struct gn_api_call *call, const struct gn_api_kv_list_request *req)
{
    if (!gn_api_delay_list(n, call, req, list_if_complete))
        gn_api_kv_list_keys(n, call, req);
}

const struct gn_api_ops gn_api_kv_ops = {
    .kv_get = kv_get,
    .kv_put = kv_put,
    .kv_del = kv_del,
    .kv_list = gn_api_kv_list_keys,
};
