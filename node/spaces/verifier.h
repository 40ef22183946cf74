/* node/spaces/verifier.h - verifies the signatures of entries, and keeps tables for the writers that send many.
 *
 * A writer's table (base/ed25519.h) makes verification about five times as fast. Entries of a writer without a table
 * are verified by libsodium. At most GN_VERIFIER_WRITERS_MAX writers have a table at the same time.
 *
 * Only gn_verifier_run may be called on a worker thread.
 */
#ifndef GN_NODE_SPACES_VERIFIER_H
#define GN_NODE_SPACES_VERIFIER_H

#include <stdbool.h>
#include <stddef.h>

#include "base/alloc.h"
#include "base/ed25519.h"
#include "overlay/spaces/entry.h"

#define GN_VERIFIER_WRITERS_MAX 16U

struct gn_verifier;

struct gn_verifier_item {
    struct gn_slice entry;
    const struct gn_ed25519_table *base, *writer; /* The tables to use, or NULL if libsodium verifies the entry. */
    bool valid;                                   /* The result of gn_verifier_run. */
};

/* Returns NULL if there is no memory. */
struct gn_verifier *gn_verifier_new(const struct gn_alloc *alloc);
void gn_verifier_free(struct gn_verifier *v); /* `v` may be NULL. */
/* Frees the tables that have not been used for some seconds. No prepared item may still be in use. */
void gn_verifier_trim(struct gn_verifier *v);

/* Gives each item the tables that exist for its entry. Only `entry` must be set before. */
void gn_verifier_prepare(struct gn_verifier *v, struct gn_verifier_item *items, size_t len);
/* Sets `valid` in each item. An entry that cannot be decoded is invalid. */
void gn_verifier_run(struct gn_verifier_item *items, size_t len, const struct gn_id *space,
                     const struct gn_crypto *crypto);
/* Counts the valid items after gn_verifier_run, and computes the table of a writer that has sent enough entries. Forged
 * entries therefore cause no allocation. The caller must have checked the writers' permissions. */
void gn_verifier_count(struct gn_verifier *v, const struct gn_verifier_item *items, size_t len);

#endif
