/* node/spaces/members/old_releases.h - keeps a space usable for members of older releases, which accept only entries of
 * format 1.
 *
 * While such a member is known (overlay/spaces/releases.h), this node writes format 1. When the first such member
 * appears, the check of all entries (recheck.h) signs this node's grouped entries again, one at a time. Only a writer
 * can do that, so the older member lacks the grouped entries of a writer that stays offline. All functions must be
 * called on the event loop's thread.
 */
#ifndef GN_NODE_SPACES_MEMBERS_OLD_RELEASES_H
#define GN_NODE_SPACES_MEMBERS_OLD_RELEASES_H

#include "node/spaces/members/members.h"
#include "node/spaces/replica/store.h"
#include "rpc/api/replicas.h"

/* Attaches this module's state to the replica, which frees it. Call this first. May return GN_E_NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_old_releases_open(struct gn_replica *r);

/* Loads the members' releases. If an older release has stored the replica, every member counts as older at first. */
void gn_old_releases_load(struct gn_replica *r, struct gn_members *members);
/* Writes the releases to the open batch if they have changed. */
void gn_old_releases_save(struct gn_replica *r, const struct gn_members *members);
/* Encodes the unexpired records into `out`, those of older members first. Unknown releases are only for storage. */
struct gn_slice gn_old_releases_encode(const struct gn_members *members, uint8_t out[GN_KV_RELEASES_BYTES_MAX],
                                       bool with_unknown);

/* Records the release that a member's HELLO has shown. A member that was removed is recorded as not older. */
void gn_old_releases_observe(struct gn_replica *r, struct gn_members *members, const struct gn_id *member,
                             bool is_older);
/* Records that a member has rejected a stream of this release. This node keeps writing groups, because a
 * stopping node rejects streams too. */
void gn_old_releases_suspect(struct gn_members *members, const struct gn_member *m);
/* Adds a record from another member's list. */
void gn_old_releases_merge(struct gn_replica *r, struct gn_members *members, const struct gn_kv_release_record *record);
/* Reports that a group of `writer` was received. The writer may be this node's key, used on another machine. */
void gn_old_releases_received_group(struct gn_replica *r, const struct gn_id *writer);
/* Returns true while this node is signing its grouped entries again. */
bool gn_old_releases_is_converting(struct gn_replica *r);

/* Fills out->older with the first members that keep this node from writing groups. */
void gn_old_releases_list(struct gn_api_replica *out, const struct gn_members *members);
/* Writes a message that names the members which lack entries because of their release. Returns false if none does. */
bool gn_old_releases_describe(const struct gn_members *members, char *out, size_t cap);

#endif
