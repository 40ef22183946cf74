/* sim/models/spaces/replica.h - a replica of a small space: the rules of overlay/spaces over an array, and a disk that
 * keeps only what was committed.
 *
 * Life: gn_krep_init .. gn_krep_fini. Threads: one owner. Purity: pure.
 */
#ifndef GN_SIM_MODELS_SPACES_REPLICA_H
#define GN_SIM_MODELS_SPACES_REPLICA_H

#include "overlay/spaces/session.h"
#include "overlay/spaces/validate.h"
#include "overlay/spaces/write.h"
#include "sim/world/null_crypto.h"

#define GN_KREP_KEYS 12U
#define GN_KREP_BYTES (GN_KV_ENTRY_FIXED + 16U) /* of an entry: key and value are short */

struct gn_krep_row {
    uint8_t place[GN_KV_PLACE];
    struct gn_kv_rank rank;
    uint16_t len;
    uint8_t bytes[GN_KREP_BYTES];
};
struct gn_krep_rows {
    size_t len;
    struct gn_krep_row rows[GN_KREP_KEYS]; /* by place */
};

struct gn_krep {
    struct gn_krep_rows now, disk;
    struct gn_id id; /* of the member; it writes under it */
    struct gn_null_signer signer;
    struct gn_crypto crypto;
    struct gn_kv_writers writers;
    struct gn_kv_source source;
    uint64_t seen;
    uint64_t ties; /* entries that met another one of the same version */
};

/* `r` must not move. space: the id of the owner. */
void gn_krep_init(struct gn_krep *r, const struct gn_id *id, const struct gn_id *space, uint64_t world_key);
void gn_krep_fini(struct gn_krep *r);

/* NULL: nothing was ever written there. Borrowed until the next change. */
const struct gn_krep_row *gn_krep_find(const struct gn_krep *r, uint32_t key);
/* A write of this member's user: writes `value` to key number `key`. Fills `out` with the row. Errors of
 * gn_kv_write_decide. */
GN_MUST_CHECK enum gn_err gn_krep_write(struct gn_krep *r, struct gn_krep_row *out, uint32_t key, uint32_t value,
                                        const struct gn_kv_change *change, uint64_t wall_ms);
/* An entry of another member. Errors of gn_kv_judge. */
GN_MUST_CHECK enum gn_err gn_krep_take(struct gn_krep *r, struct gn_slice entry, uint64_t wall_ms);

void gn_krep_commit(struct gn_krep *r);
/* All since the last commit is gone, and what was only in memory. */
void gn_krep_crash(struct gn_krep *r);

#endif
