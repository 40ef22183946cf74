/* overlay/spaces/conflict.c - the version vectors of entries, and the records of losing writes. */
#include "overlay/spaces/conflict.h"

#include <string.h>

#define LOSER_FORMAT 1U
#define EXPIRY_SLACK_S 1U /* Expiry times are rounded to seconds. */

/* A version vector with one spare item. Each author appears once, and `floor` is the item of GN_KV_ANY_AUTHOR. */
struct version_vector {
    uint64_t floor;
    struct gn_kv_seen items[GN_KV_SEEN_MAX + 1U];
    size_t len;
};

static void raise_version(struct version_vector *v, struct gn_kv_seen seen)
{
    uint64_t *version = seen.author == GN_KV_ANY_AUTHOR ? &v->floor : NULL;
    for (size_t i = 0; i < v->len && !version; i++)
        if (v->items[i].author == seen.author)
            version = &v->items[i].version;
    if (!version)
        v->items[v->len++] = seen;
    else if (*version < seen.version)
        *version = seen.version;
}

static void merge_oldest_into_floor(struct version_vector *v)
{
    size_t oldest = 0;
    for (size_t i = 1; i < v->len; i++)
        oldest = v->items[i].version < v->items[oldest].version ? i : oldest;
    v->floor = v->floor > v->items[oldest].version ? v->floor : v->items[oldest].version;
    v->items[oldest] = v->items[--v->len];
}

/* Removes the oldest item that is followed by another item of the same node. Returns the new length. */
static size_t omit_earlier_run(struct gn_kv_seen *items, size_t len)
{
    size_t oldest = len;
    for (size_t i = 0; i < len; i++) {
        unsigned later = 0;
        for (size_t k = 0; k < len; k++)
            later +=
                gn_kv_conflict_is_same_node(items[k].author, items[i].author) && items[k].version > items[i].version;
        if (later > 0 && (oldest == len || items[i].version < items[oldest].version))
            oldest = i;
    }
    if (oldest < len)
        items[oldest] = items[--len];
    return len;
}

void gn_kv_conflict_inherit(struct gn_kv_entry *e, const struct gn_kv_entry *stored)
{
    struct version_vector v = {0};
    e->seen_len = 0;
    if (!stored)
        return;
    /* A version above stored->version results from a wrong clock, and would hide the conflicts of later writes. */
    for (size_t i = 0; i < stored->seen_len; i++)
        if (stored->seen[i].version <= stored->version)
            raise_version(&v, stored->seen[i]);
    if (stored->is_grouped)
        raise_version(&v, (struct gn_kv_seen){stored->author, stored->version});
    else
        v.floor = stored->version;
    if (v.len + (v.floor > 0) > GN_KV_SEEN_MAX)
        v.len = omit_earlier_run(v.items, v.len);
    while (v.len + (v.floor > 0) > GN_KV_SEEN_MAX)
        merge_oldest_into_floor(&v);
    if (v.floor > 0)
        e->seen[e->seen_len++] = (struct gn_kv_seen){GN_KV_ANY_AUTHOR, v.floor};
    for (size_t i = 0; i < v.len; i++)
        e->seen[e->seen_len++] = v.items[i];
}

uint64_t gn_kv_conflict_author(const struct gn_id *space, const struct gn_id *node, const struct gn_crypto *crypto)
{
    uint8_t hash[GN_KV_PLACE];
    gn_kv_entry_place(hash, space, gn_slice_of(node->b, GN_ID_BYTES), crypto);
    return gn_load_u64(hash) | 1U;
}

bool gn_kv_conflict_is_resolved(const struct gn_kv_entry *e, struct gn_kv_seen loser)
{
    for (size_t i = 0; i < e->seen_len; i++)
        if (e->seen[i].author == loser.author && e->seen[i].version == loser.version)
            return true;
    return false;
}

void gn_kv_conflict_resolve(struct gn_kv_entry *e, const struct gn_kv_seen *losers, size_t len)
{
    for (size_t i = 0; i < len && e->seen_len + len > GN_KV_SEEN_MAX; i++)
        e->seen_len = (uint8_t)omit_earlier_run(e->seen, e->seen_len);
    for (size_t i = 0; i < len && e->seen_len < GN_KV_SEEN_MAX; i++)
        if (!gn_kv_conflict_is_resolved(e, losers[i]))
            e->seen[e->seen_len++] = losers[i];
}

bool gn_kv_conflict_is_same_write(const struct gn_kv_entry *a, const struct gn_kv_entry *b)
{
    return a->version == b->version && (a->author == b->author || !a->is_grouped || !b->is_grouped);
}

enum gn_kv_order gn_kv_conflict_order(const struct gn_kv_entry *loser, const struct gn_kv_entry *winner)
{
    enum gn_kv_order order = GN_KV_CONCURRENT;
    if (gn_kv_conflict_is_same_write(loser, winner))
        return GN_KV_SEEN;
    if (!winner->is_grouped && winner->version > loser->version)
        return loser->is_grouped ? GN_KV_UNCERTAIN : GN_KV_SEEN;
    for (size_t i = 0; i < winner->seen_len; i++) {
        const struct gn_kv_seen *seen = &winner->seen[i];
        if (seen->version < loser->version)
            continue;
        if (seen->author == loser->author || !loser->is_grouped)
            return GN_KV_SEEN;
        if (seen->author == GN_KV_ANY_AUTHOR ||
            (winner->seen_len == GN_KV_SEEN_MAX && gn_kv_conflict_is_same_node(seen->author, loser->author)))
            order = GN_KV_UNCERTAIN;
    }
    return order;
}

bool gn_kv_conflict_has_effect(const struct gn_kv_entry *loser, const struct gn_kv_entry *winner, gn_wall_s wall)
{
    return gn_kv_entry_is_live((loser->flags & GN_KV_TOMBSTONE) ? winner : loser, wall);
}

bool gn_kv_conflict_may_be_renewal(const struct gn_kv_entry *e)
{
    for (size_t i = 0; i < e->seen_len; i++)
        if (e->seen[i].version + 1U == e->version)
            return !(e->flags & GN_KV_TOMBSTONE);
    return false;
}

static const uint8_t conditional_mark[] = {'c', 'o', 'n', 'd'};

void gn_kv_conflict_mark_conditional(struct gn_kv_entry *e)
{
    memcpy(e->salt, conditional_mark, sizeof conditional_mark);
}

bool gn_kv_conflict_is_conditional(const struct gn_kv_entry *e)
{
    return e->is_grouped && memcmp(e->salt, conditional_mark, sizeof conditional_mark) == 0;
}

static const uint8_t renewal_mark[] = {'r', 'n'}; /* The number of renewals follows as a u16. */

static uint16_t count_renewals(const struct gn_kv_entry *e)
{
    const bool is_counted = gn_kv_conflict_may_be_renewal(e) && memcmp(e->salt, renewal_mark, sizeof renewal_mark) == 0;
    return is_counted ? gn_load_u16(e->salt + sizeof renewal_mark) : 0;
}

void gn_kv_conflict_mark_renewal(struct gn_kv_entry *e, const struct gn_kv_entry *stored)
{
    if (gn_kv_conflict_is_conditional(stored)) {
        gn_kv_conflict_mark_conditional(e);
        return;
    }
    const uint16_t earlier = count_renewals(stored);
    memcpy(e->salt, renewal_mark, sizeof renewal_mark);
    gn_store_u16(e->salt + sizeof renewal_mark, (uint16_t)(earlier + (earlier < UINT16_MAX)));
}

static bool has_seen_author_since(const struct gn_kv_entry *e, uint64_t author, uint64_t version)
{
    for (size_t i = 0; i < e->seen_len; i++)
        if (e->seen[i].author == author && e->seen[i].version >= version)
            return true;
    return false;
}

bool gn_kv_conflict_is_lost_renewal(const struct gn_kv_entry *loser, const struct gn_kv_entry *winner)
{
    /* If the removal of an expiry loses, the value will be lost when it expires. */
    const uint16_t renewals = loser->expires != 0 ? count_renewals(loser) : 0;
    const uint64_t written = loser->version - renewals;
    /* The writes from that version on have the same value, so the winner's author needs to have seen only one. */
    for (size_t i = 0; i < loser->seen_len && renewals > 0; i++) {
        const struct gn_kv_seen *write = &loser->seen[i];
        const bool has_value = write->author != GN_KV_ANY_AUTHOR && write->version >= written;
        if (has_value && has_seen_author_since(winner, write->author, written))
            return true;
    }
    return false;
}

bool gn_kv_conflict_depends_on_values(const struct gn_kv_entry *loser, const struct gn_kv_entry *winner)
{
    if ((loser->flags | winner->flags) & GN_KV_TOMBSTONE)
        return false;
    /* The version of a renewal does not show its time, so the winner's expiry may be the outdated one. */
    if (gn_kv_conflict_may_be_renewal(loser))
        return loser->expires == winner->expires;
    return winner->expires == 0 || (loser->expires != 0 && loser->expires <= winner->expires + EXPIRY_SLACK_S);
}

struct gn_slice gn_kv_loser_encode(uint8_t *out, const struct gn_kv_loser *loser)
{
    out[0] = LOSER_FORMAT;
    out[1] = (uint8_t)loser->state;
    gn_store_u64(out + 2, loser->version);
    if (loser->entry.bytes.len > 0)
        memcpy(out + GN_KV_LOSER_FIXED, loser->entry.bytes.data, loser->entry.bytes.len);
    return gn_slice_of(out, GN_KV_LOSER_FIXED + loser->entry.bytes.len);
}

enum gn_err gn_kv_loser_decode(struct gn_kv_loser *out, struct gn_slice bytes)
{
    if (bytes.len < GN_KV_LOSER_FIXED)
        return GN_E_MALFORMED;
    if (bytes.data[0] != LOSER_FORMAT)
        return GN_E_VERSION;
    if (bytes.data[1] > GN_KV_LOSER_DISMISSED)
        return GN_E_MALFORMED;
    *out = (struct gn_kv_loser){.state = (enum gn_kv_loser_state)bytes.data[1], .version = gn_load_u64(bytes.data + 2)};
    const struct gn_slice entry = gn_slice_of(bytes.data + GN_KV_LOSER_FIXED, bytes.len - GN_KV_LOSER_FIXED);
    if (out->state == GN_KV_LOSER_DISMISSED)
        return entry.len == 0 ? GN_OK : GN_E_MALFORMED;
    const enum gn_err err = gn_kv_entry_decode(&out->entry, entry);
    return err || out->entry.version == out->version ? err : GN_E_MALFORMED;
}
