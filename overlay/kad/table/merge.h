/* overlay/kad/table/merge.h - spreads the updates of mutable records that were written during a partition, once it has
 * healed.
 *
 * The holders on the other side of a partition keep an old version, and a read that finds three old copies returns it.
 * A node that writes or accepts an update therefore remembers the peers that time out. While three or more are silent,
 * it pings one every 5 s to 1 min. When three return together, the node writes the updated records to their holders,
 * which keep the newer version. This is repeated twice after a long partition, whose routing tables merge slowly.
 *
 * A node that has never seen an update has no state here and sends nothing.
 */
#ifndef GN_OVERLAY_KAD_TABLE_MERGE_H
#define GN_OVERLAY_KAD_TABLE_MERGE_H

#include "base/contact.h"

struct gn_kad;

void gn_merge_fini(struct gn_kad *k);
/* Records that a later version of a mutable record is being written. `held` is true if it is another node's record. A
 * holder sends no queries of its own that could time out, so it pings two idle neighbours, at most every 30 s. */
void gn_merge_note_update(struct gn_kad *k, bool held);
/* Records that a query has timed out. If 32 peers are already silent, a random one is forgotten. */
void gn_merge_note_timeout(struct gn_kad *k, const struct gn_contact *c);
/* Records that a message has arrived from a peer. */
void gn_merge_note_heard(struct gn_kad *k, const struct gn_contact *c);
/* Records that a check has found the other side of a partition (rejoin.h). */
void gn_merge_note_rejoined(struct gn_kad *k);
/* Returns true while the updates of a healed partition are being spread. */
bool gn_merge_is_running(const struct gn_kad *k);
/* Handles GN_KAD_TIMER_MERGE. */
void gn_merge_timer(struct gn_kad *k);

#endif
