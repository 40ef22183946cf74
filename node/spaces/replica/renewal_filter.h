/* node/spaces/replica/renewal_filter.h - recognizes the changes that only renew a key, for one watch.
 *
 * An entry alone cannot show that, because the watcher may have missed the write that the entry renews. The filter
 * therefore remembers a hash of each expiring key that the watcher knows. Beyond 16,384 keys, it recognizes no renewals
 * of the further keys.
 */
#ifndef GN_NODE_SPACES_REPLICA_RENEWAL_FILTER_H
#define GN_NODE_SPACES_REPLICA_RENEWAL_FILTER_H

#include "base/map.h"
#include "rpc/api/spaces.h"

#define GN_RENEWAL_FILTER_MAX 16384U

struct gn_renewal_filter {
    bool is_enabled;     /* A disabled filter omits and remembers nothing. */
    struct gn_map known; /* Maps the hash of a key to the hash of its writer and value. */
};

void gn_renewal_filter_init(struct gn_renewal_filter *f, const struct gn_alloc *alloc, bool is_enabled);
void gn_renewal_filter_fini(struct gn_renewal_filter *f);
bool gn_renewal_filter_omits(const struct gn_renewal_filter *f, const struct gn_api_kv_change *change);
/* Records that the watcher knows `change`. */
void gn_renewal_filter_record(struct gn_renewal_filter *f, const struct gn_api_kv_change *change);

#endif
