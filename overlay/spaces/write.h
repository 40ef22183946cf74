/* overlay/spaces/write.h - the rule for a write of a replica's own user: may it be, and which version does it get?
 *
 * Life: plain calls. Threads: any. Purity: pure; wall-clock time is an argument.
 *
 * A condition is decided on this replica: of the users of one replica who name the same version exactly one wins. Those
 * of two replicas may both win; then the later write stays.
 */
#ifndef GN_OVERLAY_SPACES_WRITE_H
#define GN_OVERLAY_SPACES_WRITE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"
#include "overlay/spaces/entry.h"

enum gn_kv_if {
    GN_KV_ALWAYS,
    GN_KV_IF_VERSION, /* only if the key has this version */
    GN_KV_IF_EXISTS,
    GN_KV_IF_ABSENT,
};

struct gn_kv_change {
    bool del;
    enum gn_kv_if cond;
    uint64_t version;
    uint64_t ttl_s; /* 0: the key stays */
};

/* Fills flags, version and expires of `e`, above all that was seen and above `stored`, what is there for the key (NULL:
 * nothing); *seen becomes the version. CONFLICT: the condition does not hold. NOT_FOUND: there is nothing to delete.
 * After an error `e` is unchanged. */
GN_MUST_CHECK enum gn_err gn_kv_write_decide(struct gn_kv_entry *e, uint64_t *seen, const struct gn_kv_change *change,
                                             const struct gn_kv_entry *stored, uint64_t wall_ms);

#endif
