/* node/spaces/sync/source.h - the callbacks through which a sync session reads a replica. */
#ifndef GN_NODE_SPACES_SYNC_SOURCE_H
#define GN_NODE_SPACES_SYNC_SOURCE_H

#include "overlay/spaces/session.h"
#include "storage/spaces/lmdb_space.h"

/* Encodes a stored group, as gn_kv_source.group does. */
typedef enum gn_err (*gn_spaces_pack_fn)(void *data, struct gn_slice *item, uint64_t group);

struct gn_spaces_source {
    struct gn_kv_source calls;
    struct gn_space_store *db;
    uint32_t number; /* The number that identifies the space in `db`. */
    const struct gn_kv_writers *writers;
    gn_spaces_pack_fn pack;
    void *pack_data;
    uint64_t unlisted;
};

/* Borrows `db` and `writers`. `s` must not move afterwards, because s->calls points to it. */
void gn_spaces_source_init(struct gn_spaces_source *s, struct gn_space_store *db, uint32_t number,
                           const struct gn_kv_writers *writers, gn_spaces_pack_fn pack, void *pack_data);
/* Works like gn_kv_source.next for the first entry after the change number `*change`, which it then advances. */
enum gn_err gn_spaces_source_next_change(const struct gn_kv_source *calls, struct gn_slice *entry, uint64_t *group,
                                         uint64_t *change);
/* Returns how often the source with these `calls` has skipped an entry of a retired key that no rekey lists. */
uint64_t gn_spaces_source_unlisted(const struct gn_kv_source *calls);

#endif
