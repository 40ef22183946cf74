/* node/api/records.c - stores and looks up DHT records. */
#include <stdlib.h>
#include <string.h>

#include "node/api/api.h"
#include "node/api/op.h"
#include "node/api/signed_write.h"
#include "node/observe/health.h"
#include "node/spaces/reader.h"
#include "overlay/msg/record.h"

/* ---- Storing ---- */

struct put_state {
    struct gn_api_stored stored;
    uint64_t wait;
};

static void on_stored(struct gn_api_op *op, const struct gn_op_event *ev)
{
    struct put_state *p = op->extra;
    if (ev->type != GN_OPEV_DONE)
        return;
    if (ev->err) {
        gn_signed_write_fail(op, ev->err, true);
        return;
    }
    p->stored.replicas = ev->stored;
    if (gn_signed_write_waited(op, p->wait, ev->stored))
        gn_api_op_done(op, &p->stored);
}

static void put_immutable(struct gn_node *n, struct gn_api_call *call, const struct gn_api_record_put_request *req)
{
    uint64_t ttl_s = req->ttl_s;
    struct gn_api_op *op = gn_api_op_new(n, call);
    if (!op)
        return;
    if (req->value.len > GN_RECORD_VALUE_MAX) {
        gn_api_op_fail(op, GN_E_LIMIT, "the value is larger than the limit of 65536 bytes. Share it as a file instead");
        return;
    }
    if (gn_signed_write_ttl(n, &ttl_s)) {
        gn_api_op_fail(op, GN_E_LIMIT, "the time to live is longer than the limit of 48 hours");
        return;
    }
    struct gn_record r = {.kind = GN_RECORD_IMMUTABLE, .expiry = gn_host_wall(n->host) + ttl_s, .value = req->value};
    uint8_t *bytes = malloc(GN_RECORD_BYTES_MAX);
    struct put_state *p = calloc(1, sizeof *p);
    size_t len = 0;
    op->extra = p;
    enum gn_err err = bytes && p ? gn_record_sign(&r, bytes, &len, GN_RECORD_BYTES_MAX, &n->crypto) : GN_E_NO_MEMORY;
    if (err) {
        free(bytes);
        gn_api_op_fail(op, err, NULL);
        return;
    }
    gn_record_set_target(&r, &n->crypto);
    p->stored = (struct gn_api_stored){.key = r.target, .expires = r.expiry};
    p->wait = req->wait;
    struct gn_command command = {
        .type = GN_CMD_PUT, .flags = GN_CMDF_KEEP, .target = r.target, .record = gn_slice_of(bytes, len)};
    if (gn_signed_write_wait(op, &command, req->wait))
        gn_api_op_run(op, &command, on_stored);
    free(bytes);
}

static void on_mutable_stored(struct gn_api_op *op, const struct gn_signed_write_result *result)
{
    struct gn_api_stored stored = {
        .key = result->target, .seq = result->seq, .expires = result->expires, .replicas = result->replicas};
    if (gn_signed_write_waited(op, gn_signed_write_written(op)->wait, result->replicas))
        gn_api_op_done(op, &stored);
}

void gn_api_put_record(void *node, struct gn_api_call *call, const struct gn_api_record_put_request *req)
{
    if (!req->is_mutable) {
        put_immutable(node, call, req);
        return;
    }
    if (req->salt.len > GN_RECORD_SALT_MAX) {
        gn_api_fail(call, GN_E_LIMIT, "the salt is longer than the limit of 64 bytes");
        return;
    }
    struct gn_signed_write_write write = {.salt_len = req->salt.len,
                                          .value = req->value,
                                          .ttl_s = req->ttl_s,
                                          .cond = req->has_seq ? GN_API_KV_IF_VERSION : GN_API_KV_ALWAYS,
                                          .version = req->seq,
                                          .wait = req->wait};
    if (req->salt.len > 0)
        memcpy(write.salt, req->salt.data, req->salt.len);
    gn_signed_write_write(node, call, &write, on_mutable_stored);
}

/* ---- Looking up ---- */

/* The state of a record lookup. `best` is the best record so far, and points into `bytes`. */
struct get_state {
    struct gn_space_reader *reader; /* Decrypts the value. NULL if the value is not encrypted. */
    struct gn_record best;
    uint8_t *bytes;
    bool kv;            /* The result is a struct gn_api_kv_value instead of a record. */
    bool tried_mutable; /* True if no immutable record was found, so that the lookup is now trying a mutable record. */
    enum gn_err peer_error; /* The error that a peer reported because it could not read its record store. */
};

static void free_get_state(struct gn_api_op *op)
{
    const struct get_state *g = op->extra;
    free(g->bytes);
    gn_space_reader_free(g->reader);
}

static void keep_best_record(struct gn_api_op *op, struct gn_slice bytes)
{
    struct get_state *g = op->extra;
    struct gn_record r;
    uint8_t *copy = malloc(bytes.len ? bytes.len : 1);
    if (!copy)
        return;
    memcpy(copy, bytes.data, bytes.len);
    if (gn_record_decode(&r, gn_slice_of(copy, bytes.len), &op->node->crypto) == GN_OK) {
        free(g->bytes);
        g->bytes = copy;
        g->best = r;
    } else {
        free(copy);
    }
}

static void finish_get(struct gn_api_op *op)
{
    struct get_state *g = op->extra;
    struct gn_space_reader *reader = g->reader;
    uint8_t *bytes = g->bytes;
    struct gn_api_record record = {.value = g->best.value,
                                   .is_mutable = g->best.kind == GN_RECORD_MUTABLE,
                                   .owner = g->best.owner,
                                   .salt = g->best.salt,
                                   .seq = g->best.seq,
                                   .expires = g->best.expiry};
    struct gn_api_kv_value value = {.value = g->best.value, .version = g->best.seq, .expires = g->best.expiry};
    if (reader && gn_space_reader_open(reader, &value.value, value.value)) {
        gn_api_op_fail(op, GN_E_AUTH, "the key in the ticket cannot decrypt the value");
        return;
    }
    g->bytes = NULL;
    g->reader = NULL;
    if (g->kv)
        gn_api_op_done(op, &value);
    else
        gn_api_op_done(op, &record);
    free(bytes);
    gn_space_reader_free(reader);
}

static void on_get_event(struct gn_api_op *op, const struct gn_op_event *ev);

static void begin_record_get(struct gn_api_op *op, enum gn_record_kind kind)
{
    struct gn_command command = {.type = GN_CMD_GET, .kind = (uint8_t)kind, .target = op->target};
    gn_api_op_run(op, &command, on_get_event);
}

static void fail_missing(struct gn_api_op *op, bool deleted)
{
    const struct get_state *g = op->extra;
    if (g->peer_error && !deleted)
        gn_api_op_fail(op, g->peer_error,
                       "a node that may have the value could not read its database. Try again later");
    else if (!deleted && gn_health_is_cut_off(gn_host_overlay(op->node->host)))
        gn_api_op_fail(
            op, GN_E_NOT_FOUND,
            "the value was not found, but many nodes that may have it do not respond. See 'ghostnet doctor'");
    else
        gn_api_op_fail(op, GN_E_NOT_FOUND,
                       deleted ? "the value was deleted"
                       : g->kv ? "no such key"
                               : "no node has this record");
}

static void on_get_event(struct gn_api_op *op, const struct gn_op_event *ev)
{
    struct get_state *g = op->extra;
    if (ev->type == GN_OPEV_RECORD)
        keep_best_record(op, ev->record);
    if (ev->type != GN_OPEV_DONE)
        return;
    if (ev->err == GN_E_AGAIN || ev->err == GN_E_IO)
        g->peer_error = ev->err;
    bool deleted = (g->best.flags & GN_RECORD_TOMBSTONE) != 0;
    if (g->bytes && !deleted) {
        finish_get(op);
    } else if (ev->err == GN_E_UNREACHABLE && ev->queries == 0) {
        gn_api_op_fail(op, GN_E_NOT_FOUND,
                       "the value is not stored locally, and this node knows no peers. See 'ghostnet doctor'");
    } else if (ev->err == GN_E_CANCELLED || ev->err == GN_E_TIMEOUT || ev->err == GN_E_UNREACHABLE) {
        gn_api_op_fail(op, ev->err,
                       ev->err == GN_E_TIMEOUT ? "the lookup timed out" : "no peer responded to the lookup");
    } else if (!deleted && !g->kv && !g->tried_mutable) {
        g->tried_mutable = true;
        begin_record_get(op, GN_RECORD_MUTABLE);
    } else {
        fail_missing(op, deleted);
    }
}

static struct gn_api_op *new_get_op(struct gn_node *n, struct gn_api_call *call)
{
    struct gn_api_op *op = gn_api_op_new(n, call);
    if (!op)
        return NULL;
    op->extra = calloc(1, sizeof(struct get_state));
    if (!op->extra) {
        gn_api_op_fail(op, GN_E_NO_MEMORY, NULL);
        return NULL;
    }
    op->on_end = free_get_state;
    return op;
}

void gn_api_record_get(void *node, struct gn_api_call *call, const struct gn_id *key)
{
    struct gn_api_op *op = new_get_op(node, call);
    if (!op)
        return;
    op->target = *key;
    begin_record_get(op, GN_RECORD_IMMUTABLE);
}

void gn_api_record_get_value(struct gn_node *n, struct gn_api_call *call, struct gn_record *r,
                             struct gn_space_reader *reader)
{
    struct gn_api_op *op = new_get_op(n, call);
    if (!op) {
        gn_space_reader_free(reader);
        return;
    }
    struct get_state *g = op->extra;
    gn_record_set_target(r, &n->crypto);
    op->target = r->target;
    g->kv = true;
    g->reader = reader;
    begin_record_get(op, GN_RECORD_MUTABLE);
}

const struct gn_api_ops gn_api_records_ops = {.record_put = gn_api_put_record, .record_get = gn_api_record_get};
