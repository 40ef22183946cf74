/* overlay/spaces/write.h - checks the condition of a local write and assigns its version.
 *
 * Conditions are checked against the local replica only. If several clients of one replica require the same version,
 * exactly one succeeds. Clients of two different replicas can both succeed, and then the later write wins.
 */
#ifndef GN_OVERLAY_SPACES_WRITE_H
#define GN_OVERLAY_SPACES_WRITE_H

#include <stdbool.h>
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
    uint64_t ttl_s; /* Lifetime of the key in seconds, or 0 if the key never expires. */
};

/* Sets the flags, version and expiry of `e` for a local write. `stored` is the current entry for the key, or NULL.
 * The new version is higher than both `*seen` and the stored version, and is saved in `*seen`. Returns GN_E_CONFLICT
 * if the condition is not met, or GN_E_NOT_FOUND if a key to be deleted does not exist. After an error, `e` is
 * unchanged. */
GN_MUST_CHECK enum gn_err gn_kv_write_decide(struct gn_kv_entry *e, uint64_t *seen, const struct gn_kv_change *change,
                                             const struct gn_kv_entry *stored, uint64_t wall_ms);

#endif
