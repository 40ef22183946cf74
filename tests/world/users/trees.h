/* tests/world/users/trees.h - the users' files in the synced folder, and the promises about those files.
 *
 * Every content that a user writes is a new version, and starts with its number. The module observes all trees once a
 * second and before each action, and ends the run if a file breaks a promise.
 */
#ifndef GN_TESTS_WORLD_USERS_TREES_H
#define GN_TESTS_WORLD_USERS_TREES_H

#include "tests/world/users/users.h"

#define TREE_FILES 6U /* The users edit files with this many different names. */

extern const struct users tree_users;

/* Fills `out` with the path of the node's tree, and creates its volume. Returns false if there are no volumes. */
bool trees_root(char out[DISK_PATH_MAX], unsigned node);
/* Returns a digest of the names and versions in the node's tree, without its ignored files. */
uint64_t trees_digest(unsigned node);
/* Describes a difference between two trees. The result is valid until the next call. */
const char *trees_difference(unsigned a, unsigned b);
/* Returns true if a user has changed the node's tree. */
bool trees_was_edited(unsigned node);
/* Returns true if a user has changed the tree since this time, and its node may lack the watches to notice that. */
bool trees_may_hide_edit(unsigned node, gn_time_us since);
bool trees_has_damage(unsigned node);
bool trees_has_lost_version(void);          /* Returns true if a damaged file has no intact copy in another tree. */
bool trees_has_damaged_copy(unsigned node); /* Considers only conflict copies. */
/* Saves a new version under `name`, which is relative to the root. */
void trees_save(unsigned node, const char *name);
/* Saves a new version under a name that no other version has. */
void trees_draft(unsigned node);
/* Both sets have one bit for each node, and apply to the node's later edits. The nodes in `hidden_from` must never
 * receive those edits, and the edits must have no effect on the nodes in `refused_by`. */
void trees_set_audience(unsigned node, uint64_t hidden_from, uint64_t refused_by);
/* Ends the run if any file on the node's machine contains the name or the content of a version that is hidden from it.
 */
void trees_check_secrecy(unsigned node);
/* Records that the node has reported the state `synced`, so that its index describes its files. */
void trees_note_synced(unsigned node);
/* Returns false unless the tree of `holder` has an intact copy of each version that a user wrote on `author`, and that
 * no user has replaced or removed. */
bool trees_check_versions(struct problem *out, unsigned author, unsigned holder);
/* Returns false if the node has a draft that a user has discarded. */
bool trees_check_deletions(struct problem *out, unsigned node);

/* Allows a discarded draft to exist, because a node has listed it as a conflict or as possibly deleted. */
void trees_excuse_draft(const char *name);
/* Fills `out` with the path of the folder's database on the node. The caller will damage that file. Returns false if it
 * does not exist. */
bool folders_database(char out[DISK_PATH_MAX], unsigned node);

#endif
