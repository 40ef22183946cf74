/* overlay/spaces/epoch.h - the signed record of a rekey, and the set of such records that a member holds.
 *
 * docs/design/access.md explains the design, and docs/protocol/spaces.md, "Rekeying", specifies the format:
 *
 *   header:  format u8 | number u32 | time u64 | notice length u32 | body length u32 | hash of the secret 32 |
 *            hash of the notice 32 | hash of the body 32 | sig 64
 *   body:    for each enum gn_kv_epoch_list: count u32 | items
 *
 * sig = Ed25519(owner, "ghostnet/1 E" | space | BLAKE2b-256(the header before the signature)). That hash is the id of
 * the record. The notice is the first list of the body, and shows a node whether the record leaves it out.
 * Formats 2 and 3 only allow longer lists. A record has the lowest format that it fits.
 */
#ifndef GN_OVERLAY_SPACES_EPOCH_H
#define GN_OVERLAY_SPACES_EPOCH_H

#include "overlay/spaces/entry.h"

#define GN_KV_EPOCH_HEADER 181U
#define GN_KV_EPOCH_SEALED 80U /* Size of a 32-byte secret in a sealed box. */
#define GN_KV_EPOCH_GRANT 146U /* Size of a padded grant. */
#define GN_KV_EPOCH_DIGEST 12U
#define GN_KV_EPOCHS_MAX 4U            /* Maximum number of concurrent records. */
#define GN_KV_EPOCH_MEMBERS_MAX 4096U  /* Maximum number of recipients, excluding the signer. */
#define GN_KV_EPOCH_SMALL_MAX 512U     /* The same limit in format 1. */
#define GN_KV_EPOCH_SHORT_MAX 1000000U /* Maximum number of digests in formats 1 and 2. */

enum gn_kv_epoch_list {
    GN_KV_EPOCH_TAGS,       /* For each box, a salted hash of the node id. */
    GN_KV_EPOCH_BOXES,      /* node id 32 | the secret, sealed to that id */
    GN_KV_EPOCH_SUPERSEDED, /* The ids of all earlier records, and the removal marks of all removed nodes. */
    GN_KV_EPOCH_OLD_KEYS,   /* The space's first read key, followed by the most recent ones. */
    GN_KV_EPOCH_RETIRED,    /* The writer keys whose entries are valid only if they are listed. */
    GN_KV_EPOCH_SUCCESSORS, /* retired key 32 | a masked seed, sealed to that key | the seed's grant, padded with zeros
                             */
    GN_KV_EPOCH_DIGESTS,    /* The valid entries of the retired keys, in ascending order. */
    GN_KV_EPOCH_LISTS
};

/* These two functions return the size of one item of a list, and the maximum number of items. */
size_t gn_kv_epoch_item_size(enum gn_kv_epoch_list list);
size_t gn_kv_epoch_items_max(enum gn_kv_epoch_list list);

struct gn_kv_epoch {
    struct gn_id id;
    uint32_t number; /* One more than the highest number that the owner knew. */
    gn_wall_s time;
    size_t len;        /* Size of the header and the body together. */
    size_t notice_len; /* Size of the notice, which follows the header. */
    struct gn_id secret_hash, notice_hash, body_hash;
    /* gn_kv_epoch_decode_body sets `bytes` and `lists`. The owner of the struct owns `bytes`, and sets `secret`. */
    uint8_t *bytes;
    struct gn_slice lists[GN_KV_EPOCH_LISTS];
    uint8_t secret[32];
};

/* Decodes and verifies a header. Returns GN_E_VERSION, GN_E_MALFORMED, or GN_E_AUTH if the owner of `space` did not
 * sign the header. */
GN_MUST_CHECK enum gn_err gn_kv_epoch_decode_header(struct gn_kv_epoch *out, const uint8_t header[GN_KV_EPOCH_HEADER],
                                                    const struct gn_id *space, const struct gn_crypto *crypto);
/* Decodes the e->len bytes of the record whose header is in `e`. Returns GN_E_AUTH if the body does not belong to the
 * header, or GN_E_MALFORMED. */
GN_MUST_CHECK enum gn_err gn_kv_epoch_decode_body(struct gn_kv_epoch *e, uint8_t *bytes);
/* Returns the size of a record with these lists. */
size_t gn_kv_epoch_size(const struct gn_slice lists[GN_KV_EPOCH_LISTS]);
/* Returns the format that lists of these lengths need. */
uint8_t gn_kv_epoch_format(const struct gn_slice lists[GN_KV_EPOCH_LISTS]);
/* Writes a signed record of gn_kv_epoch_size bytes from the `number`, `time`, `secret` and `lists` of `e`. */
void gn_kv_epoch_encode(uint8_t *out, const struct gn_kv_epoch *e, const struct gn_id *space,
                        const struct gn_crypto *owner);

void gn_kv_epoch_hash_secret(struct gn_id *out, const uint8_t secret[32]);
void gn_kv_epoch_tag(uint8_t out[GN_KV_EPOCH_DIGEST], const struct gn_id *secret_hash, const struct gn_id *node);
/* A removal mark consists of this many bytes of a hash, and the owner's entry version at the removal as a u64. */
#define GN_KV_EPOCH_MARK_HASH 24U
/* Computes the hash with which a record marks `node` as removed. A mark looks like the id of a record, so that release
 * 0.2.0 copies it into each later record. `subject` is NULL for that mark. If it is a node, that node also refuses
 * `node` beyond the space. If it is a retired writer key, `node` may have used that key before its readmission. */
void gn_kv_epoch_removal_mark(struct gn_id *out, const struct gn_id *node, const struct gn_id *subject);
/* Returns true if the e->notice_len bytes at `notice` belong to the header in `e`, and have no tag for `node`. */
bool gn_kv_epoch_leaves_out(const struct gn_kv_epoch *e, const uint8_t *notice, const struct gn_id *node);
/* Masks or unmasks the seed of a successor with the record's secret, so that opening it needs that secret, too. */
void gn_kv_epoch_mask_seed(uint8_t seed[32], const uint8_t secret[32], const struct gn_id *retired);
/* Computes the digest under which a record lists an encoded entry. The digest covers the entry's salt or
 * signature, so the value of a deleted entry cannot be guessed from it. */
void gn_kv_epoch_digest(uint8_t out[GN_KV_EPOCH_DIGEST], const struct gn_id *secret_hash, const struct gn_kv_entry *e);
/* Returns the item of a list that starts with the 32 bytes at `key`, or NULL. */
const uint8_t *gn_kv_epoch_find(const struct gn_kv_epoch *e, enum gn_kv_epoch_list list, const uint8_t key[32]);

/* The records that no other known record supersedes, sorted by id. */
struct gn_kv_epochs {
    struct gn_kv_epoch items[GN_KV_EPOCHS_MAX];
    size_t len;
};

/* Returns true if the record with this id is in the set, or is superseded by a record of the set. */
bool gn_kv_epochs_covers(const struct gn_kv_epochs *set, const struct gn_id *id);
/* Fills `out` with shallow copies of the newest records of both sets. Returns GN_E_LIMIT if there are too many. */
GN_MUST_CHECK enum gn_err gn_kv_epochs_merge(struct gn_kv_epochs *out, const struct gn_kv_epochs *a,
                                             const struct gn_kv_epochs *b);
/* Derives the read key from the secrets of `len` records. */
void gn_kv_epochs_read_key(uint8_t out[32], const struct gn_kv_epoch *items, size_t len);
uint32_t gn_kv_epochs_number(const struct gn_kv_epochs *set); /* Returns the highest number, or 0. */
/* Returns the first item that gn_kv_epoch_find finds in any record. `set` may be NULL. */
const uint8_t *gn_kv_epochs_find(const struct gn_kv_epochs *set, enum gn_kv_epoch_list list, const uint8_t key[32]);
/* Returns the version in a removal mark, or 0 if no record has the mark. `set` may be NULL. */
uint64_t gn_kv_epochs_marked_at(const struct gn_kv_epochs *set, const struct gn_id *node, const struct gn_id *subject);
/* Returns true if any record marks `node` as removed, and has no box for it. `set` may be NULL. */
bool gn_kv_epochs_remove(const struct gn_kv_epochs *set, const struct gn_id *node);
/* Returns true if the entry's writer key is retired, and no record lists the entry. An entry that is dated
 * after a record which retires its key must be listed in that record. `set` may be NULL. */
bool gn_kv_epochs_refuse(const struct gn_kv_epochs *set, const struct gn_kv_entry *e);

#endif
