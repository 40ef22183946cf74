/* tests/support/kv_replica.h - a space in memory, and two of them that talk to each other in small pieces.
 *
 * Life: gn_kv_replica_init .. _fini. Threads: one owner. Purity: pure.
 */
#ifndef GN_TESTS_SUPPORT_KV_REPLICA_H
#define GN_TESTS_SUPPORT_KV_REPLICA_H

#include <stddef.h>
#include <stdint.h>

#include "overlay/sodium_crypto.h"
#include "overlay/spaces/session.h"
#include "overlay/spaces/validate.h"
#include "tests/support/sync_pair.h"

struct gn_kv_replica {
    struct gn_sync_side side; /* places, versions and hashes; reads like any set */
    struct gn_kv_row {
        uint8_t *bytes; /* the entry */
        size_t len;
        uint8_t place[GN_KV_PLACE];
    } * rows; /* in the order of side.items */
    size_t rows_cap;
    struct gn_kv_writers writers;
    struct gn_kv_source source;
    struct gn_sodium_identity writer;
    struct gn_crypto crypto;
    struct gn_id self;
    uint64_t wall_ms, seen;
    bool always_yields; /* If true, its sessions write one record or entry at a time. */
};

/* `writer_seed` is that of the writer here; a writer of the space by its seed being 's', else by a grant. */
void gn_kv_replica_init(struct gn_kv_replica *r, uint8_t writer_seed);
void gn_kv_replica_fini(struct gn_kv_replica *r);
/* The owner lets the writer of `r` write (until: GN_KV_VERSION_MAX) or ends it; only `tell` hears of it. */
void gn_kv_replica_grant(struct gn_kv_replica *tell, const struct gn_kv_replica *r, uint64_t seq, uint64_t until);
/* Judges and keeps. */
enum gn_err gn_kv_replica_take(struct gn_kv_replica *r, struct gn_slice entry);
void gn_kv_replica_put(struct gn_kv_replica *r, const char *key, const char *value);
/* "" when it is not there. */
const char *gn_kv_replica_get(const struct gn_kv_replica *r, const char *key);

struct gn_kv_talk {
    enum gn_err err;              /* of the side that failed first */
    uint64_t bytes;               /* both ways */
    int64_t clock_ms;             /* as the first saw the second */
    struct gn_id vouches;         /* the member that signed that; none when the clocks agree */
    struct gn_id named;           /* a member that the second told the first of */
    struct gn_kv_result about[2]; /* what became of the entries of each */
};
/* `a` begins; bytes go in pieces of at most `piece`. Returns false when it did not come to an end. */
bool gn_kv_replica_talk(struct gn_kv_replica *a, struct gn_kv_replica *b, size_t piece, struct gn_kv_talk *talk);

#endif
