/* overlay/spaces/writers.h - who may write to a space: its owner, and those that the owner's signed grants name.
 *
 * Life: gn_kv_writers_init .. _fini. Threads: one owner. Purity: pure. Format: docs/reference/protocol.md, "Spaces".
 *
 *   format 1 u8 | writer 32 | seq u64 | until u64 | n u8 | name n | sig 64
 *
 * sig = Ed25519(owner, "ghostnet/1 g" | space | BLAKE2b-256(all bytes before it)). Of two grants for one writer the one
 * with the higher seq counts. Entries with a version above `until` are refused. A revocation first freezes the grant.
 * It sets `until` to 0 after the writer's entries have been signed again by an heir (GN_KV_UNTIL_HEIR).
 */
#ifndef GN_OVERLAY_SPACES_WRITERS_H
#define GN_OVERLAY_SPACES_WRITERS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/alloc.h"
#include "base/err.h"
#include "base/id.h"
#include "base/slice.h"
#include "overlay/env.h"
#include "overlay/spaces/version.h"

#define GN_KV_WRITERS_MAX 256U
#define GN_KV_GRANT_NAME_MAX 32U
#define GN_KV_GRANT_MAX (114U + GN_KV_GRANT_NAME_MAX)
#define GN_KV_WRITERS_BYTES_MAX (GN_KV_WRITERS_MAX * GN_KV_GRANT_MAX)

/* Of a grant for an heir, the key that what a revoked writer has written is signed anew with: almost no end, which
 * tells it from a writer. Nothing else is written under it. */
#define GN_KV_UNTIL_HEIR (GN_KV_VERSION_MAX - 1U)

/* Two bits of `seq` record the kind of a revocation. Older nodes only compare the number, so for them an erasure also
 * wins over a freeze that another owner signed at the same time. */
#define GN_KV_SEQ_FROZEN (UINT64_C(1) << 32U)
#define GN_KV_SEQ_ERASED (UINT64_C(1) << 33U)

struct gn_kv_grant {
    struct gn_id writer;
    uint64_t seq;
    uint64_t until; /* GN_KV_VERSION_MAX: no end */
    uint8_t name_len;
    char name[GN_KV_GRANT_NAME_MAX]; /* for people: UTF-8 without control characters */
    uint8_t sig[64];
};

struct gn_kv_writers {
    const struct gn_alloc *alloc;
    struct gn_id space;        /* the owner's public key, too */
    struct gn_kv_grant *items; /* by writer */
    size_t len, cap;
};

void gn_kv_writers_init(struct gn_kv_writers *w, const struct gn_alloc *alloc, const struct gn_id *space);
void gn_kv_writers_fini(struct gn_kv_writers *w);

/* Signs with the owner's key. INVALID: the name. */
GN_MUST_CHECK enum gn_err gn_kv_grant_sign(struct gn_kv_grant *g, const struct gn_id *space,
                                           const struct gn_crypto *owner);
/* Returns the length, at most GN_KV_GRANT_MAX. */
size_t gn_kv_grant_encode(uint8_t out[GN_KV_GRANT_MAX], const struct gn_kv_grant *g);
/* Reads one of several that stand one after the other; judges the form. MALFORMED, VERSION. */
GN_MUST_CHECK enum gn_err gn_kv_grant_decode(struct gn_kv_grant *out, struct gn_reader *in);

/* Revoked, but what it wrote before still counts under its own key. */
static inline bool gn_kv_grant_has_past(const struct gn_kv_grant *g)
{
    return g->until > 0 && g->until < GN_KV_UNTIL_HEIR;
}

/* A replica keeps the entries of a frozen writer that it already has, and accepts no others. Their versions do not
 * matter, because the writer chooses them. */
static inline bool gn_kv_grant_is_frozen(const struct gn_kv_grant *g)
{
    return gn_kv_grant_has_past(g) && (g->seq & GN_KV_SEQ_FROZEN) != 0;
}

/* Takes a grant if it is news. STALE: it is known, or a newer one is. AUTH: the owner did not sign it. FULL: there are
 * GN_KV_WRITERS_MAX. NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_kv_writers_take(struct gn_kv_writers *w, const struct gn_kv_grant *g,
                                             const struct gn_crypto *crypto);
/* May a replica accept this version from this writer? NOT_FOUND: the writer is unknown. PERMISSION: it is revoked. */
GN_MUST_CHECK enum gn_err gn_kv_writers_check(const struct gn_kv_writers *w, const struct gn_id *writer,
                                              uint64_t version);
bool gn_kv_writers_is_frozen(const struct gn_kv_writers *w, const struct gn_id *writer);
/* May a replica that already has this version from this writer keep it? */
bool gn_kv_writers_may_keep(const struct gn_kv_writers *w, const struct gn_id *writer, uint64_t version);
const struct gn_kv_grant *gn_kv_writers_find(const struct gn_kv_writers *w, const struct gn_id *writer);
/* All grants one after the other. cap: GN_KV_WRITERS_BYTES_MAX is always enough. Returns the length. */
size_t gn_kv_writers_encode(const struct gn_kv_writers *w, uint8_t *out, size_t cap);
/* The same number for the same grants. */
uint64_t gn_kv_writers_mark(const struct gn_kv_writers *w);

#endif
