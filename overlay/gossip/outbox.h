/* overlay/gossip/outbox.h - the internal functions with which the gossip engine writes to its outbox. */
#ifndef GN_OVERLAY_GOSSIP_OUTBOX_H
#define GN_OVERLAY_GOSSIP_OUTBOX_H

#include "overlay/gossip/gossip.h"

/* Returns a scratch buffer of GN_GOSSIP_LONG_FRAME_MAX bytes for encoding a frame. */
uint8_t *gn_gossip_outbox_scratch(struct gn_gossip_outbox *box);
/* Returns a scratch buffer for GN_GOSSIP_NOTES_MAX bytes of notes. */
uint8_t *gn_gossip_outbox_notes(struct gn_gossip_outbox *box);
/* Copies `bytes` into the outbox and stores their offset in `at`. Returns false if the outbox is full. */
bool gn_gossip_outbox_bytes(struct gn_gossip_outbox *box, size_t *at, struct gn_slice bytes);
/* Appends an effect whose data is at offset `at`. Returns false if the outbox is full. */
bool gn_gossip_outbox_push(struct gn_gossip_outbox *box, const struct gn_gossip_effect *fx, size_t at);
/* Returns true if the step has produced so many effects that deliveries should wait for a later step. */
bool gn_gossip_outbox_is_busy(const struct gn_gossip_outbox *box);

#endif
