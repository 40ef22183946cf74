/* transport/seal/seal_epoch.h - signed short-lived keys (epoch records), and this node's last three epoch keys.
 *
 * A record is epk 32 | epoch u64 | Ed25519(id, "ghostnet/1 e" | net | id | epk | epoch). The epoch number is the
 * Unix time at which the key was created, and increases with every key. The secret keys are never written to disk.
 */
#ifndef GN_TRANSPORT_SEAL_SEAL_EPOCH_H
#define GN_TRANSPORT_SEAL_SEAL_EPOCH_H

#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"
#include "base/id.h"
#include "base/log.h"
#include "base/rng.h"
#include "base/time.h"
#include "transport/seal/seal.h"
#include "transport/seal/seal_keys.h"

#define GN_SEAL_EPOCHS_KEPT 3U
#define GN_SEAL_EPOCH_US GN_MINUTES(60)
#define GN_SEAL_EPOCH_JITTER 10U    /* Random variation of an epoch's length, in percent. */
#define GN_SEAL_EPOCH_OLD_S 86400U  /* Records older than this are rejected. */
#define GN_SEAL_EPOCH_AHEAD_S 3600U /* Records further in the future than this are rejected. */
#define GN_SEAL_CLOCK_JUMP_S 1800U  /* A larger jump of the wall clock starts a new epoch. */

uint64_t gn_seal_epoch_number(const uint8_t record[GN_SEAL_EPOCH_RECORD]);
/* Returns true if the epoch number is neither too old nor too far in the future. */
bool gn_seal_epoch_is_fresh(uint64_t number, gn_wall_s wall);
void gn_seal_epoch_sign(uint8_t record[GN_SEAL_EPOCH_RECORD], const uint8_t sign_key[64], const struct gn_seal_net *net,
                        const struct gn_id *id, const uint8_t epk[32], uint64_t number);
/* Verifies the record's signature, but not its age. Returns GN_E_AUTH if `id` did not sign it for this network. */
GN_MUST_CHECK enum gn_err gn_seal_epoch_verify(const uint8_t record[GN_SEAL_EPOCH_RECORD],
                                               const struct gn_seal_net *net, const struct gn_id *id);

struct gn_seal_epoch {
    struct gn_seal_keypair pair;
    uint8_t record[GN_SEAL_EPOCH_RECORD];
    uint8_t dst_tag[4]; /* Identifies the key in queries. It is nonzero and unique among the live epochs. */
    bool live;
    gn_time_us made_at;
};

struct gn_seal_epochs {
    struct gn_seal_epoch kept[GN_SEAL_EPOCHS_KEPT]; /* The current epoch first, followed by older epochs. */
    uint8_t sign_key[64];
    uint8_t self[32U + GN_SEAL_EPOCH_RECORD]; /* This node's id and current record, as they are sent in queries. */
    struct gn_id id;
    gn_time_us next_at;
    uint64_t number;    /* The number of the current epoch. */
    gn_wall_s wall_ref; /* Both clocks at the last call, for detecting a jump of the wall clock. */
    gn_time_us now_ref;
};

/* Derives the identity from its seed and starts the first epoch, whose number is `wall`. */
void gn_seal_epochs_init(struct gn_seal_epochs *e, const uint8_t identity_seed[32], const struct gn_seal_net *net,
                         struct gn_rng *rng, gn_time_us now, gn_wall_s wall);
void gn_seal_epochs_fini(struct gn_seal_epochs *e);
/* Starts a new epoch if one is due or the wall clock has jumped. If it returns true, the caller must wipe the keys
 * derived from expired epochs. */
bool gn_seal_epochs_timer(struct gn_seal_epochs *e, const struct gn_seal_net *net, struct gn_rng *rng, gn_time_us now,
                          gn_wall_s wall);
/* Returns the live epoch with this tag, or NULL. */
const struct gn_seal_epoch *gn_seal_epochs_find(const struct gn_seal_epochs *e, const uint8_t dst_tag[4]);

#endif
