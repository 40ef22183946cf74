/* node/spaces/sync/outgoing.c - walks through a replica's changes, and replaces each grouped entry with its group. */
#include "node/spaces/sync/outgoing.h"

#include "base/map.h"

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
    }
    out->change = row->change;
    return out->rows_left > 0;
}

static enum gn_err add_outgoing_group(struct outgoing_walk *w, struct gn_replica *r)
{
    struct gn_space_groups_packed packed;
    struct gn_slice item;
    void *unused = NULL;
    const enum gn_err err = gn_replica_pack(r, &item, &packed, w->group);
    if (err)
        return err;
    w->out->is_stopped = !w->out->add(w->out->data, item, packed.entries);
    if (w->out->is_stopped)
        return GN_OK;
    w->out->change = packed.through > w->change ? packed.through : w->change;
    return packed.entries > 1 ? gn_map_add(&w->groups, &unused, &w->group) : GN_OK;
}

enum gn_err gn_outgoing_walk(struct gn_outgoing *out, struct gn_replica *r, const struct gn_alloc *alloc)
{
    struct outgoing_walk w = {.out = out};
    enum gn_err err = GN_OK;
    gn_map_init(&w.groups, alloc, sizeof w.group, 0, 0);
    out->is_stopped = false;
    for (bool more = true; more && !err && !out->is_stopped && out->rows_left > 0;) {
        w.group = 0;
        err = gn_replica_changes(r, out->change, visit_outgoing_row, &w);
        more = w.group != 0;
        if (!err && more)
            err = add_outgoing_group(&w, r);
    }
    gn_map_fini(&w.groups);
    return err;
}
