/* overlay/kad/server/server_writes.c - the queue of writes, compare-and-set, and the storage quotas. */
#include "overlay/kad/server/server_writes.h"

#include <string.h>

#include "base/check.h"
#include "overlay/io.h"
#include "overlay/msg/withdrawal.h"

#define BYTES_DEFAULT (UINT64_C(64) << 20)
#define KEYS_DEFAULT 1000U
#define PROVIDERS_DEFAULT 500U
/* When a stored record is written again unchanged, its storage time on disk is updated at most once in this many
 * seconds. */
#define GN_SERVER_REFRESH_S 600U
/* One subnet (/24 or /48) may use an eighth of the store, and an eighth of a key's provider records. */
#define GROUP_SHARE 8U

void gn_server_writes_init(struct gn_server_writes *s, const struct gn_server_context *context,
                           struct gn_server_waits *waits, const struct gn_overlay_config *config)
{
    s->context = context;
    s->waits = waits;
    s->bytes_max = config->store_bytes_max ? config->store_bytes_max : BYTES_DEFAULT;
    s->keys_max = config->keys_per_group_max ? config->keys_per_group_max : KEYS_DEFAULT;
    s->providers_max = config->providers_per_key_max ? config->providers_per_key_max : PROVIDERS_DEFAULT;
    if (s->providers_max > GN_SERVER_LIST_MAX) {
        /* All providers of a key must fit in one store response to be counted. */
        s->providers_max = GN_SERVER_LIST_MAX;
    }
}

/* ---- Serialising the writes of one key ---- */

static bool same_key(const struct gn_server_wait *a, const struct gn_server_wait *b)
{
    return a->entry.kind == b->entry.kind && gn_id_eq(&a->entry.target, &b->entry.target);
}

static bool is_active_write(const struct gn_server_wait *w)
{
    return w->state >= GN_SERVER_WAIT_HELD;
}

static bool key_is_busy(const struct gn_server_writes *s, const struct gn_server_wait *w)
{
    GN_LIST_FOR (n, &s->waits->order) {
        const struct gn_server_wait *other = GN_CONTAINER_OF(n, struct gn_server_wait, node);

        if (other != w && is_active_write(other) && same_key(other, w)) {
            return true;
        }
    }
    return false;
}

static enum gn_err start_put(struct gn_server_writes *s, struct gn_outbox *box, struct gn_server_wait *w)
{
    bool provider = w->entry.kind == GN_RECORD_PROVIDER;
    struct gn_store_request request = {.op = provider ? GN_STORE_LIST : GN_STORE_GET,
                                       .limit = provider ? GN_SERVER_LIST_MAX : 1};

    GN_CHECK(w->state == GN_SERVER_WAIT_QUEUED); /* A write starts only once. */
    request.entry.kind = w->entry.kind;
    request.entry.target = w->entry.target;
    return gn_server_wait_request(s->waits, box, w, provider ? GN_SERVER_WAIT_KEY_PROVIDERS : GN_SERVER_WAIT_HELD,
                                  &request);
}

/* Returns the oldest write that is queued behind `ended` for the same key, or NULL. */
static struct gn_server_wait *next_queued(const struct gn_server_writes *s, const struct gn_server_wait *ended)
{
    GN_LIST_FOR (n, &s->waits->order) {
        struct gn_server_wait *w = GN_CONTAINER_OF(n, struct gn_server_wait, node);

        if (w != ended && w->state == GN_SERVER_WAIT_QUEUED && same_key(w, ended)) {
            return w;
        }
    }
    return NULL;
}

/* Frees a write and starts the next queued write for its key. If the outbox is full, queued writes are dropped
 * without a reply. */
static enum gn_err end_put_wait(struct gn_server_writes *s, struct gn_outbox *box, struct gn_server_wait *w)
{
    struct gn_server_wait *next = is_active_write(w) ? next_queued(s, w) : NULL;
    enum gn_err err = GN_OK;

    while (next) {
        err = start_put(s, box, next);
        if (err == GN_OK) {
            break;
        }
        s->context->counters->outbox_full++;
        gn_server_wait_free(s->waits, next);
        next = next_queued(s, w);
    }
    gn_server_wait_free(s->waits, w);
    return err;
}

static enum gn_err end_put_with(struct gn_server_writes *s, struct gn_outbox *box, struct gn_server_wait *w,
                                enum gn_msg_status status, struct gn_slice record)
{
    enum gn_err err, err_next;

    if (status == GN_MSG_OK) {
        s->context->counters->stores_accepted++;
    } else if (status == GN_MSG_QUOTA) {
        s->context->counters->stores_quota++;
    } else {
        s->context->counters->stores_refused++;
    }
    if ((w->query.q.flags & GN_MSG_LOOKS) == 0) { /* The writer has finished its lookup and needs no contacts. */
        w->query.q.flags |= GN_MSG_NO_CONTACTS;
    }
    err = record.len > 0 ? gn_server_reply_record(s->context, box, &w->query, status, status, record)
                         : gn_server_reply_contacts(s->context, box, &w->query, status);
    err_next = end_put_wait(s, box, w);
    return err != GN_OK ? err : err_next;
}

enum gn_err gn_server_writes_end(struct gn_server_writes *s, struct gn_outbox *box, struct gn_server_wait *w,
                                 enum gn_msg_status status)
{
    return end_put_with(s, box, w, status, gn_slice_of(NULL, 0));
}

void gn_server_writes_make_room(struct gn_server_writes *s, struct gn_outbox *box,
                                const struct gn_server_request *query)
{
    const bool is_write = query->q.method == GN_MSG_PUT || query->q.method == GN_MSG_ADD_PROVIDER;
    struct gn_server_wait *largest = NULL;

    if (!gn_server_wait_is_full(s->waits, is_write ? query->q.record.len : 0)) {
        return;
    }
    GN_LIST_FOR (n, &s->waits->order) {
        struct gn_server_wait *w = GN_CONTAINER_OF(n, struct gn_server_wait, node);

        if (is_write && is_active_write(w) && gn_id_eq(&w->entry.target, &query->q.target)) {
            return;
        }
        if (w->state == GN_SERVER_WAIT_QUEUED && (!largest || w->copy_len >= largest->copy_len)) {
            largest = w;
        }
    }
    if (largest) {
        (void)gn_server_writes_end(s, box, largest, GN_MSG_BUSY); /* The writer repeats a query without a reply. */
    }
}

/* ---- Validating a write ---- */

/* Rejects a write. A write that is part of a lookup still gets contacts. */
static enum gn_err refuse_write(struct gn_server_writes *s, struct gn_outbox *box,
                                const struct gn_server_request *query, enum gn_msg_status status)
{
    return (query->q.flags & GN_MSG_LOOKS) != 0 ? gn_server_reply_contacts(s->context, box, query, status)
                                                : gn_server_reply_status(s->context, box, query, status);
}

static enum gn_err refuse_record(struct gn_server_writes *s, struct gn_outbox *box,
                                 const struct gn_server_request *query, enum gn_err why)
{
    s->context->counters->stores_refused++;
    s->context->counters->records_bad++;
    switch ((int)why) {
    case GN_E_MALFORMED:
        return refuse_write(s, box, query, GN_MSG_MALFORMED);
    case GN_E_VERSION:
        return refuse_write(s, box, query, GN_MSG_UNSUPPORTED);
    default:
        return refuse_write(s, box, query, GN_MSG_REFUSED);
    }
}

static enum gn_err check_record(struct gn_record *record, const struct gn_server_writes *s,
                                const struct gn_server_request *query, gn_wall_s wall)
{
    bool provider = query->q.method == GN_MSG_ADD_PROVIDER;
    enum gn_err err = gn_record_decode(record, query->q.record, s->context->env->crypto);

    if (err != GN_OK) {
        return err;
    }
    if ((record->kind == GN_RECORD_PROVIDER) != provider || !gn_id_eq(&record->target, &query->q.target)) {
        return GN_E_REFUSED;
    }
    return gn_record_verify(record, s->context->env->crypto, wall);
}

/* A record that is offered for storage by a write or by key transfer. */
struct offer {
    struct gn_record record;
    const struct gn_server_writer *writer;
};

/* Copies the record, and shortens an excessive expiry of an immutable record. The result always fits, because a
 * smaller number never has a longer encoding. */
static enum gn_err copy_record(struct gn_server_writes *s, struct gn_server_wait *w, struct offer *offer)
{
    struct gn_slice bytes = w->query.q.record;
    struct gn_record *record = &offer->record;
    size_t len = bytes.len;
    enum gn_err err = gn_server_wait_reserve(s->waits, w, len);

    if (err != GN_OK) {
        return err;
    }
    memcpy(w->copy, bytes.data, len);
    if (record->kind == GN_RECORD_IMMUTABLE && record->expiry > gn_record_expiry(record, offer->writer->wall)) {
        record->expiry = gn_record_expiry(record, offer->writer->wall);
        err = gn_record_encode(w->copy, &len, w->copy_len, record);
    }
    w->query.q.record = gn_slice_of(w->copy, len);
    return err;
}

/* Queues a write with a copy of its record. Returns NULL if a limit is reached or memory runs out. */
static struct gn_server_wait *queue_put(struct gn_server_writes *s, const struct gn_server_request *query,
                                        struct offer *offer)
{
    struct gn_server_wait *w = gn_server_wait_new(s->waits, query, offer->writer->now);

    if (!w) {
        return NULL;
    }
    w->state = GN_SERVER_WAIT_QUEUED;
    if (copy_record(s, w, offer) != GN_OK) {
        gn_server_wait_free(s->waits, w);
        return NULL;
    }
    return w;
}

/* Prepares the store entry, and starts the write unless another write of its key is active. On an error, `w` has
 * been freed. */
static enum gn_err admit_put(struct gn_server_writes *s, struct gn_outbox *box, struct gn_server_wait *w,
                             const struct offer *offer)
{
    const struct gn_record *record = &offer->record;
    enum gn_err err;

    w->exempt = offer->writer->exempt;
    w->entry.kind = record->kind;
    w->entry.target = record->target;
    w->entry.seq = record->seq;
    w->entry.group = offer->writer->group;
    w->entry.stored_at = offer->writer->wall;
    w->entry.expires_at = gn_record_expiry(record, offer->writer->wall);
    if (record->kind == GN_RECORD_PROVIDER) {
        w->entry.sub = record->owner;
        w->withdraws = gn_withdrawal_is(record);
    }
    if (key_is_busy(s, w)) {
        return GN_OK;
    }
    err = start_put(s, box, w);
    if (err != GN_OK) {
        s->context->counters->outbox_full++;
        gn_server_wait_free(s->waits, w);
    }
    return err;
}

enum gn_err gn_server_writes_begin(struct gn_server_writes *s, struct gn_outbox *box,
                                   const struct gn_server_request *query, const struct gn_server_writer *writer)
{
    struct offer offer = {.writer = writer};
    struct gn_server_wait *w;
    enum gn_err err;

    gn_server_writes_make_room(s, box, query);
    /* Check the capacity first, to avoid verifying the signature of a record that cannot be accepted. */
    if (gn_server_wait_is_full(s->waits, query->q.record.len)) {
        return refuse_write(s, box, query, GN_MSG_BUSY);
    }
    err = check_record(&offer.record, s, query, writer->wall);
    if (err != GN_OK) {
        return refuse_record(s, box, query, err);
    }
    w = queue_put(s, query, &offer);
    return w ? admit_put(s, box, w, &offer) : refuse_write(s, box, query, GN_MSG_BUSY);
}

enum gn_err gn_server_writes_take(struct gn_server_writes *s, struct gn_outbox *box, struct gn_slice record,
                                  const struct gn_server_writer *writer)
{
    struct gn_server_request query = {.q = {.record = record}}; /* `reply_max` is 0, which suppresses the reply. */
    struct offer offer = {.writer = writer};
    struct gn_server_wait *w;
    enum gn_err err = gn_record_decode(&offer.record, record, s->context->env->crypto);

    if (err == GN_OK) {
        err = gn_server_wait_is_full(s->waits, record.len)
                  ? GN_E_FULL
                  : gn_record_verify(&offer.record, s->context->env->crypto, writer->wall);
    }
    if (err != GN_OK) {
        return err;
    }
    query.q.method = offer.record.kind == GN_RECORD_PROVIDER ? GN_MSG_ADD_PROVIDER : GN_MSG_PUT;
    query.q.target = offer.record.target;
    w = queue_put(s, &query, &offer);
    return w ? admit_put(s, box, w, &offer) : GN_E_FULL;
}

/* ---- Store responses for a write ---- */

/* Sends the next store request of a write. If the outbox is full, the write is dropped and the writer will retry. */
static enum gn_err continue_put(struct gn_server_writes *s, struct gn_outbox *box, struct gn_server_wait *w,
                                enum gn_server_wait_state state, struct gn_store_request *request)
{
    enum gn_err err = gn_server_wait_request(s->waits, box, w, state, request);

    if (err != GN_OK) {
        s->context->counters->outbox_full++;
        (void)end_put_wait(s, box, w);
    }
    return err;
}

/* Deletes the evicted provider record without waiting for the result. After a failure, the key has one extra
 * provider until a record expires. */
static void displace_provider(struct gn_server_writes *s, struct gn_outbox *box, const struct gn_server_wait *w)
{
    struct gn_effect effect = {.type = GN_FX_STORE, .u.store = {.op = GN_STORE_DELETE}};

    effect.u.store.req = gn_server_wait_number(s->waits);
    effect.u.store.entry.kind = w->entry.kind;
    effect.u.store.entry.target = w->entry.target;
    effect.u.store.entry.sub = w->displaced;
    if (gn_outbox_push(box, &effect) != GN_OK) {
        s->context->counters->outbox_full++;
    }
}

/* A full server of a fleet gives up its surplus copies for a record that belongs to its own share of the keys. Returns
 * the distance beyond which copies are surplus, or 0 if the write may not evict them. */
static uint32_t surplus_distance(const struct gn_server_writes *s, const struct gn_server_wait *w)
{
    const struct gn_server_view *view = &s->context->view;
    const uint32_t share = w->exempt && view->calls->share ? view->calls->share(view->ctx) : 0;

    return share > 0 && (gn_load_u32(view->self->b) ^ gn_load_u32(w->entry.target.b)) < share ? share : 0;
}

/* Writes the entry to the store. `room` is the number of bytes that the store must evict first. */
static enum gn_err store_put_entry(struct gn_server_writes *s, struct gn_outbox *box, struct gn_server_wait *w,
                                   const struct gn_store_entry *entry, uint64_t room)
{
    struct gn_store_request request = {
        .op = GN_STORE_PUT, .entry = *entry, .room = room, .limit = room > 0 ? surplus_distance(s, w) : 0};

    if (w->displaces) {
        displace_provider(s, box, w);
    }
    return continue_put(s, box, w, GN_SERVER_WAIT_STORED, &request);
}

/* Handles a write of a record that is already stored. Updating the storage time postpones this node's own
 * replication of the record by an hour. After a partition it also shows that another node has spread the update. */
static enum gn_err refresh_held_record(struct gn_server_writes *s, struct gn_outbox *box, struct gn_server_wait *w,
                                       const struct gn_store_entry *held, gn_wall_s wall, bool is_unsynced)
{
    struct gn_store_entry entry = *held;
    const bool merging = held->seq > 1U && s->context->view.calls->is_merging &&
                         s->context->view.calls->is_merging(s->context->view.ctx);

    if (held->owned || (held->stored_at <= wall && wall - held->stored_at < (merging ? 1U : GN_SERVER_REFRESH_S))) {
        struct gn_store_request barrier = gn_store_barrier(held);

        return is_unsynced ? continue_put(s, box, w, GN_SERVER_WAIT_STORED, &barrier)
                           : gn_server_writes_end(s, box, w, GN_MSG_OK);
    }
    entry.stored_at = wall;
    return store_put_entry(s, box, w, &entry, 0);
}

static enum gn_err request_usage(struct gn_server_writes *s, struct gn_outbox *box, struct gn_server_wait *w)
{
    struct gn_store_request request = {.op = GN_STORE_USAGE, .group = w->entry.group};

    return continue_put(s, box, w, GN_SERVER_WAIT_USAGE, &request);
}

static enum gn_err replace_held_record(struct gn_server_writes *s, struct gn_outbox *box, struct gn_server_wait *w,
                                       const struct gn_store_entry *held)
{
    w->replaces = true;
    w->replaced_len = held->record.len;
    w->entry.owned = held->owned;
    /* The record still counts against the quota of its original subnet, because the writer may only be replicating
     * it. */
    w->entry.group = held->group;
    if (held->owned && w->entry.kind == GN_RECORD_PROVIDER && held->expires_at > w->entry.expires_at) {
        /* Keep the time at which this node stops announcing the content, rather than the expiry of one signed copy. */
        w->entry.expires_at = held->expires_at;
    }
    return request_usage(s, box, w);
}

/* Continues a write for which no valid record is stored. A compare-and-set succeeds only if it expects sequence
 * number 0. */
static enum gn_err create_record(struct gn_server_writes *s, struct gn_outbox *box, struct gn_server_wait *w)
{
    if (w->query.q.has_cas && w->query.q.cas_seq != 0) {
        return gn_server_writes_end(s, box, w, GN_MSG_CONFLICT);
    }
    return request_usage(s, box, w);
}

static enum gn_err compare_with_held(struct gn_server_writes *s, struct gn_outbox *box, struct gn_server_wait *w,
                                     const struct gn_store_entry *held, gn_wall_s wall, bool is_unsynced)
{
    struct gn_record mine, theirs;
    int order;

    if (gn_record_decode(&mine, held->record, s->context->env->crypto) != GN_OK ||
        gn_record_decode(&theirs, w->query.q.record, s->context->env->crypto) != GN_OK) {
        return create_record(s, box, w); /* The stored record is corrupt, so the new record replaces it. */
    }
    order = gn_record_compare(&theirs, &mine, s->context->env->crypto);
    if (order == 0 || (order < 0 && mine.kind == GN_RECORD_IMMUTABLE)) {
        return refresh_held_record(s, box, w, held, wall, is_unsynced); /* A repeated PUT is idempotent and succeeds. */
    }
    if (w->query.q.has_cas && mine.kind == GN_RECORD_MUTABLE && mine.seq != w->query.q.cas_seq) {
        return end_put_with(s, box, w, GN_MSG_CONFLICT, held->record);
    }
    if (order < 0) {
        return end_put_with(s, box, w, GN_MSG_STALE, held->record);
    }
    return replace_held_record(s, box, w, held);
}

static enum gn_err on_held_record(struct gn_server_writes *s, struct gn_outbox *box, struct gn_server_wait *w,
                                  const struct gn_store_answer *answer, gn_wall_s wall)
{
    if (answer->err != GN_OK && answer->err != GN_E_NOT_FOUND) {
        return gn_server_writes_end(s, box, w, GN_MSG_BUSY);
    }
    if (answer->err != GN_OK || answer->entries_len == 0 || answer->entries[0].expires_at <= wall) {
        return create_record(s, box, w);
    }
    return compare_with_held(s, box, w, &answer->entries[0], wall, answer->has_unsynced);
}

/* Returns the record that the new provider record `added` evicts, or NULL. That is a silent provider of the most
 * crowded subnet. A silent provider may be running behind a NAT, so each holder breaks ties at random. A subnet that
 * outnumbers all silent providers loses a record first, so that a flood cannot displace those providers. */
static const struct gn_store_entry *choose_victim(struct gn_server_writes *s, const struct gn_providers *pings,
                                                  const struct gn_store_answer *answer,
                                                  const struct gn_crowding *crowding,
                                                  const struct gn_store_entry *added, bool is_share_full)
{
    const uint64_t group = added->group;
    const gn_wall_s wall = added->stored_at;
    const size_t used = gn_crowding_of(crowding, group);
    const struct gn_store_entry *found = NULL;
    size_t silent = 0, most = 0, ties = 0;

    for (size_t i = 0; i < answer->entries_len; i++) {
        const struct gn_store_entry *e = &answer->entries[i];

        if (e->expires_at <= wall || !gn_providers_is_silent(pings, e)) {
            continue;
        }
        const size_t count = gn_crowding_of(crowding, e->group);
        silent++;
        if (count >= most && (e->group == group || (!is_share_full && count > used))) {
            ties = count > most ? 1U : ties + 1U;
            most = count;
            found = gn_rng_below(s->context->env->rng, ties) == 0 ? e : found;
        }
    }
    const struct gn_store_entry *crowded =
        is_share_full ? NULL : gn_crowding_victim(crowding, answer->entries, answer->entries_len, group, wall);
    const size_t largest = crowded ? gn_crowding_of(crowding, crowded->group) : 0;
    return !found || (largest > most && largest > silent) ? crowded : found;
}

/* Deletes the signer's earlier record, and stores nothing. */
static enum gn_err withdraw_provider(struct gn_server_writes *s, struct gn_outbox *box, struct gn_server_wait *w,
                                     const struct gn_store_entry *entries, size_t len)
{
    struct gn_store_request request = {.op = GN_STORE_DELETE, .entry = w->entry};
    struct gn_record held;

    for (const struct gn_store_entry *e = entries; len > 0; e++, len--) {
        if (!gn_id_eq(&e->sub, &w->entry.sub)) {
            continue;
        }
        /* The entry's own expiry may have been shortened to this node's clock. */
        const bool is_later = gn_record_decode(&held, e->record, s->context->env->crypto) == GN_OK &&
                              !gn_withdrawal_covers(w->entry.expires_at, held.expiry);

        return e->owned || is_later ? gn_server_writes_end(s, box, w, GN_MSG_STALE)
                                    : continue_put(s, box, w, GN_SERVER_WAIT_STORED, &request);
    }
    return gn_server_writes_end(s, box, w, GN_MSG_OK);
}

static enum gn_err on_key_providers(struct gn_server_writes *s, struct gn_outbox *box, struct gn_server_wait *w,
                                    const struct gn_store_answer *answer, gn_wall_s wall)
{
    size_t share = (s->providers_max + GROUP_SHARE - 1U) / GROUP_SHARE;
    size_t len = answer->err == GN_OK ? answer->entries_len : 0;
    struct gn_crowding crowding;

    if (answer->err != GN_OK && answer->err != GN_E_NOT_FOUND) {
        return gn_server_writes_end(s, box, w, GN_MSG_BUSY);
    }
    if (w->withdraws) {
        return withdraw_provider(s, box, w, answer->entries, len);
    }
    for (size_t i = 0; i < len; i++) {
        const struct gn_store_entry *e = &answer->entries[i];

        if (gn_id_eq(&e->sub, &w->entry.sub) && e->expires_at > wall) {
            return compare_with_held(s, box, w, e, wall, answer->has_unsynced);
        }
        /* Expired records must not make the list longer than one response, which would hide the other records. */
        if (len >= s->providers_max && e->expires_at <= wall && !e->owned) {
            w->displaces = true;
            w->displaced = e->sub;
        }
    }
    gn_crowding_init(&crowding, answer->entries, len, wall);
    const struct gn_server_view *view = &s->context->view;
    const struct gn_providers *pings =
        view->calls->check_providers ? view->calls->check_providers(view->ctx, answer) : NULL;
    const bool is_share_full = !w->exempt && gn_crowding_of(&crowding, w->entry.group) >= share;
    if (is_share_full || crowding.len >= s->providers_max) {
        const struct gn_store_entry *victim = choose_victim(s, pings, answer, &crowding, &w->entry, is_share_full);

        if (!victim) {
            return gn_server_writes_end(s, box, w, GN_MSG_QUOTA);
        }
        w->displaces = true;
        w->displaced = victim->sub;
    }
    return create_record(s, box, w);
}

/* Returns true if the write would exceed the storage quota of the writer's subnet. `more` is the number of bytes
 * that the write adds. */
static bool is_over_quota(const struct gn_server_writes *s, const struct gn_server_wait *w,
                          const struct gn_store_answer *usage, size_t more)
{
    uint64_t share = s->bytes_max / GROUP_SHARE;

    if (w->exempt || w->entry.owned) {
        return false;
    }
    return (!w->replaces && usage->records_group >= s->keys_max) ||
           (more > 0 && (more > share || usage->bytes_group > share - more));
}

static enum gn_err on_usage(struct gn_server_writes *s, struct gn_outbox *box, struct gn_server_wait *w,
                            const struct gn_store_answer *answer)
{
    size_t len = w->query.q.record.len;
    size_t more = len > w->replaced_len ? len - w->replaced_len : 0;

    if (answer->err != GN_OK) {
        return gn_server_writes_end(s, box, w, GN_MSG_BUSY);
    }
    if (more > s->bytes_max || is_over_quota(s, w, answer, more)) {
        return gn_server_writes_end(s, box, w, GN_MSG_QUOTA);
    }
    uint64_t free_bytes = answer->bytes_total < s->bytes_max ? s->bytes_max - answer->bytes_total : 0;
    w->entry.record = w->query.q.record;
    return store_put_entry(s, box, w, &w->entry, more > free_bytes ? more - free_bytes : 0);
}

static enum gn_err on_stored(struct gn_server_writes *s, struct gn_outbox *box, struct gn_server_wait *w,
                             const struct gn_store_answer *answer)
{
    if (answer->err == GN_OK) {
        /* `entry.record` is not set if the write has only renewed the storage time. */
        if (w->entry.kind == GN_RECORD_MUTABLE && w->entry.seq > 1U && w->entry.record.len > 0 &&
            s->context->view.calls->updated) {
            s->context->view.calls->updated(s->context->view.ctx);
        }
        return gn_server_writes_end(s, box, w, GN_MSG_OK);
    }
    if (answer->err == GN_E_NO_SPACE || answer->err == GN_E_QUOTA || answer->err == GN_E_FULL) {
        return gn_server_writes_end(s, box, w, GN_MSG_QUOTA);
    }
    return gn_server_writes_end(s, box, w, GN_MSG_BUSY);
}

enum gn_err gn_server_writes_answer(struct gn_server_writes *s, struct gn_outbox *box, struct gn_server_wait *w,
                                    const struct gn_store_answer *answer, gn_wall_s wall)
{
    GN_CHECK_SLOW(!key_is_busy(s, w)); /* Compare-and-set requires that each key has one active write at most. */
    switch (w->state) {
    case GN_SERVER_WAIT_HELD:
        return on_held_record(s, box, w, answer, wall);
    case GN_SERVER_WAIT_KEY_PROVIDERS:
        return on_key_providers(s, box, w, answer, wall);
    case GN_SERVER_WAIT_USAGE:
        return on_usage(s, box, w, answer);
    case GN_SERVER_WAIT_STORED:
        return on_stored(s, box, w, answer);
    case GN_SERVER_WAIT_FETCH:
    case GN_SERVER_WAIT_PROVIDERS:
    case GN_SERVER_WAIT_RECORDS:
    case GN_SERVER_WAIT_QUEUED:
    default:
        return GN_E_INVALID; /* These states do not belong to an active write. */
    }
}
