/* overlay/kad/table/maintain.h - maintains the routing table with pings, bucket refreshes, self-lookups and snapshots.
 *
 * A contact that has not replied for 15 minutes is no longer returned to other nodes. Each contact is therefore
 * pinged after 10 to 14 minutes without a reply. In a network with little churn, these times are up to four times as
 * long.
 */
#ifndef GN_OVERLAY_KAD_TABLE_MAINTAIN_H
#define GN_OVERLAY_KAD_TABLE_MAINTAIN_H

#include <stdint.h>

#include "base/slice.h"
#include "overlay/kad/address_book.h"
#include "overlay/kad/alarms.h"

#define GN_MAINTAIN_LIVENESS_US GN_SECONDS(15)
/* A contact is pinged once it has been idle for between 100% and this percentage of the ping interval. */
#define GN_MAINTAIN_SILENT_PERCENT 140U
/* Maximum number of pings per alarm, which is enough for a full table of about 700 contacts. */
#define GN_MAINTAIN_PINGS_MAX 32U
#define GN_MAINTAIN_SELF_FIRST_US GN_MINUTES(1)
/* Under high churn, the first periodic lookup of this node's own id waits this long, because most new nodes leave
 * before then. */
#define GN_MAINTAIN_SELF_HIGH_CHURN_US GN_MINUTES(3)
#define GN_MAINTAIN_SAVE_US GN_MINUTES(5)
#define GN_MAINTAIN_RESTORED_MAX 128U /* Maximum number of contacts that are restored from a snapshot. */
#define GN_MAINTAIN_RESTORED_FIRST 50U
/* The remaining contacts of the saved routing table are discarded once this many contacts are live. */
#define GN_MAINTAIN_RESTORED_ENOUGH 32U

struct gn_kad;

struct gn_maintain {
    /* Contacts from the saved routing table that have not been pinged yet, or NULL. The array holds a reference to
     * each. */
    gn_book_handle *restored;
    uint16_t restored_len;
    uint16_t restored_at;
    uint8_t settle_tries; /* Number of self-lookups that were repeated because too few contacts were known. */
    /* This node has finished the initial lookups of its own id, and now repeats that lookup periodically. */
    bool settled : 1;
    bool is_newcomer : 1;   /* The next lookup of the local id is the first periodic one. */
    uint8_t refresh_checks; /* Counts refresh alarms under high churn, so that most of them can be skipped. */
    uint8_t liveness_ticks; /* Number of liveness alarms since the last scan for idle contacts. */
};

void gn_maintain_init(struct gn_kad *k, struct gn_maintain *m);
/* Spreads the timers randomly, as if the node had been running for hours. `stable` also assumes that no peer has
 * left in that time. */
void gn_maintain_warm_start(struct gn_kad *k, struct gn_maintain *m, bool stable);
void gn_maintain_fini(struct gn_kad *k, struct gn_maintain *m);
/* Handles an alarm for liveness checks, ping sweeps, refreshes, self-lookups, snapshots or rejoining. */
void gn_maintain_alarm(struct gn_kad *k, struct gn_maintain *m, enum gn_alarm which);
/* Starts pinging the contacts of a snapshot. The first 50 are always pinged, and the rest only while too few
 * contacts are live. Returns GN_E_MALFORMED for an invalid snapshot. */
GN_MUST_CHECK enum gn_err gn_maintain_restore(struct gn_kad *k, struct gn_maintain *m, struct gn_slice snapshot);
/* Writes a snapshot of the live contacts and the lost peers to `out`, and returns its length. `cap` must be at least
 * GN_TABLE_SAVE_BYTES. */
size_t gn_maintain_snapshot(const struct gn_kad *k, uint8_t *out, size_t cap);
/* Sends a snapshot of the routing table to the store for the next start. Does nothing if no contact is live. */
void gn_maintain_save(struct gn_kad *k);
/* Schedules a self-lookup, so that the neighbours learn that this node has become a server. */
void gn_maintain_introduce(struct gn_kad *k, struct gn_maintain *m);
void gn_maintain_net_changed(struct gn_kad *k, struct gn_maintain *m);

#endif
