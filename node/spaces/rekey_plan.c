/* node/spaces/rekey_plan.c - turns a request into the list of recipients, and that list into an epoch record. */
#include "node/spaces/rekey_plan.h"

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/hash.h"
#include "base/os_clock.h"
#include "base/os_random.h"
#include "base/utf8.h"
#include "node/spaces/box.h"

_Static_assert(GN_ROSTER_MAX == GN_API_REKEY_MEMBERS_MAX, "a report must hold the entire roster");

static enum gn_err fail_plan(struct gn_rekey_plan *p, enum gn_err err, const char *why)
{
    (void)snprintf(p->why, sizeof p->why, "%s", why);
    return err;
}

static enum gn_err fail_for_peer(struct gn_rekey_plan *p, enum gn_err err, const struct gn_id *peer, const char *why)
{
    char id[GN_ID_TEXT_LEN + 1U];
    gn_id_print(id, peer);
    (void)snprintf(p->why, sizeof p->why, "nothing was changed, because %.8s %s", id, why);
    return err;
}

static bool contains(const struct gn_id *ids, size_t len, const struct gn_id *id)
{
    for (size_t i = 0; i < len; i++)
        if (gn_id_eq(&ids[i], id))
            return true;
    return false;
}

/* ---- Writer keys ---- */

/* Every owner derives the same successor, so concurrent rekeys agree on it. */
static void derive_successor(const struct gn_replica *replica, struct gn_sodium_identity *out,
                             const struct gn_id *retired)
{
    const struct gn_slice pieces[] = {gn_slice_str("ghostnet/1 S"), gn_slice_of(retired->b, GN_ID_BYTES)};
    uint8_t seed[32];
    gn_hash_pieces(seed, sizeof seed, gn_replica_ticket(replica)->owner_seed, 32, pieces, GN_ARRAY_LEN(pieces));
    gn_sodium_crypto_identity(out, seed);
    sodium_memzero(seed, sizeof seed);
}

/* Follows the successors of `writer` through all earlier rekeys. Fills `out` completely only if there is one. */
static void find_last_successor(const struct gn_replica *replica, struct gn_sodium_identity *out,
                                const struct gn_id *writer)
{
    const struct gn_kv_writers *writers = gn_replica_writers(replica);
    struct gn_sodium_identity next;
    out->id = *writer;
    while (gn_replica_ticket(replica)->is_owner && gn_kv_writers_is_retired(writers, &out->id)) {
        derive_successor(replica, &next, &out->id);
        if (!gn_kv_writers_find(writers, &next.id))
            break;
        *out = next;
    }
    gn_sodium_crypto_wipe(&next);
}

struct gn_id gn_rekey_plan_last_key(const struct gn_replica *replica, const struct gn_id *writer)
{
    struct gn_sodium_identity key;
    find_last_successor(replica, &key, writer);
    const struct gn_id id = key.id;
    gn_sodium_crypto_wipe(&key);
    return id;
}

static struct gn_id current_key(const struct gn_rekey_plan *p, const struct gn_id *writer)
{
    const struct gn_id named = gn_epochs_current_writer(p->epochs, writer);
    return gn_rekey_plan_last_key(p->replica, &named);
}

/* ---- Members ---- */

static void describe_member(struct gn_rekey_plan *p, size_t i, const struct gn_member *m)
{
    const struct gn_kv_writers *writers = gn_replica_writers(p->replica);
    struct gn_api_rekey_member *out = &p->members[i];
    const bool is_pending = gn_epochs_records(p->epochs)->len > 0 && !(m->flags & GN_ROSTER_INFORMED);
    *out = (struct gn_api_rekey_member){.id = m->id,
                                        .state = m->flags & GN_ROSTER_REMOVED ? GN_API_REKEY_REMOVED
                                                 : is_pending                 ? GN_API_REKEY_PENDING
                                                                              : GN_API_REKEY_MEMBER,
                                        .first_seen = m->first_ms / 1000U,
                                        .last_seen = m->last_ms / 1000U,
                                        .needs_upgrade = m->release == GN_KV_RELEASE_OLDER};
    p->writers[i] = current_key(p, &m->writer);
    const struct gn_kv_grant *grant = gn_kv_writers_find(writers, &p->writers[i]);
    if (m->flags & GN_ROSTER_OWNER)
        out->role = GN_API_REKEY_OWNER;
    else if (grant)
        out->role = grant->until == GN_KV_VERSION_MAX ? GN_API_REKEY_WRITER : GN_API_REKEY_READER;
    else if ((m->flags & GN_ROSTER_SYNCED) && !out->needs_upgrade) /* The first release does not prove its key. */
        out->role = GN_API_REKEY_READER;
    if (grant && gn_utf8_is_text((const uint8_t *)grant->name, grant->name_len))
        memcpy(out->name, grant->name, grant->name_len);
}

void gn_rekey_plan_describe(struct gn_rekey_plan *p)
{
    p->len = gn_roster_len(p->roster);
    for (size_t i = 0; i < p->len; i++)
        describe_member(p, i, gn_roster_at(p->roster, i));
}

static enum gn_err check_request(struct gn_rekey_plan *p, const struct gn_api_rekey *req)
{
    for (const struct gn_id *id = req->without; id && id < req->without + req->without_len; id++) {
        if (gn_id_eq(id, gn_host_id(p->env->host)))
            return fail_plan(p, GN_E_INVALID, "this node cannot remove itself. Rekey on another machine of the owner");
        if (contains(req->keep, req->keep_len, id))
            return fail_for_peer(p, GN_E_INVALID, id, "is listed both to be removed and to get the key");
        if (!gn_roster_find(p->roster, id))
            return fail_for_peer(p, GN_E_NOT_FOUND, id,
                                 "is not a member that this node knows. A rekey with --old-tickets locks out "
                                 "every unknown device");
    }
    return GN_OK;
}

/* Returns true if the member may hold a writer key other than the one in p->writers. */
static bool may_hold_any_key(const struct gn_rekey_plan *p, size_t member)
{
    const struct gn_member *m = gn_roster_find(p->roster, &p->members[member].id);
    return p->members[member].role == GN_API_REKEY_UNKNOWN || (m && (m->flags & GN_ROSTER_SWITCHED));
}

static bool is_only_user_of_key(const struct gn_rekey_plan *p, size_t member)
{
    size_t users = 0;
    for (size_t i = 0; i < p->len; i++)
        users += gn_id_eq(&p->writers[i], &p->writers[member]);
    return users == 1;
}

/* The facts about the devices that a request removes. */
struct lost_devices {
    uint64_t first_ms, last_ms; /* The earliest of their first contacts, and of their last contacts. */
    bool may_hold_any_key, has_group_invitation;
};

/* Also marks the members that share a ticket with those devices. */
static struct lost_devices survey_lost_devices(struct gn_rekey_plan *p, const struct gn_api_rekey *req)
{
    struct lost_devices lost = {.first_ms = UINT64_MAX, .last_ms = UINT64_MAX};
    for (size_t i = 0; i < p->len; i++) {
        const struct gn_member *m = gn_roster_at(p->roster, i);
        if (!contains(req->without, req->without_len, &m->id))
            continue;
        lost.first_ms = m->first_ms < lost.first_ms ? m->first_ms : lost.first_ms;
        lost.last_ms = m->last_ms < lost.last_ms ? m->last_ms : lost.last_ms;
        lost.may_hold_any_key |= may_hold_any_key(p, i);
        lost.has_group_invitation |= (m->flags & GN_ROSTER_INVITED_GROUP) != 0;
        for (size_t k = 0; k < p->len && !gn_id_is_zero(&p->writers[i]); k++)
            p->members[k].shares_ticket |= k != i && gn_id_eq(&p->writers[k], &p->writers[i]);
    }
    return lost;
}

/* Returns true if the member gets the key although the request does not list it. */
static bool is_trusted(const struct gn_rekey_plan *p, size_t member, const struct lost_devices *lost)
{
    const struct gn_member *m = gn_roster_at(p->roster, member);
    const enum gn_api_rekey_role role = p->members[member].role;
    if (p->names.has(p->names.data, &m->id))
        return true;
    if (p->members[member].shares_ticket)
        return false;
    if ((m->flags & (GN_ROSTER_CONFIRMED | GN_ROSTER_INVITED_ALONE)) ||
        (m->first_ms > 0 && m->first_ms < lost->first_ms))
        return true;
    if (m->flags & GN_ROSTER_INVITED_GROUP)
        return !lost->has_group_invitation;
    /* The member may have joined with a stolen ticket, unless its key shows otherwise. */
    if (role == GN_API_REKEY_WRITER && !lost->may_hold_any_key && !may_hold_any_key(p, member))
        return is_only_user_of_key(p, member) || m->first_ms <= lost->last_ms;
    return role == GN_API_REKEY_OWNER && m->first_ms <= lost->last_ms;
}

static void choose_recipients(struct gn_rekey_plan *p, const struct gn_api_rekey *req)
{
    const struct lost_devices lost = survey_lost_devices(p, req);
    for (size_t i = 0; i < p->len; i++) {
        struct gn_api_rekey_member *m = &p->members[i];
        const bool was_removed = m->state == GN_API_REKEY_REMOVED;
        if (contains(req->keep, req->keep_len, &m->id))
            m->state = GN_API_REKEY_MEMBER;
        else if (was_removed || contains(req->without, req->without_len, &m->id))
            m->state = GN_API_REKEY_REMOVED;
        else
            m->state = !req->exact && is_trusted(p, i, &lost) ? GN_API_REKEY_MEMBER : GN_API_REKEY_UNCONFIRMED;
        p->is_leaving[i] = m->state != GN_API_REKEY_MEMBER && !was_removed;
    }
}

static enum gn_err add_unknown_recipients(struct gn_rekey_plan *p, const struct gn_api_rekey *req)
{
    uint8_t box[GN_KV_EPOCH_SEALED];
    for (const struct gn_id *id = req->keep; id && id < req->keep + req->keep_len; id++) {
        bool is_known = gn_id_eq(id, gn_host_id(p->env->host));
        for (size_t i = 0; i < p->len; i++)
            is_known |= gn_id_eq(id, &p->members[i].id);
        if (gn_box_seal(box, id->b, id))
            return fail_for_peer(p, GN_E_INVALID, id, "is not the id of a node");
        if (!is_known && p->len == GN_API_REKEY_MEMBERS_MAX)
            return fail_plan(p, GN_E_LIMIT, "too many members: a rekey can have at most 512");
        if (!is_known)
            p->members[p->len++] = (struct gn_api_rekey_member){.id = *id};
    }
    return GN_OK;
}

/* Returns true if the lost device may hold any writer key, because this node does not know which one it uses. */
static bool suspects_every_key(const struct gn_rekey_plan *p, const struct gn_api_rekey *req)
{
    bool readmits = false;
    for (size_t i = 0; i < p->len; i++) {
        const struct gn_member *m = gn_roster_find(p->roster, &p->members[i].id);
        if (p->is_leaving[i] && may_hold_any_key(p, i))
            return true;
        readmits |= m && (m->flags & GN_ROSTER_REMOVED) && p->members[i].state == GN_API_REKEY_MEMBER;
    }
    return req->without_len == 0 && !readmits;
}

/* Returns true if a recipient has not synced during the request, and may therefore have started to use any ticket. */
static bool has_absent_recipient(const struct gn_rekey_plan *p)
{
    for (size_t i = 0; i < p->len; i++) {
        const struct gn_member *entry = gn_members_find(p->table, &p->members[i].id);
        if (p->members[i].state == GN_API_REKEY_MEMBER && p->members[i].role != GN_API_REKEY_OWNER &&
            (!entry || entry->last.began_at < p->began_at))
            return true;
    }
    return false;
}

/* With `replaces_all`, each newly retired key gets a successor, even if no recipient is known to use that key. */
static void decide_fate(struct gn_rekey_plan *p, size_t index, bool suspects_all, bool replaces_all)
{
    const struct gn_kv_writers *writers = gn_replica_writers(p->replica);
    const struct gn_kv_grant *g = &writers->items[index];
    const bool was_retired = gn_kv_writers_is_retired(writers, &g->writer);
    bool has_recipient = false, has_leaver = false, has_unknown_recipient = replaces_all;
    for (size_t i = 0; i < p->len; i++) {
        const bool uses = gn_id_eq(&p->writers[i], &g->writer), gets_key = p->members[i].state == GN_API_REKEY_MEMBER;
        has_recipient |= uses && gets_key;
        has_leaver |= uses && p->is_leaving[i];
        has_unknown_recipient |= gets_key && p->members[i].role == GN_API_REKEY_UNKNOWN;
    }
    const bool is_unused = !has_recipient && !has_leaver && !was_retired && g->until == GN_KV_VERSION_MAX;
    if (!was_retired &&
        (g->until == 0 || g->until == GN_KV_UNTIL_HEIR || (has_recipient && !has_leaver && !suspects_all)))
        p->fates[index] = GN_REKEY_KEPT;
    else if (g->until == GN_KV_VERSION_MAX && (has_recipient || (!was_retired && has_unknown_recipient)))
        p->fates[index] = GN_REKEY_REPLACED;
    else
        p->fates[index] = GN_REKEY_ENDED;
    if (is_unused)
        p->tickets[p->tickets_len++] =
            (struct gn_api_writer){.id = g->writer, .name = gn_slice_of(g->name, g->name_len), .revoked = true};
}

/* Returns false if the successors would exceed the limit of writers. */
static bool decide_fates(struct gn_rekey_plan *p, bool suspects_all, bool replaces_all)
{
    const struct gn_kv_writers *writers = gn_replica_writers(p->replica);
    size_t grants = writers->len;
    p->tickets_len = 0;
    for (size_t i = 0; i < writers->len; i++) {
        decide_fate(p, i, suspects_all, replaces_all);
        grants += p->fates[i] == GN_REKEY_REPLACED;
    }
    return grants <= GN_KV_WRITERS_MAX;
}

enum gn_err gn_rekey_plan_make(struct gn_rekey_plan *p, const struct gn_api_rekey *req)
{
    enum gn_err err = check_request(p, req);
    if (err)
        return err;
    gn_rekey_plan_describe(p);
    choose_recipients(p, req);
    for (size_t i = 0; i < p->len; i++) {
        const struct gn_api_rekey_member *m = &p->members[i];
        if (m->role == GN_API_REKEY_OWNER && m->state == GN_API_REKEY_REMOVED)
            return fail_for_peer(p, GN_E_REFUSED, &m->id,
                                 "has the owner's key, which cannot be replaced. Copy the data to a new space");
        if (m->role == GN_API_REKEY_OWNER && m->state == GN_API_REKEY_UNCONFIRMED)
            return fail_for_peer(p, GN_E_REFUSED, &m->id,
                                 "has the owner's key, and is not confirmed. If that machine is yours, add it with "
                                 "--with. Otherwise copy the data to a new space");
    }
    err = add_unknown_recipients(p, req);
    const bool suspects_all = suspects_every_key(p, req);
    /* Successors that only an absent member might need must not prevent the removal of a device. */
    if (!err && !decide_fates(p, suspects_all, has_absent_recipient(p)) && !decide_fates(p, suspects_all, false))
        return fail_plan(p, GN_E_LIMIT,
                         "the new writer keys would exceed the limit of 256 writers, which includes retired keys. Copy "
                         "the data to a new space");
    return err;
}

/* ---- The record ---- */

struct draft {
    struct gn_kv_epoch epoch;
    struct gn_writer lists[GN_KV_EPOCH_LISTS];
};

static enum gn_err add_box(struct draft *d, const struct gn_id *node)
{
    uint8_t box[GN_KV_EPOCH_SEALED], tag[GN_KV_EPOCH_DIGEST];
    gn_kv_epoch_tag(tag, &d->epoch.secret_hash, node);
    gn_writer_bytes(&d->lists[GN_KV_EPOCH_TAGS], tag, sizeof tag);
    const enum gn_err err = gn_box_seal(box, d->epoch.secret, node);
    gn_writer_bytes(&d->lists[GN_KV_EPOCH_BOXES], node->b, GN_ID_BYTES);
    gn_writer_bytes(&d->lists[GN_KV_EPOCH_BOXES], box, sizeof box);
    return err;
}

/* Appends the 32-byte items that the list lacks. */
static void add_distinct(struct gn_writer *list, struct gn_slice items)
{
    for (size_t at = 0; at < items.len; at += 32U) {
        size_t known = 0;
        while (known < list->len && memcmp(list->data + known, items.data + at, 32) != 0)
            known += 32U;
        if (known == list->len)
            gn_writer_bytes(list, items.data + at, 32);
    }
}

static enum gn_err add_history(struct gn_rekey_plan *p, struct draft *d)
{
    const struct gn_kv_epochs *set = gn_epochs_records(p->epochs);
    struct gn_writer *keys = &d->lists[GN_KV_EPOCH_OLD_KEYS], *ids = &d->lists[GN_KV_EPOCH_SUPERSEDED];
    uint8_t key[32];
    if (set->len > 0)
        add_distinct(keys, gn_slice_of(set->items[0].lists[GN_KV_EPOCH_OLD_KEYS].data, 32));
    add_distinct(keys, gn_slice_of(gn_replica_ticket(p->replica)->read_key, 32));
    for (const struct gn_kv_epoch *e = set->items; e < set->items + set->len; e++) {
        gn_kv_epochs_read_key(key, e, 1);
        add_distinct(keys, gn_slice_of(key, sizeof key));
        add_distinct(ids, gn_slice_of(e->id.b, GN_ID_BYTES));
        add_distinct(ids, e->lists[GN_KV_EPOCH_SUPERSEDED]);
    }
    for (size_t i = 0; i < set->len; i++) /* The oldest keys are dropped when the list is full. */
        add_distinct(keys, set->items[i].lists[GN_KV_EPOCH_OLD_KEYS]);
    sodium_memzero(key, sizeof key);
    return ids->overflow ? fail_plan(p, GN_E_LIMIT, "the limit of 1024 rekeys is reached. Copy the data to a new space")
                         : GN_OK;
}

/* Adds the newest successor of the retired key, if there is one, so that a member can skip any number of rekeys. */
static enum gn_err add_successor(struct gn_rekey_plan *p, struct draft *d, const struct gn_id *retired)
{
    const struct gn_kv_writers *writers = gn_replica_writers(p->replica);
    struct gn_sodium_identity key;
    uint8_t box[GN_KV_EPOCH_SEALED], bytes[GN_KV_EPOCH_GRANT] = {0};
    find_last_successor(p->replica, &key, retired);
    const struct gn_kv_grant *last = gn_kv_writers_find(writers, &key.id);
    const enum gn_rekey_fate fate = p->fates[last - writers->items];
    struct gn_kv_grant grant = *last;
    enum gn_err err = GN_OK;
    if (fate == GN_REKEY_REPLACED) {
        derive_successor(p->replica, &key, &last->writer);
        grant.writer = key.id;
        grant.seq = 1;
        err = gn_kv_grant_sign(&grant, &writers->space, gn_replica_crypto(p->replica));
    }
    if (!err && fate != GN_REKEY_ENDED) {
        gn_kv_epoch_mask_seed(key.secret, d->epoch.secret, retired);
        err = gn_box_seal(box, key.secret, retired);
        (void)gn_kv_grant_encode(bytes, &grant);
        gn_writer_bytes(&d->lists[GN_KV_EPOCH_SUCCESSORS], retired->b, GN_ID_BYTES);
        gn_writer_bytes(&d->lists[GN_KV_EPOCH_SUCCESSORS], box, sizeof box);
        gn_writer_bytes(&d->lists[GN_KV_EPOCH_SUCCESSORS], bytes, sizeof bytes);
    }
    gn_sodium_crypto_wipe(&key);
    return err;
}

static int order_digests(const void *a, const void *b)
{
    return memcmp(a, b, GN_KV_EPOCH_DIGEST);
}

struct listing {
    const struct gn_rekey_plan *plan;
    struct draft *draft;
    bool is_damaged;
};

static bool list_retired_entry(void *data, const struct gn_space_entry *row)
{
    struct listing *l = data;
    const struct gn_kv_writers *writers = gn_replica_writers(l->plan->replica);
    uint8_t digest[GN_KV_EPOCH_DIGEST];
    struct gn_kv_entry e;
    l->is_damaged = gn_kv_entry_decode(&e, row->bytes) != GN_OK;
    const struct gn_kv_grant *g = l->is_damaged ? NULL : gn_kv_writers_find(writers, &e.writer);
    if (g && l->plan->fates[g - writers->items] != GN_REKEY_KEPT && !gn_kv_writers_refuses(writers, &e)) {
        gn_kv_epoch_digest(digest, &l->draft->epoch.secret_hash, &e);
        gn_writer_bytes(&l->draft->lists[GN_KV_EPOCH_DIGESTS], digest, sizeof digest);
    }
    return !l->is_damaged;
}

static enum gn_err add_retired_keys(struct gn_rekey_plan *p, struct draft *d)
{
    const struct gn_kv_writers *writers = gn_replica_writers(p->replica);
    struct gn_writer *digests = &d->lists[GN_KV_EPOCH_DIGESTS];
    struct listing listing = {.plan = p, .draft = d};
    enum gn_err err = GN_OK;
    for (size_t i = 0; i < writers->len && !err; i++) {
        if (p->fates[i] == GN_REKEY_KEPT)
            continue;
        gn_writer_bytes(&d->lists[GN_KV_EPOCH_RETIRED], writers->items[i].writer.b, GN_ID_BYTES);
        err = add_successor(p, d, &writers->items[i].writer);
    }
    if (!err && d->lists[GN_KV_EPOCH_RETIRED].len > 0)
        err = gn_replica_changes(p->replica, 0, list_retired_entry, &listing);
    if (!err && listing.is_damaged)
        return fail_plan(p, GN_E_CORRUPT, "cannot rekey, because the replica contains corrupt data. Restore a backup");
    if (!err && digests->overflow)
        return fail_plan(p, GN_E_LIMIT,
                         "the retired writers have more than 1000000 entries. Revoke those writers first, then rekey");
    qsort(digests->data, digests->len / GN_KV_EPOCH_DIGEST, GN_KV_EPOCH_DIGEST, order_digests);
    return err;
}

static enum gn_err fill_draft(struct gn_rekey_plan *p, struct draft *d)
{
    uint64_t mark = 0;
    const uint64_t entries = gn_replica_count(p->replica, &mark);
    for (enum gn_kv_epoch_list i = 0; i < GN_KV_EPOCH_LISTS; i++) {
        const size_t max = gn_kv_epoch_items_max(i);
        const size_t cap =
            gn_kv_epoch_item_size(i) * (i == GN_KV_EPOCH_DIGESTS && entries < max ? (size_t)entries : max);
        uint8_t *bytes = gn_alloc_zeroed(p->env->alloc, 1, cap + 1U);
        if (!bytes)
            return GN_E_NO_MEMORY;
        gn_writer_init(&d->lists[i], bytes, cap);
    }
    enum gn_err err = gn_os_random_fill(d->epoch.secret, sizeof d->epoch.secret);
    gn_kv_epoch_hash_secret(&d->epoch.secret_hash, d->epoch.secret);
    if (!err) /* This node's own box lets it follow after a restore. */
        err = add_box(d, gn_host_id(p->env->host));
    for (size_t i = 0; i < p->len && !err; i++)
        err = p->members[i].state == GN_API_REKEY_MEMBER ? add_box(d, &p->members[i].id) : GN_OK;
    if (!err && d->lists[GN_KV_EPOCH_BOXES].overflow)
        err = fail_plan(p, GN_E_LIMIT, "too many members: a rekey can have at most 512");
    if (!err)
        err = add_history(p, d);
    return err ? err : add_retired_keys(p, d);
}

enum gn_err gn_rekey_plan_sign(struct gn_rekey_plan *p, struct gn_kv_epochs *out)
{
    const struct gn_id *space = &gn_replica_ticket(p->replica)->space;
    const struct gn_crypto *crypto = gn_replica_crypto(p->replica);
    struct gn_kv_epoch *e = &out->items[0];
    struct draft d = {
        .epoch = {.number = gn_kv_epochs_number(gn_epochs_records(p->epochs)) + 1U, .time = gn_os_clock_wall()}};
    enum gn_err err = fill_draft(p, &d);
    for (size_t i = 0; i < GN_KV_EPOCH_LISTS; i++)
        d.epoch.lists[i] = gn_slice_of(d.lists[i].data, d.lists[i].len);
    uint8_t *bytes = err ? NULL : gn_alloc_zeroed(p->env->alloc, 1, gn_kv_epoch_size(d.epoch.lists));
    out->len = 0;
    if (bytes) {
        gn_kv_epoch_encode(bytes, &d.epoch, space, crypto);
        err = gn_kv_epoch_decode_header(e, bytes, space, crypto);
        err = err ? err : gn_kv_epoch_decode_body(e, bytes);
        memcpy(e->secret, d.epoch.secret, sizeof e->secret);
        e->bytes = bytes;
        out->len = 1;
    }
    for (size_t i = 0; i < GN_KV_EPOCH_LISTS; i++)
        gn_alloc_free(p->env->alloc, d.lists[i].data);
    sodium_memzero(&d, sizeof d);
    if (err)
        gn_epochs_discard(out, p->env->alloc);
    return err || bytes ? err : GN_E_NO_MEMORY;
}
