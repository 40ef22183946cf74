/* overlay/gossip/signature.h - computes the id of a MESSAGE or BATCH frame, and signs or verifies that id.
 *
 * See docs/protocol/topics.md, "Messages". This header is internal to overlay/gossip.
 */
#ifndef GN_OVERLAY_GOSSIP_SIGNATURE_H
#define GN_OVERLAY_GOSSIP_SIGNATURE_H

#include "overlay/gossip/frame.h"

/* Fills `sig` and `id` for a frame of this node in the topic `target`. */
void gn_gossip_signature_sign(const struct gn_crypto *crypto, uint8_t sig[64], struct gn_id *id,
                              const struct gn_id *target, const struct gn_gossip_frame *f);
/* Fills `id`, and returns true if the frame's publisher has signed that id. */
bool gn_gossip_signature_verify(const struct gn_crypto *crypto, struct gn_id *id, const struct gn_id *target,
                                const struct gn_gossip_frame *f);

#endif
