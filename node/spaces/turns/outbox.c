/* node/spaces/turns/outbox.c - encodes messages for the channel, and packs the stored entries into items. */
#include "node/spaces/turns/outbox.h"

#include <string.h>

#include "overlay/spaces/conflict.h"

static_assert(GN_TURN_HEADER + GN_TURN_ASK_FIXED + GN_TURN_PLACES_MAX * GN_TURN_KEY_BYTES <= GN_CHANNEL_MESSAGE_MAX &&
                  GN_TURN_HEADER + GN_KV_ITEM_MAX <= GN_CHANNEL_MESSAGE_MAX,
              "every message must fit into the channel");

struct sent_group {
    struct gn_id to;
    uint64_t group;
};

void gn_turn_outbox_begin(struct gn_turn_outbox *o, struct gn_replica *replica, struct gn_channel *channel,
                          bool is_reply)
{
    *o = (struct gn_turn_outbox){.replica = replica, .channel = channel, .is_reply = is_reply};
    gn_map_init(&o->items, gn_replica_env(replica)->alloc, sizeof(struct sent_group), 0, 0);
}

void gn_turn_outbox_end(struct gn_turn_outbox *o)
{
    gn_map_fini(&o->items);
}

enum gn_err gn_turn_outbox_send(const struct gn_turn_outbox *o, const struct gn_id *to, const struct gn_turn_message *m)
{
    const struct gn_alloc *alloc = gn_replica_env(o->replica)->alloc;
    const size_t size = gn_turn_wire_size(m);
    struct gn_writer w;
    uint8_t *bytes = gn_alloc_resize(alloc, NULL, size);
    if (!bytes)
        return GN_E_NO_MEMORY;
    gn_writer_init(&w, bytes, size);
    gn_turn_wire_encode(&w, m);
    const enum gn_err err =
        (o->is_reply ? gn_channel_reply : gn_channel_send)(o->channel, to, GN_CHANNEL_TURNS, gn_slice_of(bytes, size));
    gn_alloc_free(alloc, bytes);
    return err;
}

/* A crash could otherwise leave the other members with a part of this node's batch. */
static bool must_commit_first(const struct gn_replica *r, const struct gn_replica_slot *slot)
{
    const struct gn_spaces_store *store = gn_replica_store(r);
    return gn_spaces_store_has_atomic(store) && slot->change > gn_spaces_store_last_durable(store) &&
           gn_kv_conflict_is_same_node(slot->entry.author, gn_replica_author_id(r));
}

enum gn_err gn_turn_outbox_send_entry(struct gn_turn_outbox *o, const struct gn_id *to, uint64_t request,
                                      struct gn_replica_slot *slot)
{
    enum gn_err err = GN_OK;
    if (must_commit_first(o->replica, slot)) {
        err = gn_spaces_store_commit(gn_replica_store(o->replica));
        err = err ? err : gn_replica_read_slot(o->replica, slot);
    }
    if (err || !slot->found)
        return err;
    const struct sent_group sent = {.to = *to, .group = gn_space_groups_number_of(slot->group)};
    struct gn_turn_message m = {.type = GN_TURN_ITEM, .request = request, .body = slot->entry.bytes};
    struct gn_space_groups_packed packed = {0};
    void *unused = NULL;
    if (gn_map_get(&o->items, &sent))
        return GN_OK;
    if (sent.group != 0)
        err = gn_replica_pack(o->replica, &m.body, &packed, sent.group);
    if (!err)
        err = gn_turn_outbox_send(o, to, &m);
    if (!err && packed.entries > 1) /* Without memory, the group is only sent again. */
        (void)!gn_map_add(&o->items, &unused, &sent);
    return err;
}

enum gn_err gn_turn_outbox_read(struct gn_replica *r, struct gn_replica_slot *slot, const struct gn_turn_place *place)
{
    memcpy(slot->place, place->b, sizeof slot->place);
    return gn_replica_read_slot(r, slot);
}

struct gn_turn_key gn_turn_outbox_key_of(const struct gn_replica_slot *slot)
{
    struct gn_turn_key key = {.version = slot->found ? slot->rank.version : 0,
                              .hash = slot->found ? gn_load_u64(slot->rank.hash.b) : 0};
    memcpy(key.place.b, slot->place, sizeof key.place.b);
    return key;
}
