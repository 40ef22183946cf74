/* overlay/spaces/purge_dates.h - the dates with which the members of a space agree to forget deletions early. */
#ifndef GN_OVERLAY_SPACES_PURGE_DATES_H
#define GN_OVERLAY_SPACES_PURGE_DATES_H

#include "base/id.h"
#include "base/slice.h"
#include "overlay/env.h"
#include "overlay/spaces/entry.h"

#define GN_KV_PURGE_AUTHORS 32U
#define GN_KV_PURGE_MAX (137U + 16U * GN_KV_PURGE_AUTHORS) /* The maximum size of the encoding, in bytes. */

/* The latest version of each node that a purged entry may have replaced. */
struct gn_kv_purge_scope {
    uint64_t floor; /* This version applies to all authors, and replaces the oldest one in a full list. */
    uint8_t len;
    struct gn_kv_seen authors[GN_KV_PURGE_AUTHORS];
};

/* Each date is a version, or 0. The fields are encoded in this order. */
struct gn_kv_purge {
    uint64_t proposed;  /* The replica takes part in a purge, and has made all of its deletions up to this date. */
    uint64_t confirmed; /* The replica has no value that was deleted up to this date. */
    uint64_t purged;    /* The members discard the deletions up to this date. */
    struct gn_id signer;
    uint8_t sig[64];   /* Ed25519(signer, "ghostnet/1 D" | space | purged | scope) */
    uint64_t complete; /* The latest date that the replica had confirmed at a time when it lacked no entries. */
    struct gn_kv_purge_scope scope;
};

/* Extends the scope to the values that `e` has replaced, if `e` is a tombstone or expires. */
void gn_kv_purge_scope_add(struct gn_kv_purge_scope *scope, const struct gn_kv_entry *e);
void gn_kv_purge_scope_merge(struct gn_kv_purge_scope *scope, const struct gn_kv_purge_scope *other);
/* Returns true if the purge may have discarded a deletion of the value `e`. */
bool gn_kv_purge_doubts(const struct gn_kv_purge *dates, const struct gn_kv_entry *e);

void gn_kv_purge_write(struct gn_writer *out, const struct gn_kv_purge *dates);
void gn_kv_purge_read(struct gn_kv_purge *out, struct gn_reader *in);
/* `crypto` must sign with the key dates->signer. */
void gn_kv_purge_sign(struct gn_kv_purge *dates, const struct gn_id *space, const struct gn_crypto *crypto);
/* The caller must also check that the signer may write. */
bool gn_kv_purge_verify(const struct gn_kv_purge *dates, const struct gn_id *space, const struct gn_crypto *crypto);

#endif
