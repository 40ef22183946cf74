/* overlay/spaces/write.h - checks the condition of a local write and assigns its version.
 *
 * Conditions are checked against the local replica only. If several clients of one replica require the same version,
 * exactly one succeeds. Turns (overlay/turns) extend that to the clients of all connected replicas.
 */
#ifndef GN_OVERLAY_SPACES_WRITE_H
#define GN_OVERLAY_SPACES_WRITE_H

#include <stdint.h>

#include "base/err.h"
#include "overlay/spaces/entry.h"

enum gn_kv_if {
    GN_KV_ALWAYS,
    GN_KV_IF_VERSION, /* Write only if the key's current version equals gn_kv_change.version. */
    GN_KV_IF_EXISTS,
    GN_KV_IF_ABSENT,
};

struct gn_kv_change {
    bool del;
    enum gn_kv_if cond;
    uint64_t version;
    uint64_t ttl_s;      /* Lifetime of the key in seconds, or 0 if the key never expires. */
    uint64_t expires_ms; /* The time at which the key expires, if `ttl_s` is 0. */
    uint64_t dated_ms;   /* The date of a write under a turn, or 0 for the current time. */
    /* The write changes only the expiry. It gets the lowest possible version instead of the current time, so that it
     * cannot undo a write or deletion that this replica has not received yet. */
    bool is_renewal;
    /* The write depends on a read, so its entry gets the conditional mark, and a concurrent write of the same value is
     * a conflict too. */
    bool is_conditional;
    /* The write is plain, and has no turn. It must not replace an entry that has the conditional mark. */
    bool lacks_turn;
};

/* Returns the current version of a key whose entry is `stored`, which may be NULL. Returns 0 if the key is missing,
 * deleted or expired. */
uint64_t gn_kv_write_current(const struct gn_kv_entry *stored, gn_wall_s wall);
/* Returns true if a key with the version `current` meets the condition in `change`. */
bool gn_kv_write_allows(const struct gn_kv_change *change, uint64_t current);
#define GN_KV_CONFLICT_MAX 128U
/* Writes an error message for a condition that a key with the version `current` does not meet. */
void gn_kv_write_explain(char out[GN_KV_CONFLICT_MAX], const struct gn_kv_change *change, uint64_t current);

/* Sets the flags, version, expiry and version vector of `e` for a local write. `stored` is the current entry for the
 * key, or NULL. The new version is always higher than the stored version. It also exceeds `*seen` and replaces it,
 * unless one of the two is too far in the future, or the write is a renewal. */
void gn_kv_write_stamp(struct gn_kv_entry *e, uint64_t *seen, const struct gn_kv_change *change,
                       const struct gn_kv_entry *stored, uint64_t wall_ms);
/* Returns true if the write must wait for the key's turn. Other members may be deriving values from a marked entry,
 * and would overwrite a plain write that they have not received yet. */
bool gn_kv_write_must_wait(const struct gn_kv_change *change, const struct gn_kv_entry *stored);
/* Checks the condition in `change`. Returns GN_E_STALE if the write must wait, and GN_E_CONFLICT if the condition is
 * not met. Returns GN_E_NOT_FOUND if `change` is a deletion and the key does not exist. */
GN_MUST_CHECK enum gn_err gn_kv_write_check(const struct gn_kv_change *change, const struct gn_kv_entry *stored,
                                            gn_wall_s wall);
/* Calls gn_kv_write_check, and then gn_kv_write_stamp. After an error, `e` is unchanged. */
GN_MUST_CHECK enum gn_err gn_kv_write_decide(struct gn_kv_entry *e, uint64_t *seen, const struct gn_kv_change *change,
                                             const struct gn_kv_entry *stored, uint64_t wall_ms);

#endif
