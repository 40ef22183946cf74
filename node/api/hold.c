/* node/api/hold.c - the operation kv_hold, which renews a key until the call is cancelled and then deletes the key.
 *
 * Each renewal and the final deletion succeed only if the key still has the version that this operation wrote last.
 * The operation therefore never overwrites or deletes a newer value that this node has received. Those
 * writes take no turn, so that a held key costs nothing while it is held.
 *
 * A key that lingers is left to expire when the node stops. Its client resumes the hold after the restart.
 */
#include <stdlib.h>
#include <string.h>

#include "base/os_clock.h"
#include "node/api/api.h"
#include "node/api/first_sync.h"
#include "node/loop/loop.h"
#include "node/spaces/replica/store.h"
#include "node/spaces/spaces.h"
#include "overlay/spaces/conflict.h"

#define HOLDS_MAX 16384U
/* Number of renewals within one time to live, chosen so that the key survives one failed renewal. */
#define RENEWALS_PER_TTL 3U
#define REPLACED "the key is no longer held, because another write has replaced or deleted it"

/* A hold is not part of its wait, because it has a group of its own, which frees it later. A shared group would have to
 * sort the renewals of thousands of keys in one list. */
struct hold_wait {
    struct gn_wait wait;
    struct hold *hold;
};

struct hold {
    struct gn_wait *wait; /* After its interruption, the key is no longer renewed, and is being deleted. */
    struct gn_node *node;
    struct gn_api_call write; /* The pending put or delete, if `writing` is true. */
    struct gn_api_kv_write_request req;
    struct gn_group group;
    struct gn_alarm timer;
    uint64_t write_began_ms; /* The event loop's time at the start of the last put. */
    uint64_t version; /* The version of the key that this call wrote most recently, or 0 before the first write. */
    gn_wall_s expires;
    bool writing;
    bool keeps_key;  /* The hold has stopped together with the node, and its key lingers. */
    uint8_t bytes[]; /* The key, followed by the value. */
};

typedef void (*finish_fn)(struct gn_api_call *call, enum gn_err err, const char *detail, const void *result);

static void end_hold(struct hold *h, enum gn_err err, const char *detail)
{
    gn_group_close(&h->group, NULL, NULL);
    gn_api_fail(gn_wait_end(h->wait), err, detail);
}

static void start_write(struct hold *h, bool del, finish_fn finish)
{
    h->writing = true;
    h->write = (struct gn_api_call){.finish = finish, .asker = h};
    h->req.stays_local = h->version != 0 && h->req.cond == GN_API_KV_IF_VERSION;
    gn_api_kv_write_held(h->node, &h->write, &h->req, del);
}

/* Finishes the call after the attempt to delete the key. A failed deletion is not reported, because the key has
 * either been replaced or will expire by itself. */
static void on_released(struct gn_api_call *write, enum gn_err err, const char *detail, const void *result)
{
    struct hold *h = write->asker;
    (void)err;
    (void)detail;
    (void)result;
    end_hold(h, h->wait->interruption, NULL);
}

static void release_key(struct hold *h)
{
    gn_alarm_stop(&h->timer);
    h->req.cond = GN_API_KV_IF_VERSION;
    h->req.version = h->version;
    if (h->version && h->node->spaces && !h->keeps_key)
        start_write(h, true, on_released);
    else
        end_hold(h, h->wait->interruption, NULL);
}

static void stop_hold(struct gn_wait *w, enum gn_err)
{
    struct hold *h = GN_CONTAINER_OF(w, struct hold_wait, wait)->hold;
    /* A draining node cancels the calls of its clients, so the reason does not show which side has stopped. */
    h->keeps_key = h->req.lingers && (h->node->draining || h->node->closing);
    if (!h->writing) {
        release_key(h);
    } else if (h->req.wait > 1 || h->write.cancel) {
        /* Cancel only a write that waits for its turn or for other replicas. Any other write finishes soon, and its
         * version is needed to delete the key. */
        h->write.gone = true;
        if (h->write.cancel)
            h->write.cancel(&h->write);
    }
}

static void schedule_renewal(struct hold *h)
{
    const uint64_t due_ms = h->write_began_ms + h->req.ttl_s * 1000U / RENEWALS_PER_TTL;
    const uint64_t now_ms = uv_now(&h->node->loop);
    gn_alarm_after(&h->timer, GN_MS(due_ms > now_ms ? due_ms - now_ms : 1U));
}

/* Handles a failed renewal of the key. The key can expire between renewals if the machine was suspended or its clock
 * was changed. */
static void retry_or_end(struct hold *h, enum gn_err err, const char *detail)
{
    const bool expired = h->expires <= gn_os_clock_wall();
    if (err == GN_E_CONFLICT && expired && h->req.cond == GN_API_KV_IF_VERSION) {
        h->req.cond = GN_API_KV_IF_ABSENT;
        gn_alarm_after(&h->timer, GN_MS(1));
    } else if (err == GN_E_FULL && !expired) {
        schedule_renewal(h);
    } else {
        end_hold(h, err, err == GN_E_CONFLICT ? REPLACED : detail);
    }
}

static void report_held(const struct hold *h, const struct gn_api_kv_value *stored)
{
    struct gn_api_kv_value held = *stored;
    held.lingers = h->req.lingers;
    gn_api_part(h->wait->call, &held);
}

static void on_stored(struct gn_api_call *write, enum gn_err err, const char *detail, const void *result)
{
    struct hold *h = write->asker;
    const struct gn_api_kv_value *stored = result;
    const bool first = h->version == 0;
    h->writing = false;
    h->req.wait = 0;
    if (!err) {
        h->req.cond = GN_API_KV_IF_VERSION;
        h->req.version = h->version = stored->version;
        h->expires = stored->expires;
    }
    if (h->wait->interruption) {
        release_key(h);
    } else if (err && first) {
        end_hold(h, err, detail);
    } else if (err) {
        retry_or_end(h, err, detail);
    } else {
        schedule_renewal(h);
        if (first)
            report_held(h, stored);
    }
}

static void store_key(struct hold *h)
{
    h->write_began_ms = uv_now(&h->node->loop);
    start_write(h, false, on_stored);
}

static void on_renewal_due(void *data)
{
    store_key(data);
}

/* An own key has no author that a resumed hold could recognize, and an ephemeral node does not return. */
static bool can_linger(const struct gn_node *n, const struct gn_id *space)
{
    return gn_api_is_replicated(n, space) && !gn_config_bool(n->config, GN_CONF_EPHEMERAL);
}

/* Returns GN_OK if the key has expired, or still has the value that this node has written. */
static enum gn_err check_resumption(struct gn_node *n, const struct gn_api_kv_write_request *req)
{
    struct gn_spaces_parts parts;
    struct gn_kv_entry e;
    if (!gn_spaces_parts(n->spaces, &req->space, &parts)) /* The write will explain that the node is not a member. */
        return GN_OK;
    const enum gn_err err = gn_replica_get(parts.replica, &e, req->key);
    if (err)
        return err == GN_E_NOT_FOUND ? GN_OK : err;
    if (e.flags & GN_KV_TOMBSTONE)
        return GN_E_CONFLICT;
    const bool is_unchanged =
        gn_kv_conflict_is_same_node(e.author, gn_replica_author_id(parts.replica)) && gn_slice_eq(e.value, req->value);
    return is_unchanged || !gn_kv_entry_is_live(&e, gn_os_clock_wall()) ? GN_OK : GN_E_CONFLICT;
}

static void start_hold(void *node, struct gn_api_call *call, const struct gn_api_kv_write_request *req)
{
    static const struct gn_wait_kind kind = {.size = sizeof(struct hold_wait), .interrupt = stop_hold};
    struct gn_node *n = node;
    if (n->closing || n->holds.len == HOLDS_MAX) {
        gn_api_fail(call, n->closing ? GN_E_CLOSED : GN_E_LIMIT,
                    n->closing ? NULL : "this node already holds 16384 keys, which is the limit");
        return;
    }
    const enum gn_err err = req->resumes ? check_resumption(n, req) : GN_OK;
    if (err) {
        gn_api_fail(call, err, err == GN_E_CONFLICT ? REPLACED : NULL);
        return;
    }
    struct hold_wait *w = gn_wait_new(&n->holds, call, &kind, GN_TIME_NEVER);
    if (!w)
        return;
    struct hold *h = calloc(1, sizeof *h + req->key.len + req->value.len);
    if (!h) {
        gn_api_fail(gn_wait_end(&w->wait), GN_E_NO_MEMORY, NULL);
        return;
    }
    w->hold = h;
    h->wait = &w->wait;
    h->node = n;
    h->req = *req;
    h->req.ttl_s = req->ttl_s ? req->ttl_s : GN_API_KV_HOLD_TTL_S;
    h->req.lingers &= can_linger(n, &req->space);
    h->req.key.data = h->bytes;
    h->req.value.data = h->bytes + req->key.len;
    if (req->key.len > 0)
        memcpy(h->bytes, req->key.data, req->key.len);
    if (req->value.len > 0)
        memcpy(h->bytes + req->key.len, req->value.data, req->value.len);
    gn_group_init(&h->group, &n->loop, NULL, free, h);
    gn_alarm_init(&h->timer, &h->group, on_renewal_due, h);
    store_key(h);
}

static void kv_hold(void *node, struct gn_api_call *call, const struct gn_api_kv_write_request *req)
{
    struct gn_node *n = node;
    if (req->ttl_s > 0 && (req->ttl_s < GN_API_KV_HOLD_TTL_MIN_S || req->ttl_s > GN_RECORD_TTL_MAX))
        gn_api_fail(call, GN_E_INVALID, "invalid time to live for a held key: expected 2 seconds to 48 hours");
    else if (req->resumes && (req->cond != GN_API_KV_ALWAYS || gn_id_is_zero(&req->space)))
        gn_api_fail(call, GN_E_INVALID, "cannot resume the hold: expected a replicated space, and no condition");
    else if (n->closing || !gn_api_delay_hold(n, call, req, start_hold))
        start_hold(n, call, req);
}

const struct gn_api_ops gn_api_hold_ops = {.kv_hold = kv_hold};
