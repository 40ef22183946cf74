/* overlay/gossip/batch.h - collects this node's posts until they are signed, and joins consecutive records into packs.
 *
 * A batch consists of sections of at most 16 KiB. A pack is part of one section, and the rate limit counts sections. A
 * zeroed struct is an empty batch. This header is internal to overlay/gossip.
 */
#ifndef GN_OVERLAY_GOSSIP_BATCH_H
#define GN_OVERLAY_GOSSIP_BATCH_H

#include "base/buffer.h"
#include "overlay/gossip/core.h"

/* The owner only reads `count`. */
struct gn_gossip_batch {
    uint32_t count;          /* The number of messages, including the records of the open pack. */
    struct gn_buffer data;   /* The data of a BATCH frame, followed by the records of the open pack. */
    size_t len, section_len; /* Upper bounds on the final lengths of the data and of its last section. */
    uint32_t records;        /* The number of records in the open pack, which may be 0. */
    size_t records_at;
    struct gn_gossip_packer packer; /* The packer of the first of these records. */
};

/* Returns true if the batch can take a message of `len` bytes, as a long or as a short batch. `packer` is NULL unless
 * the message is a record. */
bool gn_gossip_batch_fits(const struct gn_gossip_batch *b, size_t len, const struct gn_gossip_packer *packer,
                          bool is_long);
/* Copies a message, and counts each new section in the core's `own_frames`. The message must fit, unless the batch is
 * empty. Returns false if there is no memory. */
GN_MUST_CHECK bool gn_gossip_batch_add(struct gn_gossip_batch *b, struct gn_gossip_core *core, struct gn_slice data,
                                       const struct gn_gossip_packer *packer);
/* Seals the open pack. Returns the data of a BATCH frame, or of a MESSAGE frame if the batch has one message. */
struct gn_slice gn_gossip_batch_finish(struct gn_gossip_batch *b, struct gn_gossip_core *core);
/* Empties the batch, frees its memory and wipes the packer. */
void gn_gossip_batch_clear(struct gn_gossip_batch *b, const struct gn_gossip_core *core);

#endif
