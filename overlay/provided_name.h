/* overlay/provided_name.h - the DHT key and the schedule of a name that nodes provide. */
#ifndef GN_OVERLAY_PROVIDED_NAME_H
#define GN_OVERLAY_PROVIDED_NAME_H

#include "base/hash.h"
#include "base/time.h"

/* A provider can crash, so its record lives only long enough to survive a failed renewal. */
#define GN_PROVIDED_NAME_TTL_S 180U
#define GN_PROVIDED_NAME_RENEW GN_SECONDS(60)

/* The label keeps the keys of names apart from those of content and of topics. */
static inline struct gn_id gn_provided_name_key(struct gn_slice name)
{
    struct gn_id key;
    const struct gn_slice pieces[] = {gn_slice_str("ghostnet/1 provided name"), name};
    gn_hash_pieces(key.b, sizeof key.b, NULL, 0, pieces, 2);
    return key;
}

#endif
