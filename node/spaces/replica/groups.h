/* node/spaces/replica/groups.h - maintains the records with which a replica proves its entries of format 2.
 *
 * A group has one auxiliary record, which holds the proof (overlay/spaces/group.h) for the entries that are still
 * stored, followed by the first bytes of each entry's place. When an entry is replaced, its hash joins the proof. The
 * last entry takes the record with it. Any member can therefore pass on a group while its writer is offline.
 *
 * A group's number is the first change number that was free when the group was opened. Each row has a reference, which
 * is the number of its group times GN_KV_GROUP_MAX, plus its index in the group. The reference of format 1 is 0.
 *
 * One group of a replica can be open. Its entries are in the open batch, but its record is not. Functions that can fail
 * write to the open batch, which must be rolled back after an error.
 */
#ifndef GN_NODE_SPACES_REPLICA_GROUPS_H
#define GN_NODE_SPACES_REPLICA_GROUPS_H

#include "overlay/sodium_crypto.h"
#include "overlay/spaces/group.h"
#include "storage/spaces/lmdb_space.h"

#define GN_SPACE_GROUPS_PREFIX 6U /* Number of bytes of an entry's place that a record stores. */

struct gn_space_groups_record {
    struct gn_kv_proof proof;
    uint8_t places[GN_KV_GROUP_MAX][GN_SPACE_GROUPS_PREFIX];
};

/* The state of groups.c for one replica. */
struct gn_space_groups {
    struct gn_space_store *db;
    uint32_t number; /* The number that identifies the space in `db`. */
    struct gn_id space;
    /* Consecutive releases from one closed group rewrite its record only once. */
    struct {
        uint64_t group, entries; /* The group's number or 0, and one bit for each released entry. */
        struct gn_id leaves[GN_KV_GROUP_MAX];
    } released;
    /* The remaining fields describe the open group. */
    uint64_t open;                    /* The group's number, or 0 if no group is open. */
    bool is_signed;                   /* True if the group was received. Otherwise `signer` signs it when it closes. */
    struct gn_sodium_identity signer; /* A copy of the key pair. */
    uint64_t stored;                  /* Bit i is set if entry i is in the store. */
    size_t bytes;
    struct gn_space_groups_record record;
    struct gn_id leaves[GN_KV_GROUP_MAX];
};

static inline uint64_t gn_space_groups_number_of(uint64_t reference)
{
    return reference / GN_KV_GROUP_MAX;
}

void gn_space_groups_init(struct gn_space_groups *g, struct gn_space_store *db, uint32_t number,
                          const struct gn_id *space);
/* Forgets the unwritten changes. Call this after a rollback, and before `g` is freed. */
void gn_space_groups_forget(struct gn_space_groups *g);
/* Signs the open group if necessary, and writes all records. Call this before a commit, or to read that group. */
GN_MUST_CHECK enum gn_err gn_space_groups_close(struct gn_space_groups *g);

/* Closes the open group unless `count` more local entries, with `bytes` in all, fit into it. */
enum gn_err gn_space_groups_make_room(struct gn_space_groups *g, size_t count, size_t bytes);
/* Adds a local entry of `len` bytes to the open group, or to a new group if the entry does not fit. Sets `*index` to
 * the entry's position. The caller must then store the entry with the reference from gn_space_groups_keep. */
GN_MUST_CHECK enum gn_err gn_space_groups_add(struct gn_space_groups *g, unsigned *index,
                                              const struct gn_sodium_identity *signer, const struct gn_id *hash,
                                              size_t len);
/* Closes the open group, and opens a received group whose signature is valid. Copies `proof` and `leaves`. */
GN_MUST_CHECK enum gn_err gn_space_groups_receive(struct gn_space_groups *g, const struct gn_kv_proof *proof,
                                                  const struct gn_id *leaves);
/* Records that the entry at `index` in the open group is being stored, and returns the reference for its row. */
uint64_t gn_space_groups_keep(struct gn_space_groups *g, unsigned index, const uint8_t place[GN_KV_PLACE]);
/* Records that the entry with this reference and hash is being replaced or removed. */
GN_MUST_CHECK enum gn_err gn_space_groups_release(struct gn_space_groups *g, uint64_t reference,
                                                  const struct gn_id *hash);

/* The description of an encoded group. */
struct gn_space_groups_packed {
    size_t entries;
    uint64_t present; /* Bit i is set if entry i was encoded. It is 0 after an error. */
    uint64_t through; /* All changes from the group's number up to this change number belong to the group. */
};
/* Encodes the stored entries of the closed group `number`. The result is a single item. Returns GN_E_CORRUPT
 * if the record or an entry is missing, or another error of the store. Writes nothing to the store. */
GN_MUST_CHECK enum gn_err gn_space_groups_pack(struct gn_space_groups *g, struct gn_writer *out,
                                               struct gn_space_groups_packed *packed, uint64_t number);

#endif
