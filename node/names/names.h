/* node/names/names.h - the local names of peers and spaces, and the peers that the user has removed.
 *
 * The node's user assigns names, and the ticket of a space can suggest one. Peers and spaces share one
 * set of names, each id has at most one name, and names are compared without regard to case. The names are kept in
 * the node's store, so backups include them. All functions must be called on the event loop's thread.
 */
#ifndef GN_NODE_NAMES_NAMES_H
#define GN_NODE_NAMES_NAMES_H

#include "base/err.h"
#include "rpc/api/names.h"

#define GN_NAMES_MAX 1024U
#define GN_NAMES_REMOVED_MAX 4096U
#define GN_NAMES_SYNTAX "1 to 32 letters, digits, '.', '_' or '-', starting with a letter or digit"

struct gn_host;
struct gn_names;
struct gn_store;

/* Sets `out` to the id of the peer called `name`. Returns false if no peer has that name. An access rule must store
 * the id, because the name can later be given to another peer. */
bool gn_names_find_peer(const struct gn_names *names, struct gn_id *out, struct gn_slice name);
/* Looks up the peer or space called `name`. out->name is valid until the names change. */
bool gn_names_find(const struct gn_names *names, struct gn_api_name *out, struct gn_slice name);
/* Looks up a name that a space once had, and that is not in use now. The last GN_NAMES_MAX such names are remembered,
 * so that a script that still uses one does not write to the default space. */
bool gn_names_find_former(const struct gn_names *names, struct gn_api_name *out, struct gn_slice name);
/* Returns the name of `id`, or an empty slice. The result is valid until the names change. */
struct gn_slice gn_names_of(const struct gn_names *names, const struct gn_id *id);

#define GN_NAMES_LABEL_MAX (GN_ID_TEXT_LEN + 1U)
/* Names a device in a message, and returns `out`. A device without a local name appears as the start of its id,
 * followed by `hint` in parentheses unless `hint` is empty. */
const char *gn_names_label(const struct gn_names *names, char out[GN_NAMES_LABEL_MAX], const struct gn_id *id,
                           const char *hint);

#define GN_NAMES_ADDRESS_MAX 400U
/* If `text` is a peer's name, alone or followed by "@HOST:PORT", returns a copy in `buffer` that has the id in place
 * of the name. Otherwise returns `text`. */
const char *gn_names_expand_peer(const struct gn_names *names, char buffer[GN_NAMES_ADDRESS_MAX], const char *text);

/* Returns true if `name` follows GN_NAMES_SYNTAX and is not the reserved word "own". */
bool gn_names_is_valid(struct gn_slice name);
/* Assigns a name, removes any previous name of the id, and saves the change to disk. Returns GN_E_INVALID for an
 * invalid name, or GN_E_EXISTS if another id has the name. Returns GN_E_LIMIT if there are already GN_NAMES_MAX
 * names. Can also return a database error. */
GN_MUST_CHECK enum gn_err gn_names_set(struct gn_names *names, const struct gn_api_name *entry);
/* Works like gn_names_set for a name that a ticket has suggested. Such a name is removed when a peer gets it. */
GN_MUST_CHECK enum gn_err gn_names_adopt(struct gn_names *names, const struct gn_api_name *entry);
/* Returns true if the current name of `id` comes from gn_names_adopt. */
bool gn_names_is_adopted(const struct gn_names *names, const struct gn_id *id);
/* Checks whether gn_names_set would accept `entry`, without changing anything. Returns GN_E_INVALID, GN_E_EXISTS or
 * GN_E_LIMIT if it would not. */
GN_MUST_CHECK enum gn_err gn_names_check(const struct gn_names *names, const struct gn_api_name *entry);
/* Removes the name of `id`, and saves the change to disk. Returns GN_E_NOT_FOUND if the id has no name. Can also
 * return a database error. */
GN_MUST_CHECK enum gn_err gn_names_remove(struct gn_names *names, const struct gn_id *id);

/* Records durably that this node refuses `peer`. `label` is kept for display if it is a valid name. Returns GN_E_LIMIT
 * if GN_NAMES_REMOVED_MAX peers are removed already, or a database error. */
GN_MUST_CHECK enum gn_err gn_names_mark_removed(struct gn_names *names, const struct gn_id *peer,
                                                struct gn_slice label);
/* Deletes that record if it exists. Can return a database error. */
GN_MUST_CHECK enum gn_err gn_names_readmit(struct gn_names *names, const struct gn_id *peer);
bool gn_names_is_removed(const struct gn_names *names, const struct gn_id *peer);
/* Records that the removals in `store` were restored from a backup. Can return a database error. */
GN_MUST_CHECK enum gn_err gn_names_note_restore(struct gn_store *store);
/* Returns true if the last removal of `peer` was restored from a backup, so that a readmission may have followed. */
bool gn_names_is_restored_removal(const struct gn_names *names, const struct gn_id *peer);

/* Returns all names in encoded form, for iteration with gn_names_next. The slice is valid until the names change. */
struct gn_slice gn_names_entries(const struct gn_names *names);
/* Works like gn_names_entries for the former names of spaces. Some of these names may be in use again. */
struct gn_slice gn_names_former_entries(const struct gn_names *names);
/* Works like gn_names_entries for the removed peers. Each has its label or the start of its id as its name. */
struct gn_slice gn_names_removed_entries(const struct gn_names *names);
/* Decodes the first entry of `entries` and advances the slice. Returns false at the end or at an invalid entry. */
bool gn_names_next(struct gn_api_name *out, struct gn_slice *entries);

/* Loads the names from `store`. `host` and `store` must outlive the result. `host` is NULL if no node is using
 * the store. Returns GN_E_VERSION if the saved format
 * is too new, or GN_E_CORRUPT if the data is damaged. Can also return a database error. */
GN_MUST_CHECK enum gn_err gn_names_new(struct gn_names **out, struct gn_host *host, struct gn_store *store);
void gn_names_free(struct gn_names *names);

#endif
