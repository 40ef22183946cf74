/* transport/seal/seal_hidden.h - hidden networks, in which replaying a captured packet reveals no member.
 *
 * A query's tag is bound to one responder and one hour, and REKEY packets are encrypted for members. All nodes of
 * the network must enable this mode. See docs/protocol/dht.md, "Hidden networks".
 *
 * The hour comes from the initiator's clock. A node that gets no replies therefore tries other hours, and then uses
 * the responding peer's clock for its tags.
 */
#ifndef GN_TRANSPORT_SEAL_SEAL_HIDDEN_H
#define GN_TRANSPORT_SEAL_SEAL_HIDDEN_H

#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "base/id.h"
#include "base/rng.h"
#include "base/slice.h"
#include "base/time.h"
#include "transport/seal/seal_keys.h"
#include "transport/seal/seal_wire.h"

/* Number of hours for which a query's authentication tag is accepted, namely the previous, current and next hour. */
#define GN_SEAL_HIDDEN_HOURS 3U

struct gn_seal_hidden {
    bool on;
    uint8_t net_id[16];
    struct gn_id self;
    uint8_t rekey_key[32];
    uint64_t hour; /* The middle one of the three hours for which `keys` was derived. */
    uint8_t keys[GN_SEAL_HIDDEN_HOURS][16];
    /* Seconds by which the peers' clocks are ahead of the local clock. It is learned from the first reply after a
     * period without replies. */
    int64_t ahead_s;
    gn_wall_s since; /* Time of the first query since the last reply, or 0 if there was none. */
    /* Offset in seconds that was added to the local clock to compute the last query's authentication tag. */
    int64_t tried_s;
    uint32_t tries; /* Number of attempts since the last reply. */
};

/* Initializes the state. Accepted tags are bound to `self`, this node's id. */
void gn_seal_hidden_init(struct gn_seal_hidden *h, const uint8_t net_id[16], const struct gn_id *self);
void gn_seal_hidden_fini(struct gn_seal_hidden *h);

/* Derives the tag key for one responder and hour: BLAKE2b-128("ghostnet/1 h" | id | hour, key = net_id). */
void gn_seal_hidden_key(uint8_t key[16], const uint8_t net_id[16], const struct gn_id *answerer, uint64_t hour);
/* Adds the tag that proves network membership to a query whose header has been written. */
void gn_seal_hidden_tag(struct gn_seal_hidden *h, uint8_t *query, const struct gn_id *answerer, gn_wall_s wall);
/* Returns the number of hours since 1970 according to the clocks of the other members. */
uint64_t gn_seal_hidden_hour(const struct gn_seal_hidden *h, gn_wall_s wall);
/* Returns true if the query's tag is valid for this node and this hour. The caller must have checked the query's
 * length. */
bool gn_seal_hidden_check(struct gn_seal_hidden *h, const uint8_t *query, gn_wall_s wall);
/* Records a reply from a peer whose clock shows `told`. If `told` is 0, the clock offset that the last query used is
 * assumed to be right. */
void gn_seal_hidden_heard(struct gn_seal_hidden *h, uint64_t told, gn_wall_s wall);

/* Encrypts a REKEY that gn_seal_wire_put_rekey has written. */
void gn_seal_hidden_close(const struct gn_seal_hidden *h, uint8_t out[GN_SEAL_HIDDEN_REKEY_LEN],
                          const uint8_t rekey[GN_SEAL_REKEY_LEN], struct gn_rng *rng);
/* Decrypts a REKEY. Returns GN_E_AUTH if no member of the network created it. */
GN_MUST_CHECK enum gn_err gn_seal_hidden_open(const struct gn_seal_hidden *h, uint8_t rekey[GN_SEAL_REKEY_LEN],
                                              const uint8_t packet[GN_SEAL_HIDDEN_REKEY_LEN]);

#endif
