/* sim/models/spaces/replica.h - an in-memory replica of a small space, which loses uncommitted changes in a crash. */
#ifndef GN_SIM_MODELS_SPACES_REPLICA_H
#define GN_SIM_MODELS_SPACES_REPLICA_H

#include "overlay/spaces/session.h"
#include "overlay/spaces/validate.h"
#include "overlay/spaces/write.h"
#include "sim/testbed/null_crypto.h"

#define GN_KREP_KEYS 12U
/* Maximum size of an encoded entry. The simulated keys and values are short. */
#define GN_KREP_BYTES (GN_KV_ENTRY_FIXED + 16U)

struct gn_krep_row {
    uint8_t place[GN_KV_PLACE];
    struct gn_kv_rank rank;
    uint16_t len;
    uint8_t bytes[GN_KREP_BYTES];
};
struct gn_krep_rows {
    size_t len;
    struct gn_krep_row rows[GN_KREP_KEYS]; /* The replica's entries, sorted by the hash of their key (`place`). */
};

struct gn_krep {
    struct gn_krep_rows now, disk;
    struct gn_id id; /* The member's id, which signs its writes. */
    struct gn_null_signer signer;
    struct gn_crypto crypto;
    struct gn_kv_writers writers;
    struct gn_kv_source source;
    uint64_t seen;
    uint64_t ties; /* Received entries that had the same version as another writer's stored entry. */
};

/* Initializes an empty replica. `space` is the id of the space's owner. The struct must not be moved afterwards. */
void gn_krep_init(struct gn_krep *r, const struct gn_id *id, const struct gn_id *space, uint64_t testbed_key);
void gn_krep_fini(struct gn_krep *r);

/* Returns the row for a key, or NULL if the key was never written. The pointer is valid until the replica changes. */
const struct gn_krep_row *gn_krep_find(const struct gn_krep *r, uint32_t key);
/* Writes `value` to the key with number `key`, and copies the new row to `out`. Returns the errors of
 * gn_kv_write_decide. */
GN_MUST_CHECK enum gn_err gn_krep_write(struct gn_krep *r, struct gn_krep_row *out, uint32_t key, uint32_t value,
                                        const struct gn_kv_change *change, uint64_t wall_ms);
/* Validates and stores an entry from another member. Returns GN_E_MALFORMED or the errors of gn_kv_judge. */
GN_MUST_CHECK enum gn_err gn_krep_take(struct gn_krep *r, struct gn_slice entry, uint64_t wall_ms);

void gn_krep_commit(struct gn_krep *r);
/* Simulates a crash, which discards all changes since the last commit. */
void gn_krep_crash(struct gn_krep *r);

#endif
