/* node/spaces/sync/outgoing.c - walks through a replica's changes, and replaces each grouped entry with its group. */
#include "node/spaces/sync/outgoing.h"

#include "base/map.h"
#include "overlay/spaces/conflict.h"
#include "overlay/spaces/whole.h"

struct outgoing_walk {
    struct gn_outgoing *out;
    struct gn_map groups; /* The set of groups that have been added. */
    /* The group and change number of the row at which the visitor has paused, because it cannot call the store. */
    uint64_t group, change;
};

static bool visit_outgoing_row(void *data, const struct gn_space_entry *row)
{
    struct outgoing_walk *w = data;
    struct gn_outgoing *out = w->out;
    const uint64_t group = gn_space_groups_number_of(row->group);
    out->rows_left--;
    if (!gn_map_get(&w->groups, &group) && out->select(out->data, row)) {
        w->group = group;
        w->change = row->change;
        out->is_stopped = group == 0 && !out->add(out->data, row->bytes, 1);
        if (group != 0 || out->is_stopped)
            return false;
        out->items++;
    }
    out->change = row->change;
    return out->rows_left > 0;
}

/* Returns false if the item must be omitted. */
static bool admit_parts(struct outgoing_walk *w, const struct gn_replica *r, const struct gn_kv_parts *parts)
{
    struct gn_outgoing *out = w->out;
    /* Another author's entry has replaced a key of this node's batch, and may itself be a part of a batch. */
    out->needs_sync |= gn_replica_gaps(r).displaced > out->after;
    if (!gn_kv_conflict_is_same_node(parts->author, gn_replica_author_id(r)))
        return false;
    /* An expiry or a conflict gives one row a new change number, and leaves the rest of its batch behind. */
    const bool has_moved = w->group <= out->after;
    if (has_moved) {
        out->needs_sync |= !out->has_earlier_changes;
        return false;
    }
    if (parts->spread_version != 0 && parts->spread_version != out->version) {
        out->version = parts->spread_version;
        out->boundary = (struct gn_outgoing_boundary){.change = out->change, .items = out->items};
    }
    return true;
}

bool gn_outgoing_may_end_at_boundary(const struct gn_outgoing *out, const struct gn_replica *r)
{
    return out->boundary.items > 0 && gn_replica_gaps(r).replaced <= out->after;
}

static enum gn_err add_outgoing_group(struct outgoing_walk *w, struct gn_replica *r)
{
    struct gn_space_groups_packed packed;
    struct gn_slice item;
    void *unused = NULL;
    const enum gn_err err = gn_replica_pack(r, &item, &packed, w->group);
    if (err)
        return err;
    const struct gn_kv_parts parts = gn_kv_whole_find_encoded_parts(item);
    if (parts.writes == 0 || admit_parts(w, r, &parts)) {
        w->out->is_stopped = !w->out->add(w->out->data, item, packed.entries);
        if (w->out->is_stopped)
            return GN_OK;
        w->out->has_parts |= parts.writes != 0;
        w->out->items++;
    }
    w->out->change = packed.through > w->change ? packed.through : w->change;
    return packed.entries > 1 ? gn_map_add(&w->groups, &unused, &w->group) : GN_OK;
}

enum gn_err gn_outgoing_walk(struct gn_outgoing *out, struct gn_replica *r, const struct gn_alloc *alloc)
{
    struct outgoing_walk w = {.out = out};
    enum gn_err err = GN_OK;
    gn_map_init(&w.groups, alloc, sizeof w.group, 0, 0);
    out->is_stopped = false;
    for (bool more = true; more && !err && !out->is_stopped && !out->needs_sync && out->rows_left > 0;) {
        w.group = 0;
        err = gn_replica_changes(r, out->change, visit_outgoing_row, &w);
        more = w.group != 0;
        if (!err && more)
            err = add_outgoing_group(&w, r);
    }
    gn_map_fini(&w.groups);
    return err;
}
