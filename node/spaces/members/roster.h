/* node/spaces/members/roster.h - maintains and stores the facts in the member table (members.h) that a rekey needs. */
#ifndef GN_NODE_SPACES_MEMBERS_ROSTER_H
#define GN_NODE_SPACES_MEMBERS_ROSTER_H

#include "node/spaces/members/members.h"
#include "node/spaces/rekey/epochs.h"
#include "node/spaces/replica/store.h"
#include "overlay/spaces/epoch.h"

#define GN_ROSTER_MAX GN_MEMBERS_KNOWN_MAX

struct gn_roster;

/* Loads the roster of `replica`. Borrows all arguments. Returns NULL if there is no memory. */
struct gn_roster *gn_roster_new(const struct gn_spaces_env *env, struct gn_replica *replica, struct gn_members *members,
                                const struct gn_epochs *epochs);
/* Applies the stored records if the node stopped before the roster was saved with them. Call this after the member
 * table has been loaded. */
void gn_roster_resume(struct gn_roster *r);
void gn_roster_free(struct gn_roster *r); /* `r` may be NULL. */
/* Writes the roster to the open batch if it has changed. In a large space, a node that is not an owner pauses between
 * these writes, unless its user has made the change. */
void gn_roster_update(struct gn_roster *r);

/* These functions return the records that are not candidates. */
size_t gn_roster_len(const struct gn_roster *r);
const struct gn_member *gn_roster_at(const struct gn_roster *r, size_t i);
const struct gn_member *gn_roster_find(const struct gn_roster *r, const struct gn_id *id);
/* Makes the member dormant, and keeps its record. Returns false if it is unknown or already forgotten. */
bool gn_roster_forget(struct gn_roster *r, const struct gn_id *id);

/* Records the profile of a known member, with the member's current address. */
void gn_roster_note_profile(struct gn_roster *r, const struct gn_id *id, const struct gn_kv_profile *profile);
/* Sets GN_ROSTER_REFUSED_RELEASE for a member, and logs a warning if the flag was not set. */
void gn_roster_note_refused_release(struct gn_roster *r, const struct gn_id *id);
/* Records a profile that another member has reported, unless this node has met the member or has its profile. */
void gn_roster_note_reported_profile(struct gn_roster *r, const struct gn_id *id, const struct gn_kv_profile *profile);
/* Writes the id and the profile of each listed member whose host name is known. */
void gn_roster_write_profiles(const struct gn_roster *r, struct gn_writer *out, const struct gn_contact *listed,
                              size_t len);
/* Sets or clears a flag, if the member is known. */
void gn_roster_set_flag(struct gn_roster *r, const struct gn_id *id, enum gn_roster_flag flag, bool is_set);
/* Returns the wall-clock time before which a first contact shows that another member has joined before `m`. A report of
 * a device can arrive late, so that time is an hour before the report, or this node's start if that is in between. */
uint64_t gn_roster_earlier_until(const struct gn_roster *r, const struct gn_member *m);
/* Records that a device has received the current keys through an invitation. */
void gn_roster_note_invited(struct gn_roster *r, const struct gn_id *id, const struct gn_api_admission *invitation,
                            bool is_single_use);
/* Records that a peer has just proved the current read key, and activates the member. */
void gn_roster_note_informed(struct gn_roster *r, const struct gn_contact *peer);
/* Applies the `fresh` records, which are a part of `all`. With `is_new_key`, members without a box are marked as
 * removed and become dormant. */
void gn_roster_apply(struct gn_roster *r, const struct gn_kv_epochs *all, const struct gn_kv_epochs *fresh,
                     bool is_new_key);

/* Commits to a restored database that the node `original` has the same replica. Returns the errors of the store. */
GN_MUST_CHECK enum gn_err gn_roster_note_original(struct gn_space_store *db, uint32_t space,
                                                  const struct gn_id *original);

#endif
