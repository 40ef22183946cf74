/* node/spaces/sync/delivery.c - copies the held items into one buffer, and writes them to one batch of the store. */
#include "node/spaces/sync/delivery.h"

#include "base/check.h"
#include "base/minmax.h"
#include "node/spaces/conflicts/purge.h"

#define RECORD_HEADER 5U

static const struct gn_alloc *allocator_of(const struct gn_delivery *d)
{
    return gn_replica_env(d->replica)->alloc;
}

static size_t record_size(const struct gn_kv_item *item, struct gn_slice bytes)
{
    return RECORD_HEADER + item->len * GN_ID_BYTES + bytes.len;
}

/* ---- Holding ---- */

static bool reserve_record(struct gn_delivery *d, const struct gn_kv_item *item, struct gn_slice bytes)
{
    const size_t size = record_size(item, bytes), shared = d->shared_bytes ? *d->shared_bytes : 0;
    const size_t held = d->records.len + size;
    const bool fits_delivery = d->entries + item->len <= GN_DELIVERY_ENTRIES_MAX && held <= GN_DELIVERY_BYTES_MAX;
    const bool fits_node = held <= GN_DELIVERY_BYTES_MIN || shared + size <= GN_DELIVERY_SHARED_MAX;
    return fits_delivery && fits_node && gn_buffer_room(&d->records, allocator_of(d), size);
}

enum gn_kv_action gn_delivery_decide(struct gn_delivery *d, const struct gn_intake *in, struct gn_slice bytes)
{
    struct gn_kv_delivery state = {.route = d->route,
                                   .is_first_sync = gn_members_is_incomplete(d->members),
                                   .has_spilled = d->has_spilled,
                                   .is_cut = d->has_refused};
    /* Classifying an item costs lookups, which are wasted if even a part would be stored. */
    if (gn_kv_whole_decide(&state, GN_KV_ARRIVES_PART) == GN_KV_STORE)
        return GN_KV_STORE;
    const enum gn_kv_arrival arrival = gn_intake_classify(d->replica, in);
    state.has_room = arrival != GN_KV_ARRIVES_WHOLE && d->route != GN_KV_BY_TURN && reserve_record(d, &in->item, bytes);
    const enum gn_kv_action action = gn_kv_whole_decide(&state, arrival);
    d->has_spilled |= action == GN_KV_SPILL;
    d->has_refused |= action == GN_KV_REFUSE;
    return action;
}

static uint64_t latest_version_of(const struct gn_kv_item *item)
{
    uint64_t latest = 0;
    for (unsigned i = 0; i < item->proof.size; i++) {
        struct gn_kv_entry e;
        if (item->entries[i].len > 0 && gn_kv_entry_decode(&e, item->entries[i]) == GN_OK)
            latest = gn_max(latest, e.version);
    }
    return latest;
}

enum gn_err gn_delivery_hold(struct gn_delivery *d, struct gn_intake *in, struct gn_slice bytes)
{
    const struct gn_kv_item *item = &in->item;
    const size_t size = record_size(item, bytes);
    struct gn_id leaves[GN_KV_GROUP_MAX];
    struct gn_writer w;
    gn_intake_hash(d->replica, in, leaves);
    if (!in->is_verified &&
        !gn_kv_item_verify(item, leaves, &gn_replica_ticket(d->replica)->space, gn_replica_crypto(d->replica)))
        return GN_E_AUTH;
    uint8_t *room = gn_buffer_room(&d->records, allocator_of(d), size);
    GN_CHECK(room != NULL); /* gn_delivery_decide has reserved it. */
    gn_writer_init(&w, room, size);
    gn_writer_u32(&w, (uint32_t)bytes.len);
    gn_writer_u8(&w, (uint8_t)item->len);
    for (unsigned i = 0; i < item->proof.size; i++)
        if (item->entries[i].len > 0)
            gn_writer_bytes(&w, leaves[i].b, GN_ID_BYTES);
    gn_writer_bytes(&w, bytes.data, bytes.len);
    GN_CHECK(w.len == size && !w.overflow);
    gn_buffer_grow(&d->records, size);
    d->items++;
    d->entries += item->len;
    if (d->shared_bytes)
        *d->shared_bytes += size;
    in->latest = latest_version_of(item);
    return GN_OK;
}

void gn_delivery_fini(struct gn_delivery *d)
{
    if (!d->replica)
        return;
    if (d->shared_bytes)
        *d->shared_bytes -= d->records.len;
    gn_buffer_fini(&d->records, allocator_of(d));
    d->records = (struct gn_buffer){0};
    d->items = d->entries = 0;
}

/* ---- Storing ---- */

static enum gn_err store_next_record(struct gn_reader *records, enum gn_intake_scope scope,
                                     const struct gn_delivery_sink *sink)
{
    struct gn_id hashes[GN_KV_GROUP_MAX];
    struct gn_intake in = {.is_verified = true, .hashes = hashes, .scope = scope};
    const size_t len = gn_reader_u32(records), entries = gn_reader_u8(records);
    gn_reader_copy(records, hashes, entries * sizeof *hashes);
    const enum gn_err err = gn_kv_item_decode(&in.item, gn_reader_take(records, len));
    GN_CHECK(!err && !records->failed);
    return sink->store(sink->owner, &in);
}

/* A full store could never free any room if the values that do not fit kept the deletions out. Returns true if all
 * deletions were examined. A refusal for lack of room skips the rest of its item. */
static bool store_held_deletions(const struct gn_delivery *d, const struct gn_delivery_sink *sink)
{
    struct gn_reader records;
    bool has_examined_all = true;
    gn_reader_init(&records, gn_buffer_slice(&d->records));
    while (gn_reader_left(&records) > 0) {
        /* The second pass repeats any refusal. */
        const enum gn_err err = store_next_record(&records, GN_INTAKE_DELETIONS, sink);
        has_examined_all &= gn_kv_refusal_of(err) != GN_KV_REFUSED_SPACE;
    }
    return has_examined_all;
}

static enum gn_err loss_since(const struct gn_spaces_store *store, uint64_t lost)
{
    return gn_spaces_store_lost(store) == lost ? GN_OK : gn_spaces_store_why_lost(store);
}

void gn_delivery_store(struct gn_delivery *d, const struct gn_delivery_sink *sink)
{
    struct gn_spaces_store *store = gn_replica_store(d->replica);
    struct gn_reader records;
    if (d->items == 0)
        return;
    const bool has_examined_deletions = gn_spaces_store_is_full(store) && store_held_deletions(d, sink);
    /* A failed batch may have contained entries that have replaced the other keys of the held batches. */
    enum gn_err err = loss_since(store, d->lost);
    if (!err)
        err = gn_spaces_store_pin(store, d->entries);
    gn_reader_init(&records, gn_buffer_slice(&d->records));
    for (size_t i = 0; i < d->items; i++) {
        err = err ? err : loss_since(store, d->lost);
        sink->judged(sink->owner, err ? err : store_next_record(&records, GN_INTAKE_PINNED, sink));
    }
    gn_spaces_store_unpin(store);
    /* A full store must be able to confirm the purge that gives it room. */
    if (err && !has_examined_deletions)
        gn_purge_note_unexamined(d->replica);
    gn_delivery_fini(d);
}

void gn_delivery_end(struct gn_delivery *d, bool is_cut, const struct gn_delivery_sink *sink)
{
    const struct gn_kv_delivery state = {.route = d->route, .is_cut = is_cut || d->has_refused};
    if (gn_kv_whole_decide(&state, GN_KV_ARRIVES_END) == GN_KV_COMMIT)
        gn_delivery_store(d, sink);
    for (size_t i = 0; i < d->items; i++)
        sink->judged(sink->owner, GN_E_STALE);
    gn_delivery_fini(d);
}
