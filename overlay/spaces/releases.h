/* overlay/spaces/releases.h - the record of whether a member runs an older release, which lacks groups and rekeys.
 *
 * Members exchange these records, so that a writer also learns of an older member with which it never syncs. An
 * upgraded member keeps a record, which must replace the earlier records of other members. The format is:
 *
 *   id 32 | seconds since 1970 u64 | enum gn_kv_release u8
 */
#ifndef GN_OVERLAY_SPACES_RELEASES_H
#define GN_OVERLAY_SPACES_RELEASES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "base/id.h"
#include "base/slice.h"
#include "base/time.h"

#define GN_KV_RELEASES_MAX 64U /* Maximum number of records that are sent or stored. */
#define GN_KV_RELEASES_BYTES_MAX (GN_KV_RELEASES_MAX * (GN_ID_BYTES + 9U))

enum gn_kv_release {
    GN_KV_RELEASE_CURRENT, /* The member accepts groups, or has been removed. */
    GN_KV_RELEASE_OLDER,
    /* This node knew the member before its own upgrade, and counts the member as older until it learns more. Such a
     * record is stored, but is never sent. */
    GN_KV_RELEASE_UNKNOWN,
};

struct gn_kv_release_record {
    struct gn_id member;
    gn_wall_s at; /* When the release was observed, or 0. A record expires after GN_KV_MARK_S. */
    enum gn_kv_release release;
};

bool gn_kv_releases_is_expired(const struct gn_kv_release_record *record, gn_wall_s wall);
/* Returns true if the record is unexpired, and its member may be older. */
bool gn_kv_releases_is_older(const struct gn_kv_release_record *record, gn_wall_s wall);
/* Applies this node's own observation to `known`. Returns true if `known` has changed. */
bool gn_kv_releases_observe(struct gn_kv_release_record *known, enum gn_kv_release release, gn_wall_s wall);
/* Replaces `known` with a received or stored record, unless `known` is later. Returns true if `known` has changed. */
bool gn_kv_releases_merge(struct gn_kv_release_record *known, const struct gn_kv_release_record *record,
                          gn_wall_s wall);
void gn_kv_releases_encode(struct gn_writer *out, const struct gn_kv_release_record *record);
/* Decodes the next record from `in`. Returns GN_E_MALFORMED if the encoding is invalid. */
GN_MUST_CHECK enum gn_err gn_kv_releases_decode(struct gn_kv_release_record *out, struct gn_reader *in);

#endif
