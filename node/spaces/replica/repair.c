/* node/spaces/replica/repair.c - starts a repair of the store, and tracks the replicas that the repair has left
 * incomplete. */
#include "node/spaces/replica/repair.h"

#include <string.h>

#include "base/os_clock.h"
#include "node/spaces/rekey/revoked_writers.h"
#include "storage/spaces/lmdb_repair.h"

/* A repair blocks the event loop, so a bad disk must not repeat it constantly. */
#define REPAIR_INTERVAL GN_MINUTES(1)

bool gn_repair_store(struct gn_spaces_store *store, gn_time_us *retry_at, const struct gn_spaces_env *env)
{
    struct gn_space_store *db = gn_spaces_store_db(store);
    if (!gn_lmdb_space_is_damaged(db) || gn_os_clock_now() < *retry_at)
        return false;
    (void)gn_spaces_store_commit(store);
    const enum gn_err err = gn_spaces_store_fail_on(store, gn_lmdb_repair_store(db));
    *retry_at = gn_os_clock_now() + REPAIR_INTERVAL;
    if (!err)
        GN_LOG(env->log, GN_LOG_WARN, "spaces.store.repaired", GN_F_STR("found", "by a read"));
    gn_spaces_store_notify(store);
    return !gn_lmdb_space_is_damaged(db);
}

/* ---- Groups that have lost an entry or their record ---- */

/* No member would accept an entry without its proof. This node signs its own entries again, and turns the entries of
 * other writers into conflicts until a sync delivers them with a new proof. */
static enum gn_err regroup_entry(struct gn_replica *r, const uint8_t place[GN_KV_PLACE])
{
    struct gn_space_groups *groups = gn_replica_groups(r);
    struct gn_space_entry row;
    struct gn_kv_entry e;
    unsigned index = 0;
    enum gn_err err = gn_replica_reserve_urgent(r);
    if (!err)
        err = gn_lmdb_space_get(groups->db, &row, groups->number, place);
    if (err)
        return err;
    if (gn_kv_entry_decode(&e, row.bytes))
        return gn_lmdb_space_remove(groups->db, groups->number, place);
    const struct gn_sodium_identity *key = gn_replica_key_of(r, &e.writer);
    if (!key) {
        err = gn_conflict_store_add(gn_replica_conflicts(r), &e);
        return err && err != GN_E_STALE ? err : gn_lmdb_space_remove(groups->db, groups->number, place);
    }
    err = gn_space_groups_add(groups, &index, key, &row.hash, row.bytes.len);
    if (!err) /* Closing the previous group may have moved the row. */
        err = gn_lmdb_space_get(groups->db, &row, groups->number, place);
    if (err)
        return err;
    row.group = gn_space_groups_keep(groups, index, place);
    return gn_spaces_store_renumber(gn_replica_store(r), &row, groups->number);
}

static bool find_grouped_row(void *data, const struct gn_space_entry *row)
{
    *(struct gn_space_entry *)data = *row;
    return row->group == 0;
}

static enum gn_err regroup_entries(struct gn_replica *r)
{
    struct gn_spaces_store *store = gn_replica_store(r);
    const uint64_t last = gn_spaces_store_last_change(store), lost = gn_spaces_store_lost(store);
    struct gn_space_entry row = {0};
    struct gn_space_groups_packed packed = {0};
    struct gn_slice item;
    enum gn_err err = GN_OK;
    for (uint64_t group = 0; !err;) {
        row.group = 0;
        err = gn_replica_changes(r, row.change, find_grouped_row, &row);
        if (err || row.group == 0 || row.change > last)
            break;
        if (group != gn_space_groups_number_of(row.group)) {
            group = gn_space_groups_number_of(row.group);
            err = gn_replica_pack(r, &item, &packed, group);
        }
        if (err == GN_E_CORRUPT || (!err && !(packed.present & gn_kv_group_bit(row.group % GN_KV_GROUP_MAX))))
            err = regroup_entry(r, row.place);
    }
    if (gn_spaces_store_fail_on(store, err) == GN_OK)
        (void)gn_spaces_store_commit(store);
    return gn_spaces_store_lost(store) == lost ? GN_OK : gn_spaces_store_why_lost(store);
}

/* ---- The refill ---- */

static void log_for_space(const struct gn_repair *r, enum gn_log_level level, const char *event)
{
    GN_LOG(gn_replica_env(r->replica)->log, level, event, GN_F_ID("space", &gn_replica_ticket(r->replica)->space));
}

static void start_refill(struct gn_repair *r)
{
    r->phase = regroup_entries(r->replica) ? GN_REPAIR_REGROUPING : GN_REPAIR_REFILLING;
    r->since = gn_os_clock_now();
    gn_replica_request_sync(r->replica);
}

bool gn_repair_is_marked(const struct gn_replica *replica)
{
    struct gn_slice note;
    return gn_replica_note(replica, &note, GN_SPACE_INFO_DAMAGED) == GN_OK && note.len > 0;
}

void gn_repair_load(struct gn_repair *r, struct gn_replica *replica, struct gn_members *members)
{
    struct gn_slice note;
    *r = (struct gn_repair){.replica = replica, .members = members};
    if (!gn_repair_is_marked(replica))
        return;
    r->is_rewound = gn_replica_note(replica, &note, GN_SPACE_INFO_DAMAGED) == GN_OK &&
                    gn_slice_eq(note, gn_slice_str(GN_SPACE_DAMAGE_REWOUND));
    log_for_space(r, GN_LOG_WARN, "spaces.damaged");
    gn_replica_renew_author(replica); /* A new write has not seen the lost writes of this node. */
    gn_conflict_store_invalidate(gn_replica_conflicts(replica));
    gn_replica_check_again(replica); /* The lost commits may have removed the entries of a revoked writer. */
    start_refill(r);
}

static bool is_refilled(const struct gn_repair *r)
{
    for (size_t i = 0; i < gn_members_len(r->members); i++) {
        const struct gn_member *m = gn_members_at(r->members, i);
        if (m->last.began_at >= r->since && m->equal_at >= m->last.began_at && !m->last.is_incomplete)
            return true;
    }
    return false;
}

void gn_repair_tick(struct gn_repair *r)
{
    if (r->phase == GN_REPAIR_REGROUPING && gn_os_clock_now() - r->since >= REPAIR_INTERVAL)
        start_refill(r);
    else if (r->phase == GN_REPAIR_REFILLING && is_refilled(r) && gn_repair_accept(r) == GN_OK)
        log_for_space(r, GN_LOG_INFO, "spaces.refilled");
}

bool gn_repair_is_damaged(const struct gn_repair *r)
{
    return r->phase != GN_REPAIR_INTACT;
}

bool gn_repair_is_usable(const struct gn_repair *r)
{
    return r->is_rewound && gn_replica_ticket(r->replica)->is_owner && gn_members_known_len(r->members) == 0;
}

enum gn_err gn_repair_accept(struct gn_repair *r)
{
    if (r->phase != GN_REPAIR_REFILLING)
        return GN_OK;
    enum gn_err err = gn_replica_set_urgent_note(r->replica, GN_SPACE_INFO_DAMAGED, gn_slice_of(NULL, 0));
    if (!err)
        err = gn_spaces_store_commit(gn_replica_store(r->replica));
    if (err)
        return err;
    r->phase = GN_REPAIR_INTACT;
    gn_spaces_store_commit_soon(gn_replica_store(r->replica)); /* The watches then report that they have caught up. */
    gn_replica_request_sync(r->replica); /* Other members may be waiting for a complete replica. */
    return GN_OK;
}

/* ---- Locked replicas ---- */

/* Returns the number of the first locked replica after `number`, or 0. */
static uint32_t next_locked(struct gn_spaces_store *store, uint32_t number)
{
    struct gn_space_store *db = gn_spaces_store_db(store);
    while (db && gn_lmdb_space_number(db, &number, number) == GN_OK)
        if (gn_spaces_store_is_locked(store, number))
            return number;
    return 0;
}

size_t gn_repair_count_locked(struct gn_spaces_store *store)
{
    size_t count = 0;
    for (uint32_t number = 0; (number = next_locked(store, number));)
        count += !gn_spaces_store_is_empty(store, number);
    return count;
}

bool gn_repair_has_lost_space(struct gn_spaces_store *store)
{
    for (uint32_t number = 0; (number = next_locked(store, number));)
        if (gn_spaces_store_is_empty(store, number))
            return gn_lmdb_repair_has_copy(gn_spaces_store_db(store));
    return false;
}

/* The place of an entry is a hash of the space's id and the key, so any entry identifies the space. */
uint32_t gn_repair_find_locked(struct gn_spaces_store *store, const struct gn_id *space)
{
    struct gn_crypto crypto;
    gn_sodium_crypto_init(&crypto, NULL);
    for (uint32_t number = 0; (number = next_locked(store, number));) {
        uint8_t place[GN_KV_PLACE] = {0};
        struct gn_space_entry row;
        struct gn_kv_entry e;
        if (gn_lmdb_space_next(gn_spaces_store_db(store), &row, number, place) || gn_kv_entry_decode(&e, row.bytes))
            continue;
        gn_kv_entry_place(place, space, e.key, &crypto);
        if (memcmp(place, row.place, sizeof place) == 0)
            return number;
    }
    return 0;
}
