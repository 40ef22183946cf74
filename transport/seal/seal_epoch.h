/* transport/seal/seal_epoch.h - signed short-lived keys (epoch records), and this node's last three epoch keys.
 *
 * A record is epk 32 | epoch u64 | Ed25519(id, "ghostnet/1 e" | net | id | epk | epoch). The epoch number is the
 * Unix time at which the key was created, and increases with every key. The secret keys are never written to disk.
 */
#ifndef GN_TRANSPORT_SEAL_SEAL_EPOCH_H
#define GN_TRANSPORT_SEAL_SEAL_EPOCH_H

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
#define GN_SEAL_EPOCH_JITTER 10U /* Random variation of the interval between key rotations, in percent. */
/* A peer's signed short-lived key is rejected if it is more than this many seconds old. */
#define GN_SEAL_EPOCH_OLD_S 86400U
/* A peer's signed short-lived key is rejected if its creation time is more than this many seconds in the future. */
#define GN_SEAL_EPOCH_AHEAD_S 3600U
/* If the wall clock jumps by more than this many seconds, the node creates a new short-lived key. */
#define GN_SEAL_CLOCK_JUMP_S 1800U

uint64_t gn_seal_epoch_number(const uint8_t record[GN_SEAL_EPOCH_RECORD]);
/* Returns true if `number`, the creation time of a short-lived key, is neither too old nor too far in the future. */
bool gn_seal_epoch_is_fresh(uint64_t number, gn_wall_s wall);
void gn_seal_epoch_sign(uint8_t record[GN_SEAL_EPOCH_RECORD], const uint8_t sign_key[64], const struct gn_seal_net *net,
                        const struct gn_id *id, const uint8_t epk[32], uint64_t number);
/* Verifies the signature on a peer's short-lived key (epoch record), but not the key's age. Returns GN_E_AUTH if
 * `id` did not sign the record for this network. */
GN_MUST_CHECK enum gn_err gn_seal_epoch_verify(const uint8_t record[GN_SEAL_EPOCH_RECORD],
                                               const struct gn_seal_net *net, const struct gn_id *id);

struct gn_seal_epoch {
    struct gn_seal_keypair pair;
    uint8_t record[GN_SEAL_EPOCH_RECORD];
    /* Short identifier by which queries refer to this key. It is nonzero and unique among the keys that the node
     * retains. */
    uint8_t dst_tag[4];
    bool live;
    gn_time_us made_at;
};

struct gn_seal_epochs {
    /* The node's short-lived keys, with the current key first and older keys after it. */
    struct gn_seal_epoch kept[GN_SEAL_EPOCHS_KEPT];
    uint8_t sign_key[64];
    /* This node's id followed by its current signed short-lived key, in the format in which queries carry them. */
    uint8_t self[32U + GN_SEAL_EPOCH_RECORD];
    struct gn_id id;
    gn_time_us next_at;
    uint64_t number; /* Sequence number of the current short-lived key, which is normally its creation time. */
    /* The wall clock and the monotonic clock at the previous timer call, for detecting a jump of the wall clock. */
    gn_wall_s wall_ref;
    gn_time_us now_ref;
};

/* Derives the node's identity from its seed and creates the first short-lived key, whose sequence number is `wall`. */
void gn_seal_epochs_init(struct gn_seal_epochs *e, const uint8_t identity_seed[32], const struct gn_seal_net *net,
                         struct gn_rng *rng, gn_time_us now, gn_wall_s wall);
void gn_seal_epochs_fini(struct gn_seal_epochs *e);
/* Creates a new short-lived key if a rotation is due or the wall clock has jumped. If it returns true, the caller
 * must wipe everything that was derived from expired keys. */
bool gn_seal_epochs_timer(struct gn_seal_epochs *e, const struct gn_seal_net *net, struct gn_rng *rng, gn_time_us now,
                          gn_wall_s wall);
/* Makes the next key due if the machine's own clock has been advanced since the first key was created. A machine often
 * starts with a clock that is behind, and peers refuse its first key if they know a higher number from the previous
 * run. Call this before gn_seal_epochs_timer. */
void gn_seal_epochs_check_correction(struct gn_seal_epochs *e, gn_time_us now, gn_wall_s wall);
/* Returns the retained short-lived key that has this tag, or NULL. */
const struct gn_seal_epoch *gn_seal_epochs_find(const struct gn_seal_epochs *e, const uint8_t dst_tag[4]);

#endif
