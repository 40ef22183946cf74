/* overlay/spaces/forget_list.h - the signed list of the members that the owner of a space has forgotten.
 *
 *   format 1 u8 | sig 64 | for each member, the latest first: id 32 | milliseconds since 1970 u64
 *
 * The date of the first item is the date of the list. A list replaces every list with an earlier date.
 */
#ifndef GN_OVERLAY_SPACES_FORGET_LIST_H
#define GN_OVERLAY_SPACES_FORGET_LIST_H

#include "base/id.h"
#include "base/slice.h"
#include "overlay/env.h"

#define GN_KV_FORGET_LIST_MAX 1024U /* A full list drops its oldest item. */
#define GN_KV_FORGET_LIST_BYTES(items) (65U + (size_t)(items) * (GN_ID_BYTES + 8U))

struct gn_kv_forgotten {
    struct gn_id member;
    uint64_t at_ms;
};

/* These two functions return 0 for an empty or malformed list. */
size_t gn_kv_forget_list_len(struct gn_slice list);
uint64_t gn_kv_forget_list_date(struct gn_slice list);
struct gn_kv_forgotten gn_kv_forget_list_at(struct gn_slice list, size_t i);
bool gn_kv_forget_list_verify(struct gn_slice list, const struct gn_id *space, const struct gn_crypto *crypto);
/* Writes the successor of `list` to `out`, which must have room for one more item. `crypto` signs with the space's key.
 */
struct gn_slice gn_kv_forget_list_add(uint8_t *out, struct gn_slice list, struct gn_kv_forgotten item,
                                      const struct gn_crypto *crypto);

#endif
