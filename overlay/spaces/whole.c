/* overlay/spaces/whole.c - the marks of a batch's entries, and the decision when to hold them. */
#include "overlay/spaces/whole.h"

#define MARK_AT 4U /* The position of the tag in the salt. The number of the mark follows it. */
#define MARK_TAG 0xbaU

void gn_kv_whole_set_mark(struct gn_kv_entry *e, enum gn_kv_mark mark)
{
    if (mark != GN_KV_UNMARKED)
        e->salt[MARK_AT] = MARK_TAG;
    if (e->salt[MARK_AT] == MARK_TAG)
        e->salt[MARK_AT + 1U] = (uint8_t)mark;
}

enum gn_kv_mark gn_kv_whole_mark(const struct gn_kv_entry *e)
{
    const uint8_t number = e->salt[MARK_AT + 1U];
    const bool is_marked = e->is_grouped && e->salt[MARK_AT] == MARK_TAG && number <= GN_KV_MARK_RENEWAL;
    return is_marked ? (enum gn_kv_mark)number : GN_KV_UNMARKED;
}

struct gn_kv_parts gn_kv_whole_find_parts(const struct gn_kv_item *item)
{
    const bool is_complete_group = item->len == item->proof.size;
    struct gn_kv_parts parts = {0};
    for (unsigned i = 0; item->is_group && i < item->proof.size; i++) {
        struct gn_kv_entry e;
        if (item->entries[i].len == 0 || gn_kv_entry_decode(&e, item->entries[i]))
            continue;
        const enum gn_kv_mark mark = gn_kv_whole_mark(&e);
        if (mark == GN_KV_MARK_RENEWAL)
            parts.renewals |= gn_kv_group_bit(i);
        if (mark == GN_KV_MARK_SPREAD)
            parts.spread_version = e.version;
        if (mark == GN_KV_MARK_SPREAD || (mark == GN_KV_MARK_ONE_GROUP && !is_complete_group)) {
            parts.writes |= gn_kv_group_bit(i);
            parts.author = e.author;
        }
    }
    return parts;
}

struct gn_kv_parts gn_kv_whole_find_encoded_parts(struct gn_slice item)
{
    struct gn_kv_item decoded;
    return gn_kv_item_decode(&decoded, item) ? (struct gn_kv_parts){0} : gn_kv_whole_find_parts(&decoded);
}

enum gn_kv_action gn_kv_whole_decide(const struct gn_kv_delivery *d, enum gn_kv_arrival arrival)
{
    if (arrival == GN_KV_ARRIVES_END)
        return d->is_cut ? GN_KV_DROP : GN_KV_COMMIT;
    /* A replica that is known to have parts gains nothing by holding, and an interruption would undo its progress. */
    if (arrival == GN_KV_ARRIVES_WHOLE || d->is_first_sync || d->has_spilled)
        return GN_KV_STORE;
    switch (d->route) {
    case GN_KV_BY_CONVERSATION: /* No other route could deliver more, so the replica must not refuse. */
        return d->has_room ? GN_KV_HOLD : GN_KV_SPILL;
    case GN_KV_BY_SHORTCUT: /* A renewal can be much younger than its batch, which the shortcut then lacks. */
        return arrival == GN_KV_ARRIVES_PART && d->has_room && !d->is_cut ? GN_KV_HOLD : GN_KV_REFUSE;
    case GN_KV_BY_TURN:
        break;
    }
    return GN_KV_REFUSE;
}
