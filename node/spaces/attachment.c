/* node/spaces/attachment.c - lets a module of the node write and follow the entries of a reserved space. */
#include "node/spaces/attachment.h"

#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/hash.h"
#include "base/os_clock.h"
#include "base/utf8.h"
#include "node/spaces/rekey/rekey.h"
#include "node/spaces/rekey/revoked_writers.h"
#include "node/spaces/replica/store.h"
#include "node/spaces/spaces.h"
#include "node/spaces/sync/first_sync.h"
#include "node/spaces/tickets.h"
#include "node/spaces/write/author.h"
#include "overlay/spaces/epoch.h"

/* A write outlives its attachment if the attachment is freed first. */
struct write {
    struct gn_api_call call;
    const struct gn_alloc *alloc;
    struct gn_attachment *attachment; /* NULL after the write was abandoned. */
    void (*done)(void *owner, enum gn_err err, const char *detail);
    void *owner;
};

struct gn_attachment {
    struct gn_spaces *spaces;
    const struct gn_alloc *alloc;
    struct gn_id space;
    struct gn_spaces_parts parts;
    struct write *write; /* The write in progress, or NULL. */
    struct gn_api_call watch;
    bool watching;
    uint64_t cursor;                 /* The last change that was delivered. */
    gn_attachment_change_fn changed; /* NULL unless the owner follows the space. */
    void *owner;
};

/* ---- Entering a space ---- */

struct entering {
    struct gn_api_call call;
    struct gn_id *space;
    char *why;
    enum gn_err err;
};

static void on_entered(struct gn_api_call *call, enum gn_err err, const char *detail, const void *result)
{
    struct entering *e = GN_CONTAINER_OF(call, struct entering, call);
    e->err = err;
    if (err)
        (void)snprintf(e->why, GN_API_DETAIL_MAX, "%s", detail ? detail : gn_err_text(err));
    else
        *e->space = ((const struct gn_api_space *)result)->id;
}

enum gn_err gn_attachment_enter(struct gn_spaces *s, struct gn_id *space, char why[GN_API_DETAIL_MAX],
                                const char *ticket, struct gn_slice settings)
{
    struct entering e = {.call = {.finish = on_entered, .asker = s}, .space = space, .why = why, .err = GN_E_AGAIN};
    if (ticket) /* Both functions finish the call before they return. */
        gn_spaces_join(s, &e.call, &(struct gn_api_space_join){.ticket = ticket});
    else
        gn_spaces_create(s, &e.call, &(struct gn_api_space_create){.is_sealed = true});
    if (e.err)
        return e.err;
    const enum gn_err err = gn_spaces_reserve(s, space, settings);
    if (err)
        (void)snprintf(why, GN_API_DETAIL_MAX, "cannot write to the data folder: %s", gn_err_text(err));
    return err;
}

struct gn_attachment *gn_attachment_new(struct gn_spaces *s, const struct gn_alloc *alloc, const struct gn_id *space)
{
    struct gn_spaces_parts parts;
    struct gn_attachment *a = gn_spaces_parts(s, space, &parts) ? gn_alloc_zeroed(alloc, 1, sizeof *a) : NULL;
    if (a)
        *a = (struct gn_attachment){.spaces = s, .alloc = alloc, .space = *space, .parts = parts};
    return a;
}

void gn_attachment_free(struct gn_attachment *a)
{
    if (!a)
        return;
    gn_attachment_unfollow(a);
    gn_attachment_abandon_write(a);
    gn_attachment_on_rekey(a, NULL, NULL);
    gn_alloc_free(a->alloc, a);
}

/* ---- Following ---- */

static void on_watch_change(struct gn_api_call *call, const void *part)
{
    struct gn_attachment *a = GN_CONTAINER_OF(call, struct gn_attachment, watch);
    const struct gn_api_kv_change *change = part;
    if (a->changed(a->owner, change))
        a->cursor = change->cursor;
    else
        call->full = true;
}

static void on_watch_ended(struct gn_api_call *call, enum gn_err err, const char *detail, const void *result)
{
    struct gn_attachment *a = GN_CONTAINER_OF(call, struct gn_attachment, watch);
    (void)detail;
    (void)result;
    a->watching = false;
    if (err == GN_E_STALE || err == GN_E_EXPIRED)
        a->cursor = 0;
}

static void start_watch(struct gn_attachment *a)
{
    a->watching = true;
    a->watch = (struct gn_api_call){.finish = on_watch_ended, .part = on_watch_change, .asker = a->spaces};
    gn_spaces_watch_keys(a->spaces, &a->watch,
                         &(struct gn_api_kv_watch_request){.space = a->space, .resume = true, .after = a->cursor});
}

void gn_attachment_follow(struct gn_attachment *a, uint64_t cursor, gn_attachment_change_fn changed, void *owner)
{
    gn_attachment_unfollow(a);
    a->cursor = cursor;
    a->changed = changed;
    a->owner = owner;
    start_watch(a);
    if (!a->watching && cursor != a->cursor)
        start_watch(a);
}

void gn_attachment_unfollow(struct gn_attachment *a)
{
    a->changed = NULL;
    if (!a->watching)
        return;
    a->watch.gone = true;
    a->watch.cancel(&a->watch);
    GN_CHECK(!a->watching);
}

void gn_attachment_resume(struct gn_attachment *a)
{
    if (a->changed && !a->watching) {
        start_watch(a);
    } else if (a->watching && a->watch.full) {
        a->watch.full = false;
        a->watch.on_room(&a->watch);
    }
}

/* ---- Writing ---- */

static void on_written(struct gn_api_call *call, enum gn_err err, const char *detail, const void *result)
{
    struct write *w = GN_CONTAINER_OF(call, struct write, call);
    (void)result;
    if (w->attachment) {
        w->attachment->write = NULL;
        w->done(w->owner, err, detail);
    }
    gn_alloc_free(w->alloc, w);
}

void gn_attachment_write(struct gn_attachment *a, const struct gn_api_kv_operation *items, size_t len,
                         void (*done)(void *owner, enum gn_err err, const char *detail), void *owner)
{
    GN_CHECK(!a->write);
    struct write *w = gn_alloc_zeroed(a->alloc, 1, sizeof *w);
    if (!w) {
        done(owner, GN_E_NO_MEMORY, NULL);
        return;
    }
    *w = (struct write){.call = {.finish = on_written, .asker = a->spaces},
                        .alloc = a->alloc,
                        .attachment = a,
                        .done = done,
                        .owner = owner};
    a->write = w;
    gn_spaces_apply_batch(a->spaces, &w->call,
                          &(struct gn_api_kv_batch_request){.space = a->space, .items = items, .len = len});
}

void gn_attachment_abandon_write(struct gn_attachment *a)
{
    if (a->write)
        a->write->attachment = NULL;
    a->write = NULL;
}

struct proxy {
    struct gn_api_call call;
    const struct gn_alloc *alloc;
    struct gn_api_call *outer;
};

static void on_proxy_finished(struct gn_api_call *call, enum gn_err err, const char *detail, const void *result)
{
    struct proxy *p = GN_CONTAINER_OF(call, struct proxy, call);
    p->outer->finish(p->outer, err, detail, result);
    gn_alloc_free(p->alloc, p);
}

struct gn_api_call *gn_attachment_proxy(struct gn_spaces *s, const struct gn_alloc *alloc, struct gn_api_call *call)
{
    struct proxy *p = gn_alloc_zeroed(alloc, 1, sizeof *p);
    if (!p) {
        gn_api_fail(call, GN_E_NO_MEMORY, NULL);
        return NULL;
    }
    *p = (struct proxy){.call = {.finish = on_proxy_finished, .asker = s}, .alloc = alloc, .outer = call};
    return &p->call;
}

/* ---- The state of the replica ---- */

static bool find_unread(void *data, const struct gn_space_entry *row)
{
    bool *found = data;
    *found = gn_utf8_is_text(row->key.data, row->key.len); /* A watch skips the other keys. */
    return !*found;
}

bool gn_attachment_awaits_majority(const struct gn_attachment *a)
{
    const struct gn_first_sync *first_sync = gn_spaces_first_sync(a->spaces, &a->space);
    return first_sync && gn_first_sync_awaited_majority(first_sync) > 0;
}

static uint64_t last_removal_ms(struct gn_replica *r)
{
    const struct gn_id *self = gn_host_id(gn_replica_env(r)->host);
    const struct gn_id *former = gn_author_former_writers(r);
    uint64_t ms = 0;
    for (size_t i = 0; i < GN_REPLICA_FORMER_MAX && ms == 0 && !gn_id_is_zero(&former[i]); i++) {
        const uint64_t revoked_ms = gn_replica_revoked_at(r, &former[i]) * 1000U;
        ms = gn_kv_version_ms(gn_kv_epochs_marked_at(gn_replica_writers(r)->epochs, self, &former[i]));
        if (revoked_ms > 0 && (ms == 0 || revoked_ms < ms))
            ms = revoked_ms;
    }
    return ms;
}

void gn_attachment_view(struct gn_attachment *a, struct gn_attachment_view *out)
{
    struct gn_replica *replica = a->parts.replica;
    const struct gn_kv_ticket *ticket = gn_replica_ticket(replica);
    const struct gn_rekeying *rekeying = gn_spaces_rekeying(a->spaces, &a->space);
    struct gn_api_space space = {.trouble = ""};
    (void)gn_spaces_describe(a->spaces, &space, &a->space);
    const bool revoked = gn_kv_writers_check(gn_replica_writers(replica), gn_replica_writer(replica),
                                             gn_kv_version_at(gn_os_clock_wall_ms())) == GN_E_PERMISSION;
    *out = (struct gn_attachment_view){
        .mark = space.mark,
        .removed_ms = last_removal_ms(replica),
        .is_owner = ticket->is_owner,
        .is_checking = gn_replica_is_checking(replica),
        .is_removed = rekeying && gn_rekeying_is_removed(rekeying),
        .can_write = ticket->is_owner || (ticket->can_write && !revoked),
        .fault = gn_members_why_incomplete(a->parts.members) == GN_KV_REFUSALS ? "" : space.trouble};
    if (gn_replica_changes(replica, a->cursor, find_unread, &out->has_unread))
        out->has_unread = true;
}

const struct gn_kv_ticket *gn_attachment_ticket(const struct gn_attachment *a)
{
    return gn_replica_ticket(a->parts.replica);
}

void gn_attachment_channel_key(const struct gn_attachment *a, uint8_t out[32])
{
    const struct gn_kv_ticket *ticket = gn_replica_ticket(a->parts.replica);
    const struct gn_slice pieces[] = {gn_slice_str("ghostnet/1 F"),
                                      gn_slice_of(gn_replica_traffic_key(a->parts.replica, NULL), 32)};
    if (ticket->epoch == 0 && gn_replica_key_state(a->parts.replica) == GN_REPLICA_KEY_CURRENT)
        memcpy(out, ticket->seal_key, 32);
    else
        gn_hash_pieces(out, 32, ticket->seal_key, 32, pieces, GN_ARRAY_LEN(pieces));
}

void gn_attachment_on_rekey(struct gn_attachment *a, void (*rekeyed)(void *owner), void *owner)
{
    struct gn_rekeying *rekeying = gn_spaces_rekeying(a->spaces, &a->space);
    if (rekeying)
        gn_rekeying_listen(rekeying, rekeyed, owner);
}

bool gn_attachment_refuses(const struct gn_attachment *a, const struct gn_id *peer)
{
    return gn_replica_refuses(a->parts.replica, peer);
}

bool gn_attachment_is_revoked(const struct gn_attachment *a, const struct gn_id *writer)
{
    const struct gn_kv_writers *writers = gn_replica_writers(a->parts.replica);
    const struct gn_kv_grant *grant = gn_kv_writers_find(writers, writer);
    return gn_kv_writers_is_retired(writers, writer) || (grant && (grant->seq & GN_KV_SEQ_FROZEN));
}

bool gn_attachment_is_writer(const struct gn_attachment *a, const struct gn_id *member)
{
    const struct gn_member *m = gn_members_record(a->parts.members, member);
    if (!m || (m->flags & GN_ROSTER_OWNER))
        return false;
    const struct gn_id writer = gn_rekeying_current_writer(gn_spaces_rekeying(a->spaces, &a->space), &m->writer);
    const struct gn_kv_grant *grant = gn_kv_writers_find(gn_replica_writers(a->parts.replica), &writer);
    return grant && grant->until == GN_KV_VERSION_MAX;
}

struct gn_members *gn_attachment_members(const struct gn_attachment *a)
{
    return a->parts.members;
}

enum gn_err gn_attachment_find_writer(const struct gn_attachment *a, struct gn_id *out, struct gn_slice text)
{
    const struct gn_rekeying *rekeying = gn_spaces_rekeying(a->spaces, &a->space);
    const bool is_id = gn_id_parse(out, (const char *)text.data, text.len) == GN_OK;
    const enum gn_err err = is_id ? GN_OK : gn_tickets_find_writer(out, a->parts.replica, rekeying, text);
    if (err)
        return err;
    *out = gn_rekeying_current_writer(rekeying, out);
    const bool is_known = gn_kv_writers_find(gn_replica_writers(a->parts.replica), out) != NULL;
    return is_known && (is_id || !gn_attachment_is_revoked(a, out)) ? GN_OK : GN_E_NOT_FOUND;
}

struct gn_slice gn_attachment_writer_name(const struct gn_attachment *a, const struct gn_id *writer)
{
    const struct gn_kv_grant *g = gn_kv_writers_find(gn_replica_writers(a->parts.replica), writer);
    return g ? gn_slice_of(g->name, g->name_len) : gn_slice_str("");
}

/* ---- Rekeys ---- */

struct member_search {
    struct gn_api_call call;
    const struct gn_id *id;
    bool is_pending;
};

static void find_pending_member(struct gn_api_call *call, enum gn_err err, const char *detail, const void *result)
{
    struct member_search *search = GN_CONTAINER_OF(call, struct member_search, call);
    const struct gn_api_rekey_report *report = result;
    (void)detail;
    for (size_t i = 0; !err && i < report->members_len; i++)
        if (gn_id_eq(&report->members[i].id, search->id))
            search->is_pending = report->members[i].state == GN_API_REKEY_PENDING;
}

bool gn_attachment_lacks_rekey(const struct gn_attachment *a, const struct gn_id *id)
{
    struct member_search search = {.call.finish = find_pending_member, .id = id};
    if (gn_attachment_ticket(a)->epoch > 0)
        gn_spaces_rekey_state(a->spaces, &search.call, &a->space);
    return search.is_pending;
}
