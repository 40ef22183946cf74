/* overlay/kad/table/failed_peers.h - remembers peers that have recently timed out or announced that they are leaving.
 *
 * Other nodes keep returning a dead peer for minutes, and each lookup would query it and wait. A peer that has timed
 * out twice, or has sent a LEAVING notice, is therefore skipped for a while. One timeout is not enough, because
 * packets get lost.
 *
 * If a message arrives from a failed peer, the local connection may have been at fault, so the whole list is cleared.
 */
#ifndef GN_OVERLAY_KAD_TABLE_FAILED_PEERS_H
#define GN_OVERLAY_KAD_TABLE_FAILED_PEERS_H

#include <stdint.h>

#include "base/contact.h"

/* Capacity of the list of failed peers. It must be a multiple of 16, as scan.h requires. */
#define GN_FAILED_PEERS_LEN 64U
/* Lookups skip a peer for this many seconds after its second timeout. Each further timeout doubles the time. */
#define GN_FAILED_PEERS_FOR_S 60U
#define GN_FAILED_PEERS_FOR_MAX_S 900U /* Upper limit of the time for which a failed peer is skipped. */
#define GN_FAILED_PEERS_LEAVING_MAX 32U

struct gn_kad;

struct gn_failed_peers {
    uint16_t marks[GN_FAILED_PEERS_LEN]; /* Fingerprint of each failed peer's id and address. 0 marks a free entry. */
    uint16_t at_s[GN_FAILED_PEERS_LEN];
    uint8_t times[GN_FAILED_PEERS_LEN]; /* Number of consecutive timeouts of each peer. */
    bool left[GN_FAILED_PEERS_LEN];     /* The peer has sent a LEAVING notice. */
    uint8_t next;
    uint64_t salt;
};

/* Records a timeout of a peer, or its LEAVING notice if `leaving` is true. */
void gn_failed_peers_note(struct gn_kad *k, const struct gn_contact *c, bool leaving);
/* Records that a message has arrived from a peer, so that it no longer counts as failed. */
void gn_failed_peers_heard(struct gn_kad *k, const struct gn_contact *c);
/* Returns true if lookups should currently skip this peer. */
bool gn_failed_peers_has(const struct gn_kad *k, const struct gn_contact *c);
/* Returns true if a message from this peer may need to be passed to gn_failed_peers_heard. */
bool gn_failed_peers_awaits(const struct gn_kad *k, const struct gn_contact *c);
void gn_failed_peers_fini(struct gn_kad *k);

/* Sends a PING with the LEAVING flag to the closest nodes, so that they stop returning this node to others. The
 * limit is twice as high in a subnet on which this node relies. */
void gn_failed_peers_send_leaving(struct gn_kad *k);

#endif
