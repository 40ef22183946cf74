/* overlay/kad/failed_peers.h - nodes that have just failed: found silent, or they said goodbye; and our own goodbye.
 *
 * Life: gn_failed_peers_fini frees what the first silent node made. Threads: one owner. Purity: pure.
 *
 * Our table soon forgets a node that is silent, but others go on naming it: until they look themselves, for minutes.
 * Each lookup would ask it again and wait. So a node that was silent twice, or has said goodbye, is remembered for a
 * while and not asked when others name it. Once is not enough: packets are lost.
 *
 * If one of them speaks all the same, perhaps we were cut off ourselves: then all are forgotten.
 */
#ifndef GN_OVERLAY_KAD_FAILED_PEERS_H
#define GN_OVERLAY_KAD_FAILED_PEERS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/contact.h"

#define GN_FAILED_PEERS_LEN 64U        /* a multiple of 16, for kad/scan.h */
#define GN_FAILED_PEERS_FOR_S 60U      /* from the second silence on, each time twice as long, */
#define GN_FAILED_PEERS_FOR_MAX_S 900U /* and at most so */
#define GN_FAILED_PEERS_LEAVING_MAX 32U

struct gn_kad;

struct gn_failed_peers {
    uint16_t marks[GN_FAILED_PEERS_LEN]; /* of id and address; 0: free */
    uint16_t at_s[GN_FAILED_PEERS_LEN];
    uint8_t times[GN_FAILED_PEERS_LEN]; /* silent in a row */
    bool left[GN_FAILED_PEERS_LEN];     /* it has said goodbye */
    uint8_t next;
    uint64_t salt;
};

/* It was silent; `sure`: it has said goodbye. */
void gn_failed_peers_note(struct gn_kad *k, const struct gn_contact *c, bool leaving);
/* Something came from it. */
void gn_failed_peers_heard(struct gn_kad *k, const struct gn_contact *c);
bool gn_failed_peers_has(const struct gn_kad *k, const struct gn_contact *c);
/* Was it silent, and not heard of since? */
bool gn_failed_peers_awaits(const struct gn_kad *k, const struct gn_contact *c);
void gn_failed_peers_fini(struct gn_kad *k);

/* We are about to end: the nearest nodes, which name us to others, hear of it (docs/reference/protocol.md, flag
 * LEAVING). */
void gn_failed_peers_send_leaving(struct gn_kad *k);

#endif
