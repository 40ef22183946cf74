/* node/spaces/members/forgetting.h - forgets retired members, on this node or, for the owner, on all nodes.
 *
 * Every member stores the owner's latest list (overlay/spaces/forget_list.h), applies each item once, and passes the
 * list on in its syncs. A forgotten member returns when it syncs again.
 */
#ifndef GN_NODE_SPACES_MEMBERS_FORGETTING_H
#define GN_NODE_SPACES_MEMBERS_FORGETTING_H

#include "node/spaces/members/roster.h"

struct gn_forgetting;

/* Loads the stored list, and borrows all arguments. Returns NULL if there is no memory. */
struct gn_forgetting *gn_forgetting_new(const struct gn_spaces_env *env, struct gn_replica *replica,
                                        struct gn_members *members, struct gn_roster *roster);
void gn_forgetting_free(struct gn_forgetting *f); /* `f` may be NULL. */

/* Forgets a member for the user. Returns GN_E_NOT_FOUND, GN_E_NO_MEMORY or an error of the store. */
GN_MUST_CHECK enum gn_err gn_forgetting_add(struct gn_forgetting *f, const struct gn_id *member);
/* Applies a list from the member `sender`, if the list is valid and newer than the stored list. */
void gn_forgetting_receive(struct gn_forgetting *f, struct gn_slice list, const struct gn_id *sender);
/* Returns a slice that follows the current list until `f` is freed. */
const struct gn_slice *gn_forgetting_list(const struct gn_forgetting *f);
/* Returns when the list last changed, or 0 if it has not changed since the node started. */
gn_time_us gn_forgetting_changed_at(const struct gn_forgetting *f);

#endif
