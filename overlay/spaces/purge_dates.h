/* overlay/spaces/purge_dates.h - the dates with which the members of a space agree to forget deletions early. */
#ifndef GN_OVERLAY_SPACES_PURGE_DATES_H
#define GN_OVERLAY_SPACES_PURGE_DATES_H

#include "base/id.h"
#include "base/slice.h"
#include "overlay/env.h"

#define GN_KV_PURGE_BYTES 128U

/* Each date is a version, or 0. The fields are encoded in this order. */
struct gn_kv_purge {
    uint64_t proposed;  /* The replica takes part in a purge, and has made all of its deletions up to this date. */
    uint64_t confirmed; /* The replica has no value that was deleted up to this date. */
    uint64_t purged;    /* The members discard the deletions up to this date. */
    struct gn_id signer;
    uint8_t sig[64];   /* Ed25519(signer, "ghostnet/1 D" | space | purged) */
    uint64_t complete; /* The latest date that the replica had confirmed at a time when it lacked no entries. */
};

void gn_kv_purge_write(struct gn_writer *out, const struct gn_kv_purge *dates);
void gn_kv_purge_read(struct gn_kv_purge *out, struct gn_reader *in);
/* `crypto` must sign with the key dates->signer. */
void gn_kv_purge_sign(struct gn_kv_purge *dates, const struct gn_id *space, const struct gn_crypto *crypto);
/* The caller must also check that the signer may write. */
bool gn_kv_purge_verify(const struct gn_kv_purge *dates, const struct gn_id *space, const struct gn_crypto *crypto);

#endif
