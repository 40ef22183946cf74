/* node/spaces/sync/delivery.h - holds the parts of batches until their delivery has ended, and stores them together.
 *
 * overlay/spaces/whole.h has the rules. A held item has a valid signature, and is judged again when it is stored. All
 * functions must be called on the event loop's thread.
 */
#ifndef GN_NODE_SPACES_SYNC_DELIVERY_H
#define GN_NODE_SPACES_SYNC_DELIVERY_H

#include "node/spaces/members/members.h"
#include "node/spaces/sync/intake.h"
#include "overlay/spaces/whole.h"

/* One delivery can hold the largest batch, including the encoding of its entries. */
#define GN_DELIVERY_ENTRIES_MAX (GN_SPACE_ATOMIC_MAX + GN_KV_GROUP_MAX)
#define GN_DELIVERY_BYTES_MAX ((size_t)24 << 20U)
#define GN_DELIVERY_SHARED_MAX (2U * GN_DELIVERY_BYTES_MAX) /* The limit for all deliveries that share a counter. */
/* A delivery can always hold this much, so that the members of one space cannot make other spaces show parts. */
#define GN_DELIVERY_BYTES_MIN ((size_t)1 << 20U)

/* The owner sets the first five fields, zeroes the others, and afterwards only reads them. */
struct gn_delivery {
    struct gn_replica *replica;
    const struct gn_members *members;
    enum gn_kv_route route;
    size_t *shared_bytes; /* The bytes that all deliveries of the node hold, or NULL for a short delivery. */
    uint64_t lost;        /* The value of gn_spaces_store_lost when the delivery began. */
    bool has_spilled, has_refused;
    size_t items, entries;    /* The number of held items, and of their entries. */
    struct gn_buffer records; /* For each held item: length u32, entries u8, the entries' hashes, and the item. */
};

/* Decides about the item in `in`, whose encoding is `bytes`. The caller performs GN_KV_STORE and GN_KV_SPILL, and calls
 * gn_delivery_hold after GN_KV_HOLD. This function records GN_KV_SPILL and GN_KV_REFUSE. */
enum gn_kv_action gn_delivery_decide(struct gn_delivery *d, const struct gn_intake *in, struct gn_slice bytes);
/* Copies the item, and sets in->latest. Returns GN_E_AUTH if the signature is invalid. */
enum gn_err gn_delivery_hold(struct gn_delivery *d, struct gn_intake *in, struct gn_slice bytes);

/* The owner's part in storing a held item. */
struct gn_delivery_sink {
    /* Works like gn_intake_store. in->item and the fields about its signature are set already. */
    enum gn_err (*store)(void *owner, struct gn_intake *in);
    void (*judged)(void *owner, enum gn_err verdict); /* Is called once for each held item. */
    void *owner;
};
/* Writes all held items to one batch of the store, or none of them. A full store still takes their deletions. */
void gn_delivery_store(struct gn_delivery *d, const struct gn_delivery_sink *sink);
/* Calls gn_delivery_store, unless the delivery lacks items. The held items then get the verdict GN_E_STALE, because
 * the owner must cause another delivery in any case. */
void gn_delivery_end(struct gn_delivery *d, bool is_cut, const struct gn_delivery_sink *sink);
/* Discards the held items without a verdict. */
void gn_delivery_fini(struct gn_delivery *d);

#endif
