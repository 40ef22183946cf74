/* overlay/kad/maintain.h - keeping the table alive: pings, candidates, refresh, snapshot, bootstrap again.
 *
 * Life: embedded in the overlay. Threads: one owner. Purity: pure.
 *
 * What has not answered for 15 min is not handed on, so each entry is pinged at a moment of its own when it has been
 * silent for 10 to 14 min. A node that answers a lookup meanwhile is not pinged. Where nodes stay for days these times
 * are up to four times as long.
 */
#ifndef GN_OVERLAY_KAD_MAINTAIN_H
#define GN_OVERLAY_KAD_MAINTAIN_H

#include <stdbool.h>
#include <stdint.h>

#include "base/slice.h"
#include "overlay/kad/address_book.h"
#include "overlay/kad/alarms.h"

#define GN_MAINTAIN_LIVENESS_US GN_SECONDS(15)
#define GN_MAINTAIN_SILENT_PERCENT 140U /* of the time between two looks: by then a silent contact has been asked */
#define GN_MAINTAIN_PINGS_MAX 32U       /* at once; a table has at most some 700 entries, so their turns come in time */
#define GN_MAINTAIN_SELF_FIRST_US GN_MINUTES(1)
#define GN_MAINTAIN_SELF_HIGH_CHURN_US GN_MINUTES(3) /* most newcomers are gone by then */
#define GN_MAINTAIN_SAVE_US GN_MINUTES(5)
#define GN_MAINTAIN_RESTORED_MAX 128U /* contacts of a snapshot that are pinged, the best first */
#define GN_MAINTAIN_RESTORED_FIRST 50U
#define GN_MAINTAIN_RESTORED_ENOUGH 32U /* with so many live the rest of a snapshot is let go */

struct gn_kad;

struct gn_maintain {
    gn_book_handle *restored; /* held; allocated while there are some */
    uint16_t restored_len;
    uint16_t restored_at;
    uint8_t settle_tries;   /* lookups of our own id while few are known */
    bool settled;           /* the regular ones have begun */
    uint8_t refresh_checks; /* for a bucket to refresh, while the network is restless */
    uint8_t liveness_ticks; /* alarms since silent contacts were looked for */
};

void gn_maintain_init(struct gn_kad *k, struct gn_maintain *m);
/* As if it had been up for hours: what is due at once, or for all nodes at the same time, is not. calm: in which no
 * node has gone. */
void gn_maintain_warm_start(struct gn_kad *k, struct gn_maintain *m, bool stable);
void gn_maintain_fini(struct gn_kad *k, struct gn_maintain *m);
/* One of its alarms is due. */
void gn_maintain_alarm(struct gn_kad *k, struct gn_maintain *m, enum gn_alarm which);
/* A snapshot: its contacts are pinged, the best 50 at once, the others as long as too few live. MALFORMED. */
GN_MUST_CHECK enum gn_err gn_maintain_restore(struct gn_kad *k, struct gn_maintain *m, struct gn_slice snapshot);
/* Fills out (cap >= GN_TABLE_SAVE_BYTES) with the live contacts and, behind them, those that are missing. Returns its
 * length. */
size_t gn_maintain_snapshot(const struct gn_kad *k, uint8_t *out, size_t cap);
/* The live contacts go to the store (GN_STORE_SAVE_TABLE), so that the next start finds them. Nothing when none live.
 */
void gn_maintain_save(struct gn_kad *k);
/* We have become a server: our neighbours should learn of us soon. */
void gn_maintain_introduce(struct gn_kad *k);
void gn_maintain_net_changed(struct gn_kad *k, struct gn_maintain *m);

#endif
