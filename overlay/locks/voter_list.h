/* overlay/locks/voter_list.h - the list of a space's voters, which the owner signs.
 *
 * A list without ready voters is a proposal, which asks the voters of the previous generation to retire. Any other list
 * certifies that a majority of those voters has retired, so that its own voters may start.
 */
#ifndef GN_OVERLAY_LOCKS_VOTER_LIST_H
#define GN_OVERLAY_LOCKS_VOTER_LIST_H

#include "base/codec.h"
#include "base/id.h"
#include "overlay/env.h"

#define GN_VOTERS_MAX 7U
#define GN_VOTER_LIST_BYTES_MAX (104U + GN_VOTERS_MAX * (GN_ID_BYTES + 8U))

struct gn_voter_seat {
    struct gn_id id;
    uint64_t token; /* A random number other than 0, which the node forgets when it is restored from a backup. */
};

/* A zeroed list means that there are no voters. */
struct gn_voter_list {
    uint64_t generation;
    size_t len;
    struct gn_voter_seat seats[GN_VOTERS_MAX]; /* These are sorted by id. */
    unsigned ready;                            /* Bit i is set if seat i has received the keys of the retired voters. */
    uint64_t floor;                            /* No earlier generation has granted a higher number. */
    uint8_t signature[64];
};

/* Writes or reads a list, without verifying its signature. */
void gn_voter_list_code(struct gn_codec *x, struct gn_voter_list *list);
struct gn_slice gn_voter_list_encode(uint8_t out[GN_VOTER_LIST_BYTES_MAX], const struct gn_voter_list *list);
bool gn_voter_list_decode(struct gn_voter_list *out, struct gn_slice bytes);

/* `owner` must sign with the key of the space. */
void gn_voter_list_sign(struct gn_voter_list *list, const struct gn_crypto *owner);
bool gn_voter_list_verify(const struct gn_voter_list *list, const struct gn_id *space, const struct gn_crypto *crypto);

/* Returns the hash of the generation and the seats. Lists with equal names stand for the same voters. */
struct gn_id gn_voter_list_name(const struct gn_voter_list *list);
/* Orders lists by generation, and then by name. */
int gn_voter_list_cmp(const struct gn_voter_list *a, const struct gn_voter_list *b);
/* Returns the index of the seat of `id`, or list->len if there is none. */
size_t gn_voter_list_find(const struct gn_voter_list *list, const struct gn_id *id);
/* Returns true if `seats`, which has one bit for each seat, contains more than half of the voters. */
bool gn_voter_list_is_majority(const struct gn_voter_list *list, unsigned seats);
/* Returns the highest number that is plausible. This limit keeps a member from using up the numbers. */
uint64_t gn_voter_list_ceiling(const struct gn_voter_list *list, uint64_t wall_ms);

#endif
